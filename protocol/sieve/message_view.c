/* One run's view of a message, with its header edits (RFC 5293). Edits are numbered and nothing is overwritten, so every earlier
 * state of the header can still be written. One thread at a time. */
#include "protocol/sieve/message_internal.h"

#include "base/err.h"
#include "protocol/mime/compose.h"

/* Loop detection and the trace of a message depend on these (RFC 5293 6). */
static const struct {
    const char *name;
    bool may_add;
} protected_fields[] = {
    {"Received", true}, {"Auto-Submitted", true}, {"Return-Path", false}, {SIEVE_REDIRECTED_FIELD, false}};

static bool is_protected(struct slice name, bool adding)
{
    for (size_t i = 0; i < sizeof(protected_fields) / sizeof(protected_fields[0]); i++)
        if (slice_ieq(name, slice_str(protected_fields[i].name)))
            return !adding || !protected_fields[i].may_add;
    return false;
}

static int memory_read(void *arg, uint64_t at, struct slice *bytes_r)
{
    *bytes_r = slice_from(*(const struct slice *)arg, (size_t)at);
    return 0;
}

struct sieve_reader sieve_reader_of(struct slice *message)
{
    return (struct sieve_reader){memory_read, message};
}

struct sieve_view *sieve_view_new(const struct sieve_message *m, struct sieve_reader reader)
{
    struct sieve_view *v = mem_zalloc(sizeof(*v));

    v->message = m;
    v->reader = reader;
    v->size = m->size;
    pthread_mutex_init(&v->cache.lock, NULL);
    return v;
}

void sieve_view_free(struct sieve_view **vp)
{
    struct sieve_view *v = PTR_TAKE(*vp);
    if (!v)
        return;
    arena_close(&v->cache.arena);
    pthread_mutex_destroy(&v->cache.lock);
    buf_close(&v->list);
    buf_close(&v->gathered);
    mem_free(v);
}

int sieve_view_read(struct sieve_view *v, uint64_t at, uint64_t n, struct slice *bytes_r)
{
    int status = v->reader.read ? v->reader.read(v->reader.arg, at, bytes_r) : ERR_UNAVAILABLE;

    if (status)
        return status;
    if (n < bytes_r->n)
        bytes_r->n = (size_t)n;
    return bytes_r->n > 0 ? 0 : ERR_CORRUPT;
}

int sieve_view_gather(struct sieve_view *v, uint64_t at, size_t n)
{
    if (v->gathered_at != at || buf_len(&v->gathered) > n)
        buf_clear(&v->gathered);
    v->gathered_at = at;
    for (size_t have; (have = buf_len(&v->gathered)) < n;) {
        struct slice bytes;
        int status = sieve_view_read(v, at + have, n - have, &bytes);
        if (status)
            return status;
        buf_append_slice(&v->gathered, bytes);
    }
    return 0;
}

bool sieve_view_header_missed(struct sieve_view *v)
{
    bool missed = v->header_missed;
    v->header_missed = false;
    return missed;
}

uint64_t sieve_view_size(const struct sieve_view *v)
{
    return v->size;
}

uint32_t sieve_view_edits(const struct sieve_view *v)
{
    return v->edits;
}

/* ---- the header after some edits ---- */

static bool original_exists(const struct sieve_view *v, const struct sieve_field *f, uint32_t edits)
{
    uint32_t deleted_at = v->deleted_at ? v->deleted_at[f - v->message->header.fields] : 0;
    return deleted_at == 0 || deleted_at > edits;
}

/* Iterates in header order over the fields that were added at the top or at the end. *at starts at 0. NULL: no more. */
static const struct sieve_field *added_next(const struct sieve_view *v, bool last, uint32_t edits, size_t *at)
{
    while (*at < v->added_n) {
        const struct sieve_added *a = &v->added[last ? *at : v->added_n - 1 - *at];
        ++*at;
        if (a->last == last && a->added_at <= edits && (a->deleted_at == 0 || a->deleted_at > edits))
            return &a->field;
    }
    return NULL;
}

static void list_add(struct sieve_view *v, const struct sieve_field *f)
{
    buf_append(&v->list, (const void *)&f, sizeof(const struct sieve_field *));
}

static void added_list(struct sieve_view *v, bool last, struct slice name)
{
    const struct sieve_field *f;
    for (size_t at = 0; (f = added_next(v, last, v->edits, &at));)
        if (slice_ieq(f->source.name, name))
            list_add(v, f);
}

int sieve_view_fields(struct sieve_view *v, uint32_t part, struct slice name, struct sieve_fields *fields_r)
{
    const struct sieve_header *h = &v->message->header;
    int status = part > 0 ? sieve_part_header(v, part, &h) : 0;

    if (status)
        return status;
    *fields_r = sieve_header_fields(h, name);
    v->header_missed |= part == 0 && h->cut;
    if (part > 0 || v->edits == 0)
        return 0;
    buf_clear(&v->list);
    added_list(v, false, name);
    for (size_t i = 0; i < fields_r->n; i++)
        if (original_exists(v, fields_r->v[i], v->edits))
            list_add(v, fields_r->v[i]);
    added_list(v, true, name);
    *fields_r = (struct sieve_fields){(const void *)buf_slice(&v->list).p,
                                      buf_len(&v->list) / sizeof(const struct sieve_field *)};
    return 0;
}

/* `from` is where the header starts in out. The last line of a message that is only a header may lack its line end. */
static void added_write(const struct sieve_view *v, bool last, uint32_t edits, size_t from, struct buf *out)
{
    const struct sieve_field *f;
    for (size_t at = 0; (f = added_next(v, last, edits, &at));) {
        struct slice written = buf_slice(out);
        if (written.n > from && written.p[written.n - 1] != '\n')
            buf_append_str(out, "\r\n");
        buf_append_slice(out, f->source.line);
    }
}

void sieve_view_header_write(const struct sieve_view *v, uint32_t edits, struct buf *out)
{
    const struct sieve_header *h = &v->message->header;
    size_t from = buf_len(out), done = 0;

    /* Return-Path stays the first field, where the outbound queue expects it. */
    if (h->n > 0 && slice_ieq(h->fields[0].source.name, SLICE_LITERAL("Return-Path")))
        done = (size_t)(h->fields[0].source.line.p - h->text.p) + h->fields[0].source.line.n;
    buf_append_slice(out, slice_first(h->text, done));
    added_write(v, false, edits, from, out);
    for (size_t i = 0; v->deleted_at && i < h->n; i++) {
        if (original_exists(v, &h->fields[i], edits))
            continue;
        struct slice line = h->fields[i].source.line;
        size_t at = (size_t)(line.p - h->text.p);
        buf_append(out, h->text.p + done, at - done);
        done = at + line.n;
    }
    buf_append_slice(out, slice_from(h->text, done));
    added_write(v, true, edits, from, out);
}

/* ---- edits ---- */

int sieve_view_field_add(struct sieve_view *v, struct slice name, struct slice value, bool last)
{
    if (!sieve_field_name_valid(name))
        return ERR_INVALID;
    if (is_protected(name, true))
        return ERR_DENIED;
    if (name.n > SIEVE_FIELD_NAME_MAX || v->added_n == SIEVE_ADDED_FIELDS_MAX)
        return ERR_TOOBIG;
    if (!sieve_field_value_valid(value))
        return ERR_INVALID;
    if (!v->added)
        v->added = arena_alloc(&v->cache.arena, SIEVE_ADDED_FIELDS_MAX * sizeof(*v->added));
    struct sieve_added *a = &v->added[v->added_n++];
    AUTO_BUF line = {};
    size_t at = 0;
    *a = (struct sieve_added){.field.cache = &v->cache, .last = last, .added_at = ++v->edits};
    mime_text_field_write(name, value, &line);
    ENSURE(header_next(arena_copy(&v->cache.arena, buf_slice(&line)), &at, &a->field.source));
    v->size += buf_len(&line);
    return 0;
}

/* The member that records when this field was deleted. */
static uint32_t *deleted_at_of(struct sieve_view *v, const struct sieve_field *f)
{
    const struct sieve_header *h = &v->message->header;

    for (size_t i = 0; i < v->added_n; i++)
        if (&v->added[i].field == f)
            return &v->added[i].deleted_at;
    ENSURE(f >= h->fields && f < h->fields + h->n);
    if (!v->deleted_at)
        v->deleted_at = arena_alloc(&v->cache.arena, h->n * sizeof(*v->deleted_at));
    return &v->deleted_at[f - h->fields];
}

int sieve_view_field_delete(struct sieve_view *v, const struct sieve_field *f)
{
    if (is_protected(f->source.name, false))
        return ERR_DENIED;
    uint32_t *deleted_at = deleted_at_of(v, f);
    if (*deleted_at == 0) {
        *deleted_at = ++v->edits;
        v->size -= f->source.line.n;
    }
    return 0;
}

static void deletion_undo(struct sieve_view *v, const struct sieve_field *f, uint32_t *deleted_at, uint32_t edits)
{
    if (*deleted_at <= edits)
        return;
    *deleted_at = 0;
    v->size += f->source.line.n;
}

void sieve_view_edits_undo(struct sieve_view *v, uint32_t edits)
{
    const struct sieve_header *h = &v->message->header;

    for (size_t i = 0; v->deleted_at && i < h->n; i++)
        deletion_undo(v, &h->fields[i], &v->deleted_at[i], edits);
    for (size_t i = 0; i < v->added_n; i++)
        deletion_undo(v, &v->added[i].field, &v->added[i].deleted_at, edits);
    while (v->added_n > 0 && v->added[v->added_n - 1].added_at > edits)
        v->size -= v->added[--v->added_n].field.source.line.n;
    v->edits = edits;
}
