#include "protocol/imap/sort_pick.h"

enum { PIECE = 20000 }; /* messages */

static void numbers_prepare(struct sort_pick *p)
{
    const struct uid_set *map = &p->g->map;
    p->before = mem_zalloc((map->n + 1) * sizeof *p->before);
    for (size_t i = 0; i < map->n; i++)
        p->before[i + 1] = p->before[i] + (map->ranges[i].last - map->ranges[i].first + 1);
}

static uint32_t number_of(const struct sort_pick *p, uint32_t uid)
{
    const struct uid_set *map = &p->g->map;
    size_t low = 0;
    if (p->before == NULL)
        return uid;
    for (size_t high = map->n; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (map->ranges[middle].last < uid)
            low = middle + 1;
        else
            high = middle;
    }
    return p->before[low] + (uid - map->ranges[low].first + 1);
}

/* Of one that went away just now, the highest that it can have had when it was found. */
static uint64_t modseq_of(const struct gather *g, uint32_t uid)
{
    struct message_info m;
    if (!g->answer->s->has_modseq)
        return 0;
    return g->view->ops->message_get(g->view, g->mailbox, uid, &m) == 0 ? m.modseq : g->answer->top_modseq;
}

/* Messages that went away before they were read are no part of the answer. */
static void found_settle(struct search_answer *a, const struct order *o)
{
    struct uid_set both = {0};
    imap_set_intersect(&a->found, &o->members, &both);
    a->lacking |= uid_set_count(&both) < uid_set_count(&a->found);
    uid_set_close(&a->found);
    a->found = both;
}

void sort_pick_begin(struct sort_pick *p, struct gather *g, const struct order *o)
{
    struct search_answer *a = g->answer;
    found_settle(a, o);
    uint64_t n = uid_set_count(&a->found), members = uid_set_count(&o->members), from = 0, to = n;
    if (a->s->returns & RETURN_PARTIAL)
        imap_partial_bounds(&a->s->partial, n, &from, &to);
    else if (a->s->has_return && !(a->s->returns & RETURN_ALL))
        to = 0;
    *p = (struct sort_pick){.g = g, .low = o->made, .all = n == members, .ends_known = n == 0, .left = to - from};
    p->high = p->low + members;
    p->backwards = n - to < from;
    p->skip = p->backwards ? n - to : from;
    a->sorted_n = (size_t)p->left;
    a->sorted = mem_alloc((a->sorted_n + 1) * sizeof *a->sorted);
    if (!g->uid)
        numbers_prepare(p);
}

static bool is_found(const struct sort_pick *p, uint32_t uid)
{
    return p->all || uid_set_has(&p->g->answer->found, uid);
}

static void ends_take(struct sort_pick *p)
{
    struct search_answer *a = p->g->answer;
    p->ends_known = true;
    a->min_uid = *p->low;
    a->min_number = number_of(p, a->min_uid);
    a->min_modseq = modseq_of(p->g, a->min_uid);
    a->max_uid = p->high[-1];
    a->max_number = number_of(p, a->max_uid);
    a->max_modseq = modseq_of(p->g, a->max_uid);
    if (!p->all)
        return;
    if (p->backwards)
        p->high -= p->skip;
    else
        p->low += p->skip;
    p->skip = 0;
}

static void ends_find(struct sort_pick *p)
{
    for (unsigned i = 0; i < PIECE && !p->ends_known; i++) {
        if (!is_found(p, *p->low))
            p->low++;
        else if (!is_found(p, p->high[-1]))
            p->high--;
        else
            ends_take(p);
    }
}

/* window: ranges, for what SAVE wants of PARTIAL. */
static void result_take(struct sort_pick *p, uint32_t uid, struct buf *window)
{
    struct search_answer *a = p->g->answer;
    a->sorted[p->backwards ? p->left - 1 : a->sorted_n - p->left] = number_of(p, uid);
    p->left--;
    if (!(a->s->returns & RETURN_PARTIAL))
        return;
    uint64_t modseq = modseq_of(p->g, uid);
    if (modseq > a->shown_modseq)
        a->shown_modseq = modseq;
    if (a->s->returns & RETURN_SAVE)
        buf_append(window, &(struct uid_range){uid, uid}, sizeof(struct uid_range));
}

bool sort_pick_step(struct sort_pick *p)
{
    AUTO_BUF window = {};
    ends_find(p);
    if (!p->ends_known)
        return true;
    for (unsigned i = 0; i < PIECE && p->left > 0; i++) {
        uint32_t uid = p->backwards ? *--p->high : *p->low++;
        if (!is_found(p, uid))
            continue;
        if (p->skip > 0)
            p->skip--;
        else
            result_take(p, uid, &window);
    }
    uid_set_add_many(&p->g->answer->window, (void *)window.base, buf_len(&window) / sizeof(struct uid_range));
    return p->left > 0;
}

void sort_pick_close(struct sort_pick *p)
{
    mem_free(PTR_TAKE(p->before));
}
