/* Which of several paired clusters owns a domain, with its alias domains. Any thread; names are canonical. Clusters are named by
 * their pairing id. Each cluster has its own record of a domain, which merlion.OwnershipChange changes and nothing deletes.
 *
 *   source   HERE ─OFFER→ LEAVING ─FREEZE→ FROZEN ─SWITCH→ SWITCHED ─SETTLE→ RETAINED ─PURGE→ PURGING → AWAY
 *                 ←CANCEL─        ←─THAW──
 *   target   ABSENT, AWAY or RETAINED ─RECEIVE→ INCOMING ─ACTIVATE→ HERE,  or ─DISCARD→ PURGING → AWAY
 *
 * SWITCH is the point of no return. Apply refuses with ERR_UNAVAILABLE and Result.fenced every command that would change a domain
 * that is not writable, except those of store/mirror.h. Views leave out a domain that is elsewhere, with all that it contains.
 *
 * A restore or forced recovery cancels all moves, and no domain is writable until the peers have confirmed it. */
#ifndef STORE_OWNERSHIP_H
#define STORE_OWNERSHIP_H

#include "store/store.h"

#define PAIR_PEER_PREFIX "pair.peer/" /* and an ID: the cluster's attribute for each paired cluster */

enum { STORE_FORMAT_OWNERSHIP = 5, OWNERSHIP_FREEZE_MS = 10000 };

/* The numbers of both enums are stored and sent. */
enum ownership_state {
    OWNERSHIP_ABSENT, /* no such domain, and no known owner */
    OWNERSHIP_HERE,   /* also a domain without a record, at epoch 0 */
    OWNERSHIP_LEAVING,
    OWNERSHIP_FROZEN,
    OWNERSHIP_INCOMING,
    OWNERSHIP_SWITCHED, /* given away; the target has not acknowledged it yet */
    OWNERSHIP_RETAINED,
    OWNERSHIP_PURGING,
    OWNERSHIP_AWAY,
    OWNERSHIP_RENEWING, /* after CLAIM: the retained copy gets new UIDVALIDITYs, and is then HERE */
    OWNERSHIP_STATES
};
enum ownership_action {
    OWNERSHIP_OFFER = 1,
    OWNERSHIP_FREEZE,
    OWNERSHIP_THAW,
    OWNERSHIP_CANCEL,
    OWNERSHIP_SWITCH,
    OWNERSHIP_SETTLE,
    OWNERSHIP_RECEIVE, /* a peer may ask for these three, and for no other */
    OWNERSHIP_ACTIVATE,
    OWNERSHIP_DISCARD,
    OWNERSHIP_PURGE,
    OWNERSHIP_YIELD,   /* another cluster turns out to be the owner */
    OWNERSHIP_ADOPT,   /* a restored owner raises its epoch, and ends its lineage: its data may predate a move */
    OWNERSHIP_CLAIM,   /* the operator takes back a domain that its owner has lost */
    OWNERSHIP_CONFIRM, /* of the whole cluster, without a domain */
    OWNERSHIP_ACTIONS
};

struct ownership {
    uint8_t state;
    bool is_unconfirmed; /* the cluster's flag; not stored with the domain */
    uint64_t epoch;      /* rises with OFFER, SWITCH and CLAIM */
    uint64_t peer;       /* the owner, if the domain is elsewhere; otherwise the other side of the last move */
    uint64_t move;       /* identifies the last move */
    uint64_t version;    /* differs after every change */
    int64_t since_ms;    /* state time of the last change */
    uint32_t freeze_ms;  /* FROZEN: any node thaws it after this long */
    uint64_t copy; /* FROZEN, SWITCHED: `version` at the target, which a restore and a delayed RECEIVE would change */
    /* The first move since the data last went back to before a move, or 0. It travels with the data and stays with a retained copy. */
    uint64_t lineage;
};
struct ownership_change {
    enum ownership_action action;
    uint64_t version;           /* the condition of all actions but DISCARD. RECEIVE: the source's lineage */
    uint64_t epoch, peer, move; /* the `move` of FREEZE becomes ownership.copy */
    uint32_t freeze_ms;         /* FREEZE; 0: OWNERSHIP_FREEZE_MS */
};

/* The domain is not served here. Unless the state is RENEWING, `peer` is its owner as far as this cluster knows. */
static inline bool ownership_is_elsewhere(const struct ownership *o)
{
    return o->state >= OWNERSHIP_INCOMING;
}
static inline bool ownership_is_writable(const struct ownership *o)
{
    return o->state <= OWNERSHIP_LEAVING && !o->is_unconfirmed;
}
const char *ownership_state_name(enum ownership_state state);

/* ---- the protocol: pure ---- */

/* What apply does, apart from `version` and `since_ms`. 0, or ERR_CONFLICT with the record unchanged. */
int ownership_transition(struct ownership *o, const struct ownership_change *change);

/* The mover's view of one move. Read `source` first, then `target`, each after a read barrier. */
struct ownership_move {
    uint64_t id;                   /* random, not 0, and the same for the whole move */
    uint64_t source_id, target_id; /* clusters */
    struct ownership source;
    const struct ownership *target; /* NULL: unreachable */
    bool is_canceled;               /* ignored after the switch */
    bool is_caught_up;              /* the copy is close enough to freeze */
    uint64_t equal_version;         /* source.version as read before the last comparison that found both equal */
};
enum ownership_step {
    OWNERSHIP_STEP_SOURCE, /* commit the change here. After any outcome, read both records again */
    OWNERSHIP_STEP_TARGET, /* the same at the target */
    OWNERSHIP_STEP_COPY,   /* until is_caught_up */
    OWNERSHIP_STEP_COMPARE, /* frozen: copy the rest, compare, and set equal_version. If that fails, clear is_caught_up */
    OWNERSHIP_STEP_WAIT,    /* the target is unreachable or purges an earlier copy, or a cluster is unconfirmed */
    OWNERSHIP_STEP_DONE,    /* this and the following ones are final */
    OWNERSHIP_STEP_CANCELED, /* on request, by a restore, or because the target has dropped its copy */
    OWNERSHIP_STEP_REFUSED,  /* the source does not have the domain, or the target has one of that name */
    OWNERSHIP_STEP_LOST,     /* the target was restored after the switch, and lacks the domain */
};
enum ownership_step ownership_move_next(const struct ownership_move *m, struct ownership_change *change_r);

/* ---- views ---- */

/* Of a domain or an alias domain. */
struct ownership store_ownership(struct store_view *v, struct slice domain);
/* The domains that have a record, by name. each() returns false to stop; the name is valid only during the call. */
void store_ownership_each(struct store_view *v, struct slice after,
                          bool (*each)(void *arg, struct slice domain, const struct ownership *o), void *arg);
void store_frozen_each(struct store_view *v, bool (*each)(void *arg, struct slice domain, const struct ownership *o),
                       void *arg);
/* False: all domains are here and writable, and the next two need no lookup. */
bool store_ownership_in_use(struct store_view *v);
bool store_domain_is_elsewhere(struct store_view *v, struct slice domain);
bool store_domain_is_writable(struct store_view *v, struct slice domain);
/* Until it is closed, the view also shows the copies of domains that are elsewhere: for mirroring and checks. */
void store_view_show_copies(struct store_view *v);
/* Identifies the set of paired clusters. 0: it is empty. */
uint64_t store_pairings_checksum(struct store_view *v);
/* That checksum of the clusters whose confirmation is awaited, which is also the `version` of CONFIRM. 0: confirmed. */
uint64_t store_unconfirmed(struct store_view *v);
/* Offline, before store_renew: later backups show that the cluster had these pairings. */
int store_unconfirmed_set(struct store *s, uint64_t checksum);

/* ---- for proposers ---- */

struct Merlion__Command;
/* Makes c an OwnershipChange, in the arena. Apply refuses OFFER with ERR_BUSY while the domain is being renamed, and FREEZE
 * while upkeep has work left that would change the domain: try again. */
void ownership_command(struct arena *a, struct Merlion__Command *c, struct slice domain,
                       const struct ownership_change *change);
/* The record as it is stored and sent, without is_unconfirmed. */
void ownership_write(struct buf *b, const struct ownership *o);
bool ownership_read(struct slice bytes, struct ownership *o_r);

#endif
