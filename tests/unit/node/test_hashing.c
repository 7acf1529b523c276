/* The queue for password hashing: who guesses waits behind himself, and not before others. */
#include "node/identity/auth/hashing.h"

#include "base/err.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <semaphore.h>
#include <string.h>

enum { JOBS = 100 };

struct job {
    struct hashing_job hashing;
    int number;
};

static struct hashing *h;
static struct metrics *m;
static struct job jobs[JOBS];
static sem_t started, go, home_posted;
static struct task_queue home;
static int order[JOBS]; /* of the work */
static _Atomic int order_n;
static int ended;

static int let_at_wake; /* jobs that may end when something comes home */

static void wake(void *arg)
{
    (void)arg;
    sem_post(&home_posted);
    for (; let_at_wake > 0; let_at_wake--)
        sem_post(&go);
}

static void work(struct compute_job *job)
{
    order[order_n++] = container_of(job, struct job, hashing.job)->number;
    sem_post(&started);
    sem_wait(&go);
}

static void done(struct task *t)
{
    (void)t;
    ended++;
}

static int setup(void **state)
{
    (void)state;
    memset(jobs, 0, sizeof jobs);
    order_n = ended = 0;
    sem_init(&started, 0, 0);
    sem_init(&go, 0, 0);
    sem_init(&home_posted, 0, 0);
    task_queue_init(&home, wake, NULL);
    m = metrics_new();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    hashing_free(&h);
    metrics_free(&m);
    return 0;
}

static void submit(int number, uint64_t client, uint64_t account)
{
    struct job *j = &jobs[number];
    *j = (struct job){
        .number = number,
        .hashing = {.job = {.task.run = done, .home = &home, .work = work}, .client = client, .account = account}};
    hashing_submit(h, &j->hashing);
}

/* Lets n jobs end, one after the other. */
static void let(int n)
{
    for (int i = 0; i < n; i++)
        sem_post(&go);
    while (ended < n) {
        sem_wait(&home_posted);
        task_queue_run(&home);
    }
}

static void check_order(const int *want, int n)
{
    for (int i = 0; i < n; i++)
        assert_int_equal(order[i], want[i]);
}

/* One address with many connections, at many accounts; then a user comes, and another one. */
static void one_address(void **state)
{
    (void)state;
    h = hashing_new(1, JOBS, m);
    for (int i = 0; i < 6; i++)
        submit(i, 1, 100 + (uint64_t)i);
    submit(6, 2, 7);
    submit(7, 3, 8);
    let(8);
    check_order((const int[]){0, 6, 7, 1, 2, 3, 4, 5}, 8);
}

/* Many addresses at one account. */
static void one_account(void **state)
{
    (void)state;
    h = hashing_new(1, JOBS, m);
    for (int i = 0; i < 6; i++)
        submit(i, 100 + (uint64_t)i, 1);
    submit(6, 1, 7);
    let(7);
    check_order((const int[]){0, 6, 1, 2, 3, 4, 5}, 7);
}

/* Those whose turn is furthest off are refused, not who comes last. */
static void bounded(void **state)
{
    (void)state;
    h = hashing_new(1, 4, m);
    for (int i = 0; i < 10; i++)
        submit(i, 1, 100 + (uint64_t)i);
    submit(10, 2, 7);
    submit(11, 3, 8);
    sem_wait(&home_posted);
    task_queue_run(&home);
    assert_int_equal(ended, 7); /* one runs, four wait */
    for (int i = 0; i < 12; i++)
        assert_int_equal(jobs[i].hashing.status, i >= 3 && i <= 9 ? ERR_BUSY : 0);
    let(12);
    check_order((const int[]){0, 10, 11, 1, 2}, 5);
    assert_int_equal(metrics_counter(m, "merlion_passwords_refused_total",
                                     "Password hash requests rejected because the queue was full.", NULL)
                         ->value,
                     7);
}

/* What runs is finished; nobody waits for the rest. */
static void canceled(void **state)
{
    (void)state;
    h = hashing_new(2, JOBS, m);
    for (int i = 0; i < 10; i++)
        submit(i, (uint64_t)i, (uint64_t)i);
    sem_wait(&started);
    sem_wait(&started);
    let_at_wake = 2;
    hashing_free(&h);
    task_queue_run(&home);
    assert_int_equal(ended, 10);
    for (int i = 0; i < 10; i++)
        assert_int_equal(jobs[i].hashing.status, i < 2 ? 0 : ERR_CANCELED);
}

static void count_ended(struct task *t)
{
    (void)t;
    ended++;
}

/* A web login runs on the main loop, whose tasks outlive the node's services. */
static void after_stop(void **state)
{
    struct hashing_job job = {.job = {.task.run = count_ended, .home = &home}};
    struct read_barrier barrier = {.task.run = count_ended, .home = &home};
    struct propose propose = {.task.run = count_ended, .home = &home};
    (void)state;
    hashing_submit(NULL, &job);
    replication_read(NULL, &barrier);
    replication_propose(NULL, &propose);
    while (task_queue_run(&home)) {
    }
    assert_int_equal(ended, 3);
    assert_int_equal(job.status, ERR_CANCELED);
    assert_int_equal(barrier.status, ERR_UNAVAILABLE);
    assert_int_equal(propose.status, ERR_UNAVAILABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_address, setup, teardown),
        cmocka_unit_test_setup_teardown(one_account, setup, teardown),
        cmocka_unit_test_setup_teardown(bounded, setup, teardown),
        cmocka_unit_test_setup_teardown(canceled, setup, teardown),
        cmocka_unit_test_setup_teardown(after_stop, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
