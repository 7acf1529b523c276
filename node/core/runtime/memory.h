/* How much memory this process has taken, and from where on it takes no new mail: messages that come in lie in memory until
 * they are on the disks, and running out of it would end all sessions. */
#ifndef NODE_RUNTIME_MEMORY_H
#define NODE_RUNTIME_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

/* The lowest memory limit, in bytes, of the process's cgroup and its ancestors: memory.max and memory.high (cgroup v2),
 * memory.limit_in_bytes (v1). UINT64_MAX: none. root: the directory that has proc/ and sys/; "" outside tests. */
uint64_t memory_cgroup_limit(const char *root);
/* Three quarters of what the machine has, or the process's group may take. */
uint64_t memory_mark_default(void);
/* Bytes that this process can use, page cache included: the machine's memory, or its cgroup's limit. */
uint64_t memory_available(void);
/* Has it reached the mark? was: what the last call said; a little less is wanted then. Main thread, now and then. */
bool memory_is_full(uint64_t mark, bool was);

#endif
