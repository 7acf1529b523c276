/* A library for LD_PRELOAD that injects faults into parser processes. They get no environment of the test and cannot open files
 * later, so each looks for these files beside the library when it starts:
 *
 *   LIBRARY.broken  the process exits at once
 *   LIBRARY.buggy   opening the charset KOI8-U crashes, and opening KOI8-T never returns */
#include <dlfcn.h>
#include <errno.h>
#include <iconv.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_buggy;

static bool is_set(const char *name)
{
    char path[PATH_MAX];
    const char *preloaded = getenv("LD_PRELOAD"); /* this library is the first */
    if (!preloaded)
        return false;
    snprintf(path, sizeof path, "%.*s.%s", (int)strcspn(preloaded, " "), preloaded, name);
    return strcmp(program_invocation_name, "merlion-parser") == 0 && access(path, F_OK) == 0;
}

__attribute__((constructor)) static void start(void)
{
    if (is_set("broken"))
        _exit(1);
    is_buggy = is_set("buggy");
}

iconv_t iconv_open(const char *tocode, const char *fromcode)
{
    iconv_t (*real)(const char *, const char *);
    *(void **)&real = dlsym(RTLD_NEXT, "iconv_open");
    if (is_buggy && strcasecmp(fromcode, "koi8-u") == 0) {
        signal(SIGSEGV, SIG_DFL); /* a sanitizer's report would fail the scenario */
        raise(SIGSEGV);
    }
    while (is_buggy && strcasecmp(fromcode, "koi8-t") == 0)
        getpid();
    return real(tocode, fromcode);
}
