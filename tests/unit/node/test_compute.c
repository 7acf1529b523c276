/* Turns of the compute pool. Order is noted by the jobs themselves; nothing here depends on how long anything takes. */
#include "node/core/runtime/compute.h"

#include "base/err.h"
#include "base/mem.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* The thread that jobs come home to. */
struct home {
    struct task_queue queue;
    pthread_mutex_t lock;
    pthread_cond_t woken;
    bool awake;
    unsigned back; /* jobs that came home */
};

static struct home home;
static char trace[256];
static _Atomic unsigned trace_n;

static void wake(void *arg)
{
    struct home *h = arg;
    pthread_mutex_lock(&h->lock);
    h->awake = true;
    pthread_cond_signal(&h->woken);
    pthread_mutex_unlock(&h->lock);
}

static void home_wait(unsigned n)
{
    while (home.back < n) {
        pthread_mutex_lock(&home.lock);
        while (!home.awake)
            pthread_cond_wait(&home.woken, &home.lock);
        home.awake = false;
        pthread_mutex_unlock(&home.lock);
        task_queue_run(&home.queue);
    }
}

static int home_open(void **state)
{
    (void)state;
    home = (struct home){.lock = PTHREAD_MUTEX_INITIALIZER, .woken = PTHREAD_COND_INITIALIZER};
    task_queue_init(&home.queue, wake, &home);
    memset(trace, 0, sizeof trace);
    trace_n = 0;
    return 0;
}

static void came_home(struct task *t)
{
    (void)t;
    home.back++;
}

struct work {
    struct compute_job job;
    char name;
    unsigned pieces;
    _Atomic bool *gone; /* raised by the second piece */
};

static void piece(struct compute_job *job)
{
    struct work *w = container_of(job, struct work, job);
    trace[atomic_fetch_add(&trace_n, 1)] = w->name;
    job->more = --w->pieces > 0;
    if (w->gone && w->pieces == 3)
        atomic_store(w->gone, true);
}

static struct work work_of(char name, uint64_t account, unsigned pieces)
{
    return (struct work){.job = {.task.run = came_home, .home = &home.queue, .work = piece, .account = account},
                         .name = name,
                         .pieces = pieces};
}

/* Keeps a thread until the test says so: what is submitted meanwhile is all there when the turns begin. */
struct gate {
    struct compute_job job;
    pthread_barrier_t met;
};

static void gate_wait(struct compute_job *job)
{
    struct gate *g = container_of(job, struct gate, job);
    pthread_barrier_wait(&g->met);
    pthread_barrier_wait(&g->met);
}

static void gate_close(struct gate *g, struct compute *c)
{
    *g = (struct gate){.job = {.task.run = came_home, .home = &home.queue, .work = gate_wait}};
    pthread_barrier_init(&g->met, NULL, 2);
    compute_submit(c, &g->job);
    pthread_barrier_wait(&g->met);
}

static void gate_open(struct gate *g)
{
    pthread_barrier_wait(&g->met);
}

static void one_job_does_not_wait_for_forty_of_another(void **state)
{
    (void)state;
    struct compute *c = compute_new(1);
    struct gate g;
    struct work many[40], one = work_of('b', 2, 1);
    gate_close(&g, c);
    for (unsigned i = 0; i < 40; i++) {
        many[i] = work_of('a', 1, 1);
        compute_submit(c, &many[i].job);
    }
    compute_submit(c, &one.job);
    gate_open(&g);
    home_wait(42);
    assert_int_equal(strchr(trace, 'b') - trace, 1);
    assert_int_equal(trace_n, 41);
    compute_free(&c);
    pthread_barrier_destroy(&g.met);
}

static void accounts_alternate_by_pieces(void **state)
{
    (void)state;
    struct compute *c = compute_new(1);
    struct gate g;
    struct work a = work_of('a', 1, 4), A = work_of('A', 1, 2), b = work_of('b', 2, 5), z = work_of('z', 257, 1);
    gate_close(&g, c);
    compute_submit(c, &a.job);
    compute_submit(c, &A.job);
    compute_submit(c, &b.job);
    compute_submit(c, &z.job); /* in the same bucket as the first */
    gate_open(&g);
    home_wait(5);
    assert_string_equal(trace, "abzAbabAbaba");
    compute_free(&c);
    pthread_barrier_destroy(&g.met);
}

static void what_nobody_waits_for_is_dropped(void **state)
{
    (void)state;
    struct compute *c = compute_new(1);
    _Atomic bool gone = false;
    struct gate g;
    struct work running = work_of('r', 1, 5), waiting = work_of('w', 1, 5), other = work_of('o', 2, 3);
    running.job.gone = waiting.job.gone = running.gone = &gone;
    gate_close(&g, c);
    compute_submit(c, &running.job);
    compute_submit(c, &other.job);
    gate_open(&g);
    home_wait(1); /* the gate's */
    compute_submit(c, &waiting.job);
    home_wait(4);
    assert_true(running.job.dropped && waiting.job.dropped && !other.job.dropped);
    assert_int_equal(running.pieces, 3);
    assert_int_equal(other.pieces, 0);
    compute_free(&c);
    pthread_barrier_destroy(&g.met);
}

static _Atomic int side_by_side, most;

static void counted(struct compute_job *job)
{
    struct work *w = container_of(job, struct work, job);
    int now = atomic_fetch_add(&side_by_side, 1) + 1;
    if (now > atomic_load(&most))
        atomic_store(&most, now);
    for (volatile unsigned i = 0; i < 10000; i++)
        ;
    atomic_fetch_sub(&side_by_side, 1);
    job->more = --w->pieces > 0;
}

static void an_account_has_one_thread(void **state)
{
    (void)state;
    struct compute *c = compute_new(4);
    struct work all[20];
    for (unsigned i = 0; i < 20; i++) {
        all[i] = work_of('a', 1, 10);
        all[i].job.work = counted;
        compute_submit(c, &all[i].job);
    }
    home_wait(20);
    assert_int_equal(most, 1);
    compute_free(&c);
}

/* Each waits for the other: they would never end one after the other. */
static void the_nodes_own_jobs_run_side_by_side(void **state)
{
    (void)state;
    struct compute *c = compute_new(2);
    struct gate a, b;
    gate_close(&a, c);
    gate_close(&b, c);
    gate_open(&b);
    gate_open(&a);
    home_wait(2);
    compute_free(&c);
    pthread_barrier_destroy(&a.met);
    pthread_barrier_destroy(&b.met);
}

static void the_end_finishes_what_was_submitted(void **state)
{
    (void)state;
    struct compute *c = compute_new(3);
    struct work all[30];
    for (unsigned i = 0; i < 30; i++) {
        all[i] = work_of('a', i % 4, 3);
        compute_submit(c, &all[i].job);
    }
    compute_free(&c);
    assert_int_equal(trace_n, 90);
    home_wait(30);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(one_job_does_not_wait_for_forty_of_another, home_open),
        cmocka_unit_test_setup(accounts_alternate_by_pieces, home_open),
        cmocka_unit_test_setup(what_nobody_waits_for_is_dropped, home_open),
        cmocka_unit_test_setup(an_account_has_one_thread, home_open),
        cmocka_unit_test_setup(the_nodes_own_jobs_run_side_by_side, home_open),
        cmocka_unit_test_setup(the_end_finishes_what_was_submitted, home_open),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
