/* Repair of malformed messages as they arrive, shared by SMTP, LMTP, IMAP APPEND and import (docs/guide/message-repair.md).
 *
 *   message ──► line ends (repair.c) ──► end of the header (repair_header.c) ──► output, and the scanner
 *
 *   bare LF, CR CR LF           CRLF
 *   any other bare CR           space
 *   NUL in the header           space
 *   mbox "From " line first     the value of an X-Mailbox-Line field
 *   line that is not a field    starts the body: an empty line is inserted before it
 *
 * A well-formed message is copied unchanged, and so are binary parts if a scanner is there to locate them. Pure and linear. The
 * output does not depend on how the input is split, and at most MIME_REPAIR_HELD_MAX bytes and one field name are held back between
 * calls. One thread at a time. */
#ifndef MIME_REPAIR_H
#define MIME_REPAIR_H

#include "protocol/mime/binary.h"
#include "protocol/mime/repair_header.h"

enum mime_repair_flags {
    /* Mail in transit, which is checked and may be relayed. The header ends at the first line that is not a field, without
     * exception; a byte order mark before it is dropped; the last line gets its CRLF; and a dot cannot hide from dot-stuffing
     * behind NULs. */
    MIME_REPAIR_TRANSIT = 1,
    MIME_REPAIR_BINARYMIME = 2, /* unencoded text parts are binary too (RFC 3030 3) */
    MIME_REPAIR_LITERAL8 = 4,   /* unencoded files are binary whatever line ends their header has (RFC 3516 4.4) */
};

struct mime_repair {
    unsigned flags;
    struct mime_binary_scanner *scanner;
    struct header_repair header;
    bool at_start;        /* the input so far is the start of a UTF-8 byte order mark: */
    unsigned bom_n;       /* its bytes, which are held back */
    uint64_t size;        /* bytes of output so far */
    uint8_t last;         /* byte that went to the header stage; LF at the start */
    unsigned pending_crs; /* 0 to 2, until the byte after them is known */
    bool only_nuls;       /* the line so far is one or more NULs */
    /* Parts of a sender that ends lines with LF: */
    uint64_t lf_body_at; /* output offset of the latest body whose empty line was repaired */
    bool in_lf_binary;   /* that body is binary, and has not ended */
    bool at_line_start;  /* inside it, the line may still be a delimiter: */
    struct buf line;     /* its bytes so far, with the LF before it */
};

/* scanner: a new one, which stays the caller's and is fed the output. NULL: the message has no binary parts. */
void mime_repair_init(struct mime_repair *r, unsigned flags, struct mime_binary_scanner *scanner);
/* Both append to out. The output is at most twice as long as the input, plus 20 bytes. */
void mime_repair_feed(struct mime_repair *r, struct slice in, struct buf *out);
void mime_repair_end(struct mime_repair *r, struct buf *out); /* once, and before mime_binary_scanner_end */
void mime_repair_close(struct mime_repair *r);                /* all zero is allowed */

#endif
