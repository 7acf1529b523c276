/* A state that is not where the log begins: copied from a peer, then brought up to the log. And snapshots, which let the log
 * be cut.
 *
 *   applier_restore ──► copy wanted ──► held back on disk ──import──► catching up ──► level
 *                  └── the state reaches back to what was held ──────────▲
 *
 * Why this ends. All that is committed after the index from which a copy is good is held back on disk, so no copy is too
 * old when it is there, however long it took and whatever came in meanwhile: the first that arrives is the last. Then the
 * state catches up from the disk, faster than entries can be made, as they are made by being applied. Only three things
 * begin it anew: the giver died; this node was away for longer than the others' logs reach back; the disk is full, and
 * then it waits for space and drops nothing.
 *
 * What is held back is durable before a snapshot lets the log be cut, so a member that copies for an hour needs the memory
 * of a few seconds, and its vote is worth what it was: all that it acknowledged is on its disk. The file goes when the
 * state is level, and durable with its bodies. */
#include "replication/applier/internal.h"

#include "base/log.h"

enum { HELD_WRITE_BYTES = 4 << 20, HELD_QUEUE_BYTES = 16 << 20, CHECK_SLICE = 4096 };

bool applier_restore(struct applier *a, uint64_t index, uint64_t *copy_r)
{
    struct store_position own;
    store_position(a->c.store, &own);
    pthread_mutex_lock(&a->lock);
    bool held = a->held_to >= index;
    bool ready = own.index >= index || (held && own.index >= a->held_from);
    *copy_r = ready ? 0 : held ? a->held_from : index;
    a->holding = !ready;
    a->hold_min = *copy_r;
    a->behind = !ready || held_unread(&a->held) || applier_held_unwritten(a);
    a->restored = true;
    a->held_renew = !ready && !held;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
    return a->behind;
}

/* ---- held back ---- */

/* Under the lock: what there is ends before the copy that is wanted. */
static bool held_renew_step(struct applier *a)
{
    uint64_t from = a->hold_min;
    struct applier_entry *again = a->again;
    if (!a->held_renew)
        return false;
    a->again = NULL;
    a->held_renew = false;
    a->held_from = a->held_to = a->held_put = 0;
    pthread_mutex_unlock(&a->lock);
    applier_entries_free(again);
    int rc = held_begin(&a->held, from);
    if (rc != 0 && !applier_space_gone(a, rc))
        applier_fail(a, rc, "defer log entries");
    pthread_mutex_lock(&a->lock);
    a->held_renew = a->held_renew || rc != 0;
    if (!a->held_renew)
        a->held_from = a->held_to = a->held_put = from;
    return true;
}

/* Entries leave the queue for the disk: all while a copy is waited for, later those that are too many, or that a snapshot
 * waits for. */
static bool held_wanted(const struct applier *a)
{
    return a->behind && held_is(&a->held) &&
           (a->holding || a->queued_bytes > HELD_QUEUE_BYTES || a->snapshot_index > a->held_to);
}

/* Up to a snapshot's index, whose entry may have been no command. */
static void held_put_nothing(struct applier *a, uint64_t *to)
{
    uint64_t index = a->snapshot_index;
    bool all = (!a->first || a->first->index > index) && a->committed >= index && a->persisted >= index;
    if (*to >= index || !all)
        return;
    struct applier_entry nothing = {.index = index, .term = a->snapshot_term};
    held_put(&a->held, &nothing);
    *to = index;
}

static uint64_t held_fill(struct applier *a)
{
    uint64_t to = a->held_to;
    while (buf_len(&a->held.out) < HELD_WRITE_BYTES) {
        struct applier_entry *e = applier_queue_take(a, a->persisted);
        if (!e)
            break;
        if (e->index > to) {
            held_put(&a->held, e);
            to = e->index;
        }
        mem_free(e);
    }
    held_put_nothing(a, &to);
    return to;
}

static bool held_step(struct applier *a)
{
    if (a->failed || applier_space_lacks(a))
        return false;
    if (held_renew_step(a))
        return true;
    if (!applier_held_unwritten(a) && held_wanted(a))
        a->held_put = held_fill(a);
    if (!applier_held_unwritten(a))
        return false;
    pthread_mutex_unlock(&a->lock);
    int rc = held_write(&a->held);
    if (rc == 0)
        applier_space_found(a);
    else if (!applier_space_gone(a, rc))
        applier_fail(a, rc, "defer log entries");
    pthread_mutex_lock(&a->lock);
    if (rc == 0)
        a->held.to = a->held_to = a->held_put;
    return true;
}

/* ---- snapshots ---- */

/* Are the bodies durable of all that was applied when the snapshot's index was reached? */
static bool bodies_durable(struct applier *a)
{
    if (!a->snapshot_reached) {
        a->snapshot_reached = true;
        a->blobs_wanted = atomic_load(&a->blobs_issued);
    }
    return atomic_load(&a->blobs_done) >= a->blobs_wanted && atomic_load(&a->unstored_n) == 0;
}

/* The store's next checkpoint comes within a second or two. What was held back may go with it, too. */
static bool state_durable(const struct applier *a, uint64_t index)
{
    uint64_t need = held_is(&a->held) && a->held_to > index ? a->held_to : index;
    return store_durable(a->c.store) >= need;
}

/* Has the log been gone through up to there? After a start the store is there before: entries that it has already may have
 * bodies that the blob log lacks. */
static bool looked_through(const struct applier *a, uint64_t index)
{
    return a->store_index >= index && a->committed >= index && !(a->first && a->first->index <= index);
}

/* Under the lock. The log may be cut at an index when the state is durable there, with the bodies of its commands; or when
 * the entries that it lacks are. */
static bool snapshot_step(struct applier *a)
{
    uint64_t index = a->snapshot_index;
    bool behind = a->behind, over = !behind && held_is(&a->held);
    if (a->failed || (index == 0 && !over))
        return false;
    if (behind ? a->held_to < index : !looked_through(a, index) || !bodies_durable(a) || !state_durable(a, index))
        return false;
    if (!behind)
        a->held_from = a->held_to = a->held_put = 0;
    pthread_mutex_unlock(&a->lock);
    struct store_position p;
    store_position(a->c.store, &p);
    int rc = behind ? held_sync(&a->held) : 0;
    if (rc != 0)
        applier_fail(a, rc, "sync deferred log entries");
    else if (!behind)
        held_remove(&a->held);
    pthread_mutex_lock(&a->lock);
    a->snapshot_reached = false;
    if (rc != 0 || index == 0)
        return true;
    a->snapshot_index = 0;
    a->news.snapshot_done = true;
    a->news.snapshot_index = index;
    a->news.snapshot = p;
    applier_news_post(a);
    return true;
}

/* ---- copies ---- */

static void import_swapped(struct applier *a, const struct store_position *p)
{
    struct store_position now;
    store_position(a->c.store, &now);
    a->store_index = now.index;
    a->replay_until = now.index;
    a->replay_term = now.term;
    atomic_store(&a->applied, now.index);
    log_event(LOG_INFO, "state copied", LOG_U("index", p->index));
    pthread_mutex_lock(&a->lock);
    a->holding = false;
    a->news.import_over = true;
    a->news.cluster_changed = true;
    pthread_mutex_unlock(&a->lock);
    if (a->c.cluster_changed)
        a->c.cluster_changed(a->c.arg);
    if (a->c.queue_changed)
        a->c.queue_changed(a->c.arg, false);
    a->c.missing(a->c.arg);
}

/* Every body that the copied state refers to: here, or missing. */
static bool content_check(void *arg, const struct store_content *c)
{
    struct applier *a = arg;
    if (!c->pack && !blob_has(a->c.blobs, &c->hash))
        blob_missing_add(a->c.blobs, &c->hash);
    if (++a->checked % CHECK_SLICE == 0) { /* the log goes on */
        pthread_mutex_lock(&a->lock);
        while (held_step(a))
            continue;
        pthread_mutex_unlock(&a->lock);
    }
    return true;
}

/* In one view, on this thread: nothing is applied meanwhile, so it keeps no page from being used again, and the node is
 * syncing still. It must be whole before the node counts as level: who promotes or removes members goes by its count of
 * missing bodies. */
static void bodies_check(struct applier *a)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(a->c.store, &v) != 0)
        return;
    store_content_each(v, 0, content_check, a);
}

/* Under the lock. Waits until the own log has reached the copy: a store ahead of its log may not vote after a crash. */
static bool import_step(struct applier *a)
{
    if (!a->import || a->failed)
        return false;
    struct store_position p = a->import_position;
    struct store_import *i = a->import;
    if (a->holding && p.index >= a->hold_min && (a->persisted < p.index || a->committed < p.index))
        return false;
    a->import = NULL;
    if (!a->holding || p.index < a->hold_min) {
        a->news.import_over = true;
        pthread_mutex_unlock(&a->lock);
        store_import_abort(&i);
    } else {
        pthread_mutex_unlock(&a->lock);
        struct err_detail e = {""};
        int rc = store_import_swap(a->c.store, &i, &e);
        if (rc != 0) {
            applier_fail(a, rc, e.text);
        } else {
            blob_state_replaced(a->c.blobs);
            bodies_check(a);
            import_swapped(a, &p);
        }
    }
    applier_news_post(a);
    pthread_mutex_lock(&a->lock);
    return true;
}

/* Under the lock. */
static void level_note(struct applier *a)
{
    if (!a->behind || a->holding || a->again || held_unread(&a->held) || applier_held_unwritten(a))
        return;
    a->behind = false;
    applier_news_post(a);
}

bool applier_level_step(struct applier *a)
{
    bool did = import_step(a) || held_step(a) || snapshot_step(a);
    level_note(a);
    return did;
}
