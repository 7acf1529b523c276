/* What the replicated state holds about trusted time: its last value, for a restart of all nodes, the operator's
 * confirmation of a jump, and clock gaps (store/clock_gap.h). Core thread. */
#ifndef REPLICATION_CORE_CLOCK_RECORD_H
#define REPLICATION_CORE_CLOCK_RECORD_H

#include <stdbool.h>
#include <stdint.h>

struct replication;
struct store_view;

/* 0: none. */
struct clock_record {
    int64_t trusted_ms;
    int64_t confirmed_ms;
};

struct clock_record clock_record_read(struct replication *r);
/* As leader. True: the record was out of date, and a new one has been proposed. */
bool clock_record_update(struct replication *r, struct store_view *v);

#endif
