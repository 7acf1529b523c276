#include "node/core/trace/trail.h"

#include "base/hash.h"
#include "base/mem.h"

#include <stdio.h>
#include <stdlib.h>

struct trail {
    struct trail_config config;
    struct arena arena;
    struct search_query first;
    struct keys seen, ids, accounts; /* ids: transactions that were asked for */
    struct trail_step **steps;
    size_t step_n, step_cap, step_read; /* step_read: of those the traces were followed */
    struct trail_place *places;
    size_t place_n, place_cap, place_asked;
    unsigned round;
    bool more;
    struct trail_step *sorted;
    struct trail_gap gaps[TRAIL_GAPS_MAX];
    size_t gap_n;
};

struct trail *trail_new(const struct trail_config *c)
{
    struct trail *t = mem_zalloc(sizeof *t);
    t->config = *c;
    return t;
}

void trail_free(struct trail **tp)
{
    struct trail *t = PTR_TAKE(*tp);
    if (!t)
        return;
    search_query_close(&t->first);
    keys_close(&t->seen);
    keys_close(&t->ids);
    keys_close(&t->accounts);
    mem_free(t->steps);
    mem_free(t->places);
    mem_free(t->sorted);
    arena_close(&t->arena);
    mem_free(t);
}

struct keys *trail_word(struct trail *t)
{
    return t->first.term_n < SEARCH_TERMS_MAX ? &t->first.terms[t->first.term_n++] : NULL;
}

void trail_account(struct trail *t, uint64_t account, struct slice address)
{
    keys_add(&t->accounts, note_key_number(NOTE_ACCOUNT, account));
    keys_add(&t->accounts, note_key_text(NOTE_FROM, address));
}

bool trail_has_more(const struct trail *t)
{
    return t->more;
}

/* ---- answers ---- */

static void step_add(struct trail *t, uint64_t node, struct slice note)
{
    if (t->step_n == t->step_cap) {
        t->step_cap = 2 * t->step_cap + 64;
        t->steps = mem_realloc(t->steps, t->step_cap * sizeof(struct trail_step *));
    }
    struct trail_step *s = arena_alloc(&t->arena, sizeof *s);
    struct slice kept = arena_copy(&t->arena, note);
    s->node = node;
    /* A node's answer has the newest first; what a later round finds follows from an earlier one's. */
    s->order = ((uint64_t)t->round << 32) - t->step_n;
    if (note_read(&kept, &s->note))
        t->steps[t->step_n++] = s;
}

static uint64_t step_key(uint64_t node, struct slice note)
{
    return checksum64(note) ^ node * 0x9e3779b97f4a7c15U;
}

static void gap_add(struct trail *t, uint64_t node, const struct note_view *v)
{
    struct slice name = note_field_find(v, NOTE_HOST).text;
    struct trail_gap gap = {
        .node = name.n ? 0 : node, .first_ms = (int64_t)note_field_find(v, NOTE_SINCE).number, .last_ms = v->time_ms};
    if (name.n)
        snprintf(gap.departed, sizeof gap.departed, "%.*s", (int)name.n, (const char *)name.p);
    /* The one that goes on is told in each round, and a departure by each node. */
    for (struct trail_gap *g = t->gaps; g < t->gaps + t->gap_n; g++)
        if (g->node == gap.node && g->first_ms == gap.first_ms && strcmp(g->departed, gap.departed) == 0) {
            g->last_ms = g->last_ms > gap.last_ms ? g->last_ms : gap.last_ms;
            return;
        }
    if (t->gap_n < TRAIL_GAPS_MAX)
        t->gaps[t->gap_n++] = gap;
}

void trail_take(struct trail *t, uint64_t node, struct slice answer)
{
    struct note_view v;
    t->more |= answer.n > 0 && answer.p[0];
    answer = slice_from(answer, 1);
    while (note_read(&answer, &v)) {
        if (v.kind == NOTE_GAP) {
            gap_add(t, node, &v);
            continue;
        }
        if (!keys_add(&t->seen, step_key(node, v.whole)))
            continue;
        /* Of the first round the newest are chosen when all are here. */
        if (t->round == 1 || t->step_n < TRAIL_STEPS_MAX)
            step_add(t, node, v.whole);
        else
            t->more = true;
    }
}

static int newest_first(const void *a, const void *b)
{
    const struct trail_step *x = *(struct trail_step *const *)a, *y = *(struct trail_step *const *)b;
    if (x->note.time_ms != y->note.time_ms)
        return x->note.time_ms < y->note.time_ms ? 1 : -1;
    return x->order < y->order ? 1 : x->order > y->order ? -1 : 0;
}

/* All nodes have sent their newest ones. */
static void first_cut(struct trail *t)
{
    if (t->step_n <= TRAIL_FIRST_MAX)
        return;
    qsort(t->steps, t->step_n, sizeof(struct trail_step *), newest_first);
    t->step_n = TRAIL_FIRST_MAX;
    t->more = true;
    keys_close(&t->seen); /* the others may come again, with a transaction of these */
    for (size_t i = 0; i < t->step_n; i++)
        keys_add(&t->seen, step_key(t->steps[i]->node, t->steps[i]->note.whole));
}

/* ---- where messages lie ---- */

static bool place_is_known(const struct trail *t, uint64_t mailbox, uint32_t uid)
{
    for (size_t i = 0; i < t->place_n; i++)
        if (t->places[i].mailbox == mailbox && t->places[i].uid == uid)
            return true;
    return false;
}

static void place_add(struct trail *t, struct trail_place p)
{
    if (p.mailbox == 0 || p.uid == 0 || t->place_n == TRAIL_PLACES_MAX || place_is_known(t, p.mailbox, p.uid))
        return;
    ARRAY_GROW(t->places, t->place_n, t->place_cap, 64);
    t->places[t->place_n++] = p;
}

bool trail_tells(const struct trail *t, const struct trail_step *s, uint64_t account)
{
    struct slice fields = s->note.fields;
    struct note_field f;
    if (t->accounts.n == 0 || keys_has(&t->accounts, note_key_number(NOTE_ACCOUNT, account)))
        return true;
    bool others = false;
    while (note_field_next(&fields, &f)) {
        if ((f.tag == NOTE_FROM || f.tag == NOTE_AUTHOR) && keys_has(&t->accounts, note_key_text(NOTE_FROM, f.text)))
            return true;
        others |= f.tag == NOTE_ACCOUNT && keys_has(&t->accounts, note_key_number(NOTE_ACCOUNT, f.number));
    }
    return !others;
}

/* ACCOUNT, MAILBOX if it is not INBOX, UID. */
static void mail_places(struct trail *t, const struct trail_step *s)
{
    struct slice fields = s->note.fields;
    struct note_field f;
    struct trail_place p = {.mail = s};
    while (note_field_next(&fields, &f)) {
        if (f.tag == NOTE_ACCOUNT) {
            p.account = f.number;
            p.mailbox = 0;
        } else if (f.tag == NOTE_MAILBOX) {
            p.mailbox = f.number;
        } else if (f.tag == NOTE_UID && trail_tells(t, s, p.account)) {
            p.uid = (uint32_t)f.number;
            if (p.mailbox == 0 && p.account)
                p.mailbox = t->config.inbox(t->config.arg, p.account);
            place_add(t, p);
        }
    }
}

/* The n-th UID of the set, from 1; 0: it has not so many. */
static uint32_t uid_at(const struct uid_set *s, uint64_t n)
{
    for (size_t i = 0; i < s->n; i++) {
        uint64_t here = (uint64_t)s->ranges[i].last - s->ranges[i].first + 1;
        if (n <= here)
            return s->ranges[i].first + (uint32_t)n - 1;
        n -= here;
    }
    return 0;
}

void trail_change_read(const struct note_view *v, struct trail_change *c_r)
{
    struct slice uids = note_field_find(v, NOTE_UIDS).text;
    *c_r = (struct trail_change){.mailbox = note_field_find(v, NOTE_MAILBOX).number};
    c_r->beyond = uids.n ? (uint32_t)note_field_find(v, NOTE_BEYOND).number : 1; /* all of a mailbox that was deleted */
    note_uids_read(uids, &c_r->uids);
}

void trail_change_close(struct trail_change *c)
{
    uid_set_close(&c->uids);
}

struct trail_place *trail_change_place(struct trail *t, const struct trail_change *c, size_t *at)
{
    while (*at < t->place_n) {
        struct trail_place *p = &t->places[(*at)++];
        if (p->mailbox == c->mailbox && ((c->beyond && p->uid >= c->beyond) || uid_set_has(&c->uids, p->uid)))
            return p;
    }
    return NULL;
}

static bool leaves(enum note_change c)
{
    return c == CHANGE_MOVED || c == CHANGE_EXPUNGED || c == CHANGE_DROPPED;
}

/* Messages that we follow were copied or moved, or are gone. */
static void change_follow(struct trail *t, const struct note_view *v)
{
    enum note_change change = (enum note_change)note_field_find(v, NOTE_CHANGE).number;
    uint64_t target = note_field_find(v, NOTE_TARGET).number;
    struct trail_change c;
    struct trail_place *from;
    struct uid_set to = {0};
    if (!target && !leaves(change))
        return;
    trail_change_read(v, &c);
    note_uids_read(note_field_find(v, NOTE_UIDS_TO).text, &to);
    for (size_t at = 0; (from = trail_change_place(t, &c, &at));) {
        struct trail_place p = *from;
        from->left |= leaves(change);
        p.mailbox = target;
        p.left = false;
        p.uid = uid_set_has(&c.uids, p.uid) ? uid_at(&to, uid_set_rank(&c.uids, p.uid)) : 0;
        place_add(t, p);
    }
    uid_set_close(&to);
    trail_change_close(&c);
}

/* One command may have moved messages of which we only hear now that they lay there: all are looked at each time. */
static void changes_follow(struct trail *t)
{
    for (size_t before = SIZE_MAX; before != t->place_n;) {
        before = t->place_n;
        for (size_t i = 0; i < t->step_n; i++)
            if (t->steps[i]->note.kind == NOTE_CHANGED)
                change_follow(t, &t->steps[i]->note);
    }
}

/* ---- the next question ---- */

static void id_ask(struct trail *t, struct search_query *q, struct note_field f)
{
    uint64_t key = note_key_text(NOTE_ID, f.text);
    if (f.text.n && q->terms[0].n < SEARCH_KEYS_MAX && keys_add(&t->ids, key))
        keys_add(&q->terms[0], key);
}

static void step_follow(struct trail *t, struct search_query *q, const struct trail_step *s)
{
    id_ask(t, q, note_field_find(&s->note, NOTE_ID));
    id_ask(t, q, note_field_find(&s->note, NOTE_NOTICED));
    if (s->note.kind == NOTE_MAIL || s->note.kind == NOTE_MORE || s->note.kind == NOTE_SAVED ||
        s->note.kind == NOTE_IMPORTED)
        mail_places(t, s);
}

static void places_ask(struct trail *t, struct search_query *q)
{
    for (; t->place_asked < t->place_n; t->place_asked++) {
        const struct trail_place *p = &t->places[t->place_asked];
        struct search_place *to = search_query_place(q, p->mailbox);
        if (to)
            uid_set_add(&to->uids, p->uid, p->uid);
    }
}

bool trail_next(struct trail *t, struct search_query *q_r)
{
    *q_r = (struct search_query){.since_ms = t->config.since_ms, .until_ms = INT64_MAX};
    if (t->round++ == 0) {
        *q_r = t->first;
        t->first = (struct search_query){0};
        q_r->since_ms = t->config.since_ms;
        q_r->until_ms = t->config.until_ms;
        q_r->streams = t->config.audit ? 1 << TRACE_ADMIN : 1 << TRACE_MAIL | 1 << TRACE_REFUSED | 1 << TRACE_CHANGES;
        q_r->streams |= t->config.audit ? 1 << TRACE_GAPS : 1 << TRACE_GAPS | 1 << TRACE_LEFT;
        /* All that a user brought along would hide what came since. */
        if (!t->config.audit && (q_r->term_n > 1 || t->accounts.n == 0))
            q_r->streams |= 1 << TRACE_IMPORTED;
        return true;
    }
    if (t->config.audit)
        return false;
    if (t->round == 2)
        first_cut(t);
    q_r->term_n = 1;
    for (; t->step_read < t->step_n; t->step_read++)
        step_follow(t, q_r, t->steps[t->step_read]);
    changes_follow(t);
    places_ask(t, q_r);
    if (q_r->terms[0].n)
        q_r->streams |= 1 << TRACE_MAIL | 1 << TRACE_REFUSED;
    if (q_r->place_n)
        q_r->streams |= 1 << TRACE_CHANGES;
    if (q_r->streams && t->round <= TRAIL_ROUNDS_MAX)
        return true;
    search_query_close(q_r);
    return false;
}

/* ---- results ---- */

static int oldest_first(const void *a, const void *b)
{
    return newest_first(b, a);
}

size_t trail_steps(struct trail *t, const struct trail_step **steps_r)
{
    if (t->step_n)
        qsort(t->steps, t->step_n, sizeof(struct trail_step *), oldest_first);
    t->sorted = mem_realloc(t->sorted, (t->step_n + 1) * sizeof *t->sorted);
    for (size_t i = 0; i < t->step_n; i++)
        t->sorted[i] = *t->steps[i];
    *steps_r = t->sorted;
    return t->step_n;
}

size_t trail_places(struct trail *t, struct trail_place **places_r)
{
    *places_r = t->places;
    return t->place_n;
}

size_t trail_gaps(const struct trail *t, const struct trail_gap **gaps_r)
{
    *gaps_r = t->gaps;
    return t->gap_n;
}
