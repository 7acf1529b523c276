/* The wire format of the health report, which nodes of different releases exchange. */
#include "replication/health/report.h"

#include "base/err.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const char golden[] = "\x12\x03\x04"
                             "\x11\x12\x13\x14\x21\x22\x23\x24\x31\x32\x33\x34"
                             "\x41\x42\x43\x44\x45\x46\x47\x48\x51\x52\x53\x54\x55\x56\x57\x58"
                             "\x61\x62\x63\x64\x65\x66\x67\x68\x71\x72\x73\x74\x75\x76\x77\x78"
                             "\x81\x82\x83\x84\x85\x86\x87\x88\x91\x92\x93\x94\x95\x96\x97\x98";
enum { GOLDEN_BYTES = sizeof golden - 1 };

static void expect_encoding(const struct report *r, struct slice expected)
{
    struct buf b = {0};
    report_encode(r, &b);
    assert_int_equal(buf_len(&b), expected.n);
    assert_memory_equal(buf_slice(&b).p, expected.p, expected.n);
    buf_close(&b);
}

static void expect_decoding(struct slice in, struct slice expected)
{
    struct report r;
    assert_int_equal(report_decode(in, &r), 0);
    expect_encoding(&r, expected);
}

static void golden_bytes(void **state)
{
    const struct report r = {.serves = true,
                             .leads = true,
                             .cause = 3,
                             .good_links = 4,
                             .disk_ms = 0x14131211,
                             .cpu_ms = 0x24232221,
                             .stalled_ms = 0x34333231,
                             .applied = 0x4847464544434241,
                             .complete = 0x5857565554535251,
                             .missing = 0x6867666564636261,
                             .zone_index = 0x7877767574737271,
                             .lag_ms = 0x8887868584838281,
                             .lag_bytes = 0x9897969594939291};
    (void)state;
    expect_encoding(&r, slice_make(golden, GOLDEN_BYTES));
    expect_decoding(slice_make(golden, GOLDEN_BYTES), slice_make(golden, GOLDEN_BYTES));
}

static void each_flag_has_its_bit(void **state)
{
    static const struct report rows[] = {{.syncing = true},     {.serves = true}, {.no_lead = true},
                                         {.doubts_disk = true}, {.leads = true},  {.zone_away = true}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const uint8_t bytes[GOLDEN_BYTES] = {(uint8_t)(1U << i)};
        expect_encoding(&rows[i], slice_make(bytes, sizeof bytes));
        expect_decoding(slice_make(bytes, sizeof bytes), slice_make(bytes, sizeof bytes));
    }
}

static void short_report_is_refused(void **state)
{
    struct report r;
    (void)state;
    for (size_t n = 0; n < GOLDEN_BYTES; n++)
        assert_int_equal(report_decode(slice_make(golden, n), &r), ERR_PROTOCOL);
}

static void additions_of_a_later_release_are_skipped(void **state)
{
    uint8_t later[GOLDEN_BYTES + 8] = {[GOLDEN_BYTES] = 0xff};
    (void)state;
    memcpy(later, golden, GOLDEN_BYTES);
    later[0] |= 0x80;
    expect_decoding(slice_make(later, sizeof later), slice_make(golden, GOLDEN_BYTES));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(golden_bytes),
        cmocka_unit_test(each_flag_has_its_bit),
        cmocka_unit_test(short_report_is_refused),
        cmocka_unit_test(additions_of_a_later_release_are_skipped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
