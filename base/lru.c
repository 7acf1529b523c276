#include "base/lru.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/task.h"

enum { CHAIN_BITS = 13 };

struct lru_entry {
    struct list use;
    struct lru_entry *next; /* in its chain, which has the most recently used entry first */
    struct lru_key key;
    void *value;
    size_t weight;
};
_Static_assert(sizeof(struct lru_entry) <= LRU_ENTRY_BYTES, "callers budget with it");

static void *bytes_value_ref(void *value)
{
    return bytes_ref(value);
}

static void bytes_value_unref(void *value)
{
    bytes_unref(&(struct bytes *){value});
}

const struct lru_values lru_bytes = {bytes_value_ref, bytes_value_unref};

struct lru_key lru_key_of(uint64_t number, uint64_t qualifier, uint64_t first, uint64_t last)
{
    struct lru_key key = {.first = first, .last = last};
    put_le64(key.name.b, number);
    put_le64(key.name.b + 8, qualifier);
    return key;
}

/* Multiplicative hashing. The constant is 2^64 divided by the golden ratio. */
static struct lru_entry **chain_of(struct lru *c, const struct lru_key *key)
{
    return &c->chains[get_le64(key->name.b) * ((0x9e3779b97f4a7c15 ^ c->config.salt) | 1) >> (64 - CHAIN_BITS)];
}

static bool same_name(const struct lru_key *a, const struct lru_key *b)
{
    return a->kind == b->kind && body_hash_eq(&a->name, &b->name);
}

static void entry_link(struct lru *c, struct lru_entry *e)
{
    struct lru_entry **chain = chain_of(c, &e->key);
    e->next = *chain;
    *chain = e;
    list_append(&c->by_use, &e->use);
}

static void entry_unlink(struct lru *c, struct lru_entry *e)
{
    struct lru_entry **at = chain_of(c, &e->key);
    while (*at != e)
        at = &(*at)->next;
    *at = e->next;
    list_remove(&e->use);
}

static void entry_drop(struct lru *c, struct lru_entry *e)
{
    entry_unlink(c, e);
    c->weight -= e->weight;
    c->count--;
    c->config.values->unref(e->value);
    mem_free(e);
}

/* A match becomes the most recently used entry. */
static struct lru_entry *entry_use(struct lru *c, const struct lru_key *key)
{
    struct lru_entry *e = *chain_of(c, key);
    while (e && !(same_name(&e->key, key) && e->key.first <= key->first && key->last <= e->key.last))
        e = e->next;
    if (e) {
        entry_unlink(c, e);
        entry_link(c, e);
    }
    return e;
}

void lru_init(struct lru *c, struct lru_config config)
{
    *c = (struct lru){.config = config, .chains = mem_zalloc(sizeof(struct lru_entry *) << CHAIN_BITS)};
    pthread_mutex_init(&c->lock, NULL);
    list_init(&c->by_use);
}

void lru_close(struct lru *c)
{
    LIST_EACH(it, next, &c->by_use)
        entry_drop(c, container_of(it, struct lru_entry, use));
    pthread_mutex_destroy(&c->lock);
    mem_free(c->chains);
}

void *lru_get(struct lru *c, struct lru_key key, uint64_t *first_r)
{
    pthread_mutex_lock(&c->lock);
    struct lru_entry *e = entry_use(c, &key);
    void *value = e ? c->config.values->ref(e->value) : NULL;
    if (e && first_r)
        *first_r = e->key.first;
    pthread_mutex_unlock(&c->lock);
    return value;
}

static void evict_for(struct lru *c, size_t weight)
{
    LIST_EACH(it, next, &c->by_use) {
        if (weight <= c->config.weight_max - c->weight && (!c->config.count_max || c->count < c->config.count_max))
            break;
        entry_drop(c, container_of(it, struct lru_entry, use));
    }
}

static void put(struct lru *c, const struct lru_key *key, void *value, size_t weight, bool replace)
{
    if (weight > c->config.weight_max)
        return;
    pthread_mutex_lock(&c->lock);
    struct lru_entry *match = entry_use(c, key);
    if (!match || replace) {
        struct lru_entry *e = mem_alloc(sizeof *e);
        *e = (struct lru_entry){.key = *key, .value = c->config.values->ref(value), .weight = weight};
        if (match)
            entry_drop(c, match);
        evict_for(c, weight);
        entry_link(c, e);
        c->weight += weight;
        c->count++;
    }
    pthread_mutex_unlock(&c->lock);
}

void lru_add(struct lru *c, struct lru_key key, void *value, size_t weight)
{
    put(c, &key, value, weight, false);
}

void lru_set(struct lru *c, struct lru_key key, void *value, size_t weight)
{
    put(c, &key, value, weight, true);
}

void lru_remove(struct lru *c, struct lru_key key)
{
    pthread_mutex_lock(&c->lock);
    for (struct lru_entry *e = *chain_of(c, &key), *next; e; e = next) {
        next = e->next;
        if (same_name(&e->key, &key) && e->key.first <= key.last && key.first <= e->key.last)
            entry_drop(c, e);
    }
    pthread_mutex_unlock(&c->lock);
}

size_t lru_weight(struct lru *c)
{
    pthread_mutex_lock(&c->lock);
    size_t weight = c->weight;
    pthread_mutex_unlock(&c->lock);
    return weight;
}
