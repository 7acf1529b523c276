/* JMAP's state strings and /changes (RFC 8620 5.2). Any thread, in a view.
 *
 * A state is a position in the account's change log, and a checksum of what makes that position meaningful: the account, the viewer,
 * the type, the last restore or forced recovery, and a sharee's rights in the mailboxes that existed at the position. A sharee's
 * position is the last change in a mailbox that the sharee sees, so it does not move with the others. */
#include "store/views/address.h"
#include "store/views/email.h"
#include "store/views/names.h"

#include <stdio.h>
#include <stdlib.h>

struct position {
    uint64_t modseq;
    uint64_t number; /* the last log row of that command that is included; 0: all are */
};

struct visible {
    uint64_t id, created, changed, seen_since;
    uint32_t rights;
};

/* What one viewer sees of one type. */
struct scope {
    struct store_view *v;
    uint64_t account;
    enum email_type type;
    bool sharee;
    struct head_record head;
    uint64_t now;              /* MODSEQ of the present state */
    struct visible *mailboxes; /* by id; for the owner only after mailboxes_load */
    size_t mailbox_n;
};

static int visible_order(const void *x, const void *y)
{
    const struct visible *a = x, *b = y;
    return (a->id > b->id) - (a->id < b->id);
}

static void mailboxes_load(struct scope *s)
{
    struct name_walk w;
    struct name_record name;
    struct view_access access;
    size_t capacity = 16;
    if (s->mailboxes)
        return;
    s->mailboxes = mem_alloc(capacity * sizeof *s->mailboxes);
    name_walk_begin(&w, s->v, s->account, (struct name_range){0});
    while (name_walk_next(&w, &name)) {
        view_access_read(s->v, s->account, name.mailbox, &access);
        if (!name.mailbox || !(access.rights & RIGHTS_LISTING))
            continue;
        struct counts_record r = view_counts(s->v, s->account, name.mailbox);
        bool reads = access.rights & STORE_RIGHT_READ;
        if (s->mailbox_n == capacity)
            s->mailboxes = mem_realloc(s->mailboxes, (capacity *= 2) * sizeof *s->mailboxes);
        s->mailboxes[s->mailbox_n++] =
            (struct visible){.id = name.mailbox,
                             .created = r.created,
                             .changed = reads && r.changed > r.renamed ? r.changed : r.renamed,
                             .seen_since = access.own_seen ? access.since + 1 : 0,
                             .rights = access.rights};
    }
    name_walk_end(&w);
    qsort(s->mailboxes, s->mailbox_n, sizeof *s->mailboxes, visible_order);
}

static void scope_open(struct scope *s, struct store_view *v, uint64_t account, enum email_type type)
{
    *s = (struct scope){.v = v, .account = account, .type = type, .sharee = !view_owns(v, account)};
    view_head(v, account, &s->head);
    s->now = !s->sharee ? s->head.last[type] : type < EMAIL_TYPE_IDENTITY ? s->head.built : 0;
    if (!s->sharee || type >= EMAIL_TYPE_IDENTITY)
        return;
    mailboxes_load(s);
    for (size_t i = 0; i < s->mailbox_n; i++)
        if (s->now < s->mailboxes[i].changed)
            s->now = s->mailboxes[i].changed;
}

/* A deleted mailbox gives a sharee no rights: those that it had are not known any more. */
static bool scope_has(const struct scope *s, uint64_t mailbox, uint32_t rights)
{
    if (!s->sharee)
        return true;
    const struct visible *m =
        bsearch(&(struct visible){.id = mailbox}, s->mailboxes, s->mailbox_n, sizeof *m, visible_order);
    return m && m->rights & rights;
}

static bool scope_reads_any(const struct scope *s, struct slice mailboxes)
{
    for (size_t at = 0; at < mailboxes.n; at += 8)
        if (scope_has(s, get_be64(mailboxes.p + at), STORE_RIGHT_READ))
            return true;
    return false;
}

/* ---- state strings ---- */

static void state_format(const struct scope *s, struct position p, char text_r[EMAIL_STATE_SIZE])
{
    AUTO_BUF b = {};
    struct slice renewed;
    if (store_setting_get(s->v, SLICE_LITERAL(RENEWED_TIME), &renewed) == 0)
        buf_put_bytes(&b, renewed);
    if (id_has_arrived(view_reader(s->v), s->account)) /* it may have had this id elsewhere */
        buf_put_u64(&b, id_origin(view_reader(s->v), 0));
    buf_put_u64(&b, s->account);
    buf_put_u64(&b, s->sharee ? s->v->viewer : 0);
    buf_put_u8(&b, (uint8_t)s->type);
    buf_put_u64(&b, p.modseq);
    buf_put_u64(&b, p.number);
    for (size_t i = 0; s->sharee && i < s->mailbox_n; i++) {
        if (s->mailboxes[i].created > p.modseq)
            continue;
        buf_put_u64(&b, s->mailboxes[i].id);
        buf_put_u64(&b, s->mailboxes[i].seen_since);
        buf_put_u32(&b, s->mailboxes[i].rights);
    }
    snprintf(text_r, EMAIL_STATE_SIZE, "%llx-%x-%llx", (unsigned long long)p.modseq, (unsigned)p.number,
             (unsigned long long)(checksum64(buf_slice(&b)) >> 16));
}

static uint64_t hex_take(struct slice *text)
{
    uint64_t n = 0;
    size_t i = 0;
    for (; i < text->n && hex_value(text->p[i]) >= 0; i++)
        n = n << 4 | (uint64_t)hex_value(text->p[i]);
    *text = slice_from(*text, i < text->n ? i + 1 : i);
    return n;
}

/* False: the changes since then cannot be told. */
static bool state_parse(const struct scope *s, struct slice text, struct position *p)
{
    char expected[EMAIL_STATE_SIZE];
    struct slice rest = text;
    p->modseq = hex_take(&rest);
    p->number = (uint32_t)hex_take(&rest);
    state_format(s, *p, expected);
    if (!slice_eq(text, slice_str(expected)) || p->modseq > s->now)
        return false;
    uint64_t floor = !s->sharee                          ? s->head.floor[s->type]
                     : s->head.floor_any > s->head.built ? s->head.floor_any
                                                         : s->head.built;
    return p->modseq > floor || (p->number == 0 && (p->modseq == floor || p->modseq == s->now));
}

void store_email_state(struct store_view *v, uint64_t account, enum email_type type, struct email_state *state_r)
{
    struct scope s;
    scope_open(&s, v, account, type);
    state_format(&s, (struct position){s.now, 0}, state_r->text);
    state_r->guard = head_guard(&s.head, type, !s.sharee);
    mem_free(s.mailboxes);
}

/* ---- changes, merged by id ---- */

enum { BUCKETS = 256 };

struct item {
    struct email_change change;
    bool was, is;
    int64_t gained; /* of a thread: Emails that the viewer sees */
    size_t next;    /* in its bucket, from 1 */
};
struct items {
    struct item *at;
    size_t n, capacity;
    size_t bucket[BUCKETS];
    bool noted;   /* the row under way is about one of them */
    bool renamed; /* a mailbox has changed in more than its counts */
    bool is_page;
    bool returns; /* the row under way brings back an Email that this page reports as destroyed */
};

/* An Email is known by its id, because it may come back under another handle. */
static size_t *bucket_of(struct items *all, const struct email_change *c)
{
    return &all->bucket[(c->email_id[0] ? checksum64(slice_str(c->email_id)) : c->id) % BUCKETS];
}

static struct item *item_find(struct items *all, const struct email_change *c)
{
    size_t at = *bucket_of(all, c);
    while (at && (c->email_id[0] ? strcmp(all->at[at - 1].change.email_id, c->email_id) != 0
                                 : all->at[at - 1].change.id != c->id))
        at = all->at[at - 1].next;
    return at ? &all->at[at - 1] : NULL;
}

static struct item *item_note(struct items *all, const struct email_change *c, bool was, bool is)
{
    struct item *item = item_find(all, c);
    if (!item) {
        size_t *bucket = bucket_of(all, c);
        if (all->n == all->capacity)
            all->at = mem_realloc(all->at, (all->capacity *= 2) * sizeof *all->at);
        item = &all->at[all->n++];
        *item = (struct item){.change.old_thread = c->thread, .was = was, .next = *bucket};
        *bucket = all->n;
    }
    all->noted = true;
    uint64_t old_thread = item->change.old_thread;
    item->change = *c;
    item->change.old_thread = old_thread;
    item->is = is;
    return item;
}

static void counts_note(const struct scope *s, struct items *all, uint64_t mailbox)
{
    struct key k;
    struct slice value;
    if (view_get(s->v, TABLE_MAILBOX, key_u64(&k, mailbox), &value)) /* a deleted one loses its Emails afterwards */
        item_note(all, &(struct email_change){.id = mailbox}, true, true);
}

/* The mailboxes in `these` whose counts the row has changed. */
static void counts_note_each(const struct scope *s, struct items *all, const struct log_record *r, struct slice these,
                             struct slice others)
{
    for (size_t at = 0; at < these.n; at += 8) {
        uint64_t mailbox = get_be64(these.p + at);
        bool unread = s->sharee ? mailbox == r->mailbox : r->bits & LOG_UNREAD;
        if (scope_has(s, mailbox, STORE_RIGHT_READ) && (unread || !mailboxes_have(others, mailbox)))
            counts_note(s, all, mailbox);
    }
}

static void email_row_note(const struct scope *s, struct items *all, const struct log_record *r)
{
    bool was = scope_reads_any(s, r->was), is = scope_reads_any(s, r->is);
    if (s->type == EMAIL_TYPE_EMAIL && (was != is || (is && scope_has(s, r->mailbox, STORE_RIGHT_READ)))) {
        struct email_change c = {.id = r->id, .thread = r->thread};
        email_id_format(view_emailid_scope(s->v, s->account), r->id, r->digest.p, c.email_id);
        const struct item *known = all->is_page && !was ? item_find(all, &c) : NULL;
        all->returns = known && known->was;
        if (!all->returns)
            item_note(all, &c, was, is);
    } else if (s->type == EMAIL_TYPE_THREAD && was != is) {
        item_note(all, &(struct email_change){.id = r->thread}, r->bits & LOG_THREAD_WAS, r->bits & LOG_THREAD_IS)
            ->gained += is - was;
    } else if (s->type == EMAIL_TYPE_MAILBOX) {
        counts_note_each(s, all, r, r->was, r->is);
        counts_note_each(s, all, r, r->is, r->was);
    }
}

static void row_note(struct scope *s, struct items *all, uint64_t modseq, const struct log_record *r)
{
    if (r->member && (!s->sharee || r->member != s->v->viewer))
        return;
    if (r->type == EMAIL_TYPE_EMAIL) {
        email_row_note(s, all, r);
        return;
    }
    if (r->type != s->type || !scope_has(s, r->id, RIGHTS_LISTING))
        return;
    all->renamed = true;
    item_note(all, &(struct email_change){.id = r->id}, r->bits & LOG_WAS, r->bits & LOG_IS);
    if (!(r->bits & LOG_ADOPTS))
        return;
    mailboxes_load(s); /* the log does not name the children */
    for (size_t i = 0; i < s->mailbox_n; i++)
        if (s->mailboxes[i].created < modseq)
            counts_note(s, all, s->mailboxes[i].id);
}

/* Moves *p over the rows that it takes. Returns whether any are left. */
static bool log_read(struct scope *s, struct items *all, size_t max, struct position *p)
{
    struct key k, from;
    struct slice key, value, prefix = key_email(&k, s->account, ROW_LOG, NULL, 0);
    struct log_record r;
    bool more = false;
    struct table_cursor *c = view_cursor(s->v, TABLE_EMAIL);
    for (bool has =
             cursor_seek(c, KEY_EMAIL(&from, s->account, ROW_LOG, p->modseq + !p->number, p->number + 1), &key, &value);
         has && !more && view_goes_on(s->v, 1) && key_starts(key, prefix) && key_email_number(key, 0) <= s->now &&
         view_whole(s->v, TABLE_EMAIL, record_log_read(value, &r));
         has = cursor_next(c, &key, &value)) {
        size_t before = all->n;
        all->noted = false;
        row_note(s, all, key_email_number(key, 0), &r);
        more = all->n > max || all->returns;
        if (more)
            all->n = before;
        else if (all->noted)
            *p = (struct position){key_email_number(key, 0), key_email_number(key, 1)};
    }
    view_cursor_close(c);
    return more;
}

/* The log tells when a thread began and ended for the owner. For a sharee, that follows from the Emails that it has now, and from
 * the changes after the position `end`. False: those are too many. */
static bool threads_settle(struct scope *s, struct items *all, struct position end)
{
    struct items later = {.at = mem_alloc(sizeof *later.at), .capacity = 1};
    bool is_known = !log_read(s, &later, EMAIL_CHANGES_MAX, &end);
    for (struct item *thread = all->at; is_known && thread < all->at + all->n; thread++) {
        AUTO_ARENA a = {};
        struct email_entry *entries;
        const struct item *since = item_find(&later, &thread->change);
        int64_t n = (int64_t)store_thread_get(s->v, &a, s->account, thread->change.id, &entries);
        n -= since ? since->gained : 0;
        thread->was = n > thread->gained;
        thread->is = n > 0;
    }
    mem_free(later.at);
    return is_known;
}

static void changes_tell(const struct scope *s, struct items *all, struct arena *a, struct email_changes *r)
{
    r->at = arena_alloc(a, (all->n + 1) * sizeof *r->at);
    r->only_counts = s->type == EMAIL_TYPE_MAILBOX && !all->renamed;
    for (size_t i = 0; i < all->n; i++) {
        struct item *item = &all->at[i];
        item->change.kind = !item->was ? EMAIL_CREATED : item->is ? EMAIL_UPDATED : EMAIL_DESTROYED;
        if (item->was || item->is)
            r->at[r->n++] = item->change;
    }
}

static int changes_read(struct store_view *v, struct arena *a, uint64_t account, enum email_type type,
                        struct slice since, size_t max, bool is_page, struct email_changes *r)
{
    struct scope s;
    struct items all = {.at = mem_alloc(sizeof *all.at), .capacity = 1, .is_page = is_page};
    struct position p;
    *r = (struct email_changes){0};
    scope_open(&s, v, account, type);
    bool known = state_parse(&s, since, &p);
    r->more = known && log_read(&s, &all, max && max < EMAIL_CHANGES_MAX ? max : EMAIL_CHANGES_MAX, &p);
    known = known && (!r->more || all.n > 0); /* else a single change is about more than max mailboxes */
    if (!r->more)
        p = (struct position){s.now, 0};
    if (known && s.sharee && type == EMAIL_TYPE_THREAD)
        known = threads_settle(&s, &all, p);
    if (known) {
        changes_tell(&s, &all, a, r);
        state_format(&s, p, r->state);
    }
    mem_free(all.at);
    mem_free(s.mailboxes);
    return known ? 0 : ERR_STALE;
}

int store_email_changes(struct store_view *v, struct arena *a, uint64_t account, enum email_type type,
                        struct slice since, size_t max, struct email_changes *r)
{
    return changes_read(v, a, account, type, since, max, false, r);
}

int store_email_changes_page(struct store_view *v, struct arena *a, uint64_t account, enum email_type type,
                             struct slice since, size_t max, struct email_changes *r)
{
    return changes_read(v, a, account, type, since, max, true, r);
}
