/* Secret links to a calendar, which need no login. A calendar can have one for DAV_LEVEL_READ and one for DAV_LEVEL_BUSY. Any thread. */
#ifndef NODE_SHARING_CALENDAR_LINK_H
#define NODE_SHARING_CALENDAR_LINK_H

#include "node/identity/auth/routed_secret.h"
#include "store/attributes.h"
#include "store/dav.h"

struct calendar_link {
    struct slice name; /* of its attribute, during a visit */
    struct dav_collection calendar;
    enum dav_level level; /* DAV_LEVEL_NONE: it has ended for good, by a restore or with its calendar */
    int64_t created_ms;
};

/* each() returns false to stop. */
void calendar_link_each(struct store_view *v, const struct store_account *owner,
                        bool (*each)(void *arg, const struct calendar_link *link), void *arg);
/* NULL, or why the owner's links do not work at present. */
const char *calendar_link_obstacle(struct store_view *v, const struct store_account *owner);
/* Adds the change that stores a link, in place of the earlier one. Returns its path, in the arena; only a hash of that is stored. */
const char *calendar_link_make(struct store_view *v, struct arena *a, struct Merlion__AttributesSet *set,
                               const struct store_account *owner, const struct calendar_link *link);
/* False: no link that works has this path. */
bool calendar_link_find(struct store_view *v, struct slice path, struct calendar_link *link_r);

#endif
