/* When the error budget burns fast enough for a page, and what must not cause one. */
#include "node/operations/monitor/uptime_burn.h"
#include "node/operations/monitor/uptime_record.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { UP = 0x555555, DOWN = 0x333333, POP3_DOWN = 0x555355, TARGET = 99900, END = 500000 * 3600 + 1000 };

/* Outages of one length, the last of which ended ago_s before the end. */
static bool outages_burn(uint32_t states, int n, int length_s, int every_s, int ago_s, int64_t target)
{
    struct buf series = {0};
    struct err_detail why;
    int64_t at = END - ago_s;
    uptime_series_add_run(&series, at, END, UP, "");
    for (int i = 0; i < n; i++, at -= every_s) {
        uptime_series_add_run(&series, at - length_s, at, states, "");
        uptime_series_add_run(&series, at - every_s, at - length_s, UP, "");
    }
    bool burns = burn_by_probe(buf_slice(&series), END, 10, target, &why);
    buf_close(&series);
    return burns;
}

static void test_probe(void **state)
{
    (void)state;
    assert_true(outages_burn(POP3_DOWN, 1, 60, 100, 0, TARGET));
    assert_false(outages_burn(POP3_DOWN, 1, 50, 100, 0, TARGET));
    assert_false(outages_burn(POP3_DOWN, 1, 60, 100, 0, 99000));
    assert_false(outages_burn(POP3_DOWN, 1, 10, 100, 0, 100000));
    assert_false(outages_burn(POP3_DOWN, 1, 600, 700, 10, TARGET)); /* over */
    assert_false(outages_burn(DOWN, 1, 600, 700, 0, TARGET));       /* has paged already */
    assert_true(outages_burn(DOWN, 6, 10, 60, 20, TARGET));
    assert_false(outages_burn(DOWN, 5, 10, 60, 20, TARGET));
    assert_false(outages_burn(DOWN, 6, 10, 60, 300, TARGET));
}

static struct burn_window window;

/* In each interval, user 1 fails `heavy` times, and `others` further users once. */
static bool requests_burn(unsigned intervals, uint32_t served, uint32_t heavy, unsigned others)
{
    struct err_detail why;
    struct request_failures f = {0};
    if (heavy)
        request_failures_add(&f, 1, heavy);
    for (unsigned i = 0; i < others; i++)
        request_failures_add(&f, 2 + i, 1);
    while (intervals--)
        burn_window_add(&window, served, &f);
    return burn_by_requests(&window, "imap", TARGET, &why);
}

static void forget(void)
{
    assert_false(requests_burn(BURN_LONG_INTERVALS, 0, 0, 0));
}

static void test_requests(void **state)
{
    (void)state;
    assert_true(requests_burn(6, 100, 0, 5));
    assert_false(requests_burn(BURN_SHORT_INTERVALS, 100, 0, 0)); /* over */
    forget();
    assert_true(requests_burn(6, 2000, 0, 40));
    forget();
    assert_false(requests_burn(100, 10000, 0, 40)); /* too slow */
    forget();
    assert_false(requests_burn(BURN_LONG_INTERVALS, 1000, 0, 0) || requests_burn(BURN_SHORT_INTERVALS, 1000, 0, 40));
    assert_true(requests_burn(150, 1000, 0, 40));
}

static void test_no_page_by_few(void **state)
{
    (void)state;
    forget();
    assert_false(requests_burn(100, 0, 100000, 0));
    assert_false(requests_burn(100, 0, 100000, 3));
    forget();
    assert_false(requests_burn(100, 10000, 100000, 5)); /* one user cannot inflate a slow burn */
    forget();
    assert_false(requests_burn(2, 0, 0, 500) || requests_burn(20, 0, 1000, 0)); /* nor prolong a failover */
    forget();
    assert_false(requests_burn(1, 0, 0, 5) || requests_burn(10, 0, 0, 1)); /* a quiet cluster */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_probe),
        cmocka_unit_test(test_requests),
        cmocka_unit_test(test_no_page_by_few),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
