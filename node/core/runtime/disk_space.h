/* The file systems of a data directory, whose bodies may be mounted separately. Any thread. */
#ifndef NODE_RUNTIME_DISK_SPACE_H
#define NODE_RUNTIME_DISK_SPACE_H

#include <stdint.h>

struct disk_space {
    uint64_t free, size; /* bytes; size 0: unknown */
    uint64_t inodes;     /* free ones; UINT64_MAX: unlimited or unknown */
};
/* Of the one with the smaller share of free space. */
struct disk_space disk_space_fullest(const char *data_dir);
/* Likewise. UINT64_MAX if neither has a limit. */
uint64_t disk_inodes_free(const char *data_dir);
/* Of the data directory's own, if body_bytes of the blob log were freed. */
struct disk_space disk_space_without_bodies(const char *data_dir, uint64_t body_bytes);
/* The same, if all the mail that can move to the bucket had done so. */
struct blob_log;
struct disk_space disk_space_attainable(const char *data_dir, struct blob_log *hot);

/* Tiering keeps this share of each disk free, and at least disk_free_minimum bytes. reserve: disk_reserve_mb, in bytes. */
enum { DISK_FREE_SHARE = 4 };
uint64_t disk_free_minimum(uint64_t reserve);

/* Of the file system that has the bodies, or will have them; 0: unknown. */
uint64_t disk_bodies_size(const char *data_dir);
/* For blob_options.segment_bytes. Space is freed a segment at a time, so a small disk gets small ones. */
uint64_t disk_segment_bytes(const char *data_dir);

#endif
