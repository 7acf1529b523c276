/* The directory sync's planner: a snapshot and a view of the store give the changes that make the two agree. Pure; any thread.
 * docs/guide/directory.md has the rules.
 *
 * A plan may be abandoned after any command: the next plan starts from that state and reaches the same result. */
#ifndef NODE_DIRECTORY_SYNC_PLAN_H
#define NODE_DIRECTORY_SYNC_PLAN_H

#include "base/hash_table.h"
#include "node/identity/directory/sync/attributes.h"
#include "node/identity/directory/sync/snapshot.h"
#include "store/command.pb-c.h"

/* In order of execution. The changes of one phase are independent of each other. */
enum sync_phase {
    SYNC_HOLD, /* a hold begins or ends */
    SYNC_ADOPT,
    SYNC_LOCK,
    SYNC_UNLOCK,
    SYNC_UPDATE,
    SYNC_ADD,
    SYNC_VACATE, /* renames that free an address for someone else */
    SYNC_RENAME,
    SYNC_PART_SET,
    SYNC_LIST_SET,
    SYNC_ALIAS_SET,
    SYNC_ALIAS_REMOVE,
    SYNC_PHASES
};

enum { SYNC_ATTRIBUTES_MAX = 9, SYNC_HELD_LOCKS_KEPT = 50 };

/* Everything that it points to belongs to the plan. */
struct sync_change {
    struct sync_change *next; /* of the phase */
    enum sync_phase phase;
    const char *address; /* of the user, alias or domain, when the change begins */
    const char *id;      /* of the user's entry; SYNC_ADOPT: the id that the account has so far, or "" */
    const char *detail;  /* for people */
    struct {
        const char *name;
        struct slice value; /* empty: removes */
    } attributes[SYNC_ATTRIBUTES_MAX];
    size_t attribute_n;
    /* users */
    enum account_state state; /* SYNC_LOCK: the present one; SYNC_UNLOCK, SYNC_ADD: the new one */
    bool has_quota;
    uint64_t quota;
    const char *former; /* SYNC_UPDATE: an alias that an interrupted rename has left unmarked */
    /* renames */
    const char *to;
    bool no_alias;
    const uint64_t *forwards; /* accounts that forward to the user */
    size_t forward_n;
    /* An alias's targets; for a rename, the aliases that follow the user. */
    const char *const *addresses;
    size_t address_n;
    bool adopts; /* the alias is a local one so far */
};

/* An entry, or one of its addresses, that is left out. */
struct sync_skip {
    struct sync_skip *next;
    const char *dn, *reason;
};

struct sync_options {
    const char *domain;        /* canonical, and not a domain alias */
    const char *password;      /* the hash for new accounts */
    uint64_t removals_allowed; /* the operator has confirmed so many (sync_removals_total) */
    const char *const *adopt;  /* canonical addresses, or the domain: to be taken over although that is not automatic */
    size_t adopt_n;
    bool preview;    /* include the removals even if they are held */
    bool incomplete; /* a search has failed: only lock the users whose entries were read and are disabled */
};

struct sync_removals {
    size_t users, aliases, members;
};
static inline size_t sync_removals_total(const struct sync_removals *r)
{
    return r->users + r->aliases + r->members;
}

/* Missing users who can still log in because their locks are held. */
struct sync_held_locks {
    size_t n;
    const char *addresses[SYNC_HELD_LOCKS_KEPT]; /* of the first ones */
};

struct sync_plan {
    struct arena arena;
    const char *password;
    struct sync_change *changes[SYNC_PHASES];
    size_t change_n;
    struct sync_skip *skips;
    size_t skip_n;
    size_t users, groups; /* entries with an address in the domain */
    size_t ignored;       /* user entries without one */
    size_t unusable;      /* user entries that are skipped as a whole */
    /* What the snapshot lacks, and out of how many. If that is suspicious, the removals are held: not part of the plan. */
    struct sync_removals removals, managed;
    bool held;
    struct sync_held_locks held_absent;
    struct hash_table failed; /* sync_change_failed */
};

/* The plan outlives the view and the snapshot. */
void sync_plan_make(struct store_view *v, const struct sync_snapshot *snapshot, const struct sync_options *options,
                    struct sync_plan *plan_r);
void sync_plan_close(struct sync_plan *plan);

/* ---- execution (commands.c) ---- */

enum sync_step {
    SYNC_STEP_COMMAND,  /* propose it; go on if it succeeds */
    SYNC_STEP_OPTIONAL, /* propose it, and go on whatever its result */
    SYNC_STEP_NONE,     /* go on */
    SYNC_STEP_DONE,
    SYNC_STEP_STALE, /* the state is no longer what the plan assumed: give the change up */
};
/* A change takes the steps 0, 1, ... in turn, each with a view that shows the result of the one before. The command is
 * allocated in the arena. */
enum sync_step sync_change_step(const struct sync_plan *plan, const struct sync_change *change, size_t step,
                                int64_t now_ms, struct store_view *v, struct arena *a, Merlion__Command *command_r);
/* Records that a change was refused or stale, so that no later one sends mail to an address that its user did not get. */
void sync_change_failed(struct sync_plan *plan, const struct sync_change *change);
/* As the mailctl command that does the same: "user add". */
const char *sync_change_name(const struct sync_change *change);

#endif
