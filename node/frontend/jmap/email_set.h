/* What Email/set, Email/copy and Email/import share: a change as the store's EmailChange, and its write. On the request's
 * coroutine. */
#ifndef NODE_JMAP_EMAIL_SET_H
#define NODE_JMAP_EMAIL_SET_H

#include "node/frontend/jmap/blob.h"

/* Begins a create from the mailboxIds, keywords and receivedAt of change->values; the default of receivedAt is the present. The
 * result is in c->arena. NULL: the change is refused. */
Merlion__EmailChange *jmap_email_create_begin(struct jmap_call *c, struct jmap_change *change);
/* Ends it with a whole stored body that the user may read. jmap_email_commit writes that. */
void jmap_email_create_stored(struct jmap_call *c, struct jmap_change *change, const struct jmap_blob *blob);
/* Ends it with a new body, and writes at once. */
void jmap_email_create_write(struct jmap_call *c, struct jmap_change *change, struct jmap_body *body);

#endif
