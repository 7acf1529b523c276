#include "store/bodies/spout.h"

#include "base/mem.h"
#include "store/bodies/segment.h"

#include <errno.h>
#include <unistd.h>

enum { STAGE = 1 << 20 };

static size_t page(void)
{
    return (size_t)getpagesize();
}

void spout_init(struct spout *s)
{
    *s = (struct spout){.memory = mem_alloc(STAGE + page())};
    s->stage = s->memory + (page() - (uintptr_t)s->memory % page()) % page();
}

void spout_close(struct spout *s)
{
    mem_free(s->memory);
    *s = (struct spout){0};
}

void spout_begin(struct spout *s, int fd, int direct, uint64_t at)
{
    s->fd = fd;
    s->direct = direct;
    s->from = s->to = (size_t)(at % page());
    s->at = at - s->from;
    s->status = 0;
}

static void cached_write(struct spout *s, size_t to)
{
    if (s->status == 0 && to > s->from)
        s->status = file_put(s->fd, slice_make(s->stage + s->from, to - s->from), s->at + s->from);
    s->from = to;
}

/* What a file system does not take this way goes the other one. */
static void direct_write(struct spout *s, size_t to)
{
    ssize_t done = s->status ? 0 : pwrite(s->direct, s->stage + s->from, to - s->from, (off_t)(s->at + s->from));
    if (done < 0 && errno != EINVAL && errno != EINTR)
        s->status = file_write_error(errno);
    s->from += done > 0 ? (size_t)done : 0;
}

static void flush(struct spout *s)
{
    size_t first = (s->from + page() - 1) / page() * page(), last = s->to / page() * page();
    if (s->direct >= 0 && first < last) {
        cached_write(s, first);
        direct_write(s, last);
    }
    cached_write(s, s->to);
}

void spout_add(struct spout *s, struct slice bytes)
{
    while (bytes.n > 0) {
        if (s->to == STAGE) {
            flush(s);
            s->at += STAGE;
            s->from = s->to = 0;
        }
        struct slice part = slice_first(bytes, STAGE - s->to);
        memcpy(s->stage + s->to, part.p, part.n);
        s->to += part.n;
        bytes = slice_from(bytes, part.n);
    }
}

int spout_end(struct spout *s)
{
    flush(s);
    return s->status;
}
