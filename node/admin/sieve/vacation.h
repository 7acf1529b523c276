/* A user's vacation reply as text and as a command, for `mailctl user vacation`, `apply` and `export`. Any thread. */
#ifndef NODE_ADMIN_VACATION_H
#define NODE_ADMIN_VACATION_H

#include "base/err.h"
#include "store/command.pb-c.h"
#include "store/sieve.h"

#include <jansson.h>

/* Sets what `fields` has of the strings "text", "subject", "from", "until" and "interval", and checks the result. The slices
 * then point into `fields`. A date without an offset is in UTC. Returns 0 or ERR_INVALID. */
int vacation_parse(const json_t *fields, struct store_vacation *vacation, struct err_detail *e);
/* The inverse: adds those that are set to an object. The dates are in UTC, and say so unless that is the cluster's zone. */
void vacation_fields_add(const struct store_vacation *vacation, struct slice zone, json_t *fields);

/* "scheduled", "on" or "ended". */
const char *vacation_state(const struct store_vacation *vacation, int64_t now_ms);
/* Appends ", from DATE" and ", until DATE" for the dates that are set. */
void vacation_period_describe(const struct store_vacation *vacation, struct buf *out);

/* Everything is allocated in the arena. An empty text removes the reply. */
Merlion__Command *vacation_command(struct arena *a, uint64_t account, const struct store_vacation *vacation);
/* The user's reply; all zero if there is none. */
struct store_vacation vacation_get(struct store_view *v, uint64_t account);

#endif
