/* The log of an account's deleted folders, from which undelete re-creates them, also the empty ones. Apply writes it from
 * STORE_FORMAT_SAFE_DEFAULTS on. Each event is an attribute of the account, and their names sort from the oldest to the newest.
 *
 *   name    the prefix, then the time and the command's MODSEQ, each as 16 hexadecimal digits
 *   value   u64 time in milliseconds, u8 enum folder_event, u8 special use, the folder's name */
#ifndef STORE_DELETED_FOLDERS_H
#define STORE_DELETED_FOLDERS_H

#include "base/slice.h"

#define DELETED_FOLDER_PREFIX "deleted-folder/"

/* Some clients unsubscribe from a folder just before they delete it, so that is logged too. */
enum folder_event : uint8_t { FOLDER_DELETED, FOLDER_DELETED_SUBSCRIBED, FOLDER_UNSUBSCRIBED };

/* Is it the folder `top`, or one of its subfolders? Every folder is within nullptr. */
static inline bool folder_is_within(struct slice name, const char *top)
{
    return !top || slice_is_within(name, slice_str(top));
}

#endif
