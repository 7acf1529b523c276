/* A library for LD_PRELOAD that stands in for parser bugs in maild. While the file $CHARSET_CRASH exists, opening the charset
 * KOI8-U raises SIGSEGV, and opening KOI8-T overflows the stack. */
#include <alloca.h>
#include <dlfcn.h>
#include <iconv.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

iconv_t iconv_open(const char *tocode, const char *fromcode)
{
    const char *path = getenv("CHARSET_CRASH");
    bool is_buggy = path && access(path, F_OK) == 0;
    iconv_t (*real)(const char *, const char *);
    *(void **)&real = dlsym(RTLD_NEXT, "iconv_open");
    if (is_buggy && strcasecmp(fromcode, "koi8-u") == 0)
        raise(SIGSEGV);
    while (is_buggy && strcasecmp(fromcode, "koi8-t") == 0)
        *(volatile char *)alloca(1024) = 0;
    return real(tocode, fromcode);
}
