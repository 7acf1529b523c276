/* Between pages.c, pages_tree.c and pages_crew.c. The layout is LMDB's, in the byte order of the machine that wrote it. */
#ifndef STORE_CHECK_PAGES_INTERNAL_H
#define STORE_CHECK_PAGES_INTERNAL_H

#include "base/buf.h"
#include "store/check/pages.h"

#include <stdatomic.h>

enum {
    PAGE_HEADER = 16,
    PAGE_SIZE_MIN = 512,
    PAGE_SIZE_MAX = 32768,
    PAGE_BRANCH = 1,
    PAGE_LEAF = 2,
    PAGE_OVERFLOW = 4,
    PAGE_META = 8,
    DEPTH_MAX = 32,             /* LMDB's cursors go no deeper */
    LEVELS_MAX = 2 * DEPTH_MAX, /* a table's tree below the tree of tables */
    KEY_MAX_LMDB = 511
};

/* A tree's record: in the meta page, or the value of its name. */
enum { DB_SIZE = 48 };
struct db {
    uint32_t pad;
    uint16_t flags, depth;
    uint64_t branches, leaves, overflows, entries, root;
};
static const uint64_t ROOT_NONE = UINT64_MAX;

enum tree_kind { TREE_FREE, TREE_TABLES, TREE_TABLE };

struct tree {
    enum tree_kind kind;
    int table;
    const struct db *db;
    struct db counted;
};

/* Where keys of a page may lie: low <= key < high. NULL: no bound. */
struct bounds {
    const struct slice *low, *high;
};

/* What all readers of a file see. */
struct pages_seen {
    _Atomic uint8_t *bits;  /* one a page */
    _Atomic uint64_t pages; /* how many are set */
};

struct walk {
    const struct pages_check *c;
    struct err_detail *e;
    int fd;
    unsigned page_size, reader;
    uint64_t last, txn, file_pages;
    struct pages_seen *seen;
    struct crew *crew; /* NULL: nobody takes subtrees off this one */
    uint64_t stepped;
    bool uncached;              /* the file does not fit in memory */
    uint8_t *level[LEVELS_MAX]; /* a page for each level of the walk */
    unsigned levels;            /* in use */
    struct buf value;           /* of an overflow record */
};

int damage(struct walk *w, uint64_t page, const char *what);
/* n bytes at a place of the file. */
int bytes_read(struct walk *w, uint8_t *out, size_t n, uint64_t at, uint64_t page);
/* The page belongs to what is being read, and to nothing else. */
int page_take(struct walk *w, uint64_t page);
void db_read(const uint8_t *p, struct db *db_r);
int tree_walk(struct walk *w, enum tree_kind kind, int table, const struct db *db);
int page_walk(struct walk *w, struct tree *t, uint64_t number, unsigned depth, struct bounds b);
void walk_close(struct walk *w);

/* ---- pages_cache.c: both do nothing unless the walk is uncached ---- */

/* Starts to read pages, unless the first is cached, and adds them to the loan. */
void cache_borrow(struct walk *w, struct buf *loan, uint64_t first, uint64_t count);
/* Evicts the loan's pages, and frees it. */
void cache_return(const struct walk *w, struct buf *loan);

/* ---- pages_crew.c: other threads, which read subtrees ---- */

struct crew *crew_open(const struct walk *w, unsigned threads); /* NULL for none */
/* true: one of them had nothing to do, and reads that page and what lies below. */
bool crew_take(struct crew *c, const struct tree *t, uint64_t number, unsigned depth, struct bounds b);
/* Waits for what they took of this tree, and adds what they counted. What they found is in e. */
int crew_wait(struct crew *c, struct tree *t, struct err_detail *e);
void crew_close(struct crew **c);

static inline uint16_t u16_at(const uint8_t *p)
{
    uint16_t v;
    memcpy(&v, p, sizeof v);
    return v;
}
static inline uint32_t u32_at(const uint8_t *p)
{
    uint32_t v;
    memcpy(&v, p, sizeof v);
    return v;
}
static inline uint64_t u64_at(const uint8_t *p)
{
    uint64_t v;
    memcpy(&v, p, sizeof v);
    return v;
}

#endif
