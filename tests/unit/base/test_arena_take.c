/* Moving a buffer into an arena. */
#include "base/arena_take.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void keeps_live_bytes_and_closes_buffer(void **state)
{
    (void)state;
    struct arena a = {0};
    struct buf b = {0};
    assert_int_equal(arena_take(&a, &b).n, 0);
    buf_append_str(&b, "read, unread");
    buf_consume(&b, strlen("read, "));
    const struct slice taken = arena_take(&a, &b);
    assert_null(b.base);
    assert_int_equal(buf_len(&b), 0);
    assert_true(slice_eq(taken, SLICE_LITERAL("unread")));
    arena_close(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(keeps_live_bytes_and_closes_buffer)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
