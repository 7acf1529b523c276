/* Reading a repository's files, through a cache of ranges that grow while a file is read sequentially. */
#include "store/backup/repository_internal.h"

enum { AHEAD_FACTOR = 8, AHEAD_BLOCKS_MAX = 128, CACHE_BYTES = 32 << 20, CACHE_WINDOWS = 512 };

/* Consecutive blocks of an object, as the bucket gave them. */
struct window {
    uint32_t first, count; /* blocks */
    struct bytes *stored;  /* NULL or too short if the object is missing or truncated */
    uint32_t plain_block;  /* the block that `plain` holds, unless that is empty */
    struct buf plain;
};

/* ---- names ---- */

bool repository_has(struct repository *r, const char *path)
{
    repository_flush(r, NULL);
    return catalog_has(&r->catalog, path);
}

uint64_t repository_size(struct repository *r, const char *path)
{
    return catalog_file_size(&r->catalog, path) + (strcmp(path, r->pending_path) == 0 ? buf_len(&r->pending) : 0);
}

void repository_each(struct repository *r, const char *directory, void (*each)(void *arg, const char *name), void *arg)
{
    const struct catalog *c = &r->catalog;
    AUTO_BUF names = {};
    struct slice previous = {0};
    size_t n = strlen(directory);
    repository_flush(r, NULL);
    for (size_t i = catalog_seek(c, directory); i < c->extent_n && strncmp(c->extents[i].path, directory, n) == 0;
         i++) {
        const char *rest = c->extents[i].path + n;
        struct slice name = slice_make(rest, strcspn(rest, "/"));
        if (!slice_eq(name, previous)) {
            buf_append_slice(&names, name);
            buf_append_byte(&names, 0);
        }
        previous = name;
    }
    for (struct slice s = buf_slice(&names); s.n; s = slice_from(s, slice_find(s, 0) + 1))
        each(arg, (const char *)s.p);
}

/* ---- the cache ---- */

/* One thread uses a repository, so the cache owns the only reference to a window, and readers borrow it. */
static void *window_borrow(void *w)
{
    return w;
}

static void window_free(void *value)
{
    struct window *w = value;
    bytes_unref(&w->stored);
    buf_wipe(&w->plain);
    mem_free(w);
}

void repository_windows_init(struct repository *r)
{
    static const struct lru_values windows = {window_borrow, window_free};
    lru_init(&r->windows,
             (struct lru_config){.values = &windows, .weight_max = CACHE_BYTES, .count_max = CACHE_WINDOWS});
}

static struct lru_key window_key(const struct extent *x, uint32_t first, uint32_t count)
{
    return lru_key_of(x->object.number, x->object.writer, first, first + count - 1);
}

/* `wanted` blocks from `block`, or more if they continue a window, which they then replace. */
static int window_fetch(struct repository *r, const struct extent *x, uint32_t block, uint32_t wanted,
                        struct window **w_r, struct err_detail *e)
{
    char name[OBJECT_NAME_SIZE];
    uint32_t blocks = (x->size + CIPHER_BLOCK - 1) / CIPHER_BLOCK, count = wanted;
    const struct window *previous = block > 0 ? lru_get(&r->windows, window_key(x, block - 1, 1), NULL) : NULL;
    if (previous) {
        count = previous->count * AHEAD_FACTOR > count ? previous->count * AHEAD_FACTOR : count;
        lru_remove(&r->windows, window_key(x, block - 1, 1));
    }
    count = count < AHEAD_BLOCKS_MAX ? count : AHEAD_BLOCKS_MAX;
    count = count < blocks - block ? count : blocks - block;
    uint64_t from = (uint64_t)block * CIPHER_STORED_BLOCK, size = (uint64_t)count * CIPHER_STORED_BLOCK;
    if (block + count == blocks)
        size = cipher_stored_size(x->size) - from;
    struct window *w = mem_alloc(sizeof *w);
    *w = (struct window){.first = block, .count = count};
    lru_add(&r->windows, window_key(x, block, count), w, size); /* frees memory before the request takes more */
    repository_object_name(x->object, name);
    const char *version;
    int rc = repository_version(r, x->object, &version, e);
    if (rc == 0)
        rc = repository_get(r, name, version, from, size, &w->stored, e);
    if (rc)
        lru_remove(&r->windows, window_key(x, block, 1));
    *w_r = rc ? NULL : w;
    return rc;
}

static int block_decrypt(struct repository *r, const struct extent *x, struct window *w, uint32_t block,
                         struct err_detail *e)
{
    char name[OBJECT_NAME_SIZE];
    struct err_detail why = {{0}};
    struct cipher cipher;
    struct slice stored = bytes_slice(w->stored);
    uint32_t key = x->key, left = x->size - block * CIPHER_BLOCK;
    size_t from = (size_t)(block - w->first) * CIPHER_STORED_BLOCK;
    size_t size = (size_t)(left < CIPHER_BLOCK ? left : CIPHER_BLOCK) + CIPHER_TAG;
    repository_object_name(x->object, name);
    int rc = repository_cipher(r, &key, slice_str(name), &cipher, &why);
    if (rc)
        return repository_fail(r, rc, &why, e);
    buf_truncate(&w->plain, 0);
    w->plain_block = block;
    if (from + size > stored.n || !cipher_decrypt(&cipher, block, slice_make(stored.p + from, size), &w->plain))
        rc = err_set(e, ERR_CORRUPT, "%s, a part of %s, is missing or corrupt", name, x->path);
    mem_wipe(&cipher, sizeof cipher);
    return rc;
}

/* The plaintext from byte `at` of an extent to the end of that block. `wanted`: how many bytes the caller will read. */
static int block_read(struct repository *r, const struct extent *x, uint32_t at, size_t wanted, struct slice *plain_r,
                      struct err_detail *e)
{
    uint32_t block = at / CIPHER_BLOCK;
    struct window *w = lru_get(&r->windows, window_key(x, block, 1), NULL);
    int rc = 0;
    if (!w)
        rc = window_fetch(r, x, block, (uint32_t)((at % CIPHER_BLOCK + wanted - 1) / CIPHER_BLOCK + 1), &w, e);
    if (rc == 0 && (buf_len(&w->plain) == 0 || w->plain_block != block))
        rc = block_decrypt(r, x, w, block, e);
    if (rc == 0 && buf_len(&w->plain) <= at % CIPHER_BLOCK) /* it was cached for another extent */
        rc = err_set(e, ERR_CORRUPT, "the catalog has conflicting sizes for a part of %s", x->path);
    if (rc == 0)
        *plain_r = slice_from(buf_slice(&w->plain), at % CIPHER_BLOCK);
    return rc;
}

static int block_read_any_version(struct repository *r, const struct extent *x, uint32_t at, size_t wanted,
                                  struct slice *plain_r, struct err_detail *e)
{
    int rc = block_read(r, x, at, wanted, plain_r, e);
    while (rc == ERR_CORRUPT && repository_version_next(r, x->object)) {
        lru_remove(&r->windows, window_key(x, 0, UINT32_MAX));
        rc = block_read(r, x, at, wanted, plain_r, e);
        r->salvaged = r->salvaged || rc == 0;
    }
    return repository_status(r, rc, e);
}

int repository_read(struct repository *r, const char *path, uint64_t at, void *out, size_t n, struct err_detail *e)
{
    uint8_t *to = out;
    int rc = strcmp(path, r->pending_path) == 0 ? repository_flush(r, e) : repository_status(r, 0, e);
    while (n && rc == 0) {
        struct slice plain = {0};
        const struct extent *x = catalog_find(&r->catalog, path, at);
        if (!x)
            return err_set(e, ERR_CORRUPT, "%s: file is missing or truncated", path);
        if ((rc = block_read_any_version(r, x, (uint32_t)(at - x->offset), n, &plain, e)) != 0)
            break;
        ENSURE(plain.p && plain.n);
        size_t part = plain.n < n ? plain.n : n;
        memcpy(to, plain.p, part);
        to += part;
        at += part;
        n -= part;
    }
    return rc;
}
