/* DIR/uptime: what a node has measured and not yet replicated. Any thread; the functions block.
 *
 *   u8 version (1), u64 cluster id, u64 measured_s, u8 is_gap_explained, u32 length, release, series, u32 CRC-32 of all that */
#ifndef NODE_MONITOR_UPTIME_FILE_H
#define NODE_MONITOR_UPTIME_FILE_H

#include "base/buf.h"

enum { UPTIME_PENDING_MAX = 400 * 1024 }; /* bytes of the series */

struct uptime_file {
    uint64_t cluster_id;
    int64_t measured_s;    /* the latest end of a sample, by the cluster's time; 0: none yet */
    bool is_gap_explained; /* it is on record why no sample followed */
    char release[32];      /* that the node ran */
    struct buf series;     /* uptime_record.h */
};

void uptime_file_encode(const struct uptime_file *f, struct buf *out);
/* Replaces the file durably. */
int uptime_file_save(const char *data_dir, struct slice encoded);
/* After an error, such as ERR_NOTFOUND or ERR_CORRUPT, *f_r is unchanged. */
int uptime_file_load(const char *data_dir, struct uptime_file *f_r);

#endif
