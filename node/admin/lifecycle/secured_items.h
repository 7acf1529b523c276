/* The settings that `user secure` has removed, kept so that `user secured restore` can put single ones back. Main loop.
 *
 * Each is an attribute of the account, named by a hash of its content, so a repeated run adds nothing. The value is JSON:
 * {kind, name, value, time_ms}, and the members that the part needs to restore it. Credentials are never kept. */
#ifndef NODE_ADMIN_LIFECYCLE_SECURED_ITEMS_H
#define NODE_ADMIN_LIFECYCLE_SECURED_ITEMS_H

#include "node/admin/lifecycle/parts.h"

#define SECURED_ITEM_ATTRIBUTE "secured.item/" /* and the item's id */

/* Before the first item. Removes those of incidents long ago. */
void secured_items_begin(struct lifecycle *l);
/* more: the part's own members, or NULL; takes the reference. */
void secured_item_keep(struct lifecycle *l, const char *kind, struct slice name, struct slice value, json_t *more);
/* A step: stores the items, before the command that removes them. False: the call has failed. */
bool secured_items_save(struct lifecycle *l, const char *hint);
/* Adds notes to the result. */
void secured_items_report(struct lifecycle *l);

/* Sets the command that puts an item back, or leaves it NULL if the item is in place. Returns 0, or the reason why it cannot. */
typedef int secured_item_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r,
                                 struct err_detail *e);
secured_item_restore secured_forward_restore, secured_script_restore, secured_vacation_restore,
    secured_identity_restore, secured_rights_restore, secured_grant_restore;

/* Keeps the active script and the forward, and what a leaver's undo would have restored of the forward and the reply. */
void lifecycle_scripts_keep(struct lifecycle *l);

#endif
