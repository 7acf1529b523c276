/* Uptime records: their format, merging, and the arithmetic of the report. */
#include "node/operations/monitor/uptime_sources.h"
#include "node/operations/monitor/uptime_store.h"
#include "tests/unit/support_dice.h"
#include "tests/unit/support_folder.h"
#include "tests/unit/node/support_conditions.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { UP = 0x5555, DOWN = 0x3333, CUT_OFF = 0x2222, IMAP_DOWN = 0x5535, NO_POP3 = 0x5155, INTERNAL = 0x4444 };
#define DAY INT64_C(86400)
#define MONTH (30 * DAY)
#define START INT64_C(1793491200) /* 2026-11-01 UTC; other times count from there */

static struct buf series;
static struct uptime_query query;
static json_t *report;

static int reset(void **state)
{
    (void)state;
    buf_close(&series);
    json_decref(report);
    report = NULL;
    tzif_close(&query.zone);
    query = (struct uptime_query){.since_s = START, .until_s = START + MONTH, .delay_s = 35, .target = 99900};
    return 0;
}

static void add(int64_t start_s, int64_t end_s, uint32_t states, const char *cause)
{
    uptime_series_add_run(&series, START + start_s, START + end_s, states, cause);
}

static void report_at(int64_t now_s)
{
    json_decref(report);
    query.now_s = START + now_s;
    report = uptime_report(buf_slice(&series), &query);
}

static const json_t *cell(const char *list, size_t row, const char *key)
{
    const json_t *value = json_object_get(json_array_get(json_object_get(report, list), row), key);
    assert_non_null(value);
    return value;
}
#define assert_text(list, row, key, text) assert_string_equal(json_string_value(cell(list, row, key)), text)
#define assert_seconds(list, row, key, s)                                                                              \
    assert_int_equal(json_integer_value(cell(list, row, key)), INT64_C(1000) * (s))
#define assert_rows(list, n) assert_int_equal(json_array_size(json_object_get(report, list)), n)

#define GOLDEN_RECORD "\1\1\2no\3\0\12\0\x55\x55\0\24\0\x35\x55\1\x10\x0e\0\0\0\1\17\0\2\2ok"
#define GOLDEN_SERIES "\x10\x9a\7\0\35\0\0\0" GOLDEN_RECORD

static void test_golden_bytes(void **state)
{
    const struct slice golden = SLICE_LITERAL("\1\7\0\0\0\0\0\0\0\11\0\0\0\0\0\0\0\1\3\0\0\0"
                                              "1.2" GOLDEN_SERIES "\x5d\x9a\x78\x29");
    const char *folder = folder_make();
    struct uptime_file f;
    struct buf bytes = {0};
    (void)state;
    add(0, 5, UP, "");
    add(5, 10, UP, "");
    add(10, 20, IMAP_DOWN, "no");
    uptime_series_add_event(&series, START + 15, UPTIME_DRILL, "ok");
    struct buf old = {0};
    buf_append_slice(&old, SLICE_LITERAL(GOLDEN_SERIES));
    uptime_record_merge(SLICE_LITERAL(GOLDEN_RECORD), (struct slice){}, &bytes); /* version 1 is only read */
    assert_true(slice_eq(buf_slice(&bytes), slice_from(buf_slice(&series), 8)));
    buf_clear(&bytes);
    uptime_file_encode(&(struct uptime_file){7, 9, true, "1.2", old}, &bytes);
    assert_int_equal(buf_len(&bytes), golden.n);
    assert_memory_equal(buf_slice(&bytes).p, golden.p, golden.n);
    assert_int_equal(uptime_file_load(folder, &f), ERR_NOTFOUND);
    for (size_t n = 0; n <= golden.n; n++) {
        assert_int_equal(uptime_file_save(folder, slice_first(golden, n)), 0);
        assert_int_equal(uptime_file_load(folder, &f), n < golden.n ? ERR_CORRUPT : 0);
    }
    assert_true(f.cluster_id == 7 && f.measured_s == 9 && f.is_gap_explained &&
                slice_eq(buf_slice(&f.series), buf_slice(&old)));
    assert_string_equal(f.release, "1.2");
    buf_close(&old);
    buf_close(&f.series);
    buf_close(&bytes);
}

#define GOLDEN_WIDE "\2\0\2\0\12\0\x55\x55\x53\0\0\x10\x0e\0\0\0\0\0\0\1\7\0\0\0\1\11\0\0\0\2\0\0\0"

static void test_golden_bytes_of_version_2(void **state)
{
    (void)state;
    add(0, 10, 0x535555, "");
    uptime_series_add_tally(&series, START, &(struct uptime_tally){7, 1, 9, 1});
    uptime_series_add_tally(&series, START, &(struct uptime_tally){7, 1, 8, 2});
    assert_true(slice_eq(slice_from(buf_slice(&series), 8), SLICE_LITERAL(GOLDEN_WIDE)));
}

/* Inbound SMTP and DAV count from their first pass, and no protocol counts before its own. */
static void test_later_protocols_and_unproven_time(void **state)
{
    (void)state;
    add(0, 50, UPTIME_NOTHING_PASSED, "");
    report_at(50);
    assert_rows("protocols", 0);
    add(100, 200, UP, "");
    report_at(200);
    assert_rows("protocols", 5);
    add(210, 220, 0x50000 | UP, "");
    add(220, 250, 0x30000 | UP, "smtp");
    add(257, 300, UPTIME_NOTHING_PASSED, "");
    report_at(300);
    assert_rows("protocols", 6);
    assert_seconds("protocols", 0, "up_ms", 110);
    assert_seconds("protocols", 0, "down_ms", 30);
    assert_seconds("protocols", 0, "unmeasured_ms", 17);
    assert_seconds("protocols", 2, "down_ms", 0);
    assert_text("protocols", 5, "protocol", "smtp");
    assert_seconds("protocols", 5, "down_ms", 30);
    assert_seconds("protocols", 5, "unmeasured_ms", 7);
}

static void outbound_add(int64_t start_s, int64_t end_s, uint32_t state)
{
    add(start_s, end_s, state << UPTIME_OUTBOUND_SHIFT, "");
}

static void test_read_only_is_down_and_a_kind_of_its_own(void **state)
{
    (void)state;
    add(0, 100, uptime_states_make(UPTIME_DOWN_CUT_OFF, 0), "no quorum");
    add(0, 10, UP, "");
    add(60, 100, UP, ""); /* the other side works */
    outbound_add(10, 100, OUTBOUND_NO_QUORUM);
    outbound_add(20, 100, OUTBOUND_READ_ONLY);
    report_at(100);
    assert_seconds("protocols", 0, "down_ms", 50);
    assert_rows("incidents", 2);
    assert_text("incidents", 0, "kind", "outage");
    assert_text("incidents", 1, "kind", "read-only");
    assert_int_equal(json_integer_value(json_object_get(report, "read_only_ms")), 40000);
}

static void test_outbound_is_a_line_of_its_own(void **state)
{
    struct buf csv = {0};
    (void)state;
    add(0, 100, UP, "");
    report_at(100);
    assert_null(json_object_get(report, "outbound"));
    outbound_add(10, 90, OUTBOUND_READY);
    outbound_add(20, 50, OUTBOUND_RESOLVER);
    outbound_add(40, 60, OUTBOUND_DELIVERING);
    outbound_add(70, 80, OUTBOUND_NO_QUORUM);
    outbound_add(95, 100, OUTBOUND_NO_QUORUM);
    add(60, 63, UPTIME_REPEATED, "");
    report_at(100);
    assert_rows("protocols", 5);
    assert_seconds("protocols", 0, "up_ms", 97);
    assert_rows("incidents", 1);
    uptime_report_csv(report, &csv);
    buf_append_byte(&csv, 0);
    const char *text = (const char *)buf_slice(&csv).p;
    assert_string_equal(
        text ? strstr(text, "outbound") : "",
        "outbound,,\"outbound\",,,\"63.333\",,no,57,25,8,2558,\n"
        "outbound-incident,\"outage\",outbound,\"2026-11-01T00:00:20+00:00\",20,,,,,,,,\"no DNS resolver answers\"\n"
        "outbound-incident,\"outage\",outbound,\"2026-11-01T00:01:35+00:00\",5,,,,,,,,\"no quorum\"\n");
    buf_close(&csv);
}

static void test_golden_bytes_of_outbound(void **state)
{
    (void)state;
    add(0, 10, UP, "");
    outbound_add(0, 10, OUTBOUND_RESOLVER);
    assert_true(slice_eq(slice_from(buf_slice(&series), 8),
                         SLICE_LITERAL("\2\0\2\0\12\0\x55\x55\0\11\0\x10\x0e\0\0\0\0\0\0\0")));
}

static void test_state_of_a_sender(void **state)
{
    static const struct {
        int64_t now_s, delivered_s;
        const char *codes;
        bool rests, is_cut_off;
        enum uptime_outbound expected;
    } steps[] = {
        {1, 0, "", .expected = OUTBOUND_READY},
        {2, 0, "old-server-unavailable outbound-rate-limited blocklist-unavailable", .expected = OUTBOUND_READY},
        {20, 10, "", .expected = OUTBOUND_DELIVERING},
        {30, 10, "smarthost-unavailable", .expected = OUTBOUND_SMARTHOST},
        {50, 40, "smarthost-unavailable", .expected = OUTBOUND_DELIVERING}, /* on another route */
        {340, 40, "smarthost-login-refused", .expected = OUTBOUND_SMARTHOST_LOGIN},
        {341, 40, "filter-unreachable resolver-unavailable outbound-deferred", .expected = OUTBOUND_RESOLVER},
        {342, 40, "resolver-unavailable", .rests = true, .expected = OUTBOUND_UNMEASURED},
        {343, 40, "", .is_cut_off = true, .expected = OUTBOUND_NO_QUORUM},
        {344, 40, "", .expected = OUTBOUND_READY},
        {360, 350, "outbound-blocked", .expected = OUTBOUND_BLOCKED},
        {361, 350, "outbound-rejected", .expected = OUTBOUND_REJECTED},
        {362, 350, "outbound-deferred", .expected = OUTBOUND_DEFERRED},
    };
    int64_t failing_ms = 0;
    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct condition_set has = {};
        for (struct slice codes = slice_str(steps[i].codes); codes.n > 0;)
            condition_set_add(&has, condition_code_find(slice_word(&codes)));
        const struct uptime_sender s = {!steps[i].rests, !steps[i].is_cut_off, false, has, 1000 * steps[i].delivered_s};
        assert_int_equal(uptime_outbound_judge(&s, 1000 * steps[i].now_s, &failing_ms), steps[i].expected);
    }
}

static void test_damaged_records(void **state)
{
    const struct slice golden = SLICE_LITERAL(GOLDEN_RECORD);
    (void)state;
    for (size_t i = 0; i < golden.n; i++) {
        assert_false(uptime_record_has_measurement(slice_first(golden, i)));
        for (unsigned value = 0; value < 256; value++) {
            uint8_t bytes[] = GOLDEN_RECORD;
            bytes[i] = (uint8_t)value;
            buf_clear(&series);
            uptime_record_merge(golden, slice_make(bytes, golden.n), &series);
            assert_true(uptime_record_has_measurement(buf_slice(&series)));
        }
    }
}

static void test_merging_against_a_model(void **state)
{
    static const uint16_t ranked[] = {0, CUT_OFF, DOWN, IMAP_DOWN, UP};
    static const char *const causes[] = {"", "no quorum", "all", "imap", ""};
    enum { SPAN = 3 * 3600 };
    static uint64_t best[SPAN];
    struct buf nodes[3] = {{0}};
    struct buf again = {0};
    int64_t count[5] = {0};
    uint64_t seed = 1;
    (void)state;
    for (int i = 0; i < 400; i++) {
        int64_t start = i ? (int64_t)dice(&seed, SPAN - 90) : 0;
        int64_t end = start + 1 + (int64_t)dice(&seed, 90);
        uint64_t rank = 1 + dice(&seed, 4);
        uptime_series_add_run(&nodes[i % 3], START + start, START + end, ranked[rank], causes[rank]);
        add(start, end, ranked[rank], causes[rank]);
        for (int64_t s = start; s < end; s++)
            best[s] = rank > best[s] ? rank : best[s];
    }
    for (int i = 5; i >= 0; i--)
        uptime_series_merge(&again, buf_slice(&nodes[i % 3]));
    assert_true(slice_eq(buf_slice(&again), buf_slice(&series)));
    for (int s = 0; s < SPAN; s++)
        count[best[s]]++;
    query.until_s = START + SPAN;
    report_at(DAY);
    assert_seconds("protocols", 0, "up_ms", count[4]);
    assert_seconds("protocols", 0, "unmeasured_ms", count[0]);
    assert_seconds("protocols", 1, "down_ms", count[1] + count[2]);
    assert_seconds("protocols", 2, "down_ms", count[1] + count[2] + count[3]);
    for (int i = 0; i < 3; i++)
        buf_close(&nodes[i]);
    buf_close(&again);
}

static void test_flapping_is_bounded_and_exact(void **state)
{
    char text[400];
    (void)state;
    add(-60, 0, DOWN, "the longest");
    for (int s = 0; s < 3600; s++) {
        (void)snprintf(text, sizeof text, "%-254d\u00e9", s);
        add(s, s + 1, s % 2 ? DOWN : UP, text);
        if (s >= 3500)
            uptime_series_add_event(&series, START + s, (enum uptime_event_kind)(s % UPTIME_EVENT_KINDS), text);
    }
    assert_true(buf_len(&series) < ATTRIBUTE_VALUE_MAX);
    query.since_s -= 60;
    report_at(3600);
    assert_seconds("protocols", 0, "down_ms", 1860);
    assert_int_equal(json_integer_value(json_object_get(report, "incident_count")), 1801);
    assert_rows("incidents", UPTIME_LIST_MAX);
    assert_rows("events", UPTIME_EVENT_KINDS * UPTIME_EVENTS_MAX);
    assert_text("incidents", 0, "cause", "the longest");
}

static void test_nothing_is_rounded_up(void **state)
{
    static const struct {
        int64_t lost_s;
        const char *availability;
    } cases[] = {{2593, "99.899"}, {2592, "99.900"}, {1, "99.999"}, {0, "100.000"}};
    (void)state;
    add(0, DAY, DOWN, "");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        add(cases[i].lost_s, MONTH, UP, "");
        report_at(MONTH + DAY);
        assert_text("protocols", 0, "availability", cases[i].availability);
        assert_int_equal(json_is_true(cell("protocols", 0, "met")), i > 0);
        assert_seconds("protocols", 0, "budget_left_ms", 2592 - cases[i].lost_s);
    }
}

static void test_unmeasured_time(void **state)
{
    (void)state;
    report_at(DAY);
    assert_rows("protocols", 0);
    add(10 * DAY, 11 * DAY, UP, "");
    add(11 * DAY, 11 * DAY + 1, 0, "stopped");
    add(13 * DAY, 14 * DAY, UP, "");
    add(20 * DAY, 21 * DAY, UP, ""); /* from a clock that was ahead */
    report_at(14 * DAY + 35);
    assert_text("protocols", 0, "availability", "50.000");
    assert_seconds("protocols", 0, "budget_ms", 20 * DAY / 1000);
    assert_rows("incidents", 1);
    assert_text("incidents", 0, "kind", "unmeasured");
    assert_text("incidents", 0, "cause", "stopped");
    assert_seconds("incidents", 0, "duration_ms", 2 * DAY);
    report_at(14 * DAY + 36);
    assert_seconds("incidents", 1, "duration_ms", 36);
    assert_true(json_is_true(cell("incidents", 1, "ongoing")));
    query.since_s += MONTH;
    query.until_s += MONTH;
    report_at(3 * MONTH);
    assert_text("protocols", 0, "availability", "0.000");
    report_at(16 * MONTH);
    assert_rows("protocols", 0);
}

static void test_limits_of_the_probe_are_stated(void **state)
{
    (void)state;
    add(0, 100, NO_POP3, "");
    report_at(200);
    assert_rows("protocols", 4);
    assert_rows("notes", 0);
    add(100, 200, INTERNAL, "");
    report_at(200);
    assert_seconds("protocols", 3, "up_ms", 100);
    assert_seconds("protocols", 3, "not_probed_ms", 100);
    assert_rows("notes", 2);
}

static void test_days_follow_the_zone(void **state)
{
    (void)state;
    assert_true(tzif_open(SLICE_LITERAL("America/New_York"), &query.zone));
    add(0, 3 * DAY, UP, "");
    report_at(3 * DAY);
    assert_seconds("days", 1, "up_ms", DAY + 3600);
    assert_text("days", 1, "start", "2026-11-01T00:00:00-04:00");
    assert_text("days", 2, "start", "2026-11-02T00:00:00-05:00");
}

static void test_causes(void **state)
{
    struct probe_sample s = {1000 * START, 10000, true, true, false, {{PROBE_DOWN, "refused"}}};
    json_t *health =
        json_pack("{s:[{s:s}, {s:s, s:b}]}", "problems", "title", "a warning", "title", "n2 is full", "grave", true);
    (void)state;
    uptime_sample_add(&s, NULL, &series);
    uptime_sample_add(&s, health, &series);
    report_at(10);
    assert_text("incidents", 0, "cause", "no quorum; n2 is full; submission: refused");
    s.cut_off = false;
    uptime_sample_add(&s, NULL, &series);
    report_at(10);
    assert_text("incidents", 0, "cause", "submission: refused");
    s.results[0] = (struct probe_result){PROBE_UP, ""};
    uptime_sample_add(&s, NULL, &series);
    report_at(10);
    assert_rows("incidents", 0);
    json_decref(health);
}

/* Three passes, whose results arrive in any order. */
static void test_repeated_time_is_never_up(void **state)
{
    static const uint16_t results[] = {0, CUT_OFF, DOWN, UP};
    (void)state;
    assert_int_equal(uptime_states_repeat(0x5431), 0x88e9); /* stored */
    for (unsigned choice = 0; choice < 3 * 64; choice++) {
        bool was_down = false;
        buf_clear(&series);
        for (unsigned i = 0; i < 3; i++) {
            uint16_t states = results[(choice >> (2 * i)) & 3];
            bool is_down = states == CUT_OFF || states == DOWN;
            was_down |= is_down;
            add(0, 10, i == choice / 64 ? states : uptime_states_repeat(states), is_down ? "refused" : "");
        }
        report_at(10);
        assert_seconds("protocols", 0, was_down ? "down_ms" : "unmeasured_ms", 10);
        assert_text("incidents", 0, "cause", was_down ? "refused" : "the clocks were set back");
    }
}

static void test_csv_keeps_text(void **state)
{
    struct buf csv = {0};
    (void)state;
    add(0, 10, IMAP_DOWN, "=1,\"2\"\n");
    report_at(10);
    uptime_report_csv(report, &csv);
    buf_append_byte(&csv, 0);
    assert_non_null(
        strstr((const char *)csv.base,
               "\nincident,\"outage\",imap,\"2026-11-01T00:00:00+00:00\",10,,,,,,,,\"'=1,\"\"2\"\"\\u000a\"\n"));
    buf_close(&csv);
}

static void test_targets(void **state)
{
    static const char *const invalid[] = {"", "0", "100.001", "99.", ".9", "99.9999", "99,9", "-1", "99.9%"};
    int64_t target;
    (void)state;
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++)
        assert_false(uptime_target_read(slice_str(invalid[i]), &target));
    assert_true(uptime_target_read(SLICE_LITERAL("99.05"), &target) && target == 99050);
    assert_true(uptime_target_read(SLICE_LITERAL("100"), &target) && target == UPTIME_WHOLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_golden_bytes, reset),
        cmocka_unit_test_teardown(test_golden_bytes_of_version_2, reset),
        cmocka_unit_test_teardown(test_later_protocols_and_unproven_time, reset),
        cmocka_unit_test_teardown(test_read_only_is_down_and_a_kind_of_its_own, reset),
        cmocka_unit_test_teardown(test_outbound_is_a_line_of_its_own, reset),
        cmocka_unit_test_teardown(test_golden_bytes_of_outbound, reset),
        cmocka_unit_test(test_state_of_a_sender),
        cmocka_unit_test_teardown(test_damaged_records, reset),
        cmocka_unit_test_teardown(test_merging_against_a_model, reset),
        cmocka_unit_test_teardown(test_flapping_is_bounded_and_exact, reset),
        cmocka_unit_test_teardown(test_nothing_is_rounded_up, reset),
        cmocka_unit_test_teardown(test_unmeasured_time, reset),
        cmocka_unit_test_teardown(test_limits_of_the_probe_are_stated, reset),
        cmocka_unit_test_teardown(test_days_follow_the_zone, reset),
        cmocka_unit_test_teardown(test_causes, reset),
        cmocka_unit_test_teardown(test_repeated_time_is_never_up, reset),
        cmocka_unit_test_teardown(test_csv_keeps_text, reset),
        cmocka_unit_test_teardown(test_targets, reset),
    };
    return cmocka_run_group_tests(tests, reset, NULL);
}
