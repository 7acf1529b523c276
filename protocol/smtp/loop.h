/* Detection of forwarding loops through other servers, as with Postfix's Delivered-To (RFC 9228). A message that an alias forwards
 * gets a field for that alias. It holds a hash, because one transaction may serve several aliases, which are not to learn of each
 * other. Pure. */
#ifndef SMTP_LOOP_H
#define SMTP_LOOP_H

#include "base/buf.h"

enum { SMTP_LOOP_MARKS_MAX = 100 };

struct smtp_loop_marks {
    uint64_t mark[SMTP_LOOP_MARKS_MAX];
    unsigned n;
};

/* alias: the address as RCPT named it. Beyond the limit, marks are left out: a later round of the loop adds them. */
void smtp_loop_marks_add(struct smtp_loop_marks *m, uint64_t cluster, struct slice alias);
bool smtp_loop_marks_have(const struct smtp_loop_marks *m, uint64_t cluster, struct slice alias);
void smtp_loop_marks_write(const struct smtp_loop_marks *m, struct buf *out); /* a header field for each */
void smtp_loop_marks_read(struct slice header, struct smtp_loop_marks *m_r);  /* the topmost, which are the newest */

#endif
