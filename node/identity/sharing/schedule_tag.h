/* A meeting's Schedule-Tag (RFC 6638 3.2.10) is HASH, or HASH.ID if a colleague organizes it. The ID (store_dav_account_id) binds the
 * meeting to that account, whoever has its address later. No client can set it, and it survives restores. Any thread. */
#ifndef NODE_SHARING_SCHEDULE_TAG_H
#define NODE_SHARING_SCHEDULE_TAG_H

#include "base/mem.h"
#include "store/dav.h"

struct slice schedule_tag_make(struct arena *a, struct slice text, struct slice organizer_id);
/* The ID, or empty. */
struct slice schedule_tag_organizer(struct slice tag);

#endif
