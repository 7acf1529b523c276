/* Shares of a collection with a group: a list, the whole domain (`*@DOMAIN`), or the members of the shared mailbox that owns it (its
 * own address). Membership is tested at each access, so nothing is stored for a member. Any thread. */
#ifndef NODE_SHARING_GROUP_SHARES_H
#define NODE_SHARING_GROUP_SHARES_H

#include "store/dav_write.h"

/* Valid during the visit. */
struct group_share {
    struct slice domain, name; /* of its attribute */
    struct store_account owner;
    struct slice mark;    /* of the collection, which may have been deleted */
    struct slice group;   /* an address */
    enum dav_level level; /* DAV_LEVEL_NONE: the owner or the list is gone */
};
typedef bool group_share_visitor(void *arg, const struct group_share *s); /* false: stop */

/* Those of one collection, or with DAV_ID_ANY of one owner; and all in the user's domain. */
void group_share_each(struct store_view *v, uint64_t owner, uint64_t collection, group_share_visitor *each, void *arg);
void group_share_domain_each(struct store_view *v, uint64_t user, group_share_visitor *each, void *arg);
/* False: the share has no level or no collection. */
bool group_share_collection(struct store_view *v, const struct group_share *s, struct dav_collection *c_r);
/* What the share gives a colleague of its owner. For a list, this costs up to one lookup for each member, once for each view. */
enum dav_level group_share_level(struct store_view *v, const struct group_share *s, uint64_t user);
/* The highest of these for the shares of group_share_each. */
enum dav_level group_level(struct store_view *v, uint64_t owner, uint64_t collection, uint64_t user);

/* Changes one owner's shares with one group. Commit `marks` if it has changes, and then `shares`. */
struct group_edit {
    struct store_view *view;
    struct arena *arena;
    struct store_account owner;
    enum dav_level level; /* DAV_LEVEL_NONE revokes */
    /* Results. */
    struct slice group, value;
    Merlion__Command *marks, *shares;
    unsigned collections; /* that it changes */
};
/* Is the address, with or without "mailto:", a group for the owner? An alias of one user is not, unless it has had a share as a list. */
bool group_edit_find(struct group_edit *g, struct slice address);
/* Returns 0, or ERR_QUOTA if there are too many shares. */
int group_edit_begin(struct group_edit *g, struct err_detail *e);
void group_edit_add(struct group_edit *g, const struct dav_collection *c);

#endif
