/* The PatchObject (RFC 8620 section 5.3). Pure. */
#ifndef PROTOCOL_JMAP_PATCH_H
#define PROTOCOL_JMAP_PATCH_H

#include "protocol/jmap/fields.h"

/* The properties that a patch touches, as a new object that maps their names to true. NULL: a path is malformed, or is the prefix
 * of another. */
json_t *jmap_patch_properties(json_t *patch);

/* Applies a patch that jmap_patch_properties has accepted to a copy of `old`, which has the properties that it touches. Returns a
 * SetError, or NULL and in *changed_r a new object with the properties whose values differ now, checked against the table. */
json_t *jmap_patch_apply(const struct jmap_call *c, const struct jmap_field *fields, const json_t *old, json_t *patch,
                         json_t **changed_r);

#endif
