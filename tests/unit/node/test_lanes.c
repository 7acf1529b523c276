#include "node/core/runtime/lanes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct task *last;

static void begun(struct task *t)
{
    assert_null(last);
    last = t;
}

static void wake(void *arg)
{
    (void)arg;
}

static void an_account_waits_for_itself_alone(void **state)
{
    (void)state;
    static const uint64_t accounts[] = {1, 1, 1, 257, 1};
    static const struct {
        int leaves, begins;
    } rows[] = {{3, -1}, {1, 2}, {2, 4}, {0, -1}, {4, -1}};
    struct lanes *l = lanes_new(2);
    struct task_queue home;
    struct ticket t[5];
    task_queue_init(&home, wake, NULL);
    for (unsigned i = 0; i < 5; i++) {
        t[i] = (struct ticket){.task.run = begun, .home = &home, .account = accounts[i]};
        assert_int_equal(lanes_enter(l, &t[i]), i != 2 && i != 4);
    }
    for (unsigned i = 0; i < 5; i++) {
        last = NULL;
        lanes_leave(l, &t[rows[i].leaves]);
        task_queue_run(&home);
        assert_ptr_equal(last, rows[i].begins < 0 ? NULL : &t[rows[i].begins].task);
    }
    lanes_free(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_account_waits_for_itself_alone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
