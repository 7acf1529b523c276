#include "node/transfer/migration/child.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/json_string.h"
#include "base/mem.h"
#include "base/split.h"
#include "node/core/cluster/sealed.h"
#include "node/core/sandbox/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { FIXED_WORDS_MAX = 28, READ_MAX = 4096, RESULT_MAX = 16 << 20, STALL_MS = 3600 * 1000 };

/* The prefix keeps secret_seal from passing on a value that was sealed for another domain. */
json_t *migration_secret_seal(struct replication *r, const char *secret)
{
    struct buf plain = {0}, sealed = {0};
    buf_printf(&plain, "=%s\n", secret);
    secret_seal(r, MIGRATION_JOB, buf_slice(&plain), &sealed);
    buf_wipe(&plain);
    return json_of_buf(&sealed);
}

/* ---- starting ---- */

/* Beside maild, or in the bin directory beside its sbin. */
static bool mailctl_find(char path[PATH_MAX])
{
    static const char places[][16] = {"/mailctl", "/../bin/mailctl"};
    ssize_t n = readlink("/proc/self/exe", path, PATH_MAX - sizeof places[0]);
    char *slash = n > 0 ? memrchr(path, '/', (size_t)n) : NULL;
    for (size_t i = 0; slash && i < sizeof places / sizeof places[0]; i++) {
        memcpy(slash, places[i], sizeof places[i]);
        if (access(path, X_OK) == 0)
            return true;
    }
    return false;
}

struct words {
    struct arena arena;
    char **at;
    size_t n;
};

static void word_add(struct words *w, const char *start, struct slice rest)
{
    size_t size = strlen(start) + rest.n + 1;
    w->at[w->n] = arena_alloc(&w->arena, size);
    snprintf(w->at[w->n++], size, "%s%.*s", start, (int)rest.n, (const char *)rest.p);
}

static void flag_add(struct words *w, const char *flag, bool is_set)
{
    if (is_set)
        word_add(w, flag, SLICE_LITERAL(""));
}

static void words_build(struct words *w, const char *mailctl, const struct migration_order *o)
{
    const char *first[] = {"maild", SANDBOX_CLIENT_WORD, mailctl, "--socket=fd:3", "--json", "import", "--progress"};
    const json_t *exclude = json_object_get(o->job, "exclude"), *renames = json_object_get(o->job, "rename");
    const json_t *groupware = json_object_get(o->job, "groupware");
    char since[48];
    w->at = arena_alloc(&w->arena, (FIXED_WORDS_MAX + json_array_size(exclude) + json_array_size(renames) +
                                    json_array_size(groupware)) *
                                       sizeof *w->at);
    for (size_t i = 0; i < sizeof first / sizeof first[0]; i++)
        flag_add(w, first[i], true);
    flag_add(w, json_get_text(o->job, "from"), true);
    word_add(w, "--user=", o->source);
    if (json_object_get(o->job, "login"))
        word_add(w, "--login=", slice_str(json_get_text(o->job, "login")));
    if (json_object_get(o->job, "uidl"))
        word_add(w, "--uidl=", json_get_slice(o->job, "uidl"));
    for (size_t i = 0; i < json_array_size(exclude); i++)
        word_add(w, "--exclude=", json_slice_at(exclude, i));
    for (size_t i = 0; i < json_array_size(renames); i++)
        word_add(w, "--rename=", json_slice_at(renames, i));
    for (size_t i = 0; i < json_array_size(groupware); i++)
        word_add(w, "--groupware=", json_slice_at(groupware, i));
    flag_add(w, json_get_bool(o->job, "oauth") ? "--oauth=-" : "--password-stdin", true);
    flag_add(w, "--insecure", json_get_bool(o->job, "insecure"));
    flag_add(w, "--public-only", !json_get_bool(o->job, "by_administrator"));
    flag_add(w, "--check", o->pass == PASS_CHECK);
    flag_add(w, "--compare", o->pass == PASS_COMPARE);
    flag_add(w, "--last", o->pass == PASS_LAST);
    flag_add(w, "--allow-deletions", o->pass == PASS_LAST && json_get_bool(o->user, "allow_deletions"));
    flag_add(w, "--protocol-log=-", json_get_bool(o->user, "logs"));
    if (json_object_get(o->user, "accepted"))
        word_add(w, "--accept=", json_get_slice(o->user, "accepted"));
    if (json_object_get(o->user, "non_mail") && o->pass != PASS_LAST && !json_get_int(o->user, "request"))
        word_add(w, "--non-mail=", migration_job_value(&w->arena, json_object_get(o->user, "non_mail")));
    snprintf(since, sizeof since, "--new-since=%lld", (long long)json_get_int(o->user, "cutover_ms"));
    flag_add(w, since, o->pass == PASS_LATE);
}

static void descriptor_close(int fd)
{
    if (fd >= 0)
        close(fd);
}

/* Standard input and output are files in memory, so neither side waits for the other. */
static int spawn(struct migration_child *c, char **argv, struct slice secret)
{
    int errors[2] = {-1, -1}, pair[2] = {-1, -1};
    int input = memfd_create("credentials", MFD_CLOEXEC);
    c->output = memfd_create("result", MFD_CLOEXEC);
    bool is_ready = input >= 0 && c->output >= 0 && pwrite(input, secret.p, secret.n, 0) == (ssize_t)secret.n &&
                    pipe2(errors, O_CLOEXEC | O_NONBLOCK) == 0 &&
                    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0;
    int error = is_ready ? sandbox_client_spawn(argv, (int[]){input, c->output, errors[1], pair[1]}, &c->pid) : errno;
    c->errors = errors[0];
    descriptor_close(input);
    descriptor_close(errors[1]);
    descriptor_close(pair[1]);
    if (c->pid)
        return pair[0];
    descriptor_close(pair[0]);
    err_set(&c->why, ERR_IO, "cannot start mailctl: %s", strerror(error));
    return -1;
}

static void failure_set(struct migration_child *c)
{
    json_decref(c->result);
    c->result = json_pack("{s:[{s:s, s:o*}]}", "users", "error_code", "other", "error", json_string(c->why.text));
}

int migration_child_start(struct migration_child *c, struct replication *r, const struct migration_order *order)
{
    char mailctl[PATH_MAX];
    struct words words = {0};
    struct buf secret = {0};
    int fd = -1;
    *c = (struct migration_child){.output = -1, .errors = -1, .advanced_ms = clock_steady_ms()};
    if (!mailctl_find(mailctl)) {
        err_set(&c->why, ERR_NOTFOUND, "mailctl is not installed on every node");
    } else if (secret_open(r, MIGRATION_JOB, slice_str(json_get_text(order->job, "secret")), &secret)) {
        err_set(&c->why, ERR_CORRUPT, "cannot decrypt the credentials: give them again with mailctl migration start");
    } else {
        words_build(&words, mailctl, order);
        fd = spawn(c, words.at, slice_from(buf_slice(&secret), 1));
    }
    buf_wipe(&secret);
    arena_close(&words.arena);
    if (fd < 0)
        failure_set(c);
    return fd;
}

/* ---- running ---- */

static void line_take(struct migration_child *c, struct slice text)
{
    json_auto_t *line = json_parse(text, 0);
    if (json_object_get(line, "error"))
        err_set(&c->why, ERR_IO, "%s", json_get_text(line, "error"));
    if (json_object_get(line, "done") && !json_equal(line, c->progress)) {
        json_decref(c->progress);
        c->progress = json_incref(line);
        c->advanced_ms = clock_steady_ms();
    }
}

static void errors_read(struct migration_child *c)
{
    ssize_t n = read(c->errors, buf_reserve(&c->line, READ_MAX), READ_MAX);
    buf_commit(&c->line, n > 0 ? (size_t)n : 0);
    for (size_t end; (end = slice_find(buf_slice(&c->line), '\n')) < buf_len(&c->line); buf_consume(&c->line, end + 1))
        line_take(c, slice_first(buf_slice(&c->line), end));
    if (buf_len(&c->line) > READ_MAX)
        buf_clear(&c->line);
}

/* A protocol log precedes the result, and has no line that begins with a brace. */
static void output_take(struct migration_child *c, struct slice text)
{
    const size_t size = text.n;
    const uint8_t *start = text.p;
    while (text.n && text.p[0] != '{')
        (void)split_next(&text, '\n');
    buf_append(&c->log, start, size - text.n);
    c->result = json_parse(text, 0);
}

static void result_read(struct migration_child *c, int status)
{
    off_t size = lseek(c->output, 0, SEEK_END);
    if (size > 0 && size <= RESULT_MAX) {
        char *text = mem_alloc((size_t)size);
        if (pread(c->output, text, (size_t)size, 0) == size)
            output_take(c, slice_make(text, (size_t)size));
        mem_free(text);
    }
    if (json_array_size(json_object_get(c->result, "users")) == 1)
        return;
    if (WIFEXITED(status) && WEXITSTATUS(status) == SANDBOX_NONE)
        err_set(&c->why, ERR_IO, "a node's system does not allow the importer's sandbox (Landlock and seccomp)");
    else if (!c->why.text[0])
        err_set(&c->why, ERR_IO, "mailctl import ended without a result (%s %d)",
                WIFEXITED(status) ? "exit status" : "signal",
                WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    failure_set(c);
}

void migration_child_poll(struct migration_child *c)
{
    int status = 0;
    if (!c->pid)
        return;
    bool has_ended = waitpid(c->pid, &status, WNOHANG) != 0;
    errors_read(c);
    if (has_ended) {
        c->pid = 0;
        result_read(c, status);
    } else if (clock_steady_ms() - c->advanced_ms > STALL_MS) {
        err_set(&c->why, ERR_TIMEOUT, "the import made no progress for an hour");
        kill(-c->pid, SIGKILL);
    }
}

void migration_child_close(struct migration_child *c)
{
    if (c->pid) {
        kill(-c->pid, SIGKILL);
        while (waitpid(c->pid, NULL, 0) < 0 && errno == EINTR)
            ;
    }
    descriptor_close(c->output);
    descriptor_close(c->errors);
    buf_close(&c->line);
    buf_close(&c->log);
    json_decref(c->progress);
    json_decref(c->result);
}
