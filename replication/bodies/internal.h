/* Inside bulk*.c. Everything belongs to the bulk loop's thread unless it says otherwise.
 *
 *   bulk.c          life, peers, ticks
 *   put.c      body_put: own log and all members, until a majority of voters has it
 *   push.c     a large one on its way to one member
 *   take.c     its other end
 *   get.c      body_get: asks peers in turn, verifies, appends
 *   missing.c  background fetch of what apply found missing
 *   recheck.c  all references compared with the bodies here, after a crash
 *   stall.c    links that pass no data
 *   serve.c    the other end: what peers ask
 *   export.c   the other end of a state transfer
 *   import.c   state transfer into this node */
#ifndef REPLICATION_BODIES_INTERNAL_H
#define REPLICATION_BODIES_INTERNAL_H

#include "base/clock.h"
#include "base/list.h"
#include "base/log.h"
#include "base/worker.h"
#include "io/loop.h"
#include "replication/bodies/bodies.h"

enum {
    BULK_PEERS_MAX = REPLICATION_MEMBERS_MAX,
    BULK_TICK_MS = 50,        /* while anything is under way */
    BULK_UNREACHED_MS = 3000, /* without a link: worth a word to people */
    BULK_TICK_IDLE_MS = 500,  /* else: bodies found damaged by a reader are noticed that late */
    BULK_STALLED_MS = 5000,   /* without an answer */
    BULK_LATE_PUSHES_MAX = 8, /* to one peer, of large bodies that a majority has already */
    BULK_DEADLINE_MS = 30000,
    BULK_PUT_WINDOW = 16 * 1024 * 1024,   /* sent to one peer and not answered; one larger body goes alone */
    BULK_RECEIVE_MAX = 128 * 1024 * 1024, /* from one peer and not durable yet */
    BULK_TAKE_IDLE_MS = 30 * 60 * 1000,   /* a large body that nothing came of; it is sent again from its beginning */
    BULK_READERS = 2,                     /* threads */
    BULK_READS_MAX = 8,                   /* of one peer at the readers */
    BULK_READS_QUEUED_MAX = 1024,         /* of one peer */
    BULK_GET_WHOLE_MAX = 1024 * 1024,     /* of a record; larger ones are given in pieces */
    BULK_GET_MS = 5000,                   /* an answer with a body; then the next peer is asked */
    BULK_GET_ROUNDS = 5,                  /* every member asked that often, over 1.5 s, and has none: not found */
    BULK_MISSING_WINDOW = 32,             /* background fetches under way */
    BULK_MISSING_BATCH = 64,
    BULK_MISSING_DELAY_MS = 200, /* a body noted as missing mostly is on its way */
    BULK_STATE_PART = 256 * 1024,
    BULK_STATE_WINDOW = 4 * 1024 * 1024, /* sent and not taken */
    BULK_STATE_STALL_MS = 15000,
    BULK_EXPORTS_MAX = 2,
    BULK_LOG_MS = 5000, /* between two lines of progress */
};

struct peer {
    struct bulk *b;
    struct bulk_peer info;
    struct link *link;       /* dialled here */
    struct link *via;        /* peer_link's */
    struct conn *conn;       /* what the peer asks over it, while it is up */
    struct list waiting;     /* struct copy: bodies to send when the link allows */
    struct list ready, idle; /* struct push: with something to do, perhaps; and those that wait for more */
    unsigned pieces;         /* under way */
    size_t window;           /* bytes of bodies sent and not answered */
    int64_t up_ms;           /* when its link was last up, or it became a peer */
    unsigned late_pushes;
    int64_t answered_ms; /* stall.c */
    bool probing, stalled;
};

/* What a peer asks over one link. */
struct conn {
    struct bulk *b;
    struct list item;
    struct link *link; /* NULL: down */
    bool accepted;     /* the peer dialled it, and it is closed with this; else it is peer.link */
    struct link_hello hello;
    unsigned refs; /* itself while up, and what is under way for it */
    size_t receiving;
    struct list takes; /* struct take: large bodies that come in */
    struct list reads; /* struct read_job, not at a reader yet */
    unsigned reads_queued, reads_running;
    struct export *export;
};

struct missing {
    struct body_hash batch[BULK_MISSING_BATCH], cursor;
    size_t n, at;
    bool in_round, more; /* more: begin the next batch after cursor */
    unsigned active, failed;
    unsigned backoff_ms;
    int64_t next_ms, logged_ms;          /* next_ms: of the next round; 0: none due */
    uint64_t fetched, lost, lost_before; /* lost: in this round, and in the last whole one */
    struct task fill, kick;              /* posted to our own queue, at most once at a time */
    bool fill_posted;
    atomic_bool kick_posted;
};

struct bulk {
    struct loop loop;
    struct bulk_config c;
    struct link_listener *listener;
    uv_timer_t tick;
    bool ticking_fast, stopping, members_known, self_voter;
    struct peer *peers[BULK_PEERS_MAX];
    unsigned peer_n, rotor;
    struct list puts, gets, conns;
    uint64_t push_ids;
    size_t outstanding; /* tasks at other threads that come back */
    struct missing missing;
    struct fetch *fetch;
    struct task recheck; /* at the checker while rechecking */
    bool rechecking;
    int64_t recheck_next_ms;
    atomic_bool recheck_stop, refuses_clients;
    unsigned exports;
    uint64_t state_requests;
    struct worker_thread readers[BULK_READERS], exporter, importer, checker;
    unsigned reader_next;
    _Atomic uint64_t unreached[REPLICATION_MEMBERS_MAX]; /* ids, 0 behind the last one */
    _Atomic uint64_t stalled[REPLICATION_MEMBERS_MAX];   /* the same */
    int64_t stall_tick_ms;
};

static inline void bulk_home(struct bulk *b, struct task *t)
{
    task_post(&b->loop.queue, t);
}
/* Something is under way: tick often. */
void bulk_busy(struct bulk *b);
/* The next peer in turn whose link is up and whose id is in none of the n in `but`; NULL: none. */
struct peer *bulk_peer_next(struct bulk *b, const uint64_t *but, unsigned n);
/* The same, but voters whose link works come first. */
struct peer *bulk_peer_best(struct bulk *b, const uint64_t *but, unsigned n);
/* The link to ask a peer over: the one dialled here or, behind a firewall that lets in one way alone, one that the peer
 * dialled; the same as long as it is up, as pieces of a body follow each other on it. NULL: none is up. */
struct link *peer_link(struct peer *p);
void peer_left(struct bulk *b, uint64_t id, const struct link *l); /* that one is down */
void peer_flush(struct bulk *b, uint64_t id);                      /* a link that this peer dialled has room */
void bulk_read_post(struct bulk *b, struct task *t);               /* to one of the readers */
void bulk_fatal(struct bulk *b, int status, const char *why);
struct peer *bulk_peer_find(struct bulk *b, uint64_t id); /* or NULL */
/* Milliseconds left until a steady time, at least 1. */
unsigned bulk_left_ms(int64_t deadline_ms);

/* The answer that is a status alone. */
int bulk_status(int status, struct slice payload);

/* put.c */
void put_peer_added(struct bulk *b, struct peer *p);
void put_peer_flush(struct peer *p);
void put_peer_removed(struct peer *p); /* after its link was closed */
void put_members_changed(struct bulk *b);
void put_tick(struct bulk *b, int64_t now);
void put_stop(struct bulk *b);
/* push.c */
struct push;
struct push_events {
    void (*moves)(void *arg);            /* some of it arrived */
    void (*done)(void *arg, int status); /* 0: durable there, ERR_CLOSED: the link is down. Frees the push */
};
struct push *push_begin(struct peer *p, struct blob_draft *d, const struct push_events *ev, void *arg);
void push_grew(struct push *u);
void push_drop(struct push **u); /* no event after it */
void push_peer_flush(struct peer *p);
void push_peer_down(struct peer *p);
/* take.c */
void take_piece(struct conn *c, uint64_t request, struct slice payload);
void take_drop(struct conn *c, struct slice payload);
bool take_comes(struct bulk *b, const struct body_hash *hash); /* nobody need ask for it */
void take_tick(struct conn *c, int64_t now);
void take_stop(struct conn *c);
/* get.c */
void get_background(struct bulk *b, const struct body_hash *hash);
void get_peer_up(struct bulk *b);
void get_tick(struct bulk *b, int64_t now);
void get_stop(struct bulk *b);
/* missing.c */
void missing_init(struct bulk *b);
/* status: 0, it is here now; ERR_NOTFOUND, nobody has it; else why not now. */
void missing_done(struct bulk *b, const struct body_hash *hash, int status);
void missing_tick(struct bulk *b, int64_t now);
/* stall.c */
void stall_heard(struct peer *p); /* it answered a request */
void stall_probe(struct peer *p);
void stall_tick(struct bulk *b, int64_t now);
/* recheck.c */
void recheck_init(struct bulk *b);
void recheck_tick(struct bulk *b, int64_t now);
/* serve.c */
void serve_accepted(void *arg, struct link *l, const struct link_hello *peer);
struct conn *serve_begin(struct bulk *b, struct link *l, const struct link_hello *peer); /* over a link dialled here */
void serve_frame(struct conn *c, uint8_t type, uint64_t request, struct slice payload);
void serve_drained(struct conn *c);
void serve_end(struct conn **c);
struct link *serve_link(const struct bulk *b, uint64_t id); /* dialled by that peer, and up; NULL */
void serve_cut(struct bulk *b, uint64_t id);                /* all that this peer dialled */
void serve_members_changed(struct bulk *b);
void serve_tick(struct bulk *b, int64_t now);
void serve_stop(struct bulk *b);
void conn_unref(struct conn *c);
void conn_answer(struct conn *c, uint64_t request, int status);
/* export.c */
void export_begin(struct conn *c, uint64_t request, uint64_t min_index);
void export_ack(struct export *x, uint64_t request, uint64_t taken);
void export_push(struct export *x); /* the link has room again */
void export_tick(struct export *x, int64_t now);
void export_stop(struct export *x); /* its connection is gone */
/* LINK_STATE_PART: u8 kind, then BEGIN: u64 index, u64 term, u64 bytes (an estimate); DATA: bytes; END: nothing;
 * FAILED: i32 status. */
enum state_part { STATE_BEGIN = 1, STATE_DATA = 2, STATE_END = 3, STATE_FAILED = 4 };
/* import.c */
void fetch_part(struct bulk *b, struct link *l, uint64_t request, struct slice payload);
void fetch_peer_down(struct bulk *b, const struct link *l);
void fetch_tick(struct bulk *b, int64_t now);
void fetch_stop(struct bulk *b);

#endif
