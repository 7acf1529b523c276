/* A spool gives back what was written, wherever it has kept it. */
#include "base/spool.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

enum { LINE = 1000, LARGE = 5 * SPOOL_MEMORY_MAX };

static char directory[256];
static uint8_t text[LARGE];

static int setup(void **state)
{
    const char *parent = getenv("TMPDIR");
    (void)state;
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = (uint8_t)(i % 251);
    snprintf(directory, sizeof directory, "%s/spool.XXXXXX", parent ? parent : "/tmp");
    return mkdtemp(directory) ? 0 : -1;
}

static struct spool *filled(const char *where, uint64_t free_min, size_t size)
{
    struct spool *s = spool_new(where, free_min);
    for (struct slice rest = slice_make(text, size); rest.n > 0; rest = slice_from(rest, LINE))
        spool_write(s, slice_first(rest, LINE));
    return s;
}

static void read_and_free(struct spool *s, size_t size, size_t step)
{
    struct buf out = {0};
    while (buf_len(&out) < size) {
        size_t left = size - buf_len(&out);
        assert_int_equal(spool_unread(s), left);
        assert_int_equal(spool_read(s, step, &out), 0);
        assert_int_equal(spool_unread(s), left > step ? left - step : 0);
    }
    assert_int_equal(spool_read(s, step, &out), 0);
    assert_true(slice_eq(buf_slice(&out), slice_make(text, size)));
    buf_close(&out);
    spool_free(&s);
}

static void memory_is_bounded(void **state)
{
    static const size_t sizes[] = {0, 1, SPOOL_MEMORY_MAX, SPOOL_MEMORY_MAX + 1, LARGE};
    static const size_t steps[] = {7, LINE, SPOOL_MEMORY_MAX, SIZE_MAX};
    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        for (size_t k = 0; k < sizeof steps / sizeof steps[0]; k++) {
            struct spool *s = filled(directory, 0, sizes[i]);
            assert_true(spool_in_memory(s) <= SPOOL_MEMORY_MAX);
            read_and_free(s, sizes[i], steps[k]);
        }
    }
}

static void without_a_disk_it_uses_memory(void **state)
{
    struct spool *spools[] = {filled("/dev/null/none", 0, LARGE), filled(directory, UINT64_MAX, LARGE)};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(spool_in_memory(spools[i]), LARGE);
        read_and_free(spools[i], LARGE, LINE);
    }
}

static void a_short_write_loses_nothing(void **state)
{
    enum { FILE_MAX = 2 * SPOOL_MEMORY_MAX - 7 };
    struct rlimit before;
    (void)state;
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && getrlimit(RLIMIT_FSIZE, &before) == 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){FILE_MAX, before.rlim_max}), 0);
    struct spool *s = filled(directory, 0, LARGE);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(spool_in_memory(s), LARGE - FILE_MAX);
    read_and_free(s, LARGE, LINE);
}

static void the_file_has_no_name(void **state)
{
    struct spool *s = filled(directory, 0, LARGE);
    (void)state;
    assert_int_equal(rmdir(directory), 0);
    read_and_free(s, LARGE, LINE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(memory_is_bounded), cmocka_unit_test(without_a_disk_it_uses_memory),
        cmocka_unit_test(a_short_write_loses_nothing),
        cmocka_unit_test(the_file_has_no_name), /* last: it removes the directory */
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
