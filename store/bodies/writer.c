/* The writer: takes all appends that wait, writes them in one go, syncs once, puts them into the index, answers. The
 * next group forms meanwhile. */
#include "store/bodies/internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/wait.h"

#include <sys/statvfs.h>
#include <unistd.h>

enum {
    GROUP_MAX = 1024,
    UNHURRIED_MS = 30,
    GROUP_BYTES = 32 << 20,
    PREALLOCATE_FROM = 4,      /* segments that must fit on the disk */
    PREALLOCATE_MIN = 8 << 20, /* bytes of a segment; smaller ones are not worth it */
    DIRECT_FROM = 32 << 10,    /* bytes of a group's average record: it goes around the page cache */
};

enum verdict { WRITE, THERE, TWICE, REFUSED };

struct item {
    struct blob_append *append;
    struct record_header header;
    enum verdict verdict;
    uint64_t offset;
};

struct group {
    struct item item[GROUP_MAX];
    size_t n;
    uint64_t bytes; /* to be written */
    bool moves;     /* and all of them moves: the reserve is there for those */
    struct blob_table names;
    struct spout spout;
};

static struct blob_move *move_of(struct blob_append *a)
{
    return a->home ? NULL : container_of(a, struct blob_move, append);
}

/* ---- the group ---- */

static enum verdict judge_move(struct blob_log *b, struct blob_move *m, struct item *it)
{
    struct blob_row row;
    it->append->status = index_get(&b->index, &it->header.hash, &row);
    if (it->append->status)
        return REFUSED;
    it->header.until_ms = row.place.until_ms;
    return blob_place_eq(&row.place, &m->from) ? WRITE : THERE;
}

static enum verdict judge(struct blob_log *b, struct group *g, struct item *it)
{
    struct blob_append *a = it->append;
    const struct bytes *r = a->record;
    struct blob_row row;
    if (r)
        a->status = r->n < RECORD_HEADER_SIZE ? ERR_PROTOCOL : record_header_parse(r->p, &it->header);
    else
        it->header = blob_draft_header(a->draft);
    if (!a->status && r && record_length(&it->header) != r->n)
        a->status = ERR_PROTOCOL;
    if (a->status)
        return REFUSED;
    const struct blob_row *twin = blob_table_get(&g->names, &it->header.hash);
    if (move_of(a))
        return twin ? TWICE : judge_move(b, move_of(a), it);
    a->status = index_get(&b->index, &it->header.hash, &row);
    if (a->status)
        return REFUSED;
    if (row.place.segment && row.place.until_ms >= it->header.until_ms)
        return THERE;
    return twin && twin->place.until_ms >= it->header.until_ms ? TWICE : WRITE;
}

static bool fits(const struct blob_log *b, const struct group *g, uint64_t length)
{
    uint64_t end = b->active ? atomic_load(&b->active->end) + g->bytes : 0;
    return b->active && !atomic_load(&b->active->sealed) &&
           (end + length <= b->o.segment_bytes || end == SEGMENT_HEADER_SIZE);
}

static int roll(struct blob_log *b)
{
    uint32_t number = segments_last(&b->segments, SEGMENT_LONE) + 1;
    struct segment *next;
    /* Preallocated blocks count as used. On a nearly full disk they would take the space that compaction needs. */
    bool is_roomy =
        b->o.segment_bytes >= PREALLOCATE_MIN && blob_space_check(b, PREALLOCATE_FROM * b->o.segment_bytes, true) == 0;
    int err = segment_create(&b->segments, number, is_roomy ? b->o.segment_bytes : SEGMENT_HEADER_SIZE, &next);
    if (err) {
        log_event(err == ERR_NOSPACE ? LOG_WARN : LOG_ERROR, "segment not made", LOG_U("segment", number),
                  LOG_E("why", err));
        return err == ERR_NOSPACE ? err : ERR_IO;
    }
    if (b->active) /* gives back what was reserved past its end */
        if (ftruncate(b->active->fd, (off_t)atomic_load(&b->active->end)) != 0)
            log_event(LOG_WARN, "space of a full segment not given back", LOG_U("segment", b->active->number));
    segment_release(&b->segments, &b->active);
    b->active = next;
    index_position_set(&b->index, number, SEGMENT_HEADER_SIZE);
    return 0;
}

int blob_space_check(struct blob_log *b, uint64_t bytes, bool reserve_too)
{
    struct statvfs fs;
    if (fstatvfs(b->segments.dir_fd, &fs) != 0)
        return 0;
    uint64_t reserve = reserve_too ? 0 : b->o.reserve_bytes;
    return (uint64_t)fs.f_bavail * fs.f_frsize >= reserve + bytes ? 0 : ERR_NOSPACE;
}

static int space_check(struct blob_log *b, const struct group *g)
{
    if (index_backlog(&b->index) > INDEX_BACKLOG_MAX)
        return ERR_NOSPACE;
    return blob_space_check(b, g->bytes, g->moves);
}

/* Takes from the list what goes into one sync. Starts a new segment when the first to be written does not fit. */
static struct task *group_take(struct blob_log *b, struct group *g, struct task *list, int *err_r)
{
    g->n = 0;
    g->bytes = 0;
    g->moves = true;
    *err_r = 0;
    while (list && g->n < GROUP_MAX && g->bytes < GROUP_BYTES) {
        struct item *it = &g->item[g->n];
        it->append = container_of(list, struct blob_append, task);
        it->verdict = judge(b, g, it);
        if (it->verdict == WRITE) {
            uint64_t length = record_padded(record_length(&it->header));
            bool full = !fits(b, g, length);
            if (full && g->bytes)
                break;
            g->moves = g->moves && move_of(it->append);
            uint64_t before = g->bytes;
            g->bytes += length;
            if (full && (*err_r = space_check(b, g)) == 0)
                *err_r = roll(b);
            it->offset = *err_r ? 0 : atomic_load(&b->active->end) + before;
            blob_table_put(&g->names, &it->header.hash, &(struct blob_row){.place.until_ms = it->header.until_ms});
        }
        g->n++;
        list = list->next;
        if (*err_r)
            break;
    }
    return list;
}

/* ---- writing ---- */

static int item_write(struct spout *s, const struct item *it)
{
    static const uint8_t zeros[RECORD_ALIGN];
    uint8_t header[RECORD_HEADER_SIZE];
    uint64_t length = record_length(&it->header);
    int err = 0;
    record_header_write(&it->header, header);
    spout_add(s, slice_make(header, sizeof header));
    if (it->append->record)
        spout_add(s, slice_from(bytes_slice(it->append->record), RECORD_HEADER_SIZE));
    else
        err = blob_draft_copy(it->append->draft, s);
    spout_add(s, slice_make(zeros, (size_t)(record_padded(length) - length)));
    return err;
}

static int group_write(struct blob_log *b, struct group *g)
{
    int direct = g->bytes / g->n >= DIRECT_FROM ? segment_open_direct(&b->segments, b->active) : -1, err = 0;
    spout_begin(&g->spout, b->active->fd, direct, atomic_load(&b->active->end));
    for (size_t i = 0; i < g->n && !err; i++)
        if (g->item[i].verdict == WRITE)
            err = item_write(&g->spout, &g->item[i]);
    int written = spout_end(&g->spout);
    if (direct >= 0)
        close(direct);
    return written ? written : err;
}

static int group_sync(struct blob_log *b, struct group *g)
{
    uint64_t end = atomic_load(&b->active->end);
    io_timer_begin(&b->sync_timer);
    int err = group_write(b, g);
    if (!err && !b->o.no_sync) {
        atomic_fetch_add(&b->syncs, 1);
        if (fdatasync(b->active->fd) != 0)
            err = ERR_IO; /* the kernel may have dropped what it could not write: nothing can be said of it any more */
    }
    io_timer_end(&b->sync_timer);
    /* What of it reached the file must not lie behind records of later groups, or be replayed. */
    if (err == ERR_NOSPACE && ftruncate(b->active->fd, (off_t)end) != 0)
        err = ERR_IO;
    if (!err)
        atomic_store(&b->active->end, end + g->bytes);
    return err;
}

/* ---- answering ---- */

struct publish {
    struct blob_place place;
    const struct blob_place *from;
};

static bool row_publish(void *arg, struct blob_row *row)
{
    struct publish *p = arg;
    if (p->from && !blob_place_eq(&row->place, p->from))
        return false;
    int64_t until_ms = row->place.until_ms;
    row->place = p->place;
    if (until_ms > row->place.until_ms) /* raised while it was being written */
        row->place.until_ms = until_ms;
    row->missing = false;
    return true;
}

static int group_publish(struct blob_log *b, struct group *g)
{
    int err = 0;
    for (size_t i = 0; i < g->n && !err; i++) {
        struct item *it = &g->item[i];
        if (it->verdict != WRITE)
            continue;
        struct blob_move *m = move_of(it->append);
        struct publish p = {{b->active->number, (uint32_t)record_length(&it->header), it->offset, it->header.until_ms},
                            m ? &m->from : NULL};
        err = index_update(&b->index, &it->header.hash, row_publish, &p);
        if (!m)
            atomic_fetch_add(&b->appends, 1);
    }
    if (!err)
        index_position_set(&b->index, b->active->number, atomic_load(&b->active->end));
    return err;
}

/* After it is in the index, so that a reader who asks the index, then here, then the index again overlooks nothing. */
static void landed(struct blob_log *b, struct group *g)
{
    pthread_mutex_lock(&b->lock);
    for (size_t i = 0; i < g->n; i++) {
        struct blob_append *a = g->item[i].append;
        if (!a->unhurried || a->status != ERR_NOSPACE)
            list_remove(&a->under_way);
    }
    pthread_mutex_unlock(&b->lock);
}

static void answer(struct blob_log *b, struct blob_append *a)
{
    if (a->home) {
        task_post(a->home, &a->task);
        return;
    }
    pthread_mutex_lock(&b->lock);
    b->moves--;
    pthread_cond_broadcast(&b->moved);
    pthread_mutex_unlock(&b->lock);
}

static void writing_ended(struct blob_log *b)
{
    pthread_mutex_lock(&b->lock);
    b->writing_since = 0;
    pthread_mutex_unlock(&b->lock);
}

static void failure_note(struct blob_log *b, int err)
{
    if (err && err != ERR_NOSPACE && !atomic_exchange(&b->failed, true))
        log_event(LOG_ERROR, "bodies cannot be written any more", LOG_E("why", err));
}

static struct task *group_run(struct blob_log *b, struct group *g, struct task *list)
{
    int err;
    struct task *rest = group_take(b, g, list, &err);
    if (blob_failed(b))
        err = ERR_IO;
    if (g->bytes && !err)
        err = space_check(b, g);
    if (g->bytes && !err)
        err = group_sync(b, g);
    if (g->bytes && !err)
        err = group_publish(b, g);
    failure_note(b, err);
    for (size_t i = 0; i < g->n; i++) {
        struct item *it = &g->item[i];
        if (it->verdict == WRITE || it->verdict == TWICE)
            it->append->status = err;
        else if (err == ERR_IO)
            it->append->status = ERR_IO;
    }
    landed(b, g);
    if (!rest)
        writing_ended(b); /* before anybody is answered, and may ask */
    for (size_t i = 0; i < g->n; i++)
        answer(b, g->item[i].append);
    blob_table_clear(&g->names);
    return rest;
}

/* ---- the thread ---- */

/* Under the lock, between groups: all that the segment has is synced and in the index. */
static void seal_run(struct blob_log *b)
{
    const uint32_t number = b->seal;
    pthread_mutex_unlock(&b->lock);
    if (b->active && b->active->number == number && !blob_failed(b))
        failure_note(b, roll(b));
    pthread_mutex_lock(&b->lock);
    b->seal = 0;
    pthread_cond_broadcast(&b->moved);
}

static void *run(void *arg)
{
    struct blob_log *b = arg;
    pthread_setname_np(pthread_self(), "blob-writer");
    struct group *g = mem_zalloc(sizeof *g);
    spout_init(&g->spout);
    pthread_mutex_lock(&b->lock);
    for (;;) {
        while (!b->head && !b->stop && !b->seal)
            pthread_cond_wait(&b->work, &b->lock);
        if (b->seal) {
            seal_run(b);
            continue;
        }
        if (!b->head)
            break;
        while (!b->hurry && !b->stop && wait_until(&b->work, &b->lock, b->queue_since + UNHURRIED_MS))
            continue;
        struct task *list = b->head;
        b->hurry = false;
        b->head = NULL;
        b->tail = &b->head;
        b->writing_since = b->queue_since;
        b->queue_since = 0;
        pthread_mutex_unlock(&b->lock);
        while (list)
            list = group_run(b, g, list);
        pthread_mutex_lock(&b->lock);
    }
    pthread_mutex_unlock(&b->lock);
    spout_close(&g->spout);
    mem_free(g);
    return NULL;
}

static struct list *under_way(struct blob_log *b, const struct body_hash *hash)
{
    return &b->under_way[get_le32(hash->b) % UNDER_WAY_LISTS];
}

void blob_writer_queue(struct blob_log *b, struct blob_append *a)
{
    struct record_header h;
    bool named = a->record && a->record->n >= RECORD_HEADER_SIZE && record_header_parse(a->record->p, &h) == 0;
    a->status = 0;
    a->task.next = NULL;
    pthread_mutex_lock(&b->lock);
    if (a->unhurried && a->under_way.next)
        list_remove(&a->under_way);
    bool wake = !b->head || (!b->hurry && !a->unhurried);
    if (!b->head)
        b->queue_since = clock_steady_ms();
    b->hurry |= !a->unhurried;
    *b->tail = &a->task;
    b->tail = &a->task.next;
    if (named)
        list_append(under_way(b, &h.hash), &a->under_way);
    else
        list_init(&a->under_way);
    b->moves += !a->home;
    pthread_mutex_unlock(&b->lock);
    if (wake)
        pthread_cond_signal(&b->work);
}

bool blob_writer_seal(struct blob_log *b, uint32_t number)
{
    pthread_mutex_lock(&b->lock);
    b->seal = number;
    pthread_cond_signal(&b->work);
    while (b->seal)
        pthread_cond_wait(&b->moved, &b->lock);
    pthread_mutex_unlock(&b->lock);
    return index_position(&b->index).segment > number;
}

void blob_append_drop(struct blob_log *b, struct blob_append *a)
{
    pthread_mutex_lock(&b->lock);
    list_remove(&a->under_way);
    pthread_mutex_unlock(&b->lock);
}

/* Under the lock. */
static const struct bytes *record_find(struct blob_log *b, const struct body_hash *hash)
{
    struct record_header h;
    LIST_EACH(it, tmp, under_way(b, hash)) {
        const struct bytes *r = container_of(it, struct blob_append, under_way)->record;
        if (record_header_parse(r->p, &h) == 0 && body_hash_eq(&h.hash, hash))
            return r;
    }
    return NULL;
}

struct bytes *blob_writer_record(struct blob_log *b, const struct body_hash *hash)
{
    pthread_mutex_lock(&b->lock);
    const struct bytes *r = record_find(b, hash);
    struct bytes *copy = r ? bytes_copy(slice_make(r->p, r->n)) : NULL;
    pthread_mutex_unlock(&b->lock);
    return copy;
}

bool blob_waits(struct blob_log *b, const struct body_hash *hash)
{
    pthread_mutex_lock(&b->lock);
    bool found = record_find(b, hash) != NULL;
    pthread_mutex_unlock(&b->lock);
    return found;
}

void blob_writer_start(struct blob_log *b)
{
    ENSURE(pthread_create(&b->thread, NULL, run, b) == 0);
    b->started = true;
}

void blob_writer_stop(struct blob_log *b)
{
    if (!b->started)
        return;
    pthread_mutex_lock(&b->lock);
    b->stop = true;
    pthread_cond_signal(&b->work);
    pthread_mutex_unlock(&b->lock);
    pthread_join(b->thread, NULL);
    b->started = false;
}
