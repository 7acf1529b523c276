#include "store/check/references.h"

#include "store/check/pages.h"
#include "store/tables/env.h"

static int tree_of(void *arg, struct slice name)
{
    (void)arg;
    for (unsigned t = 0; t < TREE_N; t++)
        if (tree_name(t) && slice_eq(name, slice_str(tree_name(t))))
            return (int)t;
    return -1;
}

static bool reference_collect(void *arg, unsigned reader, int tree, struct slice placed, struct slice value)
{
    struct buf *parts = arg;
    struct key k;
    struct slice key;
    struct store_content content;
    enum table t;
    if (tree != PAGES_TOP && place_read((enum tree)tree, placed, &t, &k, &key) && t == TABLE_CONTENT &&
        record_content_read(value, &content))
        buf_append(&parts[reader], content.hash.b, BODY_HASH_SIZE);
    return true;
}

int references_read(const char *data_dir, bool live, struct buf *hashes, struct err_detail *e)
{
    struct buf parts[PAGES_READERS_MAX] = {{0}};
    struct pages_check c = {.arg = parts, .table = tree_of, .record = reference_collect};
    if (!store_files_has(data_dir, "state"))
        return 0;
    char *path = store_files_path(data_dir, "state");
    int err = pages_check_folder(path, live, &c, e);
    mem_free(path);
    for (unsigned i = 0; i < PAGES_READERS_MAX; i++) {
        buf_append_slice(hashes, buf_slice(&parts[i]));
        buf_close(&parts[i]);
    }
    return err;
}
