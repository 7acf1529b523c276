#include "node/frontend/listener/compress.h"

#include "base/err.h"
#include "base/mem.h"

#include <ctype.h>
#include <string.h>
#include <zlib.h>

enum { LEVEL = 1, RAW = -15, MEMORY = 8, PORTION = 16 * 1024, SAMPLE = 1024 };

static void *alloc(void *arg, unsigned n, unsigned size)
{
    (void)arg;
    return mem_alloc((size_t)n * size);
}

static void release(void *arg, void *p)
{
    (void)arg;
    mem_free(p);
}

struct packer {
    z_stream z;
    uint8_t out[PACK_MAX + PACK_MAX / 64 + 64]; /* what cannot be packed grows by 5 octets a block */
};

struct packer *packer_new(void)
{
    struct packer *p = mem_alloc(sizeof *p);
    p->z = (z_stream){.zalloc = alloc, .zfree = release};
    ENSURE(deflateInit2(&p->z, LEVEL, Z_DEFLATED, RAW, MEMORY, Z_DEFAULT_STRATEGY) == Z_OK);
    return p;
}

void packer_free(struct packer **p)
{
    if (*p == NULL)
        return;
    deflateEnd(&(*p)->z);
    mem_free(PTR_TAKE(*p));
}

/* Attachments repeat nothing that is worth looking for: codes for their 64 letters alone make them as small, in a quarter of the time. */
static int strategy_for(struct slice in)
{
    if (in.n < SAMPLE)
        return Z_DEFAULT_STRATEGY;
    const uint8_t *some = in.p + (in.n - SAMPLE) / 2;
    for (size_t i = 0; i < SAMPLE; i++)
        if (!isalnum(some[i]) && !memchr("+/=\r\n", some[i], 5))
            return Z_DEFAULT_STRATEGY;
    return Z_HUFFMAN_ONLY;
}

/* Blocks that are not the last one and end with an octet: the next portion's go on behind them. */
struct slice packer_pack(struct packer *p, struct slice in)
{
    ENSURE(in.n <= PACK_MAX && deflateParams(&p->z, LEVEL, strategy_for(in)) == Z_OK);
    p->z.next_in = (uint8_t *)(uintptr_t)in.p;
    p->z.avail_in = (unsigned)in.n;
    p->z.next_out = p->out;
    p->z.avail_out = sizeof p->out;
    ENSURE(deflate(&p->z, Z_SYNC_FLUSH) == Z_OK && p->z.avail_in == 0 && p->z.avail_out > 0);
    deflateReset(&p->z);
    return slice_make(p->out, sizeof p->out - p->z.avail_out);
}

struct unpacker {
    z_stream z;
    uint8_t *portion; /* NULL when all is taken */
    size_t at, end;
    bool full; /* the last call filled it: zlib may have more of what it read */
};

struct unpacker *unpacker_new(void)
{
    struct unpacker *u = mem_zalloc(sizeof *u);
    u->z = (z_stream){.zalloc = alloc, .zfree = release};
    ENSURE(inflateInit2(&u->z, RAW) == Z_OK);
    return u;
}

void unpacker_free(struct unpacker **u)
{
    if (*u == NULL)
        return;
    inflateEnd(&(*u)->z);
    mem_free((*u)->portion);
    mem_free(PTR_TAKE(*u));
}

static void room_make(struct unpacker *u)
{
    if (u->portion == NULL)
        u->portion = mem_alloc(PORTION);
    memmove(u->portion, u->portion + u->at, u->end - u->at);
    u->end -= u->at;
    u->at = 0;
}

int64_t unpacker_read(struct unpacker *u, struct slice in)
{
    if (in.n == 0 && !u->full)
        return 0;
    room_make(u);
    size_t offered = in.n < INT32_MAX ? in.n : INT32_MAX, room = PORTION - u->end;
    u->z.next_in = (uint8_t *)(uintptr_t)in.p;
    u->z.avail_in = (unsigned)offered;
    u->z.next_out = u->portion + u->end;
    u->z.avail_out = (unsigned)room;
    int rc = room > 0 ? inflate(&u->z, Z_SYNC_FLUSH) : Z_OK;
    u->full = u->z.avail_out == 0;
    u->end += room - u->z.avail_out;
    if (rc == Z_STREAM_END) /* a client may end one and begin another */
        rc = inflateReset(&u->z);
    unpacker_take(u, 0);
    return rc == Z_OK || rc == Z_BUF_ERROR ? (int64_t)(offered - u->z.avail_in) : ERR_PROTOCOL;
}

struct slice unpacker_portion(const struct unpacker *u)
{
    return u->portion ? slice_make(u->portion + u->at, u->end - u->at) : (struct slice){NULL, 0};
}

void unpacker_take(struct unpacker *u, size_t n)
{
    ENSURE(n <= u->end - u->at);
    u->at += n;
    if (u->at < u->end)
        return;
    mem_free(PTR_TAKE(u->portion));
    u->at = u->end = 0;
}
