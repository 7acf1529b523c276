/* An attachment's text, by a program of the operator's: PROGRAM TYPE ENDING, as /usr/lib/merlion/attachment-text application/pdf pdf. It
 * reads the attachment from standard input, which can also be opened and sought (/dev/stdin), writes UTF-8, and exits with 0. It runs in
 * a sandbox (sandbox.h); one that takes too long or writes too much is stopped, with all that it began.
 *
 * One at a time, by a thread that may wait. */
#ifndef NODE_SEARCH_TEXTS_CONVERT_H
#define NODE_SEARCH_TEXTS_CONVERT_H

#include "base/buf.h"
#include "base/err.h"

enum {
    CONVERT_MS = 20 * 1000,              /* that a message may take */
    CONVERT_TEXT_MAX = 16 * 1024 * 1024, /* octets that come out */
    CONVERT_NO_PROGRAM = ERR_CONFLICT,   /* the program cannot be executed; the attachment is not at fault */
};

struct convert {
    const char *program;
    int in;                     /* what is read: convert_open */
    int64_t end_ms;             /* steady: it is stopped then */
    bool (*stopped)(void *arg); /* is the text still wanted? */
    void *arg;
};
/* Makes in, for octets to be written to; -1: not now. The caller closes it. */
int convert_open(void);
/* 0, and the text appended to out. ERR_INVALID: it has none, as far as the program knows. ERR_CANCELED; ERR_VERSION: this machine has no
 * sandbox; CONVERT_NO_PROGRAM; else it cannot be told now. */
int convert_run(const struct convert *c, const char *type, const char *ending, struct buf *out);

#endif
