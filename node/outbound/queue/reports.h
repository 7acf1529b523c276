/* Reports about TLS (RFC 8460): what all nodes' deliveries met in a day goes to those who want to hear of it, once, from the cluster.
 *
 *   each node     tally (deliver/tally.h) ──every KEEP_MS, and when it stops──► a setting "tls-report.DAY.…": rows of text
 *   the leader's  when the day is over: all of that day's settings ─► added up ─► each domain: TXT ─► Deliver ─► … ─► settings removed
 *
 * A node that dies takes some minutes' counts with it. When the leader dies on the way, the next one begins again: the same messages are
 * known by their fingerprints (store/apply/retry.c), and go out once. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_REPORTS_H
#define NODE_OUTBOUND_QUEUE_REPORTS_H

#include "node/outbound/queue/command.h"
#include "node/outbound/queue/deliver/delivery.h"

struct report_day;
struct reports {
    struct ground *ground;
    struct deliveries *deliveries;
    struct queue_command keep;
    struct buf rows; /* on their way into the state, under `name` */
    char name[100];
    bool more;                  /* the tally has more to be taken at once */
    unsigned serial;            /* of settings that this start of the node made */
    int64_t day;                /* since 1970, of what the tally has */
    int64_t kept_ms;            /* steady */
    size_t octets;              /* kept of this day */
    struct report_day *sending; /* NULL: none is */
};
void reports_open(struct reports *r, struct ground *g, struct deliveries *d);
void reports_tick(struct reports *r, const struct replication_now *now); /* about once a second */
void reports_drain(struct reports *r);                                   /* the node stops: what it counted is kept */
void reports_close(struct reports *r); /* when nothing is on its way to other threads */

/* report_day.c: the leader's part. Begins with the first day that is over and has something; NULL: there is none. */
struct report_day *report_day_begin(struct reports *r, const struct replication_now *now);
void report_day_free(struct report_day **d); /* NULL is fine */

#define REPORTS_PREFIX "tls-report."
enum { REPORTS_DAY_MS = 24 * 3600 * 1000 };

#endif
