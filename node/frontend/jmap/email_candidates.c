#include "node/frontend/jmap/email_candidates.h"

#include <stdlib.h>

enum { CANDIDATES_MAX = 1024, UNRESERVED_BYTES_MAX = 1 << 20 };

/* ---- the lookup ---- */

/* On the pool, where no memory can be reserved. */
static bool lookup_work(void *arg)
{
    struct email_lookup *l = arg;
    l->is_complete = !l->lookup->ops->step(l->lookup);
    size_t bytes = l->lookup->ops->bytes(l->lookup);
    l->held = bytes > l->held ? bytes : l->held;
    return !l->is_complete && l->held - l->reserved < UNRESERVED_BYTES_MAX;
}

bool email_lookup_run(struct email_lookup *l, const struct email_filter *f)
{
    struct jmap_call *c = f->call;
    struct backend *b = jmap_backend(c);
    l->lookup = b->mailbox->text_lookup(b, jmap_account(c), f->search.terms, f->search.term_n);
    l->lookup->ops->defer(l->lookup);
    while (!l->is_complete && jmap_compute(c, lookup_work, l) && jmap_reserve(c, l->held - l->reserved))
        l->reserved = l->held;
    return l->is_complete && !jmap_failed(c);
}

static bool verify_work(void *arg)
{
    struct email_lookup *l = arg;
    l->lookup->ops->verify(l->lookup, l->content);
    return false;
}

void email_lookup_verify(struct email_lookup *l, struct jmap_call *c, uint64_t content)
{
    l->content = content;
    if (l->is_complete && l->lookup->ops->is_deferred(l->lookup, content))
        (void)jmap_compute(c, verify_work, l);
}

/* ---- contents ---- */

struct listing {
    struct jmap_call *call;
    struct search_judge *judge;
    struct number_map seen;
    uint64_t *contents;
    size_t n;
    unsigned steps;
    bool is_abandoned;
};

static bool content_test(struct listing *l, uint64_t content)
{
    if (search_judge_verdict(l->judge, content) != SEARCH_NO && number_map_add(&l->seen, content, 0))
        l->contents[l->n++] = content;
    l->is_abandoned = l->n == CANDIDATES_MAX || (++l->steps % EMAIL_YIELD_ROWS == 0 && !jmap_yield(l->call));
    return !l->is_abandoned;
}

static bool message_test(void *arg, const struct store_message *m)
{
    return content_test(arg, m->email_id);
}

/* The view decides which messages exist. Only those that the index does not list cost a record. */
static void messages_test(struct listing *l, const struct store_mailbox *m, const struct uid_set *uids)
{
    struct text_lookup *lookup = l->judge->lookup;
    uint32_t uid;
    uint64_t content;
    lookup->ops->enter(lookup, m->id, m->uidvalidity);
    bool is_listed = lookup->ops->next(lookup, &uid, &content);
    for (size_t i = 0; i < uids->n; i++) {
        uint32_t end = uids->ranges[i].last;
        for (uint32_t done = uids->ranges[i].first - 1, last; done < end && !l->is_abandoned; done = last) {
            while (is_listed && uid <= done)
                is_listed = lookup->ops->next(lookup, &uid, &content);
            if (is_listed && uid == done + 1) {
                last = uid;
                (void)content_test(l, content);
            } else {
                last = is_listed && uid <= end ? uid - 1 : end;
                store_message_each(jmap_view(l->call), m->id, done + 1, last, message_test, l);
            }
        }
    }
}

static bool mailbox_test(void *arg, const struct store_mailbox *m)
{
    struct listing *l = arg;
    struct uid_set uids = {0};
    if (m->exists > 0)
        store_uids(jmap_view(l->call), m->id, &uids); /* none if the user may not read it */
    messages_test(l, m, &uids);
    uid_set_close(&uids);
    return !l->is_abandoned && jmap_yield(l->call);
}

/* ---- Emails ---- */

/* A content is two Emails if it has both kinds of EMAILID. */
static struct email_entry *emails_list(const struct email_filter *f, const struct listing *l, size_t *n_r)
{
    struct jmap_call *c = f->call;
    struct email_entry *entries = arena_alloc(&c->arena, (2 * l->n + 1) * sizeof *entries);
    AUTO_ARENA a = {};
    struct store_email e;
    *n_r = 0;
    for (size_t i = 0; i < 2 * l->n && jmap_yield(c); i++) {
        if (store_email_get(jmap_view(c), &a, jmap_account(c), (l->contents[i / 2] << 1) + i % 2, &e) == 0 &&
            email_filter_range_has(f, &e))
            entries[(*n_r)++] = (struct email_entry){e.handle, e.thread, e.received_ms};
        arena_reset(&a);
    }
    qsort(entries, *n_r, sizeof *entries, store_email_entry_order);
    return entries;
}

const struct email_entry *email_candidates_list(const struct email_filter *f, struct search_judge *judge, size_t *n_r)
{
    struct jmap_call *c = f->call;
    struct store_mailbox m;
    struct listing l = {.call = c, .judge = judge, .contents = mem_alloc(CANDIDATES_MAX * sizeof *l.contents)};
    if (f->mailbox == 0)
        store_mailbox_each(jmap_view(c), jmap_account(c), mailbox_test, &l);
    else if (store_mailbox_get(jmap_view(c), f->mailbox, &m) == 0 && m.account == jmap_account(c))
        (void)mailbox_test(&l, &m);
    const struct email_entry *entries = l.is_abandoned ? NULL : emails_list(f, &l, n_r);
    number_map_close(&l.seen);
    mem_free(l.contents);
    return jmap_failed(c) ? NULL : entries;
}
