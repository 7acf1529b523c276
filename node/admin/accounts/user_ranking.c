/* Top-k selection of users. One thread at a time. */
#include "node/admin/accounts/user_ranking.h"

#include <stdlib.h>

enum {
    BATCH_MAX = 1 << 18, /* users: 4 MiB, and as much again while they are sorted */
    RADIX_BITS = 9,
    RADIX = 1 << RADIX_BITS,
};

struct entry {
    uint64_t account, position; /* position: among all that were added */
};

struct candidate {
    uint64_t key; /* the largest ranks first */
    struct entry entry;
};

typedef uint64_t key_reader(struct store_user_cursor *c, struct entry user);

struct user_ranking {
    key_reader *key;
    bool reverse;
    size_t limit;
    const struct user_filter *filter;

    struct entry *batch;
    size_t batch_n, batch_capacity, batch_read;
    uint64_t added, matched;

    bool full; /* best[limit - 1] is the candidate to beat */
    size_t best_n;
    struct candidate best[]; /* 2 * limit */
};

static uint64_t address_key(struct store_user_cursor *, struct entry user)
{
    return ~user.position;
}

static uint64_t size_key(struct store_user_cursor *c, struct entry user)
{
    struct store_user_summary summary;
    return store_user_cursor_summary(c, user.account, &summary) ? store_user_cursor_used(c, &summary) : 0;
}

static uint64_t last_login_key(struct store_user_cursor *c, struct entry user)
{
    return user_cursor_last_login(c, user.account);
}

static const struct {
    const char *name;
    key_reader *key;
} orders[] = {
    {"address", address_key},
    {"size", size_key},
    {"last-login", last_login_key},
};

struct user_ranking *user_ranking_new(const char *order, bool reverse, size_t limit, const struct user_filter *filter)
{
    struct user_ranking *r = mem_zalloc(sizeof *r + 2 * limit * sizeof *r->best);
    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
        if (strcmp(orders[i].name, order) == 0)
            r->key = orders[i].key;
    ENSURE(r->key && limit > 0);
    r->reverse = reverse;
    r->limit = limit;
    r->filter = filter;
    return r;
}

void user_ranking_free(struct user_ranking **r)
{
    if (*r)
        mem_free((*r)->batch);
    mem_free(PTR_TAKE(*r));
}

/* ---- the batch ---- */

bool user_ranking_add(struct user_ranking *r, uint64_t account)
{
    ARRAY_GROW(r->batch, r->batch_n, r->batch_capacity, RADIX);
    r->batch[r->batch_n++] = (struct entry){account, r->added++};
    return r->batch_n < BATCH_MAX;
}

/* One pass of a radix sort by account. True: an account has further digits. */
static bool digit_sort(const struct entry *from, struct entry *to, size_t n, unsigned shift)
{
    size_t starts[RADIX + 1] = {0};
    uint64_t bits = 0;
    for (size_t i = 0; i < n; i++) {
        starts[(from[i].account >> shift) % RADIX + 1]++;
        bits |= from[i].account;
    }
    for (size_t digit = 1; digit < RADIX; digit++)
        starts[digit] += starts[digit - 1];
    for (size_t i = 0; i < n; i++)
        to[starts[(from[i].account >> shift) % RADIX]++] = from[i];
    return bits >> shift >= RADIX;
}

static void batch_sort(struct user_ranking *r)
{
    struct entry *spare = mem_alloc(r->batch_capacity * sizeof *spare);
    bool more = true;
    for (unsigned shift = 0; more; shift += RADIX_BITS) {
        struct entry *sorted = spare;
        more = digit_sort(r->batch, sorted, r->batch_n, shift);
        spare = r->batch;
        r->batch = sorted;
    }
    mem_free(spare);
}

/* ---- the best candidates ---- */

static int candidate_order(const void *left, const void *right)
{
    const struct candidate *a = left;
    const struct candidate *b = right;
    if (a->key != b->key)
        return a->key > b->key ? -1 : 1;
    return (a->entry.position > b->entry.position) - (a->entry.position < b->entry.position);
}

static void best_keep(struct user_ranking *r)
{
    qsort(r->best, r->best_n, sizeof *r->best, candidate_order);
    if (r->best_n >= r->limit) {
        r->best_n = r->limit;
        r->full = true;
    }
}

static void candidate_add(struct user_ranking *r, struct store_user_cursor *c, struct entry user)
{
    uint64_t key = r->key(c, user);
    struct candidate candidate = {r->reverse ? ~key : key, user};

    r->matched++;
    if (r->full && candidate_order(&candidate, &r->best[r->limit - 1]) > 0)
        return;
    r->best[r->best_n++] = candidate;
    if (r->best_n == 2 * r->limit)
        best_keep(r);
}

bool user_ranking_read(struct user_ranking *r, struct store_user_cursor *c, size_t n)
{
    if (r->batch_read == 0 && r->batch_n > 0)
        batch_sort(r);
    for (; n > 0 && r->batch_read < r->batch_n; n--) {
        struct entry user = r->batch[r->batch_read++];
        if (user_filter_matches(r->filter, c, user.account))
            candidate_add(r, c, user);
    }
    if (r->batch_read < r->batch_n)
        return true;
    r->batch_n = r->batch_read = 0;
    best_keep(r);
    return false;
}

uint64_t user_ranking_total(const struct user_ranking *r)
{
    return r->matched;
}

uint64_t user_ranking_get(const struct user_ranking *r, size_t rank)
{
    return rank < r->best_n ? r->best[rank].entry.account : 0;
}
