/* The format of uptime records. A record describes one hour, second by second. Merging takes the greater state of each protocol in
 * each second, so it can be repeated, and done in any order. Pure.
 *
 *   record = u8 version (1 or 2), u8 count, causes, u16 count, runs, u8 count, events; in version 2 also: u8 count, tallies
 *   cause  = u8 length, text
 *   run    = u16 end (seconds into the hour; the last is 3600), u16 states (version 2: u32), u8 cause (from 1; 0: none)
 *   tally  = u32 source, u8 protocol, u32 served, u32 failed
 *   event  = u16 second, u8 kind, u8 length, text
 *   series = any number of: u32 hour (since the epoch, ascending), u32 length, record
 *
 * Version 1 is only read. For the two further protocols of version 2, 0 means
 * that they were not probed. A tally counts the requests of one process in the hour, so merging takes the greater numbers.
 *
 * The highest byte of version 2's states is an enum uptime_outbound. It is merged by itself, and has no cause.
 *
 * A second that passes again after the clocks were set back has the flag UPTIME_REPEATED, which merging keeps. It never reads as up:
 * it is down if it was down the first time or a node has failed in it since (state 6), and otherwise unmeasured.
 *
 * An hour without trouble takes 13 bytes. States are always exact; only causes and events are dropped at their limits. */
#ifndef NODE_MONITOR_UPTIME_RECORD_H
#define NODE_MONITOR_UPTIME_RECORD_H

#include "base/buf.h"

enum {
    UPTIME_HOUR_S = 3600,
    UPTIME_KEEP_DAYS = 400,     /* 13 months */
    UPTIME_PROTOCOLS = 6,       /* in the order of enum probe_protocol */
    UPTIME_FIRST_PROTOCOLS = 4, /* those of version 1 */
    UPTIME_TALLIES_MAX = 255,   /* in an hour */
    UPTIME_TEXT_MAX = 255,
    UPTIME_CAUSES_MAX = 32,         /* in an hour */
    UPTIME_EVENTS_MAX = 20,         /* of one kind in an hour */
    UPTIME_REPEATED = 0x8888,       /* in `states` */
    UPTIME_OUTBOUND_SHIFT = 24,     /* in the stored states, and those of uptime_series_add_run */
    UPTIME_NOTHING_PASSED = 0x1111, /* `states` while no check has ever passed: the time is not covered */
};

/* The numbers of these two are stored. */
enum uptime_state {
    UPTIME_UNMEASURED,
    UPTIME_NOT_PROBED,   /* the probe ran, and leaves this protocol out, or it has never passed */
    UPTIME_DOWN_CUT_OFF, /* as seen by a node without a quorum */
    UPTIME_DOWN,
    UPTIME_UP_INTERNAL, /* not through the public address */
    UPTIME_UP,
};
enum uptime_event_kind { UPTIME_FAILOVER, UPTIME_UPGRADE, UPTIME_DRILL, UPTIME_TRANSFER, UPTIME_EVENT_KINDS };

/* The numbers are stored, and merging takes the greatest. Only a node that has tried to deliver knows of an outage, so that
 * outranks a node that is merely ready, but not one that delivers. */
enum uptime_outbound {
    OUTBOUND_UNMEASURED = 0, /* also: the node leaves outbound mail to others */
    OUTBOUND_NO_QUORUM = 1,
    OUTBOUND_READ_ONLY = 2, /* no quorum, but users could read their mail; the report uses this for all protocols */
    OUTBOUND_READY = 3,
    OUTBOUND_DEFERRED = 4,
    OUTBOUND_REJECTED = 5,
    OUTBOUND_BLOCKED = 6,
    OUTBOUND_SMARTHOST = 7,
    OUTBOUND_SMARTHOST_LOGIN = 8,
    OUTBOUND_RESOLVER = 9,
    OUTBOUND_DELIVERING = 255,
};

/* `states` has four bits for each protocol. */
static inline uint32_t uptime_states_make(enum uptime_state state, unsigned protocol)
{
    return protocol >= UPTIME_FIRST_PROTOCOLS && state == UPTIME_NOT_PROBED ? 0 : (uint32_t)state << (4 * protocol);
}
/* What to record for these measurements in repeated time. */
uint32_t uptime_states_repeat(uint32_t states);
/* A bit for each protocol whose state is from `low` to `high`. */
unsigned uptime_protocols_in(uint32_t states, enum uptime_state low, enum uptime_state high);

/* A decoded record, too large for the stack. Its texts are UTF-8, and point into the input. */
struct uptime_record {
    unsigned run_n, event_n, tally_n;
    struct uptime_run {
        uint16_t end;
        uint32_t states; /* of the protocols */
        struct slice cause;
        uint8_t outbound;
    } runs[UPTIME_HOUR_S];
    struct uptime_event {
        uint16_t second;
        uint8_t kind;
        struct slice text;
    } events[UPTIME_EVENT_KINDS * UPTIME_EVENTS_MAX];
    struct uptime_tally {
        uint32_t source;
        uint8_t protocol; /* node/core/runtime/request_counts.h */
        uint32_t served, failed;
    } tallies[UPTIME_TALLIES_MAX]; /* ordered by source and protocol */
};

/* What is empty or malformed reads as an hour without a measurement. */
void uptime_record_read(struct slice bytes, struct uptime_record *record_r);
bool uptime_record_has_measurement(struct slice bytes);
/* Appends the merged record. */
void uptime_record_merge(struct slice a, struct slice b, struct buf *out);

/* Takes the next record off the series. False at its end, or where it is malformed. */
bool uptime_series_next(struct slice *series, uint32_t *hour_r, struct slice *record_r);
void uptime_series_append(struct buf *series, uint32_t hour, struct slice record);
void uptime_series_merge(struct buf *series, struct slice other);
/* These merge too. Times are seconds since the epoch. Texts are escaped (base/escape.h) and shortened. */
void uptime_series_add_run(struct buf *series, int64_t start_s, int64_t end_s, uint32_t states, const char *cause);
void uptime_series_add_event(struct buf *series, int64_t time_s, enum uptime_event_kind kind, const char *text);
void uptime_series_add_tally(struct buf *series, int64_t time_s, const struct uptime_tally *tally);

#endif
