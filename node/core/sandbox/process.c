#include "node/core/sandbox/process.h"

#include "base/clock.h"
#include "base/task.h"
#include "node/core/sandbox/child.h"
#include "node/core/sandbox/kinds.h"
#include "node/core/sandbox/sandbox.h"
#include "protocol/fts/document.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

enum {
    START_CPU_MS = 10 * 1000,
    WAIT_FACTOR = 30, /* times the CPU limit: ends a process that hangs without using CPU time */
    STOP_TICKS = 10,  /* so that ordinary jobs finish while the node stops */
    FIRST_PIECE = 64 * 1024,
    PIECE = 256 * 1024,
    READ_FRAME_SIZE = 16,
};

/* ---- time limits ---- */

static void limit_set(struct parser_process *p, int64_t cpu_ms)
{
    p->limit_ms = cpu_ms;
    p->ticks = p->idle_ticks = 0;
    p->next_tick_ms = clock_steady_ms() + CHANNEL_TICK_MS;
}

/* Counts CPU time and ticks, so that a busy or suspended machine or a slow disk is not taken for a hang. */
static int limit_check(struct channel *c)
{
    struct parser_process *p = container_of(c, struct parser_process, channel);
    struct timespec cpu = {0};
    if (clock_steady_ms() < p->next_tick_ms)
        return 0;
    p->next_tick_ms = clock_steady_ms() + CHANNEL_TICK_MS;
    clock_gettime(p->cpu_clock, &cpu);
    int64_t cpu_ms = cpu.tv_sec * 1000 + cpu.tv_nsec / 1000000;
    if (p->ticks++ == 0)
        p->first_cpu_ms = cpu_ms;
    if (p->ticks > STOP_TICKS && atomic_load(p->stopping))
        return ERR_CANCELED;
    p->idle_ticks = cpu_ms == p->last_cpu_ms ? p->idle_ticks + 1 : 0;
    p->last_cpu_ms = cpu_ms;
    bool exceeded =
        cpu_ms - p->first_cpu_ms > p->limit_ms || p->idle_ticks * CHANNEL_TICK_MS > WAIT_FACTOR * p->limit_ms;
    return exceeded ? ERR_TIMEOUT : 0;
}

/* ---- start and end ---- */

/* A process whose socket closed because it is exiting keeps its own status despite the SIGKILL. */
void parser_process_end(struct parser_process *p)
{
    if (!p->pid)
        return;
    kill(p->pid, SIGKILL);
    p->status = SIGKILL;
    while (waitpid(p->pid, &p->status, 0) < 0 && errno == EINTR)
        continue;
    close(p->channel.fd);
    buf_close(&p->channel.in);
    p->pid = 0;
}

/* Returns 0 or an errno value. The environment may hold secrets, so the child gets only what selects its libraries. */
static int spawn(struct parser_process *p)
{
    static const char *const passed[] = {
        "LD_LIBRARY_PATH=", "LD_PRELOAD=", "ASAN_OPTIONS=", "UBSAN_OPTIONS=", "TSAN_OPTIONS="};
    enum { PASSED = sizeof passed / sizeof passed[0] };
    char name[] = PARSER_NAME, *word = (char *)(p->word ? p->word : PARSER_WORD), *env[PASSED + 1] = {NULL};
    int ends[2];
    size_t n = 0;
    for (char **variable = environ; *variable; variable++)
        for (size_t i = 0; i < PASSED && n < PASSED; i++)
            if (strncmp(*variable, passed[i], strlen(passed[i])) == 0)
                env[n++] = *variable;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
        return errno;
    const int files[3] = {ends[1], -1, SANDBOX_SANITIZED ? STDERR_FILENO : -1};
    int error = sandbox_spawn((char *[]){name, word, NULL}, env, files, &p->pid);
    close(ends[1]);
    p->channel = (struct channel){.fd = ends[0], .before_wait = limit_check};
    if (error)
        close(ends[0]);
    return error ? error : clock_getcpuclockid(p->pid, &p->cpu_clock);
}

static int start_explain(int rc, int status, struct err_detail *e)
{
    if (rc == 0)
        return err_set(e, ERR_UNAVAILABLE, "libc or utf8proc was upgraded, and maild needs a restart");
    if (rc != ERR_CLOSED)
        return err_set(e, rc == ERR_CANCELED ? rc : ERR_UNAVAILABLE, "%s", err_text(rc));
    if (WIFSIGNALED(status))
        return err_set(e, ERR_UNAVAILABLE, "terminated by signal %d", WTERMSIG(status));
    if (WEXITSTATUS(status) == SANDBOX_NONE)
        return err_set(e, ERR_UNAVAILABLE, "the system does not allow its seccomp filter or resource limits");
    if (WEXITSTATUS(status) == PARSER_EXIT_CHARSETS)
        return err_set(e, ERR_UNAVAILABLE, "cannot load the charset modules of libc (gconv)");
    return err_set(e, ERR_UNAVAILABLE, "exit status %d", WEXITSTATUS(status));
}

int parser_process_start(struct parser_process *p, struct err_detail *e)
{
    struct reader ready = {0};
    uint32_t type;
    int error = spawn(p);
    if (error) {
        parser_process_end(p);
        return err_set(e, ERR_UNAVAILABLE, "%s", strerror(error));
    }
    limit_set(p, START_CPU_MS);
    int rc = channel_receive(&p->channel, sizeof(uint64_t), &type, &ready.in);
    if (rc == 0 && (p->word || read_u64(&ready) == fts_mark()))
        return 0;
    parser_process_end(p);
    return start_explain(rc, p->status, e);
}

/* ---- a job ---- */

/* at <= end <= job->size. The piece may go beyond `end`, which saves requests. */
static int input_read(const struct parser_job *job, uint64_t at, uint64_t end, struct slice *piece_r)
{
    struct slice piece = slice_from(job->front, (size_t)at);
    int rc = piece.n > 0 || at == end ? 0 : job->read(job->arg, at, end - at < PIECE ? end - at : PIECE, &piece);
    *piece_r = slice_first(slice_first(piece, (size_t)(job->size - at)), rc ? 0 : PIECE);
    return rc == 0 && piece.n == 0 && at < end ? ERR_NOTFOUND : rc;
}

static int job_send(struct parser_process *p, const struct parser_job *job, struct slice first)
{
    AUTO_BUF head = {};
    buf_put_u32(&head, job->kind);
    buf_append(&head, job->hash.b, BODY_HASH_SIZE);
    buf_put_u64(&head, job->size);
    buf_put_bytes(&head, job->arguments);
    return channel_send(&p->channel, FRAME_JOB, buf_slice(&head), first);
}

/* Answers requests for input until the result arrives. */
static int job_serve(struct parser_process *p, const struct parser_job *job, struct slice *frame_r, int *read_error_r)
{
    for (;;) {
        uint32_t type;
        struct slice piece;
        int rc = channel_receive(&p->channel, parser_kinds[job->kind].result_max + READ_FRAME_SIZE, &type, frame_r);
        if (rc || type == FRAME_RESULT)
            return rc;
        struct reader range = {.in = *frame_r};
        uint64_t at = read_u64(&range), end = read_u64(&range);
        if (type != FRAME_READ || at >= end || end > job->size || *read_error_r)
            return ERR_PROTOCOL;
        *read_error_r = input_read(job, at, end, &piece);
        rc = channel_send(&p->channel, FRAME_INPUT, piece, slice_make(NULL, 0));
        if (rc)
            return rc;
    }
}

static int result_take(struct parser_process *p, struct parser_job *job, struct slice frame, struct buf *result)
{
    const struct parser_kind_row *kind = &parser_kinds[job->kind];
    struct reader in = {.in = frame};
    job->preempted = read_u8(&in);
    if (in.failed || in.in.n > kind->result_max || (kind->is_valid && !kind->is_valid(job, in.in)))
        return ERR_PROTOCOL;
    struct buf spare = *result; /* swapped, because a result can be large */
    *result = p->channel.in;
    p->channel.in = spare;
    buf_consume(result, buf_len(result) - in.in.n);
    return 0;
}

static enum parser_fault fault_of(int rc, int status)
{
    static const int crashes[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP};
    if (rc != ERR_CLOSED)
        return rc == ERR_TIMEOUT ? FAULT_TIMEOUT : FAULT_REPLY;
    if (WIFEXITED(status) && WEXITSTATUS(status) != 0) /* mem_lacking, or a sanitizer's report */
        return WEXITSTATUS(status) == EX_SOFTWARE ? FAULT_MEMORY : FAULT_CRASH;
    for (size_t i = 0; i < sizeof crashes / sizeof crashes[0]; i++)
        if (WIFSIGNALED(status) && WTERMSIG(status) == crashes[i])
            return FAULT_CRASH;
    return FAULT_KILLED;
}

int parser_process_run(struct parser_process *p, struct parser_job *job, struct buf *result)
{
    struct slice first, frame;
    int read_error = input_read(job, 0, job->size < FIRST_PIECE ? job->size : FIRST_PIECE, &first);
    if (read_error)
        return read_error;
    limit_set(p, job->cpu_ms ? job->cpu_ms : 1000 * (int64_t)(parser_kinds[job->kind].cpu_s + (job->size >> 20)));
    int rc = job_send(p, job, first);
    if (rc == 0)
        rc = job_serve(p, job, &frame, &read_error);
    if (rc == 0 && read_error == 0)
        rc = result_take(p, job, frame, result);
    buf_clear(&p->channel.in);
    if (rc)
        parser_process_end(p);
    if (rc == 0 || read_error)
        return read_error;
    return rc == ERR_CANCELED ? rc : (int)fault_of(rc, p->status);
}
