/* The fields of attribute_fields.h in mailctl apply and export. Compute pool. */
#ifndef NODE_ADMIN_APPLY_ATTRIBUTES_H
#define NODE_ADMIN_APPLY_ATTRIBUTES_H

#include "node/admin/bulk/apply.h"
#include "store/attributes.h"

/* Keeps a field of an item for planning. False: its kind has no such field; those that it has are appended to `known`. */
bool apply_attribute_take(struct apply *a, struct apply_item *i, const char *name, const json_t *value,
                          struct buf *known);
/* Keeps the line {"cluster": true, ...}, or records an error. */
void apply_cluster_take(struct apply *a, unsigned line, json_t *object);
/* After the owners have been planned. */
void apply_attributes_plan(struct apply *a, struct store_view *v);
/* Adds the owner's fields to a line of an export, which it returns. hashes: the secret ones too. */
json_t *apply_attributes_write(struct store_view *v, struct attribute_owner owner, bool hashes, json_t *line);

#endif
