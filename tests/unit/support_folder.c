#include "tests/unit/support_folder.h"

#include "base/mem.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

const char *const build_folder = BUILD_FOLDER, *const source_folder = SOURCE_FOLDER;

/* Waits in a process of its own until this one is gone, and its children: the pipe is closed then. */
static void remove_at_end(const char *root)
{
    static FILE *open_until_then;
    char line[1100];
    snprintf(line, sizeof line, "trap '' HUP INT TERM; cat; rm -rf '%s'", root);
    open_until_then = popen(line, "we");
    assert_non_null(open_until_then);
}

/* One a program, for all of its folders. */
static const char *root_folder(void)
{
    static char root[1000];
    const char *tmp = getenv("TMPDIR");
    if (!root[0]) {
        snprintf(root, sizeof root, "%s/test-XXXXXX", tmp && *tmp ? tmp : build_folder);
        assert_non_null(mkdtemp(root));
        remove_at_end(root);
    }
    return root;
}

const char *path_in(const char *folder, const char *name, ...)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct arena paths;
    char path[1200];
    va_list args;
    int n = snprintf(path, sizeof path, "%s/", folder);
    va_start(args, name);
    n += vsnprintf(path + n, sizeof path - (size_t)n, name, args);
    va_end(args);
    assert_true(n < (int)sizeof path);
    pthread_mutex_lock(&lock);
    const char *kept = arena_str(&paths, slice_str(path));
    pthread_mutex_unlock(&lock);
    return kept;
}

const char *folder_make(void)
{
    static _Atomic unsigned made;
    const char *folder = path_in(root_folder(), "%u", ++made);
    assert_int_equal(mkdir(folder, 0700), 0);
    return folder;
}

static int entry_remove(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

void folder_remove(const char *folder)
{
    assert_int_equal(nftw(folder, entry_remove, 16, FTW_DEPTH | FTW_PHYS), 0);
}

void file_write(const char *path, const char *text)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_int_equal(fwrite(text, 1, strlen(text), f), strlen(text));
    assert_int_equal(fclose(f), 0);
}

void shell_in(const char *folder, const char *line, ...)
{
    char all[4000];
    va_list args;
    int n = snprintf(all, sizeof all, "cd '%s' && ", folder);
    va_start(args, line);
    n += vsnprintf(all + n, sizeof all - (size_t)n, line, args);
    va_end(args);
    assert_true(n < (int)sizeof all);
    if (system(all) != 0)
        fail_msg("%s", all);
}
