/* Linked into every program of the tsan preset. libuv closes descriptors with a raw system call, which ThreadSanitizer does not
 * see: it takes the next file with that number for the old one, and reports a race on it. This turns that call into close(). */
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

static long (*original)(long, ...);

__attribute__((constructor)) static void original_find(void)
{
    *(void **)&original = dlsym(RTLD_NEXT, "syscall");
}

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
