/* The planner's working state. Everything is allocated in the plan's arena, or borrowed from the view or the snapshot. */
#ifndef NODE_DIRECTORY_SYNC_INTERNAL_H
#define NODE_DIRECTORY_SYNC_INTERNAL_H

#include "node/identity/directory/sync/plan.h"
#include "store/address.h"

/* Of the addresses that the sync makes up. An entry cannot have one. */
#define RESERVED_PREFIX "dirsync-"

struct place;

/* Another domain with the same directory (plan_siblings.c). */
struct sibling {
    struct sibling *next;
    const char *domain;
    bool same_servers; /* not just some of them */
    bool same_entries; /* its searches find the same users */
    bool unique_ids;   /* the server assigns them */
};

/* An account of the domain, or of a sibling. */
struct user {
    struct user *next;
    struct store_account account;
    struct place *place;
    const char *id;                /* NULL: local */
    struct subject *subject;       /* NULL: local, or absent from the directory */
    const char *final;             /* its address after the plan */
    const struct sibling *sibling; /* NULL: it is in this domain. Otherwise it has a place only if it moves here */
};

/* An entry of the snapshot. */
struct subject {
    struct subject *next;
    const struct sync_entry *entry;
    const char *id;
    struct place *wanted; /* its primary address, if that is in the domain */
    struct place **extra; /* its further addresses */
    size_t extra_n;
    enum ldap_status status;
    const char *status_unknown; /* why, or NULL */
    bool guest;                 /* its account or list is in a sibling, and it has only further addresses here */
    bool frozen;                /* the entry is faulty: its addresses stay as they are */
    struct user *user;          /* NULL: it has no account yet, or is a group */
    const char *final;          /* its address after the plan, which may be in another domain; NULL: none */
    /* groups */
    struct subject **members;
    size_t member_n;
    const struct subject *visited_by; /* these two: while a group is expanded */
    struct subject *next_pending;
    struct place *list;       /* the alias that is its list so far */
    const char *sibling_list; /* the same in a sibling, which it is leaving */
    bool members_reported;
};

/* An alias that names an address, or an account that forwards to it. */
struct referrer {
    struct referrer *next;
    struct place *alias;
    uint64_t account;
};

/* The entries that ask for one address. */
struct claims {
    struct subject *incumbent, *primary, *last;
    unsigned primary_n, n;
};

/* An address in the domain: what has it, and what asks for it. */
struct place {
    struct place *next;
    const char *address;
    struct user *user;
    bool is_alias;
    struct slice targets; /* of an alias, which may have none */
    const char *kind;     /* DIRECTORY_ALIAS_*; NULL: not a managed alias */
    const char *owner;    /* with kind: the id of its entry */
    struct referrer *referrers;
    bool retargeted; /* a rename changes its targets */
    struct claims enabled, disabled;
    bool assigned; /* the plan has decided what it becomes */
};

struct planner {
    struct store_view *view;
    const struct sync_options *options;
    struct sync_plan *plan;
    struct arena *arena;
    bool hold_users, hold_aliases, hold_unlocks;
    struct hash_table places, users, subjects, subjects_by_dn; /* by address, id, id and sync_entry.key */
    struct place *first_place, **place_end;
    struct user *first_user, **user_end;
    struct subject *first_subject, **subject_end;
    struct sync_change **change_end[SYNC_PHASES];
    struct sync_skip **skip_end;
    size_t user_n;
    /* Loaded on demand. */
    struct sibling *first_sibling;
    struct hash_table siblings, sibling_users, primaries; /* by domain, id and address */
    bool referrers_loaded, siblings_loaded, sibling_users_loaded, primaries_loaded;
    size_t list_work; /* memberships that were expanded */
};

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
bool planner_is_absent(const struct planner *p, const struct user *user); /* according to an earlier sync */

/* plan_siblings.c */
const struct sibling *planner_siblings(struct planner *p); /* the first */
const struct sibling *planner_sibling(struct planner *p, struct slice address);
struct user *planner_sibling_user(struct planner *p, const char *id);

/* plan_primary.c */
struct entry_address {
    struct slice given, canonical;
    enum { ADDRESS_NONE, ADDRESS_BAD, ADDRESS_FOREIGN, ADDRESS_SERVED } class;
};
struct entry_address planner_address(struct planner *p, struct slice given);
/* user: the subject's account, here or in a sibling, or NULL. */
struct entry_address planner_primary(struct planner *p, const struct subject *s, const struct user *user);
/* Is it a managed alias of that entry, in any domain? kind NULL: of any kind. */
bool planner_alias_is(const struct planner *p, struct slice address, const char *kind, const char *id);

/* plan_entries.c: reads the snapshot, and decides between entries that ask for the same address. */
void planner_entries_load(struct planner *p, const struct sync_snapshot *snapshot);
void planner_entries_read(struct planner *p);
struct subject *place_winner(const struct place *place);
/* Why the subject cannot have the address, or NULL. It does not consider whether a present user moves away from it. */
const char *planner_obstacle(struct planner *p, const struct place *place, const struct subject *s);

/* plan_users.c */
void planner_users(struct planner *p);
/* Only the locks of disabled entries. It needs planner_entries_load, but not planner_entries_read. */
void planner_disabled_users(struct planner *p);
/* Has the user left, or is the entry disabled while an enabled one has its address? */
bool user_gives_way(const struct user *user);
/* Renames the account of such a user, to free the address. */
void planner_evict(struct planner *p, struct user *user);

/* plan_aliases.c */
void planner_aliases(struct planner *p);

#endif
