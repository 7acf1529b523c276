#include "node/maintenance/suspect.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

static const char name[] = "suspect";
/* SIGABRT is a failed assertion, here or in LMDB, or systemd's watchdog: a corrupt page can also make LMDB loop. */
static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
enum { SIGNALS = sizeof fatal_signals / sizeof fatal_signals[0] };

static int directory = -1;
static struct sigaction previous[SIGNALS]; /* the default, or a sanitizer's */

void suspect_mark(void)
{
    int fd = openat(directory, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    close(fd);
    (void)fsync(directory);
}

static void crashed(int number, siginfo_t *info, void *context)
{
    (void)context;
    suspect_mark();
    for (size_t i = 0; i < SIGNALS; i++)
        if (fatal_signals[i] == number)
            sigaction(number, &previous[i], NULL);
    if (info->si_code <= 0) /* it was sent; a fault recurs by itself on return */
        (void)raise(number);
}

int suspect_watch(const char *data, struct err_detail *e)
{
    const struct sigaction action = {.sa_sigaction = crashed, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    ENSURE(directory < 0);
    directory = open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return err_set(e, ERR_IO, "cannot open %s: %s", data, strerror(errno));
    for (size_t i = 0; i < SIGNALS; i++)
        sigaction(fatal_signals[i], &action, &previous[i]);
    return 0;
}

bool suspect_is_marked(void)
{
    return faccessat(directory, name, F_OK, 0) == 0;
}

void suspect_clear(void)
{
    if (unlinkat(directory, name, 0) == 0)
        (void)fsync(directory);
}
