/* A body that is not here.
 *
 * It may be on its way into our own log all the while (a record out of a command, not synced yet): looked for there
 * first, each time.
 *
 *   resting ──tick, peer up──► asking ──record──► decoding (reader) ──► appending (blob writer) ──► done
 *      ▲                        │  ▲                   │
 *      │◄──── nobody left ──────┘  └── next peer ◄─────┴── damaged, not there, late, link down
 * One a hash: requests and the background fetch share it.
 *
 * A large one comes in pieces. Who wants to read it gets the piece that he asked for; the background fetch puts one after the other
 * into a draft, all from one peer. */
#include "replication/bodies/internal.h"

enum get_state { GET_RESTING, GET_ASKING, GET_DECODING, GET_APPENDING };
enum { BODY_GET_HEAD = BODY_HASH_SIZE + 8 + 1 };

struct get {
    struct task task;
    struct bulk *b;
    struct list item;
    struct body_hash hash;
    uint64_t from; /* octets before what is asked for */
    struct list waiters;
    enum get_state state;
    bool background, own_failed;
    unsigned round;
    int64_t retry_ms;
    uint64_t tried[BULK_PEERS_MAX];
    unsigned tried_n, absent_n;  /* absent: of those tried, that said they have none, or a damaged one */
    struct bytes *record, *body; /* record: or a piece */
    bool piece, whole;           /* whole: its last piece came */
    struct blob_draft *draft;    /* of the background fetch, after its first piece */
    int status;
    struct blob_append append;
};

struct waiter {
    struct task task;
    struct bulk *b;
    struct list item;
    struct body_get *g;
    struct body_hash hash;
    uint64_t from;
    int64_t deadline_ms;
};

static void get_ask(struct get *g);

static void waiter_end(struct waiter *w, int status, const struct get *g)
{
    list_remove(&w->item);
    w->g->status = status;
    w->g->body = status == 0 ? bytes_ref(g->body) : NULL;
    w->g->at = g ? g->from : 0;
    w->g->part = g && g->piece;
    task_post(w->g->home, &w->g->task);
    mem_free(w);
}

static void waiters_end(struct get *g, int status)
{
    while (!list_empty(&g->waiters))
        waiter_end(container_of(g->waiters.next, struct waiter, item), status, g);
}

/* Ends it for all who wait. */
static void get_end(struct get *g, int status)
{
    struct bulk *b = g->b;
    bool background = g->background;
    struct body_hash hash = g->hash;
    list_remove(&g->item);
    waiters_end(g, status);
    bytes_unref(&g->record);
    bytes_unref(&g->body);
    blob_draft_unref(&g->draft);
    mem_free(g);
    if (background)
        missing_done(b, &hash, status);
}

static void appended(struct task *t)
{
    struct get *g = container_of(container_of(t, struct blob_append, task), struct get, append);
    g->b->outstanding--;
    if (g->append.status == ERR_IO)
        bulk_fatal(g->b, ERR_IO, "cannot append a message body");
    if (g->append.status != 0 && g->background && list_empty(&g->waiters))
        get_end(g, g->append.status);
    else
        get_end(g, 0); /* who wants to read it has it, whether or not it could be kept */
}

/* What came was of no use: the next one is asked. */
static void damaged(struct get *g)
{
    log_event(LOG_WARN, "peer sent a damaged body", LOG_U("peer", g->tried[g->tried_n - 1]), LOG_E("error", g->status));
    bytes_unref(&g->record);
    blob_draft_unref(&g->draft);
    g->absent_n++;
    get_ask(g);
}

/* ---- a large one, in the background ---- */

static void took(struct task *t);

static void take_run(struct task *t)
{
    struct get *g = container_of(t, struct get, task);
    g->status = blob_draft_take(g->draft, bytes_slice(g->record), &g->whole);
    t->run = took;
    bulk_home(g->b, t);
}

static void piece_take(struct get *g)
{
    if (!g->draft)
        g->draft = blob_draft_new(g->b->c.blobs);
    g->task.run = take_run;
    g->b->outstanding++;
    blob_draft_post(g->b->c.blobs, &g->task);
}

static bool piece_ask(struct get *g, struct peer *p);

static void took(struct task *t)
{
    struct get *g = container_of(t, struct get, task);
    struct bulk *b = g->b;
    struct body_hash name = blob_draft_name(g->draft);
    b->outstanding--;
    bytes_unref(&g->record);
    if (g->status == 0 && g->whole && !body_hash_eq(&name, &g->hash))
        g->status = ERR_CORRUPT;
    if (g->status == ERR_IO)
        bulk_fatal(b, ERR_IO, "cannot write a large message body");
    if (b->stopping || g->status == ERR_IO || g->status == ERR_NOSPACE) {
        get_end(g, b->stopping ? ERR_CANCELED : g->status);
    } else if (g->status) {
        damaged(g);
    } else if (g->whole) {
        struct store_position p;
        store_position(b->c.store, &p);
        blob_draft_until(g->draft, p.time_ms > 0 ? p.time_ms : 1); /* as in decoded */
        g->state = GET_APPENDING;
        g->append = (struct blob_append){.task = {.run = appended}, .home = &b->loop.queue, .draft = g->draft};
        b->outstanding++;
        blob_append(b->c.blobs, &g->append);
    } else if (!piece_ask(g, bulk_peer_find(b, g->tried[g->tried_n - 1]))) {
        blob_draft_unref(&g->draft);
        get_ask(g);
    }
}

/* ---- what came ---- */

static void decoded(struct task *t)
{
    struct get *g = container_of(t, struct get, task);
    g->b->outstanding--;
    if (g->b->stopping) {
        get_end(g, ERR_CANCELED);
        return;
    }
    if (g->status != 0) {
        damaged(g);
        return;
    }
    if (g->piece) {
        waiters_end(g, 0);
        bytes_unref(&g->body);
        if (g->background)
            piece_take(g);
        else
            get_end(g, 0);
        return;
    }
    struct store_position p;
    store_position(g->b->c.store, &p);
    blob_record_keep(g->record, p.time_ms); /* who looked at the state before the reference removes nothing */
    g->state = GET_APPENDING;
    g->append = (struct blob_append){.task = {.run = appended}, .home = &g->b->loop.queue, .record = g->record};
    g->b->outstanding++;
    blob_append(g->b->c.blobs, &g->append);
}

/* A reader's thread. */
static void decode(struct task *t)
{
    struct get *g = container_of(t, struct get, task);
    g->status = g->piece ? blob_piece_unpack(bytes_slice(g->record), &g->body)
                         : blob_decode(bytes_slice(g->record), true, &g->body);
    t->run = decoded;
    bulk_home(g->b, t);
}

static int record_take(struct get *g, struct slice payload)
{
    struct reader r = {.in = payload};
    struct body_hash hash;
    uint64_t size;
    int status = (int32_t)read_u32(&r);
    if (!r.failed && status < 0)
        return status;
    g->piece = read_u8(&r);
    if (r.failed || status > 0)
        return ERR_PROTOCOL;
    if (!g->piece)
        status = blob_record_check(r.in, &hash, &size);
    if (status == 0 && !g->piece && !body_hash_eq(&hash, &g->hash))
        status = ERR_CORRUPT;
    if (status == 0)
        g->record = bytes_copy(r.in);
    return status;
}

static void answered(void *arg, int status, struct slice payload)
{
    struct get *g = arg;
    struct peer *p = status == 0 ? bulk_peer_find(g->b, g->tried[g->tried_n - 1]) : NULL;
    g->state = GET_RESTING;
    if (p)
        stall_heard(p);
    if (status == 0)
        status = record_take(g, payload);
    if (g->b->stopping) {
        get_end(g, ERR_CANCELED);
        return;
    }
    if (status != 0) {
        blob_draft_unref(&g->draft);
        g->absent_n += status == ERR_NOTFOUND || status == ERR_CORRUPT;
        get_ask(g);
        return;
    }
    g->state = GET_DECODING;
    if (g->piece && list_empty(&g->waiters)) {
        piece_take(g);
        return;
    }
    g->task.run = decode;
    g->b->outstanding++;
    bulk_read_post(g->b, &g->task);
}

/* All who answer say so, and would know: what was acknowledged is on a majority of the voters. */
static bool nobody_has_it(const struct get *g)
{
    const struct bulk *b = g->b;
    unsigned voters = b->self_voter, asked = b->self_voter;
    for (unsigned i = 0; i < b->peer_n; i++) {
        const struct bulk_peer *info = &b->peers[i]->info;
        voters += info->voter;
        for (unsigned k = 0; info->voter && k < g->tried_n; k++)
            asked += g->tried[k] == info->id;
    }
    return b->members_known && g->absent_n == g->tried_n && asked >= voters / 2 + 1;
}

/* All that can be asked was asked. */
static void round_over(struct get *g)
{
    struct bulk *b = g->b;
    bool nobody = b->members_known && g->absent_n >= b->peer_n;
    g->state = GET_RESTING;
    g->round++;
    if (list_empty(&g->waiters)) {
        get_end(g, nobody_has_it(g) ? ERR_NOTFOUND : ERR_UNAVAILABLE);
        return;
    }
    if (nobody && g->round >= BULK_GET_ROUNDS) {
        get_end(g, ERR_NOTFOUND);
        return;
    }
    unsigned wait = g->round < 5 ? 50u << g->round : 1000;
    g->tried_n = g->absent_n = 0;
    g->retry_ms = clock_steady_ms() + wait;
    bulk_busy(b);
}

static void own_read(struct task *t)
{
    struct get *g = container_of(t, struct get, task);
    g->b->outstanding--;
    if (g->b->stopping) {
        get_end(g, ERR_CANCELED);
    } else if (g->status == 0) {
        get_end(g, 0);
    } else {
        g->own_failed = true;
        get_ask(g);
    }
}

/* A reader's thread. */
static void own_read_run(struct task *t)
{
    struct get *g = container_of(t, struct get, task);
    struct blob_range r;
    g->status = blob_range_read(g->b->c.blobs, &g->hash, g->from, BULK_GET_WHOLE_MAX, &r);
    if (g->status == 0) {
        g->body = r.octets;
        g->piece = r.at > 0 || r.size > r.octets->n;
    }
    t->run = own_read;
    bulk_home(g->b, t);
}

/* From that peer, what follows what is there. */
static bool piece_ask(struct get *g, struct peer *p)
{
    uint8_t head[BODY_GET_HEAD];
    memcpy(head, g->hash.b, BODY_HASH_SIZE);
    put_le64(head + BODY_HASH_SIZE, g->draft ? blob_draft_size(g->draft) : g->from);
    head[BODY_HASH_SIZE + 8] = list_empty(&g->waiters); /* hot only */
    struct link *l = p ? peer_link(p) : NULL;
    struct slice ask = slice_make(head, sizeof head);
    bool patient =
        !g->b->self_voter && list_empty(&g->waiters); /* asking again would fill a standby's link with duplicates */
    if (!l || (patient ? link_request_patient(l, LINK_BODY_GET, ask, BULK_GET_MS, answered, g)
                       : link_request(l, LINK_BODY_GET, ask, (struct slice){0}, BULK_GET_MS, answered, g)))
        return false;
    g->state = GET_ASKING;
    return true;
}

static void get_ask(struct get *g)
{
    struct bulk *b = g->b;
    struct peer *p;
    if (!g->own_failed && blob_has(b->c.blobs, &g->hash)) {
        g->state = GET_DECODING;
        g->task.run = own_read_run;
        b->outstanding++;
        bulk_read_post(b, &g->task);
        return;
    }
    while (g->tried_n < BULK_PEERS_MAX && (p = bulk_peer_best(b, g->tried, g->tried_n))) {
        g->tried[g->tried_n++] = p->info.id;
        if (piece_ask(g, p))
            return;
    }
    round_over(g);
}

/* ---- requests ---- */

/* Nobody who wants to read waits for all of a large one. */
static struct get *get_find(struct bulk *b, const struct body_hash *hash, uint64_t from, bool background)
{
    LIST_EACH_OF(struct get, g, &b->gets, item)
        if (body_hash_eq(&g->hash, hash) && g->from == from && (background || !g->draft))
            return g;
    return NULL;
}

static struct get *get_new(struct bulk *b, const struct body_hash *hash, uint64_t from)
{
    struct get *g = mem_zalloc(sizeof(*g));
    g->b = b;
    g->hash = *hash;
    g->from = from;
    list_init(&g->waiters);
    list_append(&b->gets, &g->item);
    bulk_busy(b);
    return g;
}

static void waiter_run(struct task *t)
{
    struct waiter *w = container_of(t, struct waiter, task);
    struct bulk *b = w->b;
    if (b->stopping) {
        waiter_end(w, ERR_CANCELED, NULL);
        return;
    }
    struct get *g = get_find(b, &w->hash, w->from, false);
    bool fresh = g == NULL;
    if (fresh)
        g = get_new(b, &w->hash, w->from);
    list_append(&g->waiters, &w->item);
    if (fresh)
        get_ask(g);
}

void bulk_body_get(struct bulk *b, struct body_get *g)
{
    struct waiter *w = mem_zalloc(sizeof(*w));
    w->task.run = waiter_run;
    w->b = b;
    w->g = g;
    w->hash = g->hash;
    w->from = g->from / BLOB_BLOCK * BLOB_BLOCK;
    w->deadline_ms = g->deadline_ms ? g->deadline_ms : clock_steady_ms() + BULK_DEADLINE_MS;
    list_init(&w->item);
    bulk_home(b, &w->task);
}

void get_background(struct bulk *b, const struct body_hash *hash)
{
    struct get *g = get_find(b, hash, 0, true);
    if (g && g->background) {
        missing_done(b, hash, 0); /* counted already */
        return;
    }
    if (take_comes(b, hash) || blob_waits(b->c.blobs, hash)) {
        missing_done(b, hash, ERR_BUSY);
        return;
    }
    if (g) {
        g->background = true;
        return;
    }
    g = get_new(b, hash, 0);
    g->background = true;
    get_ask(g);
}

static void retry(struct get *g)
{
    g->retry_ms = 0;
    get_ask(g);
}

void get_peer_up(struct bulk *b)
{
    LIST_EACH_OF(struct get, g, &b->gets, item)
        if (g->state == GET_RESTING)
            retry(g);
}

void get_tick(struct bulk *b, int64_t now)
{
    LIST_EACH_OF(struct get, g, &b->gets, item) {
        LIST_EACH_OF(struct waiter, w, &g->waiters, item)
            if (w->deadline_ms <= now)
                waiter_end(w, ERR_UNAVAILABLE, NULL);
        if (g->state == GET_RESTING && g->retry_ms <= now)
            retry(g);
    }
}

/* What is at another thread or a peer ends when it comes back. */
void get_stop(struct bulk *b)
{
    LIST_EACH_OF(struct get, g, &b->gets, item) {
        while (!list_empty(&g->waiters))
            waiter_end(container_of(g->waiters.next, struct waiter, item), ERR_CANCELED, NULL);
        if (g->state == GET_RESTING)
            get_end(g, ERR_CANCELED);
    }
}
