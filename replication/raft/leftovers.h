/* Closed segments that libraft was about to delete when the node stopped. Before the log is loaded.
 *
 * libraft needs several steps to truncate its log, or to replace it with the leader's snapshot, and cannot load the states in
 * between. It appends nothing until the last step is durable.
 *
 *   truncation   writes a shorter copy of one segment, then deletes that segment and all later ones: an overlap, or a gap
 *   snapshot     stores it, then deletes all segments, oldest first: a log that ends before the snapshot, or a gap after it */
#ifndef REPLICATION_RAFT_LEFTOVERS_H
#define REPLICATION_RAFT_LEFTOVERS_H

#include "base/err.h"

#include <stdint.h>

struct raft_leftovers {
    const char *dir;
    uint64_t acknowledged; /* the mark's index. Nothing is deleted if the remaining log would end before it */
    /* Called before entries after the snapshot are deleted: a lost file leaves a gap too, and the mark may be out of date. */
    void (*torn)(void *arg);
    void *arg;
};
/* 0, also if there are none; or an I/O error. */
int raft_leftovers_remove(const struct raft_leftovers *l, struct err_detail *e);

#endif
