/* Statistics that tell a slow disk, CPU or link from a healthy one (docs/internals/replication.md). Pure. All zero is a new one. */
#ifndef REPLICATION_HEALTH_METERS_H
#define REPLICATION_HEALTH_METERS_H

#include <stdbool.h>
#include <stdint.h>

/* ---- the latest latencies of a disk or a CPU ---- */

enum { LATENCY_SAMPLES = 12 };

struct latency_window {
    uint32_t samples[LATENCY_SAMPLES]; /* ms, newest first */
};

void latency_add(struct latency_window *w, int64_t ms);
/* A node compares its own sustained latency with its peers' worst. So neither a single slow operation nor a slowdown that all
 * nodes notice at slightly different times makes one of them look slow. */
uint32_t latency_sustained(const struct latency_window *w);
uint32_t latency_worst(const struct latency_window *w);

/* ---- the round trips of a link ---- */

enum { LINK_PROBE_LOST = -1 };

struct link_meter {
    bool slow;
    unsigned answers;         /* counted only while the link is new */
    uint32_t late;            /* a bit for each of the last 32 probes */
    uint32_t last_ms, low_ms; /* the last round trip; the shorter of the last two */
    double usual_ms;          /* follows shorter round trips within seconds, and longer ones within tens of minutes */
    double usual_loss;        /* the share of late probes, over about an hour */
};

/* TCP turns packet loss into delay, so a probe that took much longer than usual counts like a lost one. */
void link_meter_add(struct link_meter *m, int64_t round_trip_ms);

#endif
