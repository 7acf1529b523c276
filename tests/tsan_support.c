/* Linked into every program of the tsan preset, to prevent false reports about libraries that are not instrumented. */
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

/* OpenSSL caches a certificate's key identifier on first use, and publishes it with an atomic flag that ThreadSanitizer does not
 * see. It reports a race when another thread verifies a chain against the same CA certificate. */
const char *tsan_suppressions(void) __asm__("__tsan_default_suppressions");
const char *tsan_suppressions(void)
{
    return "race:^ASN1_STRING_cmp$\n";
}

static long (*original)(long, ...);

__attribute__((constructor)) static void original_find(void)
{
    *(void **)&original = dlsym(RTLD_NEXT, "syscall");
}

/* libuv closes descriptors with a raw system call, which ThreadSanitizer does not see: it takes the next file with that number
 * for the old one, and reports a race on it. This turns that call into close(). */
long syscall(long number, ...)
{
    long a[6];
    va_list arguments;
    va_start(arguments, number);
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(arguments, long);
    va_end(arguments);
    if (number == SYS_close)
        return close((int)a[0]);
    if (!original) /* a library's constructor can come first */
        original_find();
    return original(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
