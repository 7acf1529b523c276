/* The queue's runner: delivers mail to elsewhere. One thread a node, with a loop of its own; all that lasts is
 * replicated state (store/queue.h), so any node can go on where another one died.
 *
 *   worker: queue_reserve ─► propose Deliver{enqueue{lease}} ─► queue_leased ──┐ (fast path: no lease command)
 *   timer, queue_wake ─► due destinations in a view ─► propose QueueLease ─────┴─► deliveries ─► propose QueueOutcome
 *
 * A delivery is one leg of an item on its way to one mail host. At most `deliveries` run at once, and at most
 * QUEUE_LEASES_PER_DELIVERY times as many legs are leased to this node: what else waits costs nothing here.
 *
 * Calls go down in this drawing, never up: what is below tells what is above by events, a small table of functions that
 * the upper one sets. Each part owns its state, as its header says.
 *
 *   orders     queue        this header; the thread, its ticks, draining
 *      │       void         leases of dead nodes, of earlier boots, that ran out; and those that nobody here knows of
 *      │       lease        what is due is leased                reserve   items that begin leased to this node
 *      │       dispatch     what is leased to this node: from its turn to its outcome
 *      │       commit       outcomes of many legs, one command   command   a command and its answer
 *      │       reports      about TLS, once a day
 *      ▼
 *   acts       delivery     one leg: where to, a connection, the message, the host's last word
 *   (deliver/) verdict      delivered, deferred until when, failed; who is told
 *      │       notice       and the notice itself, a letter      attempt   the facts that all these work with
 *      │       target       MX and addresses, one after another  touch     may it go out now?
 *      │       pool         connections, hosts that do not answer          conn     one connection
 *      │       body         the message, piece by piece          metrics
 *      │       ground       the loop, the node's services, who we are: what all of the above stand on
 *      ▼
 *   decides    turns        which delivery begins next           room      how much may be leased to this node
 *   (plan/)    policy       when it is tried again, when it has failed, who is told, shares
 *              route        where mail goes by the operator's tables       destination
 *              settings     `mailctl settings set queue.…`       plan      what follows from them for this node */
#ifndef NODE_OUTBOUND_QUEUE_QUEUE_H
#define NODE_OUTBOUND_QUEUE_QUEUE_H

#include "node/core/background/scheduler.h"
#include "node/transport/outbound/queue/reservation.h"
#include "node/core/runtime/metrics.h"

#include <jansson.h>

struct queue;
struct delayed_job;

struct queue_config {
    struct services *services;     /* outlives the queue; services->replication is there */
    struct metrics *metrics;       /* outlives the queue */
    struct background *background; /* the same; the queue polls its jobs ON_QUEUE_LOOP */
    const char *hostname;          /* HELO, and who reports in notices */
    const char *resolvers;         /* "address[:port], …"; NULL: the system's */
    bool dnssec;                   /* they validate, and can be trusted: DANE is used */
    const char *ca_file;           /* PEM to verify mail hosts with; NULL: the system's store */
    unsigned deliveries;           /* 0: this node sends no mail */
    /* Submits a delayed message that is due (deliver/delayed.h). Called on the queue's thread. */
    void (*submit)(void *arg, struct delayed_job *job);
    void *submit_arg;
};

/* Those jobs. */
int queue_release_run(struct background_job *job);
int queue_quarantine_run(struct background_job *job);
int queue_rotation_run(struct background_job *job);
int queue_warnings_run(struct background_job *job);
int queue_stops_run(struct background_job *job);
int queue_reports_run(struct background_job *job);

/* Starts the thread. Strings are copied. When replication runs. 0, or an error with detail and *q_r NULL. */
int queue_new(const struct queue_config *c, struct queue **q_r, struct err_detail *e);
/* Something became due (replication_config.queue_changed), or a member is dead. Any thread; cheap. */
void queue_wake(struct queue *q);
/* Takes no new leases, gives back what was not begun; what is under way goes on (at most 10 s). Any thread, at once. */
void queue_drain(struct queue *q);
/* Undoes it, unless the queue was stopped. Any thread, at once. */
void queue_undrain(struct queue *q);
/* Drains if that did not happen yet, waits for the end, ends the thread. Blocks. Before replication_stop. Workers may
 * still call queue_reserve (NULL) and so on. */
void queue_stop(struct queue *q);
/* After queue_stop, after the workers are gone and when nobody asks for metrics any more. */
void queue_free(struct queue **q);

/* ---- the fast path: an item begins leased to the node that accepts it ---- */

/* Room for all legs of one item, by destinations (as in QueueLeg.destination), or NULL: then the item is enqueued
 * without lease and waits for its turn. account: Enqueue.account. Any thread. Free it with queue_leased or queue_unreserve. */
struct queue_reservation *queue_reserve(struct queue *q, uint64_t account, const struct slice *destinations,
                                        unsigned n);
/* The command failed, or it is not known whether it took effect (if so, the queue finds the lease by itself). */
void queue_unreserve(struct queue *q, struct queue_reservation **r);
/* The command took effect at `index` (struct propose) and made `item` (Result.id). body: the item's message, whole,
 * which need not be read again then; a reference is taken if there is room. Any thread. */
void queue_leased(struct queue *q, struct queue_reservation **r, uint64_t item, uint64_t index, struct bytes *body);

/* Records a complaint about a message that the account submitted at that time, which may stop the account (evidence.h). Each
 * complainant counts once, without regard to case. Any thread; also after queue_stop. */
void queue_complaint(struct queue *q, uint64_t account, struct slice complainant, int64_t submitted_ms);

struct callout;
/* Verifies a recipient at an old server (deliver/callout.h). Any thread; also after queue_stop. */
void queue_callout(struct queue *q, struct callout *c);

struct direct_mail;
/* Sends a message without queueing it (deliver/direct.h). Any thread, before queue_stop. */
void queue_send_direct(struct queue *q, struct direct_mail *m);

bool queue_sends(const struct queue *q); /* this node takes outbound mail now. Any thread */
/* Some node can send for this pool; repeat it every few seconds. Any thread. */
void queue_pool_serve(struct queue *q, struct slice pool);

/* How long mail is tried (setting queue.lifetime, as the queue's thread saw it last). Any thread. */
int64_t queue_lifetime_ms(struct queue *q);

/* ---- for the operator ---- */

/* Adds what is wrong, for mailctl status. Any thread. */
void queue_problems(const struct queue *q, struct conditions *out);
/* When another server last accepted mail from this node, on the steady clock; 0: never. Any thread. */
int64_t queue_last_delivery_ms(const struct queue *q);
/* Hosts that did not answer are tried again at once, broken TLS is offered again, DNS and old servers are asked afresh. Any thread. */
void queue_flush_host_marks(struct queue *q);

#endif
