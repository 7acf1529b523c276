#include "replication/health/report.h"

#include "base/err.h"

enum { SYNCING = 1, SERVES = 2, NO_LEAD = 4, DOUBTS_DISK = 8, LEADS = 16, ZONE_AWAY = 32 };

void report_encode(const struct report *r, struct buf *out)
{
    buf_put_u8(out, (uint8_t)(r->syncing * SYNCING | r->serves * SERVES | r->no_lead * NO_LEAD |
                              r->doubts_disk * DOUBTS_DISK | r->leads * LEADS | r->zone_away * ZONE_AWAY));
    buf_put_u8(out, r->cause);
    buf_put_u8(out, r->good_links);
    buf_put_u32(out, r->disk_ms);
    buf_put_u32(out, r->cpu_ms);
    buf_put_u32(out, r->stalled_ms);
    buf_put_u64(out, r->applied);
    buf_put_u64(out, r->complete);
    buf_put_u64(out, r->missing);
    buf_put_u64(out, r->zone_index);
    buf_put_u64(out, r->lag_ms);
    buf_put_u64(out, r->lag_bytes);
}

int report_decode(struct slice in, struct report *r_r)
{
    struct reader rd = {.in = in};
    uint8_t flags = read_u8(&rd);
    *r_r = (struct report){.syncing = flags & SYNCING,
                           .serves = flags & SERVES,
                           .no_lead = flags & NO_LEAD,
                           .doubts_disk = flags & DOUBTS_DISK,
                           .leads = flags & LEADS,
                           .zone_away = flags & ZONE_AWAY};
    r_r->cause = read_u8(&rd);
    r_r->good_links = read_u8(&rd);
    r_r->disk_ms = read_u32(&rd);
    r_r->cpu_ms = read_u32(&rd);
    r_r->stalled_ms = read_u32(&rd);
    r_r->applied = read_u64(&rd);
    r_r->complete = read_u64(&rd);
    r_r->missing = read_u64(&rd);
    r_r->zone_index = read_u64(&rd);
    r_r->lag_ms = read_u64(&rd);
    r_r->lag_bytes = read_u64(&rd);
    return rd.failed ? ERR_PROTOCOL : 0;
}
