/* The access of users to each other's calendars and address books. A stored grant counts only while both are colleagues, because a
 * user can be renamed into another domain. Any thread. */
#ifndef NODE_SHARING_GRANTS_H
#define NODE_SHARING_GRANTS_H

#include "store/dav_write.h"

/* The highest that the user has as the owner, a grantee, a delegate or the member of a group. */
enum dav_level grant_level(struct store_view *v, const struct dav_collection *c, uint64_t user);
/* Apply knows no groups. If the actor of a complete DavWrite needs one, and may make all its changes, this removes the actor. */
void grant_actor_waive(struct store_view *v, Merlion__Command *command);
/* As store_dav_grant_each and store_dav_received_each, but only those that count, as an array in the arena. */
struct grant_list {
    const struct dav_grant *all;
    size_t n;
};
struct grant_list grants_given(struct store_view *v, struct arena *a, uint64_t account, uint64_t collection);
struct grant_list grants_received(struct store_view *v, struct arena *a, uint64_t user);

/* Appends a GRANT, or replaces the level of the command's earlier one. DAV_LEVEL_NONE revokes. */
void grant_change_add(struct arena *a, Merlion__DavWrite *write, const struct dav_collection *c, uint64_t grantee,
                      enum dav_level level);
/* "none", "busy", "read", "write" or "owner". */
const char *grant_level_name(enum dav_level level);

#endif
