/* A body on its way to a majority.
 *
 *   put ── own append ──────────────► own log ──┐
 *     └─── copy to each member: waiting ─► sent ┴─► votes; majority of voters: complete
 *                                  ▲         │
 *                                  └─────────┘ link down, window full, queue full, peer busy
 * A complete put drops the copies that still wait: that member fetches the body when it finds it missing. So a member
 * that is behind holds no memory here past its window.
 *
 * With the two-zone rule (body_put.two_zones) the copies must also be in two zones; a standby's counts for that.
 *
 * A large one is not in memory: a push (push.c) takes its draft to a member, and may begin while that grows, before it is put. */
#include "replication/bodies/internal.h"

#include "base/numbers.h"

struct body_sending {
    struct task begin, task, grew; /* to the loop */
    atomic_bool grew_posted;
    struct bulk *b;
    struct body_put *asked; /* until the loop has it */
    struct body_put *p;     /* NULL: not put yet, or completed */
    bool ahead;             /* not put yet */
    struct bytes *record;
    struct blob_draft *draft; /* instead of it */
    int64_t asked_ms, deadline_ms;
    struct list item; /* bulk.puts, while not complete */
    struct list copies;
    unsigned refs; /* itself while not complete, own append, copies */
    struct blob_append own;
    bool own_done;
    int failed; /* why a copy or the own append ended without a vote */
    uint64_t votes[BULK_PEERS_MAX];
    unsigned vote_n;
};

struct copy {
    struct list item; /* peer.waiting */
    struct list in_put;
    struct body_sending *put;
    struct peer *peer;
    struct push *push; /* of a draft, while it is sent */
    bool late;         /* its push goes on after the put is complete */
};

static void put_unref(struct body_sending *u)
{
    if (--u->refs > 0)
        return;
    bytes_unref(&u->record);
    blob_draft_unref(&u->draft);
    mem_free(u);
}

static void copy_free(struct copy *c)
{
    c->peer->late_pushes -= c->late;
    list_remove(&c->item);
    list_remove(&c->in_put);
    put_unref(c->put);
    mem_free(c);
}

/* Those that wait; what was sent ends with its answer. pushes: large ones that are under way, too. Each of those keeps its draft on
 * this disk, so only a few may go on for a peer that is behind. */
static void copies_end(struct body_sending *u, bool pushes)
{
    LIST_EACH_OF(struct copy, c, &u->copies, in_put) {
        if (c->push && (pushes || c->peer->late_pushes >= BULK_LATE_PUSHES_MAX)) {
            push_drop(&c->push);
        } else if (list_empty(&c->item)) {
            c->late = c->push != NULL;
            c->peer->late_pushes += c->late;
            continue;
        }
        copy_free(c);
    }
}

static void put_complete(struct body_sending *u, int status)
{
    struct body_put *p = PTR_TAKE(u->p);
    if (!p)
        return;
    list_remove(&u->item);
    copies_end(u, status != 0);
    p->status = status;
    task_post(p->home, &p->task);
    put_unref(u);
}

static bool sends_to(const struct body_sending *u, uint64_t id)
{
    LIST_EACH(it, next, &u->copies) {
        if (container_of(it, struct copy, in_put)->peer->info.id == id)
            return true;
    }
    return false;
}

static int refusal(const struct body_sending *u)
{
    return u->failed == ERR_NOSPACE ? ERR_NOSPACE : ERR_UNAVAILABLE;
}

/* Whether two zones have it; with `possibly`, whether they still may. */
static bool is_in_two_zones(const struct body_sending *u, bool possibly)
{
    const struct bulk *b = u->b;
    bool own = u->own_done ? u->own.status == 0 : possibly;
    const char *first = own && b->c.zone && b->c.zone[0] ? b->c.zone : NULL;
    for (unsigned i = 0; i < b->peer_n; i++) {
        const struct peer *p = b->peers[i];
        if (!p->info.zone[0] ||
            !(u64_is_among(p->info.id, u->votes, u->vote_n) || (possibly && !p->stalled && sends_to(u, p->info.id))))
            continue;
        if (first && strcmp(first, p->info.zone) != 0)
            return true;
        first = p->info.zone;
    }
    return false;
}

/* Counts by the present voters: membership may have changed under way. */
static void put_check(struct body_sending *u)
{
    struct bulk *b = u->b;
    if (!u->p || !b->members_known)
        return;
    unsigned voters = b->self_voter, votes = b->self_voter && u->own_done && u->own.status == 0, possible = votes;
    possible += b->self_voter && !u->own_done;
    for (unsigned i = 0; i < b->peer_n; i++) {
        const struct bulk_peer *info = &b->peers[i]->info;
        if (!info->voter)
            continue;
        voters++;
        bool yes = u64_is_among(info->id, u->votes, u->vote_n);
        votes += yes;
        possible += yes || sends_to(u, info->id);
    }
    if (voters > 0 && votes >= voters / 2 + 1 && (!u->p->two_zones || is_in_two_zones(u, false)))
        put_complete(u, 0);
    else if (u->own_done && u->own.status != 0)
        put_complete(u, u->own.status); /* a full disk refuses mail, though others might take it */
    else if ((voters > 0 && possible < voters / 2 + 1) || (u->p->two_zones && !is_in_two_zones(u, true)))
        put_complete(u, refusal(u));
}

/* ---- copies ---- */

static void copy_wait(struct copy *c)
{
    list_append(&c->peer->waiting, &c->item);
    bulk_busy(c->peer->b);
}

static void copy_ended(struct copy *c, int status)
{
    struct body_sending *u = c->put;
    struct peer *p = c->peer;
    u->refs++;
    if ((u->p || u->ahead) && (status == ERR_CLOSED || status == ERR_BUSY)) {
        copy_wait(c); /* after a reconnect, or at the next tick */
    } else {
        if (status == 0 && u->vote_n < BULK_PEERS_MAX)
            u->votes[u->vote_n++] = p->info.id;
        else if (status != 0)
            u->failed = status;
        copy_free(c);
        put_check(u);
    }
    put_unref(u);
    if (status != ERR_BUSY && status != ERR_CLOSED)
        put_peer_flush(p);
}

int bulk_status(int status, struct slice payload)
{
    struct reader r = {.in = payload};
    if (status == 0) {
        status = (int32_t)read_u32(&r);
        if (r.failed || status > 0)
            status = ERR_PROTOCOL;
    }
    return status;
}

static void copy_answered(void *arg, int status, struct slice payload)
{
    struct copy *c = arg;
    c->peer->window -= c->put->record->n;
    if (status == 0)
        stall_heard(c->peer);
    copy_ended(c, bulk_status(status, payload));
}

static void copy_pushed(void *arg, int status)
{
    struct copy *c = arg;
    c->push = NULL;
    copy_ended(c, status == ERR_NOTFOUND ? ERR_BUSY : status); /* it has lost what came before */
}

/* A large one takes as long as it takes, while it moves. */
static void copy_moves(void *arg)
{
    struct copy *c = arg;
    struct body_sending *u = c->put;
    stall_heard(c->peer);
    int64_t least = clock_steady_ms() + BULK_DEADLINE_MS;
    u->deadline_ms = u->deadline_ms > least ? u->deadline_ms : least;
}

void put_peer_flush(struct peer *p)
{
    struct link *l;
    while (!list_empty(&p->waiting) && (l = peer_link(p))) {
        struct copy *c = container_of(p->waiting.next, struct copy, item);
        struct body_sending *u = c->put;
        if (u->draft) {
            static const struct push_events EVENTS = {copy_moves, copy_pushed};
            list_remove(&c->item);
            c->push = push_begin(p, u->draft, &EVENTS, c);
            continue;
        }
        size_t n = u->record->n;
        if (p->window > 0 && p->window + n > BULK_PUT_WINDOW)
            return;
        int rv = link_request_bytes(l, LINK_BODY_PUT, (struct slice){0}, u->record, bulk_left_ms(u->deadline_ms),
                                    copy_answered, c);
        if (rv != 0)
            return; /* ERR_BUSY: when drained; ERR_CLOSED: when up */
        list_remove(&c->item);
        p->window += n;
    }
    push_peer_flush(p);
}

static void copy_add(struct body_sending *u, struct peer *p)
{
    struct copy *c = mem_zalloc(sizeof(*c));
    c->put = u;
    c->peer = p;
    list_init(&c->item);
    u->refs++;
    list_append(&u->copies, &c->in_put);
    copy_wait(c);
}

void put_peer_added(struct bulk *b, struct peer *p)
{
    LIST_EACH_OF(struct body_sending, u, &b->puts, item)
        if (!u64_is_among(p->info.id, u->votes, u->vote_n))
            copy_add(u, p);
    put_peer_flush(p);
}

void put_peer_removed(struct peer *p)
{
    while (!list_empty(&p->waiting))
        copy_free(container_of(p->waiting.next, struct copy, item));
    ENSURE(p->window == 0 && p->pieces == 0);
}

void put_members_changed(struct bulk *b)
{
    LIST_EACH(it, next, &b->puts) {
        put_check(container_of(it, struct body_sending, item));
    }
}

/* The peers first: their disks work while ours does. */
static void copies_begin(struct body_sending *u)
{
    struct bulk *b = u->b;
    for (unsigned i = 0; i < b->peer_n; i++) {
        if (!u64_is_among(b->peers[i]->info.id, u->votes, u->vote_n) && !sends_to(u, b->peers[i]->info.id))
            copy_add(u, b->peers[i]);
        put_peer_flush(b->peers[i]);
    }
}

/* ---- ahead ---- */

static void copies_grew(struct body_sending *u)
{
    LIST_EACH_OF(struct copy, c, &u->copies, in_put)
        if (c->push)
            push_grew(c->push);
}

static void grew_run(struct task *t)
{
    struct body_sending *u = container_of(t, struct body_sending, grew);
    atomic_store(&u->grew_posted, false);
    copies_grew(u);
}

void replication_body_grew(struct body_sending *u)
{
    if (!atomic_exchange(&u->grew_posted, true))
        bulk_home(u->b, &u->grew);
}

static void drop_run(struct task *t)
{
    struct body_sending *u = container_of(t, struct body_sending, task);
    u->ahead = false;
    copies_end(u, true);
    put_unref(u);
}

void replication_body_drop(struct body_sending **up)
{
    struct body_sending *u = PTR_TAKE(*up);
    if (!u)
        return;
    u->task.run = drop_run;
    bulk_home(u->b, &u->task);
}

static struct body_sending *sending_new(struct bulk *b)
{
    struct body_sending *u = mem_zalloc(sizeof(*u));
    u->b = b;
    u->refs = 1;
    u->grew.run = grew_run;
    list_init(&u->item);
    list_init(&u->copies);
    return u;
}

static void begin_run(struct task *t)
{
    struct body_sending *u = container_of(t, struct body_sending, begin);
    if (!u->b->stopping)
        copies_begin(u);
}

struct body_sending *bulk_body_ahead(struct bulk *b, struct blob_draft *d)
{
    struct body_sending *u = sending_new(b);
    u->draft = blob_draft_ref(d);
    u->ahead = true;
    u->begin.run = begin_run;
    bulk_home(b, &u->begin);
    return u;
}

/* ---- requests ---- */

static void own_appended(struct task *t)
{
    struct body_sending *u = container_of(container_of(t, struct blob_append, task), struct body_sending, own);
    struct bulk *b = u->b;
    u->own_done = true;
    b->outstanding--;
    if (u->own.status == ERR_IO)
        bulk_fatal(b, ERR_IO, "cannot append a message body");
    if (u->own.status != 0)
        u->failed = u->own.status;
    put_check(u);
    put_unref(u);
}

static void put_run(struct task *t)
{
    struct body_sending *u = container_of(t, struct body_sending, task);
    struct bulk *b = u->b;
    u->ahead = false;
    u->p = u->asked;
    u->asked_ms = clock_steady_ms();
    u->deadline_ms = u->p->deadline_ms ? u->p->deadline_ms : clock_steady_ms() + BULK_DEADLINE_MS;
    list_append(&b->puts, &u->item);
    bulk_busy(b);
    if (b->stopping || (u->record && u->record->n > LINK_FRAME_MAX - LINK_FRAME_HEADER)) {
        put_complete(u, b->stopping ? ERR_CANCELED : ERR_TOOBIG);
        return;
    }
    copies_begin(u);
    u->refs++;
    b->outstanding++;
    copies_grew(u);
    u->own = (struct blob_append){
        .task = {.run = own_appended}, .home = &b->loop.queue, .record = u->record, .draft = u->draft};
    blob_append(b->c.blobs, &u->own);
}

void bulk_refuse_clients(struct bulk *b, bool refuses)
{
    atomic_store(&b->refuses_clients, refuses);
}

void bulk_body_put(struct bulk *b, struct body_put *p)
{
    struct body_sending *u = p->ahead ? p->ahead : sending_new(b);
    p->ahead = NULL;
    u->task.run = put_run;
    u->asked = p;
    if (p->record)
        u->record = bytes_ref(p->record);
    else if (!u->draft)
        u->draft = blob_draft_ref(p->draft);
    bulk_home(b, &u->task);
}

void put_tick(struct bulk *b, int64_t now)
{
    LIST_EACH_OF(struct body_sending, u, &b->puts, item) {
        if (u->deadline_ms <= now ||
            client_is_refused(atomic_load(&b->refuses_clients), u->p->for_client, now - u->asked_ms))
            put_complete(u, refusal(u));
        else if (u->p->two_zones)
            put_check(u);
    }
    for (unsigned i = 0; i < b->peer_n; i++)
        put_peer_flush(b->peers[i]);
}

void put_stop(struct bulk *b)
{
    while (!list_empty(&b->puts))
        put_complete(container_of(b->puts.next, struct body_sending, item), ERR_CANCELED);
}
