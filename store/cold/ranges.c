/* The cache of pack ranges, and prefetching into it (ranges.h). A reader that needs a prefetch which has not started runs it
 * itself, so that it never waits behind other prefetches. */
#include "store/cold/ranges.h"

enum {
    CACHED_MAX = 8192,
    GAP_MAX = 64 * 1024, /* unwanted bytes that are cheaper to read than another request */
    MERGED_MAX = 1 << 20,
    /* Limits on pending prefetches. The shares are those of the cache. */
    ACCOUNT_PENDING_MAX = 128,
    ACCOUNT_SHARE = 16,
    PENDING_MAX = 1024,
    PENDING_SHARE = 2,
};

struct cold_prefetch {
    struct list link;
    struct ranges *ranges;
    struct pack_range range;
    uint64_t account;
    enum { PLANNED, RUNNING, FINISHED } state;
    unsigned references;
    int status;
    struct err_detail error;
};

void ranges_init(struct ranges *r, struct bucket *bucket, size_t cache_bytes)
{
    r->bucket = bucket;
    lru_init(&r->cache, (struct lru_config){.values = &lru_bytes, .weight_max = cache_bytes, .count_max = CACHED_MAX});
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->finished, NULL);
    list_init(&r->pending);
}

void ranges_close(struct ranges *r)
{
    ENSURE(list_empty(&r->pending));
    lru_close(&r->cache);
    pthread_mutex_destroy(&r->lock);
    pthread_cond_destroy(&r->finished);
}

static uint64_t length_of(const struct pack_range *range)
{
    return range->end - range->at;
}

static struct lru_key key_of(const struct pack_range *range)
{
    return lru_key_of(range->pack.id, 0, range->at, range->end - 1);
}

static int request(struct ranges *r, const struct pack_range *range, struct bytes **data_r, struct err_detail *e)
{
    char name[PACK_NAME_SIZE];
    store_pack_name(&range->pack, name);
    int rc = r->bucket->get(r->bucket, name, range->at, length_of(range), data_r, e);
    if (rc == 0 && (*data_r)->n > 0 && (*data_r)->n <= r->cache.config.weight_max / 2)
        lru_add(&r->cache, key_of(range), *data_r, (*data_r)->n);
    return rc;
}

/* ---- under the lock ---- */

static struct cold_prefetch *pending_find(struct ranges *r, const struct pack_range *range)
{
    LIST_EACH_OF(struct cold_prefetch, p, &r->pending, link)
        if (p->range.pack.id == range->pack.id && p->range.at <= range->at && range->end <= p->range.end)
            return p;
    return NULL;
}

static bool is_known(struct ranges *r, const struct pack_range *range)
{
    struct bytes *data = lru_get(&r->cache, key_of(range), NULL);
    bool is_cached = data != NULL;
    bytes_unref(&data);
    return is_cached || pending_find(r, range);
}

/* Releases the lock during the request. False: another thread has started it. */
static bool prefetch_start(struct cold_prefetch *p)
{
    struct ranges *r = p->ranges;
    struct bytes *data = NULL;
    if (p->state != PLANNED)
        return false;
    p->state = RUNNING;
    pthread_mutex_unlock(&r->lock);
    p->status = request(r, &p->range, &data, &p->error);
    bytes_unref(&data);
    pthread_mutex_lock(&r->lock);
    p->state = FINISHED;
    list_remove(&p->link);
    pthread_cond_broadcast(&r->finished);
    return true;
}

static void prefetch_unref(struct cold_prefetch *p)
{
    if (--p->references == 0)
        mem_free(p);
}

/* An outage is passed on, so that the reader does not wait for a second timeout. Other errors may concern only a neighbor. */
static int prefetch_await(struct cold_prefetch *p, bool *requested, struct err_detail *e)
{
    p->references++;
    *requested |= prefetch_start(p);
    while (p->state != FINISHED)
        pthread_cond_wait(&p->ranges->finished, &p->ranges->lock);
    int rc = p->status == ERR_UNAVAILABLE ? err_set(e, p->status, "%s", p->error.text) : 0;
    prefetch_unref(p);
    return rc;
}

struct allowance {
    int64_t bytes, requests;
};

static struct allowance allowance_of(struct ranges *r, uint64_t account)
{
    const int64_t cache_bytes = (int64_t)r->cache.config.weight_max;
    struct allowance own = {cache_bytes / ACCOUNT_SHARE, ACCOUNT_PENDING_MAX};
    struct allowance all = {cache_bytes / PENDING_SHARE, PENDING_MAX};
    LIST_EACH_OF(const struct cold_prefetch, p, &r->pending, link) {
        all.bytes -= (int64_t)length_of(&p->range);
        all.requests--;
        own.bytes -= p->account == account ? (int64_t)length_of(&p->range) : 0;
        own.requests -= p->account == account;
    }
    return (struct allowance){own.bytes < all.bytes ? own.bytes : all.bytes,
                              own.requests < all.requests ? own.requests : all.requests};
}

/* Extends `into` over a range nearby, if that is allowed. */
static bool merge(struct pack_range *into, const struct pack_range *range, struct allowance *left)
{
    const struct pack_range both = {into->pack, into->at < range->at ? into->at : range->at,
                                    into->end > range->end ? into->end : range->end};
    const uint64_t added = length_of(&both) - length_of(into);
    if (into->pack.id != range->pack.id || added > length_of(range) + GAP_MAX || length_of(&both) > MERGED_MAX ||
        (int64_t)added > left->bytes)
        return false;
    left->bytes -= (int64_t)added;
    *into = both;
    return true;
}

/* ---- the interface ---- */

size_t ranges_plan(struct ranges *r, uint64_t account, const struct pack_range *wanted, size_t n,
                   struct cold_prefetch **plan_r)
{
    size_t planned = 0;
    pthread_mutex_lock(&r->lock);
    struct allowance left = allowance_of(r, account);
    for (const struct pack_range *range = wanted; range < wanted + n; range++) {
        bool is_covered = is_known(r, range);
        for (size_t i = planned; i > 0 && !is_covered; i--)
            is_covered = merge(&plan_r[i - 1]->range, range, &left);
        if (is_covered)
            continue;
        left.bytes -= (int64_t)length_of(range);
        if (left.bytes < 0 || --left.requests < 0)
            break;
        struct cold_prefetch *p = plan_r[planned++] = mem_alloc(sizeof *p);
        *p = (struct cold_prefetch){.ranges = r, .range = *range, .account = account, .references = 1};
        list_append(&r->pending, &p->link);
    }
    pthread_mutex_unlock(&r->lock);
    return planned;
}

void cold_prefetch_run(struct cold_prefetch **p)
{
    struct ranges *r = (*p)->ranges;
    pthread_mutex_lock(&r->lock);
    prefetch_start(*p);
    prefetch_unref(*p);
    pthread_mutex_unlock(&r->lock);
    *p = NULL;
}

bool ranges_have(struct ranges *r, const struct pack_range *range)
{
    pthread_mutex_lock(&r->lock);
    bool has = is_known(r, range);
    pthread_mutex_unlock(&r->lock);
    return has;
}

int ranges_get(struct ranges *r, const struct pack_range *range, uint64_t ahead_end, struct bytes **data_r,
               uint64_t *at_r, bool *requested, struct err_detail *e)
{
    pthread_mutex_lock(&r->lock);
    *data_r = lru_get(&r->cache, key_of(range), at_r);
    struct cold_prefetch *p = *data_r ? NULL : pending_find(r, range);
    int rc = p ? prefetch_await(p, requested, e) : 0;
    pthread_mutex_unlock(&r->lock);
    if (rc == 0 && !*data_r)
        *data_r = lru_get(&r->cache, key_of(range), at_r);
    if (rc || *data_r)
        return rc;
    *requested = true;
    *at_r = range->at;
    return request(r, &(struct pack_range){range->pack, range->at, ahead_end > range->end ? ahead_end : range->end},
                   data_r, e);
}
