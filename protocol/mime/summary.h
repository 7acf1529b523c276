/* A message parsed once, by the node that takes it in: the MIME tree with offsets, and the header fields that ENVELOPE
 * and SEARCH want. Stored beside the body in every replica as opaque bytes; first byte is a version, older versions
 * stay readable; golden-byte tests hold the layout.
 *
 * RFC 5322, 2045-2047, 2231, 2183, 2557; RFC 9051 7.5.2 for what is made of it. Input may be anything: every limit is
 * named, what is over a limit is kept as opaque text, never an error. */
#ifndef MIME_SUMMARY_H
#define MIME_SUMMARY_H

#include "base/buf.h"

enum {
    MIME_DEPTH_MAX = 50, /* nesting of multipart and message/rfc822 */
    MIME_PARTS_MAX = 1000,
    MIME_PARAMS_MAX = 64,       /* a part */
    MIME_ADDRESSES_MAX = 5000,  /* a message, over all its address fields */
    MIME_SUMMARY_MAX = 1 << 20, /* bytes that are read; new ones have less, as long details are left out (build.h) */
    MIME_FIELD_MAX = 1 << 20,   /* of a header field; what is behind it is not read */
};

/* No quota counts a summary, so it has no more octets than this, of a message of that size. Real mail stays far below; beyond it
 * the last parts are left out, as beyond MIME_PARTS_MAX. */
static inline uint64_t mime_summary_bound(uint64_t message_n)
{
    return 2 * message_n + 512;
}

/* Reads a message as it comes, in any portions. Keeps a few limits' worth of memory at most (MIME_SUMMARY_MAX,
 * MIME_FIELD_MAX), whatever the message's size. Pure; one thread at a time; cost linear in the input. */
struct mime_summary;
struct mime_summary *mime_summary_new(void);
void mime_summary_feed(struct mime_summary *s, struct slice octets);
/* The message is whole: appends its summary to out. Once. */
void mime_summary_end(struct mime_summary *s, struct buf *out);
void mime_summary_free(struct mime_summary **s);
/* The same of a message that is there already. */
void mime_summary_build(struct slice message, struct buf *out);

/* 0 or ERR_PROTOCOL for bytes that are no summary. Everything below wants a valid one: of another it makes nonsense,
 * but reads inside of it only, in bounded time and stack. */
int mime_summary_check(struct slice summary);

/* RFC 9051 7.5.2 ENVELOPE, BODY and BODYSTRUCTURE, ready to send: literals and quoted strings chosen here.
 * utf8: the client enabled UTF8=ACCEPT or IMAP4rev2 and gets UTF-8 in quoted strings as is. */
void mime_envelope_write(struct slice summary, bool utf8, struct buf *out);
void mime_structure_write(struct slice summary, bool extended, bool utf8, struct buf *out);

/* Where a section lies in the message (compare with the body's length before slicing: only the summary is checked). For
 * a part that is not message/rfc822, header_* is its MIME header. */
struct mime_part {
    uint64_t header_at, header_n; /* with the empty line that ends it */
    uint64_t body_at, body_n;
    bool is_message; /* message/rfc822 or message/global: the embedded message's own header and text are below */
    bool is_multipart;
    uint64_t inner_header_at, inner_header_n, inner_body_at, inner_body_n; /* is_message only */
    struct slice type, subtype, encoding; /* lower case, as in the summary; point into it. "7bit" when it names none */
};
/* path: part numbers from 1 (RFC 9051 6.4.5.1); n == 0 is the whole message. 0 or ERR_NOTFOUND. */
int mime_part_find(struct slice summary, const uint32_t *path, size_t n, struct mime_part *part_r);

/* The sent date of Date:, ms since the epoch, UTC, and its local calendar day as days since the epoch (SENTON
 * disregards time and zone). false when there is none. */
bool mime_summary_date(struct slice summary, int64_t *ms_r, int32_t *day_r);
enum mime_field {
    MIME_FROM,
    MIME_SENDER,
    MIME_REPLY_TO,
    MIME_TO,
    MIME_CC,
    MIME_BCC,
    MIME_SUBJECT,
    MIME_MESSAGE_ID,
    MIME_IN_REPLY_TO
};
/* The decoded (RFC 2047) UTF-8 text of a field, appended to out; false when the message has no such field. Address
 * fields come as "Name <mailbox@host>, other@host"; 8-bit text that is not UTF-8 is read as windows-1252. */
bool mime_summary_field(struct slice summary, enum mime_field field, struct buf *out);
/* Has it this Message-ID? With <> or without. The bytes may be no summary. */
bool mime_message_id_is(struct slice summary, struct slice id);

#endif
