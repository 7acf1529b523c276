/* Removed users: from STORE_FORMAT_SAFE_DEFAULTS on, UserRemove keeps the account for deleted.days, and UserReinstate brings it back.
 * Any thread.
 *
 * A removed account keeps its id and its rows, but has no address and belongs to no domain, so it follows no rename, move or limit of
 * one. Views treat it as gone, and its shares grant nothing. So do all commands except Upkeep and those two. What referred to its
 * address is dormant (store/dormant.h).
 *
 * Its account record has the address "TIME@-". The internal setting "removed-user/TIMEID" has its state u8, whether it had a role u8,
 * and its address. TIME is that of the removal, and both numbers have 16 hexadecimal digits. */
#ifndef STORE_REMOVED_USERS_H
#define STORE_REMOVED_USERS_H

#include "store/store.h"

#define REMOVED_USER_PREFIX "removed-user/"
#define REMOVED_USER_DOMAIN "@-"
#define REMOVED_ROOM_ATTRIBUTE "room.before-removal" /* the policy of a room that was closed for its removal */
#define REINSTATED_ATTRIBUTE "reinstated"            /* when the user last came back, in seconds */

struct removed_user {
    uint64_t id;
    int64_t removed_ms;
    uint8_t state; /* enum account_state */
    bool had_role;
    struct slice address; /* as it was then */
    struct slice key;     /* the name of the setting */
};

/* The slices point into the arguments. False: it is no such setting. */
[[nodiscard]] bool removed_user_read(struct slice key, struct slice text, struct removed_user *user_r);

/* For the address in an account record. */
static inline bool address_is_of_removed_user(struct slice address)
{
    return slice_eq(slice_from(address, slice_find(address, '@')), SLICE_LITERAL(REMOVED_USER_DOMAIN));
}

/* One lookup. */
bool store_account_is_removed(struct store_view *v, uint64_t account);
/* The same for a store_dav_account_id. */
bool store_dav_account_is_removed(struct store_view *v, struct slice id);
/* As store_account_get_any (store/hidden.h), but it also finds a removed account. */
[[nodiscard]] int store_account_get_stored(struct store_view *v, uint64_t id, struct store_account *a_r);
/* In the order of their removal, after the one with this key, which may be empty. The slices are valid until the view closes. */
void store_removed_user_each(struct store_view *v, struct slice after,
                             bool (*each)(void *arg, const struct removed_user *user), void *arg);
/* When Upkeep erases a user who was removed at that time. */
int64_t store_removed_user_expiry(struct store_view *v, int64_t removed_ms);
bool store_removed_user_due(struct store_view *v, int64_t time_ms);

#endif
