/* Commits the commands and stores the bodies of a restore. */
#include "node/transfer/stream/restore_target.h"

#include "node/core/runtime/body_source.h"

static int commit(struct load_target *target, const Merlion__Command *c, Merlion__Result **result_r)
{
    struct restore_target *t = container_of(target, struct restore_target, target);
    return write_command(t->repair.services, &t->waiter, c, result_r, &t->voters, target->e);
}

/* The cluster may have the body as that of a deleted message, or of another user's. */
static int body_read(struct restore_target *t, const struct body_hash *hash, struct bytes **record_r)
{
    struct services *s = t->repair.services;
    if (blob_record_read(s->blobs, hash, record_r) == 0)
        return 0;
    int rc = repair_read(&t->repair, hash, record_r);
    return rc == ERR_NOTFOUND && s->cold && s->cold->record(s->cold, hash, false, record_r, t->target.e) == 0 ? 0 : rc;
}

static int body_take(struct load_target *target, const struct stream_message *m, bool is_present)
{
    struct restore_target *t = container_of(target, struct restore_target, target);
    struct bytes *record = NULL;
    int rc = is_present ? repair_body(&t->repair, &m->hash) : body_read(t, &m->hash, &record);
    t->lost += rc == ERR_NOTFOUND;
    if (rc || is_present)
        return rc;
    t->bodies[t->n++] = (struct write_body){.record = record};
    t->progress.bodies++;
    t->progress.bytes += record->n;
    return 0;
}

/* On a majority of the voters, unless `voters` have them already. */
static int bodies_write(struct restore_target *t, uint64_t voters)
{
    int rc = 0;
    for (unsigned i = 0; i < t->n; i++)
        write_body(t->repair.services, &t->waiter, &t->bodies[i], voters);
    waiter_wait(&t->waiter);
    for (unsigned i = 0; i < t->n && rc == 0; i++)
        rc = t->bodies[i].put.status;
    return rc ? err_set(t->target.e, rc, "messages could not be stored: %s", err_text(rc)) : 0;
}

static int bodies_put(struct load_target *target, Merlion__Body *bodies)
{
    struct restore_target *t = container_of(target, struct restore_target, target);
    int rc = bodies_write(t, 0);
    for (unsigned i = 0; i < t->n; i++)
        bodies[i].until_ms = t->bodies[i].put.until_ms;
    return rc;
}

static int bodies_end(struct load_target *target, bool committed)
{
    struct restore_target *t = container_of(target, struct restore_target, target);
    int rc = committed ? bodies_write(t, t->voters) : 0; /* a voter that has them may have been replaced meanwhile */
    while (t->n > 0)
        bytes_unref(&t->bodies[--t->n].record);
    return rc;
}

void restore_target_init(struct restore_target *t)
{
    t->target = (struct load_target){t->repair.services->store, t->repair.e, commit, body_take, bodies_put,
                                     .bodies_end = bodies_end};
    t->progress.what = "restoring messages";
    waiter_init(&t->waiter);
}

int restore_target_close(struct restore_target *t, int status)
{
    waiter_close(&t->waiter);
    return repair_finish(&t->repair, status);
}
