/* Builds the changes that bring back a collection or an item, for a restore and for undelete. They overwrite nothing and schedule
 * nothing. Any thread. */
#ifndef STORE_DAV_RESTORE_H
#define STORE_DAV_RESTORE_H

#include "store/dav_write.h"

enum { DAV_RESTORE_BYTES = 512 * 1024 }; /* a command is full when its arena has this much */

/* Beside enum dav_item_flag: why a deleted event was deleted (node/groupware/scheduling/withdrawal.h). */
enum {
    DAV_ITEM_WITHDRAWN = 8, /* by a phishing report or a purge, and not by its user */
    DAV_ITEM_PURGED = 16,   /* with that, from format 8 on: by a purge, whose undo alone restores it */
};

/* Sets each property of a stored list. */
void dav_restore_properties(struct arena *a, Merlion__DavChange *change, struct slice list);
/* Appends a CREATE. */
Merlion__DavChange *dav_restore_collection(struct arena *a, Merlion__DavWrite *w, const struct dav_collection *c,
                                           struct slice properties);
/* Whether `to` has the item, in any version. anywhere: or another collection of the account, to which a client has moved it. */
bool dav_restore_is_present(struct store_view *v, const struct dav_collection *to, const struct dav_item *item,
                            bool anywhere);
/* Appends a PUT, under another name if a different item has its own. */
Merlion__DavChange *dav_restore_item(struct store_view *v, struct arena *a, Merlion__DavWrite *w,
                                     const struct dav_collection *to, struct dav_item item, struct slice bytes);
/* Whether the collection holds a room's bookings, which must be checked for conflicts one by one. */
bool dav_restore_books_room(struct store_view *v, uint64_t account, uint64_t collection);

/* A re-created account has a new number. This setting maps its identity (store/account_identity.h) to that, so that its URLs stay. */
enum { DAV_INDEX_SETTING_SIZE = DAV_ACCOUNT_ID_SIZE + 16 };
char *dav_restore_index_setting(struct slice identity, char name[DAV_INDEX_SETTING_SIZE]);
/* Finds the original, or else the account that the setting names. */
bool dav_restore_identity_find(struct store_view *v, struct slice identity, struct store_account *a_r);

#endif
