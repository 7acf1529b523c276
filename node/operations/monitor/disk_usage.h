/* What fills this node's disk, for `mailctl storage usage`. It is measured on the compute pool when a node asks, by reading every
 * account's totals and a sample of the bodies. The accounts' earlier sizes are kept in memory only. Main thread. */
#ifndef NODE_MONITOR_DISK_USAGE_H
#define NODE_MONITOR_DISK_USAGE_H

#include "node/core/background/job.h"
#include "node/core/cluster/questions.h"

struct disk_usage;
struct disk_watch;
struct metrics;

/* The arguments are borrowed. It answers QUESTION_DISK_USAGE with JSON: a row of the command's `nodes`, with `growth_ms` and
 * `accounts`. */
struct disk_usage *disk_usage_new(struct services *s, struct questions *q, struct metrics *m, const char *data_dir,
                                  const struct disk_watch *watch);
void disk_usage_free(struct disk_usage **u); /* after the loop has ended */
/* Notes the accounts' sizes, from which their growth is calculated. */
extern const struct background_calls disk_usage_job;

#endif
