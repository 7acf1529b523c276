#include "node/admin/mail/body_range.h"

#include "base/clock.h"
#include "node/core/runtime/body_source.h"

enum { FETCH_WAIT_MS = 10000 };

static int fetched_take(struct body_range *r, struct services *s, struct blob_range *range_r)
{
    r->state = BODY_RANGE_IDLE;
    if (r->get.status == 0)
        *range_r = (struct blob_range){.octets = r->get.body, .at = r->get.at};
    /* It went cold while the peers were asked. */
    return r->get.status == ERR_NOTFOUND && body_is_cold(s, &r->get.hash) ? ERR_UNAVAILABLE : r->get.status;
}

int body_range_read(struct body_range *r, struct services *s, const struct body_hash *hash, uint64_t from, size_t count,
                    struct bytes **owner_r, struct slice *bytes_r)
{
    struct blob_range range = {0};
    int rc = 0;
    if (r->state == BODY_RANGE_FETCHED) {
        ENSURE(body_hash_eq(&r->get.hash, hash) && r->get.from == from);
        rc = fetched_take(r, s, &range);
    } else if (blob_range_read(s->blobs, hash, from, count, &range)) {
        *r = (struct body_range){
            .state = BODY_RANGE_WANTED, .get = {.hash = *hash, .from = from}, .count = count, .hint = r->hint};
        rc = ERR_BUSY;
    }
    *owner_r = range.octets;
    *bytes_r = slice_first(slice_from(bytes_slice(range.octets), (size_t)(from - range.at)), count);
    return rc == 0 && bytes_r->n == 0 ? ERR_NOTFOUND : rc;
}

int body_range_fill(struct body_range *r, struct services *s, const struct body_hash *hash, uint64_t from, size_t count,
                    struct buf *out)
{
    int rc = 0;
    while (rc == 0 && buf_len(out) < count) {
        struct bytes *owner;
        struct slice bytes;
        rc = body_range_read(r, s, hash, from + buf_len(out), count - buf_len(out), &owner, &bytes);
        if (rc == 0)
            buf_append_slice(out, bytes);
        bytes_unref(&owner);
    }
    return rc;
}

static void fetched(struct task *t)
{
    struct body_range *r = container_of(t, struct body_range, get.task);
    r->state = BODY_RANGE_FETCHED;
    if (r->get.status == ERR_BUSY)
        r->get.status = ERR_UNAVAILABLE;
    if (r->services->behind)
        compute_submit(r->services->behind, r->job);
    else
        r->job->task.run(&r->job->task);
}

void body_range_submit(struct body_range *r, struct services *s, struct compute_job *job)
{
    if (r->state != BODY_RANGE_WANTED) {
        compute_submit(s->behind, job);
        return;
    }
    r->services = s;
    r->job = job;
    r->get.task.run = fetched;
    r->get.home = job->home;
    r->get.deadline_ms = clock_steady_ms() + FETCH_WAIT_MS;
    body_source_prefetch(s, &r->get, 0, r->count, &r->hint);
    body_source_get(s, &r->get, 0, r->count);
}

void body_range_close(struct body_range *r)
{
    if (r->state == BODY_RANGE_FETCHED && r->get.status == 0)
        bytes_unref(&r->get.body);
    r->state = BODY_RANGE_IDLE;
}
