/* How fast a node and its links are, and how far other nodes and zones lag (docs/internals/replication.md). Any thread. */
#ifndef REPLICATION_HEALTH_H
#define REPLICATION_HEALTH_H

#include "base/io_timer.h"
#include "replication/serving.h"

/* The cluster settings that replication reads, and those in which the leader records what it knows. */
#define ZONES_SETTING "acknowledge.zones"
#define ZONES_DEGRADE_SETTING "acknowledge.degrade_after_s"
#define MEMBER_ZONE_SETTING "member.%llu.zone"

enum slow_cause { SLOW_NONE, SLOW_DISK, SLOW_CPU, SLOW_LINK, SLOW_RESERVE, SLOW_CAUSES };

enum {
    DISK_STALLED_MS = 5000, /* without a completed write: the node is not ready */
    ZONES_DEGRADE_MAX_S = 365 * 24 * 3600,
    ONE_ZONE_NOTICE_MS = 3000, /* mail that is in one zone only for so long is a problem */
};

/* What a replica or a zone lacks. All zero while it is less than 1.5 s behind. */
struct lag {
    int64_t ms; /* the age of the oldest change that it lacks */
    uint64_t messages, bytes;
    bool at_least; /* it began before this node's start, so the figures may be too low */
};

struct peer_health {
    uint64_t id;
    char name[64];
    bool unused_standby; /* down, or far away and without clients or deliveries: its answers are not worth a wait */
    bool link_slow, body_link_stalled;
    uint32_t round_trip_ms;
    struct lag lag;
};

struct replication_health {
    enum slow_cause cause; /* this node is much slower than a majority of the voters */
    bool unfit;            /* and it leaves some or all of its duties to them */
    bool unresponsive;     /* the replication thread is blocked */
    bool disk_stalled;
    bool expects_leader;      /* it hears a majority and had a leader a moment ago, so an election should soon end */
    uint32_t disk_ms, cpu_ms; /* sustained latency of a durable write, and of waking a thread */

    unsigned zones;      /* that have a replica */
    bool two_zones;      /* the voters are in two zones, or only an outage has left them in one */
    bool zones_wanted;   /* acknowledge.zones is 2, or auto with two_zones */
    bool zone_away;      /* no second zone can store writes; known only with zones_wanted */
    bool zone_degraded;  /* writes are acknowledged in one zone, by acknowledge.degrade_after_s */
    struct lag one_zone; /* acknowledged mail that only one zone has */
    int64_t zone_lag_ms; /* of the zone that is furthest behind */

    unsigned peer_n;
    struct peer_health peers[REPLICATION_MEMBERS_MAX];
    struct serving_view serving; /* this node is the first */
};
/* At most 0.6 s old, apart from `unresponsive`, `expects_leader`, `disk_stalled` and the offers. r may be NULL. */
void replication_health(struct replication *r, struct replication_health *h_r);

/* Writes are refused because acknowledge.zones cannot be met. r may be NULL. */
bool replication_zone_refuses(struct replication *r);

/* A node in reserve votes and replicates, but leaves leadership to the others, and its owner leaves clients and the queue to them.
 * The reserve ends by itself, for good, when the others are no majority or cannot take all clients. r may be NULL. */
void replication_reserve_set(struct replication *r, bool in_reserve);
bool replication_in_reserve(struct replication *r);

/* How long a write has been waiting for the disk; waiting for free space does not count. */
int64_t replication_disk_wait_ms(struct replication *r);
/* For test writes, which show the state of an idle disk. */
struct io_timer *replication_disk_probe_timer(struct replication *r);
/* Some node's disk seems slow, so test writes should follow each other closely. */
bool replication_disk_doubted(struct replication *r);

#endif
