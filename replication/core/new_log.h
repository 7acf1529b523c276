#ifndef REPLICATION_CORE_NEW_LOG_H
#define REPLICATION_CORE_NEW_LOG_H

#include "store/store.h"

/* Renews the state's identifiers (store_renew) and replaces the Raft log, if there is one, by an empty one behind the state.
 * `s` must hold all that is to be kept of the old log. Blocks for a second or more. */
int new_log_begin(const char *data_dir, uint64_t id, const char *advertise, struct store *s, struct err_detail *e);

#endif
