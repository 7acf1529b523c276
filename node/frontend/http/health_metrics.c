#include "node/frontend/http/health_metrics.h"

static double read_latency(void *arg)
{
    return *(const uint32_t *)arg / 1000.0;
}

static double read_age(void *arg)
{
    const struct lag *lag = arg;
    return lag->messages ? (double)lag->ms / 1000 : 0;
}

static void causes_write(void *arg, const char *name, struct buf *out)
{
    const struct replication_health *h = arg;
    metrics_sample_write(out, name, "cause", "disk", h->cause == SLOW_DISK);
    metrics_sample_write(out, name, "cause", "cpu", h->cause == SLOW_CPU);
    metrics_sample_write(out, name, "cause", "link", h->cause == SLOW_LINK);
}

#define PEER_WRITER(function, value)                                                                                   \
    static void function(void *arg, const char *name, struct buf *out)                                                 \
    {                                                                                                                  \
        const struct replication_health *h = arg;                                                                      \
        for (const struct peer_health *p = h->peers; p < h->peers + h->peer_n; p++)                                    \
            if (p->name[0])                                                                                            \
                metrics_sample_write(out, name, "peer", p->name, value);                                               \
    }
PEER_WRITER(link_slow_write, p->link_slow)
PEER_WRITER(body_link_write, p->body_link_stalled)
PEER_WRITER(round_trip_write, p->round_trip_ms / 1000.0)
PEER_WRITER(lag_seconds_write, (double)p->lag.ms / 1000)
PEER_WRITER(lag_bytes_write, (double)p->lag.bytes)

static void peers_add(struct metrics *m, struct replication_health *h)
{
    metrics_gauge_family(m, "merlion_peer_link_slow",
                         "1 while the link to the node `peer` is much slower than usual, or loses packets",
                         link_slow_write, h);
    metrics_gauge_family(
        m, "merlion_peer_body_link_stalled",
        "1 while the link for message bodies to the node `peer` passes no data, but the control link does",
        body_link_write, h);
    metrics_gauge_family(m, "merlion_peer_round_trip_seconds", "The last round trip to the node `peer`",
                         round_trip_write, h);
    metrics_gauge_family(m, "merlion_peer_lag_seconds",
                         "Age of the oldest change that the node `peer` lacks; 0 below 1.5 s", lag_seconds_write, h);
    metrics_gauge_family(m, "merlion_peer_lag_bytes", "Estimated size of the mail that the node `peer` lacks",
                         lag_bytes_write, h);
}

void health_metrics_add(struct metrics *m, struct replication_health *h)
{
    const struct {
        const char *name, *help;
        double (*read)(void *arg);
        void *field;
    } gauges[] = {
        {"merlion_slow_out_of_service", "1 while this node leaves its work to faster ones", metrics_read_bool,
         &h->unfit},
        {"merlion_disk_stalled", "1 while a write has been waiting for the disk for 5 s or more", metrics_read_bool,
         &h->disk_stalled},
        {"merlion_disk_latency_seconds", "Sustained latency of a durable write", read_latency, &h->disk_ms},
        {"merlion_cpu_latency_seconds", "Sustained delay until a thread that is due gets CPU time", read_latency,
         &h->cpu_ms},
        {"merlion_one_zone_messages", "Acknowledged messages that only one of several zones has", metrics_read_u64,
         &h->one_zone.messages},
        {"merlion_one_zone_bytes", "Estimated size of those messages", metrics_read_u64, &h->one_zone.bytes},
        {"merlion_one_zone_age_seconds", "How long the second zone has been behind, while there are such messages",
         read_age, &h->one_zone},
        {"merlion_second_zone_away", "1 while acknowledge.zones requires a second zone, and none can store writes",
         metrics_read_bool, &h->zone_away},
        {"merlion_acknowledgement_degraded", "1 while acknowledge.degrade_after_s lets one zone acknowledge writes",
         metrics_read_bool, &h->zone_degraded},
    };
    for (size_t i = 0; i < sizeof gauges / sizeof gauges[0]; i++)
        metrics_gauge(m, gauges[i].name, gauges[i].help, NULL, gauges[i].read, gauges[i].field);
    metrics_gauge_family(m, "merlion_slow", "1 while this node is much slower than a majority of the voters",
                         causes_write, h);
    peers_add(m, h);
}
