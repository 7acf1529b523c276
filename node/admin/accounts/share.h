/* What members of a shared mailbox may do, in the words of mailctl share. */
#ifndef NODE_ADMIN_SHARE_H
#define NODE_ADMIN_SHARE_H

#include "node/admin/admin.h"

enum { SHARE_MEMBERS_AT_ONCE = 100 };

/* The handler of `share add`, and the last step of `share create`. */
void share_members_add(struct admin_call *c);

uint32_t share_rights(bool read_only, bool common_seen);
/* "all", "read", "some mailboxes", or the letters of RFC 4314. */
const char *share_rights_text(const struct store_sharing *s, char letters[16]);

#endif
