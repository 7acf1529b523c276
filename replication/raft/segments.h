/* What is done to libraft's segment files before it loads them. */
#ifndef REPLICATION_RAFT_SEGMENTS_H
#define REPLICATION_RAFT_SEGMENTS_H

#include "base/err.h"

#include <sys/types.h>

/* Open segments ("open-N") are made 8 MB long before anything is written to them. One that is shorter, or whose last
 * bytes are no header, ends in the middle of one for libraft's loader: it takes that for a failing disk, and frees what
 * it had read from the file twice. Each one that holds anything is made longer than any header that may be asked for in
 * it: then there are zeros behind its last whole batch, or something that fails a checksum, and both are cut off as
 * intended. What was acknowledged is compared with the mark afterwards in any case.
 *
 * A segment's first write includes its format number. If a power cut kept only later blocks of that write, libraft would refuse
 * the log. The number is filled in, so that libraft sees a torn write like any other. Before raft_start; 0 or err.h. */
int raft_segments_prepare(const char *dir, struct err_detail *e);

/* How many open segments contain anything but zeros, or cannot be read. Negative (err.h): the directory cannot be read. */
int raft_segments_written(const char *dir);

/* libraft allocates a segment before it writes there. Space that was only allocated costs a file system's journal a sync of
 * its own when it is written for the first time, so each write of the log took two. This takes the C library's place for
 * libraft (the program's own definition wins; nobody else here calls it): it writes zeros. Runs in libuv's pool, ahead of
 * need. 0 or errno's value. */
int posix_fallocate(int fd, off_t at, off_t n);

#endif
