#include "node/frontend/listener/limit.h"

#include "base/auto.h"
#include "base/hash_table.h"
#include "base/mem.h"

#include <pthread.h>

struct conn_counts {
    pthread_mutex_t lock;
    struct hash_table by_client; /* of unsigned, never 0 */
};

struct conn_counts *conn_counts_new(void)
{
    struct conn_counts *a = mem_zalloc(sizeof *a);
    pthread_mutex_init(&a->lock, NULL);
    return a;
}

void conn_counts_free(struct conn_counts **a)
{
    if (!*a)
        return;
    hash_table_close(&(*a)->by_client, mem_free);
    pthread_mutex_destroy(&(*a)->lock);
    mem_free(PTR_TAKE(*a));
}

bool conn_counts_add(struct conn_counts *a, uint64_t client, unsigned max)
{
    const struct slice key = slice_make(&client, sizeof client);
    AUTO_LOCK(&a->lock);
    unsigned *count = hash_table_get(&a->by_client, key);
    if (!count) {
        count = mem_zalloc(sizeof *count);
        hash_table_put(&a->by_client, key, count);
    }
    bool ok = max == 0 || *count < max;
    *count += ok;
    return ok;
}

void conn_counts_remove(struct conn_counts *a, uint64_t client)
{
    const struct slice key = slice_make(&client, sizeof client);
    AUTO_LOCK(&a->lock);
    unsigned *count = hash_table_get(&a->by_client, key);
    if (count && --*count == 0) {
        hash_table_remove(&a->by_client, key);
        mem_free(count);
    }
}
