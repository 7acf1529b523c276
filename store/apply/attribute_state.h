/* Attributes inside the state machine. Applier thread, inside a batch; store/attributes.h has the rules. */
#ifndef STORE_APPLY_ATTRIBUTE_STATE_H
#define STORE_APPLY_ATTRIBUTE_STATE_H

#include "store/apply/state.h"
#include "store/attributes.h"

op_function op_attributes_set;

uint32_t batch_attribute_count(struct store *s, struct attribute_owner owner);
/* False and empty: not set. The value lies in the map. */
bool batch_attribute_get(struct store *s, struct attribute_owner owner, struct slice name, struct slice *value_r);
/* The first attribute whose name has the prefix. False: there is none. The name and the value lie in the map. */
bool batch_attribute_first(struct store *s, struct attribute_owner owner, struct slice prefix, struct slice *name_r,
                           struct slice *value_r);
/* An empty value removes. The owner must exist, and the caller has checked the format and the limits. Neither name nor value
 * may lie in the map. */
void batch_attribute_set(struct store *s, struct attribute_owner owner, struct slice name, struct slice value);
/* Gives all attributes of one owner to another, which loses its own. Constant time. Names must not lie in the map. */
void attributes_move(struct store *s, struct attribute_owner from, struct attribute_owner to);
/* For an owner that is being removed. Constant time: Upkeep purges the rows. */
void attributes_drop(struct store *s, struct attribute_owner owner);

/* The attributes that come with UserAdd, DomainAdd or AliasAdd; ignored below STORE_FORMAT_ATTRIBUTES. The check returns 0
 * or a refusal. The owner need not exist for it. */
int attributes_given_check(struct store *s, struct attribute_owner owner, Merlion__Attribute *const *given, size_t n,
                           const char **why_r);
void attributes_given_set(struct store *s, struct attribute_owner owner, Merlion__Attribute *const *given, size_t n);

#endif
