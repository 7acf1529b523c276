#include "node/admin/body_range.h"

#include "base/clock.h"
#include "node/runtime/waiter.h"

enum { PEER_WAIT_MS = 10000 };

static void peer_answered(struct task *t)
{
    struct body_get *get = container_of(t, struct body_get, task);
    container_of(get->home, struct waiter, home)->away--;
}

static int peer_read(struct services *s, const struct body_hash *hash, uint64_t from, struct blob_range *range_r)
{
    struct waiter w;
    waiter_init(&w);
    struct body_get get = {.task.run = peer_answered,
                           .home = &w.home,
                           .hash = *hash,
                           .from = from,
                           .deadline_ms = clock_steady_ms() + PEER_WAIT_MS};
    w.away = 1;
    replication_body_get(s->replication, &get);
    waiter_wait(&w);
    waiter_close(&w);
    *range_r = (struct blob_range){.octets = get.status ? NULL : get.body, .at = get.at};
    return get.status;
}

int body_range_read(struct services *s, const struct body_hash *hash, uint64_t from, size_t count,
                    struct bytes **owner_r, struct slice *bytes_r)
{
    struct blob_range range = {0};
    int rc = blob_range_read(s->blobs, hash, from, count, &range);
    if (rc)
        rc = peer_read(s, hash, from, &range);
    *owner_r = range.octets;
    *bytes_r = slice_first(slice_from(bytes_slice(range.octets), (size_t)(from - range.at)), count);
    return rc == 0 && bytes_r->n == 0 ? ERR_NOTFOUND : rc;
}
