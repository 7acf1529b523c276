#include "node/operations/monitor/uptime_requests.h"

#include "base/mem.h"
#include "base/hash.h"
#include "node/operations/monitor/uptime_record.h"

static uint32_t narrow(uint64_t n)
{
    return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

void uptime_requests_record(struct uptime_requests *r, int64_t now_s, struct buf *series)
{
    int64_t hour = series ? now_s / UPTIME_HOUR_S : 0;
    if (hour != r->hour) { /* with a new source, because an hour comes again if the clocks are set back */
        r->hour = hour;
        random_bytes(&r->source, sizeof r->source);
        memcpy(r->base, r->seen, sizeof r->base);
    }
    for (unsigned p = 0; p < REQUEST_PROTOCOLS; p++) {
        struct request_totals t = request_totals_get(p);
        if (series && (t.served != r->seen[p].served || t.failed != r->seen[p].failed))
            uptime_series_add_tally(series, now_s,
                                    &(struct uptime_tally){r->source, (uint8_t)p, narrow(t.served - r->base[p].served),
                                                           narrow(t.failed - r->base[p].failed)});
        r->seen[p] = t;
    }
}

static void row_add(json_t *rows, const char *protocol, struct request_totals t, int64_t target)
{
    json_int_t served = (json_int_t)t.served, attempted = served + (json_int_t)t.failed;
    if (attempted == 0)
        return;
    int64_t share = served * UPTIME_WHOLE / attempted; /* rounded down */
    json_array_append_new(rows, json_pack("{s:s, s:I, s:I, s:I, s:o, s:b}", "protocol", protocol, "attempted",
                                          attempted, "served", served, "failed", attempted - served, "availability",
                                          uptime_percent_json(share), "met", share >= target));
}

json_t *uptime_requests_report(struct slice series, const struct uptime_query *q)
{
    struct request_totals all = {0}, each[REQUEST_PROTOCOLS] = {{0}};
    struct uptime_record *r = mem_alloc(sizeof *r);
    struct slice bytes;
    for (uint32_t hour; uptime_series_next(&series, &hour, &bytes);) {
        int64_t start_s = (int64_t)hour * UPTIME_HOUR_S;
        if (start_s + UPTIME_HOUR_S <= q->since_s || start_s >= q->until_s)
            continue;
        uptime_record_read(bytes, r);
        for (const struct uptime_tally *t = r->tallies; t < r->tallies + r->tally_n; t++) {
            if (t->protocol >= REQUEST_PROTOCOLS)
                continue;
            each[t->protocol].served += t->served;
            each[t->protocol].failed += t->failed;
            all.served += t->served;
            all.failed += t->failed;
        }
    }
    mem_free(r);
    json_t *rows = json_array();
    row_add(rows, "all", all, q->target);
    for (unsigned p = 0; p < REQUEST_PROTOCOLS; p++)
        row_add(rows, request_protocol_name(p), each[p], q->target);
    return rows;
}
