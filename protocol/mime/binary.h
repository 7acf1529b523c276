/* Conversion of binary MIME parts (RFC 3030 3, RFC 3516 4.4) to base64, so that a message survives FETCH BODY[], POP3 and DATA.
 *
 * A part's header must name its encoding before the body shows that it needs one, so a message is read twice:
 *
 *   message ──► scanner ──► plan ──(only if it has edits)──► encoder ◄── the message again
 *
 *   leaf labeled binary                      base64; inside multipart/signed only if its bytes require it
 *   leaf with NUL, or with a bare CR or LF   base64
 *   quoted-printable leaf with NUL           decoded, then base64
 *   multipart or message labeled binary      labeled 8bit, if any leaf of the message is converted (RFC 2045 6.4)
 *
 * All other bytes are copied. Both passes are pure, accept input split anywhere and take linear time; their memory is bounded by the
 * limits below. One thread at a time. */
#ifndef MIME_BINARY_H
#define MIME_BINARY_H

#include "base/buf.h"

/* What is beyond a limit is not converted. Nesting is limited by MIME_DEPTH_MAX (summary.h). */
enum {
    MIME_BINARY_HEADER_MAX = 1 << 20, /* bytes of the header of a message or part */
    MIME_BINARY_EDITS_MAX = 10000,    /* changed parts of a message */
    MIME_BINARY_PADDING_MAX = 256,    /* white space after a boundary; a line with more is data */
};

/* Bytes that not every transport can carry. */
enum mime_bytes {
    MIME_BYTES_NUL = 1,
    MIME_BYTES_BARE = 2, /* a CR or LF that is not part of a CRLF */
    MIME_BYTES_8BIT = 4,
    MIME_BYTES_BINARY = MIME_BYTES_NUL | MIME_BYTES_BARE,
};

enum mime_binary_action { MIME_BINARY_BASE64, MIME_BINARY_RECODE_QUOTED_PRINTABLE, MIME_BINARY_RELABEL };

struct mime_binary_edit {
    uint64_t header_at, header_n; /* with the empty line; the body follows */
    uint64_t body_n;              /* 0 with RELABEL */
    enum mime_binary_action action;
    bool is_message; /* the header is a message's, which needs MIME-Version */
    bool is_last;    /* the body ends the message: no delimiter supplies its last line end */
};

struct mime_binary_plan {
    struct mime_binary_edit *edits; /* by offset */
    size_t n;                       /* 0: the message stays as it is */
    uint64_t header_n;              /* of the message's own header */
    unsigned remaining;             /* MIME_BYTES_* that the converted message may still have */
    unsigned undeclared;            /* MIME_BYTES_* outside the converted parts that are labeled binary */
    bool incomplete; /* content with NUL cannot be converted: beyond a limit, or a multipart without parts */
};

/* ---- first pass ---- */

struct mime_binary_scanner;
/* triggers: the MIME_BYTES_* for which a leaf is converted although it is not labeled binary. */
struct mime_binary_scanner *mime_binary_scanner_new(unsigned triggers);
void mime_binary_scanner_feed(struct mime_binary_scanner *s, struct slice in);
/* The message is complete; call once. The plan belongs to the scanner. */
const struct mime_binary_plan *mime_binary_scanner_end(struct mime_binary_scanner *s);
void mime_binary_scanner_free(struct mime_binary_scanner **s); /* NULL is allowed */

/* ---- second pass ---- */

struct mime_binary_encoder;
/* Copies the plan, which has edits. The input must have the body that was scanned. Its header may have changed since: it has
 * header_n bytes at offset header_at. Bytes before the header and after the body are copied. */
struct mime_binary_encoder *mime_binary_encoder_new(const struct mime_binary_plan *plan, uint64_t header_at,
                                                    uint64_t header_n);
/* Appends to out. Nothing is held back at the end of a header or of the message, so there is no call to finish. */
void mime_binary_encoder_feed(struct mime_binary_encoder *e, struct slice in, struct buf *out);
void mime_binary_encoder_free(struct mime_binary_encoder **e); /* NULL is allowed */

#endif
