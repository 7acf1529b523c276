/* SORT: each message becomes one string of octets, whose order is the order of the messages. The result is remembered (order.h) without
 * these keys; the next time only messages that it lacks are read, and those that they are compared with.
 *
 *   begin ──► those that it lacks are read ──► merge ──► sift ──► place ──► pick
 *     └──► it lacks none ────────────────────────────────────────────────────┘ */
#include "protocol/imap/sort.h"

#include "protocol/imap/merge.h"
#include "protocol/imap/sort_pick.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/order.h"
#include "protocol/mime/sort_key.h"

enum {
    KEYS_MAX = INT32_MAX,
    PIECE = 50000,   /* messages */
    FEW = 32,        /* fewer than one of so many are sorted sooner than picked out of all */
    PLACE_COST = 16, /* messages that are read to find the place of one, about */
};

struct sort {
    struct gather gather; /* first */
    bool (*step)(struct sort *s);
    struct order_name name;
    struct order known, order;         /* as it was remembered; as it is made */
    bool aside;                        /* known is worth more, and stays */
    struct uid_set wanted, read, gone; /* that known lacks; of these, what was there; of known */
    struct buf keys, other;            /* of those that were read; of one of known */
    uint32_t *ends;                    /* in keys */
    uint32_t n, cap;
    struct merge merge;
    /* In order.made: what is settled, a gap for those that are not placed yet, and from `rest` to `end` those of known. */
    size_t sifted, placed, rest, end;
    size_t low, high; /* the next one's place is between them */
    struct sort_pick pick;
};

static struct sort *of(struct gather *g)
{
    return container_of(g, struct sort, gather);
}

int64_t sort_sent_ms(const struct message_info *m, struct slice summary)
{
    int64_t ms;
    int32_t day;
    return mime_summary_date(summary, &ms, &day) ? ms : m->internal_ms;
}

/* ---- keys ---- */

static void text_add(struct buf *key, struct slice summary, enum mime_order by)
{
    size_t from = buf_len(key);
    mime_order_text(summary, by, key);
    sort_key_text_end(key, from);
}

static void term_add(struct buf *key, enum sort_by by, bool reverse, const struct message_info *m, struct slice summary)
{
    size_t from = buf_len(key);
    if (by == SORT_ARRIVAL)
        sort_key_time(key, m->internal_ms);
    else if (by == SORT_SIZE)
        sort_key_number(key, m->size);
    else if (by == SORT_DATE)
        sort_key_time(key, sort_sent_ms(m, summary));
    else
        text_add(key, summary, (enum mime_order)(by - SORT_SUBJECT));
    if (reverse)
        sort_key_reverse(key, from);
}

/* No two are equal: the order of the mailbox decides at last (RFC 5256 3). */
static void key_add(struct buf *key, const struct gather *g, const struct message_info *m, struct slice summary)
{
    const struct sort_program *p = g->answer->s->program;
    for (unsigned i = 0; i < p->n; i++)
        term_add(key, p->terms[i].by, p->terms[i].reverse, m, summary);
    put_be32(buf_reserve(key, sizeof m->uid), m->uid);
    buf_commit(key, sizeof m->uid);
}

static void each(struct gather *g, uint32_t number, const struct message_info *m, struct slice summary)
{
    struct sort *s = of(g);
    (void)number;
    g->lacking |= buf_len(&s->keys) > KEYS_MAX;
    key_add(&s->keys, g, m, summary);
    uid_set_add(&s->read, m->uid, m->uid);
    ARRAY_GROW(s->ends, s->n, s->cap, 1024);
    s->ends[s->n++] = (uint32_t)buf_len(&s->keys);
}

static struct slice key_of(const struct sort *s, uint32_t i)
{
    uint32_t from = i > 0 ? s->ends[i - 1] : 0;
    return slice_make(buf_slice(&s->keys).p + from, s->ends[i] - from);
}

static int key_cmp(const void *arg, uint32_t a, uint32_t b)
{
    return slice_cmp(key_of(arg, a), key_of(arg, b));
}

/* ---- steps, the last one first ---- */

static bool merge_start(struct sort *s);

static void close(struct gather *g)
{
    struct sort *s = of(g);
    order_close(&s->known);
    order_close(&s->order);
    uid_set_close(&s->wanted);
    uid_set_close(&s->read);
    uid_set_close(&s->gone);
    buf_close(&s->keys);
    buf_close(&s->other);
    mem_free(s->ends);
    merge_close(&s->merge);
    sort_pick_close(&s->pick);
}

/* As if nothing were remembered. */
static void start_anew(struct sort *s)
{
    close(&s->gather);
    *s = (struct sort){.gather = s->gather, .name = s->name, .aside = s->aside, .step = merge_start};
    gather_read(&s->gather, &s->gather.answer->found);
}

static bool pick(struct sort *s)
{
    return sort_pick_step(&s->pick);
}

static void pick_start(struct sort *s, const struct order *o)
{
    sort_pick_begin(&s->pick, &s->gather, o);
    s->step = pick;
}

/* Halves where the key may belong. False: the message to compare it with has gone just now. */
static bool place_narrow(struct sort *s, struct slice key)
{
    struct backend_view *v = s->gather.view;
    const uint32_t *uids = s->order.made;
    size_t middle = s->low + (s->high - s->low) / 2;
    struct message_info m;
    struct slice summary;
    if (v->ops->message_get(v, s->gather.mailbox, uids[middle], &m) != 0 ||
        v->ops->summary(v, m.email_id, &summary) != 0)
        return false;
    gather_spend(&s->gather, summary);
    buf_clear(&s->other);
    CRASH_MESSAGE(.content = m.email_id);
    key_add(&s->other, &s->gather, &m, crash_message_is_blocked() ? mime_opaque_empty() : summary);
    if (slice_cmp(buf_slice(&s->other), key) < 0)
        s->low = middle + 1;
    else
        s->high = middle;
    return true;
}

static void place_take(struct sort *s, struct slice key)
{
    uint32_t *uids = s->order.made;
    size_t gap = s->n - s->placed++;
    memmove(uids + s->rest - gap, uids + s->rest, (s->low - s->rest) * sizeof *uids);
    uids[s->low - gap] = get_be32(key.p + key.n - sizeof *uids);
    s->rest = s->low;
    s->high = s->end;
}

static bool place(struct sort *s)
{
    for (unsigned i = 0; s->placed < s->n; i++) {
        struct slice key = key_of(s, s->merge.sorted[s->placed]);
        if (i == PIECE || s->gather.left == 0)
            return true;
        if (s->low == s->high) {
            place_take(s, key);
        } else if (!place_narrow(s, key)) {
            start_anew(s);
            return true;
        }
    }
    if (!s->aside)
        order_remember(&s->order, s->gather.backend, &s->name);
    pick_start(s, &s->order);
    return pick(s);
}

/* Those of known that are still there. */
static bool sift(struct sort *s)
{
    const uint32_t *from = s->known.made;
    uint32_t *to = s->order.made;
    size_t n = s->known.octets / sizeof *from, until = n - s->sifted < PIECE ? n : s->sifted + PIECE, end = s->end;
    for (size_t i = s->sifted; i < until; i++)
        if (s->gone.n == 0 || !uid_set_has(&s->gone, from[i]))
            to[end++] = from[i];
    s->sifted = until;
    s->high = s->end = end;
    if (s->sifted == n)
        s->step = place;
    return true;
}

/* Which messages the new order has. */
static void order_plan(struct sort *s)
{
    struct backend_view *v = s->gather.view;
    AUTO(uid_set) there = {}, members = {};
    if (s->known.members.n > 0) {
        v->ops->uids(v, s->gather.mailbox, &there);
        imap_set_intersect(&s->known.members, &there, &members);
        uid_set_copy(&s->gone, &s->known.members);
        uid_set_subtract(&s->gone, &there);
        uid_set_add_many(&members, s->read.ranges, s->read.n);
    } else {
        uid_set_copy(&members, &s->read);
    }
    order_init(&s->order, &members, (size_t)uid_set_count(&members) * sizeof(uint32_t));
    s->low = s->high = s->rest = s->end = s->n;
}

static bool merge(struct sort *s)
{
    if (merge_step(&s->merge, PIECE))
        return true;
    order_plan(s);
    s->step = s->known.members.n > 0 ? sift : place;
    return s->step(s);
}

static bool merge_start(struct sort *s)
{
    merge_begin(&s->merge, s->n, key_cmp, s);
    s->step = merge;
    return merge(s);
}

static void begin(struct gather *g)
{
    struct sort *s = of(g);
    order_recall(&s->known, g->backend, &s->name);
    uint64_t known = uid_set_count(&s->known.members);
    bool outlived = known > 2 * uid_set_count(&g->map);
    uid_set_copy(&s->wanted, &g->answer->found);
    uid_set_subtract(&s->wanted, &s->known.members);
    s->aside = !outlived && uid_set_count(&g->answer->found) * FEW < known;
    s->step = merge_start;
    if (outlived || s->aside || uid_set_count(&s->wanted) * PLACE_COST >= known)
        start_anew(s);
    else if (s->wanted.n > 0)
        gather_read(g, &s->wanted);
    else
        pick_start(s, &s->known);
}

static bool step(struct gather *g)
{
    return of(g)->step(of(g));
}

static uint64_t held(const struct gather *g)
{
    const struct sort *s = container_of(g, const struct sort, gather);
    return s->keys.cap + s->cap * sizeof *s->ends + s->n * (uint64_t)MERGE_OCTETS + order_held(&s->known) +
           order_held(&s->order);
}

static void revoked(void *im)
{
    gather_give_way(im);
}

/* The numbers alone stay, and count, until the client has taken them. */
static void answer(struct gather *g)
{
    struct imap *im = g->im;
    struct backend *b = g->backend;
    struct search_answer *a = g->answer;
    gather_end(g);
    a->memory = b->mailbox->memory_begin(b, &im->s.client, revoked, im);
    if (b->mailbox->memory_take(a->memory, a->sorted_n * sizeof *a->sorted))
        search_answer(im);
    else
        gather_give_way(im);
}

void sort_found(struct imap *im)
{
    static const struct gather_ops ops = {
        .begin = begin, .each = each, .step = step, .held = held, .answer = answer, .close = close};
    struct sort *s = arena_alloc(&im->arena, sizeof *s);
    const struct search_answer *a = im->data;
    const struct sort_program *p = a->s->program;
    _Static_assert(sizeof s->name.sort >= SORT_KEYS, "all criteria are in the name");
    s->name = (struct order_name){.mailbox = a->box->id, .blocks = crash_generation, .uidvalidity = a->uidvalidity};
    s->gather.no_summaries = true;
    for (unsigned i = 0; i < p->n; i++) {
        s->name.sort[i] = (uint8_t)(1 + 2 * p->terms[i].by + p->terms[i].reverse);
        s->gather.no_summaries &= p->terms[i].by < SORT_DATE;
    }
    gather_begin(im, &s->gather, &ops);
}
