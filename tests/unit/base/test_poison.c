/* AddressSanitizer sees misuse inside arenas and buffers. Other builds skip these tests. */
#include "base/buf.h"
#include "base/mem.h"
#include "base/poison.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

static void arena_allocations_have_bounds(void **state)
{
    struct arena arena = {0};
    (void)state;
    if (!POISON_ENABLED)
        skip();
    for (size_t n = 0; n < 5000; n++) {
        uint8_t *p = arena_alloc(&arena, n);
        arena_alloc(&arena, n);
        assert_true(IS_POISONED(p - 1) && IS_POISONED(p + n));
        assert_int_equal(arena.total, 2 * ((n + 15) / 16 * 16)); /* limits are the same in all builds */
        arena_reset(&arena);
        arena_alloc(&arena, n);
        assert_true(IS_POISONED(p));
        arena_close(&arena);
    }
}

static void buffer_change(struct buf *b, unsigned operation, size_t n)
{
    static const uint8_t zeros[1000];
    switch (operation) {
    case 0:
        memset(buf_reserve(b, n), 0, n);
        buf_commit(b, n / 3);
        break;
    case 1:
        buf_reserve(b, 2 * n + 1);
        buf_append(b, zeros, n + 1);
        break;
    case 2:
        buf_append_byte(b, 0);
        break;
    case 3:
        buf_printf(b, "%zu", n);
        break;
    case 4:
        buf_consume(b, slice_first(buf_slice(b), n).n);
        break;
    case 5:
        buf_truncate(b, slice_first(buf_slice(b), n).n);
        break;
    case 6:
        buf_clear(b);
        break;
    default:
        buf_wipe(b);
    }
}

static void only_live_bytes_of_a_buffer_are_accessible(void **state)
{
    struct buf b = {0};
    unsigned seed = 1;
    (void)state;
    if (!POISON_ENABLED)
        skip();
    for (unsigned round = 1; round <= 5000; round++) {
        unsigned operation = (unsigned)rand_r(&seed) % (round % 10 ? 6 : 8);
        buffer_change(&b, operation, (size_t)rand_r(&seed) % (round % 2 ? 10 : 1000));
        for (size_t i = 0; i < b.cap; i++)
            assert_int_equal(IS_POISONED(b.base + i), i < b.start / 8 * 8 || i >= b.end);
    }
    buf_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(arena_allocations_have_bounds),
        cmocka_unit_test(only_live_bytes_of_a_buffer_are_accessible),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
