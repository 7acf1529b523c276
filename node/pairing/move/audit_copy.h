/* Copies the audit records that concern only the moving domain into the target's log, which skips those that it has. There, a
 * record's client also names the cluster that sent it. Main loop.
 *
 *   request   domain; for each record its id, time, node, who, client, command, outcome, detail, domains and keys */
#ifndef NODE_MOVE_AUDIT_COPY_H
#define NODE_MOVE_AUDIT_COPY_H

#include "node/pairing/bodies.h"

#define MOVE_METHOD_AUDIT "move.audit"

/* Sends the records from number *next on, and advances it. */
int move_audit_send(struct pair_sender *sender, uint64_t *next, struct err_detail *e);
pair_handler move_audit_receive;

#endif
