/* Freeing space. A pass over the index counts the live bytes of each full segment; the sparsest is then copied out, and
 * removed when the index has durably forgotten it. A body is live when the state refers to it, or while a command may yet
 * do so (store/bodies.h). A large index is counted one sample at a time. */
#include "store/bodies/internal.h"

#include "base/log.h"
#include "base/order.h"
#include "store/compaction.h"

#include <stdlib.h>

enum { PLACES_CHUNK = 512, MOVE_CHUNK = 64, MOVE_BYTES = 8 << 20, WRONG_GUESSES_MAX = 2, GUESSES_MAX = 16 };

struct segment_use {
    uint32_t number; /* first, for order_u32 */
    uint64_t live, size;
    uint64_t dead;  /* of the rows that were counted */
    int64_t excess; /* in a sample: positive if the share of garbage is above the threshold */
};

struct collector {
    struct blob_log *b;
    bool (*is_live)(void *arg, const struct body_hash *hash);
    void *arg;
    int64_t time_ms;                                          /* of the state that is_live looks at, or before */
    uint64_t state;                                           /* blob_log.states */
    bool (*is_cold)(void *arg, const struct body_hash *hash); /* NULL: none is */
    int64_t cold_until_ms;
    const bool *undecided; /* these three: struct compaction */
    unsigned garbage_permille;
    uint64_t spare_bytes;
};

/* The body may be dropped if its until_ms is below this time. INT64_MIN: it stays. */
static int64_t drop_before(const struct collector *c, const struct body_hash *hash, const struct blob_place *p)
{
    if (p->until_ms < c->time_ms)
        return c->is_live(c->arg, hash) ? INT64_MIN : c->time_ms;
    return c->is_cold && p->until_ms < c->cold_until_ms && c->is_cold(c->arg, hash) ? c->cold_until_ms : INT64_MIN;
}

static bool live(const struct collector *c, const struct body_hash *hash, const struct blob_place *p)
{
    return drop_before(c, hash, p) == INT64_MIN;
}

/* A segment of that size is worth copying if fewer bytes of it are live. */
static uint64_t live_limit(const struct collector *c, uint64_t size)
{
    uint64_t records = size > SEGMENT_HEADER_SIZE ? size - SEGMENT_HEADER_SIZE : 0;
    uint64_t limit = records - records * c->garbage_permille / 1000;
    return limit > size / 2 ? limit : size / 2;
}

/* ---- counting ---- */

static struct segment_use *use_of(struct segment_use *use, size_t n, uint32_t number)
{
    return n ? bsearch(&number, use, n, sizeof *use, order_u32) : NULL;
}

/* Calls each for all rows that LMDB has. A read transaction never lasts longer than a chunk. */
static void places_each(struct collector *c,
                        void (*each)(struct collector *c, const struct body_hash *hash, const struct blob_place *place,
                                     uint32_t number),
                        uint32_t number)
{
    struct body_hash *hash = mem_alloc(PLACES_CHUNK * sizeof *hash), after;
    struct blob_place *place = mem_alloc(PLACES_CHUNK * sizeof *place);
    size_t n = index_places(&c->b->index, NULL, hash, place, PLACES_CHUNK);
    while (n) {
        for (size_t i = 0; i < n; i++)
            each(c, &hash[i], &place[i], number);
        after = hash[n - 1];
        n = index_places(&c->b->index, &after, hash, place, PLACES_CHUNK);
    }
    mem_free(hash);
    mem_free(place);
}

static void count_one(struct collector *c, const struct body_hash *hash, const struct blob_place *place,
                      uint32_t number)
{
    (void)number;
    struct segment_use *u = use_of(c->b->use, c->b->use_n, place->segment);
    if (u)
        *(live(c, hash, place) ? &u->live : &u->dead) += record_padded(place->length);
}

static int denser_first(const void *a, const void *b)
{
    const struct segment_use *x = a, *y = b;
    return x->live != y->live ? (x->live > y->live ? -1 : 1) : x->number < y->number ? -1 : 1;
}

/* Those that are worth copying, the sparsest last. */
static void use_sort(const struct collector *c)
{
    struct blob_log *b = c->b;
    size_t n = 0;
    for (size_t i = 0; i < b->use_n; i++)
        if (b->use[i].live < live_limit(c, b->use[i].size))
            b->use[n++] = b->use[i];
    b->use_n = n;
    if (n)
        qsort(b->use, n, sizeof *b->use, denser_first);
}

/* ---- counting a large index ----
 *
 * Hashes are uniform, so consecutive rows are a random sample of all segments. A segment that looks sparse in a sample is
 * then counted exactly, from its own records. The samples also add up to a census, which finds whatever they missed once it
 * has reached the last hash. */

/* Adds the next rows to b->use and to the census. True: they were the last. */
static bool sample_take(struct collector *c)
{
    struct blob_log *b = c->b;
    struct body_hash *hash = mem_alloc(b->sample_rows * sizeof *hash);
    struct blob_place *place = mem_alloc(b->sample_rows * sizeof *place);
    size_t n = index_places(&b->index, b->census ? &b->sampled : NULL, hash, place, b->sample_rows);
    if (!b->census) {
        b->census = memcpy(mem_alloc(b->use_n * sizeof *b->use), b->use, b->use_n * sizeof *b->use);
        b->census_n = b->use_n;
    }
    for (size_t i = 0; i < n; i++)
        count_one(c, &hash[i], &place[i], 0);
    for (size_t i = 0; i < b->use_n; i++) {
        struct segment_use *sum = use_of(b->census, b->census_n, b->use[i].number);
        if (sum)
            sum->live += b->use[i].live;
    }
    if (n)
        b->sampled = hash[n - 1];
    mem_free(hash);
    mem_free(place);
    return n < b->sample_rows;
}

/* Sets u->live, as far as it takes to decide. */
static bool segment_is_sparse(struct collector *c, struct segment_use *u)
{
    struct segment *s;
    struct scan_item item;
    struct blob_row row;
    if (segment_hold(&c->b->segments, u->number, &s))
        return false;
    struct scan scan = {s->fd, SEGMENT_HEADER_SIZE, u->size, false};
    enum scan_kind kind;
    const uint64_t limit = live_limit(c, u->size);
    u->live = 0;
    while (u->live < limit && (kind = scan_next(&scan, &item)) != SCAN_END)
        if (kind == SCAN_WHOLE && index_get(&c->b->index, &item.header.hash, &row) == 0 &&
            row.place.segment == u->number && row.place.offset == item.offset && live(c, &item.header.hash, &row.place))
            u->live += item.next - item.offset;
    segment_release(&c->b->segments, &s);
    return u->live < limit;
}

static int deader_first(const void *a, const void *b)
{
    const struct segment_use *x = a, *y = b;
    return x->excess != y->excess ? (x->excess > y->excess ? -1 : 1) : x->number < y->number ? -1 : 1;
}

/* Leaves in b->use the segments that the sample suggests and an exact count confirms. */
static void sample_confirm(struct collector *c)
{
    struct blob_log *b = c->b;
    size_t n = 0;
    unsigned guesses = 0, wrong = 0;
    for (struct segment_use *u = b->use; u < b->use + b->use_n; u++)
        u->excess = (int64_t)(u->dead * 1000) - (int64_t)((u->dead + u->live) * c->garbage_permille);
    qsort(b->use, b->use_n, sizeof *b->use, deader_first);
    for (size_t i = 0; i < b->use_n && b->use[i].excess > 0; i++) {
        bool sparse = b->use[i].number >= SEGMENT_LONE; /* its only record was in the sample */
        if (!sparse && guesses++ < GUESSES_MAX && wrong < WRONG_GUESSES_MAX) {
            sparse = segment_is_sparse(c, &b->use[i]);
            wrong += !sparse;
        }
        if (sparse)
            b->use[n++] = b->use[i];
    }
    b->use_n = n;
}

static void sample_count(struct collector *c)
{
    struct blob_log *b = c->b;
    if (!sample_take(c)) {
        sample_confirm(c);
        return;
    }
    mem_free(b->use);
    b->use = b->census;
    b->use_n = b->census_n;
    b->census = NULL;
}

/* Only segments whose every record is in LMDB: those before the position. */
static bool count(struct collector *c)
{
    struct blob_log *b = c->b;
    struct blob_position p = index_position(&b->index);
    if (index_flush(&b->index))
        return false;
    size_t cap = 0;
    uint64_t size;
    b->use_n = 0;
    for (uint32_t n = segments_next_end(&b->segments, 1, &size); n; n = segments_next_end(&b->segments, n + 1, &size)) {
        if (n >= (n < SEGMENT_LONE ? p.segment : p.lone))
            continue;
        ARRAY_GROW(b->use, b->use_n, cap, 64);
        b->use[b->use_n++] = (struct segment_use){.number = n, .size = size};
    }
    if (atomic_load(&b->index.bodies_n) <= b->exact_rows)
        places_each(c, count_one, 0);
    else if (b->use_n)
        sample_count(c);
    use_sort(c);
    return b->use_n > 0 && index_flush(&b->index) == 0;
}

/* ---- copying out ---- */

struct moves {
    struct blob_move move[MOVE_CHUNK];
    size_t n;
    uint64_t bytes;
    int err;
};

void blob_moves_run(struct blob_log *b, struct blob_move *moves, size_t n)
{
    for (size_t i = 0; i < n; i++)
        blob_writer_queue(b, &moves[i].append);
    pthread_mutex_lock(&b->lock);
    while (b->moves)
        pthread_cond_wait(&b->moved, &b->lock);
    pthread_mutex_unlock(&b->lock);
}

static void moves_run(struct blob_log *b, struct moves *m)
{
    blob_moves_run(b, m->move, m->n);
    for (size_t i = 0; i < m->n; i++) {
        if (m->move[i].append.status)
            m->err = m->move[i].append.status;
        bytes_unref(&m->move[i].append.record);
    }
    m->n = 0;
    m->bytes = 0;
}

static void move_add(struct blob_log *b, struct moves *m, const struct body_hash *hash, const struct blob_place *place)
{
    struct bytes *record;
    int err = blob_place_read(b, hash, place, &record);
    if (err == ERR_CORRUPT) {
        blob_damaged(b, hash, place);
        return;
    }
    if (err) {
        m->err = err;
        return;
    }
    m->move[m->n++] = (struct blob_move){.append.record = record, .hash = *hash, .from = *place};
    m->bytes += record->n;
    if (m->n == MOVE_CHUNK || m->bytes >= MOVE_BYTES)
        moves_run(b, m);
}

struct drop {
    const struct collector *c;
    const struct blob_place *place;
    bool kept;
    int64_t before_ms; /* drop_before */
};

static bool row_drop(void *arg, struct blob_row *row)
{
    struct drop *d = arg;
    if (!blob_place_eq(&row->place, d->place))
        return false;
    /* Since it was judged it may have been referred to again, or the judge's state be gone. */
    d->kept = row->place.until_ms >= d->before_ms || atomic_load(&d->c->b->states) != d->c->state;
    if (!d->kept)
        row->place = (struct blob_place){0};
    return !d->kept;
}

static void record_handle(struct collector *c, struct moves *m, uint32_t number, const struct scan_item *item)
{
    struct blob_row row;
    m->err = index_get(&c->b->index, &item->header.hash, &row);
    if (m->err || row.place.segment != number || row.place.offset != item->offset)
        return;
    struct drop d = {c, &row.place, true, drop_before(c, &item->header.hash, &row.place)};
    if (d.before_ms != INT64_MIN)
        m->err = index_update(&c->b->index, &item->header.hash, row_drop, &d);
    /* A large body that is referred to again since it was counted stays where it is, as does one that may be garbage. */
    if (!m->err && d.kept && (number >= SEGMENT_LONE || (c->undecided && *c->undecided)))
        m->err = ERR_BUSY;
    else if (!m->err && d.kept)
        move_add(c->b, m, &item->header.hash, &row.place);
}

/* A header that can no longer be read: its body is known by the index alone. */
static void lost_one(struct collector *c, const struct body_hash *hash, const struct blob_place *place, uint32_t number)
{
    struct blob_row row;
    if (place->segment != number || index_get(&c->b->index, hash, &row) || !blob_place_eq(&row.place, place))
        return;
    struct drop d = {c, place, true, drop_before(c, hash, place)};
    if (d.before_ms != INT64_MIN)
        (void)index_update(&c->b->index, hash, row_drop, &d);
    if (d.kept)
        blob_damaged(c->b, hash, place);
}

static uint64_t collect_one(struct collector *c, uint32_t number)
{
    struct blob_log *b = c->b;
    struct segment *s;
    if (segment_hold(&b->segments, number, &s))
        return 0;
    struct scan scan = {s->fd, SEGMENT_HEADER_SIZE, atomic_load(&s->end), false};
    struct scan_item item;
    struct moves *m = mem_zalloc(sizeof *m);
    bool gaps = false;
    enum scan_kind kind;
    while (!m->err && (kind = scan_next(&scan, &item)) != SCAN_END) {
        gaps |= kind == SCAN_GAP;
        if (kind == SCAN_WHOLE)
            record_handle(c, m, number, &item);
    }
    int err = m->err; /* before the last moves, so that those are waited for in any case */
    moves_run(b, m);
    err = err ? err : m->err;
    mem_free(m);
    segment_release(&b->segments, &s);
    if (!err && gaps)
        err = index_flush(&b->index);
    if (!err && gaps)
        places_each(c, lost_one, number);
    /* Only now nothing durable points into it. */
    if (!err)
        err = blob_failed(b) ? ERR_IO : index_flush(&b->index);
    if (err == ERR_BUSY)
        return 0;
    if (err) {
        log_event(LOG_WARN, "segment not freed", LOG_U("segment", number), LOG_E("why", err));
        return 0;
    }
    return segment_remove(&b->segments, number);
}

static bool none_is_live(void *arg, const struct body_hash *hash)
{
    (void)arg;
    (void)hash;
    return false;
}

uint64_t blob_evict_oldest(struct blob_log *b)
{
    struct collector c = {.b = b, .is_live = none_is_live, .time_ms = 1, .state = atomic_load(&b->states)};
    uint64_t size;
    uint32_t oldest = segments_next_end(&b->segments, 1, &size);
    if (atomic_load(&b->failed) || oldest == 0 || oldest >= index_position(&b->index).segment)
        return 0;
    return collect_one(&c, oldest);
}

void blob_state_replaced(struct blob_log *b)
{
    atomic_fetch_add(&b->states, 1);
}

uint64_t blob_collect(struct blob_log *b, int64_t time_ms, bool (*is_live)(void *arg, const struct body_hash *hash),
                      void *arg)
{
    return blob_collect_tiered(b, time_ms, is_live, 0, NULL, arg);
}

uint64_t blob_collect_tiered(struct blob_log *b, int64_t time_ms,
                             bool (*is_live)(void *arg, const struct body_hash *hash), int64_t linger_ms,
                             bool (*is_cold)(void *arg, const struct body_hash *hash), void *arg)
{
    return blob_compact(b, &(struct compaction){.time_ms = time_ms,
                                                .linger_ms = linger_ms,
                                                .is_live = is_live,
                                                .is_cold = is_cold,
                                                .arg = arg,
                                                .garbage_permille = COMPACTION_USUAL_PERMILLE});
}

/* ---- store/compaction.h ---- */

unsigned compaction_permille(uint64_t free_bytes, uint64_t floor_bytes, uint64_t size_bytes)
{
    uint64_t headroom = free_bytes > floor_bytes ? free_bytes - floor_bytes : 0;
    if (headroom >= size_bytes / 4)
        return COMPACTION_USUAL_PERMILLE;
    uint64_t permille = COMPACTION_USUAL_PERMILLE * headroom / (size_bytes / 4);
    return permille > COMPACTION_HARDEST_PERMILLE ? (unsigned)permille : COMPACTION_HARDEST_PERMILLE;
}

static struct collector collector_make(struct blob_log *b, const struct compaction *c)
{
    return (struct collector){.b = b,
                              .is_live = c->is_live,
                              .arg = c->arg,
                              .time_ms = c->time_ms,
                              .state = atomic_load(&b->states),
                              .is_cold = c->is_cold,
                              .cold_until_ms = c->time_ms + c->linger_ms,
                              .undecided = c->undecided,
                              .garbage_permille = c->garbage_permille,
                              .spare_bytes = c->spare_bytes};
}

/* A file that was put back has no rows until it is reconciled. */
static bool index_is_reliable(struct blob_log *b)
{
    return !atomic_load(&b->failed) && !(atomic_load(&b->unreconciled) && blob_missing_count(b));
}

/* A copy that runs out of space frees nothing, and leaves none for the Raft log and the index. */
static bool copy_fits(const struct collector *c, const struct segment_use *u)
{
    return !c->spare_bytes || !u->live || blob_space_check(c->b, u->live + c->spare_bytes, true) == 0;
}

/* Counts a segment from its own records, and collects it if it is sparse. It may be the one that is being written.
 * *freed_r grows by its size. False: it is sparse, and has stayed. */
static bool segment_compact(struct collector *c, uint32_t number, uint64_t size, uint64_t *freed_r)
{
    struct segment_use u = {.number = number, .size = size};
    const bool is_active = number < SEGMENT_LONE && number >= index_position(&c->b->index).segment;
    if ((is_active && size <= SEGMENT_HEADER_SIZE) || !segment_is_sparse(c, &u))
        return true;
    if (!copy_fits(c, &u) || (is_active && !blob_writer_seal(c->b, number)))
        return false;
    const uint64_t freed = collect_one(c, number);
    *freed_r += freed;
    return freed > 0;
}

static uint64_t sparsest_collect(struct collector *c)
{
    struct blob_log *b = c->b;
    bool counted = false;
    for (;;) {
        if (!b->use_n) {
            if (counted || !count(c))
                return 0;
            counted = true;
        }
        const struct segment_use u = b->use[--b->use_n];
        /* The threshold may have risen since the count. */
        uint64_t freed = u.live < live_limit(c, u.size) && copy_fits(c, &u) ? collect_one(c, u.number) : 0;
        if (freed)
            return freed;
    }
}

uint64_t blob_compact(struct blob_log *b, const struct compaction *how)
{
    struct collector c = collector_make(b, how);
    if (!index_is_reliable(b))
        return 0;
    uint64_t freed = sparsest_collect(&c);
    if (freed || c.garbage_permille > COMPACTION_HARDEST_PERMILLE)
        return freed;
    const struct blob_position p = index_position(&b->index);
    (void)segment_compact(&c, p.segment, p.offset, &freed);
    return freed;
}

bool blob_sweep_step(struct blob_log *b, const struct compaction *how, struct blob_sweep *s)
{
    struct collector c = collector_make(b, how);
    const struct blob_position p = index_position(&b->index);
    uint64_t size;
    c.garbage_permille = 0;
    if (!index_is_reliable(b)) {
        s->incomplete = true;
        return false;
    }
    if (!s->next)
        s->last = p.segment;
    uint32_t number = segments_next_end(&b->segments, s->next ? s->next : 1, &size);
    if (number > s->last && number < SEGMENT_LONE)
        number = segments_next_end(&b->segments, SEGMENT_LONE, &size);
    if (!number || (number >= SEGMENT_LONE && number >= p.lone)) /* a large body that is not in the index yet */
        return false;
    if (!segment_compact(&c, number, number == p.segment ? p.offset : size, &s->freed))
        s->incomplete = true;
    s->next = number + 1;
    return true;
}

void blob_tight_set(struct blob_log *b, bool tight)
{
    atomic_store(&b->tight, tight);
}

bool blob_is_tight(struct blob_log *b)
{
    return atomic_load(&b->tight);
}
