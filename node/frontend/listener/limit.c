#include "node/frontend/listener/limit.h"

#include "base/mem.h"

#include <pthread.h>

enum { BUCKETS = 4096 };

struct entry {
    struct entry *next;
    uint64_t client;
    unsigned count;
};

struct conn_counts {
    pthread_mutex_t lock;
    struct entry *buckets[BUCKETS];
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
    for (unsigned i = 0; i < BUCKETS; i++)
        for (struct entry *e = (*a)->buckets[i], *next; e; e = next) {
            next = e->next;
            mem_free(e);
        }
    pthread_mutex_destroy(&(*a)->lock);
    mem_free(*a);
    *a = NULL;
}

/* The place that points to the client's entry, or to the end of its chain. */
static struct entry **place(struct conn_counts *a, uint64_t client)
{
    struct entry **e = &a->buckets[client % BUCKETS];
    while (*e && (*e)->client != client)
        e = &(*e)->next;
    return e;
}

bool conn_counts_add(struct conn_counts *a, uint64_t client, unsigned max)
{
    pthread_mutex_lock(&a->lock);
    struct entry **e = place(a, client);
    bool ok = max == 0 || !*e || (*e)->count < max;
    if (ok && !*e) {
        *e = mem_zalloc(sizeof **e);
        (*e)->client = client;
    }
    if (ok)
        (*e)->count++;
    pthread_mutex_unlock(&a->lock);
    return ok;
}

void conn_counts_remove(struct conn_counts *a, uint64_t client)
{
    pthread_mutex_lock(&a->lock);
    struct entry **e = place(a, client);
    if (*e && --(*e)->count == 0) {
        struct entry *gone = *e;
        *e = gone->next;
        mem_free(gone);
    }
    pthread_mutex_unlock(&a->lock);
}
