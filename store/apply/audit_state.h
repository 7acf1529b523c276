/* The audit log (store/audit.h) in the state machine. Applier thread. */
#ifndef STORE_APPLY_AUDIT_STATE_H
#define STORE_APPLY_AUDIT_STATE_H

#include "store/apply/state.h"
#include "store/tables/audit_schema.h"

op_function op_audit_append;

/* Before a new command runs: the retention period, or 0 if the command cannot concern the audit log. */
uint32_t audit_command_begin(struct store *s, const Merlion__Command *c);
/* After it has run: appends its record, if it has one. `days` is the result of audit_command_begin. */
void audit_command_end(struct store *s, const Merlion__Command *c, const Merlion__Result *r, uint32_t days);
/* Removes up to one step of expired records. False: there were none. */
bool audit_prune(struct store *s);

#endif
