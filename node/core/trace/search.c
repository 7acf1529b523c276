#include "node/core/trace/search.h"

#include "base/auto.h"
#include "base/err.h"
#include "node/core/trace/files.h"
#include "node/core/trace/note.h"

const char *const trace_stream_names[] = {
    [TRACE_MAIL] = "mail",         [TRACE_CHANGES] = "changes", [TRACE_REFUSED] = "refused", [TRACE_ADMIN] = "admin",
    [TRACE_IMPORTED] = "imported", [TRACE_GAPS] = "gaps",       [TRACE_LEFT] = "left",       [TRACE_ACCESS] = "access"};

enum { VERSION = 1, SLOT_NOTES_MAX = SLOT_DATA / 13 /* as short as a note can be */ };

/* ---- queries ---- */

void search_query_close(struct search_query *q)
{
    for (unsigned i = 0; i < q->term_n; i++)
        keys_close(&q->terms[i]);
    for (unsigned i = 0; i < q->place_n; i++)
        uid_set_close(&q->places[i].uids);
    mem_free(q->places);
    *q = (struct search_query){0};
}

struct search_place *search_query_place(struct search_query *q, uint64_t mailbox)
{
    for (unsigned i = 0; i < q->place_n; i++)
        if (q->places[i].mailbox == mailbox)
            return &q->places[i];
    if (q->place_n == SEARCH_PLACES_MAX)
        return NULL;
    ARRAY_GROW(q->places, q->place_n, q->place_cap, 4);
    q->places[q->place_n] = (struct search_place){.mailbox = mailbox};
    return &q->places[q->place_n++];
}

void search_query_write(const struct search_query *q, struct buf *out)
{
    buf_put_u8(out, VERSION);
    buf_put_u64(out, (uint64_t)q->since_ms);
    buf_put_u64(out, (uint64_t)q->until_ms);
    buf_put_u8(out, (uint8_t)q->streams);
    buf_put_u8(out, (uint8_t)q->term_n);
    for (unsigned i = 0; i < q->term_n; i++) {
        uint64_t key;
        buf_put_u32(out, (uint32_t)q->terms[i].n);
        for (size_t at = 0; keys_next(&q->terms[i], &at, &key);)
            buf_put_u64(out, key);
    }
    buf_put_u32(out, q->place_n);
    for (unsigned i = 0; i < q->place_n; i++) {
        const struct search_place *p = &q->places[i];
        buf_put_u64(out, p->mailbox);
        buf_put_u32(out, (uint32_t)p->uids.n);
        for (size_t k = 0; k < p->uids.n; k++) {
            buf_put_u32(out, p->uids.ranges[k].first);
            buf_put_u32(out, p->uids.ranges[k].last);
        }
    }
}

static void place_read(struct reader *in, struct search_query *q)
{
    struct search_place *p = search_query_place(q, read_u64(in));
    uint32_t n = read_u32(in);
    in->failed |= !p;
    for (uint32_t i = 0; i < n && !in->failed; i++) {
        uint32_t first = read_u32(in), last = read_u32(in);
        in->failed |= first == 0 || last < first;
        if (!in->failed)
            uid_set_add(&p->uids, first, last);
    }
}

int search_query_read(struct slice bytes, struct search_query *q_r)
{
    struct reader in = {.in = bytes};
    *q_r = (struct search_query){0};
    in.failed = read_u8(&in) != VERSION;
    q_r->since_ms = (int64_t)read_u64(&in);
    q_r->until_ms = (int64_t)read_u64(&in);
    q_r->streams = read_u8(&in);
    unsigned terms = read_u8(&in);
    in.failed |= terms > SEARCH_TERMS_MAX;
    for (; !in.failed && q_r->term_n < terms; q_r->term_n++) {
        uint32_t n = read_u32(&in);
        in.failed |= n > SEARCH_KEYS_MAX;
        for (uint32_t i = 0; i < n && !in.failed; i++)
            keys_add(&q_r->terms[q_r->term_n], read_u64(&in));
    }
    uint32_t places = read_u32(&in);
    for (uint32_t i = 0; i < places && !in.failed; i++)
        place_read(&in, q_r);
    return in.failed ? ERR_PROTOCOL : 0;
}

/* ---- looking ---- */

struct search {
    char *folder;
    struct search_query q;
    struct keys mailboxes; /* of places */
    struct files_reader *files;
    unsigned stream; /* that is read, or comes next */
    size_t octets_max, stream_end;
    struct buf found;
    bool more;
    struct slice notes[SLOT_NOTES_MAX]; /* of a slot: those that are looked for */
};

struct search *search_open(const char *folder, struct search_query *q, size_t octets_max)
{
    struct search *s = mem_zalloc(sizeof *s);
    unsigned streams = 0;
    s->folder = mem_strdup(folder);
    s->q = *q;
    *q = (struct search_query){0};
    for (unsigned i = 0; i < s->q.place_n; i++)
        keys_add(&s->mailboxes, note_key_number(NOTE_MAILBOX, s->q.places[i].mailbox));
    for (unsigned i = 0; i < TRACE_STREAMS; i++)
        streams += i != TRACE_LEFT /* which needs next to no room */ && s->q.streams >> i & 1;
    s->octets_max = octets_max / (streams ? streams : 1);
    return s;
}

void search_end(struct search **sp)
{
    struct search *s = PTR_TAKE(*sp);
    if (!s)
        return;
    files_read_end(&s->files);
    search_query_close(&s->q);
    keys_close(&s->mailboxes);
    buf_close(&s->found);
    mem_free(s->folder);
    mem_free(s);
}

struct slice search_found(const struct search *s, bool *more_r)
{
    *more_r = s->more;
    return buf_slice(&s->found);
}

static bool any_in_slot(const struct search *s, const struct keys *keys)
{
    uint64_t key;
    for (size_t at = 0; keys_next(keys, &at, &key);)
        if (files_may_have(s->files, key))
            return true;
    return false;
}

static bool reads_gaps(const struct search *s)
{
    return s->stream == TRACE_GAPS || s->stream == TRACE_LEFT;
}

static bool slot_wanted(const struct search *s, bool places)
{
    int64_t first, last;
    files_times(s->files, &first, &last);
    if (last < s->q.since_ms || reads_gaps(s))
        return last >= s->q.since_ms;
    if (first > s->q.until_ms)
        return false;
    for (unsigned i = 0; i < s->q.term_n && !places; i++)
        if (!any_in_slot(s, &s->q.terms[i]))
            return false;
    return !places || any_in_slot(s, &s->mailboxes);
}

static bool has_terms(const struct search *s, const struct note_view *v)
{
    uint64_t keys[NOTE_KEYS_MAX];
    struct slice fields = v->fields;
    struct note_field f;
    unsigned missing = (1U << s->q.term_n) - 1;
    while (missing && note_field_next(&fields, &f))
        for (unsigned k = 0, n = note_field_keys(&f, keys); k < n; k++)
            for (unsigned i = 0; i < s->q.term_n; i++)
                if (keys_has(&s->q.terms[i], keys[k]))
                    missing &= ~(1U << i);
    return missing == 0;
}

static bool sets_meet(const struct uid_set *a, const struct uid_set *b)
{
    for (size_t i = 0, k = 0; i < a->n && k < b->n;) {
        if (a->ranges[i].last < b->ranges[k].first)
            i++;
        else if (b->ranges[k].last < a->ranges[i].first)
            k++;
        else
            return true;
    }
    return false;
}

static bool has_place(const struct search *s, const struct note_view *v)
{
    uint64_t mailbox = note_field_find(v, NOTE_MAILBOX).number;
    uint64_t beyond = note_field_find(v, NOTE_BEYOND).number;
    if (v->kind != NOTE_CHANGED || !keys_has(&s->mailboxes, note_key_number(NOTE_MAILBOX, mailbox)))
        return false;
    AUTO(uid_set) uids = {0};
    note_uids_read(note_field_find(v, NOTE_UIDS).text, &uids);
    if (beyond || uids.n == 0) /* all of them: the mailbox itself was deleted */
        uid_set_add(&uids, beyond && beyond < UINT32_MAX ? (uint32_t)beyond : 1, UINT32_MAX);
    bool meets = false;
    for (unsigned i = 0; i < s->q.place_n && !meets; i++)
        meets = s->q.places[i].mailbox == mailbox && sets_meet(&s->q.places[i].uids, &uids);
    return meets;
}

static bool is_wanted(const struct search *s, const struct note_view *v, bool places)
{
    if (v->time_ms < s->q.since_ms || reads_gaps(s))
        return v->time_ms >= s->q.since_ms;
    return v->time_ms <= s->q.until_ms && (places ? has_place(s, v) : has_terms(s, v));
}

static void slot_look(struct search *s, bool places)
{
    struct slice rest = files_notes(s->files);
    struct note_view v;
    size_t n = 0;
    while (n < SLOT_NOTES_MAX && note_read(&rest, &v))
        if (is_wanted(s, &v, places))
            s->notes[n++] = v.whole;
    while (n > 0 && buf_len(&s->found) + s->notes[n - 1].n <= s->stream_end)
        buf_append_slice(&s->found, s->notes[--n]);
    s->more |= n > 0;
}

bool search_step(struct search *s)
{
    bool places;
    if (!s->files) {
        while (s->stream < TRACE_STREAMS && !(s->q.streams >> s->stream & 1))
            s->stream++;
        if (s->stream == TRACE_STREAMS)
            return false;
        s->files = files_read(s->folder, trace_stream_names[s->stream]);
        s->stream_end = buf_len(&s->found) + s->octets_max;
    }
    places = s->stream == TRACE_CHANGES && s->q.place_n > 0;
    bool full = buf_len(&s->found) + NOTE_MAX > s->stream_end;
    if (full || !files_next(s->files)) {
        s->more |= full;
        files_read_end(&s->files);
        s->stream++;
    } else if (slot_wanted(s, places)) {
        slot_look(s, places);
    }
    return true;
}
