/* Terminates the process on two failures that libraft does not survive: a failed allocation, and a failed listing of its
 * directory. Its error paths then free memory twice, or continue with an incomplete list of segments. See
 * docs/internals/libraft.md. Runs on every thread that calls libraft, including libuv's pool. */
#ifndef REPLICATION_RAFT_FAIL_FAST_H
#define REPLICATION_RAFT_FAIL_FAST_H

/* Makes libraft allocate through base/mem.h, which never returns NULL, and counts that memory (replication/raft_memory.h).
 * Call it before raft_uv_init. It affects the whole process and may be repeated. Memory that libraft allocated earlier stays valid.
 *
 * A program that calls it also gets a uv_fs_scandir that replaces libuv's, and exits with status 70 instead of failing. Only
 * libraft uses that function. */
void raft_fail_fast(void);

#endif
