#include "node/core/runtime/rounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* In place of libc's: the wall clock is a day ahead of the one by which the kernel would end a wait for it. */
int clock_gettime(clockid_t clock, struct timespec *t)
{
    int rc = (int)syscall(SYS_clock_gettime, clock, t);
    if (clock == CLOCK_REALTIME)
        t->tv_sec += 86400;
    return rc;
}

static atomic_uint worked;

static void work(void *arg)
{
    (void)arg;
    atomic_fetch_add(&worked, 1);
}

/* A rest is before the work, and an hour's rest ends when it is told to: else this test hangs. */
static void rests_first(void **state)
{
    (void)state;
    struct rounds r = {.name = "long", .rest_s = 3600, .work = work};
    atomic_store(&worked, 0);
    rounds_start(&r);
    assert_false(rounds_stopped(&r));
    rounds_stop(&r);
    assert_int_equal(atomic_load(&worked), 0);
}

/* By the wall clock it would rest for a day. */
static void works_again_and_again(void **state)
{
    (void)state;
    struct rounds r = {.name = "short", .rest_s = 1, .work = work};
    atomic_store(&worked, 0);
    rounds_start(&r);
    for (int i = 0; i < 60000 && atomic_load(&worked) < 2; i++)
        usleep(1000);
    rounds_stop(&r);
    assert_true(atomic_load(&worked) >= 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(rests_first), cmocka_unit_test(works_again_and_again)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
