#include "node/listener/limit.h"

#include "base/mem.h"
#include "node/runtime/client.h"

#include <pthread.h>

enum { BUCKETS = 4096 };

struct entry {
    struct entry *next;
    uint64_t client;
    unsigned count;
};

struct address_counts {
    pthread_mutex_t lock;
    struct entry *buckets[BUCKETS];
};

struct address_counts *address_counts_new(void)
{
    struct address_counts *a = mem_zalloc(sizeof *a);
    pthread_mutex_init(&a->lock, NULL);
    return a;
}

void address_counts_free(struct address_counts **a)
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

/* The place that points to the address's entry, or to the end of its chain. */
static struct entry **place(struct address_counts *a, uint64_t client)
{
    struct entry **e = &a->buckets[client % BUCKETS];
    while (*e && (*e)->client != client)
        e = &(*e)->next;
    return e;
}

bool address_counts_add(struct address_counts *a, const char *address, unsigned max)
{
    uint64_t client = client_number(slice_str(address));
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

void address_counts_remove(struct address_counts *a, const char *address)
{
    pthread_mutex_lock(&a->lock);
    struct entry **e = place(a, client_number(slice_str(address)));
    if (*e && --(*e)->count == 0) {
        struct entry *gone = *e;
        *e = gone->next;
        mem_free(gone);
    }
    pthread_mutex_unlock(&a->lock);
}
