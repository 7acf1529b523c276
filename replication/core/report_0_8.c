/* 0.8.0's answer to LINK_STATUS has the version 4, and ends after the trusted time. It has the conditions as two strings: their
 * details after the wall clock, separated by "; ", and their codes after the scrub, separated by " ". */
#include "replication/core/report_0_8.h"

#include "base/clock.h"
#include "base/text.h"
#include "base/utf8.h"
#include "replication/condition.h"
#include "replication/core/core.h"

constexpr uint32_t FORMAT = 7;
constexpr uint8_t ANSWER_VERSION = 4;
constexpr size_t DETAILS_MAX = 1023;
constexpr size_t CODES_MAX = 255;
constexpr int64_t STANDBY_POLL_MS = 2000;
constexpr unsigned STANDBY_ANSWER_MS = 60000;

/* ---- parts ---- */

static const char *const prefixes[PART_KINDS] = {
    [PART_CONFIG] = "\x09\x01", [PART_OFFER] = "\x09\x02", [PART_WAYS] = "\x0a", [PART_READ_ONLY] = "\x0b"};
static const char config_request[] = "\x09\x03";
constexpr size_t CHECKSUM_AT = 64; /* in PART_OFFER: that of PART_CONFIG */

bool report_0_8_tell(struct link *l, const struct member_report *own)
{
    if (link_peer_format(l) > FORMAT)
        return false;
    for (unsigned kind = 0; kind < PART_KINDS; kind++) {
        AUTO_BUF part = {};
        buf_append_slice(&part, kind == PART_OFFER ? slice_first(own->parts[kind], CHECKSUM_AT) : own->parts[kind]);
        if (kind == PART_OFFER)
            buf_put_u64(&part, checksum64(own->parts[PART_CONFIG]));
        if (own->parts[kind].n > 0)
            link_send(l, LINK_TELL, slice_str(prefixes[kind]), buf_slice(&part));
    }
    return true;
}

/* 0.8.0 sends its configuration only when a link comes up, and on request. */
static void config_check(struct replication *r, uint64_t member, struct slice tests)
{
    struct report_part config = {};
    for (unsigned slot = 0; slot < REPLICATION_MEMBERS_MAX && config.member != member; slot++)
        (void)replication_part_update(r, slot, PART_CONFIG, &config);
    struct link *l = core_link(r, member);
    if (l && read_u64(&(struct reader){.in = slice_from(tests, CHECKSUM_AT)}) != checksum64(bytes_slice(config.bytes)))
        link_send(l, LINK_TELL, slice_str(config_request), (struct slice){});
    bytes_unref(&config.bytes);
}

/* 0.8.0 sends no figures unasked, and a distant standby is not waited for when they are needed. */
static void standby_poll(struct replication *r, uint64_t member)
{
    struct peer *p = core_peer(r, member);
    if (p && p->role == RAFT_STANDBY && clock_steady_ms() - p->last_status_ms >= STANDBY_POLL_MS)
        status_peer_poll(r, p, STANDBY_ANSWER_MS);
}

bool report_0_8_told(struct replication *r, uint64_t member, struct slice bytes)
{
    for (unsigned kind = 0; kind < PART_KINDS; kind++) {
        const struct slice prefix = slice_str(prefixes[kind]);
        if (!slice_starts(bytes, prefix))
            continue;
        const struct slice part = slice_from(bytes, prefix.n);
        member_part_keep(r, member, (enum part_kind)kind, kind == PART_OFFER ? slice_first(part, CHECKSUM_AT) : part);
        if (kind == PART_OFFER) { /* they come once a second */
            config_check(r, member, part);
            standby_poll(r, member);
        }
        return true;
    }
    return slice_eq(bytes, slice_str(config_request));
}

/* ---- the answer to LINK_STATUS ---- */

/* Copies fixed bytes, strings, and fixed bytes again. */
static void fields_copy(struct reader *in, size_t before, unsigned strings, size_t after, struct buf *out)
{
    buf_append_slice(out, read_exact(in, before));
    while (strings-- > 0)
        buf_put_bytes(out, read_bytes(in, SIZE_MAX));
    buf_append_slice(out, read_exact(in, after));
}

/* From the flags to the wall clock. */
static void head_copy(struct reader *in, struct buf *out)
{
    fields_copy(in, 1 + 6 * sizeof(uint64_t), 2, sizeof(uint64_t), out);
}

/* From the host name to the scrub. */
static void middle_copy(struct reader *in, struct buf *out)
{
    fields_copy(in, 0, 1, 5 * sizeof(uint64_t), out);
    fields_copy(in, 0, 1, 1 + 6 * sizeof(uint64_t), out);
}

/* 0.8.0 derives a state's condition and lost bodies from the figures, and would take a notice for a problem. */
static bool is_sent(const struct condition *c)
{
    return condition_kinds[c->code].severity >= SEVERITY_WARNING && c->code != CONDITION_BODIES_LOST &&
           strcmp(c->detail, c->code_text) != 0;
}

/* 0.8.0 drops a text that is not valid UTF-8 from its JSON, so a cut must not split a character. */
static size_t cut_length(const char *text, size_t most)
{
    return utf8_cut(slice_str(text), most).n;
}

/* If the codes do not fit, the gravest stay. If the details do not, each is cut to its share. */
static void strings_write(const struct conditions *conditions, struct buf *codes, struct buf *details)
{
    size_t n = 0, length = 0;
    CONDITIONS_EACH(c, conditions) {
        n += is_sent(c);
        length += is_sent(c) ? strlen(c->detail) + 2 : 0;
    }
    const size_t share = length > DETAILS_MAX && n > 0 ? DETAILS_MAX / (n < 100 ? n : 100) - 2 : DETAILS_MAX;
    for (unsigned pass = 0; pass < 2; pass++)
        CONDITIONS_EACH(c, conditions) {
            const struct condition_kind *kind = &condition_kinds[c->code];
            const bool is_grave =
                kind->takes || kind->severity == SEVERITY_CRITICAL || c->code == CONDITION_OUT_OF_SERVICE;
            if (!is_sent(c) || is_grave != (pass == 0) || buf_len(codes) + 1 + strlen(c->code_text) > CODES_MAX)
                continue;
            buf_append_str(details, buf_len(codes) ? "; " : "");
            buf_printf(codes, "%s%s", buf_len(codes) ? " " : "", c->code_text);
            for (size_t i = 0, end = cut_length(c->detail, share); i < end; i++)
                buf_append_byte(details, c->detail[i] == ';' ? ',' : (uint8_t)c->detail[i]);
        }
}

bool report_0_8_answer_write(const struct link *l, const struct conditions *conditions, struct buf *report)
{
    if (link_peer_format(l) > FORMAT)
        return false;
    struct reader in = {.in = slice_from(buf_slice(report), 1)};
    struct buf answer = {}, codes = {}, details = {};
    strings_write(conditions, &codes, &details);
    buf_put_u8(&answer, ANSWER_VERSION);
    head_copy(&in, &answer);
    buf_put_bytes(&answer, buf_slice(&details));
    middle_copy(&in, &answer);
    buf_put_bytes(&answer, buf_slice(&codes));
    buf_append_slice(&answer, in.in); /* 0.8.0 ignores what follows the trusted time */
    buf_close(&codes);
    buf_close(&details);
    buf_close(report);
    *report = answer;
    return true;
}

bool report_0_8_answer_read(struct slice answer, struct member_report *report_r)
{
    struct reader in = {.in = answer};
    struct buf report = {};
    if (read_u8(&in) != ANSWER_VERSION)
        return false;
    buf_put_u8(&report, MEMBER_REPORT_VERSION);
    head_copy(&in, &report);
    struct slice details = read_bytes(&in, DETAILS_MAX);
    middle_copy(&in, &report);
    struct slice codes = read_bytes(&in, CODES_MAX);
    buf_append_slice(&report, in.in);
    buf_append(&report, (const uint8_t[6]){}, 6); /* no links, conditions or parts */
    const bool is_valid = member_report_read(buf_slice(&report), clock_steady_ms(), report_r) == 0 && !in.failed;
    buf_close(&report);
    conditions_close(&report_r->conditions);
    if (!is_valid)
        return false;
    report_r->status.links = (struct member_links){.is_unreported = true};
    member_conditions_derive(&report_r->status, &report_r->conditions);
    while (codes.n > 0) {
        const struct slice detail = slice_first(details, slice_find(details, ';'));
        condition_add_received(&report_r->conditions, slice_word(&codes), SLICE_LITERAL(""), detail, 0);
        details = slice_from(details, detail.n + 2);
    }
    return true;
}
