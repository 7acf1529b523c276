/* The record is the version u8, since_ms u64, halved_ms u64, others u32, `unknown` and `complaints` as u32 + bytes, the number of its
 * last day u32, and three u32 for each day. */
#include "node/transport/outbound/evidence.h"

#include "base/ascii.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "store/attribute_value.h"
#include "store/secured.h"
#include "store/sending_stop.h"

#include <inttypes.h>
#include <stdio.h>

constexpr uint8_t VERSION = 1;
constexpr int64_t HOUR_MS = INT64_C(3600) * 1000;
constexpr int64_t DAY_MS = 24 * HOUR_MS;
/* Past this many replies, older ones are forgotten, so that a busy account's good mail cannot hide a thief's for long. */
constexpr size_t REPLIES_MAX = 4 * (size_t)EVIDENCE_SETTING_MAX;
constexpr size_t COMPLAINT_BYTES = 12;
constexpr size_t COMPLAINTS_MAX = 4000;
constexpr uint64_t DELIVERIES_PER_COMPLAINT = 100;

static size_t unknown_count(const struct evidence *e)
{
    return e->unknown.n / EVIDENCE_UNKNOWN_BYTES;
}

static void replies_halve(struct evidence *e)
{
    e->others /= 2;
    e->unknown = slice_from(e->unknown, e->unknown.n - unknown_count(e) / 2 * EVIDENCE_UNKNOWN_BYTES);
}

/* ---- reading ---- */

static void days_read(struct reader *in, struct evidence *e)
{
    const int64_t shift = i64_max(e->now_ms / DAY_MS - read_u32(in), 0);
    for (int64_t day = shift; day < EVIDENCE_DAYS; day++) {
        e->days[day].delivered = read_u32(in);
        e->days[day].failed = read_u32(in);
        e->days[day].complaints = read_u32(in);
    }
}

struct evidence evidence_decode(struct slice stored, int64_t since_ms, int64_t now_ms)
{
    struct reader in = {.in = stored};
    struct evidence e = {.now_ms = now_ms};
    const bool is_known = read_u8(&in) == VERSION;
    e.since_ms = (int64_t)read_u64(&in);
    e.halved_ms = (int64_t)read_u64(&in);
    e.others = read_u32(&in);
    e.unknown = read_bytes(&in, ATTRIBUTE_VALUE_MAX);
    e.complaints = read_bytes(&in, ATTRIBUTE_VALUE_MAX);
    days_read(&in, &e);
    if (!is_known || in.failed || e.halved_ms < 0)
        e = (struct evidence){.now_ms = now_ms};
    if (since_ms > e.since_ms) {
        e.since_ms = since_ms;
        e.others = e.unknown.n = 0;
    }
    for (; (e.others || e.unknown.n) && now_ms - e.halved_ms >= HOUR_MS; e.halved_ms += HOUR_MS)
        replies_halve(&e);
    if (!e.others && !e.unknown.n)
        e.halved_ms = now_ms;
    return e;
}

static int64_t time_of(struct store_view *v, uint64_t account, const char *attribute)
{
    uint64_t ms;
    return slice_u64(attribute_value(v, owner_account(account), attribute), INT64_MAX, &ms) == 0 ? (int64_t)ms : 0;
}

struct evidence evidence_get(struct store_view *v, uint64_t account, int64_t now_ms)
{
    const int64_t since_ms = i64_max(time_of(v, account, STOPPED_ATTRIBUTE), time_of(v, account, SECURED_ATTRIBUTE));
    return evidence_decode(attribute_value(v, owner_account(account), EVIDENCE_ATTRIBUTE), since_ms, now_ms);
}

static struct sender_counts days_sum(const struct evidence *e, unsigned days)
{
    struct sender_counts sum = {};
    for (unsigned i = 0; i < days && i < EVIDENCE_DAYS; i++) {
        sum.delivered += e->days[i].delivered;
        sum.failed += e->days[i].failed;
        sum.complaints += e->days[i].complaints;
    }
    return sum;
}

struct sender_counts evidence_counts(struct store_view *v, uint64_t account, int64_t now_ms, unsigned days)
{
    const struct evidence e =
        evidence_decode(attribute_value(v, owner_account(account), EVIDENCE_ATTRIBUTE), 0, now_ms);
    return days_sum(&e, days);
}

/* ---- writing ---- */

void evidence_unknown_append(struct buf *list, struct slice recipient)
{
    char lower[320];
    const size_t n = u64_min(recipient.n, sizeof lower);
    for (size_t i = 0; i < n; i++)
        lower[i] = (char)ascii_lower(recipient.p[i]);
    buf_put_u32(list, (uint32_t)checksum64(slice_make(lower, n)));
}

void evidence_complaint_append(struct buf *list, struct slice complainant, int64_t submitted_ms)
{
    evidence_unknown_append(list, complainant);
    buf_put_u64(list, (uint64_t)submitted_ms);
}

/* Appends the entry, unless the list has one of the same size with its hash. */
static bool list_add(struct buf *list, struct slice entry)
{
    for (struct slice rest = buf_slice(list); rest.n > 0; rest = slice_from(rest, entry.n))
        if (get_le32(rest.p) == get_le32(entry.p))
            return false;
    buf_append_slice(list, entry);
    return true;
}

/* A complaint expires by the day of its message, so it does not outlast the deliveries that it is compared with. */
static bool complaint_counts(const struct evidence *e, struct slice entry, int64_t since_ms)
{
    const int64_t submitted_ms = (int64_t)get_le64(entry.p + EVIDENCE_UNKNOWN_BYTES);
    return submitted_ms > since_ms && submitted_ms / DAY_MS > e->now_ms / DAY_MS - EVIDENCE_DAYS;
}

static void complaints_merge(struct evidence *e, struct slice news, struct buf *list)
{
    for (struct slice rest = e->complaints; rest.n >= COMPLAINT_BYTES; rest = slice_from(rest, COMPLAINT_BYTES))
        if (complaint_counts(e, rest, 0))
            buf_append_slice(list, slice_first(rest, COMPLAINT_BYTES));
    for (; news.n >= COMPLAINT_BYTES; news = slice_from(news, COMPLAINT_BYTES))
        e->days[0].complaints += complaint_counts(e, news, 0) && list_add(list, slice_first(news, COMPLAINT_BYTES));
    if (buf_len(list) > COMPLAINTS_MAX * COMPLAINT_BYTES)
        buf_consume(list, buf_len(list) - COMPLAINTS_MAX * COMPLAINT_BYTES);
    e->complaints = buf_slice(list);
}

static void replies_merge(struct evidence *e, const struct evidence_news *news, struct buf *list)
{
    buf_append(list, e->unknown.p, unknown_count(e) * EVIDENCE_UNKNOWN_BYTES);
    for (struct slice rest = news->unknown; rest.n > 0; rest = slice_from(rest, EVIDENCE_UNKNOWN_BYTES))
        list_add(list, slice_first(rest, EVIDENCE_UNKNOWN_BYTES));
    e->unknown = buf_slice(list);
    e->others += news->others;
    while (e->others + unknown_count(e) > REPLIES_MAX)
        replies_halve(e);
}

static void encode(const struct evidence *e, struct buf *out)
{
    buf_put_u8(out, VERSION);
    buf_put_u64(out, (uint64_t)e->since_ms);
    buf_put_u64(out, (uint64_t)e->halved_ms);
    buf_put_u32(out, (uint32_t)e->others);
    buf_put_bytes(out, e->unknown);
    buf_put_bytes(out, e->complaints);
    buf_put_u32(out, (uint32_t)(e->now_ms / DAY_MS));
    for (const struct sender_counts *day = e->days; day < e->days + EVIDENCE_DAYS; day++) {
        buf_put_u32(out, (uint32_t)day->delivered);
        buf_put_u32(out, (uint32_t)day->failed);
        buf_put_u32(out, (uint32_t)day->complaints);
    }
}

void evidence_merge(const struct evidence *e, const struct evidence_news *news, struct buf *out)
{
    struct evidence merged = *e;
    AUTO_BUF unknown = {}, complaints = {};
    replies_merge(&merged, news, &unknown);
    complaints_merge(&merged, news->complaints, &complaints);
    merged.days[0].delivered += news->delivered;
    merged.days[0].failed += news->failed;
    encode(&merged, out);
}

/* ---- judging ---- */

bool evidence_convicts(const struct evidence *e, struct evidence_limits limits, char reason_r[EVIDENCE_REASON_SIZE])
{
    const uint64_t unknown = unknown_count(e), delivered = days_sum(e, EVIDENCE_DAYS).delivered;
    uint64_t complainants = 0;
    for (struct slice rest = e->complaints; rest.n >= COMPLAINT_BYTES; rest = slice_from(rest, COMPLAINT_BYTES))
        complainants += complaint_counts(e, rest, e->since_ms);
    if (limits.unknown && unknown >= limits.unknown && unknown > e->others)
        snprintf(reason_r, EVIDENCE_REASON_SIZE, "%" PRIu64 " of its last %" PRIu64 " recipients do not exist", unknown,
                 unknown + e->others);
    else if (limits.complaints && complainants >= limits.complaints &&
             complainants * DELIVERIES_PER_COMPLAINT > delivered)
        snprintf(reason_r, EVIDENCE_REASON_SIZE, "%" PRIu64 " recipients reported its mail as spam within %u days",
                 complainants, EVIDENCE_DAYS);
    else
        return false;
    return true;
}
