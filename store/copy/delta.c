/* Computes a delta (delta.h) from the notes of the change tracker. The digest is a sum over all records, so taking out the noted
 * records as they were and putting them in as they are gives the new digest only if no other record has changed. */
#include "store/copy/delta.h"

#include "store/apply/state.h"
#include "store/apply/tracker.h"
#include "store/copy/stream.h"

#include <stdlib.h>

enum { STEP_ROWS = 256 };

struct store_delta {
    struct store_view *view;
    struct buf notes;
    const uint8_t **rows; /* into `notes` */
    size_t row_n, next;
    struct buf contents, locations; /* the email ids, u64 and ascending, whose record has appeared or disappeared */
    struct delta_size size;
    bool keeps_undone;
};

void delta_row_write(struct buf *out, const struct delta_row *row)
{
    buf_put_bytes(out, row->key);
    buf_put_u8(out, row->exists);
    buf_put_bytes(out, row->value);
}

bool delta_row_read(struct reader *in, struct delta_row *row_r)
{
    row_r->key = read_bytes(in, KEY_MAX + 2);
    row_r->exists = read_u8(in) != 0;
    row_r->value = read_bytes(in, STREAM_VALUE_MAX);
    return !in->failed && row_r->key.n > 0 && row_r->key.p[0] < TREE_N;
}

void store_delta_track(struct store *s, size_t bytes_max)
{
    tracker_start(s->tracker, bytes_max);
}

/* ---- rows ---- */

static int by_key_and_age(const void *a, const void *b)
{
    const uint8_t *x = *(const uint8_t *const *)a;
    const uint8_t *y = *(const uint8_t *const *)b;
    const int order = slice_cmp(tracker_note_key(x), tracker_note_key(y));
    return order ? order : (x > y) - (x < y);
}

/* Puts the first note of each record into `rows`, and returns their number. */
static size_t notes_sort(struct store_delta *d)
{
    size_t n = 0;
    size_t unique = 0;
    d->rows = mem_alloc((buf_len(&d->notes) / TRACKER_NOTE_HEAD + 1) * sizeof *d->rows);
    for (struct slice s = buf_slice(&d->notes); s.n; s = tracker_note_skip(s))
        d->rows[n++] = s.p;
    qsort(d->rows, n, sizeof *d->rows, by_key_and_age);
    for (size_t i = 0; i < n; i++)
        if (unique == 0 || !slice_eq(tracker_note_key(d->rows[i]), tracker_note_key(d->rows[unique - 1])))
            d->rows[unique++] = d->rows[i];
    return unique;
}

struct record {
    struct delta_row row;
    enum table table;
    struct slice key;
    struct key room;
};

static void record_get(struct store_view *v, const uint8_t *note, struct record *r)
{
    r->row = (struct delta_row){.key = tracker_note_key(note)};
    ENSURE(place_read(r->row.key.p[0], slice_from(r->row.key, 1), &r->table, &r->room, &r->key));
    r->row.exists = view_get(v, r->table, r->key, &r->row.value);
}

static void row_add(struct store_delta *d, const uint8_t *note, struct buf *scratch, struct sum128 *digest)
{
    static const struct sum128 absent = {0};
    struct sum128 before;
    struct record r;
    memcpy(&before, note, sizeof before);
    record_get(d->view, note, &r);
    const struct sum128 now = r.row.exists ? record_sum(scratch, r.table, r.key, r.row.value) : absent;
    if (!sum128_eq(before, now) || d->keeps_undone)
        d->rows[d->row_n++] = note;
    if (sum128_eq(before, now))
        return;
    sum128_sub(digest, before);
    sum128_add(digest, now);
    d->size.bytes += r.row.key.n + r.row.value.n;
    if ((r.table == TABLE_CONTENT || r.table == TABLE_LOCATION) && (!r.row.exists || sum128_eq(before, absent))) {
        buf_put_u64(r.table == TABLE_CONTENT ? &d->contents : &d->locations, get_be64(r.key.p));
        d->size.bodies++;
        d->size.removed_bodies += r.table == TABLE_CONTENT && !r.row.exists;
    }
}

int store_delta_open(const struct delta_order *o, struct store_delta **d_r)
{
    struct store_delta *d = *d_r = mem_zalloc(sizeof *d);
    struct sum128 digest = o->from.digest;
    struct buf scratch = {0};
    d->view = o->view;
    d->keeps_undone = o->keeps_undone;
    int rc = tracker_read(o->store->tracker, o->from.index, &d->notes) ? 0 : ERR_STALE;
    for (size_t i = 0, n = notes_sort(d); i < n && rc == 0; i++) {
        row_add(d, d->rows[i], &scratch, &digest);
        if (i % STEP_ROWS == 0 && !o->step(o->arg))
            rc = ERR_CANCELED;
    }
    buf_close(&scratch);
    if (rc == 0 && !sum128_eq(digest, o->to.digest))
        rc = ERR_STALE;
    if (rc)
        store_delta_close(d_r);
    return rc;
}

void store_delta_close(struct store_delta **d)
{
    if (!*d)
        return;
    buf_close(&(*d)->notes);
    buf_close(&(*d)->contents);
    buf_close(&(*d)->locations);
    mem_free((*d)->rows);
    mem_free(PTR_TAKE(*d));
}

struct delta_size store_delta_size(const struct store_delta *d)
{
    return d->size;
}

bool store_delta_next(struct store_delta *d, struct delta_row *row_r)
{
    struct record r;
    if (d->next == d->row_n)
        return false;
    record_get(d->view, d->rows[d->next++], &r);
    *row_r = r.row;
    return true;
}

/* ---- bodies ---- */

static uint64_t id_peek(const struct buf *ids)
{
    const struct slice rest = buf_slice(ids);
    return rest.n ? get_le64(rest.p) : UINT64_MAX;
}

static bool id_take(struct buf *ids, uint64_t id)
{
    const bool found = id_peek(ids) == id;
    if (found)
        buf_consume(ids, sizeof id);
    return found;
}

static enum delta_body_state body_state(bool exists, bool is_cold)
{
    if (!exists)
        return DELTA_ABSENT;
    return is_cold ? DELTA_COLD : DELTA_HOT;
}

bool store_delta_next_body(struct store_delta *d, struct delta_body *body_r)
{
    const uint64_t id = id_peek(id_peek(&d->contents) < id_peek(&d->locations) ? &d->contents : &d->locations);
    struct store_content c = {0};
    struct slice value;
    struct key k;
    if (id == UINT64_MAX)
        return false;
    const bool exists = view_get(d->view, TABLE_CONTENT, key_u64(&k, id), &value) &&
                        view_whole(d->view, TABLE_CONTENT, record_content_read(value, &c));
    c.email_id = id;
    view_content_locate(d->view, &c);
    const bool is_cold = c.pack != 0;
    const bool existed = exists != id_take(&d->contents, id);
    const bool was_cold = is_cold != id_take(&d->locations, id);
    *body_r = (struct delta_body){body_state(existed, was_cold), body_state(exists, is_cold), c};
    return true;
}
