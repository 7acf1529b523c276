/* The scheduler of background jobs on a node that is no member, and what operators see of it. The scenario `jobs` has the conditions. */
#include "base/clock.h"
#include "base/json.h"
#include "node/operations/monitor/job_report.h"
#include "node/transport/outbound/queue/report_day.h"
#include "tests/unit/node/support_conditions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE };

/* In place of libc's: the wall clock is a day ahead of the one by which the kernel would end a wait for it. */
int clock_gettime(clockid_t clock, struct timespec *t)
{
    int rc = (int)syscall(SYS_clock_gettime, clock, t);
    if (clock == CLOCK_REALTIME)
        t->tv_sec += 86400;
    return rc;
}

struct spy {
    _Atomic unsigned runs, pauses, stops, closes;
    _Atomic(struct background_job *) job;
    int result;
    bool blocks;
    const char *problem, *waits_for;
};

static int run(struct background_job *job)
{
    struct spy *p = job->state;
    p->job = job;
    p->runs++;
    while (p->blocks && !p->stops)
        usleep(1000);
    if (p->problem) {
        condition_add(&job->conditions, CONDITION_DISK_FILLING, "%s", p->problem);
        condition_add(&job->conditions, CONDITION_DISK_CORRUPT, "more");
    }
    job->waits_for = p->waits_for;
    return p->result < 0 ? err_set(&job->error, p->result, "no luck") : p->result;
}

static void paused(struct background_job *job)
{
    ((struct spy *)job->state)->pauses++;
}

static void stopped(struct background_job *job)
{
    ((struct spy *)job->state)->stops++;
}

static void closed(struct background_job *job)
{
    ((struct spy *)job->state)->closes++;
}

static const struct background_calls calls = {run, paused, stopped, closed};
static struct services services;
static struct loop loop;
static struct background *all;

static void start(const struct background_row *rows, size_t n)
{
    assert_int_equal(loop_init(&loop, "main"), 0);
    all = background_start(&services, &loop, rows, n);
}

static void end(void)
{
    background_cancel(all);
    background_stop(all);
    loop_stop(&loop);
    loop_run(&loop);
    loop_close(&loop);
    background_free(&all);
}

static void runs_await(const struct spy *p, unsigned n)
{
    for (int i = 0; i < MINUTE && p->runs < n; i++)
        usleep(1000);
    assert_true(p->runs >= n);
}

static void polls(unsigned n)
{
    while (n-- > 0)
        background_poll(all, ON_MAIN_LOOP, NULL);
}

static void codes_expect(int64_t later_ms, const char *codes)
{
    struct conditions found = {0};
    job_report_problems(all, clock_steady_ms() + later_ms, &found);
    conditions_expect(&found, codes);
}

static void member_expect(size_t row, int64_t later_ms, const char *key, const char *value)
{
    json_t *rows = job_report_rows(all, clock_steady_ms() + later_ms);
    assert_string_equal(json_get_text(json_array_get(rows, row), key), value);
    json_decref(rows);
}

/* An hour's rest ends at the stop, or this test hangs. */
static void a_thread_rests_first_and_can_be_woken(void **state)
{
    (void)state;
    struct spy rests = {0}, soon = {0}, off = {0};
    const struct background_row rows[] = {{"rests", HOUR, ON_OWN_THREAD, 0, calls, .state = &rests},
                                          {"soon", HOUR, ON_LOW_PRIORITY_THREAD, 0, calls, &soon, .starts_soon = true},
                                          {"off", SECOND, ON_SHARED_THREAD, 0, calls, &off, .is_off = true}};
    start(rows, 3);
    runs_await(&soon, 1);
    background_wake(soon.job);
    runs_await(&soon, 2);
    member_expect(2, 0, "state", "off");
    end();
    assert_true(rests.runs == 0 && rests.pauses == 0 && rests.stops == 1 && rests.closes == 1);
    assert_true(soon.runs == 2 && soon.pauses == 1 && soon.stops == 1 && soon.closes == 1);
    assert_true(off.runs == 0 && off.stops == 0 && off.closes == 0);
}

static void blocked_jobs_delay_no_other_and_become_overdue(void **state)
{
    (void)state;
    struct spy a = {.blocks = true}, b = {.blocks = true}, healthy = {0};
    const struct background_row rows[] = {{"a", SECOND, ON_SHARED_THREAD, 0, calls, .state = &a},
                                          {"b", SECOND, ON_SHARED_THREAD, 0, calls, &b, .patience_s = 3600},
                                          {"healthy", SECOND, ON_SHARED_THREAD, 0, calls, .state = &healthy}};
    start(rows, 3);
    runs_await(&healthy, 2);
    assert_true(a.runs == 1 && b.runs == 1);
    codes_expect(0, "");
    codes_expect(6LL * MINUTE, "job-overdue");
    member_expect(0, 6LL * MINUTE, "state", "overdue");
    member_expect(1, 6LL * MINUTE, "state", "running");
    end();
}

static void a_job_waits_for_its_conditions(void **state)
{
    (void)state;
    struct spy leader = {0}, own = {.waits_for = "a bucket"};
    const struct background_row rows[] = {{"leader", 0, ON_MAIN_LOOP, NEEDS_LEADER, calls, .state = &leader},
                                          {"own", 0, ON_MAIN_LOOP, 0, calls, .state = &own}};
    start(rows, 2);
    polls(3);
    assert_true(leader.runs == 0 && own.runs == 3);
    member_expect(0, HOUR, "waits_for", "membership");
    member_expect(1, HOUR, "waits_for", "a bucket");
    member_expect(1, HOUR, "result", "");
    codes_expect(HOUR, "");
    own.waits_for = NULL;
    polls(1);
    member_expect(1, 0, "state", "idle");
    member_expect(1, 0, "result", "ok");
    end();
}

static void a_pending_run_is_not_repeated(void **state)
{
    (void)state;
    struct spy p = {.result = BACKGROUND_PENDING};
    start(&(struct background_row){"pending", HOUR, ON_MAIN_LOOP, 0, calls, .state = &p}, 1);
    polls(3);
    assert_int_equal(p.runs, 1);
    codes_expect(6LL * MINUTE, "job-overdue");
    p.job->rest_ms = 0;
    background_finish(p.job, 0);
    codes_expect(6LL * MINUTE, "");
    uv_run(&loop.uv, UV_RUN_NOWAIT); /* without a poll */
    assert_int_equal(p.runs, 2);
    background_finish(p.job, 0);
    polls(3);
    assert_int_equal(p.runs, 2);
    end();
}

static void only_lasting_failures_are_a_problem(void **state)
{
    (void)state;
    struct spy p = {.result = ERR_IO}, quiet = {.result = ERR_IO};
    const struct background_row rows[] = {{"quiet", 0, ON_MAIN_LOOP, 0, calls, &quiet, .reports_itself = true},
                                          {"fails", 0, ON_MAIN_LOOP, 0, calls, .state = &p}};
    start(rows, 2);
    polls(2);
    codes_expect(2LL * MINUTE, "");
    polls(1);
    codes_expect(-10LL * MINUTE, "");
    codes_expect(2LL * MINUTE, "job-failing");
    member_expect(1, 2LL * MINUTE, "state", "failing");
    p.result = BACKGROUND_IDLE;
    polls(1);
    member_expect(1, 0, "result", "no luck");
    codes_expect(2LL * MINUTE, "job-failing");
    codes_expect(HOUR, "");
    p.result = 0;
    polls(1);
    member_expect(1, 0, "result", "ok");
    codes_expect(2LL * MINUTE, "");
    p.result = ERR_CANCELED;
    polls(3);
    codes_expect(2LL * MINUTE, "");
    end();
}

static void problems_last_until_the_next_run(void **state)
{
    (void)state;
    struct spy p = {.problem = "100%s; wrong"};
    struct conditions found = {0};
    start(&(struct background_row){"finds", 0, ON_MAIN_LOOP, 0, calls, .state = &p}, 1);
    polls(2);
    job_report_problems(all, clock_steady_ms(), &found);
    assert_string_equal(found.list[0].detail, "100%s; wrong");
    conditions_expect(&found, "disk-filling disk-corrupt");
    p.problem = NULL;
    polls(1);
    codes_expect(0, "");
    end();
}

static void sender_forget(struct report_day *d)
{
    (void)d;
}

static void a_pass_of_reports_has_one_outcome(void **state)
{
    static const struct {
        int status, last_commit, outcome;
    } passes[] = {{0, ERR_TIMEOUT, ERR_TIMEOUT}, {ERR_IO, 0, ERR_IO}, {0, 0, 0}};
    struct reports r = {.kind = &(struct report_kind){.sender_free = sender_forget}};
    (void)state;
    for (size_t i = 0; i < sizeof passes / sizeof *passes; i++) {
        struct report_day day = {.all = &r, .status = passes[i].status, .command.commit_status = passes[i].last_commit};
        r.sending = &day;
        report_day_free(&r.sending);
        r.sending = &day; /* so that no other pass begins */
        assert_int_equal(reports_send_tick(&r, NULL), passes[i].outcome);
        assert_int_equal(reports_send_tick(&r, NULL), BACKGROUND_IDLE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_thread_rests_first_and_can_be_woken),
        cmocka_unit_test(blocked_jobs_delay_no_other_and_become_overdue),
        cmocka_unit_test(a_job_waits_for_its_conditions),
        cmocka_unit_test(a_pending_run_is_not_repeated),
        cmocka_unit_test(only_lasting_failures_are_a_problem),
        cmocka_unit_test(problems_last_until_the_next_run),
        cmocka_unit_test(a_pass_of_reports_has_one_outcome),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
