#include "store/backup/catalog.h"

#include "base/hash.h"
#include "base/mem.h"

#include <stdio.h>

enum { VERSION = 1, VERSION_COMPACT = 2, CHECKSUM_AT = CATALOG_HEADER_SIZE - 8 };
enum { HAS_PATH = 1, HAS_OBJECT = 2, HAS_KEY = 4, HAS_SIZE = 8, HAS_ALL = 15 };

/* ---- header ---- */

void catalog_header_write(const struct catalog_header *h, struct buf *out)
{
    size_t start = buf_len(out);
    buf_append_str(out, "MLC");
    buf_put_u8(out, VERSION_COMPACT);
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
    if (stored.p[3] != VERSION && stored.p[3] != VERSION_COMPACT)
        return ERR_VERSION;
    *h_r = (struct catalog_header){.key = get_le32(stored.p + 4),
                                   .generation = get_le64(stored.p + 8),
                                   .writer = get_le64(stored.p + 16),
                                   .size = get_le64(stored.p + 40),
                                   .compact = stored.p[3] == VERSION_COMPACT};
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
    ARRAY_GROW(c->extents, c->extent_n, c->extent_cap, 64);
    memmove(c->extents + index + 1, c->extents + index, (c->extent_n - index) * sizeof *c->extents);
    c->extents[index] = *x;
    c->extents[index].offset = offset;
    c->extent_n++;
}

void catalog_garbage_add(struct catalog *c, struct garbage g)
{
    ARRAY_GROW(c->garbage, c->garbage_n, c->garbage_cap, 64);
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

static unsigned fields_needed(const struct extent *x, const struct extent *before)
{
    const bool is_next = x->object.writer == before->object.writer && x->object.number == before->object.number + 1;
    return (strcmp(x->path, before->path) != 0 ? HAS_PATH : 0U) | (is_next ? 0U : HAS_OBJECT) |
           (x->key != before->key ? HAS_KEY : 0U) | (x->size != EXTENT_MAX ? HAS_SIZE : 0U);
}

static void path_write(const char *path, const char *before, struct buf *out)
{
    uint8_t shared = 0;
    while (path[shared] && path[shared] == before[shared])
        shared++;
    buf_put_u8(out, shared);
    buf_put_u8(out, (uint8_t)strlen(path + shared));
    buf_append_str(out, path + shared);
}

static void extent_write(const struct extent *x, const struct extent *before, struct buf *out)
{
    const unsigned fields = fields_needed(x, before);
    buf_put_u8(out, (uint8_t)fields);
    if (fields & HAS_PATH)
        path_write(x->path, before->path, out);
    if (fields & HAS_OBJECT) {
        buf_put_u64(out, x->object.writer);
        buf_put_u32(out, x->object.number);
    }
    if (fields & HAS_KEY)
        buf_put_u32(out, x->key);
    if (fields & HAS_SIZE)
        buf_put_u32(out, x->size);
}

void catalog_write(const struct catalog *c, struct buf *out)
{
    static const struct extent none;
    buf_put_u64(out, c->cluster);
    buf_put_u32(out, (uint32_t)c->extent_n);
    for (size_t i = 0; i < c->extent_n; i++)
        extent_write(&c->extents[i], i ? &c->extents[i - 1] : &none, out);
    buf_put_u32(out, (uint32_t)c->garbage_n);
    for (size_t i = 0; i < c->garbage_n; i++) {
        buf_put_u64(out, c->garbage[i].writer);
        buf_put_u32(out, c->garbage[i].from);
        buf_put_u32(out, c->garbage[i].to);
        buf_put_u8(out, c->garbage[i].reserved);
    }
}

static void path_read(struct reader *in, bool compact, char path[CATALOG_PATH])
{
    const size_t shared = compact ? read_u8(in) : 0;
    const struct slice rest = read_exact(in, compact ? read_u8(in) : read_u32(in));
    in->failed |= shared > strlen(path) || shared + rest.n >= CATALOG_PATH;
    if (in->failed)
        return;
    if (rest.n)
        memcpy(path + shared, rest.p, rest.n);
    path[shared + rest.n] = '\0';
}

/* Replaces the extent before. */
static bool extent_read(struct reader *in, bool compact, struct extent *x)
{
    const unsigned fields = compact ? read_u8(in) : HAS_ALL;
    if (fields & HAS_PATH)
        path_read(in, compact, x->path);
    x->object.writer = fields & HAS_OBJECT ? read_u64(in) : x->object.writer;
    x->object.number = fields & HAS_OBJECT ? read_u32(in) : x->object.number + 1;
    x->key = fields & HAS_KEY ? read_u32(in) : x->key;
    x->size = fields & HAS_SIZE ? read_u32(in) : EXTENT_MAX;
    in->failed |= fields > HAS_ALL || !x->path[0] || x->key == 0 || x->size == 0 || x->size > EXTENT_MAX;
    return !in->failed;
}

int catalog_read(struct slice plain, bool compact, struct catalog *c_r)
{
    struct reader in = {.in = plain};
    struct catalog c = {.cluster = read_u64(&in)};
    struct extent x = {0};
    for (uint32_t n = read_u32(&in); n && extent_read(&in, compact, &x); n--)
        catalog_append(&c, &x);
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
