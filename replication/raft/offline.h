/* The Raft log of a node that does not run. */
#ifndef REPLICATION_RAFT_OFFLINE_H
#define REPLICATION_RAFT_OFFLINE_H

#include "store/store.h"

struct raft_offline_log {
    /* Called in order for each command entry behind the snapshot; `entry` is valid during the call. May be NULL. */
    void (*command)(void *arg, uint64_t index, uint64_t term, struct slice entry);
    void (*torn)(void *arg); /* as in struct raft_guard_events. May be NULL. */
    void *arg;
    uint64_t snapshot, snapshot_term; /* result: its index and term, 0 if there is none */
    uint64_t last, term;              /* result: of the last entry */
};
/* Reads the whole log into memory. ERR_CORRUPT: the log cannot be read, or is empty. */
int raft_offline_read(const char *dir, uint64_t id, struct raft_offline_log *log, struct err_detail *e);
/* An empty log that goes on from a state that is there already: this node alone votes. */
int raft_offline_begin(const char *dir, uint64_t id, const char *address, const struct store_position *p,
                       struct err_detail *e);
/* Writes the log in `from` to the empty directory `to`, with a snapshot in place of all entries up to p->index. That entry
 * is committed, and is in the log or is its snapshot. Term, vote and configuration stay. */
int raft_offline_compact(const char *from, const char *to, uint64_t id, const struct store_position *p,
                         struct err_detail *e);

#endif
