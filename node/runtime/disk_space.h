/* The file systems of a data directory, whose bodies may be mounted separately. Any thread. */
#ifndef NODE_RUNTIME_DISK_SPACE_H
#define NODE_RUNTIME_DISK_SPACE_H

#include <stdint.h>

struct disk_space {
    uint64_t free, size; /* bytes; size 0: unknown */
};
/* Of the one with the smaller share of free space. */
struct disk_space disk_space_fullest(const char *data_dir);
/* For blob_options.segment_bytes. Space is freed a segment at a time, so a small disk gets small ones. */
uint64_t disk_segment_bytes(const char *data_dir);

#endif
