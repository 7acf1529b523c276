/* Change tracking (tracker.h): a queue with one element for each batch. */
#include "store/apply/tracker.h"

#include <pthread.h>
#include <stdatomic.h>

struct batch_notes {
    struct batch_notes *next;
    uint64_t index;
    size_t size;
    uint8_t notes[];
};

struct tracker {
    _Atomic size_t bytes_max; /* 0: off, unless it is held */
    _Atomic unsigned holders;
    struct buf pending; /* applier thread */
    size_t last_key;    /* where the last sort key in `pending` starts */

    pthread_mutex_t lock; /* for the rest */
    struct batch_notes *oldest, *newest;
    size_t bytes;
    uint64_t kept_from; /* the lowest index of which nothing was dropped */
    unsigned readers;   /* they copy without the lock, and nothing is dropped meanwhile */
};

struct tracker *tracker_new(void)
{
    struct tracker *t = mem_zalloc(sizeof *t);
    pthread_mutex_init(&t->lock, NULL);
    return t;
}

static void trim(struct tracker *t, size_t bytes_max)
{
    while (t->oldest && t->bytes > bytes_max) {
        struct batch_notes *b = t->oldest;
        t->oldest = b->next;
        t->bytes -= sizeof *b + b->size;
        t->kept_from = b->index + 1;
        mem_free(b);
    }
}

void tracker_free(struct tracker **t)
{
    trim(*t, 0);
    buf_close(&(*t)->pending);
    pthread_mutex_destroy(&(*t)->lock);
    mem_free(PTR_TAKE(*t));
}

void tracker_start(struct tracker *t, size_t bytes_max)
{
    atomic_store(&t->bytes_max, bytes_max);
}

static size_t limit(struct tracker *t)
{
    const size_t bytes_max = atomic_load_explicit(&t->bytes_max, memory_order_relaxed);
    const bool is_held = atomic_load_explicit(&t->holders, memory_order_relaxed) > 0;
    return is_held && bytes_max < TRACKER_HELD_BYTES ? TRACKER_HELD_BYTES : bytes_max;
}

void tracker_hold(struct tracker *t)
{
    atomic_fetch_add(&t->holders, 1);
}

void tracker_release(struct tracker *t)
{
    atomic_fetch_sub(&t->holders, 1);
    pthread_mutex_lock(&t->lock);
    if (t->readers == 0)
        trim(t, limit(t));
    pthread_mutex_unlock(&t->lock);
}

void tracker_note(struct tracker *t, enum table table, struct slice key, struct sum128 before)
{
    if (limit(t) == 0)
        return;
    struct placed room;
    const uint8_t tree = (uint8_t)place_tree(table);
    const struct slice placed = place_key(&room, table, key);
    const struct slice last = slice_from(buf_slice(&t->pending), t->last_key);
    if (last.n && last.p[0] == tree && slice_eq(slice_from(last, 1), placed))
        return;
    buf_append(&t->pending, &before, sizeof before);
    buf_put_u32(&t->pending, (uint32_t)placed.n + 1);
    t->last_key = buf_len(&t->pending);
    buf_put_u8(&t->pending, tree);
    buf_append_slice(&t->pending, placed);
}

void tracker_publish(struct tracker *t, uint64_t index)
{
    const struct slice notes = buf_slice(&t->pending);
    if (notes.n == 0)
        return;
    struct batch_notes *b = mem_alloc(sizeof *b + notes.n);
    *b = (struct batch_notes){.index = index, .size = notes.n};
    memcpy(b->notes, notes.p, notes.n);
    buf_clear(&t->pending);
    t->last_key = 0;

    pthread_mutex_lock(&t->lock);
    *(t->oldest ? &t->newest->next : &t->oldest) = b;
    t->newest = b;
    t->bytes += sizeof *b + b->size;
    if (t->readers == 0)
        trim(t, limit(t));
    pthread_mutex_unlock(&t->lock);
}

bool tracker_read(struct tracker *t, uint64_t index, struct buf *notes)
{
    pthread_mutex_lock(&t->lock);
    const bool kept = index >= t->kept_from;
    const struct batch_notes *b = kept ? t->oldest : NULL;
    const struct batch_notes *last = b ? t->newest : NULL;
    t->readers++;
    pthread_mutex_unlock(&t->lock);

    for (; b; b = b == last ? NULL : b->next)
        if (b->index >= index)
            buf_append(notes, b->notes, b->size);

    pthread_mutex_lock(&t->lock);
    t->readers--;
    pthread_mutex_unlock(&t->lock);
    return kept;
}
