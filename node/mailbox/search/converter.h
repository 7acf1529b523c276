/* Has the texts of attachments made (node/mailbox/search/texts/attached.h): a background job, behind all other work, goes through all mail in the order
 * in which it came, and then waits for more. One after the other, each message
 * for some seconds at most: one that keeps its converter busy holds up only others' attachments. */
#ifndef NODE_SEARCH_CONVERTER_H
#define NODE_SEARCH_CONVERTER_H

#include "node/core/background/job.h"
#include "node/core/runtime/metrics.h"

struct converter;
/* program: of node/mailbox/search/texts/convert.h; NULL: what an earlier one made is removed. reserve: octets that the disk must keep free for mail.
 * NULL: there is nothing to do. */
struct converter *converter_open(struct services *s, const char *data, const char *program, uint64_t reserve,
                                 struct metrics *m);
extern const struct background_calls converter_job;

/* One round, as the job does it. For tests. wait_ms: that an attachment may take. */
struct converter *converter_new(struct services *s, const char *program, uint64_t reserve, struct metrics *m);
void converter_round(struct converter *c, unsigned wait_ms);
void converter_free(struct converter **c);

#endif
