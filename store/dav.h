/* Calendars and address books in the replicated state (docs/internals/calendars.md). They are read through a view, on any thread, and
 * changed by the command DavWrite (store/command.proto, store/dav_write.h). The store never parses an item.
 *
 * Slices point into the view. A callback may read the view, and returns false to stop. Readers check no rights: see store_dav_access. */
#ifndef STORE_DAV_H
#define STORE_DAV_H

#include "store/store.h"

enum { STORE_FORMAT_DAV = 5 };

enum {
    DAV_ITEM_MAX = 1 << 20, /* bytes, uncompressed */
    DAV_NAME_MAX = 400,     /* of an item, collection or property */
    DAV_UID_MAX = 1024,
    DAV_TAG_MAX = 64,
    DAV_SUMMARY_MAX = DAV_ITEM_MAX,
    DAV_PROPERTIES_MAX = 64 * 1024,    /* bytes, of one collection */
    DAV_OWN_PROPERTIES_MAX = 4 * 1024, /* of one grantee for it */
    DAV_CHANGES_MAX = 256,             /* in one command */
    DAV_COLLECTIONS_MAX = 200,         /* that an account has created */
    DAV_ITEMS_MAX = 500 * 1000,        /* in an account */
    DAV_GRANTS_MAX = 5000,             /* that an account has given */
    DAV_INBOX_ITEMS = 200,             /* beyond these two, the scheduling inbox drops its oldest items */
    DAV_INBOX_BYTES = 4 << 20,
};

/* ---- accounts ---- */

/* The account's name in URLs: digits and a hyphen. It survives renames and restores, and is never reused. Points into `text`. */
enum { DAV_ACCOUNT_ID_SIZE = 96 };
struct slice store_dav_account_id(struct store_view *v, const struct store_account *a, char text[DAV_ACCOUNT_ID_SIZE]);
/* 0 or ERR_NOTFOUND. */
int store_dav_account_find(struct store_view *v, struct slice id, struct store_account *a_r);

/* ---- collections ---- */

/* Address books have one namespace; calendars and the inbox share another. */
enum dav_kind { DAV_KIND_HOME, DAV_KIND_CALENDAR, DAV_KIND_ADDRESSBOOK, DAV_KIND_INBOX };
enum dav_component { DAV_VEVENT = 1, DAV_VTODO = 2, DAV_VJOURNAL = 4, DAV_VFREEBUSY = 8, DAV_VCARD = 16 };

/* The ids of the collections that every account has, without a write. They cannot be deleted or renamed. */
enum {
    DAV_ID_HOME, /* not listed: the account's own properties, and store/meetings.h. A grant on it makes a delegate */
    DAV_ID_CALENDAR, /* "default" */
    DAV_ID_TASKS,    /* "tasks" */
    DAV_ID_INBOX,    /* "inbox": outside the quota, and its UIDs are neither unique nor indexed */
    DAV_ID_CONTACTS, /* "default" */
    DAV_ID_CREATED   /* the others have this id or a higher one, which is never reused */
};

struct dav_collection {
    uint64_t account, id;
    uint8_t kind;        /* enum dav_kind */
    uint32_t components; /* enum dav_component; the proposer enforces them */
    struct slice name;   /* the URL's segment, decoded */
    uint64_t version;    /* rises with each change of its items, properties or grants; 0 at first */
    uint64_t items, bytes;
    uint64_t tombstones, floor; /* deletions up to version `floor` are forgotten */
};
/* 0 or ERR_NOTFOUND. The caller has verified that the account exists. */
int store_dav_collection_get(struct store_view *v, uint64_t account, uint64_t id, struct dav_collection *c_r);
int store_dav_collection_find(struct store_view *v, uint64_t account, enum dav_kind kind, struct slice name,
                              struct dav_collection *c_r);
/* The account's own, of all kinds, by id. */
void store_dav_collection_each(struct store_view *v, uint64_t account,
                               bool (*each)(void *arg, const struct dav_collection *c), void *arg);

/* The list of dead properties (RFC 4918 4.2). A name is "{namespace}local", and a value is opaque. */
struct slice store_dav_properties(struct store_view *v, const struct dav_collection *c);
/* Takes the first one off a list. False: there is none. */
bool dav_properties_next(struct slice *list, struct slice *name_r, struct slice *value_r);
bool dav_properties_find(struct slice list, struct slice name, struct slice *value_r);

/* ---- grants ---- */

enum dav_level { DAV_LEVEL_NONE, DAV_LEVEL_BUSY, DAV_LEVEL_READ, DAV_LEVEL_WRITE, DAV_LEVEL_OWNER };
struct dav_grant {
    uint64_t account, collection, grantee;
    uint8_t level; /* enum dav_level */
    int64_t granted_ms;
    struct slice properties; /* the grantee's own list for this collection */
};
/* What apply enforces: the higher of the collection's grant and, except for address books, the grant on DAV_ID_HOME. */
enum dav_level store_dav_access(struct store_view *v, const struct dav_collection *c, uint64_t actor);
/* 0 or ERR_NOTFOUND. The level is DAV_LEVEL_NONE if the record only holds a delegate's properties. */
int store_dav_grant_get(struct store_view *v, const struct dav_collection *c, uint64_t grantee, struct dav_grant *g_r);
/* These two list only grants with a level, whose collection and accounts exist. */
#define DAV_ID_ANY UINT64_MAX
typedef bool dav_grant_visitor(void *arg, const struct dav_grant *g);
void store_dav_grant_each(struct store_view *v, uint64_t account, uint64_t collection, dav_grant_visitor *each,
                          void *arg);
void store_dav_received_each(struct store_view *v, uint64_t grantee, dav_grant_visitor *each, void *arg);

/* ---- items ---- */

/* Only the first has a meaning to the store. The proposer may use further bits. */
enum dav_item_flag {
    DAV_ITEM_PRIVATE = 1, /* no grantee may replace or delete it */
    DAV_ITEM_RECURRING = 2,
    DAV_ITEM_TRANSPARENT = 4,
};
struct dav_item {
    uint64_t account, collection;
    uint64_t version; /* unique in the account, and never 0 */
    struct slice name, uid;
    struct slice etag, schedule_tag; /* without quotes */
    uint32_t component, flags;
    int64_t start_s, end_s; /* the padded span, both inclusive; INT64_MIN and INT64_MAX: unbounded */
    struct slice summary;   /* opaque */
    uint32_t size;          /* uncompressed */
    int64_t modified_ms;
};
typedef bool dav_item_visitor(void *arg, const struct dav_item *item);

/* 0 or ERR_NOTFOUND. */
int store_dav_item_find(struct store_view *v, const struct dav_collection *c, struct slice name,
                        struct dav_item *item_r);
int store_dav_item_by_uid(struct store_view *v, const struct dav_collection *c, struct slice uid,
                          struct dav_item *item_r);
/* Appends the client's bytes. Uses only account, version and size. 0, ERR_NOTFOUND (in a later view) or ERR_CORRUPT. */
int store_dav_item_read(struct store_view *v, const struct dav_item *item, struct buf *out);
/* By name, from the first one after `after`; empty: all. */
void store_dav_item_each(struct store_view *v, const struct dav_collection *c, struct slice after,
                         dav_item_visitor *each, void *arg);
/* The items with this UID in the account's calendars and address books. */
void store_dav_uid_each(struct store_view *v, uint64_t account, struct slice uid, dav_item_visitor *each, void *arg);
/* The items whose span touches from_s to to_s, both inclusive, in no useful order. Not for address books. */
void store_dav_span_each(struct store_view *v, const struct dav_collection *c, int64_t from_s, int64_t to_s,
                         dav_item_visitor *each, void *arg);

/* ---- synchronization (RFC 6578) ---- */

/* The token of the present state, a URI. It is the same on every node, and serves as getctag too. Returns `token_r`. */
enum { DAV_TOKEN_SIZE = 80 };
char *store_dav_token(struct store_view *v, const struct dav_collection *c, char token_r[DAV_TOKEN_SIZE]);
/* Lists each name that has changed since `token` once, oldest first; an empty token lists all items. `item` is NULL for a deletion.
 * If `each` returns false, that change is NOT taken, and token_r continues with it, also in another view.
 * Returns 0: complete; 1: stopped; ERR_STALE, before any call: the token is malformed, too old, of another collection, from before a
 * restore, or ahead of this view (so pass a read barrier first). `token` may point into token_r. */
int store_dav_changes(struct store_view *v, const struct dav_collection *c, struct slice token,
                      bool (*each)(void *arg, struct slice name, const struct dav_item *item), void *arg,
                      char token_r[DAV_TOKEN_SIZE]);

#endif
