#include "store/check/references.h"

#include "base/order.h"
#include "store/check/pages.h"
#include "store/tables/env.h"

#include <stdlib.h>

struct reference {
    uint64_t email_id;
    struct body_hash hash;
};

/* What one reader of the pages has found. */
struct found {
    struct buf references; /* struct reference */
    struct buf cold;       /* email ids */
};

static bool reference_collect(void *arg, unsigned reader, int tree, struct slice placed, struct slice value)
{
    struct found *found = (struct found *)arg + reader;
    struct key k;
    struct slice key;
    struct store_content content;
    enum table t;
    if (tree == PAGES_TOP || !place_read((enum tree)tree, placed, &t, &k, &key) || key.n != sizeof(uint64_t))
        return true;
    struct reference r = {.email_id = get_be64(key.p)};
    if (t == TABLE_LOCATION)
        buf_append(&found->cold, &r.email_id, sizeof r.email_id);
    if (t == TABLE_CONTENT && record_content_read(value, &content)) {
        r.hash = content.hash;
        buf_append(&found->references, &r, sizeof r);
    }
    return true;
}

static void hot_append(struct buf *hashes, struct slice references, const uint64_t *cold, size_t cold_n)
{
    for (size_t at = 0; at < references.n; at += sizeof(struct reference)) {
        struct reference r;
        memcpy(&r, references.p + at, sizeof r);
        if (!bsearch(&r.email_id, cold, cold_n, sizeof *cold, order_u64))
            buf_append(hashes, r.hash.b, BODY_HASH_SIZE);
    }
}

/* The sorted ids of all cold bodies. The caller frees them. */
static uint64_t *cold_gather(const struct found *parts, size_t *n_r)
{
    uint64_t *cold = mem_alloc(sizeof *cold);
    size_t n = 0;
    for (unsigned i = 0; i < PAGES_READERS_MAX; i++) {
        struct slice ids = buf_slice(&parts[i].cold);
        if (ids.n == 0)
            continue;
        cold = mem_realloc(cold, n * sizeof *cold + ids.n);
        memcpy(cold + n, ids.p, ids.n);
        n += ids.n / sizeof *cold;
    }
    qsort(cold, n, sizeof *cold, order_u64);
    *n_r = n;
    return cold;
}

int references_read(const char *data_dir, bool live, struct buf *hashes, struct err_detail *e)
{
    struct found parts[PAGES_READERS_MAX] = {0};
    struct pages_check c = {.arg = parts, .table = pages_state_table, .record = reference_collect};
    if (!store_files_has(data_dir, "state"))
        return 0;
    char *path = store_files_path(data_dir, "state");
    int err = pages_check_folder(path, live, &c, e);
    mem_free(path);
    size_t cold_n;
    uint64_t *cold = cold_gather(parts, &cold_n);
    for (unsigned i = 0; i < PAGES_READERS_MAX; i++) {
        hot_append(hashes, buf_slice(&parts[i].references), cold, cold_n);
        buf_close(&parts[i].references);
        buf_close(&parts[i].cold);
    }
    mem_free(cold);
    return err;
}
