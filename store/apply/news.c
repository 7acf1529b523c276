#include "store/apply/state.h"

/* What clients that watch names hear of (store_events.changed, RFC 5465). It is gathered during the batch and no part of the
 * state: who is told is found out while the rights are what they were. */

static struct store_change *news_add(struct store *s, enum store_change_kind kind, uint64_t account, struct slice name)
{
    const struct account *a = batch_account(s, account);
    struct news *n = arena_alloc(&s->batch_arena, sizeof *n);
    n->c = (struct store_change){.kind = kind,
                                 .account = account,
                                 .by = s->request,
                                 .address = a ? a->r.address : (struct slice){0},
                                 .name = arena_copy(&s->batch_arena, name)};
    *(s->news ? s->news_last : &s->news) = n;
    s->news_last = &n->next;
    return &n->c;
}

static void heard_by(struct store *s, struct store_change *c, const uint64_t *to, size_t n)
{
    uint64_t *kept = arena_alloc(&s->batch_arena, (n + 1) * sizeof *kept);
    memcpy(kept, to, n * sizeof *kept);
    c->to = kept;
    c->to_n = n;
}

static void heard_by_viewers(struct store *s, struct store_change *c, const struct mailbox *m)
{
    uint64_t to[VIEWERS_MAX];
    heard_by(s, c, to, mailbox_viewers(s, m, to));
}

static struct store_change *mailbox_add(struct store *s, enum store_change_kind kind, const struct mailbox *m)
{
    struct name_record name;
    struct store_change *c = news_add(s, kind, m->r.account, m->r.name);
    batch_name_get(s, m->r.account, m->r.name, &name);
    c->mailbox = m->id;
    c->use = m->r.use;
    c->subscribed = name.subscribed;
    return c;
}

void news_name(struct store *s, const struct mailbox *m, struct slice was)
{
    if (!s->events.changed)
        return;
    struct store_change *c = mailbox_add(s, STORE_CHANGE_NAME, m);
    c->more = arena_copy(&s->batch_arena, was);
    heard_by_viewers(s, c, m);
}

void news_rights(struct store *s, const struct mailbox *m, const uint64_t *to, size_t n)
{
    if (!s->events.changed || n == 0 || account_hidden(s, m->r.account))
        return;
    struct store_change *c = mailbox_add(s, STORE_CHANGE_NAME, m);
    c->rights = true;
    heard_by(s, c, to, n);
}

void news_many(struct store *s, uint64_t account, const uint64_t *to, size_t n)
{
    if (s->events.changed && n > 0)
        heard_by(s, news_add(s, STORE_CHANGE_MANY, account, (struct slice){0}), to, n);
}

void news_subscription(struct store *s, const struct account *owner, uint64_t mailbox, struct slice name, uint64_t to,
                       bool on)
{
    if (!s->events.changed)
        return;
    struct store_change *c = news_add(s, STORE_CHANGE_SUBSCRIPTION, owner->id, name);
    c->mailbox = mailbox;
    c->subscribed = on;
    heard_by(s, c, &to, 1);
}

void news_notes(struct store *s, const struct mailbox *m, enum annotation kind, struct slice names)
{
    if (!s->events.changed)
        return;
    struct store_change *c = mailbox_add(s, STORE_CHANGE_NOTES, m);
    c->more = arena_copy(&s->batch_arena, names);
    if (kind == ANNOTATION_SERVER) {
        c->mailbox = 0;
        c->name = (struct slice){0};
    }
    if (kind == ANNOTATION_SHARED)
        heard_by_viewers(s, c, m);
    else
        heard_by(s, c, &m->r.account, 1);
}

void news_tell(struct store *s)
{
    for (const struct news *n = s->news; n; n = n->next)
        s->events.changed(s->events.arg, &n->c);
}
