/* A member's report: its figures, links, conditions and parts (replication/report.h). It is the answer to LINK_STATUS, without the
 * parts, and is sent unasked as LINK_MEMBER_REPORT. docs/internals/formats.md has its layout. Core thread, unless noted. */
#ifndef REPLICATION_CORE_MEMBER_REPORT_H
#define REPLICATION_CORE_MEMBER_REPORT_H

#include "replication/core/clock_guard.h"
#include "replication/report.h"

constexpr uint8_t MEMBER_REPORT_VERSION = 5;
constexpr int64_t MEMBER_REPORT_FRESH_MS = 3000;

struct peer;

struct member_report {
    struct member_status status; /* without what the receiver knows itself, such as the name and the role */
    bool syncing, draining, disk_full, disk_near, disk_short;
    struct clock_guard clock_guard;
    struct conditions conditions;
    struct slice parts[PART_KINDS]; /* borrowed; p is nullptr if the report lacks the part */
};

/* In struct replication, under now_lock unless atomic. */
struct report_exchange {
    struct conditions found; /* replication_report */
    struct bytes *own[PART_KINDS];
    _Atomic bool is_balanced; /* replication_offer_set */
    struct task sending;      /* `run` is set while it is posted: reports must not pile up behind a blocked thread */
    _Atomic int64_t due_ms;   /* steady clock; 0: send the next report at once */
    struct report_part others[REPLICATION_MEMBERS_MAX][PART_KINDS];
};

/* Pure. */
void member_report_write(const struct member_report *report, int64_t steady_ms, struct buf *out);
/* Pure. The caller closes report_r->conditions, also after ERR_PROTOCOL. */
[[nodiscard]] int member_report_read(struct slice in, int64_t steady_ms, struct member_report *report_r);
/* PART_OFFER. Pure. What is cut short offers nothing, and anything after the known fields is ignored. */
void offer_write(const struct offer *offer, struct buf *out);
struct offer offer_read(struct slice bytes);

/* This node's report, without parts. Its conditions belong to r, and are valid until the next call. */
struct member_report member_report_own(struct replication *r);
/* Adds what follows from the figures: a state that is a problem, and lost bodies. */
void member_conditions_derive(const struct member_status *m, struct conditions *out);
/* A LINK_MEMBER_REPORT has arrived. */
void member_report_heard(struct replication *r, uint64_t member, struct slice payload);
/* Keeps the report as the peer's last, and takes its conditions. */
void member_report_keep(struct peer *p, struct member_report *report);
void member_part_keep(struct replication *r, uint64_t member, enum part_kind kind, struct slice bytes);
/* Drops a former member's parts. */
void member_parts_forget(struct replication *r, uint64_t member);
void member_reports_close(struct replication *r);

#endif
