/* The log's queue, in child processes whose standard error is a pipe. */
#include "base/log_output.h"

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { FEW = 2000, TOO_MANY = LOG_QUEUE_BYTES / 40, HANG_S = 120 };

struct output {
    unsigned long numbered, dropped;
    char other[256]; /* the last line of another kind */
    int status;
};

static void lines_log(unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++)
        log_event(LOG_INFO, "numbered", LOG_U("n", i));
}

static void output_read(FILE *in, struct output *out)
{
    char line[sizeof out->other];
    long previous = -1;
    while (fgets(line, sizeof line, in)) {
        const char *number = strstr(line, " n="), *lines = strstr(line, " lines=");
        if (number) {
            long n = strtol(number + strlen(" n="), NULL, 10);
            assert_true(n > previous && strstr(line, "time=") == line);
            previous = n;
            out->numbered++;
        } else if (lines) {
            out->dropped += strtoul(lines + strlen(" lines="), NULL, 10);
        } else if (strncmp(line, "qemu: ", strlen("qemu: ")) != 0) { /* qemu-user reports a fatal signal here */
            memcpy(out->other, line, sizeof line);
        }
    }
}

/* Nothing reads the pipe until the child stops itself or ends. */
static struct output child_run(void (*work)(void), int pipe_flags)
{
    struct output out = {0};
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    fflush(NULL);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        alarm(HANG_S);
        setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        dup2(ends[1], STDERR_FILENO);
        fcntl(STDERR_FILENO, F_SETFL, pipe_flags);
        log_output_start();
        work();
        exit(0);
    }
    close(ends[1]);
    assert_int_equal(waitid(P_PID, (id_t)child, &(siginfo_t){0}, WSTOPPED | WEXITED | WNOWAIT), 0);
    kill(child, SIGCONT);
    FILE *in = fdopen(ends[0], "r");
    output_read(in, &out);
    fclose(in);
    assert_int_equal(waitpid(child, &out.status, 0), child);
    return out;
}

static void flood(void)
{
    lines_log(0, TOO_MANY);
}

static void flood_then_wrap(void)
{
    flood();
    log_event(LOG_WARN, "a warning that is longer than the other lines");
    raise(SIGSTOP);
    while (log_is_dropping())
        usleep(1000);
    lines_log(TOO_MANY, TOO_MANY + 4 * FEW);
}

static void every_line_is_written_or_counted(void **state)
{
    (void)state;
    for (int nonblocking = 0; nonblocking < 2; nonblocking++) {
        struct output out = child_run(flood_then_wrap, nonblocking ? O_NONBLOCK : 0);
        assert_int_equal(out.status, 0);
        assert_true(out.dropped > 0);
        assert_int_equal(out.numbered + out.dropped, TOO_MANY + 4 * FEW);
        assert_non_null(strstr(out.other, "a warning"));
    }
}

static void a_stalled_reader_does_not_prevent_the_exit(void **state)
{
    (void)state;
    assert_int_equal(child_run(flood, 0).status, 0);
}

static void panic(void)
{
    lines_log(0, FEW);
    raise(SIGSTOP);
    err_panic(__FILE__, __LINE__, "last words");
}

static void run_out_of_memory(void)
{
    lines_log(0, FEW);
    raise(SIGSTOP);
    mem_lacking(1);
}

static void last_lines_survive_a_failure(void **state)
{
    (void)state;
    struct output out = child_run(panic, 0);
    assert_int_equal(out.numbered, FEW);
    assert_non_null(strstr(out.other, "last words"));
    out = child_run(run_out_of_memory, 0);
    assert_int_equal(out.numbered, FEW);
    assert_non_null(strstr(out.other, "out of memory"));
}

static void fill_the_disk(void)
{
    int working = dup(STDERR_FILENO);
    dup2(open("/dev/full", O_WRONLY), STDERR_FILENO);
    lines_log(0, FEW);
    while (log_dropped() < FEW)
        usleep(1000);
    dup2(working, STDERR_FILENO);
    lines_log(0, 1);
}

static void failed_writes_are_counted(void **state)
{
    (void)state;
    struct output out = child_run(fill_the_disk, 0);
    assert_int_equal(out.numbered, 1);
    assert_int_equal(out.dropped, FEW);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_line_is_written_or_counted),
        cmocka_unit_test(a_stalled_reader_does_not_prevent_the_exit),
        cmocka_unit_test(last_lines_survive_a_failure),
        cmocka_unit_test(failed_writes_are_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
