/* range_cache.h. A list is enough: searching all of it takes far less than the request that it saves. */
#include "store/cold/range_cache.h"

#include "base/task.h"

enum { RANGES_MAX = 2048 };

struct cached_range {
    struct list item;
    uint64_t pack, offset;
    struct bytes *data;
};

void range_cache_init(struct range_cache *c, size_t bytes_max)
{
    *c = (struct range_cache){.bytes_max = bytes_max};
    pthread_mutex_init(&c->lock, NULL);
    list_init(&c->ranges);
}

static void range_drop(struct range_cache *c, struct cached_range *r)
{
    list_remove(&r->item);
    c->n--;
    c->bytes -= r->data->n;
    bytes_unref(&r->data);
    mem_free(r);
}

static void ranges_trim(struct range_cache *c, size_t bytes_max)
{
    LIST_EACH(it, next, &c->ranges) {
        if (c->bytes <= bytes_max && c->n <= RANGES_MAX)
            break;
        range_drop(c, container_of(it, struct cached_range, item));
    }
}

void range_cache_close(struct range_cache *c)
{
    ranges_trim(c, 0);
    pthread_mutex_destroy(&c->lock);
}

struct bytes *range_cache_get(struct range_cache *c, uint64_t pack, uint64_t offset, uint64_t length, uint64_t *at_r)
{
    struct bytes *data = NULL;
    pthread_mutex_lock(&c->lock);
    for (struct list *it = c->ranges.prev; it != &c->ranges; it = it->prev) {
        struct cached_range *r = container_of(it, struct cached_range, item);
        if (r->pack != pack || r->offset > offset || offset + length > r->offset + r->data->n)
            continue;
        list_remove(&r->item);
        list_append(&c->ranges, &r->item);
        data = bytes_ref(r->data);
        *at_r = r->offset;
        break;
    }
    pthread_mutex_unlock(&c->lock);
    return data;
}

void range_cache_put(struct range_cache *c, uint64_t pack, uint64_t offset, struct bytes *data)
{
    if (data->n == 0 || data->n > c->bytes_max / 2)
        return;
    struct cached_range *r = mem_alloc(sizeof *r);
    *r = (struct cached_range){.pack = pack, .offset = offset, .data = bytes_ref(data)};
    pthread_mutex_lock(&c->lock);
    list_append(&c->ranges, &r->item);
    c->n++;
    c->bytes += data->n;
    ranges_trim(c, c->bytes_max);
    pthread_mutex_unlock(&c->lock);
}

void range_cache_forget(struct range_cache *c, uint64_t pack)
{
    pthread_mutex_lock(&c->lock);
    LIST_EACH(it, next, &c->ranges) {
        struct cached_range *r = container_of(it, struct cached_range, item);
        if (r->pack == pack)
            range_drop(c, r);
    }
    pthread_mutex_unlock(&c->lock);
}

size_t range_cache_bytes(struct range_cache *c)
{
    pthread_mutex_lock(&c->lock);
    size_t bytes = c->bytes;
    pthread_mutex_unlock(&c->lock);
    return bytes;
}
