/* Checked allocation of arrays. */
#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static void arrays_are_zeroed_and_keep_their_items(void **)
{
    struct arena a = {};
    uint64_t *items = mem_array(3, sizeof *items);
    const uint64_t *in_arena = arena_array(&a, 3, sizeof *in_arena);
    assert_int_equal(items[2] | in_arena[2], 0);
    items[2] = 7;
    items = mem_array_resize(items, 1000, sizeof *items);
    items[999] = 1;
    assert_int_equal(items[2], 7);
    mem_free(items);
    arena_close(&a);
}

static void a_growing_array_doubles(void **)
{
    uint64_t *items = nullptr;
    unsigned capacity = 0;
    for (unsigned n = 0; n < 9; n++) {
        ARRAY_GROW(items, n, capacity, 4);
        items[n] = n;
        assert_int_equal(capacity, n < 4 ? 4 : n < 8 ? 8 : 16);
        assert_int_equal(items[n / 2], n / 2);
    }
    mem_free(items);
}

static void an_overflow_ends_the_process(void **)
{
    constexpr size_t count = (SIZE_MAX / 8) + 2; /* times 8, it wraps around to 8 */
    for (int kind = 0, status; kind < 3; kind++) {
        const pid_t child = fork();
        if (child == 0) {
            struct arena a = {};
            const void *p = kind == 0   ? mem_array(count, 8)
                            : kind == 1 ? mem_array_resize(nullptr, count, 8)
                                        : arena_array(&a, count, 8);
            _exit(p == nullptr);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 70);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(arrays_are_zeroed_and_keep_their_items),
        cmocka_unit_test(a_growing_array_doubles),
        cmocka_unit_test(an_overflow_ends_the_process),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
