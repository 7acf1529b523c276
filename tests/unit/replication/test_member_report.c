/* The wire format of a member's report, and its translation from and to 0.8.0's answer to LINK_STATUS. */
#include "replication/core/report_0_8.h"

#include "base/utf8.h"
#include "replication/condition.h"
#include "replication/links/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

// clang-format off
#define U32(byte) byte "\0\0\0"
#define U64(byte) byte "\0\0\0\0\0\0\0"
/* What both versions share. The flags are leader, serving, disk full and disk short. */
#define HEAD(state) "\x4b" U64("\x01") U64("\x02") U64("\x03") U64("\x04") U64("\x00") U64("\x06") U32("\x05") "0.9.0" state U64("\x07")
#define STATE_OK U32("\x02") "ok"
#define MIDDLE U32("\x04") "host" U64("\x08") U64("\x09") U64("\x0a") U64("\x0b") U64("\x0c") U32("\x04") "east" \
    U64("\x0d") U64("\x0e") U64("\x0f") "\x01" U64("\x10") U64("\x11") U64("\x12")
#define TAIL "\x05" /* no clients, no lead */ "\0" U64("\0") U64("\0") U64("\0") U64("\0") /* no trusted time */

static const char golden[] = "\x05" HEAD(STATE_OK) MIDDLE TAIL
    "\x02" U64("\x02") U64("\x03")
    U32("\x01") U32("\x09") "slow-disk" U32("\0") U32("\x04") "slow" U64("\x13")
    "\x02" "\x00" U32("\x02") "{}" "\x02" U32("\0");
static const char golden_0_8[] = "\x04" HEAD(STATE_OK) U32("\x04") "slow" MIDDLE U32("\x09") "slow-disk" TAIL;
static const char troubled_0_8[] = "\x04" HEAD(U32("\x09") "disk-full") U32("\x0e") "one: a, b; two" MIDDLE
    U32("\x15") "slow-cpu from-a-later" TAIL;
// clang-format on

#define BYTES(array) slice_make(array, sizeof(array) - 1)

static struct member_report sample(void)
{
    struct member_report r = {
        .status = {.id = 1,
                   .applied = 2,
                   .last = 3,
                   .missing = 4,
                   .uptime_ms = 6,
                   .version = "0.9.0",
                   .state = "ok",
                   .clock_ms = 7,
                   .hostname = "host",
                   .load = {.connections = 8, .taken = 9, .sent = 10, .disk_free = 11, .disk_size = 12},
                   .zone = "east",
                   .limits = {true, 13, 14, 15, .no_clients = true, .no_lead = true},
                   .scrub = {.enabled = true, .checked = 16, .total = 17, .completed_ms = 18},
                   .leader = true,
                   .serving = true,
                   .links = {.n = 2, .to = {2, 3}}},
        .disk_full = true,
        .disk_short = true,
        .parts = {[PART_CONFIG] = SLICE_LITERAL("{}"), [PART_WAYS] = SLICE_LITERAL("")}};
    condition_add(&r.conditions, CONDITION_SLOW_DISK, "slow");
    conditions_date(&r.conditions, &(struct conditions){}, 19);
    return r;
}

/* Closes the report. */
static void expect_encoding(struct member_report *r, struct slice expected)
{
    struct buf b = {};
    member_report_write(r, 0, &b);
    assert_int_equal(buf_len(&b), expected.n);
    assert_memory_equal(buf_slice(&b).p, expected.p, expected.n);
    buf_close(&b);
    conditions_close(&r->conditions);
}

static void is_written_as_the_golden_bytes(void **)
{
    struct member_report r = sample();
    expect_encoding(&r, BYTES(golden));
}

static void survives_a_round_trip(void **)
{
    struct member_report r;
    assert_int_equal(member_report_read(BYTES(golden), 0, &r), 0);
    assert_true(r.status.limits.known);
    assert_false(r.status.links.is_unreported);
    assert_int_equal(r.conditions.list[0].code, CONDITION_SLOW_DISK);
    assert_null(r.parts[PART_OFFER].p);
    expect_encoding(&r, BYTES(golden));
}

static void is_rejected_if_cut_short(void **)
{
    struct member_report r;
    for (size_t n = 0; n < sizeof golden - 1; n++) {
        assert_int_equal(member_report_read(slice_make(golden, n), 0, &r), ERR_PROTOCOL);
        conditions_close(&r.conditions);
    }
    for (size_t n = 0; n < sizeof golden_0_8 - 1; n++) {
        r = (struct member_report){};
        assert_false(report_0_8_answer_read(slice_make(golden_0_8, n), &r));
        assert_int_equal(r.conditions.n, 0);
    }
}

static void is_rejected_with_impossible_counts(void **)
{
    static const char links[] = "\x05" HEAD(STATE_OK) MIDDLE TAIL "\xff";
    static const char conditions[] = "\x05" HEAD(STATE_OK) MIDDLE TAIL "\0\xff\xff\xff\xff";
    const struct slice cases[] = {BYTES(links), BYTES(conditions), BYTES(golden_0_8)};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct member_report r;
        assert_int_equal(member_report_read(cases[i], 0, &r), ERR_PROTOCOL);
        conditions_close(&r.conditions);
    }
}

static void accepts_what_a_later_release_adds(void **)
{
    // clang-format off
    static const char later[] = "\x05" HEAD(STATE_OK) MIDDLE TAIL "\0"
        U32("\x01") U32("\x03") "new" U32("\0") U32("\x01") "x" U64("\0")
        "\x02" "\x63" U32("\x01") "?" "\x01" U32("\x01") "t" "more fields";
    // clang-format on
    struct member_report r;
    assert_int_equal(member_report_read(BYTES(later), 0, &r), 0);
    assert_int_equal(r.conditions.list[0].code, CONDITION_UNKNOWN);
    assert_string_equal(r.conditions.list[0].code_text, "new");
    assert_true(slice_eq(r.parts[PART_OFFER], SLICE_LITERAL("t")));
    conditions_close(&r.conditions);
}

/* Every problem, with 1,800 bytes of two-byte characters. */
static struct member_report troubled(void)
{
    struct member_report r = sample();
    struct buf detail = {};
    conditions_close(&r.conditions);
    for (unsigned i = 0; i < 900; i++)
        buf_append_str(&detail, "é");
    for (unsigned code = 0; code < CONDITION_CODES; code++)
        if (condition_kinds[code].severity >= SEVERITY_WARNING)
            condition_add(&r.conditions, (enum condition_code)code, "%s%.*s", code % 2 ? ";" : "",
                          (int)buf_len(&detail), (const char *)buf_slice(&detail).p);
    buf_close(&detail);
    return r;
}

static void loses_none_of_many_conditions(void **)
{
    struct member_report sent = troubled(), got;
    struct buf b = {};
    member_report_write(&sent, 0, &b);
    assert_int_equal(member_report_read(buf_slice(&b), 0, &got), 0);
    assert_true(sent.conditions.n > 50);
    assert_int_equal(got.conditions.n, sent.conditions.n);
    for (size_t i = 0; i < got.conditions.n; i++) {
        assert_int_equal(got.conditions.list[i].code, sent.conditions.list[i].code);
        assert_string_equal(got.conditions.list[i].detail, sent.conditions.list[i].detail);
    }
    conditions_close(&sent.conditions);
    conditions_close(&got.conditions);
    buf_close(&b);
}

/* ---- 0.8.0 ---- */

/* Closes the report. */
static struct buf answer_for(uint32_t format, struct member_report *r)
{
    const struct link l = {.peer_format = format};
    struct buf b = {};
    member_report_write(r, 0, &b);
    assert_int_equal(report_0_8_answer_write(&l, &r->conditions, &b), format == 7);
    conditions_close(&r->conditions);
    return b;
}

static void answers_0_8_in_its_format(void **)
{
    struct member_report r = sample();
    struct buf b = answer_for(8, &r);
    assert_true(slice_eq(buf_slice(&b), BYTES(golden)));
    buf_close(&b);
    r = sample();
    condition_add(&r.conditions, CONDITION_NO_BACKUP, "a notice, which 0.8.0 would take for a problem");
    condition_add(&r.conditions, CONDITION_BODIES_LOST, "0.8.0 derives it");
    b = answer_for(7, &r);
    assert_true(buf_len(&b) >= sizeof golden_0_8 - 1);
    assert_memory_equal(buf_slice(&b).p, golden_0_8, sizeof golden_0_8 - 1);
    buf_close(&b);
}

static void reads_the_answer_of_0_8(void **)
{
    struct member_report r, expected = sample();
    struct buf b = {};
    assert_false(report_0_8_answer_read(BYTES(golden), &r));
    assert_true(report_0_8_answer_read(BYTES(golden_0_8), &r));
    assert_true(r.status.links.is_unreported);
    expected.status.links.n = 0;
    expected.conditions.list[0].since_ms = 0;
    memset(expected.parts, 0, sizeof expected.parts);
    member_report_write(&expected, 0, &b);
    r.clock_guard = expected.clock_guard;
    expect_encoding(&r, buf_slice(&b));
    conditions_close(&expected.conditions);
    buf_close(&b);
}

static void pairs_the_codes_of_0_8_with_their_details(void **)
{
    struct member_report r;
    assert_true(report_0_8_answer_read(BYTES(troubled_0_8), &r));
    assert_int_equal(r.conditions.n, 3);
    assert_int_equal(r.conditions.list[0].code, CONDITION_DISK_FULL);
    assert_int_equal(r.conditions.list[1].code, CONDITION_SLOW_CPU);
    assert_string_equal(r.conditions.list[1].detail, "one: a, b");
    assert_string_equal(r.conditions.list[2].code_text, "from-a-later");
    assert_string_equal(r.conditions.list[2].detail, "two");
    conditions_close(&r.conditions);
}

/* The reader has the limits of 0.8.0, which rejects the whole answer if a string is longer. */
static void keeps_the_gravest_within_the_limits_of_0_8(void **)
{
    struct member_report r = troubled();
    struct buf b = answer_for(7, &r);
    assert_true(report_0_8_answer_read(buf_slice(&b), &r));
    assert_non_null(conditions_find(&r.conditions, CONDITION_DISK_STALLED));
    assert_null(conditions_find(&r.conditions, CONDITION_JOB_OVERDUE));
    CONDITIONS_EACH(c, &r.conditions)
        assert_true(c->detail[0] && utf8_valid(slice_str(c->detail)));
    conditions_close(&r.conditions);
    buf_close(&b);
}

/* These are also the bytes of 0.8.0's test results, which append a checksum. */
static void an_offer_is_eight_numbers(void **)
{
    const struct offer offer = {
        .duties = 7, .failed = {2, 3, 4}, .passed = 5, .holds_address = true, .balancers = 6, .account = 8};
    const uint8_t bytes[72] = {7, [8] = 2, [16] = 3, [24] = 4, [32] = 5, [40] = 1, [48] = 6, [56] = 8, [64] = 9};
    const struct offer read = offer_read(slice_make(bytes, sizeof bytes));
    struct buf out = {};
    offer_write(&offer, &out);
    offer_write(&read, &out);
    assert_int_equal(buf_len(&out), 128);
    assert_memory_equal(buf_slice(&out).p, bytes, 64);
    assert_memory_equal(buf_slice(&out).p + 64, bytes, 64);
    assert_int_equal(offer_read(slice_make(bytes, 63)).duties, 0);
    buf_close(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(is_written_as_the_golden_bytes),
                                       cmocka_unit_test(survives_a_round_trip),
                                       cmocka_unit_test(an_offer_is_eight_numbers),
                                       cmocka_unit_test(is_rejected_if_cut_short),
                                       cmocka_unit_test(is_rejected_with_impossible_counts),
                                       cmocka_unit_test(accepts_what_a_later_release_adds),
                                       cmocka_unit_test(loses_none_of_many_conditions),
                                       cmocka_unit_test(answers_0_8_in_its_format),
                                       cmocka_unit_test(reads_the_answer_of_0_8),
                                       cmocka_unit_test(pairs_the_codes_of_0_8_with_their_details),
                                       cmocka_unit_test(keeps_the_gravest_within_the_limits_of_0_8)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
