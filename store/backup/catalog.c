#include "store/backup/catalog.h"

#include "base/hash.h"
#include "base/mem.h"

#include <stdio.h>

enum { VERSION = 1, CHECKSUM_AT = CATALOG_HEADER_SIZE - 8 };

/* ---- header ---- */

void catalog_header_write(const struct catalog_header *h, struct buf *out)
{
    size_t start = buf_len(out);
    buf_append_str(out, "MLC");
    buf_put_u8(out, VERSION);
    buf_put_u32(out, h->key);
    buf_put_u64(out, h->generation);
    buf_put_u64(out, h->writer);
    buf_append(out, h->salt, sizeof h->salt);
    buf_put_u64(out, h->size);
    buf_put_u64(out, checksum64(slice_from(buf_slice(out), start)));
}

int catalog_header_read(struct slice stored, struct catalog_header *h_r)
{
    if (stored.n < CATALOG_HEADER_SIZE || memcmp(stored.p, "MLC", 3) != 0 ||
        get_le64(stored.p + CHECKSUM_AT) != checksum64(slice_first(stored, CHECKSUM_AT)))
        return ERR_CORRUPT;
    if (stored.p[3] != VERSION)
        return ERR_VERSION;
    *h_r = (struct catalog_header){.key = get_le32(stored.p + 4),
                                   .generation = get_le64(stored.p + 8),
                                   .writer = get_le64(stored.p + 16),
                                   .size = get_le64(stored.p + 40)};
    memcpy(h_r->salt, stored.p + 24, sizeof h_r->salt);
    return 0;
}

bool catalog_header_is_newer(const struct catalog_header *a, const struct catalog_header *b)
{
    return a->generation != b->generation ? a->generation > b->generation : a->writer > b->writer;
}

/* ---- files ---- */

void catalog_close(struct catalog *c)
{
    mem_free(c->extents);
    mem_free(c->garbage);
    *c = (struct catalog){0};
}

/* The index of the first extent that does not lie wholly before byte `at` of the file. */
static size_t position_of(const struct catalog *c, const char *path, uint64_t at)
{
    size_t low = 0, high = c->extent_n;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct extent *x = &c->extents[middle];
        int order = strcmp(x->path, path);
        if (order < 0 || (order == 0 && x->offset + x->size <= at))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

size_t catalog_seek(const struct catalog *c, const char *path)
{
    return position_of(c, path, 0);
}

static bool matches(const struct catalog *c, size_t index, const char *path)
{
    size_t n = strlen(path);
    bool directory = n && path[n - 1] == '/';
    return index < c->extent_n && strncmp(c->extents[index].path, path, directory ? n : n + 1) == 0;
}

bool catalog_has(const struct catalog *c, const char *path)
{
    return matches(c, catalog_seek(c, path), path);
}

uint64_t catalog_file_size(const struct catalog *c, const char *path)
{
    size_t end = position_of(c, path, UINT64_MAX);
    return end && matches(c, end - 1, path) ? c->extents[end - 1].offset + c->extents[end - 1].size : 0;
}

const struct extent *catalog_find(const struct catalog *c, const char *path, uint64_t at)
{
    size_t index = position_of(c, path, at);
    return matches(c, index, path) ? &c->extents[index] : NULL;
}

void catalog_append(struct catalog *c, const struct extent *x)
{
    size_t index = position_of(c, x->path, UINT64_MAX);
    uint64_t offset = catalog_file_size(c, x->path);
    if (c->extent_n == c->extent_cap) {
        c->extent_cap = c->extent_cap ? 2 * c->extent_cap : 64;
        c->extents = mem_realloc(c->extents, c->extent_cap * sizeof *c->extents);
    }
    memmove(c->extents + index + 1, c->extents + index, (c->extent_n - index) * sizeof *c->extents);
    c->extents[index] = *x;
    c->extents[index].offset = offset;
    c->extent_n++;
}

void catalog_garbage_add(struct catalog *c, struct garbage g)
{
    if (c->garbage_n == c->garbage_cap) {
        c->garbage_cap = c->garbage_cap ? 2 * c->garbage_cap : 64;
        c->garbage = mem_realloc(c->garbage, c->garbage_cap * sizeof *c->garbage);
    }
    c->garbage[c->garbage_n++] = g;
}

/* Takes the extents of a path out of the catalog. The caller frees them. */
static struct extent *extents_take(struct catalog *c, const char *path, size_t *n_r)
{
    size_t first = catalog_seek(c, path), n = 0;
    while (matches(c, first + n, path))
        n++;
    *n_r = n;
    if (n == 0)
        return NULL;
    struct extent *taken = mem_alloc(n * sizeof *taken);
    memcpy(taken, c->extents + first, n * sizeof *taken);
    c->extent_n -= n;
    memmove(c->extents + first, c->extents + first + n, (c->extent_n - first) * sizeof *taken);
    return taken;
}

void catalog_remove(struct catalog *c, const char *path)
{
    size_t n;
    struct extent *taken = extents_take(c, path, &n);
    for (size_t i = 0; i < n; i++) {
        struct object_id id = taken[i].object;
        catalog_garbage_add(c, (struct garbage){.writer = id.writer, .from = id.number, .to = id.number + 1});
    }
    mem_free(taken);
}

void catalog_rename(struct catalog *c, const char *from, const char *to)
{
    size_t n;
    struct extent *taken = extents_take(c, from, &n);
    catalog_remove(c, to);
    for (size_t i = 0; i < n; i++) {
        struct extent x = taken[i];
        ENSURE(snprintf(x.path, sizeof x.path, "%s%s", to, taken[i].path + strlen(from)) < CATALOG_PATH);
        catalog_append(c, &x);
    }
    mem_free(taken);
}

/* ---- stored form ---- */

void catalog_write(const struct catalog *c, struct buf *out)
{
    buf_put_u64(out, c->cluster);
    buf_put_u32(out, (uint32_t)c->extent_n);
    for (size_t i = 0; i < c->extent_n; i++) {
        const struct extent *x = &c->extents[i];
        buf_put_bytes(out, slice_str(x->path));
        buf_put_u64(out, x->object.writer);
        buf_put_u32(out, x->object.number);
        buf_put_u32(out, x->key);
        buf_put_u32(out, x->size);
    }
    buf_put_u32(out, (uint32_t)c->garbage_n);
    for (size_t i = 0; i < c->garbage_n; i++) {
        buf_put_u64(out, c->garbage[i].writer);
        buf_put_u32(out, c->garbage[i].from);
        buf_put_u32(out, c->garbage[i].to);
        buf_put_u8(out, c->garbage[i].reserved);
    }
}

static void extent_read(struct reader *in, struct catalog *c)
{
    struct extent x = {0};
    struct slice path = read_bytes(in, CATALOG_PATH - 1);
    x.object.writer = read_u64(in);
    x.object.number = read_u32(in);
    x.key = read_u32(in);
    x.size = read_u32(in);
    if (in->failed || path.n == 0 || x.key == 0 || x.size == 0 || x.size > EXTENT_MAX) {
        in->failed = true;
        return;
    }
    memcpy(x.path, path.p, path.n);
    catalog_append(c, &x);
}

int catalog_read(struct slice plain, struct catalog *c_r)
{
    struct reader in = {.in = plain};
    struct catalog c = {.cluster = read_u64(&in)};
    for (uint32_t n = read_u32(&in); n && !in.failed; n--)
        extent_read(&in, &c);
    for (uint32_t n = read_u32(&in); n && !in.failed; n--) {
        struct garbage g = {.writer = read_u64(&in)};
        g.from = read_u32(&in);
        g.to = read_u32(&in);
        g.reserved = read_u8(&in) != 0;
        catalog_garbage_add(&c, g);
    }
    if (in.failed || in.in.n) {
        catalog_close(&c);
        return ERR_CORRUPT;
    }
    *c_r = c;
    return 0;
}
