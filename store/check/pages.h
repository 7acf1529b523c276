/* Is an LMDB file whole? LMDB trusts its pages: damaged ones make it crash, loop, miss keys, or write over pages that
 * are in use, and it has no checksums. This reads a file of its format (data version 1, as all of 0.9) page by page,
 * believing nothing, and never through LMDB or a map: no bytes of the file can crash it or keep it from ending.
 *
 * Checked: both meta pages; every tree (numbers, kinds and layout of pages, order of keys within the bounds that
 * branches give, depth, counts); overflow pages; the list of free pages; and that each page of the file belongs to
 * exactly one of these. What lies in the records is the caller's to check: a damaged byte of a key that keeps the
 * order, or of a value, goes unnoticed here. */
#ifndef STORE_CHECK_PAGES_H
#define STORE_CHECK_PAGES_H

#include "base/err.h"
#include "base/slice.h"
#include "store/watch.h"

#include <lmdb.h>
#include <stdbool.h>
#include <stdint.h>

enum { PAGES_TOP = -1, PAGES_READERS_MAX = 8 };

struct pages_check {
    void *arg;
    /* The number of the table of that name; negative: no such one may have records. */
    int (*table)(void *arg, struct slice name);
    /* Each record; slices are valid during the call. false: it is damaged. Of what lies beside the tables' names the
     * table is PAGES_TOP. Large tables are read by several threads at once: reader is the number of the one that calls. */
    bool (*record)(void *arg, unsigned reader, int table, struct slice key, struct slice value);
    unsigned readers;                /* threads at most, the caller's among them; 0: that one alone */
    const struct store_watch *watch; /* may be NULL; stopped: ERR_CANCELED */
    /* false: nobody has the file open; its newest snapshot is read. true: it is in use, and the caller holds a read
     * transaction of that number (mdb_txn_id), so that the pages of its snapshot stay. */
    bool live;
    uint64_t txn;
    bool partial; /* only the meta pages, and the first thousand pages of the trees */
};
/* pages_check.table for the metadata store: the number is an enum tree (store/tables/place.h). */
int pages_state_table(void *arg, struct slice name);

/* 0; ERR_CORRUPT with what and where in e; ERR_CANCELED; ERR_STALE (live: the snapshot's meta page was written over
 * before it was read: take a new one); ERR_IO when it cannot be told. A read that keeps failing with EIO is damage. Any
 * thread; memory: a bit for each page, and the largest record for each reader. */
int pages_check(int fd, const struct pages_check *c, struct err_detail *e);

/* The same for an environment; these set live and txn, and try again themselves. */
int pages_check_env(MDB_env *env, struct pages_check *c, struct err_detail *e);
/* live: another process has it open, maybe. Else somebody waits for it: all processors read a large one. A missing file is
 * ERR_CORRUPT. */
int pages_check_folder(const char *path, bool live, struct pages_check *c, struct err_detail *e);

#endif
