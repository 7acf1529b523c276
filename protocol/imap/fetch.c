/* FETCH: metadata straight from short views; bodies in pieces, as the client takes them (protocol/body.h), with the first
 * piece of a few messages asked for ahead. What has to be made from a body first is made on the pool, unless it is little. */
#include "protocol/body.h"
#include "protocol/imap/fetch_seen.h"
#include "protocol/imap/parse_job.h"
#include "protocol/imap/push.h"
#include "protocol/imap/resync.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/text.h"

#include <stdlib.h>

enum {
    WINDOW = SEEN_BATCH_MAX, /* messages begun; */
    WINDOW_LARGE = 4,        /* so many, when together they have */
    WINDOW_OCTETS = 256 * 1024,
    GIVEN_MAX = 32,                /* messages that are recorded together */
    SUMMARY_AHEAD_MAX = 64 * 1024, /* none is begun behind one with a longer summary */
    MAKE_ON_LOOP_MAX = 32 * 1024,  /* octets to read for a section */
    FAILING_MS = 5000, /* from the first failure on; then the bucket is no longer asked, as each read may time out */
};

struct slot {
    struct body_reader body;   /* owner: the fetch_run */
    struct imap_cursor cursor; /* at this message */
    uint32_t uid, seq;
    uint64_t size, email_id;
    bool unseen, marked; /* marked: it was made \Seen, and head says so */
    struct buf head;     /* "* n FETCH (…" up to the sections */
    struct bytes *summary;
};

struct fetch_run {
    struct imap *im;
    struct fetch *f;
    struct uid_set want;
    struct imap_cursor cursor;
    bool ended;    /* the cursor is through */
    bool any_gone; /* asked for what is expunged */
    bool unknown_cte;
    int failed; /* of a body fetch */
    int64_t failed_ms;
    bool spent;       /* too much processor time */
    const char *text; /* tagged answer when all went well */

    struct slot *slots; /* a ring, if bodies are read */
    unsigned slot_n, first, n;
    uint64_t octets; /* of their messages */
    bool emitting;   /* the first slot's message, its item `item` */
    size_t item;
    bool spaced; /* something is there already: a space comes before the next item */
    struct section section;
    struct backend_compute compute; /* makes it */
    struct backend_parse parse;     /* or this does */
    bool making, parsed, started, in_literal;
    int unreadable;      /* why the section cannot be sent now */
    struct bytes *marks; /* of the long part of this message that was decoded last */
    uint64_t marks_at;   /* where that begins */

    enum access_act reveals;
    unsigned given_n;
    struct given_message given[GIVEN_MAX];

    struct fetch_seen seen;
    bool gathering; /* waits for the first piece of every markable slot's body */
    void *before;   /* data and cleanup of the command that FETCH answers for */
    void (*before_cleanup)(struct imap *im);
};

static void pump(struct imap *im);

static void run_cleanup(struct imap *im)
{
    struct fetch_run *r = im->data;
    for (unsigned i = 0; i < r->slot_n; i++) {
        body_reader_close(&r->slots[i].body);
        bytes_unref(&r->slots[i].summary);
        buf_close(&r->slots[i].head);
    }
    mem_free(r->slots);
    section_close(&r->section);
    imap_parse_close(&r->parse);
    bytes_unref(&r->marks);
    uid_set_close(&r->want);
    fetch_seen_close(&r->seen, im);
    im->data = r->before;
    if (r->before_cleanup != NULL)
        r->before_cleanup(im);
}

static struct fetch_run *run_new(struct imap *im, struct fetch *f, const char *text)
{
    struct fetch_run *r = arena_alloc(&im->arena, sizeof *r);
    r->im = im;
    r->f = f;
    r->text = text;
    r->before = im->data;
    r->before_cleanup = im->cleanup;
    im->data = r;
    im->cleanup = run_cleanup;
    return r;
}

/* ---- the access record ---- */

static enum access_act item_reveals(const struct fetch_item *item)
{
    if (item->kind < FETCH_ENVELOPE || item->kind == FETCH_BINARY_SIZE)
        return ACT_NONE;
    if (item->kind == FETCH_PREVIEW)
        return ACT_PREVIEW;
    bool is_body = item->path_n > 0 || item->section == SECTION_ALL || item->section == SECTION_TEXT;
    return item->kind >= FETCH_SECTION && is_body && item->section != SECTION_MIME ? ACT_CONTENT : ACT_HEADERS;
}

static void given_record(struct fetch_run *r)
{
    if (r->given_n > 0)
        r->im->s.backend->mailbox->given(&r->im->s, r->reveals, r->im->box->id, r->given, r->given_n);
    r->given_n = 0;
}

static void given_add(struct fetch_run *r, uint32_t uid, uint64_t content)
{
    if (r->reveals == ACT_NONE)
        return;
    r->given[r->given_n++] = (struct given_message){content, uid};
    if (r->given_n == GIVEN_MAX)
        given_record(r);
}

/* ---- one message ---- */

static struct slice summary_of(struct fetch_run *r, struct backend_view *v, const struct message_info *m, bool *ok_r)
{
    struct slice summary = {NULL, 0};
    *ok_r = !r->f->need_summary || v->ops->summary(v, m->email_id, &summary) == 0;
    CRASH_MESSAGE(.content = m->email_id);
    return summary.n && crash_is_blocked(CRASH_STRUCTURE) ? mime_summary_guarded(&r->im->arena, summary, m->size)
                                                          : summary;
}

/* The mailbox's record, for its keywords; the client hears of new ones before it meets them. */
static void box_read(struct fetch_run *r, struct backend_view *v, struct mailbox_info *info)
{
    v->threads = r->f->need_thread;
    if (v->ops->mailbox_get(v, r->im->box->id, info) != 0)
        r->ended = r->any_gone = true;
    else
        imap_keywords_tell(r->im, info);
}

/* Looks at the next message. Is it to be answered for? Not those that are unchanged or expunged. */
static bool next_message(struct fetch_run *r, struct backend_view *v, struct message_info *m, struct slice *summary_r)
{
    r->ended |= !imap_cursor_next(&r->cursor);
    if (r->ended)
        return false;
    bool ok = v->ops->message_get(v, r->im->box->id, r->cursor.uid, m) == 0;
    if (ok && r->f->changed_only && m->modseq <= r->f->changed_since)
        return false;
    if (ok)
        *summary_r = summary_of(r, v, m, &ok);
    r->any_gone |= !ok;
    return ok;
}

/* ---- without bodies ---- */

struct production {
    struct fetch_run *r;
    struct backend_view *v;
    struct mailbox_info box;
    bool stopped;
};

/* Of a range that is known and wanted as a whole; the view may lack some. */
static bool produce_one(void *arg, const struct message_info *m)
{
    struct production *p = arg;
    struct fetch_run *r = p->r;
    bool wanted = !r->f->changed_only || m->modseq > r->f->changed_since, ok = true;
    struct slice summary = wanted ? summary_of(r, p->v, m, &ok) : slice_make(NULL, 0);
    r->any_gone |= !ok || m->uid != r->cursor.uid + 1;
    r->cursor.uid = m->uid - 1;
    ENSURE(imap_cursor_next(&r->cursor));
    if (wanted && ok) {
        CRASH_MESSAGE(.content = m->email_id);
        fetch_plain_write(r->im, r->f, r->cursor.seq, &p->box, m, summary, &r->im->s.out);
        buf_append_str(&r->im->s.out, ")\r\n");
        given_add(r, m->uid, m->email_id);
    }
    p->stopped = imap_must_pause(r->im);
    return !p->stopped;
}

static void produce_range(struct production *p)
{
    struct fetch_run *r = p->r;
    struct imap_cursor *c = &r->cursor;
    uint32_t first = c->uid--, wanted = c->want->ranges[c->j].last, known = c->map->ranges[c->i].last;
    uint32_t last = wanted < known ? wanted : known;
    p->v->ops->message_each(p->v, r->im->box->id, first, last, produce_one, p);
    if (p->stopped || c->uid == last)
        return;
    r->any_gone = true;
    c->uid = last;
    p->stopped = imap_must_pause(r->im);
}

static void produce(struct fetch_run *r)
{
    struct production p = {.r = r, .v = imap_view(r->im)};
    box_read(r, p.v, &p.box);
    while (!r->ended && !p.stopped) {
        r->ended = !imap_cursor_next(&r->cursor);
        if (!r->ended)
            produce_range(&p);
    }
    p.v->ops->close(p.v);
}

/* ---- with bodies ---- */

static void body_ready(struct body_reader *body)
{
    struct fetch_run *r = body->owner;
    if (r->gathering || body == &r->slots[r->first].body)
        imap_pause(r->im, pump);
}

static const struct fetch_item *section_item(const struct fetch *f, size_t from)
{
    while (from < f->n && f->items[from].kind < FETCH_SECTION)
        from++;
    return from < f->n ? &f->items[from] : NULL;
}

static int64_t now_ms(const struct fetch_run *r)
{
    return r->im->s.host->now_ms(r->im->s.host);
}

static void fail(struct fetch_run *r, int status)
{
    if (r->failed == 0)
        r->failed_ms = now_ms(r);
    r->failed = status;
}

static size_t slot_upcoming(void *arg, struct body_hash next_r[READ_HINT_MAX])
{
    const struct slot *s = arg;
    const struct fetch_run *r = s->body.owner;
    struct imap_cursor cursor = s->cursor;
    struct message_info m;
    size_t n = 0;
    if (r->failed != 0)
        return 0;
    struct backend_view *v = imap_view(r->im);
    for (unsigned i = 0; i < READ_HINT_MAX && imap_cursor_next(&cursor); i++)
        if (v->ops->message_get(v, s->body.hint.mailbox, cursor.uid, &m) == 0 &&
            (!r->f->changed_only || m.modseq > r->f->changed_since))
            next_r[n++] = m.hash;
    v->ops->close(v);
    return n;
}

/* All items count, because they share the pieces that are read. */
static bool slot_needs_field(void *arg, struct slice name)
{
    const struct slot *s = arg;
    const struct fetch_run *r = s->body.owner;
    for (const struct fetch_item *item = r->f->items; item < r->f->items + r->f->n; item++) {
        if (item->kind < FETCH_SECTION)
            continue;
        if (item->field_n == 0)
            return true;
        bool is_listed = bsearch(&name, item->fields, item->field_n, sizeof name, header_name_cmp) != NULL;
        if (is_listed == (item->section == SECTION_FIELDS))
            return true;
    }
    return false;
}

/* Is it made in the parser process? Then it must not even be opened here. */
static bool is_delegated(const struct fetch_run *r, const struct fetch_item *item)
{
    return imap_is_push(r->im) && r->im->s.backend->mailbox->parse != NULL &&
           (item->kind != FETCH_SECTION || item->field_n > 0);
}

/* Asks for what the first section begins with. */
static void slot_ask(struct fetch_run *r, struct slot *s)
{
    AUTO(section) first = {};
    uint64_t at, end;
    if (is_delegated(r, section_item(r->f, 0)))
        return;
    section_open(&first, section_item(r->f, 0), bytes_slice(s->summary), s->size);
    section_range(&first, &at, &end);
    if (at < end)
        (void)body_reader_at(&s->body, at, end);
}

static void slot_start(struct fetch_run *r, const struct mailbox_info *box, const struct message_info *m,
                       struct slice summary)
{
    CRASH_MESSAGE(.content = m->email_id);
    struct slot *s = &r->slots[(r->first + r->n++) % r->slot_n];
    *s = (struct slot){.cursor = r->cursor,
                       .uid = m->uid,
                       .seq = r->cursor.seq,
                       .size = m->size,
                       .email_id = m->email_id,
                       .unseen = !(m->flags & FLAG_SEEN)};
    fetch_plain_write(r->im, r->f, r->cursor.seq, box, m, summary, &s->head);
    r->octets += s->size;
    s->summary = bytes_copy(summary);
    body_reader_open(&s->body, &r->im->s, &m->hash, body_ready, r);
    s->body.no_bucket = r->failed != 0 && now_ms(r) - r->failed_ms > FAILING_MS;
    s->body.hint = (struct read_hint){slot_upcoming, slot_needs_field, s, r->im->box->id, m->uid};
    slot_ask(r, s);
}

static bool window_wants(const struct fetch_run *r)
{
    return !r->ended && r->n < r->slot_n && (r->n < WINDOW_LARGE || r->octets < WINDOW_OCTETS) &&
           (r->n == 0 || r->slots[(r->first + r->n - 1) % r->slot_n].summary->n <= SUMMARY_AHEAD_MAX);
}

static void window_fill(struct fetch_run *r)
{
    struct mailbox_info box;
    struct message_info m;
    struct slice summary;
    if (r->n >= WINDOW_LARGE || !window_wants(r)) /* many small ones in one view */
        return;
    struct backend_view *v = imap_view(r->im);
    box_read(r, v, &box);
    do
        if (next_message(r, v, &m, &summary))
            slot_start(r, &box, &m, summary);
    while (window_wants(r) && !session_turn_over(&r->im->s));
    v->ops->close(v);
}

static void slot_end(struct fetch_run *r)
{
    struct slot *s = &r->slots[r->first];
    section_close(&r->section);
    bytes_unref(&r->marks);
    body_reader_close(&s->body);
    bytes_unref(&s->summary);
    buf_close(&s->head);
    r->first = (r->first + 1) % r->slot_n;
    r->n--;
    r->octets -= s->size;
    r->emitting = r->im->amid = false;
}

static void emit_begin(struct fetch_run *r)
{
    struct slot *s = &r->slots[r->first];
    if (s->body.status == ERR_NOTFOUND)
        r->any_gone = true;
    else if (s->body.status != 0)
        fail(r, s->body.status);
    if (s->body.status != 0 || (r->spent && !s->marked)) {
        slot_end(r);
        return;
    }
    buf_append_slice(&r->im->s.out, buf_slice(&s->head));
    given_add(r, s->uid, s->email_id);
    r->emitting = r->im->amid = true;
    r->item = 0;
    r->spaced = buf_slice(&s->head).p[buf_len(&s->head) - 1] != '(';
}

static void emit_end(struct fetch_run *r)
{
    struct slot *s = &r->slots[r->first];
    buf_append_str(&r->im->s.out, ")\r\n");
    if (s->marked)
        fetch_seen_reported(&r->seen, r->im, s->uid);
    slot_end(r);
}

/* How many slots one write marks: the first, and more while all of them together are small. They are marked before they are
 * sent, so this bounds what a broken connection leaves marked but never received. */
static unsigned window_markable(const struct fetch_run *r)
{
    uint64_t octets = r->slots[r->first].size;
    unsigned n = 1;
    for (; n < r->n; n++) {
        octets += r->slots[(r->first + n) % r->slot_n].size;
        if (octets > WINDOW_OCTETS)
            break;
    }
    return n;
}

/* The markable messages are marked: their responses get the flags as they are now. */
static void window_marked(struct imap *im)
{
    struct fetch_run *r = im->data;
    struct mailbox_info box;
    struct message_info m;
    struct backend_view *v = imap_view(im);
    v->threads = r->f->need_thread;
    bool readable = !r->seen.failed && v->ops->mailbox_get(v, im->box->id, &box) == 0;
    if (readable)
        imap_keywords_tell(im, &box);
    for (unsigned i = 0, n = window_markable(r); i < n; i++) {
        struct slot *s = &r->slots[(r->first + i) % r->slot_n];
        s->unseen = false;
        if (!readable || !uid_set_has(&r->seen.uids, s->uid) || v->ops->message_get(v, box.id, s->uid, &m) != 0)
            continue;
        s->marked = true;
        buf_clear(&s->head);
        fetch_plain_write(im, r->seen.items, s->seq, &box, &m, bytes_slice(s->summary), &s->head);
    }
    v->ops->close(v);
    uid_set_close(&r->seen.uids);
    imap_pause(im, pump);
}

/* Marks the markable unseen messages with one write, except those whose bodies cannot be read. Then pump is called. */
static void window_mark(struct fetch_run *r)
{
    unsigned n = window_markable(r);
    r->gathering = false;
    for (unsigned i = 0; i < n; i++) {
        const struct slot *s = &r->slots[(r->first + i) % r->slot_n];
        r->gathering |= s->body.wanted && s->body.asking;
    }
    if (r->gathering)
        return;
    for (unsigned i = 0; i < n; i++) {
        const struct slot *s = &r->slots[(r->first + i) % r->slot_n];
        if (s->unseen && s->body.status == 0)
            uid_set_add(&r->seen.uids, s->uid, s->uid);
    }
    fetch_seen_write(&r->seen, r->im, r->f, window_marked);
}

/* ---- one section of the first slot's message ---- */

/* Was this part counted already: for the item before, or for anybody a short while ago? */
static void marks_find(struct fetch_run *r)
{
    struct backend *b = r->im->s.backend;
    uint64_t at = r->section.at;
    if (r->marks == NULL || r->marks_at != at) {
        bytes_unref(&r->marks);
        r->marks = b->mailbox->recall(b, &r->slots[r->first].body.hash, at);
        r->marks_at = at;
    }
    if (r->marks != NULL)
        section_counted(&r->section, bytes_ref(r->marks));
}

static void marks_keep(struct fetch_run *r)
{
    struct backend *b = r->im->s.backend;
    if (r->section.item->kind == FETCH_SECTION || r->section.marks == NULL || r->section.marks == r->marks)
        return;
    bytes_unref(&r->marks);
    r->marks = bytes_ref(r->section.marks);
    b->mailbox->remember(b, &r->slots[r->first].body.hash, r->marks_at, r->marks);
}

static bool section_work(void *arg)
{
    return section_step(arg);
}

static void section_made(struct backend_op *op)
{
    struct fetch_run *r = op->owner;
    struct imap *im = r->im;
    if (!session_op_end(&im->s))
        return;
    r->making = false;
    r->unreadable = op->status;
    imap_pause(im, pump);
}

static void section_compute(struct fetch_run *r)
{
    struct imap *im = r->im;
    r->making = true;
    r->compute =
        (struct backend_compute){.op = {.done = section_made, .owner = r}, .work = section_work, .arg = &r->section};
    session_op_begin(&im->s, &r->compute.op);
    im->s.backend->mailbox->compute(im->s.backend, &r->compute);
}

/* False: the parser process has not made it. A message that it refuses has an empty preview, and no other such item. */
static bool section_adopt(struct fetch_run *r, const struct fetch_item *item)
{
    int status = r->parse.op.status;
    if (status != ERR_DENIED && (status != 0 || buf_len(&r->parse.result) == 0))
        return false;
    section_close(&r->section);
    r->section = (struct section){.item = item, .made = true};
    if (status == 0)
        r->section.here = slice_from(buf_slice(&r->parse.result), 1);
    else if (item->kind != FETCH_PREVIEW)
        r->section.status = ERR_UNAVAILABLE;
    return true;
}

/* False: pump is called when the parser process has answered. */
static bool section_begin(struct fetch_run *r, const struct fetch_item *item)
{
    struct slot *s = &r->slots[r->first];
    if (!r->parsed && is_delegated(r, item)) {
        r->making = r->parsed = true;
        r->parse.op = (struct backend_op){.done = section_made, .owner = r};
        r->parse.hash = s->body.hash;
        r->parse.size = s->size;
        imap_parse_section(r->im, &r->parse, item, bytes_slice(s->summary));
        return false;
    }
    if (!r->parsed || !section_adopt(r, item))
        section_open(&r->section, item, bytes_slice(s->summary), s->size);
    r->started = r->parsed = false;
    r->unreadable = r->section.status == ERR_UNAVAILABLE ? ERR_UNAVAILABLE : 0;
    if (r->section.twice)
        marks_find(r);
    return true;
}

/* Goes on making the section. False: pump is called when there are octets to make it of, or when it is further. */
static bool section_make(struct fetch_run *r)
{
    struct section *s = &r->section;
    struct body_reader *body = &r->slots[r->first].body;
    while (s->work != SECTION_READY && s->status == 0 && r->unreadable == 0) {
        if (s->n > 0 && s->left.n == 0) {
            struct slice octets = body_reader_at(body, s->at, s->at + s->n);
            if (octets.n == 0 && body->status == 0)
                return false;
            if (octets.n == 0)
                r->unreadable = body->status;
            else
                section_take(s, octets);
        }
        if (s->left.n > MAKE_ON_LOOP_MAX) {
            section_compute(r);
            return false;
        }
        while (section_step(s))
            ;
    }
    return true;
}

/* A literal is announced only when its first octets are here. False: pump is called when they are. */
static bool section_await(struct fetch_run *r)
{
    struct section *s = &r->section;
    struct body_reader *body = &r->slots[r->first].body;
    if (s->status != 0 || r->unreadable != 0)
        return true;
    if (!r->started) {
        marks_keep(r);
        section_start(s);
        r->started = true;
    }
    bool reads = s->owed > 0 && s->item->kind != FETCH_BINARY_SIZE && (s->twice || !s->made);
    if (!reads || body_reader_at(body, s->at, s->until).n > 0)
        return true;
    r->unreadable = body->status;
    return body->status != 0;
}

/* The item is left out: a client would cache NIL as the content. A response needs at least one item. */
static void section_omit(struct fetch_run *r)
{
    fail(r, r->unreadable);
    r->section.owed = 0;
    if (!r->spaced)
        buf_printf(&r->im->s.out, "UID %u", r->slots[r->first].uid);
    r->spaced = true;
}

/* The item's name and the start of its literal; what follows is what the section owes. */
static void section_write(struct fetch_run *r, const struct fetch_item *item)
{
    struct buf *out = &r->im->s.out;
    int status = r->section.status;
    if (r->spaced)
        buf_append_byte(out, ' ');
    r->spaced = true;
    buf_append_slice(out, item->name);
    r->unknown_cte |= status == ERR_INVALID;
    unsigned long long n = r->section.owed;
    if (status != 0) {
        buf_append_str(out, item->kind == FETCH_BINARY_SIZE ? " 0" : " NIL");
    } else if (item->kind == FETCH_BINARY_SIZE) {
        buf_printf(out, " %llu", n);
        r->section.owed = 0;
    } else {
        buf_append_str(out, section_wants_literal8(&r->section, &r->slots[r->first].body) ? " ~{" : " {");
        buf_append_u64(out, n);
        buf_append_str(out, "}\r\n");
    }
}

/* A portion of the literal. False: it is not here yet. */
static bool portion_write(struct fetch_run *r)
{
    struct imap *im = r->im;
    struct body_reader *body = &r->slots[r->first].body;
    struct slice portion;
    if (!section_give(&r->section, body, SESSION_OUT_HIGH - buf_len(&im->s.out), &portion)) {
        im->s.closing |= body->status != 0; /* the client counts on octets that nobody has */
        return false;
    }
    if (r->f->items[r->item - 1].kind == FETCH_SECTION)
        imap_write_octets(&im->s.out, portion);
    else
        buf_append_slice(&im->s.out, portion);
    r->in_literal = r->section.owed > 0;
    return true;
}

/* Goes on with the first slot's message: a portion, or the next item. False: a section is being made, or read. */
static bool emit(struct fetch_run *r)
{
    CRASH_MESSAGE(.content = r->slots[r->first].email_id);
    if (r->in_literal)
        return portion_write(r);
    const struct fetch_item *item = section_item(r->f, r->item);
    if (item == NULL) {
        if (!body_reader_rests(&r->slots[r->first].body)) /* not all needs what is read ahead for it: a preview */
            return false;
        emit_end(r);
        return true;
    }
    if (r->making)
        return false;
    if ((r->section.item != item && !section_begin(r, item)) || !section_make(r) || !section_await(r))
        return false;
    if (r->unreadable != 0)
        section_omit(r);
    else
        section_write(r, item);
    r->in_literal = r->section.owed > 0;
    r->item = (size_t)(item - r->f->items) + 1;
    return true;
}

/* ---- the whole ---- */

static void answer(struct imap *im)
{
    struct fetch_run *r = im->data;
    if (r->spent)
        imap_finish_spent(im);
    else if (r->failed != 0)
        imap_finish(im, "NO [UNAVAILABLE] Some messages are temporarily unavailable, try again later");
    else if (r->unknown_cte)
        imap_finish(im, "NO [UNKNOWN-CTE] Unknown transfer encoding");
    else if (r->any_gone && !imap_uid_command(im))
        imap_finish(im, "NO [EXPUNGEISSUED] Some of the requested messages have been expunged");
    else
        imap_finish(im, "%s", r->text);
}

enum next { NEXT_STEP, NEXT_WAIT, NEXT_END };

static enum next step(struct fetch_run *r)
{
    if (r->seen.writing)
        return NEXT_WAIT;
    if (r->emitting)
        return emit(r) ? NEXT_STEP : NEXT_WAIT;
    /* STORE answers for flags this way: it took effect, and says so. */
    if (!r->ended && imap_is_spent(r->im) && r->im->command->run == imap_fetch_run)
        r->ended = r->spent = true;
    if (!r->f->need_body && !r->ended)
        produce(r);
    else if (r->f->need_body)
        window_fill(r);
    if (r->n == 0)
        return r->ended ? NEXT_END : NEXT_STEP;
    const struct slot *s = &r->slots[r->first];
    if (s->body.wanted && s->body.asking)
        return NEXT_WAIT;
    if (s->unseen && s->body.status == 0 && !r->spent && fetch_seen_applies(&r->seen, r->im, r->f)) {
        window_mark(r);
        return NEXT_WAIT;
    }
    r->gathering = false;
    emit_begin(r);
    return NEXT_STEP;
}

static void pump(struct imap *im)
{
    struct fetch_run *r = im->data;
    enum next next;
    do
        next = step(r);
    while (next == NEXT_STEP && !imap_must_pause(im));
    given_record(r);
    if (next == NEXT_END)
        answer(im);
    else if (next == NEXT_STEP)
        imap_pause(im, pump);
    else
        imap_wake(im); /* what is there goes out; a completion calls */
}

static void run_start(struct fetch_run *r)
{
    for (size_t i = 0; i < r->f->n && r->im->s.backend->mailbox->given; i++)
        if (item_reveals(&r->f->items[i]) > r->reveals)
            r->reveals = item_reveals(&r->f->items[i]);
    if (r->f->need_body) {
        uint64_t n = uid_set_count(&r->want) + 1; /* the end is met in the same view */
        r->slot_n = n < WINDOW ? (unsigned)n : WINDOW;
        r->slots = mem_zalloc(r->slot_n * sizeof *r->slots);
    }
    imap_cursor_init(&r->cursor, &r->im->box->uids, &r->want);
    pump(r->im);
}

static void vanished_go_on(struct imap *im)
{
    if (imap_vanished_tell(im))
        run_start(im->data);
    else
        imap_pause(im, vanished_go_on);
}

void imap_fetch_run(struct imap *im)
{
    struct fetch *f = im->data;
    if (f->changed_only && imap_refuse_later(im, 0, f->changed_since))
        return;
    struct fetch_run *r = run_new(im, f, "OK FETCH completed");
    if (!imap_resolve(im, &f->set, &r->want))
        return;
    if (f->partial.first != 0) {
        struct uid_set all = r->want;
        r->want = (struct uid_set){0};
        imap_partial_cut(&f->partial, &all, &r->want);
        uid_set_close(&all);
    }
    if (f->changed_only && imap_uid_command(im)) /* others have to tell of what is expunged */
        imap_changed_keep(im, &r->want, f->changed_since);
    if (f->vanished)
        imap_vanished_find(im, &f->set, f->changed_since);
    vanished_go_on(im);
}

void imap_fetch_start(struct imap *im, const struct uid_set *uids, struct slice atts)
{
    struct fetch *f = arena_alloc(&im->arena, sizeof *f);
    struct imap_args a = {.in = atts, .arena = &im->arena};
    if (!fetch_atts_take(im, &a, f)) {
        imap_end(im, "");
        return;
    }
    struct fetch_run *r = run_new(im, f, "");
    uid_set_copy(&r->want, uids);
    run_start(r);
}

void imap_fetch_flags_start(struct imap *im, const struct uid_set *uids, bool silent, const char *text)
{
    if (silent && !im->condstore) {
        imap_finish(im, "%s", text);
        return;
    }
    struct fetch *f = arena_alloc(&im->arena, sizeof *f);
    if ((imap_uid_command(im) || im->condstore) && !im->uidonly)
        fetch_item_add(f, FETCH_UID);
    if (!silent)
        fetch_item_add(f, FETCH_FLAGS);
    if (im->condstore)
        fetch_item_add(f, FETCH_MODSEQ);
    struct fetch_run *r = run_new(im, f, text);
    uid_set_copy(&r->want, uids);
    run_start(r);
}
