/* Work on the Raft log of a node that is not running. The caller holds the data directory's lock. Any thread; all calls
 * block. */
#ifndef REPLICATION_OFFLINE_H
#define REPLICATION_OFFLINE_H

#include "base/err.h"

struct blob_log;
struct store;
struct store_trial;

/* Applies the whole log to the state, committed or not, and returns when state and inline bodies are durable. Only for a node
 * that never follows this log's cluster again. ERR_STALE: the node was still copying the state from a peer. */
int replication_log_apply(const char *data_dir, struct store *s, struct blob_log *blobs, struct err_detail *e);

/* Applies the log without committing anything, to find a command that fails. *trial names the command under way at any moment,
 * so it is also right after a crash. Returns 0 when the log could be read; *status_r is then what applying returned. */
int replication_log_try(const char *data_dir, struct store *s, struct store_trial *trial, int *status_r,
                        struct err_detail *e);

#endif
