/* The callbacks of the Email data type (RFC 8621 section 4), which email.c puts together. On the request's coroutine. */
#ifndef NODE_JMAP_EMAIL_H
#define NODE_JMAP_EMAIL_H

#include "node/frontend/jmap/method.h"
#include "protocol/mime/verdict.h"

/* ---- email.c ---- */

extern const struct jmap_field jmap_email_properties[];
/* The Email with that id in an account; its arrays are in the arena. False: there is none that the user may see. */
bool jmap_email_find(struct jmap_call *c, struct arena *a, uint64_t account, const char *id, struct store_email *e_r);
/* Unknown if the call fails. */
struct sender_verdict jmap_email_verdict(struct jmap_call *c, const struct store_email *e);
/* The property senderWarning. NULL: the body is gone, or the call has failed. */
json_t *jmap_email_warning(struct jmap_call *c, const struct store_email *e);

/* ---- email_get.c ---- */

json_t *jmap_email_keywords(const struct store_email *e);
bool jmap_email_get_check(struct jmap_call *c, const json_t *wanted);
/* Also for other methods, in which it ignores the arguments and c->data. */
json_t *jmap_email_get(struct jmap_call *c, const char *id, const json_t *wanted);

/* ---- email_query.c; email_filter.c has the conditions ---- */

extern const struct jmap_field jmap_email_query_args[], jmap_email_conditions[];
extern const char *const jmap_email_sorts[];
void jmap_email_query(struct jmap_call *c, struct jmap_query *frame);
bool jmap_email_query_affected(struct jmap_call *c, const struct jmap_query *frame, struct jmap_changes *changes);

/* ---- /set ---- */

void jmap_email_create(struct jmap_call *c, struct jmap_change *change);
void jmap_email_update(struct jmap_call *c, struct jmap_change *change);
void jmap_email_destroy(struct jmap_call *c, struct jmap_change *change);
void jmap_email_commit(struct jmap_call *c, struct jmap_change **changes, size_t n);

#endif
