/* The encoding of a member's report (member_report.h). Pure. */
#include "replication/core/member_report.h"

#include "replication/condition.h"

#include <stdio.h>

enum : uint8_t { NO_CLIENTS = 1, NO_DELIVERIES = 2, NO_LEAD = 4, NO_FILTER = 8 };
enum : uint8_t { LEADER = 1, SERVING = 2, SYNCING = 4, FULL = 8, DRAINING = 16, NEAR = 32, SHORT = 64 };

static void figures_write(const struct member_status *m, struct buf *out)
{
    buf_put_u64(out, m->id);
    buf_put_u64(out, m->applied);
    buf_put_u64(out, m->last);
    buf_put_u64(out, m->missing);
    buf_put_u64(out, m->lost);
    buf_put_u64(out, (uint64_t)m->uptime_ms);
    buf_put_bytes(out, slice_str(m->version));
    buf_put_bytes(out, slice_str(m->state));
    buf_put_u64(out, (uint64_t)m->clock_ms);
    buf_put_bytes(out, slice_str(m->hostname));
    buf_put_u64(out, m->load.connections);
    buf_put_u64(out, m->load.taken);
    buf_put_u64(out, m->load.sent);
    buf_put_u64(out, m->load.disk_free);
    buf_put_u64(out, m->load.disk_size);
    buf_put_bytes(out, slice_str(m->zone));
    buf_put_u64(out, m->limits.state_max_bytes);
    buf_put_u64(out, m->limits.message_max_bytes);
    buf_put_u64(out, m->limits.recipients_max);
    buf_put_u8(out, m->scrub.enabled);
    buf_put_u64(out, m->scrub.checked);
    buf_put_u64(out, m->scrub.total);
    buf_put_u64(out, (uint64_t)m->scrub.completed_ms);
    buf_put_u8(out, (uint8_t)(m->limits.no_clients * NO_CLIENTS | m->limits.no_deliveries * NO_DELIVERIES |
                              m->limits.no_lead * NO_LEAD | m->limits.no_filter * NO_FILTER));
}

void member_report_write(const struct member_report *report, int64_t steady_ms, struct buf *out)
{
    const struct member_status *m = &report->status;
    unsigned part_n = 0;
    buf_put_u8(out, MEMBER_REPORT_VERSION);
    buf_put_u8(out, (uint8_t)(m->leader * LEADER | m->serving * SERVING | report->syncing * SYNCING |
                              report->disk_full * FULL | report->draining * DRAINING | report->disk_near * NEAR |
                              report->disk_short * SHORT));
    figures_write(m, out);
    clock_guard_write(&report->clock_guard, steady_ms, out);
    buf_put_u8(out, m->links.n);
    for (unsigned i = 0; i < m->links.n; i++)
        buf_put_u64(out, m->links.to[i]);
    conditions_write(&report->conditions, out);
    for (unsigned kind = 0; kind < PART_KINDS; kind++)
        part_n += report->parts[kind].p != nullptr;
    buf_put_u8(out, (uint8_t)part_n);
    for (unsigned kind = 0; kind < PART_KINDS; kind++) {
        if (!report->parts[kind].p)
            continue;
        buf_put_u8(out, (uint8_t)kind);
        buf_put_bytes(out, report->parts[kind]);
    }
}

static void text_read(struct reader *in, char *out, size_t size)
{
    const struct slice text = read_bytes(in, 256);
    (void)snprintf(out, size, "%.*s", (int)text.n, text.n ? (const char *)text.p : "");
}

static void figures_read(struct reader *in, struct member_status *m)
{
    m->id = read_u64(in);
    m->applied = read_u64(in);
    m->last = read_u64(in);
    m->missing = read_u64(in);
    m->lost = read_u64(in);
    m->uptime_ms = (int64_t)read_u64(in);
    text_read(in, m->version, sizeof m->version);
    text_read(in, m->state, sizeof m->state);
    const uint64_t clock_ms = read_u64(in);
    m->clock_ms = clock_ms < INT64_MAX / 4 ? (int64_t)clock_ms : 0;
    text_read(in, m->hostname, sizeof m->hostname);
    m->load.connections = read_u64(in);
    m->load.taken = read_u64(in);
    m->load.sent = read_u64(in);
    m->load.disk_free = read_u64(in);
    m->load.disk_size = read_u64(in);
    text_read(in, m->zone, sizeof m->zone);
    m->limits.known = true;
    m->limits.state_max_bytes = read_u64(in);
    m->limits.message_max_bytes = read_u64(in);
    m->limits.recipients_max = read_u64(in);
    m->scrub.enabled = read_u8(in);
    m->scrub.checked = read_u64(in);
    m->scrub.total = read_u64(in);
    m->scrub.completed_ms = (int64_t)read_u64(in);
    const uint8_t relieved = read_u8(in);
    m->limits.no_clients = relieved & NO_CLIENTS;
    m->limits.no_deliveries = relieved & NO_DELIVERIES;
    m->limits.no_lead = relieved & NO_LEAD;
    m->limits.no_filter = relieved & NO_FILTER;
}

int member_report_read(struct slice payload, int64_t steady_ms, struct member_report *report_r)
{
    struct reader in = {.in = payload};
    const uint8_t version = read_u8(&in), flags = read_u8(&in);
    *report_r = (struct member_report){.status = {.leader = flags & LEADER, .serving = flags & SERVING},
                                       .syncing = flags & SYNCING,
                                       .draining = flags & DRAINING,
                                       .disk_full = flags & FULL,
                                       .disk_near = flags & NEAR,
                                       .disk_short = flags & SHORT};
    struct member_status *m = &report_r->status;
    figures_read(&in, m);
    report_r->clock_guard = clock_guard_read(&in, steady_ms);
    m->links.n = read_u8(&in);
    if (version != MEMBER_REPORT_VERSION || m->links.n > REPLICATION_MEMBERS_MAX)
        return ERR_PROTOCOL;
    for (unsigned i = 0; i < m->links.n; i++)
        m->links.to[i] = read_u64(&in);
    conditions_read(&in, &report_r->conditions);
    for (unsigned n = read_u8(&in); n > 0; n--) {
        const uint8_t kind = read_u8(&in);
        const struct slice part = read_bytes(&in, SIZE_MAX);
        if (kind < PART_KINDS)
            report_r->parts[kind] = part;
    }
    return in.failed ? ERR_PROTOCOL : 0;
}
