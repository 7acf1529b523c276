/* The coroutine frame: waiting, waking, cancellation and work on a pool. */
#include "node/core/runtime/compute.h"
#include "node/core/runtime/frame.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

struct subject {
    struct frame frame;
    struct loop loop;
    struct list sleepers;
    struct compute *pool;
    _Atomic unsigned count;
    int status[3];
    bool is_canceled, has_ended;
};

static bool subject_is_canceled(const struct frame *f)
{
    return ((const struct subject *)f->arg)->is_canceled;
}

static void subject_end(struct frame *f, void *arg)
{
    struct subject *s = arg;
    s->has_ended = true;
    loop_stop(f->loop);
}

static void subject_init(struct subject *s, frame_function *run)
{
    *s = (struct subject){.frame = {.loop = &s->loop,
                                    .run = run,
                                    .arg = s,
                                    .end = subject_end,
                                    .is_canceled = subject_is_canceled,
                                    .sleepers = &s->sleepers}};
    list_init(&s->sleepers);
    assert_int_equal(loop_init(&s->loop, "test"), 0);
}

static void subject_finish(struct subject *s)
{
    loop_run(&s->loop);
    loop_close(&s->loop);
    assert_true(s->has_ended);
}

static void waits_run(struct frame *f, void *arg)
{
    struct subject *s = arg;
    frame_wake(f);
    s->status[0] = frame_wait(f);
    s->count++;
    s->status[1] = frame_wait(f);
    s->count++;
}

static void wake_may_come_first(void **state)
{
    struct subject s;
    (void)state;
    subject_init(&s, waits_run);
    frame_start(&s.frame);
    assert_int_equal(s.count, 1);
    assert_false(s.has_ended);
    s.is_canceled = true;
    frame_wake(&s.frame);
    assert_int_equal(s.count, 2);
    assert_int_equal(s.status[0], 0);
    assert_int_equal(s.status[1], ERR_CANCELED);
    subject_finish(&s);
}

static void sleeps_run(struct frame *f, void *arg)
{
    struct subject *s = arg;
    s->status[0] = frame_sleep(f, 3600000);
    s->status[1] = frame_sync(f); /* the frame has no services: these two must not begin */
    s->status[2] = frame_commit(f, NULL, NULL, NULL);
}

static void only_cancellation_shortens_a_sleep(void **state)
{
    struct subject s;
    (void)state;
    subject_init(&s, sleeps_run);
    frame_start(&s.frame);
    frame_wake(&s.frame);
    assert_false(list_empty(&s.sleepers));
    s.is_canceled = true;
    frame_sleepers_wake(&s.sleepers);
    subject_finish(&s);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(s.status[i], ERR_CANCELED);
}

static void count(void *arg)
{
    ((struct subject *)arg)->count++;
}

static void steps_run(struct frame *f, void *arg)
{
    struct subject *s = arg;
    s->status[0] = frame_work(f, s->pool, 3, count, s);
    s->status[1] = frame_sleep(f, 1);
    s->status[2] = frame_wait_until(f, 0);
}

static void steps_run_on_the_loop(void **state)
{
    struct subject s;
    (void)state;
    subject_init(&s, steps_run);
    s.pool = compute_new(2);
    frame_post(&s.frame);
    assert_int_equal(s.count, 0);
    loop_run(&s.loop);
    compute_free(&s.pool);
    loop_close(&s.loop);
    assert_int_equal(s.count, 3);
    assert_int_equal(s.status[0], 0);
    assert_int_equal(s.status[1], 0);
    assert_int_equal(s.status[2], ERR_TIMEOUT);
}

static void owner_run(struct frame *f, void *arg)
{
    frame_own(f, json_incref(arg));
    (void)frame_wait(f);
}

static void owned_values_live_until_the_end(void **state)
{
    json_t *value = json_object();
    struct frame f = {.run = owner_run, .arg = value};
    (void)state;
    frame_start(&f);
    assert_int_equal(value->refcount, 2);
    frame_wake(&f);
    assert_int_equal(value->refcount, 1);
    json_decref(value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wake_may_come_first),
        cmocka_unit_test(only_cancellation_shortens_a_sleep),
        cmocka_unit_test(steps_run_on_the_loop),
        cmocka_unit_test(owned_values_live_until_the_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
