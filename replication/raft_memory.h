/* The memory of the Raft library, for metrics. Any thread. */
#ifndef REPLICATION_RAFT_MEMORY_H
#define REPLICATION_RAFT_MEMORY_H

#include <stdint.h>

/* Bytes of heap that libraft holds in this process: the log's entries, its write buffers, and messages under way. */
uint64_t replication_raft_memory(void);

#endif
