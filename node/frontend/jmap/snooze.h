/* The Email property `snooze` (store/snooze.h), an extension with the capability JMAP_SNOOZE. On the request's coroutine. */
#ifndef NODE_JMAP_SNOOZE_H
#define NODE_JMAP_SNOOZE_H

#include "node/frontend/jmap/email_set.h"
#include "store/snooze.h"

json_t *jmap_snooze_json(struct jmap_call *c, uint64_t handle);
/* In the call's arena. NULL: the change does not set the property, or is refused. */
Merlion__EmailSnooze *jmap_snooze_parse(struct jmap_call *c, struct jmap_change *change);

#endif
