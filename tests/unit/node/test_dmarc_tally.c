/* DMARC results are counted in bounded memory, and the number of reports is limited. */
#include "node/transport/inbound/checks/dmarc_tally.h"
#include "node/transport/outbound/queue/report_bounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static void row_add(struct dmarc_tally *t, unsigned domain, unsigned source)
{
    char row[200];
    snprintf(row, sizeof row, "d%u.example\t%0100u", domain, source);
    dmarc_tally_add(t, slice_str(row));
}

static void equal_rows_are_counted(void **state)
{
    struct dmarc_tally *t = dmarc_tally_new();
    struct buf rows = {0};
    (void)state;
    for (unsigned i = 0; i < 3; i++)
        dmarc_tally_add(t, SLICE_LITERAL("example.org\tx"));
    assert_true(dmarc_tally_take(t, 1000, &rows));
    assert_true(slice_eq(buf_slice(&rows), SLICE_LITERAL("example.org\tx\t3\n")));
    assert_false(dmarc_tally_take(t, 1000, &rows));
    buf_close(&rows);
    dmarc_tally_free(&t);
}

static void memory_is_bounded(void **state)
{
    struct dmarc_tally *t = dmarc_tally_new();
    struct buf rows = {0};
    (void)state;
    for (unsigned i = 0; i < 5000; i++)
        row_add(t, 0, i);
    assert_in_range(dmarc_tally_dropped(t), 4000, 4900);
    row_add(t, 0, 0);
    assert_int_equal(dmarc_tally_dropped(t), 0);
    assert_false(dmarc_tally_is_filling(t));

    for (unsigned i = 1; i < 50000; i++)
        row_add(t, i, 0);
    assert_true(dmarc_tally_is_filling(t) && dmarc_tally_dropped(t) > 0);
    assert_true(dmarc_tally_take(t, 1000, &rows));
    assert_in_range(buf_len(&rows), 1000, 1200);
    assert_true(dmarc_tally_take(t, SIZE_MAX, &rows));
    assert_in_range(buf_len(&rows), DMARC_TALLY_BYTES_MAX / 2, DMARC_TALLY_BYTES_MAX);
    row_add(t, 1, 1); /* freed with the tally */
    buf_close(&rows);
    dmarc_tally_free(&t);
}

static void reports_about_one_registered_domain_are_limited(void **state)
{
    static struct report_bounds bounds;
    unsigned sent = 0;
    char domain[64];
    (void)state;
    for (unsigned i = 0; i < 1000; i++) {
        snprintf(domain, sizeof domain, "u%u.wildcard.example", i);
        sent += report_bounds_take_dmarc(&bounds, slice_str(domain));
    }
    assert_int_equal(sent, REPORTS_DMARC_ABOUT_MAX);
    assert_true(report_bounds_take_dmarc(&bounds, SLICE_LITERAL("other.example")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(equal_rows_are_counted), cmocka_unit_test(memory_is_bounded),
                                       cmocka_unit_test(reports_about_one_registered_domain_are_limited)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
