/* The sending side of a mirror (store/mirror.h). One thread at a time.
 *
 * A round begins with an empty page, which fences off delayed pages and raises the target's MODSEQ. It then alternates between an
 * offer of many ranges, and the pages for those that differ. */
#include "store/apply/tracker.h"
#include "store/mirror/internal.h"
#include "store/modseq.h"
#include "store/tables/global_id_schema.h"

#include <search.h>
#include <stdlib.h>

enum { CHANGES_MAX = 1 << 16 }; /* ranges of one section; with more it is compared in full */

/* What is known about the target's copy of a section that reports its changes. */
struct watermark {
    uint64_t key[3];
    uint64_t since;   /* it has all changes up to this MODSEQ; 0: unknown */
    uint64_t visited; /* the MODSEQ at the start of the last visit, which had the following results */
    bool summary_differs, range_differs, is_unsettled;
    uint64_t copy;  /* the target's id of the mailbox or account; 0: it had none */
    uint64_t round; /* in which it said so */
};

struct mirror_changes {
    struct arena arena;
    struct bounds *at;
    size_t n, next;
};

struct offered {
    struct range range;
    struct watermark *mark; /* may be NULL */
    uint64_t account;       /* local */
    size_t bodies;
    bool is_wanted;
};

struct mirror_source {
    struct mirror_options o;
    struct mirror_place place;
    struct mirror_progress progress;
    void *watermarks; /* a tree of tsearch */
    enum mirror_step step;
    uint64_t round;
    uint64_t all_users_round; /* in which the sections by user are compared in full */
    struct mirror_dirty dirty;
    struct mirror_walk walk;
    struct offered visit;       /* the section under way */
    struct mirror_changes todo; /* and its ranges that are yet to be offered */
    struct arena keys, scratch; /* of an offer; of a range */
    struct offered offer[OFFER_RANGES];
    size_t offer_n, offer_next;
    struct watermark *page[PAGE_RANGES];
    size_t page_n;
    char *domain;
};

struct mirror_source *mirror_source_new(const struct mirror_options *o)
{
    struct mirror_source *m = mem_zalloc(sizeof *m);
    m->o = *o;
    m->o.items = o->items && o->items < MIRROR_PAGE_ITEMS ? o->items : MIRROR_PAGE_ITEMS;
    m->domain = mem_strndup(o->domain);
    m->place.domain = slice_str(m->domain);
    m->todo.at = mem_alloc(CHANGES_MAX * sizeof *m->todo.at);
    m->step = MIRROR_ROUND_END;
    m->dirty.store = o->store;
    if (o->store)
        tracker_hold(o->store->tracker);
    return m;
}

void mirror_source_free(struct mirror_source **m)
{
    if (!*m)
        return;
    if ((*m)->o.store)
        tracker_release((*m)->o.store->tracker);
    mirror_dirty_close(&(*m)->dirty);
    tdestroy((*m)->watermarks, mem_free);
    arena_close(&(*m)->todo.arena);
    arena_close(&(*m)->keys);
    arena_close(&(*m)->scratch);
    mem_free((*m)->todo.at);
    mem_free((*m)->domain);
    mem_free(PTR_TAKE(*m));
}

void mirror_source_review(struct mirror_source *m)
{
    mirror_dirty_add_all(&m->dirty);
}

struct mirror_progress mirror_source_progress(const struct mirror_source *m)
{
    return m->progress;
}

/* ---- which ranges of a section to offer ---- */

static int watermark_order(const void *a, const void *b)
{
    return memcmp(a, b, sizeof((struct watermark *)NULL)->key);
}

static struct watermark *watermark_visit(struct mirror_source *m)
{
    const struct watermark first = {.key = {(uintptr_t)m->place.section, m->place.account, m->place.mailbox}};
    struct watermark **node = tsearch(&first, &m->watermarks, watermark_order);
    if (!node)
        mem_lacking(0);
    if (*node == &first)
        *node = memcpy(mem_alloc(sizeof first), &first, sizeof first);
    struct watermark *w = *node;
    if (w->since && w->summary_differs && !w->range_differs)
        w->since = 0;
    else if (!w->is_unsettled)
        w->since = w->visited;
    w->visited = m->place.modseq;
    w->summary_differs = w->range_differs = w->is_unsettled = false;
    return w;
}

bool mirror_changed(struct mirror_changes *c, struct slice first, struct slice last)
{
    if (c->n == CHANGES_MAX) {
        c->at[0] = (struct bounds){0};
        return false;
    }
    struct slice end = last.n ? slice_make(arena_str(&c->arena, last), last.n + 1) : last;
    c->at[c->n++] = (struct bounds){arena_copy(&c->arena, first), end};
    return true;
}

static int bounds_order(const void *a, const void *b)
{
    return slice_cmp(((const struct bounds *)a)->from, ((const struct bounds *)b)->from);
}

static void changes_merge(struct mirror_changes *c)
{
    size_t n = 0;
    qsort(c->at, c->n, sizeof *c->at, bounds_order);
    for (const struct bounds *b = c->at; b < c->at + c->n; b++) {
        struct slice *end = n ? &c->at[n - 1].end : NULL;
        if (!end || (end->n && slice_cmp(*end, b->from) < 0))
            c->at[n++] = *b;
        else if (end->n && (!b->end.n || slice_cmp(*end, b->end) < 0))
            *end = b->end;
    }
    c->n = n;
}

static void dirty_users_report(struct mirror_source *m)
{
    struct account_record a;
    for (size_t i = 0; mirror_dirty_at(&m->dirty, i); i++) {
        if (!mirror_account_read(&m->place, mirror_dirty_at(&m->dirty, i), &a, NULL))
            continue;
        const struct slice local = slice_first(a.address, a.address.n - m->place.domain.n - 1);
        if (!mirror_changed(&m->todo, local, slice_make(arena_str(&m->todo.arena, local), local.n + 1)))
            return;
    }
}

/* ---- offers ---- */

/* The round has not shown the copy to be equal, and the next one must look here again. */
static void revisit(struct mirror_source *m, const struct offered *o)
{
    m->progress.differences++;
    mirror_dirty_add(&m->dirty, o->account);
    if (o->range.section->is_by_user)
        m->all_users_round = m->round + 1;
}

static struct offered *offer_add(struct mirror_source *m, struct bounds keys, size_t n, struct sum128 digest,
                                 struct buf *out)
{
    struct offered *o = &m->offer[m->offer_n++];
    *o = m->visit;
    o->range.keys = (struct bounds){arena_copy(&m->keys, keys.from), arena_copy(&m->keys, keys.end)};
    o->range.items.n = n;
    o->range.digest = digest;
    mirror_range_write(out, MIRROR_OFFER, &o->range);
    return o;
}

/* False: the account or mailbox has left the domain since an earlier view. */
static bool place_enter(struct mirror_source *m, const struct offered *o)
{
    if (mirror_place_enter(&m->place, &o->range))
        return true;
    if (o->mark)
        o->mark->is_unsettled = true;
    revisit(m, o);
    return false;
}

static void visit_begin(struct mirror_source *m, struct buf *out)
{
    const struct mirror_place *p = &m->place;
    struct watermark *mark = p->section->changes ? watermark_visit(m) : NULL;
    m->visit = (struct offered){.range = {.section = p->section,
                                          .account = id_global(p->reader, ID_ACCOUNT, 0, p->account),
                                          .mailbox = id_global(p->reader, ID_MAILBOX, p->account, p->mailbox)},
                                .mark = mark,
                                .account = p->account};
    m->todo.n = m->todo.next = 0;
    arena_reset(&m->todo.arena);
    if (!place_enter(m, &m->visit))
        return;
    if (mark || p->section->summary)
        offer_add(m, (struct bounds){0}, RANGE_SUMMARY, mirror_summary_digest(p), out);
    if (mark && mark->since)
        p->section->changes(p, mark->since, &m->todo);
    else if (p->section->is_by_user && !m->dirty.is_full && m->all_users_round < m->round)
        dirty_users_report(m);
    else
        mirror_changed(&m->todo, (struct slice){0}, (struct slice){0});
    changes_merge(&m->todo);
}

/* Adds its size to `sum`. */
static int range_offer(struct mirror_source *m, struct items *sum, struct buf *out)
{
    struct items list;
    struct bounds *todo = &m->todo.at[m->todo.next];
    const struct collect c = {.keys = *todo, .items = m->o.items, .bytes = RANGE_BYTES, .open = m->o.open};
    int rc = mirror_collect(&m->scratch, &m->place, &c, &list);
    struct bounds keys = {todo->from, list.next.n ? list.next : todo->end};
    struct offered *o = offer_add(m, keys, list.n, mirror_items_digest(&list), out);
    for (size_t i = 0; i < list.n; i++)
        o->bodies += list.at[i].has_body;
    todo->from = arena_copy(&m->todo.arena, list.next);
    m->todo.next += list.next.n == 0;
    sum->n += list.n;
    sum->bytes += list.bytes;
    arena_reset(&m->scratch);
    return rc;
}

static int offer_make(struct mirror_source *m, struct buf *out)
{
    enum { PAGES = OFFER_ITEMS / MIRROR_PAGE_ITEMS - 1 };
    struct items sum = {0};
    int rc = 0;
    m->offer_n = m->offer_next = 0;
    arena_reset(&m->keys);
    mirror_head_write(out, MIRROR_OFFER, m->place.modseq);
    if (m->todo.next < m->todo.n && !place_enter(m, &m->visit))
        m->todo.next = m->todo.n;
    while (rc == 0 && m->offer_n < OFFER_RANGES && buf_len(out) < RANGE_BYTES && sum.n / PAGES < m->o.items &&
           sum.bytes / PAGES < RANGE_BYTES) {
        if (m->todo.next < m->todo.n)
            rc = range_offer(m, &sum, out);
        else if (mirror_walk_next(&m->walk, &m->dirty, &m->place))
            visit_begin(m, out);
        else
            break;
    }
    m->progress.accounts = m->walk.accounts;
    m->progress.compared += sum.n;
    m->step = m->offer_n ? MIRROR_OFFER : MIRROR_ROUND_END;
    return rc;
}

static void difference_note(struct mirror_source *m, struct offered *o)
{
    o->is_wanted = o->range.items.n != RANGE_SUMMARY;
    o->bodies = 0; /* counted as they are sent */
    if (o->mark)
        *(o->is_wanted ? &o->mark->range_differs : &o->mark->summary_differs) = true;
    revisit(m, o);
    if (m->progress.section)
        return;
    m->progress.section = o->range.section->name;
    m->progress.account = o->account;
}

/* The target may have deleted its copy, and begun another. Then the watermark is void, and this returns false. */
static bool copy_is_same(const struct mirror_source *m, struct watermark *w, uint64_t copy)
{
    bool is_same = !w->since || (copy && (w->copy ? copy == w->copy : w->round + 1 == m->round));
    if (!is_same)
        w->since = w->visited = 0;
    w->copy = copy;
    w->round = m->round;
    return is_same;
}

static int offer_answer(struct mirror_source *m, struct reader in)
{
    for (struct offered *o = m->offer; o < m->offer + m->offer_n; o++) {
        bool is_equal = read_u8(&in);
        uint64_t copy = read_u64(&in);
        bool begins_visit = o->mark && o->account && o->range.items.n == RANGE_SUMMARY;
        if ((begins_visit && !copy_is_same(m, o->mark, copy)) || !is_equal)
            difference_note(m, o);
        if (o->account && !o->range.mailbox && !mirror_dirty_copy_is_same(&m->dirty, o->account, copy)) {
            revisit(m, o);
            mirror_dirty_add_all(&m->dirty); /* other accounts have lost their shares with it */
        }
    }
    return in.failed || in.in.n ? ERR_PROTOCOL : 0;
}

/* ---- pages ---- */

static struct offered *wanted_next(struct mirror_source *m)
{
    for (; m->offer_next < m->offer_n; m->offer_next++) {
        struct offered *o = &m->offer[m->offer_next];
        if (o->is_wanted && place_enter(m, o))
            return o;
        m->progress.messages += o->bodies;
    }
    return NULL;
}

static int page_make(struct mirror_source *m, struct buf *out)
{
    struct collect c = {
        .items = m->o.items, .bytes = RANGE_BYTES, .body_bytes = MIRROR_PAGE_BODY_BYTES, .open = m->o.open};
    int rc = 0;
    m->step = MIRROR_PAGE;
    m->page_n = 0;
    mirror_head_write(out, MIRROR_PAGE, m->place.modseq);
    for (struct offered *o = wanted_next(m);
         o && rc == 0 && c.items && c.body_bytes && m->page_n < PAGE_RANGES && c.bytes; o = wanted_next(m)) {
        struct range r = o->range;
        c.keys = r.keys;
        rc = mirror_collect(&m->scratch, &m->place, &c, &r.items);
        o->is_wanted = r.items.next.n > 0;
        if (o->is_wanted)
            o->range.keys.from = r.keys.end = arena_copy(&m->keys, r.items.next);
        mirror_range_write(out, MIRROR_PAGE, &r);
        m->page[m->page_n++] = o->mark;
        c.items -= r.items.n;
        c.bytes -= r.items.bytes < c.bytes ? r.items.bytes : c.bytes;
        c.body_bytes -= r.items.body_bytes < c.body_bytes ? r.items.body_bytes : c.body_bytes;
        m->progress.sent += r.items.n;
        for (size_t i = 0; i < r.items.n; i++)
            m->progress.messages += r.items.at[i].has_body;
        arena_reset(&m->scratch);
    }
    return rc;
}

int mirror_source_next(struct mirror_source *m, struct store_view *v, struct buf *request)
{
    bool begins = m->step == MIRROR_ROUND_END;
    mirror_place_view(&m->place, v);
    m->place.modseq = store_modseq_at(v, store_view_index(v));
    buf_clear(request);
    if (begins) {
        m->round++;
        m->walk = (struct mirror_walk){0};
        mirror_dirty_begin(&m->dirty, &m->place);
        m->progress = (struct mirror_progress){.is_full = m->dirty.is_full};
    }
    int rc = begins || wanted_next(m) ? page_make(m, request) : offer_make(m, request);
    return rc ? rc : (int)m->step;
}

int mirror_source_answer(struct mirror_source *m, struct slice answer)
{
    if (m->step == MIRROR_OFFER)
        return offer_answer(m, (struct reader){.in = answer});
    for (struct reader in = {.in = answer}; in.in.n > 0;) {
        uint32_t number = read_u32(&in);
        if (in.failed || number >= m->page_n)
            return ERR_PROTOCOL;
        if (m->page[number])
            m->page[number]->is_unsettled = true;
    }
    return 0;
}
