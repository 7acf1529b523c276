/* The connection between maild and a parser process: frames of u32 type, u32 length and payload on a stream socket. Both ends
 * run the same binary, so the format has no version. One thread at a time. */
#ifndef NODE_SANDBOX_CHANNEL_H
#define NODE_SANDBOX_CHANNEL_H

#include "base/buf.h"
#include "base/err.h"

enum frame_type {
    FRAME_READY,  /* child: u64 fts_mark() */
    FRAME_JOB,    /* maild: u32 kind, body hash, u64 input size, u32 length and arguments, the start of the input */
    FRAME_READ,   /* child: u64 start, u64 end */
    FRAME_INPUT,  /* maild: input from that start; empty if it cannot be read */
    FRAME_RESULT, /* child: u8 whether the job was preempted, the result */
};
enum { CHANNEL_TICK_MS = 100 };

struct channel {
    int fd;
    /* Called before each wait, which then lasts a tick at most. An error ends the operation. NULL: wait without limit. */
    int (*before_wait)(struct channel *c);
    struct buf in;
};

/* The payload is `head` followed by `tail`. Returns 0, ERR_CLOSED or the error of before_wait. */
int channel_send(struct channel *c, enum frame_type type, struct slice head, struct slice tail);
/* The payload is in `in`, and valid until the next call. The ends take turns, so bytes after the frame are ERR_PROTOCOL, as is a
 * payload longer than `max`. */
int channel_receive(struct channel *c, size_t max, uint32_t *type_r, struct slice *payload_r);

#endif
