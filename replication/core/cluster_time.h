/* Clocks that differ between members. Core thread; those before struct replication are pure. */
#ifndef REPLICATION_CORE_CLUSTER_TIME_H
#define REPLICATION_CORE_CLUSTER_TIME_H

#include "base/mem.h"
#include "base/slice.h"
#include "replication/core/clock_guard.h"

#include <stdint.h>

enum {
    CLUSTER_TIME_AHEAD_MS = 5 * 60 * 1000, /* a command's time may be that far ahead of the members' clocks */
    CLUSTER_TIME_SAY_MS = 5 * 1000,        /* … is shown by mailctl status */
    CLUSTER_TIME_COMPLAIN_MS = 60 * 1000,  /* a member's clock this far off is logged */
};

/* The middle one; of an even number the lower one of the two. Sorts them. */
int64_t cluster_time_middle(int64_t *ahead, unsigned n);
/* A packed merlion.Command's time. False: not readable. */
bool cluster_time_read(struct slice command, int64_t *time_r);
struct bytes *cluster_time_replace(struct slice command, int64_t time_ms);
/* What a command's time becomes: itself, unless it is too far ahead of the cluster's clock and would move the state's.
 */
int64_t cluster_time_limit(int64_t time_ms, int64_t cluster_ms, int64_t state_ms);

/* The state's time as it goes on at half the steady clock's speed, from the highest that was seen of it. *ahead_ms: 0
 * at first, the same one each time. Any thread. */
int64_t cluster_time_go_on(_Atomic int64_t *ahead_ms, int64_t state_ms, int64_t steady_ms);

struct member_status;
struct replication;
/* What the middle one of the members' clocks shows now. False while less than a majority of the voters' are known. */
bool cluster_time_now(struct replication *r, int64_t *now_r);
/* As leader, before a command goes into the log: replaced by a corrected one when its time is too far ahead. */
void cluster_time_check(struct replication *r, struct bytes **command);
/* As leader, after the members' answers about their clocks. False: too few have answered. */
bool cluster_time_tick(struct replication *r, int64_t now);
/* What the leader tells with its poll, so that every member knows the cluster's clock (replication_clock_ms): 0 when
 * it does not know. It is trusted time. */
int64_t cluster_time_tell(struct replication *r);
/* A poll may have waited for any time, so it only advances a known time. False: the caller must ask the leader instead. */
bool cluster_time_told(struct replication *r, uint64_t time_ms, struct clock_guard guard);
/* For the answer to a status request that was sent at asked_ms (steady clock). Corrects m->clock_ms and the guard for the time that
 * the answer may have waited. A follower takes the time of its leader. */
void cluster_time_answered(struct replication *r, struct member_status *m, struct clock_guard *guard, int64_t asked_ms);

#endif
