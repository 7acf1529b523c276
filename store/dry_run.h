/* A dry run of a command: this replica applies it in a transaction that it then aborts. Applier thread, outside a batch. */
#ifndef STORE_DRY_RUN_H
#define STORE_DRY_RUN_H

#include "store/store.h"

/* command: a packed merlion.Command, which needs no id. Returns 0 and the packed merlion.Result that it would get now, which the
 * caller unrefs, or the error of the store. No event is sent. */
[[nodiscard]] int store_dry_run(struct store *s, struct slice command, struct bytes **result_r);

#endif
