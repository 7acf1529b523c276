/* Collects one IMAP command with its literals from bytes that arrive in any portions (RFC 9051 section 4.3, RFC 7888).
 *
 *      LINE ──LF──► no literal: COMMAND event ──imap_input_reset──► LINE
 *       ▲  └──LF──► {n}: LITERAL event, DECIDE ──take/body/refuse──► INLINE, BODY or DISCARD ──n octets──┐
 *       └───────────────────────────────────────────────────────────────────────────────────────────────┘
 * Pure. Text over text_max, and what follows a refused literal, is read and thrown away; the command then ends with
 * `refused` set. One owner, one thread. */
#ifndef PROTOCOL_IMAP_INPUT_H
#define PROTOCOL_IMAP_INPUT_H

#include "base/buf.h"
#include "base/mem.h"
#include "protocol/imap/limits.h"

enum imap_event {
    IMAP_NEED_MORE,
    IMAP_COMMAND, /* imap_input_text is whole: use it, then imap_input_reset */
    IMAP_LITERAL, /* literal_size octets are announced: say where they go */
};

enum imap_input_state { IMAP_IN_LINE, IMAP_IN_DECIDE, IMAP_IN_INLINE, IMAP_IN_BODY, IMAP_IN_DISCARD, IMAP_IN_READY };

enum { IMAP_TAIL_MAX = 32 };

extern const char imap_input_too_long[]; /* is `refused` when the text is over text_max */

/* A literal that is no part of the text: a message of APPEND. Its octets go to `body_octets` as they come. */
struct imap_body {
    size_t at;  /* offset in the text just behind the literal's {n} CRLF */
    uint64_t n; /* octets */
};

struct imap_input {
    enum imap_input_state state;
    bool raw;        /* set by the session: lines of AUTHENTICATE and IDLE have no literals */
    size_t text_max; /* limit of text without literals, set by the session */
    size_t text_n;   /* octets of text so far that count against it */
    size_t sets_max; /* octets of sequence sets, from their first comma on, that do not count; set by the session */
    size_t sets_n;
    bool in_set;
    size_t inline_n;     /* octets of literals in the text */
    size_t inline_count; /* how many these are */
    struct buf line;     /* text and inline literals */
    const char *refused; /* why the command is refused: a response after the tag, "BAD …"; valid until reset */
    uint64_t literal_size;
    bool literal_sync;           /* the client waits for "+" */
    bool literal_binary;         /* literal8: NUL is allowed (RFC 9051 4.3) */
    uint64_t left;               /* octets of the literal to come */
    uint8_t tail[IMAP_TAIL_MAX]; /* end of the current line */
    size_t tail_n;
    struct imap_body *bodies;
    size_t body_n;
    void (*body_octets)(struct imap_input *in, struct slice octets); /* of the last body; set by the session */
};

/* Takes bytes up to the next event; returns how many were taken. None in DECIDE and READY. */
size_t imap_input_feed(struct imap_input *in, struct slice bytes, enum imap_event *event_r);
/* The command without its last line end; valid until reset. */
struct slice imap_input_text(const struct imap_input *in);

/* After IMAP_LITERAL, one of: */
void imap_input_literal_inline(struct imap_input *in);
void imap_input_literal_body(struct imap_input *in);
/* A client that waits for "+" gets the answer at once (returns true: the command is ready, as after IMAP_COMMAND);
 * otherwise the rest is thrown away first. */
bool imap_input_literal_refuse(struct imap_input *in, const char *why);

void imap_input_reset(struct imap_input *in); /* for the next command; keeps little memory */
void imap_input_close(struct imap_input *in);

#endif
