/* The resources below /dav/: their URLs (resource.c), and what the user may see of them (access.c). On the request's coroutine. */
#ifndef NODE_DAV_RESOURCE_H
#define NODE_DAV_RESOURCE_H

#include "store/dav.h"

struct dav_request;

/* Bits, so that tables can name sets of them. */
enum dav_resource_type {
    DAV_ROOT = 1 << 0, /* /dav/, /dav/calendars/, /dav/addressbooks/ and / */
    DAV_PRINCIPALS = 1 << 1,
    DAV_PRINCIPAL = 1 << 2,
    DAV_PROXY = 1 << 3, /* calendar-proxy-read or calendar-proxy-write */
    DAV_CALENDAR_HOME = 1 << 4,
    DAV_ADDRESSBOOK_HOME = 1 << 5,
    DAV_CALENDAR = 1 << 6,
    DAV_ADDRESSBOOK = 1 << 7,
    DAV_INBOX = 1 << 8,
    DAV_OUTBOX = 1 << 9,
    DAV_EVENT = 1 << 10, /* any item of a calendar or of the inbox */
    DAV_CONTACT = 1 << 11,

    DAV_HOMES = DAV_CALENDAR_HOME | DAV_ADDRESSBOOK_HOME,
    DAV_COLLECTIONS = DAV_CALENDAR | DAV_ADDRESSBOOK | DAV_INBOX, /* those that have items */
    DAV_ITEMS = DAV_EVENT | DAV_CONTACT,
    DAV_CARDDAV = DAV_ADDRESSBOOK_HOME | DAV_ADDRESSBOOK | DAV_CONTACT,
    DAV_STORING = DAV_PRINCIPAL | DAV_HOMES | DAV_COLLECTIONS, /* those that have dead properties */
    DAV_ANY = (1 << 12) - 1,
};

/* The slices of `item` point into the view. All others are in the request's arena. */
struct dav_resource {
    enum dav_resource_type type;
    bool exists;          /* false: a collection or an item that could be created here */
    const char *href;     /* with a final slash. For an item, that of its collection: see dav_href_put */
    struct slice name;    /* the last segment, decoded */
    uint64_t home;        /* the account in the URL, or 0. The owner is collection.account */
    enum dav_level level; /* the user's */
    /* For an item, its collection; for a principal, a home, the outbox and a collection that does not exist, DAV_ID_HOME. */
    struct dav_collection collection;
    struct dav_item item;
    struct slice asked_href, data; /* in a listing, if not empty: the client's spelling, and the prepared content */
};

/* ---- resource.c ---- */

/* href: a path or an absolute URL, percent-encoded. False: not even its parent exists, as far as the user may know. */
bool dav_resolve(struct dav_request *r, struct slice href, struct dav_resource *resource_r);
/* tree: "principals", "calendars" or "addressbooks". With a final slash, in the request's arena. */
const char *dav_account_href(struct dav_request *r, const char *tree, uint64_t account);
/* Appends <D:href>. */
void dav_href_put(struct buf *out, const struct dav_resource *resource);
const char *dav_href_element(struct dav_request *r, const struct dav_resource *resource); /* in the arena */
/* A child that is no item, with the parent's level and collection. */
struct dav_resource dav_child(struct dav_request *r, const struct dav_resource *parent, enum dav_resource_type type,
                              struct slice name);
/* The same for a stored collection, with the user's level for it. */
struct dav_resource dav_child_collection(struct dav_request *r, const struct dav_resource *home, struct slice name,
                                         const struct dav_collection *c);
struct dav_resource dav_child_item(const struct dav_resource *collection, const struct dav_item *item);
/* After the view was replaced: reads a collection again. False, after a refusal: it is gone, or the user's level has changed. */
bool dav_collection_refresh(struct dav_request *r, struct dav_resource *collection);

/* ---- access.c: every decision on access ---- */

/* The user's level for a principal or a home. DAV_LEVEL_NONE hides it and all below it. */
enum dav_level dav_account_level(struct dav_request *r, enum dav_resource_type type, const struct store_account *a);
enum dav_level dav_collection_level(struct dav_request *r, const struct dav_collection *c);
bool dav_may_read(const struct dav_resource *resource); /* an item, or those of a collection */
/* False: the request has been refused. privilege: for DAV:need-privileges, as "D:read". */
bool dav_require(struct dav_request *r, const struct dav_resource *resource, enum dav_level level,
                 const char *privilege);

/* The children of a principal or a home: one by name, and all as an array of struct dav_resource. */
bool dav_child_find(struct dav_request *r, const struct dav_resource *parent, struct slice name,
                    struct dav_resource *child_r);
void dav_children_list(struct dav_request *r, const struct dav_resource *parent, struct buf *out);

/* ---- item_access.c: every read of items ---- */

/* False for an event of which the user sees only the times. */
bool dav_item_is_whole(struct dav_request *r, const struct dav_resource *item);
/* Empty unless the item is whole, because it is a hash of the content. */
struct slice dav_item_schedule_tag(struct dav_request *r, const struct dav_resource *item);
/* As their namesakes in store/dav.h, but for the user. */
int dav_item_find(struct dav_request *r, const struct dav_resource *collection, struct slice name,
                  struct dav_item *item_r);
void dav_item_each(struct dav_request *r, const struct dav_resource *collection, struct slice after,
                   dav_item_visitor *each, void *arg);
int dav_item_read(struct dav_request *r, const struct dav_resource *item, struct buf *out);
/* Counts an item that the client is given in the access record. */
void dav_item_record(struct dav_request *r, const struct dav_resource *item);
enum { DAV_USER_ETAG_SIZE = DAV_TAG_MAX + 16, DAV_USER_TOKEN_SIZE = DAV_TOKEN_SIZE + 48 };
char *dav_item_etag(struct dav_request *r, const struct dav_resource *item,
                    char etag_r[DAV_USER_ETAG_SIZE]); /* quoted */
char *dav_token(struct dav_request *r, const struct dav_resource *collection, char token_r[DAV_USER_TOKEN_SIZE]);
int dav_changes(struct dav_request *r, const struct dav_resource *collection, struct slice token,
                bool (*each)(void *arg, struct slice name, const struct dav_item *item), void *arg,
                char token_r[DAV_USER_TOKEN_SIZE]);

#endif
