/* What the files of the EmailSubmission type share. On the request's coroutine. */
#ifndef NODE_JMAP_SUBMISSION_H
#define NODE_JMAP_SUBMISSION_H

#include "node/frontend/jmap/method.h"

/* identity.c: the address of an Identity, in the call's arena; NULL: there is none with this id. */
const char *jmap_identity_address(struct jmap_call *c, const char *id);

/* submission_create.c. Returns the id of the new object; 0: the change is refused, or the call has failed. Its details
 * (struct submission) are JSON: identityId, emailId, threadId, sendAt, mailFrom, and `parameters` as in struct jmap_envelope. */
uint64_t jmap_submission_create(struct jmap_call *c, struct jmap_change *change);

/* Why request_may_send is false. */
const char *jmap_send_refusal(struct jmap_call *c);

#endif
