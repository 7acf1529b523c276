/* The queue: mail for elsewhere, as replicated state.
 *
 *   item ─┬─ leg (destination a) ─┬─ recipient     An item is one message in the queue, with its sender; a leg all its
 *         │                       └─ recipient     recipients at one destination, what one SMTP transaction delivers.
 *         └─ leg (destination b) ─── recipient     A recipient leaves its leg with the outcome, a leg the item when
 *                                                  none is left, and the item the queue with its last leg.
 *
 *              enqueue               lease (or at enqueue)           outcome: all delivered or failed
 *      (none) ────────► WAITING(due) ─────────────────────► LEASED ──────────────────────────────────► (gone)
 *                        │      ▲ ▲                          │  │
 *                   hold │      │ └──────────────────────────┘  │ outcome: some deferred (due = next_ms)
 *                        ▼      │ release                       │ void: the holder is dead, or its time is over (due =
 *                       HELD ───┘ ◄─────────────────────────────┘ now). Of a held item: HELD
 *
 * Commands, all: Deliver.enqueue, QueueLease, QueueOutcome, QueueVoid, QueueControl (command.proto). A
 * lease is {node, boot, until}; an outcome must name the lease's node and boot and the attempt that it began, else it
 * changes nothing: that is what makes an outcome count once. DSNs are part of the outcome's command, so there is one or
 * none. HOLD and CANCEL of a leased leg take effect when its outcome comes (delivered mail is delivered) or its lease
 * is void; CANCEL takes waiting ones at once. The message's body is referenced by the item (content record), and freed
 * with it. An attempt counts when it is leased; one given back untried does not.
 *
 * From format 3 on, a failed recipient leaves its leg only if every notice of the outcome was stored in a mailbox or
 * enqueued, or if no report is required (queue_failure_needs_report). Otherwise it stays, the leg is marked `unreported`
 * and is retried like a deferred one.
 *
 * Tables, keys and records: store/tables/queue_schema.h. Of a leg's attempts the first and the last QUEUE_ATTEMPTS_KEPT - 1
 * are kept while it lives; that of the outcome that ends it is not. */
#ifndef STORE_QUEUE_H
#define STORE_QUEUE_H

#include "base/limits.h"
#include "store/store.h"

enum {
    QUEUE_ATTEMPTS_KEPT = 10,
    QUEUE_REPLY_MAX = 512, /* octets of a reply kept */
    QUEUE_GRANTS_MAX = 1000,
    QUEUE_CONTROL_MAX = 1000,       /* items of one command, */
    QUEUE_CONTROL_LEGS_MAX = 10000, /* and their legs */
};

/* Item flags. */
enum {
    QUEUE_UTF8 = 1,     /* SMTPUTF8: an address or a header needs it (RFC 6531) */
    QUEUE_8BIT = 2,     /* the content has octets above 127 */
    QUEUE_BINARY = 4,   /* BINARYMIME: CHUNKING alone can carry it */
    QUEUE_RET_FULL = 8, /* RFC 3461 4.3; neither: our choice */
    QUEUE_RET_HEADERS = 16,
    QUEUE_NOTICE = 32, /* a DSN of ours: sender "", never answered by another */
    QUEUE_REPORT = 64, /* a TLS (RFC 8460) or DMARC report: sent whatever TLS there is, and never bounced */
    QUEUE_JOURNAL =
        128, /* a copy for the journal: never given up; operators hear of it instead of a sender (totals.late) */
    QUEUE_OPERATOR =
        256, /* sent by an operator's Sieve rule: not held while its account is locked. Only apply sets it */
    QUEUE_RELAYED = 512,      /* submitted by a client in relay.networks, without an account. From format 3 on */
    QUEUE_LOCAL = 1024,       /* a copy for a full account (store/waiting.h). Only apply sets it */
    QUEUE_QUARANTINED = 2048, /* it entered on hold (store/quarantine.h). Only apply sets it */
    QUEUE_TRACKED = 4096,     /* of a JMAP submission (store/submission.h). Only apply sets it */
    QUEUE_DELAYED = 8192,     /* and it has yet to be sent. Only apply sets it */
};
enum { STORE_FORMAT_VIA = 4 }; /* store_queue_recipient.via and .crossed */
enum { QUEUE_NOTIFY_NEVER = 1, QUEUE_NOTIFY_SUCCESS = 2, QUEUE_NOTIFY_FAILURE = 4, QUEUE_NOTIFY_DELAY = 8 };
enum queue_leg_state { QUEUE_WAITING, QUEUE_LEASED, QUEUE_HELD };

/* How a QUEUE_LOCAL item is stored once there is room. */
struct queue_place {
    uint64_t mailbox;
    int64_t internal_ms;
    uint32_t flags;
    struct slice keywords; /* each after its length in one byte */
};
struct store_queue_item {
    uint64_t id;
    struct slice sender, envid, session; /* session: the transaction's id */
    uint32_t flags;
    uint64_t account;
    struct body_hash hash;
    uint64_t size;       /* of the body; skip octets of it do not go out */
    uint32_t skip, legs; /* legs: left */
    int64_t received_ms, expires_ms;
    bool held, canceled; /* canceled: goes with the outcome of the leases that are out */
    struct queue_place place;
    uint64_t submission; /* with QUEUE_TRACKED: its object */
    int64_t release_ms;  /* with QUEUE_DELAYED */
};
struct store_queue_recipient {
    struct slice address, orcpt;
    uint32_t notify;
    struct slice alias; /* the local address whose postmaster receives the message if it fails; empty: none */
    struct slice via;   /* the local address that was named and expanded to this one; empty: none */
    bool crossed;       /* by way of an alias in another domain than that of `via` */
};
/* Does this NOTIFY ask for a failure notice (RFC 3461 4.1)? */
static inline bool queue_notice_failed(uint32_t notify)
{
    return notify == 0 || ((notify & QUEUE_NOTIFY_FAILURE) && !(notify & QUEUE_NOTIFY_NEVER));
}
/* Must the sender or a postmaster be told when this recipient fails? Only TLS reports and a submitter's own NOTIFY waive
 * that. Without a submitter, QUEUE_NOTIFY_NEVER means "do not bounce", and the postmaster is told. */
static inline bool queue_failure_needs_report(const struct store_queue_item *i, uint32_t notify)
{
    return !(i->flags & QUEUE_REPORT) && (i->account == 0 || queue_notice_failed(notify));
}
struct store_queue_leg {
    uint64_t item;
    uint32_t leg;
    struct slice destination;
    enum queue_leg_state state;
    uint32_t attempts; /* made or begun; the number of the one under way when LEASED */
    int64_t due_ms;
    uint64_t holder, boot;
    int64_t until_ms;
    bool warned;          /* somebody was told that it is late */
    unsigned recipient_n; /* those still in it */
    bool unreported;      /* its last attempt failed, and the failure notice could not be stored */
};
struct store_queue_reply {
    uint32_t kind;                 /* Merlion__QueueReply__Kind */
    struct slice text, recipients; /* addresses, NUL between them */
};
struct store_queue_attempt {
    uint32_t attempt;
    int64_t at_ms;
    uint64_t node;
    struct slice host, address, tls;
};
struct store_queue_destination {
    struct slice name;
    uint64_t waiting, held;
    uint32_t leased;
    int64_t first_due_ms; /* INT64_MAX: nothing waits */
    uint64_t local_bytes; /* of its QUEUE_LOCAL and QUEUE_DELAYED items */
};
struct store_queue_totals {
    uint64_t items, recipients, bytes, waiting, leased, held;
    uint64_t late;     /* legs of copies for the journal that do not get through */
    int64_t oldest_ms; /* received; 0: empty */

    uint64_t unreported; /* legs with that mark */
};

/* All of a view; slices live until it closes. 0 or ERR_NOTFOUND; each() returns false to stop. */
int store_queue_item(struct store_view *v, uint64_t item, struct store_queue_item *i_r);
/* In the order of entering, after `after` (0: from the first). */
void store_queue_item_each(struct store_view *v, uint64_t after,
                           bool (*each)(void *arg, const struct store_queue_item *i), void *arg);
int store_queue_leg(struct store_view *v, uint64_t item, uint32_t leg, struct store_queue_leg *l_r);
void store_queue_leg_each(struct store_view *v, uint64_t item, bool (*each)(void *arg, const struct store_queue_leg *l),
                          void *arg);
/* All of the queue in one pass, in the order of entering: each item, then its legs unless item() returns false. Made
 * for long queues. */
void store_queue_walk(struct store_view *v, bool (*item)(void *arg, const struct store_queue_item *i),
                      void (*leg)(void *arg, const struct store_queue_leg *l), void *arg);
void store_queue_recipient_each(struct store_view *v, uint64_t item, uint32_t leg,
                                bool (*each)(void *arg, unsigned place, const struct store_queue_recipient *r),
                                void *arg);
void store_queue_attempt_each(struct store_view *v, uint64_t item, uint32_t leg,
                              bool (*each)(void *arg, const struct store_queue_attempt *a), void *arg);
void store_queue_reply_each(struct store_view *v, uint64_t item, uint32_t leg, uint32_t attempt,
                            bool (*each)(void *arg, const struct store_queue_reply *r), void *arg);
/* Destinations whose first waiting leg is due at or before `until_ms`, earliest first (INT64_MAX: all that wait). */
void store_queue_due_each(struct store_view *v, int64_t until_ms,
                          bool (*each)(void *arg, const struct store_queue_destination *d), void *arg);
/* The same, from this place in their order on: a first due time and a name, whether there is one or not. */
void store_queue_due_from(struct store_view *v, int64_t from_ms, struct slice from, int64_t until_ms,
                          bool (*each)(void *arg, const struct store_queue_destination *d), void *arg);
/* The item of the first leg that waits there. */
int store_queue_first(struct store_view *v, struct slice destination, struct store_queue_item *i_r);
/* The legs that wait there, earliest due first. */
void store_queue_waiting_each(struct store_view *v, struct slice destination,
                              bool (*each)(void *arg, const struct store_queue_leg *l), void *arg);
int store_queue_destination(struct store_view *v, struct slice name, struct store_queue_destination *d_r);
/* Those whose names start with the prefix, behind `after` (empty: from the first). */
void store_queue_destination_from(struct store_view *v, struct slice prefix, struct slice after,
                                  bool (*each)(void *arg, const struct store_queue_destination *d), void *arg);
void store_queue_destination_each(struct store_view *v,
                                  bool (*each)(void *arg, const struct store_queue_destination *d), void *arg);
/* Leases, of one node or all (0). */
void store_queue_lease_each(struct store_view *v, uint64_t node,
                            bool (*each)(void *arg, uint64_t node, uint64_t boot, int64_t until_ms, uint64_t item,
                                         uint32_t leg),
                            void *arg);
void store_queue_totals(struct store_view *v, struct store_queue_totals *t_r);
/* Can the account's INBOX store a notice? Notices may exceed a quota by its allowance (store/waiting.h). */
bool store_queue_notice_fits(struct store_view *v, const struct store_account *a);

#endif
