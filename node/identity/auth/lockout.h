/* Keeps failed binds below a directory's account lockout threshold. Pure, except for lockout_policy_get.
 *
 * Active Directory and OpenLDAP's ppolicy count an account's failed binds, and start again after a successful one. Active
 * Directory otherwise forgets them only when none has failed for a whole window, so no steady rate of failures is safe. The
 * record below mirrors that counter. It is an attribute of the account, and a node raises it by compare-and-set before it binds,
 * so the limit holds across nodes and restarts. Times are seconds since the epoch. */
#ifndef NODE_AUTH_LOCKOUT_H
#define NODE_AUTH_LOCKOUT_H

#include "base/buf.h"

#define LOCKOUT_ATTRIBUTE "directory.failed-binds"

enum {
    LOCKOUT_THRESHOLD_MIN = 3,
    LOCKOUT_THRESHOLD_MAX = 1000,
    LOCKOUT_MINUTES_MAX = 24 * 60,
    LOCKOUT_PASSWORDS_MAX = 16, /* wrong passwords that a record remembers */
    LOCKOUT_RETRY_S = 30,       /* after which a wrong password may have become right */
    LOCKOUT_PENDING_S = 30,     /* after which a bind whose result was never recorded counts as failed */
};

struct lockout_policy {
    uint32_t threshold; /* failed binds that lock an account */
    uint32_t window_s;
};

struct store_view;
/* From the cluster's settings. Any thread. */
struct lockout_policy lockout_policy_get(struct store_view *v);

struct lockout {
    uint64_t version;  /* directory_password_version: a new password starts a new record */
    uint32_t failures; /* without the pending bind */
    uint32_t failed;   /* when the last one did */
    uint32_t pending;  /* when the bind under way was reserved; 0: none is */
    unsigned password_n;
    uint32_t passwords[LOCKOUT_PASSWORDS_MAX]; /* known_fingerprints of the wrong ones, oldest first */
};

/* Each level may use one more failure than the one before, so that a guesser cannot use up what the owner needs. */
enum lockout_trust {
    TRUST_NONE,
    TRUST_NETWORK,  /* the account has logged in from the client's network */
    TRUST_PASSWORD, /* the directory has accepted this password before */
};

enum lockout_decision {
    LOCKOUT_BIND,
    LOCKOUT_RESERVE,   /* bind after storing `pending` */
    LOCKOUT_WAIT,      /* for the pending bind */
    LOCKOUT_REPEATED,  /* the password is known to be wrong */
    LOCKOUT_EXHAUSTED, /* it cannot be checked now */
};

/* The record as it counts now. A value that is empty, unreadable, out of date or for another version gives an empty one. */
struct lockout lockout_read(struct slice value, uint64_t version, const struct lockout_policy *policy, uint32_t now);
/* Appends nothing for an empty record. */
void lockout_write(const struct lockout *r, struct buf *out);
bool lockout_has_password(const struct lockout *r, uint32_t fingerprint);
/* repeated: lockout_has_password. */
enum lockout_decision lockout_decide(const struct lockout *r, const struct lockout_policy *policy,
                                     enum lockout_trust trust, bool repeated, uint32_t now);
void lockout_add_failure(struct lockout *r, uint32_t fingerprint, uint32_t now);
/* The directory has locked the account, and counts from zero when that ends. One failure remains, because the lockout may have
 * ended just before the bind. */
void lockout_restart(struct lockout *r, uint32_t now);
/* Was that the directory's last answer? */
bool lockout_is_locked_out(const struct lockout *r);
/* A bind that got no reply. It counts as a failure, but never takes the last attempt of a password that was accepted before. */
void lockout_add_unanswered(struct lockout *r, const struct lockout_policy *policy, enum lockout_trust trust,
                            uint32_t now);

#endif
