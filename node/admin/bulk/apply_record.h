/* The changes of a plan as records, for programs. The parts of a line are remembered when it is written, so that none has to be
 * recovered from its text. The thread that owns the struct apply. */
#ifndef NODE_ADMIN_BULK_APPLY_RECORD_H
#define NODE_ADMIN_BULK_APPLY_RECORD_H

#include "node/admin/bulk/apply.h"

/* Begins a line in a->shown, such as "+ user ann@example.org:"; the caller appends the details and the line end. The name must live
 * as long as the plan. */
void apply_heading_add(struct apply *a, bool is_new, enum apply_kind kind, const char *name);
/* For whole lines of a->shown, which begin at `offset` in it: an array of {action, kind, name, detail}. A line without a heading has
 * only `detail`. A new reference. */
json_t *apply_records(const struct apply *a, size_t offset, struct slice lines);

#endif
