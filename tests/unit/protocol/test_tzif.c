/* Time zones, compared with the C library. */
#include "protocol/admin/date.h"
#include "protocol/admin/tzif.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

static int64_t seconds(const char *text)
{
    struct date d;
    assert_true(date_read(text, &d));
    return date_ms(&d, false) / 1000;
}

static void year_compare(const struct tzif *z, int64_t start_s)
{
    for (time_t t = start_s; t < start_s + 366L * 86400; t += 1800) {
        struct tm tm;
        int64_t local_s = t + localtime_r(&t, &tm)->tm_gmtoff;
        assert_int_equal(tzif_to_local(z, t), local_s);
        assert_int_equal(tzif_to_local(z, tzif_to_utc(z, local_s)), local_s);
        assert_true(tzif_to_utc(z, local_s) <= t);
    }
}

static void test_agrees_with_the_c_library(void **state)
{
    static const char *const names[] = {
        "UTC",           "+05:45",           "-03:30",       "Asia/Singapore",      "Europe/Berlin",
        "Europe/Dublin", "America/Santiago", "America/Nuuk", "Australia/Lord_Howe", "Africa/Casablanca"};
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char tz[TIME_ZONE_MAX];
        struct tzif z;
        assert_true(tzif_open(slice_str(names[i]), &z) && time_zone_find(slice_str(names[i]), tz));
        setenv("TZ", tz, 1);
        tzset();
        year_compare(&z, seconds("2026-01-01"));
        year_compare(&z, seconds("2040-01-01")); /* after the transitions that the files list */
        tzif_close(&z);
    }
}

static void test_a_day_without_midnight(void **state)
{
    struct tzif z;
    (void)state;
    assert_true(tzif_open(SLICE_LITERAL("America/Santiago"), &z));
    assert_int_equal(tzif_to_utc(&z, seconds("2023-09-03")), seconds("2023-09-03 01:00 -03:00"));
    tzif_close(&z);
}

static void test_unknown_zones(void **state)
{
    static const char *const names[] = {"", "Mars/Olympus", "Europe", "../zoneinfo/UTC"};
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        assert_false(tzif_open(slice_str(names[i]), &(struct tzif){0}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_agrees_with_the_c_library),
        cmocka_unit_test(test_a_day_without_midnight),
        cmocka_unit_test(test_unknown_zones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
