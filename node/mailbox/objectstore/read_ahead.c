/* Sequential read-ahead within a mailbox (read_ahead.h). */
#include "node/mailbox/objectstore/read_ahead.h"

#include "base/lru.h"
#include "base/mem.h"

enum {
    RUNS_MAX = 4096,
    GROWTH = 4,      /* of the window, and its first size */
    SKIPPED_MAX = 4, /* messages that a client may leave out without ending its run */
};

struct read_ahead {
    struct store *store;
    struct lru runs; /* struct run, by mailbox and account */
};

struct run {
    uint32_t uid;    /* of the last call */
    uint32_t window; /* messages that it predicted */
};

struct listing {
    struct body_hash *hashes; /* NULL: they are only counted */
    size_t n, max;
};

static bool message_add(void *arg, const struct store_message *m)
{
    struct listing *l = arg;
    if (l->hashes)
        l->hashes[l->n] = m->hash;
    return ++l->n < l->max;
}

/* The first `max` messages between two UIDs, which are left out. */
static size_t list_between(struct store_view *v, uint64_t mailbox, uint32_t low, uint32_t high, size_t max,
                           struct body_hash *hashes_r)
{
    struct listing l = {hashes_r, 0, max};
    if (high - low > 1)
        store_message_each(v, mailbox, low + 1, high - 1, message_add, &l);
    return l.n;
}

/* The store iterates only upward, so the start is found by bisection. */
static size_t list_below(struct store_view *v, uint64_t mailbox, uint32_t uid, size_t max, struct body_hash *hashes_r)
{
    struct body_hash ascending[READ_HINT_MAX];
    uint32_t low = 0;
    for (uint32_t high = uid; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (list_between(v, mailbox, middle, uid, max + 1, NULL) > max)
            low = middle + 1;
        else
            high = middle;
    }
    size_t n = list_between(v, mailbox, low, uid, max, ascending);
    for (size_t i = 0; i < n; i++)
        hashes_r[i] = ascending[n - 1 - i];
    return n;
}

static uint32_t window_next(struct store_view *v, uint64_t mailbox, struct run last, uint32_t uid)
{
    const size_t reach = last.window + SKIPPED_MAX;
    if (last.uid == 0 || last.uid == uid ||
        list_between(v, mailbox, uid < last.uid ? uid : last.uid, uid < last.uid ? last.uid : uid, reach + 1, NULL) >
            reach)
        return 0;
    const uint32_t window = GROWTH * (last.window ? last.window : 1);
    return window < READ_HINT_MAX ? window : READ_HINT_MAX;
}

size_t read_ahead_predict(struct read_ahead *a, uint64_t account, uint64_t mailbox, uint32_t uid,
                          struct body_hash next_r[READ_HINT_MAX])
{
    const struct lru_key key = lru_key_of(mailbox, account, 0, 0);
    struct store_view *v;
    struct run last = {0};
    size_t n = 0;
    if (store_view_open(a->store, &v))
        return 0;
    struct bytes *stored = lru_get(&a->runs, key, NULL);
    if (stored)
        memcpy(&last, stored->p, sizeof last);
    bytes_unref(&stored);
    const struct run now = {uid, window_next(v, mailbox, last, uid)};
    if (now.window > 0)
        n = uid > last.uid ? list_between(v, mailbox, uid, UINT32_MAX, now.window, next_r)
                           : list_below(v, mailbox, uid, now.window, next_r);
    store_view_close(&v);
    stored = bytes_copy(slice_make(&now, sizeof now));
    lru_set(&a->runs, key, stored, 1);
    bytes_unref(&stored);
    return n;
}

struct read_ahead *read_ahead_new(struct store *s)
{
    struct read_ahead *a = mem_alloc(sizeof *a);
    a->store = s;
    lru_init(&a->runs, (struct lru_config){.values = &lru_bytes, .weight_max = RUNS_MAX});
    return a;
}

void read_ahead_free(struct read_ahead **a)
{
    lru_close(&(*a)->runs);
    mem_free(PTR_TAKE(*a));
}
