/* A message on its way in by DATA (RFC 5321 4.1.1.4, 4.5.2) or BDAT (RFC 3030): unstuffs dots, finds the end, and holds
 * to the rule that only CRLF ends a line (RFC 5321 2.3.8). A bare CR or LF never ends a line or the message: it is a
 * fault, and the message is refused after its real end. That is what keeps "<LF>.<CRLF>" and its kin from smuggling a
 * second message past a server that reads them otherwise.
 *
 * BDAT needs no end marker, so it may carry binary parts, which are converted later (protocol/mime/binary.h). Without
 * BODY=BINARYMIME, NUL and bare CR or LF are faults unless they are in a part that is labeled binary.
 *
 * A line may be longer than the 998 octets of RFC 5322 2.1.1: such mail exists, and storing it harms nobody.
 * After a fault the rest is read and dropped. One owner, one thread; input may be split anywhere. */
#ifndef SMTP_CONTENT_H
#define SMTP_CONTENT_H

#include "protocol/mime/binary.h"

enum smtp_fault {
    SMTP_FAULT_BARE = 1,          /* a CR or LF that is not part of a CRLF */
    SMTP_FAULT_NUL = 2,           /* a NUL octet */
    SMTP_FAULT_TOOBIG = 4,        /* more than max octets */
    SMTP_FAULT_UNCONVERTIBLE = 8, /* mime_binary_plan.incomplete */
};

enum smtp_content_state {
    CONTENT_LINE_START, /* after CRLF, or at the very start */
    CONTENT_DOT,        /* a dot at the start of a line */
    CONTENT_DOT_CR,     /* and a CR after it */
    CONTENT_LINE,
    CONTENT_CR, /* a CR in a line */
};

struct smtp_content {
    struct buf body; /* of the message, what the owner did not take yet; empty after a fault */
    uint64_t size;   /* octets of the message so far */
    size_t max;      /* and at most */
    bool binary;     /* BODY=BINARYMIME: any octets (BDAT only) */
    bool eight;      /* octets above 127 were met; after the last chunk, outside the converted parts */
    unsigned faults; /* SMTP_FAULT_* */
    enum smtp_content_state state;
    struct mime_binary_scanner *scanner; /* BDAT only */
    /* After the last chunk: */
    const struct mime_binary_plan *plan; /* the scanner's; NULL: nothing is to be converted */
    bool stays_binary;                   /* NUL or a bare CR or LF remains after the conversion */
};

void smtp_content_begin(struct smtp_content *c, size_t max, bool binary);
void smtp_content_close(struct smtp_content *c); /* frees its memory; size and faults stay */

/* DATA: returns the octets consumed, all of them unless *end_r says that the final dot was met. */
size_t smtp_content_data(struct smtp_content *c, struct slice in, bool *end_r);

/* BDAT: takes all of it. */
void smtp_content_chunk(struct smtp_content *c, struct slice in);
/* After the last chunk: finds the faults and the parts to convert. */
void smtp_content_chunk_end(struct smtp_content *c);

#endif
