/* The planner's working state. Everything is allocated in the plan's arena, or borrowed from the view or the snapshot. */
#ifndef NODE_DIRECTORY_SYNC_INTERNAL_H
#define NODE_DIRECTORY_SYNC_INTERNAL_H

#include "node/directory/sync/plan.h"

/* Of the addresses that the sync makes up. An entry cannot have one. */
#define RESERVED_PREFIX "dirsync-"

struct place;

/* An account of the domain. */
struct user {
    struct user *next;
    struct store_account account;
    struct place *place;
    const char *id;          /* NULL: local */
    struct subject *subject; /* NULL: local, or absent from the directory */
    const char *final;       /* its address after the plan */
};

/* An entry of the snapshot. */
struct subject {
    struct subject *next;
    const struct sync_entry *entry;
    const char *id;
    struct place *wanted; /* its primary address, if that is in the domain */
    struct place **extra; /* its further addresses */
    size_t extra_n;
    bool frozen;       /* the entry is faulty: its addresses stay as they are */
    struct user *user; /* NULL: it has no account yet, or is a group */
    const char *final; /* its address after the plan, which may be in another domain; NULL: none */
    /* groups */
    struct subject **members;
    size_t member_n;
    const struct subject *visited_by; /* these two: while a group is expanded */
    struct subject *next_pending;
    struct place *list; /* the alias that is its list so far */
};

/* An alias that names an address, or an account that forwards to it. */
struct referrer {
    struct referrer *next;
    struct place *alias;
    uint64_t account;
};

/* An address in the domain: what has it, and what asks for it. */
struct place {
    struct place *next;
    const char *address;
    struct user *user;
    struct slice targets; /* of an alias; empty: it is none */
    const char *kind;     /* DIRECTORY_ALIAS_*; NULL: not a managed alias */
    const char *owner;    /* with kind: the id of its entry */
    struct referrer *referrers;
    bool retargeted; /* a rename changes its targets */
    /* claims */
    struct subject *incumbent, *primary, *claimant;
    unsigned primary_n, claim_n;
    bool assigned; /* the plan has decided what it becomes */
};

struct planner {
    struct store_view *view;
    const struct sync_options *options;
    struct sync_plan *plan;
    struct arena *arena;
    bool hold_users, hold_aliases, hold_unlocks;
    struct sync_map places, users, subjects, subjects_by_dn; /* by address, id, id and sync_entry.key */
    struct place *first_place, **place_end;
    struct user *first_user, **user_end;
    struct subject *first_subject, **subject_end;
    struct sync_change **change_end[SYNC_PHASES];
    struct sync_skip **skip_end;
    size_t user_n;
    bool referrers_loaded;
    size_t list_work; /* memberships that were expanded */
};

/* Takes the next address off an alias's targets. */
static inline struct slice target_next(struct slice *targets)
{
    struct slice target = slice_first(*targets, slice_find(*targets, 0));
    *targets = slice_from(*targets, target.n + 1);
    return target;
}

static inline bool place_is(const struct place *place, const char *kind)
{
    return place->kind && strcmp(place->kind, kind) == 0;
}

/* plan.c */
char *planner_format(struct planner *p, const char *format, ...) __attribute__((format(printf, 2, 3)));
struct sync_change *planner_change(struct planner *p, enum sync_phase phase, const char *address, const char *id);
void planner_attribute(struct planner *p, struct sync_change *c, const char *name, struct slice value);
void planner_skip(struct planner *p, const struct subject *s, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool planner_may_adopt(const struct planner *p, const struct place *place);

/* plan_state.c: reads the store. */
void planner_state_load(struct planner *p);
void planner_referrers_load(struct planner *p);
struct place *planner_place(struct planner *p, struct slice address); /* creates it */
struct place *planner_target(struct planner *p, struct slice target); /* in any spelling; NULL: unknown */
bool planner_leads_only_to(struct planner *p, const struct place *alias, const struct user *user);

/* plan_entries.c: reads the snapshot, and decides between entries that ask for the same address. */
void planner_entries_load(struct planner *p, const struct sync_snapshot *snapshot);
struct subject *place_winner(const struct place *place);
/* Why the subject cannot have the address, or NULL. It does not consider whether a present user moves away from it. */
const char *planner_obstacle(struct planner *p, const struct place *place, const struct subject *s);

/* plan_users.c */
void planner_users(struct planner *p);
/* Renames the account of someone who has left, to free the address. */
void planner_evict(struct planner *p, struct user *user);

/* plan_aliases.c */
void planner_aliases(struct planner *p);

#endif
