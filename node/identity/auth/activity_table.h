/* Account activity that this node has seen and not yet written, in bounded memory. Workers add to it, at the cost of a lock
 * and a hash lookup; one writer takes from it. What does not fit is dropped and counted. Times are as in activity.h. */
#ifndef NODE_AUTH_ACTIVITY_TABLE_H
#define NODE_AUTH_ACTIVITY_TABLE_H

#include "node/identity/auth/activity.h"

enum {
    PENDING_NETWORKS_MAX = 4,
    PENDING_USES_MAX = 6,
    ACTIVITY_HOLD_S = 300, /* after which a held entry is taken again */
};

struct activity_pending {
    uint64_t account;
    uint64_t volumes[VOLUME_KINDS];
    uint32_t volumes_since;
    unsigned network_n, use_n;
    struct activity_login logins[ACTIVITY_PROTOCOLS];     /* the newest of each */
    struct activity_login networks[PENDING_NETWORKS_MAX]; /* the first from each */
    struct activity_use uses[PENDING_USES_MAX];
};

struct activity_table;

struct activity_table *activity_table_new(size_t accounts_max);
void activity_table_free(struct activity_table **t);

enum { ACTIVITY_WEB = ACTIVITY_PROTOCOLS }; /* as a login's protocol: only its network counts */
void activity_table_login(struct activity_table *t, uint64_t account, const struct activity_login *login);
/* id: app_password_id. */
void activity_table_use(struct activity_table *t, uint64_t account, uint64_t id, uint32_t now);
void activity_table_volume(struct activity_table *t, uint64_t account, enum volume_kind kind, uint64_t amount,
                           uint32_t now);

/* Removes up to max entries: those that have changed, and those that were held for long enough. Returns how many. */
size_t activity_table_take(struct activity_table *t, uint32_t now, struct activity_pending *out, size_t max);
/* Returns an entry, to be taken again at once. */
void activity_table_retry(struct activity_table *t, const struct activity_pending *p);
/* Returns an entry that is not due. Held entries never fill the table, and routine ones (logins from known networks and
 * small downloads) get half of it. */
void activity_table_hold(struct activity_table *t, const struct activity_pending *p, uint32_t now);
/* Updates that were lost for lack of room, apart from routine held ones. */
uint64_t activity_table_dropped(struct activity_table *t);

#endif
