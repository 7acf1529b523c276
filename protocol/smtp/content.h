/* A message on its way in by DATA (RFC 5321 4.1.1.4, 4.5.2) or BDAT (RFC 3030): unstuffs dots, finds the end, and repairs the
 * content (protocol/mime/repair.h).
 *
 * Only CRLF.CRLF ends DATA. As in Postfix with smtpd_forbid_bare_newline = normalize, a bare LF ends a line, and a lone dot with a
 * bare LF on either side is dropped. So "<LF>.<CRLF>" and its variants cannot smuggle a second message.
 *
 * BDAT needs no end marker, so it may carry binary parts. Those are not repaired, but converted later (protocol/mime/binary.h).
 *
 * A line may be longer than the 998 octets of RFC 5322 2.1.1: such mail exists, and storing it harms nobody.
 * After a fault the rest is read and dropped. One owner, one thread; input may be split anywhere. */
#ifndef SMTP_CONTENT_H
#define SMTP_CONTENT_H

#include "protocol/mime/repair.h"

enum smtp_fault {
    SMTP_FAULT_TOOBIG = 1,        /* more than max octets */
    SMTP_FAULT_UNCONVERTIBLE = 2, /* mime_binary_plan.incomplete */
    SMTP_FAULT_BLOCKED = 4,       /* set by the owner: the message has crashed a node (base/crash.h) */
};

enum smtp_content_state {
    CONTENT_LINE_START, /* after LF, or at the very start */
    CONTENT_DOT,        /* a dot at the start of a line */
    CONTENT_DOT_CR,     /* and a CR after it */
    CONTENT_LINE,
};

struct smtp_content {
    struct buf body; /* of the message, what the owner did not take yet; empty after a fault */
    uint64_t size;   /* bytes of the message so far, as sent: before any repair */
    size_t max;      /* and at most */
    bool binary;     /* BODY=BINARYMIME: any octets (BDAT only) */
    bool eight;      /* octets above 127 were met; after the last chunk, outside the converted parts */
    unsigned faults; /* SMTP_FAULT_* */
    enum smtp_content_state state;
    bool after_cr;      /* CONTENT_LINE: the last byte was a CR */
    bool after_bare_lf; /* the current line began after one */
    bool has_false_end; /* a lone dot was dropped */
    struct mime_repair repair;
    struct mime_binary_scanner *scanner; /* BDAT only */
    /* After the last chunk: */
    const struct mime_binary_plan *plan; /* the scanner's; NULL: nothing is to be converted */
    bool stays_binary;                   /* only BINARYMIME can relay what remains after the conversion */
};

void smtp_content_begin(struct smtp_content *c, size_t max, bool binary);
void smtp_content_close(struct smtp_content *c); /* frees its memory; size and faults stay */

/* DATA: returns the octets consumed, all of them unless *end_r says that the final dot was met. */
size_t smtp_content_data(struct smtp_content *c, struct slice in, bool *end_r);

/* BDAT: takes all of it. */
void smtp_content_chunk(struct smtp_content *c, struct slice in);
/* After the last chunk: completes the body, and finds the parts to convert. */
void smtp_content_chunk_end(struct smtp_content *c);

#endif
