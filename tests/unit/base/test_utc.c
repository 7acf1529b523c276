/* Times as text. The expected values are those of date -u -d @1769903999. */
#include "base/utc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void every_form_drops_what_it_cannot_show(void **state)
{
    const int64_t ms = 1769903999999;
    char text[UTC_TEXT_SIZE];
    (void)state;
    assert_string_equal(utc_text(ms, UTC_DAY, text), "2026-01-31");
    assert_string_equal(utc_text(ms, UTC_MINUTE, text), "2026-01-31 23:59 UTC");
    assert_string_equal(utc_text(ms, UTC_SECOND, text), "2026-01-31 23:59:59 UTC");
    assert_string_equal(utc_text(ms, UTC_RFC3339, text), "2026-01-31T23:59:59Z");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_form_drops_what_it_cannot_show)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
