/* A user's forward as text and as a command, for `mailctl user forward`, `apply` and `export`. Any thread. */
#ifndef NODE_ADMIN_FORWARD_H
#define NODE_ADMIN_FORWARD_H

#include "base/err.h"
#include "node/identity/access/principal.h"
#include "store/command.pb-c.h"
#include "store/sieve.h"

#include <jansson.h>

/* Converts a JSON array of addresses to store_forward.targets in the arena, without duplicates. Returns 0 or ERR_INVALID.
 * It does not check that local targets exist. */
int forward_targets_parse(struct arena *a, const char *user, const json_t *list, struct slice *targets_r,
                          struct err_detail *e);
/* May the principal forward mail to these targets, and do the local ones exist? Returns 0, ERR_DENIED or ERR_NOTFOUND. */
int forward_targets_check(struct store_view *v, const struct principal *p, struct slice targets, struct err_detail *e);
/* A forward that the user set has the limit of a script's redirects, max. Returns 0 or ERR_INVALID. */
int forward_limit_check(const struct store_forward *forward, unsigned max, struct err_detail *e);
/* Takes the next address from a copy of store_forward.targets. NULL: there is none. */
const char *forward_target_next(struct slice *targets);
/* Appends "bob@example.org, eve@example.com (keeps a copy)". */
void forward_describe(const struct store_forward *forward, struct buf *out);
/* Everything is allocated in the arena, except the targets. No targets remove the forward. */
Merlion__Command *forward_command(struct arena *a, uint64_t account, const struct store_forward *forward);

#endif
