/* A library for LD_PRELOAD that stands in for parser bugs in maild. While the file $CHARSET_CRASH exists, opening the charset
 * KOI8-U raises SIGSEGV, opening KOI8-T overflows the stack, and opening KOI8-RU never ends. Opening MAC-CYRILLIC always raises
 * SIGSEGV in the parser process, which does not get that variable. */
#include <alloca.h>
#include <dlfcn.h>
#include <iconv.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

static _Thread_local timer_t *cpu_timer;

int timer_create(clockid_t clock, struct sigevent *event, timer_t *timer)
{
    int (*real)(clockid_t, struct sigevent *, timer_t *);
    *(void **)&real = dlsym(RTLD_NEXT, "timer_create");
    if (clock == CLOCK_THREAD_CPUTIME_ID)
        cpu_timer = timer;
    return real(clock, event, timer);
}

/* Speeds up the thread's timer (base/spin_guard.c), if that runs. ThreadSanitizer delivers signals only in calls of libc. */
static void spin(void)
{
    struct itimerspec set;
    const struct timespec every = {.tv_nsec = 5000000};
    if (cpu_timer && timer_gettime(*cpu_timer, &set) == 0 && set.it_interval.tv_sec > 0)
        timer_settime(*cpu_timer, 0, &(struct itimerspec){every, every}, NULL);
    for (;;)
        (void)time(NULL);
}

/* maild does not call iconv, but charset_open compares each name with "CP949". */
int strcasecmp(const char *name, const char *other)
{
    const char *path = strcmp(other, "CP949") == 0 ? getenv("CHARSET_CRASH") : NULL;
    bool is_buggy = path && access(path, F_OK) == 0;
    if (is_buggy && strncasecmp(name, "koi8-u", sizeof "koi8-u") == 0)
        raise(SIGSEGV);
    while (is_buggy && strncasecmp(name, "koi8-t", sizeof "koi8-t") == 0)
        *(volatile char *)alloca(1024) = 0;
    if (is_buggy && strncasecmp(name, "koi8-ru", sizeof "koi8-ru") == 0)
        spin();
    return strncasecmp(name, other, strlen(other) + 1);
}

iconv_t iconv_open(const char *tocode, const char *fromcode)
{
    iconv_t (*real)(const char *, const char *);
    *(void **)&real = dlsym(RTLD_NEXT, "iconv_open");
    if (strcasecmp(fromcode, "mac-cyrillic") == 0)
        raise(SIGSEGV);
    return real(tocode, fromcode);
}
