/* One create, update or destroy of a /set (RFC 8620 section 5.3), as its data type sees it. Pure.
 *
 * The frame has checked the properties against the type's table, resolved creation ids, applied the patch, and made sure that the
 * record exists. A change succeeds unless the type refuses it, or fails the call. An update that changes nothing does not reach the
 * type. */
#ifndef PROTOCOL_JMAP_SET_H
#define PROTOCOL_JMAP_SET_H

#include "protocol/jmap/changes.h"

enum { JMAP_BATCH_MAX = 64 };

struct jmap_change {
    enum jmap_change_kind kind;
    const char *id; /* of a create: the creation id */
    /* A create: all properties, with defaults for the missing ones. An update: the new values of those that change. */
    json_t *values;
    json_t *old;   /* an update: the properties that the patch touches, as they were */
    json_t *patch; /* an update, as the client sent it */
    /* The type adds what the client cannot know: for a create, "id" and the other server-set properties. */
    json_t *result;
    json_t *error; /* a SetError; the type may add members to it */
    /* A type without `commit` may set this when it refuses: another change of the call may remove the obstacle, so the frame tries
     * again after the others. */
    bool is_blocked;
    void *data; /* the type's, from its callback to `commit`; in c->arena */
};

/* Both return false. The first refusal sticks. */
bool jmap_refuse(struct jmap_change *change, const char *type, const char *description);
bool jmap_refuse_property(struct jmap_change *change, const char *property, const char *description);

/* Fails the call with stateMismatch if the argument of that name is given and differs from the state. */
bool jmap_state_check(struct jmap_call *c, const char *argument, const char *state);

#endif
