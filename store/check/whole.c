/* Is the state whole? The digest says so: the position record has a checksum, and in it the digest that was kept while
 * commands were applied; a file whose pages are in order (store/check/pages.h) and whose records add up to that digest holds
 * what was applied, and nothing else. What the records mean is store_scrub's. */
#include "store/check/pages.h"
#include "store/large.h"
#include "store/tables/checkpoint.h"
#include "store/tables/paging.h"

struct whole {
    struct part {
        struct buf scratch;
        struct sum128 digest;
    } parts[PAGES_READERS_MAX];
    struct position_record position; /* there is one, and who reads it writes here */
};

int pages_state_table(void *arg, struct slice name)
{
    (void)arg;
    for (unsigned t = 0; t < TREE_N; t++)
        if (tree_name(t) && slice_eq(name, slice_str(tree_name(t))))
            return (int)t;
    return -1;
}

static bool record_seen(void *arg, unsigned reader, int tree, struct slice placed, struct slice value)
{
    struct whole *w = arg;
    struct part *p = &w->parts[reader];
    struct key k;
    struct slice key;
    enum table t;
    if (!place_read(tree == PAGES_TOP ? TREE_NOW : (enum tree)tree, placed, &t, &k, &key))
        return false;
    if (t == TABLE_POSITION)
        return slice_eq(key, key_position()) && record_position_read(value, &w->position);
    sum128_add(&p->digest, record_sum(&p->scratch, t, key, value));
    return true;
}

static struct pages_check check_of(struct whole *w, const struct store_watch *watch)
{
    return (struct pages_check){.arg = w, .table = pages_state_table, .record = record_seen, .watch = watch};
}

static int digest_check(struct whole *w, bool partial, int rc, struct err_detail *e)
{
    struct sum128 digest = {0, 0};
    for (unsigned i = 0; i < PAGES_READERS_MAX; i++) {
        sum128_add(&digest, w->parts[i].digest);
        buf_close(&w->parts[i].scratch);
    }
    if (rc == 0 && !partial && !sum128_eq(digest, w->position.digest))
        rc = err_set(e, ERR_CORRUPT, "the records do not match their stored digest");
    return rc;
}

static int folder_check(const char *path, bool live, bool partial, const struct store_watch *watch,
                        struct err_detail *e)
{
    struct whole w = {0};
    struct pages_check c = check_of(&w, watch);
    c.partial = partial;
    return digest_check(&w, partial, pages_check_folder(path, live, &c, e), e);
}

static int files_check(const char *dir, bool live, uint64_t check_max, const struct store_watch *watch,
                       bool *deferred_r, struct err_detail *e)
{
    *deferred_r = false;
    int rc = live ? 0 : store_files_recover(dir, e);
    if (rc || !store_files_has(dir, "state"))
        return rc;
    char *path = store_files_path(dir, "state");
    *deferred_r = paging_file_bytes(path) > check_max;
    rc = live ? 0 : checkpoint_restore(path, e);
    if (rc == 0)
        rc = folder_check(path, live, *deferred_r, watch, e);
    mem_free(path);
    return rc;
}

int store_check_files(const char *dir, bool live, const struct store_watch *watch, struct err_detail *e)
{
    bool deferred;
    return files_check(dir, live, UINT64_MAX, watch, &deferred, e);
}

int store_check_files_bounded(const char *dir, uint64_t check_max, const struct store_watch *watch, bool *deferred_r,
                              struct err_detail *e)
{
    return files_check(dir, false, check_max, watch, deferred_r, e);
}

int store_check(struct store *s, const struct store_watch *watch, struct err_detail *e)
{
    struct whole w = {0};
    struct pages_check c = check_of(&w, watch);
    struct store_view *v; /* the environment stays while it is open */
    int rc = store_view_open(s, &v);
    if (rc)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    rc = pages_check_env(v->env->env, &c, e);
    store_view_close(&v);
    return digest_check(&w, false, rc, e);
}
