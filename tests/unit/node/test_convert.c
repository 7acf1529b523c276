/* What a converter of attachments can do, and what not: it may be anybody's by then. */
#include "node/mailbox/search/texts/convert.h"
#include "node/core/sandbox/sandbox.h"

#include "base/clock.h"
#include "tests/unit/node/support_sandbox.h"
#include "tests/unit/support_folder.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static const char script[] =
    "#!/bin/sh\n"
    "case $2 in\n"
    "text) cat ;;\n"
    "type) echo \"$1\" ;;\n"
    "seek) tail -c 4 /dev/stdin; head -c 2 /dev/stdin ;;\n" /* as unzip does */
    "read) cat /etc/hostname \"$0.secret\" 2>/dev/null || echo no ;;\n"
    "list) ls / /proc 2>/dev/null || echo no ;;\n"
    "write) : >\"$0.new\" || echo no ;;\n"
    "shorten) perl -e 'print truncate($ARGV[0], 0) ? \"yes\" : \"no\"' \"$0.secret\" ;;\n"
    "net) perl -e 'print socket(my $s, 2, 1, 0) || socket($s, 1, 1, 0) ? \"yes\" : \"no\"' ;;\n"
    "kill) perl -e 'print kill(0, getppid) ? \"yes\" : \"no\"' ;;\n"
    "memory) perl -e '$x = \"x\" x (1 << 31); print \"yes\"' || echo no ;;\n"
    "leave) perl -e 'use POSIX; print POSIX::setsid() > 0 ? \"yes\" : \"no\"' ;;\n"
    "files) ls /proc/self/fd >/dev/null 2>&1; for f in 3 4 5 6 7 8 9; do eval \"echo x >&$f\" 2>/dev/null && echo yes; "
    "done; echo no ;;\n"
    "perl) exec perl -e \"\\$file = '$0.secret'; $1\" ;;\n"
    "tools) rm -f \"$0.absent\" && mkdir -p /usr && nice sort --parallel=2 | gzip | gzip -d ;;\n"
    "fail) echo half; exit 1 ;;\n"
    "hang) sleep 60 & sleep 60 ;;\n"
    "closed) exec >&-; sleep 60 ;;\n"
    "flood) yes ;;\n"
    "child) sleep 60 >/dev/null & echo no ;;\n"
    "esac\n";

static const char *dir;

static int setup(void **state)
{
    (void)state;
    dir = folder_make();
    file_write(path_in(dir, "convert"), script);
    file_write(path_in(dir, "convert.secret"), "secret");
    shell_in(dir, "chmod 755 convert");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    folder_remove(dir);
    return 0;
}

static int run_typed(const char *type, const char *ending, unsigned wait_ms, struct buf *out)
{
    struct convert c = {
        .program = path_in(dir, "convert"), .in = convert_open(), .end_ms = clock_steady_ms() + wait_ms};
    assert_true(c.in >= 0);
    assert_int_equal(write(c.in, "abcdef", 6), 6);
    int r = convert_run(&c, type, ending, out);
    close(c.in);
    assert_true(waitpid(-1, NULL, WNOHANG) <= 0); /* nobody is left to be waited for */
    return r;
}

static int run(const char *ending, unsigned wait_ms, struct buf *out)
{
    return run_typed("application/x-test", ending, wait_ms, out);
}

/* Returns the call's errno, or 0. The arguments are Perl; $file is a file beside the program, which is $self. */
static int call_try(long number, const char *arguments)
{
    char code[512];
    struct buf out = {0};
    uint64_t error;
    snprintf(code, sizeof code,
             "($self = $file) =~ s/.secret$//; open(SELF, $self); $name = 'user.a'; $zeros = \"\\0\" x 256; "
             "print syscall(%ld, %s) < 0 ? $! + 0 : 0",
             number, arguments);
    assert_int_equal(run_typed(code, "perl", 20000, &out), 0);
    assert_int_equal(slice_u64(buf_slice(&out), 1000, &error), 0);
    buf_close(&out);
    return (int)error;
}

/* What Landlock does not control, or not in every version. -100 is AT_FDCWD. */
static void test_calls(void **state)
{
    sandbox_require();
    static const struct {
        long number;
        const char *arguments;
        int error;
    } rows[] = {
        {SYS_newfstatat, "-100, $file, $zeros, 0", 0},
        {SYS_openat, "-100, $file, 0", EACCES},
        {SYS_openat, "-100, $file, 3", EPERM},
        {SYS_openat, "-100, $file, 01003", EPERM}, /* O_TRUNC */
        {SYS_openat, "-100, $self, 01000", EPERM},
        {SYS_openat2, "-100, $file, $zeros, 24", ENOSYS},
        {SYS_unlinkat, "-100, $file, 0", EACCES},
        {SYS_fchmodat, "-100, $file, 0666", EPERM},
        {452, "-100, $file, 0666, 0", ENOSYS}, /* fchmodat2 */
        {SYS_fchmod, "fileno(SELF), 0777", EPERM},
        {SYS_fchownat, "-100, $file, -1, -1, 0", EPERM},
        {SYS_utimensat, "-100, $file, 0, 0", EPERM},
        {SYS_setxattr, "$file, $name, $name, 1, 0", EPERM},
        {SYS_removexattr, "$file, $name", EPERM},
        {SYS_inotify_init1, "0", EPERM},
        {SYS_ioctl, "0, 0x541b, $zeros", 0},                    /* FIONREAD */
        {SYS_ioctl, "fileno(SELF), 0x40086602, $zeros", EPERM}, /* FS_IOC_SETFLAGS */
        {SYS_fcntl, "1, 3", 0},                                 /* F_GETFL */
        {SYS_fcntl, "1, 8, getppid", EPERM},                    /* F_SETOWN */
        {SYS_fcntl, "fileno(SELF), 1024, 0", EPERM},            /* F_SETLEASE */
        {SYS_tgkill, "getppid, getppid, 0", EPERM},
        {SYS_prlimit64, "0, 0, 0, $zeros", 0},
        {SYS_prlimit64, "getppid, 0, 0, $zeros", EPERM},
        {SYS_socketpair, "1, 1, 0, $zeros", 0},
        {SYS_socketpair, "1, 2, 0, $zeros", EPERM},   /* SOCK_DGRAM */
        {SYS_clone, "0x10000011, 0, 0, 0, 0", EPERM}, /* CLONE_NEWUSER */
    };
    struct stat before, after;
    (void)state;
    assert_int_equal(stat(path_in(dir, "convert.secret"), &before), 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int error = call_try(rows[i].number, rows[i].arguments);
        if (error != rows[i].error)
            fail_msg("call %ld (%s): error %d", rows[i].number, rows[i].arguments, error);
    }
    assert_int_equal(stat(path_in(dir, "convert.secret"), &after), 0);
    assert_memory_equal(&before.st_ctim, &after.st_ctim, sizeof after.st_ctim);
}

static void test_gap(void **state)
{
    sandbox_require();
    (void)state;
    assert_null(sandbox_gap(dir));
    assert_non_null(strstr(sandbox_gap("/usr/share"), "below /usr"));
}

static void test_can(void **state)
{
    sandbox_require();
    static const struct {
        const char *ending, *says;
    } rows[] = {
        {"text", "abcdef"},    {"type", "application/x-test\n"},
        {"seek", "cdefab"},    {"read", "no\n"},
        {"list", "no\n"},      {"write", ""},
        {"net", "no"},         {"kill", "no"},
        {"memory", "no\n"},    {"leave", "no"},
        {"files", "no\n"},     {"child", "no\n"},
        {"other", ""},         {"shorten", "no"},
        {"tools", "abcdef\n"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf out = {0};
        int r = run(rows[i].ending, 20000, &out);
        if (strcmp(rows[i].ending, "write") != 0 && (r || !slice_eq(buf_slice(&out), slice_str(rows[i].says))))
            fail_msg("%s: %d, %.*s", rows[i].ending, r, (int)buf_len(&out), (const char *)buf_slice(&out).p);
        buf_close(&out);
    }
    assert_int_equal(access(path_in(dir, "convert.new"), F_OK), -1);
}

/* Nothing of what it wrote is kept. */
static void test_stopped(void **state)
{
    sandbox_require();
    static const char *const endings[] = {"fail", "hang", "closed", "flood"};
    (void)state;
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        struct buf out = {0};
        buf_append_str(&out, "before");
        assert_int_equal(run(endings[i], strcmp(endings[i], "flood") == 0 ? 20000 : 200, &out), ERR_INVALID);
        assert_true(slice_eq(buf_slice(&out), slice_str("before")));
        buf_close(&out);
    }
}

static bool is_stopped(void *arg)
{
    (void)arg;
    return true;
}

/* The node does not wait for it when it ends. */
static void test_canceled(void **state)
{
    sandbox_require();
    struct buf out = {0};
    struct convert c = {
        .program = path_in(dir, "convert"), .in = convert_open(), .end_ms = INT64_MAX, .stopped = is_stopped};
    (void)state;
    assert_int_equal(convert_run(&c, "a/b", "hang", &out), ERR_CANCELED);
    close(c.in);
    buf_close(&out);
}

int main(int argc, char **argv)
{
    if (argc > 2 && strcmp(argv[1], SANDBOX_WORD) == 0)
        return sandbox_run(argv + 2);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_can),     cmocka_unit_test(test_calls),    cmocka_unit_test(test_gap),
        cmocka_unit_test(test_stopped), cmocka_unit_test(test_canceled),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
