/* Which work the guard against endless loops aborts. The test raises the ticks itself; the scenario "crashes" uses the timer. */
#include "base/spin_guard.h"

#include "base/crash.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { SURVIVES = 0, ABORTS = 42, NEVER_MS = 3600 * 1000 };

static void aborted(int number)
{
    _exit(spin_guard_has_fired() ? ABORTS : number);
}

static void spin(void)
{
}

static void message_next(void)
{
    crash_context.message.content++;
}

static void message_toggle(void)
{
    crash_context.message.content ^= 1;
}

static int outcome(const struct crash_context *context, void (*work)(void))
{
    int status;
    pid_t child = fork();
    if (child == 0) {
        sigaction(SIGABRT, &(struct sigaction){.sa_handler = aborted}, NULL);
        spin_guard_enable(NEVER_MS);
        spin_guard_exempt(); /* it ends with its step */
        spin_guard_step();
        crash_context_set(context);
        for (int i = 0; i < 3 * SPIN_GUARD_TICKS; i++) {
            work();
            (void)raise(SIGVTALRM);
        }
        _exit(SURVIVES);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void verdicts(void **state)
{
    static const struct {
        const char *what;
        struct crash_context context;
        void (*work)(void);
        int outcome;
    } rows[] = {
        {"a request", {.request.protocol = "imap"}, spin, ABORTS},
        {"an import", {.request.fingerprint = 1}, spin, ABORTS},
        {"a script", {.script = 1}, spin, ABORTS},
        {"a message", {.message.hash.b = {1}}, spin, ABORTS},
        {"one message again and again", {.request.protocol = "imap"}, message_toggle, ABORTS},
        {"an operation on one message", {.request.protocol = "admin", .message.content = 1}, spin, ABORTS},
        {"a long operation", {.request.protocol = "admin"}, spin, SURVIVES},
        {"work for a peer", {.peer = 1}, spin, SURVIVES},
        {"many steps", {.request.protocol = "imap"}, spin_guard_step, SURVIVES},
        {"many messages", {.request.protocol = "imap"}, message_next, SURVIVES},
        {"exempt work", {.request.protocol = "imap"}, spin_guard_exempt, SURVIVES},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (outcome(&rows[i].context, rows[i].work) != rows[i].outcome)
            fail_msg("wrong verdict on %s", rows[i].what);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(verdicts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
