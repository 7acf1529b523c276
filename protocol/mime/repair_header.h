/* The second stage of message repair (repair.h): makes sure that an empty line separates the header from the body, and turns a
 * leading mbox "From " line into a field. One thread at a time. */
#ifndef MIME_REPAIR_HEADER_H
#define MIME_REPAIR_HEADER_H

#include "base/buf.h"

enum {
    MIME_REPAIR_NAME_MAX = 998,      /* bytes before the colon of a field (RFC 5322 2.1.1) */
    MIME_REPAIR_HELD_MAX = 64 << 10, /* bytes from a stray line on in which the header's empty line is looked for */
};

/*   LINE_START ──► NAME ──► LINE_REST ──► LINE_START
 *        └──────────┴───────────┴──► BODY */
enum header_repair_state { HEADER_LINE_START, HEADER_NAME, HEADER_LINE_REST, HEADER_BODY };

struct header_repair {
    enum header_repair_state state;
    bool keeps_strays;
    bool has_lines;  /* the current line is not the first */
    struct buf name; /* the start of a line that may be a field */
    bool has_stray;  /* a line that is not a field was found: */
    struct buf held; /* the bytes from there on */
    bool is_intact;  /* the stray line belongs to the header, if an empty line follows */
    /* The lines from a stray line up to the sender's own empty line, after they were moved to the body: */
    bool in_moved;
    uint8_t moved_start[32]; /* of the current one */
    size_t moved_n;
    bool has_moved_bcc; /* result: one is a Bcc or Resent-Bcc field */
};

/* keeps_strays: a line that is not a field stays in the header if an empty line follows, and if moving it to the body would hide a
 * later field or corrupt an encoded body. Mail from another store has been read that way so far. */
void header_repair_init(struct header_repair *h, bool keeps_strays);
/* Both append to out. Up to the end of the header, `in` has CR and LF only as complete CRLF pairs. */
void header_repair_feed(struct header_repair *h, struct slice in, struct buf *out);
void header_repair_end(struct header_repair *h, struct buf *out);
void header_repair_close(struct header_repair *h);

/* The next byte belongs to the body, and nothing is held back. */
static inline bool header_repair_is_done(const struct header_repair *h)
{
    return h->state == HEADER_BODY;
}

#endif
