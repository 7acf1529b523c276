/* Moves text that was built in a buffer into an arena. The thread that owns both. */
#ifndef BASE_ARENA_TAKE_H
#define BASE_ARENA_TAKE_H

#include "base/buf.h"
#include "base/mem.h"

/* Copies the live bytes into the arena, and closes the buffer. */
static inline struct slice arena_take(struct arena *a, struct buf *b)
{
    const struct slice copy = arena_copy(a, buf_slice(b));
    buf_close(b);
    return copy;
}

/* The same, with a NUL after the copy. */
static inline char *arena_take_str(struct arena *a, struct buf *b)
{
    char *copy = arena_str(a, buf_slice(b));
    buf_close(b);
    return copy;
}

#endif
