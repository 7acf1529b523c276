/* The only file that expands uthash's macros. */
#include "base/hash_table.h"

#include "base/hash.h"
#include "base/mem.h"

#include <pthread.h>
#include <xxhash.h>

#define uthash_malloc(size) mem_alloc(size)
#define uthash_free(p, size) mem_free(p)
#define HASH_FUNCTION(p, n, hash_r) ((hash_r) = keyed_hash(slice_make(p, n)))
#define HASH_KEYCMP(a, b, n) (!slice_eq(slice_make(a, n), slice_make(b, n)))
#include <uthash.h>

struct hash_table_entry {
    UT_hash_handle hh;
    void *value;
    uint8_t key[];
};

static uint8_t secret[XXH3_SECRET_SIZE_MIN];

static void secret_make(void)
{
    random_bytes(secret, sizeof secret);
}

/* A whole secret, because XXH3 has collisions that hold for every seed. */
static unsigned keyed_hash(struct slice key)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, secret_make);
    return (unsigned)XXH3_64bits_withSecret(key.p, key.n, secret, sizeof secret);
}

static struct hash_table_entry *entry_find(const struct hash_table *t, struct slice key)
{
    struct hash_table_entry *e;
    HASH_FIND(hh, t->entries, key.p, key.n, e);
    return e;
}

void *hash_table_get(const struct hash_table *t, struct slice key)
{
    const struct hash_table_entry *e = entry_find(t, key);
    return e ? e->value : NULL;
}

void hash_table_put(struct hash_table *t, struct slice key, void *value)
{
    struct hash_table_entry *e = entry_find(t, key);
    if (!e) {
        e = mem_alloc(sizeof *e + key.n);
        if (key.n)
            memcpy(e->key, key.p, key.n);
        HASH_ADD_KEYPTR(hh, t->entries, e->key, key.n, e);
    }
    e->value = value;
}

void hash_table_remove(struct hash_table *t, struct slice key)
{
    struct hash_table_entry *e = entry_find(t, key);
    if (!e)
        return;
    HASH_DELETE(hh, t->entries, e);
    mem_free(e);
}

void hash_table_close(struct hash_table *t, void (*value_free)(void *value))
{
    struct hash_table_entry *e = t->entries;
    HASH_CLEAR(hh, t->entries);
    for (struct hash_table_entry *next; e; e = next) {
        next = e->hh.next;
        if (value_free)
            value_free(e->value);
        mem_free(e);
    }
}

struct hash_table_cursor hash_table_begin(const struct hash_table *t)
{
    return (struct hash_table_cursor){t->entries};
}

void *hash_table_next(struct hash_table_cursor *c)
{
    const struct hash_table_entry *e = c->next;
    if (!e)
        return NULL;
    c->next = e->hh.next;
    return e->value;
}
