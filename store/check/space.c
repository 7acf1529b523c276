/* Estimates how full the pages of the metadata store are (store/repack.h). */
#include "store/repack.h"

#include "store/tables/env.h"

#include <unistd.h>

enum { SAMPLES = 512, PAGE_LEAF = 2 };

/* LMDB's. */
struct page_header {
    uint64_t number;
    uint16_t pad, flags;
    uint16_t gap_begin, gap_end; /* the unused bytes */
};

/* From 0 to 1. The sample includes free pages, which were leaves of the same trees. */
static double leaf_fill(int fd, uint64_t pages, unsigned page_size)
{
    uint64_t all = 0, unused = 0;
    struct page_header h;
    for (uint64_t page = 0; page < pages; page += pages / SAMPLES + 1)
        if (pread(fd, &h, sizeof h, (off_t)(page * page_size)) == sizeof h && h.number == page &&
            h.flags == PAGE_LEAF && h.gap_begin <= h.gap_end && h.gap_end <= page_size) {
            all += page_size;
            unused += h.gap_end - h.gap_begin;
        }
    return all ? (double)(all - unused) / (double)all : 1;
}

int store_space_get(struct store *s, struct store_space *space_r)
{
    struct store_view *v;
    MDB_envinfo info;
    MDB_stat stat = {0};
    int fd, rc = store_view_open(s, &v);
    if (rc)
        return rc;
    struct store_env *env = store_env_ref(v->env);
    *space_r = (struct store_space){0};
    for (unsigned t = 0; t < TREE_N && (rc = mdb_stat(v->txn, env->dbi[t], &stat)) == 0; t++) {
        space_r->leaves += stat.ms_leaf_pages * stat.ms_psize;
        space_r->others += (stat.ms_branch_pages + stat.ms_overflow_pages) * stat.ms_psize;
    }
    store_view_close(&v);
    if (rc == 0 && (rc = mdb_env_info(env->env, &info)) == 0 && (rc = mdb_env_get_fd(env->env, &fd)) == 0) {
        space_r->file = (info.me_last_pgno + 1) * stat.ms_psize;
        space_r->records = (uint64_t)((double)space_r->leaves * leaf_fill(fd, info.me_last_pgno + 1, stat.ms_psize));
    }
    store_env_unref(&env);
    return store_env_error(rc);
}
