/* This node's disk: early warnings about corrupt data and about free bytes or inodes that run out, and what fills it, for `mailctl
 * storage usage`. Main thread. */
#ifndef NODE_MONITOR_DISK_USAGE_H
#define NODE_MONITOR_DISK_USAGE_H

#include "node/core/background/job.h"
#include "node/core/cluster/questions.h"

struct disk_usage;
struct metrics;

enum { DISK_WATCH_HOURS = 24 };

struct disk_trend {
    uint64_t free, hourly[DISK_WATCH_HOURS]; /* now, and a ring of samples */
    unsigned samples;
    int64_t due_ms;
};

/* Pure; starts zeroed. */
struct disk_watch {
    uint64_t corrupt;
    int64_t corrupt_until_ms;
    struct disk_trend bytes, inodes;
};

/* now_ms: steady. corrupt: cases of corruption since the start. free_bytes: what new mail may use. */
void disk_watch_tick(struct disk_watch *w, int64_t now_ms, uint64_t corrupt, uint64_t free_bytes,
                     struct conditions *out);
/* free_inodes: UINT64_MAX if the file system has no count. */
void disk_watch_inodes(struct disk_watch *w, int64_t now_ms, uint64_t free_inodes);
/* The time until the first of the two runs out, at the rate of the last day. INT64_MAX: not in sight, or not known yet. */
int64_t disk_watch_full_in_ms(const struct disk_watch *w, int64_t now_ms);

/* The arguments are borrowed. It answers QUESTION_DISK_USAGE with JSON: a row of the command's `nodes`, with `growth_ms` and
 * `accounts`. That is measured on the compute pool when a node asks, by reading every account's totals and a sample of the bodies. */
struct disk_usage *disk_usage_new(struct services *s, struct questions *q, struct metrics *m, const char *data_dir,
                                  const struct disk_watch *watch);
void disk_usage_free(struct disk_usage **u); /* after the loop has ended */
/* Notes the accounts' sizes, from which their growth is calculated. They are kept in memory only. */
extern const struct background_calls disk_usage_job;

#endif
