#include "node/runtime/recent.h"

#include "base/buf.h"
#include "base/list.h"
#include "base/task.h"

#include <pthread.h>

enum {
    OCTETS_MIN = 128 * 1024, /* of pieces and parts */
    WEIGHT_MIN = 1024,       /* octets that an entry counts for */
    BUCKET_BITS = 13,
};

struct entry {
    struct list link;
    struct entry *next; /* in its bucket */
    struct body_hash hash;
    enum recent_kind kind;
    uint64_t at;
    struct bytes *octets;
};

struct recent {
    pthread_mutex_t lock;
    struct list entries; /* the last used one first */
    size_t octets, octets_max;
    uint64_t salt; /* who makes mail cannot choose its bucket */
    struct entry *buckets[1 << BUCKET_BITS];
};

struct recent *recent_new(size_t octets_max)
{
    struct recent *r = mem_zalloc(sizeof *r);
    pthread_mutex_init(&r->lock, NULL);
    list_init(&r->entries);
    r->octets_max = octets_max;
    random_bytes(&r->salt, sizeof r->salt);
    return r;
}

static struct entry **bucket_of(struct recent *r, const struct body_hash *hash)
{
    return &r->buckets[get_le64(hash->b) * (r->salt | 1) >> (64 - BUCKET_BITS)];
}

/* A body may have many parts, which share a bucket: so they count for much. */
static size_t weight_of(const struct entry *e)
{
    size_t least = e->kind == RECENT_PART ? OCTETS_MIN : WEIGHT_MIN;
    return e->octets->n > least ? e->octets->n : least;
}

static void entry_drop(struct recent *r, struct entry *e)
{
    struct entry **at = bucket_of(r, &e->hash);
    while (*at != e)
        at = &(*at)->next;
    *at = e->next;
    r->octets -= weight_of(e);
    list_remove(&e->link);
    bytes_unref(&e->octets);
    mem_free(e);
}

void recent_free(struct recent **rp)
{
    struct recent *r = *rp;
    *rp = NULL;
    if (!r)
        return;
    LIST_EACH(it, tmp, &r->entries)
        entry_drop(r, container_of(it, struct entry, link));
    pthread_mutex_destroy(&r->lock);
    mem_free(r);
}

static bool entry_is(const struct entry *e, const struct body_hash *hash, enum recent_kind kind, uint64_t at)
{
    if (e->kind != kind || !body_hash_eq(&e->hash, hash))
        return false;
    return kind != RECENT_OCTETS ? e->at == at : at >= e->at && at - e->at < e->octets->n;
}

/* And it is the last used one now. */
static struct entry *entry_find(struct recent *r, const struct body_hash *hash, enum recent_kind kind, uint64_t at)
{
    for (struct entry *e = *bucket_of(r, hash); e; e = e->next) {
        if (!entry_is(e, hash, kind, at))
            continue;
        list_remove(&e->link);
        list_append(r->entries.next, &e->link);
        return e;
    }
    return NULL;
}

struct bytes *recent_get(struct recent *r, const struct body_hash *hash, enum recent_kind kind, uint64_t at,
                         uint64_t *from_r)
{
    pthread_mutex_lock(&r->lock);
    struct entry *e = entry_find(r, hash, kind, at);
    struct bytes *octets = e ? bytes_ref(e->octets) : NULL;
    if (e)
        *from_r = e->at;
    pthread_mutex_unlock(&r->lock);
    return octets;
}

void recent_put(struct recent *r, const struct body_hash *hash, enum recent_kind kind, uint64_t at,
                struct bytes *octets)
{
    if ((kind == RECENT_OCTETS && octets->n < OCTETS_MIN) || octets->n > r->octets_max)
        return;
    pthread_mutex_lock(&r->lock);
    struct entry *e = entry_find(r, hash, kind, at), **bucket = bucket_of(r, hash);
    if (e && kind != RECENT_OCTETS) {
        entry_drop(r, e);
        e = NULL;
    }
    if (!e) {
        e = mem_alloc(sizeof *e);
        *e = (struct entry){.next = *bucket, .hash = *hash, .kind = kind, .at = at, .octets = bytes_ref(octets)};
        *bucket = e;
        list_append(r->entries.next, &e->link);
        r->octets += weight_of(e);
    }
    while (r->octets > r->octets_max)
        entry_drop(r, container_of(r->entries.prev, struct entry, link));
    pthread_mutex_unlock(&r->lock);
}
