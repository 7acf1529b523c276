/* What the directory sync keeps in the replicated state, beside ATTRIBUTE_DIRECTORY_ID and the password stamp. */
#ifndef NODE_DIRECTORY_SYNC_ATTRIBUTES_H
#define NODE_DIRECTORY_SYNC_ATTRIBUTES_H

#include "node/identity/directory/credential.h"
#include "store/attribute_value.h"

/* Of an account: one of the two values below. Not set while its entry is enabled. */
#define ATTRIBUTE_DIRECTORY_STATE "directory.state"
#define DIRECTORY_DISABLED "disabled"
#define DIRECTORY_ABSENT "absent"
/* Of an account whose entry is disabled because of a date: "expired" or "not-yet-valid". */
#define ATTRIBUTE_DIRECTORY_REASON "directory.reason"

/* Of an account that the sync has locked: the state to restore. The sync lifts no lock without it. */
#define ATTRIBUTE_DIRECTORY_LOCK "directory.lock"
#define DIRECTORY_LOCK_ACTIVE "active"
#define DIRECTORY_LOCK_NO_SENDING "no-sending"

/* Of an account whose quota came from the directory. */
#define ATTRIBUTE_DIRECTORY_QUOTA "directory.quota"

/* Of an account during a rename: its old local part, or its old address if the domain changes. UserRename leaves an alias without attributes, and this identifies
 * that alias as the sync's if the leader fails before it is marked. */
#define ATTRIBUTE_DIRECTORY_RENAME "directory.rename"

/* Of a domain while removals are held: the numbers of users, aliases and list members when that began. Measured against the
 * present numbers, the same removals would look smaller with every addition, and the hold would end by itself. */
#define ATTRIBUTE_DIRECTORY_HOLD "directory.hold"

/* Of an alias that the sync manages: its kind, a space, and the id of its entry. Aliases without it are local. */
#define ATTRIBUTE_DIRECTORY_ALIAS "directory.alias"
#define DIRECTORY_ALIAS_EXTRA "alias"   /* a further address of a user or a group */
#define DIRECTORY_ALIAS_FORMER "former" /* the address before a rename */
#define DIRECTORY_ALIAS_LIST "list"     /* a group */
#define DIRECTORY_ALIAS_PART "part"     /* some members of a group that is too large for one alias */

#endif
