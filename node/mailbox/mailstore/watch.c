/* Who is told when something changes. The applier's thread makes one task for each worker where somebody may want to know, and
 * the worker finds out who, by hash: a change costs the same however many mailboxes are watched. */
#include "node/mailbox/mailstore/mailstore.h"

/* ---- one mailbox ---- */

static struct backend_watch **watches_of(struct worker_backend *w, uint64_t mailbox)
{
    return &w->watches[mailbox % WATCH_BUCKETS];
}

void backend_watch(struct backend *b, struct backend_watch *watch)
{
    struct worker_backend *w = worker_of(b);
    struct backend_watch **first = watches_of(w, watch->mailbox);
    watch->prev = NULL;
    watch->next = *first;
    if (*first)
        (*first)->prev = watch;
    *first = watch;
    atomic_fetch_add(&w->watch_n[watch->mailbox % WATCH_BUCKETS], 1);
}

void backend_unwatch(struct backend *b, struct backend_watch *watch)
{
    struct worker_backend *w = worker_of(b);
    if (watch->prev)
        watch->prev->next = watch->next;
    else
        *watches_of(w, watch->mailbox) = watch->next;
    if (watch->next)
        watch->next->prev = watch->prev;
    watch->prev = watch->next = NULL;
    atomic_fetch_sub(&w->watch_n[watch->mailbox % WATCH_BUCKETS], 1);
}

/* ---- all mailboxes of an account ---- */

static struct backend_listener **listeners_of(struct worker_backend *w, uint64_t account)
{
    return &w->listeners[account % WATCH_BUCKETS];
}

void backend_listen(struct backend *b, struct backend_listener *l)
{
    struct worker_backend *w = worker_of(b);
    struct backend_listener **first = listeners_of(w, l->account);
    l->prev = NULL;
    l->next = *first;
    if (*first)
        (*first)->prev = l;
    *first = l;
    atomic_fetch_add(&w->listener_n, 1);
}

void backend_unlisten(struct backend *b, struct backend_listener *l)
{
    struct worker_backend *w = worker_of(b);
    if (l->prev)
        l->prev->next = l->next;
    else
        *listeners_of(w, l->account) = l->next;
    if (l->next)
        l->next->prev = l->prev;
    l->prev = l->next = NULL;
    atomic_fetch_sub(&w->listener_n, 1);
}

/* ---- telling ---- */

struct told {
    struct task task;
    struct worker_backend *worker;
    struct store_change c; /* what it points to is in `memory` */
    struct arena memory;
};

/* changed() may unwatch its own watch and no other, so the next one is taken first. */
static void watches_tell(struct worker_backend *w, uint64_t mailbox)
{
    for (struct backend_watch *at = *watches_of(w, mailbox), *next; at; at = next) {
        next = at->next;
        if (at->mailbox == mailbox)
            at->changed(at);
    }
}

static void listeners_tell(struct worker_backend *w, uint64_t account, const struct backend_change *c)
{
    for (struct backend_listener *l = *listeners_of(w, account); l; l = l->next)
        if (l->account == account && (c->kind == CHANGE_MESSAGES || l->viewer == account))
            l->changed(l, c);
}

static struct slice shared_name(struct arena *a, struct slice address, struct slice name)
{
    return name.n ? store_shared_name(a, address, name) : name;
}

/* Of a name: to the owner as he calls it, to all others as they do. */
static void names_tell(struct told *t)
{
    const struct store_change *c = &t->c;
    struct backend_change told = {.kind = (enum change_kind)c->kind,
                                  .mailbox = c->mailbox,
                                  .by = c->by.seq,
                                  .name = c->name,
                                  .more = c->more,
                                  .use = (enum special_use)c->use,
                                  .own = true,
                                  .subscribed = c->subscribed,
                                  .rights = c->rights};
    struct backend_change others = told;
    others.own = false;
    others.subscribed = c->kind != STORE_CHANGE_SUBSCRIPTION || c->subscribed;
    others.use = USE_NONE;
    others.name = shared_name(&t->memory, c->address, c->name);
    if (c->kind == STORE_CHANGE_NAME)
        others.more = shared_name(&t->memory, c->address, c->more);
    for (size_t i = 0; i < c->to_n; i++)
        listeners_tell(t->worker, c->to[i], c->to[i] == c->account ? &told : &others);
}

static void told_run(struct task *task)
{
    struct told *t = container_of(task, struct told, task);
    const struct store_change *c = &t->c;
    struct backend_change messages = {
        .kind = CHANGE_MESSAGES, .mailbox = c->mailbox, .by = c->by.seq, .since = c->since, .uidnext = c->uidnext};
    if (c->kind != STORE_CHANGE_MESSAGES) {
        names_tell(t);
    } else {
        watches_tell(t->worker, c->mailbox);
        listeners_tell(t->worker, c->account, &messages);
    }
    arena_close(&t->memory);
    mem_free(t);
}

static struct told *told_new(struct worker_backend *w, const struct store_change *c)
{
    struct told *t = mem_zalloc(sizeof *t);
    t->task.run = told_run;
    t->worker = w;
    t->c = *c;
    if (c->kind == STORE_CHANGE_MESSAGES)
        return t;
    struct slice to = arena_copy(&t->memory, slice_make(c->to, c->to_n * sizeof *c->to));
    t->c.to = (const uint64_t *)(const void *)to.p;
    t->c.address = arena_copy(&t->memory, c->address);
    t->c.name = arena_copy(&t->memory, c->name);
    t->c.more = arena_copy(&t->memory, c->more);
    return t;
}

void services_changed(struct services *s, const struct store_change *c)
{
    for (unsigned i = 0; i < s->worker_n; i++) {
        struct worker_backend *w = s->workers[i];
        bool watched = c->kind == STORE_CHANGE_MESSAGES && atomic_load(&w->watch_n[c->mailbox % WATCH_BUCKETS]) > 0;
        if (watched || atomic_load(&w->listener_n) > 0)
            task_post(home_of(w), &told_new(w, c)->task);
    }
}
