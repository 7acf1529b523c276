/* What `user leave`, `user reinstate` and `user secure` do to each part of an account (store/account_parts.def). Main loop.
 *
 * A hook compares the part with what the event wants, and returns one command that brings it closer, or NULL. So the state decides
 * what comes next, and any node can continue after any failure. */
#ifndef NODE_ADMIN_LIFECYCLE_PARTS_H
#define NODE_ADMIN_LIFECYCLE_PARTS_H

#include "node/admin/common/commands.h"
#include "node/admin/common/leaver_record.h"
#include "node/admin/steps.h"
#include "store/attributes.h"
#include "store/sieve.h"

enum lifecycle_event { LIFECYCLE_LEAVE, LIFECYCLE_REINSTATE, LIFECYCLE_SECURE, LIFECYCLE_EVENTS };
enum { LIFECYCLE_REFUSALS_MAX = 3 }; /* a concurrent change explains fewer */
enum {
#define PART(name, ...) LIFECYCLE_PART_##name,
#include "store/account_parts.def"
#undef PART
    LIFECYCLE_PARTS
};

/* One event of one account, on the stack of the call's coroutine. */
struct lifecycle {
    struct admin_call *call;
    /* Valid until the next step: */
    struct store_view *view;
    struct store_account account; /* its id stays valid */
    /* Valid until the next lifecycle_read: */
    json_t *record;     /* NULL: the account is no leaver */
    struct arena arena; /* for commands */

    unsigned part, turn; /* whose hook has run last, and whose runs next */
    struct {
        uint64_t done;     /* the hook's own: how far it has come */
        unsigned refusals; /* the part is passed over at LIFECYCLE_REFUSALS_MAX */
    } parts[LIFECYCLE_PARTS];
    size_t reported_bytes;
    size_t findings_saved; /* secure_findings.c: 1 + their number; 0: not yet */
    bool has_sender_name;  /* of an identity */
    /* secured_items.c: objects by the attribute's name, and the bytes by kind. NULL: items are not kept. */
    json_t *known_items, *unsaved_items, *item_bytes;
    bool has_lost_items;
};

/* Reads the account in the argument "address", and later the same account at whatever address. False: the call has failed. */
bool lifecycle_read(struct lifecycle *l);
void lifecycle_close(struct lifecycle *l);
int64_t lifecycle_now_ms(const struct lifecycle *l); /* replication_trusted_ms */
/* NULL: all parts are done. They take turns, so that a large one delays no other. */
const Merlion__Command *lifecycle_next(struct lifecycle *l, enum lifecycle_event event);

/* ---- for hooks ---- */

typedef Merlion__Command *lifecycle_hook(struct lifecycle *l);
#define PART(name, ...)                                                                                                \
    lifecycle_hook lifecycle_##name##_leave, lifecycle_##name##_reinstate, lifecycle_##name##_secure;
#include "store/account_parts.def"
#undef PART

/* Members of the record's "todo" and "was". */
json_t *lifecycle_todo(const struct lifecycle *l, const char *key);
json_t *lifecycle_was(const struct lifecycle *l, const char *key);
/* The first command that `next` returns for an element of the record's array `key`. */
Merlion__Command *lifecycle_first(struct lifecycle *l, const char *key,
                                  Merlion__Command *(*next)(struct lifecycle *l, const json_t *element));
struct slice lifecycle_attribute(const struct lifecycle *l, const char *name);
struct store_sieve lifecycle_sieve(const struct lifecycle *l);
struct store_forward lifecycle_forward(const struct lifecycle *l);

/* An empty AttributesSet, and changes of the account's attributes for it. Each returns the command. */
Merlion__Command *lifecycle_attributes(struct lifecycle *l);
Merlion__Command *lifecycle_set(struct lifecycle *l, Merlion__Command *command, const char *name, struct slice value);
Merlion__Command *lifecycle_unset(struct lifecycle *l, Merlion__Command *command, const char *name);
/* The store refuses this one if the attribute is no longer as in the view. */
Merlion__Command *lifecycle_replace(struct lifecycle *l, Merlion__Command *command, const char *name,
                                    struct slice value);
/* The same with l->record, which may be NULL. */
Merlion__Command *lifecycle_record_write(struct lifecycle *l, Merlion__Command *command);

/* Lists something in the member "removed" of the result of `user secure`, so that the user can set it up again. */
void lifecycle_removed(struct lifecycle *l, const char *kind, struct slice name, struct slice value);

/* ---- what `user leave` keeps for an undo ---- */

/* Add to the record's "was", and to the AttributesSet that will write it. */
void lifecycle_profile_remember(struct lifecycle *l, json_t *was, Merlion__Command *command);
void lifecycle_scripts_remember(struct lifecycle *l, json_t *was, Merlion__Command *command);
/* An element of the record's "handed", as a new reference. */
json_t *lifecycle_share_remember(struct lifecycle *l, const struct store_account *colleague);
void lifecycle_dav_remember(struct lifecycle *l, uint64_t colleague, json_t *handed);
/* Release 0.5.0 did not erase any of it in `user secure`, whose only trace is the same as that of `user credentials revoke`. */
bool lifecycle_may_be_secured(const struct lifecycle *l);

#endif
