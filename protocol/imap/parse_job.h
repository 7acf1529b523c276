/* The parsing that NOTIFY and updating searches cause. One delivery starts it on every node with such a client, so it runs in the parser
 * process (docs/internals/parser-process.md). The functions that start a job are for the session's thread. */
#ifndef PROTOCOL_IMAP_PARSE_JOB_H
#define PROTOCOL_IMAP_PARSE_JOB_H

#include "base/buf.h"

struct backend_parse;
struct fetch_item;
struct imap;
struct search;

/* The caller has set p->op.done, p->op.owner, the hash and the size. The result is empty if the session must make the section
 * itself, because it is long or only a range of the message. Otherwise one byte precedes the section. */
void imap_parse_section(struct imap *im, struct backend_parse *p, const struct fetch_item *item, struct slice summary);
/* The same. The result has a byte for each key of s->texts, which is not 0 if the message has its text. */
void imap_parse_search(struct imap *im, struct backend_parse *p, const struct search *s, struct slice summary);
void imap_parse_close(struct backend_parse *p);

/* In the parser process. `read` returns the first bytes of [at, end), or none to end the job. */
typedef struct slice imap_parse_read(void *arg, uint64_t at, uint64_t end);
void imap_parse_job(struct slice arguments, uint64_t size, imap_parse_read *read, void *arg, struct buf *result);

#endif
