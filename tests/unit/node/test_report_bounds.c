/* Reports about TLS are no way to have strangers written to in thousands. */
#include "node/transport/outbound/queue/report_bounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static unsigned sent(struct report_bounds *b, const char *about, const char *to)
{
    unsigned n = 0;
    for (unsigned i = 0; i < 1000; i++) {
        char domain[100], address[100];
        snprintf(domain, sizeof domain, about, i);
        snprintf(address, sizeof address, to, i);
        n += report_bounds_take(b, slice_str(domain), slice_str(address));
    }
    return n;
}

static void bounds(void **state)
{
    static const struct {
        const char *about, *to;
        unsigned n;
    } rows[] = {
        {"u%u.evil.example", "a%u@victim.example", REPORTS_ABOUT_MAX}, /* a wildcard, and one that minds */
        {"u%u.evil.example", "a@v%u.example", REPORTS_ABOUT_MAX},      /* and many */
        {"a.b%u.c.evil.co.uk", "a@v%u.example", REPORTS_ABOUT_MAX},
        {"customer%u.example", "reports@Gather.example", REPORTS_TO_MAX}, /* a service */
        {"customer%u.example", "gather.example", REPORTS_TO_MAX},         /* by its web server */
        {"customer%u.co.uk", "reports@gather.example", REPORTS_TO_MAX},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct report_bounds b = {{0}, {0}};
        assert_int_equal(sent(&b, rows[i].about, rows[i].to), rows[i].n);
    }
    struct report_bounds b = {{0}, {0}};
    assert_true(report_bounds_take(&b, SLICE_LITERAL("org"), SLICE_LITERAL("a@b")));
    assert_in_range(sent(&b, "customer%u.example", "postmaster@customer%u.example"), 900, 1000);
    b = (struct report_bounds){{0}, {0}};
    assert_in_range(sent(&b, "customer%u.example", "reports.customer%u.example"), 900, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(bounds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
