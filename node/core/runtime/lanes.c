#include "node/core/runtime/lanes.h"

#include "base/auto.h"

enum { BUCKETS = 256 };

struct lanes {
    pthread_mutex_t lock;
    unsigned width;
    struct list buckets[BUCKETS]; /* tickets, the oldest first */
};

struct lanes *lanes_new(unsigned width)
{
    struct lanes *l = mem_zalloc(sizeof *l);
    pthread_mutex_init(&l->lock, NULL);
    l->width = width;
    for (unsigned i = 0; i < BUCKETS; i++)
        list_init(&l->buckets[i]);
    return l;
}

void lanes_free(struct lanes **l)
{
    if (*l)
        pthread_mutex_destroy(&(*l)->lock);
    mem_free(PTR_TAKE(*l));
}

bool lanes_enter(struct lanes *l, struct ticket *t)
{
    struct list *bucket = &l->buckets[t->account % BUCKETS];
    unsigned before = 0;
    pthread_mutex_lock(&l->lock);
    LIST_EACH(it, next, bucket)
        if (container_of(it, struct ticket, link)->account == t->account && ++before == l->width)
            break;
    t->waits = before == l->width;
    list_append(bucket, &t->link);
    pthread_mutex_unlock(&l->lock);
    return before < l->width;
}

void lanes_leave(struct lanes *l, struct ticket *t)
{
    AUTO_LOCK(&l->lock);
    list_remove(&t->link);
    LIST_EACH_OF(struct ticket, other, &l->buckets[t->account % BUCKETS], link) {
        if (other->account == t->account && other->waits) {
            other->waits = false;
            task_post(other->home, &other->task);
            break;
        }
    }
}
