/* Reading and replacing small files. This program's own fsync() records what is synced when, and can fail. */
#include "base/file.h"
#include "tests/unit/support_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static const char *folder, *path, *temporary;
static char trace[256];
static mode_t failing; /* the type of file whose sync fails */

static const char *contents_of(const char *file)
{
    static char text[32];
    const ssize_t n = file_read_start(AT_FDCWD, file, text, sizeof text - 1);
    if (n < 0)
        return "(none)";
    text[n] = 0;
    return text;
}

int fsync(int fd)
{
    struct stat st, parent;
    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(stat(folder, &parent), 0);
    const size_t n = strlen(trace);
    if (S_ISDIR(st.st_mode))
        snprintf(trace + n, sizeof trace - n, "%s while %s;", st.st_ino == parent.st_ino ? "directory" : "other",
                 contents_of(path));
    else
        snprintf(trace + n, sizeof trace - n, "%d bytes while %s;", (int)st.st_size, contents_of(path));
    errno = EIO;
    return (st.st_mode & S_IFMT) == failing ? -1 : 0;
}

static int setup(void **state)
{
    (void)state;
    folder = folder_make();
    path = path_in(folder, "file");
    temporary = path_in(folder, "file.new");
    file_write(path, "old");
    trace[0] = 0;
    failing = 0;
    return 0;
}

static void expect(const char *contents, const char *syncs)
{
    assert_string_equal(contents_of(path), contents);
    assert_string_equal(trace, syncs);
    assert_int_equal(access(temporary, F_OK), -1);
}

static void syncs_file_then_renames_then_syncs_directory(void **state)
{
    (void)state;
    assert_int_equal(file_replace(path, slice_str("newer"), FILE_DURABLE), 0);
    expect("newer", "5 bytes while old;directory while newer;");
}

static void syncs_directory_of_target(void **state)
{
    (void)state;
    const int dir = open(folder, O_RDONLY | O_DIRECTORY), other = open(folder_make(), O_RDONLY | O_DIRECTORY);
    assert_int_equal(file_replace_at(other, "part", dir, "file", slice_str("newer"), FILE_DURABLE), 0);
    expect("newer", "5 bytes while old;directory while newer;");
    assert_int_equal(faccessat(other, "part", F_OK, 0), -1);
    close(dir);
    close(other);
}

static void unsynced_syncs_nothing(void **state)
{
    (void)state;
    assert_int_equal(file_replace(path, slice_str(""), FILE_UNSYNCED), 0);
    expect("", "");
}

static void failed_write_keeps_old_file(void **state)
{
    (void)state;
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &limit), 0);
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){2, limit.rlim_max}), 0);
    const int error = file_replace(path, slice_str("newer"), FILE_DURABLE);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
    assert_int_equal(error, EFBIG);
    expect("old", "");
}

static void failed_sync_keeps_old_file(void **state)
{
    (void)state;
    failing = S_IFREG;
    assert_int_equal(file_replace(path, slice_str("newer"), FILE_DURABLE), EIO);
    expect("old", "5 bytes while old;");
}

static void failed_rename_leaves_no_temporary_file(void **state)
{
    (void)state;
    assert_int_equal(unlink(path), 0);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(file_replace(path, slice_str("newer"), FILE_UNSYNCED), EISDIR);
    expect("(none)", "");
}

static void failed_directory_sync_is_reported(void **state)
{
    (void)state;
    failing = S_IFDIR;
    assert_int_equal(file_replace(path, slice_str("newer"), FILE_DURABLE), EIO);
    expect("newer", "5 bytes while old;directory while newer;");
}

static void leftover_is_not_reused(void **state)
{
    (void)state;
    struct stat st;
    const char *other = path_in(folder, "other");
    file_write(other, "untouched");
    assert_int_equal(symlink(other, temporary), 0);
    assert_int_equal(file_replace(path, slice_str("newer"), FILE_UNSYNCED), 0);
    expect("newer", "");
    assert_string_equal(contents_of(other), "untouched");
    assert_int_equal(lstat(path, &st), 0);
    assert_int_equal(st.st_mode, S_IFREG | 0600);
}

static void reads_start_of_file(void **state)
{
    (void)state;
    char text[4] = "";
    assert_int_equal(file_read_start(AT_FDCWD, path, text, 2), 2);
    assert_string_equal(text, "ol");
    assert_int_equal(file_read_start(AT_FDCWD, temporary, text, sizeof text), -1);
    assert_int_equal(errno, ENOENT);
    assert_int_equal(file_read_start(AT_FDCWD, folder, text, sizeof text), -1);
    assert_int_equal(errno, EISDIR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(syncs_file_then_renames_then_syncs_directory, setup),
        cmocka_unit_test_setup(syncs_directory_of_target, setup),
        cmocka_unit_test_setup(unsynced_syncs_nothing, setup),
        cmocka_unit_test_setup(failed_write_keeps_old_file, setup),
        cmocka_unit_test_setup(failed_sync_keeps_old_file, setup),
        cmocka_unit_test_setup(failed_rename_leaves_no_temporary_file, setup),
        cmocka_unit_test_setup(failed_directory_sync_is_reported, setup),
        cmocka_unit_test_setup(leftover_is_not_reused, setup),
        cmocka_unit_test_setup(reads_start_of_file, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
