/* The other end of push.c: a large body that comes in pieces goes to a draft of our own, one piece after the other.
 *
 *   piece ──► waits for those before it ──► drafter (unpacked, hashed, written) ──answer──► …
 *                                              └── the header: appended to the log, then answered */
#include "replication/bodies/internal.h"

enum { COMES_MS = 5000 }; /* who was not heard of for so long is not waited for */

struct piece {
    struct piece *next;
    uint64_t request;
    struct bytes *frame;
    struct slice blocks; /* in it */
};

struct take {
    struct task task;
    struct blob_append append;
    struct list item; /* conn.takes: who was heard of last is last */
    struct conn *c;
    uint64_t id;
    struct body_hash name; /* zeros while nobody knows it */
    struct blob_draft *draft;
    struct piece *first, **last;
    int status;
    bool running, whole, dropped;
    int64_t heard_ms;
};

static void piece_answer(struct take *t, int status)
{
    struct piece *p = t->first;
    t->first = p->next;
    if (!t->first)
        t->last = &t->first;
    t->c->receiving -= p->frame->n;
    conn_answer(t->c, p->request, status);
    bytes_unref(&p->frame);
    mem_free(p);
}

static void take_end(struct take *t, int status)
{
    while (t->first)
        piece_answer(t, status);
    list_remove(&t->item);
    blob_draft_unref(&t->draft);
    conn_unref(t->c);
    mem_free(t);
}

static void run(struct take *t);

static void appended(struct task *task)
{
    struct take *t = container_of(container_of(task, struct blob_append, task), struct take, append);
    t->c->b->outstanding--;
    if (t->append.status == ERR_IO)
        bulk_fatal(t->c->b, ERR_IO, "cannot append a message body");
    take_end(t, t->append.status);
}

static void came_home(struct task *task)
{
    struct take *t = container_of(task, struct take, task);
    struct bulk *b = t->c->b;
    if (t->status == 0 && t->whole && !t->dropped) {
        t->append = (struct blob_append){.task = {.run = appended}, .home = &b->loop.queue, .draft = t->draft};
        blob_append(b->c.blobs, &t->append);
        return;
    }
    b->outstanding--;
    t->running = false;
    if (t->status == ERR_IO)
        bulk_fatal(b, ERR_IO, "cannot write a large message body");
    if (t->status == ERR_CORRUPT || t->status == ERR_PROTOCOL)
        log_event(LOG_ERROR, "peer sent a damaged body", LOG_U("peer", t->c->hello.node_id), LOG_E("error", t->status));
    if (t->status || t->dropped) {
        take_end(t, t->status);
        return;
    }
    piece_answer(t, 0);
    if (t->first)
        run(t);
}

static void take_run(struct task *task)
{
    struct take *t = container_of(task, struct take, task);
    struct bulk *b = t->c->b;
    t->status = blob_draft_take(t->draft, t->first->blocks, &t->whole);
    task->run = came_home;
    bulk_home(b, task);
}

static void run(struct take *t)
{
    t->running = true;
    t->task.run = take_run;
    t->c->b->outstanding++;
    blob_draft_post(t->c->b->c.blobs, &t->task);
}

/* ---- for serve.c ---- */

/* From the end: that is where those are that move. */
static struct take *take_find(struct conn *c, uint64_t id)
{
    for (struct list *it = c->takes.prev; it != &c->takes; it = it->prev) {
        struct take *t = container_of(it, struct take, item);
        if (t->id == id)
            return t;
    }
    return NULL;
}

static struct take *take_new(struct conn *c, uint64_t id)
{
    struct take *t = mem_zalloc(sizeof(*t));
    t->c = c;
    t->id = id;
    t->draft = blob_draft_new(c->b->c.blobs);
    t->last = &t->first;
    list_init(&t->item);
    c->refs++;
    return t;
}

void take_piece(struct conn *c, uint64_t request, struct slice payload)
{
    struct reader r = {.in = payload};
    uint64_t id = read_u64(&r), from = read_u64(&r);
    struct slice name = read_exact(&r, BODY_HASH_SIZE);
    struct take *t = take_find(c, id);
    int status = r.failed                                      ? ERR_PROTOCOL
                 : !t && from > 0                              ? ERR_NOTFOUND /* the sender begins anew */
                 : payload.n > BULK_RECEIVE_MAX - c->receiving ? ERR_BUSY
                                                               : 0;
    if (status) {
        conn_answer(c, request, status);
        return;
    }
    if (!t)
        t = take_new(c, id);
    list_remove(&t->item);
    list_append(&c->takes, &t->item);
    t->heard_ms = clock_steady_ms();
    memcpy(t->name.b, name.p, BODY_HASH_SIZE);
    struct piece *p = mem_zalloc(sizeof(*p));
    p->request = request;
    p->frame = link_keep(c->link, payload);
    p->blocks = slice_from(bytes_slice(p->frame), payload.n - r.in.n);
    c->receiving += p->frame->n;
    *t->last = p;
    t->last = &p->next;
    if (!t->running)
        run(t);
}

void take_drop(struct conn *c, struct slice payload)
{
    struct reader r = {.in = payload};
    struct take *t = take_find(c, read_u64(&r));
    if (!t)
        return;
    if (t->running)
        t->dropped = true;
    else
        take_end(t, ERR_CANCELED);
}

bool take_comes(struct bulk *b, const struct body_hash *hash)
{
    int64_t since = clock_steady_ms() - COMES_MS;
    LIST_EACH_OF(struct conn, c, &b->conns, item) {
        for (struct list *it = c->takes.prev; it != &c->takes; it = it->prev) {
            struct take *t = container_of(it, struct take, item);
            if (t->heard_ms < since)
                break;
            if (body_hash_eq(&t->name, hash))
                return true;
        }
    }
    return false;
}

void take_tick(struct conn *c, int64_t now)
{
    while (!list_empty(&c->takes)) {
        struct take *t = container_of(c->takes.next, struct take, item);
        if (t->running || now - t->heard_ms < BULK_TAKE_IDLE_MS)
            return;
        take_end(t, ERR_TIMEOUT);
    }
}

void take_stop(struct conn *c)
{
    LIST_EACH_OF(struct take, t, &c->takes, item) {
        t->dropped = true;
        if (!t->running) /* else when it comes home */
            take_end(t, ERR_CLOSED);
    }
}
