#include "node/core/runtime/installed.h"

#include "base/clock.h"
#include "base/escape.h"
#include "base/utf8.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { RUN_MAX_MS = 20000, POLL_US = 10000, OUTPUT_MAX = 400 };

static int spawn(const char *option, const char *config, int output, pid_t *pid_r)
{
    const char *argv[] = {program_invocation_name, option, "--config", config, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    int error = posix_spawnp(pid_r, argv[0], &actions, NULL, (char **)(uintptr_t)argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

static bool succeeds(pid_t pid)
{
    int status = -1;
    for (int64_t end_ms = clock_steady_ms() + RUN_MAX_MS; waitpid(pid, &status, WNOHANG) == 0; usleep(POLL_US))
        if (clock_steady_ms() > end_ms)
            kill(pid, SIGKILL);
    return status == 0;
}

static void output_read(int output, struct err_detail *output_r)
{
    char text[OUTPUT_MAX];
    AUTO_BUF line = {};
    ssize_t n = pread(output, text, sizeof text, 0);
    for (ssize_t i = 0; i < n; i++)
        if (text[i] == '\n')
            text[i] = ' ';
    escape_text(slice_trim(slice_make(text, n > 0 ? (size_t)n : 0)), ESCAPE_LINE, &line);
    struct slice kept = buf_len(&line) ? slice_first(buf_slice(&line), OUTPUT_MAX) : SLICE_LITERAL("no output");
    while (!utf8_valid(kept))
        kept.n--;
    err_set(output_r, 0, "%.*s", (int)kept.n, (const char *)kept.p);
}

int installed_run(const char *option, const char *config, struct err_detail *output_r)
{
    pid_t pid = 0;
    int output = memfd_create("output", MFD_CLOEXEC);
    int error = output < 0 ? errno : spawn(option, config, output, &pid);
    int rc = error == 0 && succeeds(pid) ? 0 : ERR_IO;
    if (error)
        err_set(output_r, rc, "cannot run maild: %s", strerror(error));
    else
        output_read(output, output_r);
    if (output >= 0)
        close(output);
    return rc;
}

void installed_exec(const char *config)
{
    closefrom(STDERR_FILENO + 1);
    execlp(program_invocation_name, program_invocation_name, "--config", config, (char *)NULL);
}
