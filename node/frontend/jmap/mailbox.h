/* The callbacks of the Mailbox data type (RFC 8621 section 2), which mailbox.c puts together. On the request's coroutine. */
#ifndef NODE_JMAP_MAILBOX_H
#define NODE_JMAP_MAILBOX_H

#include "node/frontend/jmap/method.h"
#include "protocol/jmap/query.h"

/* ---- mailbox.c ---- */

/* NULL: it has none. */
const char *jmap_mailbox_role(const struct email_mailbox *m);
/* USE_NONE: no special use has that role. */
enum special_use jmap_mailbox_use(struct slice role);

/* ---- mailbox_query.c ---- */

extern const struct jmap_field jmap_mailbox_query_args[], jmap_mailbox_conditions[];
extern const char *const jmap_mailbox_sorts[];
void jmap_mailbox_query(struct jmap_call *c, struct jmap_query *q);
bool jmap_mailbox_query_affected(struct jmap_call *c, const struct jmap_query *q, struct jmap_changes *changes);

/* ---- mailbox_set.c ---- */

enum { JMAP_MAILBOX_NAME_MAX = 255 }; /* maxSizeMailboxName: bytes of one level of the name */

extern const struct jmap_field jmap_mailbox_set_args[];
void jmap_mailbox_create(struct jmap_call *c, struct jmap_change *change);
void jmap_mailbox_update(struct jmap_call *c, struct jmap_change *change);
void jmap_mailbox_destroy(struct jmap_call *c, struct jmap_change *change);

#endif
