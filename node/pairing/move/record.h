/* The replicated record of a domain's last move, on its source: a JSON object in an attribute of the cluster. Any thread.
 *
 *   from the operator   domain, to, cluster, id, by, started_ms, total_messages, rate, max_pause, no_switch, accept_losses,
 *                       canceled, and serial, which rises with each command
 *   from the mover      phase, messages, sent_bytes, pause_ms, error, stuck, ended_ms
 *
 * Safety does not depend on it: only the ownership record says who has the domain. */
#ifndef NODE_MOVE_RECORD_H
#define NODE_MOVE_RECORD_H

#include "store/attributes.h"

#include <jansson.h>

#define MOVE_ACTIVE_ATTRIBUTE "move.active/" /* and the domain */
#define MOVE_ENDED_ATTRIBUTE "move.ended/"

enum { MOVES_MAX = 8 }; /* at a time */

/* A new reference, or NULL. */
json_t *move_record_get(struct store_view *v, const char *prefix, const char *domain);
/* A new array of the active records. */
json_t *move_records(struct store_view *v);
/* Makes c replace the active record `before`, which is NULL for a new move, or fail with ERR_CONFLICT. */
void move_record_command(struct arena *a, struct Merlion__Command *c, const json_t *before, const json_t *after);

void move_number_set(json_t *object, const char *key, uint64_t value);

#endif
