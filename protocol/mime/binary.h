/* Conversion of MIME parts to an encoding that a transport can carry.
 *
 * A part's header must name its encoding before the body shows that it needs one, so a message is read twice:
 *
 *   message ──► scanner ──► plan ──(only if it has edits)──► encoder ◄── the message again
 *
 * On arrival, binary parts (RFC 3030 3, RFC 3516 4.4) are converted so that the message survives FETCH BODY[], POP3 and DATA:
 *
 *   leaf labeled binary                      base64; inside multipart/signed only if its bytes require it
 *   leaf with NUL, or with a bare CR or LF   base64
 *   quoted-printable leaf with NUL           decoded, then base64
 *   multipart or message labeled binary      labeled 8bit, if any leaf of the message is converted (RFC 2045 6.4)
 *
 * Outbound, long lines (RFC 5321 4.5.3.1.6) and, for a 7-bit host, 8-bit bytes (RFC 6152 3) are converted:
 *
 *   leaf with either                         quoted-printable if it is text, else base64; decoded first if it is encoded
 *   preamble or epilogue with either         quoted-printable, without a label
 *   header with a long line                  folded (fold.h); 8-bit bytes stay
 *   other part labeled 8bit or binary        labeled 7bit, if any leaf is converted for its 8-bit bytes
 *   inside multipart/signed                  only a leaf with 8-bit bytes
 *
 * All other bytes are copied. Both passes are pure, accept input split anywhere and take linear time; their memory is bounded by the
 * limits below. One thread at a time. */
#ifndef MIME_BINARY_H
#define MIME_BINARY_H

#include "protocol/mime/transfer.h"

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
    MIME_BYTES_LONG = 8, /* a line over MIME_LINE_MAX; only an outbound scanner looks for it */
    MIME_BYTES_BINARY = MIME_BYTES_NUL | MIME_BYTES_BARE,
};

enum mime_binary_action {
    MIME_BINARY_BASE64,
    MIME_BINARY_QUOTED_PRINTABLE,
    MIME_BINARY_LABEL_8BIT,
    MIME_BINARY_LABEL_7BIT,
    MIME_BINARY_FOLD_ONLY,
};

struct mime_binary_edit {
    uint64_t header_at, header_n; /* with the empty line; the body follows. A preamble or epilogue has no header */
    uint64_t body_n;              /* 0 unless the body is encoded */
    enum mime_binary_action action;
    enum transfer_kind decode; /* the body's present encoding */
    bool fold;                 /* the header has a long line */
    bool is_message;           /* the header is a message's, which needs MIME-Version */
    bool is_last;              /* the body ends the message: no delimiter supplies its last line end */
};

struct mime_binary_plan {
    struct mime_binary_edit *edits; /* by offset */
    size_t n;                       /* 0: the message stays as it is */
    uint64_t header_n;              /* of the message's own header */
    unsigned remaining;             /* MIME_BYTES_* that the converted message may still have */
    /* Content with NUL, or with 8-bit bytes for a 7-bit host, cannot be converted: beyond a limit, or a multipart without parts. */
    bool incomplete;
};

/* ---- first pass ---- */

struct mime_binary_scanner;
/* triggers: the MIME_BYTES_* for which a leaf is converted although it is not labeled binary. */
struct mime_binary_scanner *mime_binary_scanner_new(unsigned triggers);

/* What a signature covers. It is changed only if a leaf has 8-bit bytes that the host does not accept. */
enum mime_signed { MIME_SIGNED_NOTHING, MIME_SIGNED_BODY, MIME_SIGNED_ALL };
struct mime_binary_scanner *mime_binary_scanner_new_outbound(bool seven_bit, enum mime_signed covered);

void mime_binary_scanner_feed(struct mime_binary_scanner *s, struct slice in);
/* The message is complete; call once. The plan belongs to the scanner. */
const struct mime_binary_plan *mime_binary_scanner_end(struct mime_binary_scanner *s);
void mime_binary_scanner_free(struct mime_binary_scanner **s); /* NULL is allowed */

/* For message repair (repair.h), between calls of mime_binary_scanner_feed. */
struct mime_binary_leaf {
    uint64_t body_at;
    bool is_labeled; /* binary */
    bool is_file;    /* its type is neither text nor message */
    bool is_wide;    /* text in UTF-16 or UTF-32, where a CR or LF byte may be part of any character */
    bool has_nul;    /* so far */
};
/* True if the next byte is in the body of an unencoded leaf. */
bool mime_binary_scanner_leaf(const struct mime_binary_scanner *s, struct mime_binary_leaf *leaf_r);
/* Would this line, given without its line end, delimit an open multipart? */
bool mime_binary_scanner_is_delimiter(const struct mime_binary_scanner *s, struct slice line);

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
