/* Snapshots are descriptors; the store itself is the snapshot. A node whose store is behind a descriptor is syncing until
 * the applier says that it is level (replication/applier/level.c); for that it may want a copy of a peer's state. */
#include "replication/core/core.h"

/* Only room is given now; it is filled when the applier has all up to this index durable (raft_guard holds the put until
 * then).
 *
 * libraft may ask between applying a configuration and noting that it is committed, when it applies two in one go, as
 * after a start. Its snapshot would have the older one: the node's next life takes the newer one for uncommitted and,
 * as leader, refuses every change; once the log is cut off behind the entry it goes back to the old membership. An
 * error makes libraft ask again at its next step.
 *
 * After a start libraft knows the last configuration but one to be committed before its commit index has got there. A
 * snapshot of then would name members from behind its end, and no member that needs it would take it. */
int core_fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *n_bufs)
{
    struct replication *r = fsm->data;
    uint64_t noted = r->raft.configuration_uncommitted_index;
    if (noted != 0 && noted <= raft_commit_index(&r->raft))
        return RAFT_BUSY;
    if (r->raft.configuration_committed_index > raft_commit_index(&r->raft))
        return RAFT_BUSY;
    core_log_snapshot(r, raft_commit_index(&r->raft));
    *bufs = raft_malloc(sizeof **bufs);
    ENSURE(*bufs);
    (*bufs)[0] = (struct raft_buffer){raft_calloc(1, DESCRIPTOR_BYTES), DESCRIPTOR_BYTES};
    ENSURE((*bufs)[0].base);
    *n_bufs = 1;
    return 0;
}

int core_fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
    struct replication *r = fsm->data;
    uint64_t index;
    struct store_position p, own;
    int rc = descriptor_decode(slice_make(buf->base, buf->len), &index, &p);
    if (rc == 0 && p.format > store_format_newest)
        rc = ERR_VERSION;
    if (rc != 0) {
        if (r->started)
            core_fatal(r, rc, "a snapshot descriptor is corrupt or has a newer format");
        else
            r->load_status = err_set(&r->load_error, rc,
                                     "the snapshot descriptor in %s is corrupt: move the data directory aside and join "
                                     "the cluster again (maild join)",
                                     r->raft_dir);
        return RAFT_CORRUPT;
    }
    raft_free(buf->base);
    store_position(r->store, &own);
    r->syncing = applier_restore(r->applier, index, &r->sync_min);
    if (r->started && r->syncing) /* before the snapshot is acknowledged (zone_rule.c) */
        reports_send(r);
    if (r->sync_min != 0)
        log_event(LOG_WARN, "state is behind, syncing from a peer", LOG_U("index", own.index),
                  LOG_U("wanted", r->sync_min));
    return 0;
}

static void fetch_done(struct task *t)
{
    struct state_fetch *f = container_of(t, struct state_fetch, task);
    struct replication *r = container_of(f, struct replication, fetch);
    if (f->status != 0 || r->life == CORE_CLOSING) {
        r->fetching = false;
        if (f->status == 0)
            store_import_abort(&f->import);
        return;
    }
    struct store_import *i = PTR_TAKE(f->import);
    applier_import(r->applier, i, &f->position); /* fetching until the applier says what came of it */
}

void core_sync_tick(struct replication *r)
{
    if (r->fetching && r->sync_min > r->fetch.min_index)
        __atomic_store_n(&r->fetch.min_index, r->sync_min, __ATOMIC_RELAXED);
    if (r->sync_min == 0 || r->fetching || r->life == CORE_CLOSING)
        return;
    r->fetching = true;
    r->fetch = (struct state_fetch){
        .task.run = fetch_done, .home = &r->loop.queue, .data_dir = r->data_dir, .min_index = r->sync_min};
    bulk_state_fetch(r->bulk, &r->fetch);
}

void core_sync_news(struct replication *r, const struct applier_news *n)
{
    if (n->snapshot_done) {
        uint8_t d[DESCRIPTOR_BYTES];
        descriptor_encode(d, n->snapshot_index, core_term_of(r, n->snapshot_index), &n->snapshot);
        raft_guard_snapshot_put(&r->guard, slice_make(d, sizeof d));
    }
    if (n->import_over)
        r->fetching = false;
    r->syncing = n->behind;
    r->sync_min = n->copy_min;
}
