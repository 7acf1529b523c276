/* A draft on its way to a member, in pieces, while it may still be growing:
 *
 *   idle ──grew──► ready ──read (a reader's thread)──► sent ──answer──► …  ──► the header's answer: it is durable there
 *     ▲              │
 *     └─ no more ────┘
 * Of all that go to one member some pieces are under way at a time, and they take turns. */
#include "replication/bodies/internal.h"

enum {
    PIECES_MAX = 8,  /* to one peer: being read, waiting for the link, sent and not answered */
    PIECES_EACH = 4, /* of one push, sent and not answered */
    PIECE_MS = 60000,
    PIECE_HEAD = 16 + BODY_HASH_SIZE,
};

struct push {
    struct task task; /* to a reader and back */
    struct bulk *b;
    struct list item; /* peer.ready or peer.idle */
    struct peer *peer;
    struct blob_draft *draft;
    const struct push_events *ev; /* NULL: it has ended */
    void *arg;
    uint64_t id, from, next; /* octets; next: behind the piece that was read */
    struct bytes *piece;
    int read_status;
    unsigned flying;
    bool reading, last; /* last: the header is on its way */
};

static void release(struct push *u)
{
    if (u->reading || u->flying)
        return;
    blob_draft_unref(&u->draft);
    mem_free(u);
}

/* It holds a piece, or is about to. */
static void piece_drop(struct push *u)
{
    if (u->reading || u->piece)
        u->peer->pieces--;
    if (!u->reading)
        bytes_unref(&u->piece);
}

static void end(struct push *u, int status)
{
    const struct push_events *ev = u->ev; /* NULL: nobody wants to know */
    uint8_t id[8];
    put_le64(id, u->id);
    struct link *l = status && u->from > 0 ? peer_link(u->peer) : NULL;
    if (l)
        link_send(l, LINK_BODY_DROP, slice_make(id, sizeof id), (struct slice){0}); /* or it times out there */
    piece_drop(u);
    list_remove(&u->item);
    u->ev = NULL;
    if (ev)
        ev->done(u->arg, status);
    release(u);
}

static void answered(void *arg, int status, struct slice payload)
{
    struct push *u = arg;
    struct peer *p = u->peer;
    u->flying--;
    if (!u->last || u->flying) /* the header waits for the disk there, and for nobody's turn */
        p->pieces--;
    status = bulk_status(status, payload);
    if (!u->ev) {
        release(u);
    } else if (status || (u->last && !u->flying)) {
        end(u, status);
    } else {
        u->ev->moves(u->arg);
    }
    push_peer_flush(p);
}

static void piece_send(struct push *u)
{
    uint8_t head[PIECE_HEAD];
    struct body_hash name = blob_draft_name(u->draft);
    put_le64(head, u->id);
    put_le64(head + 8, u->from);
    memcpy(head + 16, name.b, BODY_HASH_SIZE);
    struct link *l = peer_link(u->peer);
    if (!l ||
        link_request_bytes(l, LINK_BODY_PIECE, slice_make(head, sizeof head), u->piece, PIECE_MS, answered, u) != 0)
        return; /* ERR_BUSY: when drained; ERR_CLOSED: push_peer_down follows */
    bytes_unref(&u->piece);
    u->flying++;
    u->last = u->next == u->from;
    u->peer->pieces -= u->last;
    u->from = u->next;
    list_remove(&u->item);
    list_append(&u->peer->ready, &u->item);
}

static void was_read(struct task *t)
{
    struct push *u = container_of(t, struct push, task);
    struct bulk *b = u->b;
    b->outstanding--;
    if (!u->ev) { /* and its peer may be gone */
        u->reading = false;
        bytes_unref(&u->piece);
        release(u);
        return;
    }
    struct peer *p = u->peer;
    if (u->read_status)
        piece_drop(u);
    u->reading = false;
    if (u->read_status)
        end(u, u->read_status);
    push_peer_flush(p);
}

/* A reader's thread. */
static void read_run(struct task *t)
{
    struct push *u = container_of(t, struct push, task);
    u->read_status = blob_draft_read(u->draft, u->from, &u->piece, &u->next);
    t->run = was_read;
    bulk_home(u->b, t);
}

static void step(struct push *u)
{
    struct peer *p = u->peer;
    if (!u->reading && u->piece)
        piece_send(u);
    if (u->reading || u->piece || u->flying >= PIECES_EACH || p->pieces >= PIECES_MAX)
        return;
    if (u->last || !blob_draft_more(u->draft, u->from)) {
        list_remove(&u->item);
        list_append(&p->idle, &u->item);
        return;
    }
    p->pieces++;
    u->reading = true;
    u->task.run = read_run;
    u->b->outstanding++;
    bulk_read_post(u->b, &u->task);
}

/* ---- for put.c and bulk.c ---- */

void push_peer_flush(struct peer *p)
{
    if (!peer_link(p))
        return;
    struct list *last = p->ready.prev; /* each once: who sent goes behind it */
    for (struct list *it = p->ready.next, *next; it != &p->ready; it = next) {
        next = it->next;
        step(container_of(it, struct push, item));
        if (it == last)
            break;
    }
}

struct push *push_begin(struct peer *p, struct blob_draft *d, const struct push_events *ev, void *arg)
{
    struct push *u = mem_zalloc(sizeof(*u));
    u->b = p->b;
    u->peer = p;
    u->draft = blob_draft_ref(d);
    u->ev = ev;
    u->arg = arg;
    u->id = ++p->b->push_ids;
    list_init(&u->item);
    list_append(&p->ready, &u->item);
    return u;
}

void push_grew(struct push *u)
{
    list_remove(&u->item);
    list_append(&u->peer->ready, &u->item);
    step(u);
}

void push_drop(struct push **up)
{
    struct push *u = PTR_TAKE(*up);
    if (u) {
        u->ev = NULL;
        end(u, ERR_CANCELED);
    }
}

/* What is on the other side of a link goes with it. */
void push_peer_down(struct peer *p)
{
    while (!list_empty(&p->ready))
        end(container_of(p->ready.next, struct push, item), ERR_CLOSED);
    while (!list_empty(&p->idle))
        end(container_of(p->idle.next, struct push, item), ERR_CLOSED);
}
