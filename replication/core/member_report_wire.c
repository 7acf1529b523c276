/* The encoding of a member's report (member_report.h). Pure. */
#include "replication/core/member_report.h"

#include "replication/condition.h"

constexpr uint8_t NO_CLIENTS = 1;
constexpr uint8_t NO_DELIVERIES = 2;
constexpr uint8_t NO_LEAD = 4;
constexpr uint8_t NO_FILTER = 8;
constexpr uint8_t LEADER = 1;
constexpr uint8_t SERVING = 2;
constexpr uint8_t SYNCING = 4;
constexpr uint8_t FULL = 8;
constexpr uint8_t DRAINING = 16;
constexpr uint8_t NEAR = 32;
constexpr uint8_t SHORT = 64;

/* The members of struct member_status that are sent, in their order. Size 1 is a bool, 8 a number, and any other a text. */
#define FIGURE(member)                                                                                                 \
    {                                                                                                                  \
        offsetof(struct member_status, member), sizeof((struct member_status){}).member                                \
    }
static const struct figure {
    size_t offset, size;
} figures[] = {
    // clang-format off
    FIGURE(id), FIGURE(applied), FIGURE(last), FIGURE(missing), FIGURE(lost), FIGURE(uptime_ms),
    FIGURE(version), FIGURE(state), FIGURE(clock_ms), FIGURE(hostname),
    FIGURE(load.connections), FIGURE(load.taken), FIGURE(load.sent), FIGURE(load.disk_free), FIGURE(load.disk_size),
    FIGURE(zone), FIGURE(limits.state_max_bytes), FIGURE(limits.message_max_bytes), FIGURE(limits.recipients_max),
    FIGURE(scrub.enabled), FIGURE(scrub.checked), FIGURE(scrub.total), FIGURE(scrub.completed_ms),
    // clang-format on
};

static void figures_write(const struct member_status *m, struct buf *out)
{
    for (const struct figure *f = figures; f < figures + sizeof figures / sizeof *f; f++) {
        const void *field = (const char *)m + f->offset;
        if (f->size == sizeof(bool))
            buf_put_u8(out, *(const bool *)field);
        else if (f->size == sizeof(uint64_t))
            buf_put_u64(out, *(const uint64_t *)field);
        else
            buf_put_bytes(out, slice_str(field));
    }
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

static void figures_read(struct reader *in, struct member_status *m)
{
    for (const struct figure *f = figures; f < figures + sizeof figures / sizeof *f; f++) {
        void *field = (char *)m + f->offset;
        if (f->size == sizeof(bool))
            *(bool *)field = read_u8(in);
        else if (f->size == sizeof(uint64_t))
            *(uint64_t *)field = read_u64(in);
        else
            slice_copy(field, f->size, read_bytes(in, 256));
    }
    if (m->clock_ms < 0 || m->clock_ms >= INT64_MAX / 4)
        m->clock_ms = 0;
    m->limits.known = true;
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

void offer_write(const struct offer *offer, struct buf *out)
{
    buf_put_u64(out, offer->duties);
    for (unsigned d = 0; d < DUTIES; d++)
        buf_put_u64(out, offer->failed[d]);
    buf_put_u64(out, offer->passed);
    buf_put_u64(out, offer->holds_address);
    buf_put_u64(out, offer->balancers);
    buf_put_u64(out, offer->account);
}

struct offer offer_read(struct slice bytes)
{
    struct reader in = {.in = bytes};
    struct offer offer = {.duties = (uint32_t)read_u64(&in)};
    for (unsigned d = 0; d < DUTIES; d++)
        offer.failed[d] = (uint32_t)read_u64(&in);
    offer.passed = (uint32_t)read_u64(&in);
    offer.holds_address = read_u64(&in) != 0;
    offer.balancers = read_u64(&in);
    offer.account = read_u64(&in);
    return in.failed ? (struct offer){} : offer;
}
