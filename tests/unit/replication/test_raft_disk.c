/* The guards around raft_uv, against the real one on a disk that fails: this program has an ftruncate and an unlink of
 * its own. Shows too that this libraft still says what the guard listens for. */
#include "base/log.h"
#include "replication/raft/fail_fast.h"
#include "replication/raft/io.h"
#include "replication/raft/leftovers.h"
#include "replication/raft/segments.h"
#include "tests/unit/support_folder.h"

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static atomic_int truncate_fails, unlink_fails, scandir_error, fatal;
static struct raft_guard g;
static struct raft_uv_transport transport;
static struct mark mark;
static uv_loop_t loop;
static const char *data, *dir; /* the log is in dir, the mark beside it */
static bool closed;
static unsigned written, torn;
static int load_rc;

int ftruncate(int fd, off_t size)
{
    if (!atomic_load(&truncate_fails))
        return (int)syscall(SYS_ftruncate, fd, size);
    errno = EIO;
    return -1;
}

int ftruncate64(int fd, off64_t size) /* libuv's */
{
    return ftruncate(fd, size);
}

int unlink(const char *name)
{
    if (!atomic_load(&unlink_fails) || !strstr(name, "/0000"))
        return (int)syscall(SYS_unlinkat, AT_FDCWD, name, 0);
    errno = EIO;
    return -1;
}

int scandir64(const char *path, struct dirent64 ***list, int (*filter)(const struct dirent64 *),
              int (*compare)(const struct dirent64 **, const struct dirent64 **)) /* libuv's */
{
    __typeof__(scandir64) *original;
    *(void **)&original = dlsym(RTLD_NEXT, "scandir64");
    errno = atomic_load(&scandir_error);
    return errno ? -1 : original(path, list, filter, compare);
}

/* Without these, the sanitizers abort instead of refusing a huge allocation. */
const char *__asan_default_options(void)
{
    return "allocator_may_return_null=1";
}

__attribute__((no_sanitize("thread"))) const char *__tsan_default_options(void) /* runs before it is ready */
{
    return "allocator_may_return_null=1";
}

static int on_loaded(void *arg, uint64_t last, uint64_t term, uint64_t bytes)
{
    (void)arg, (void)last, (void)term, (void)bytes;
    return 0;
}

static void on_persisted(void *arg, uint64_t index)
{
    (void)arg, (void)index;
}

static void on_fatal(void *arg, int status, const char *why)
{
    (void)arg, (void)status, (void)why;
    atomic_fetch_add(&fatal, 1);
}

static void on_torn(void *arg)
{
    (void)arg;
    torn++;
}

static void on_tick(struct raft_io *io)
{
    (void)io;
}

static void on_receive(struct raft_io *io, struct raft_message *m)
{
    (void)io, (void)m;
}

static void on_closed(struct raft_io *io)
{
    (void)io;
    closed = true;
}

static void on_written(struct raft_io_append *req, int status)
{
    (void)req;
    assert_int_equal(status, 0);
    written++;
}

static void open_disk(void)
{
    const struct raft_guard_events ev = {
        .loaded = on_loaded, .torn = on_torn, .persisted = on_persisted, .fatal = on_fatal};
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    size_t n;
    raft_term term;
    raft_id vote;
    raft_index start;
    assert_int_equal(mark_open(&mark, path_in(data, "raft.mark"), NULL), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    transport = (struct raft_uv_transport){.version = 1};
    raft_guard_transport(&transport);
    g = (struct raft_guard){0};
    assert_int_equal(raft_segments_prepare(dir, NULL), 0);
    raft_fail_fast();
    assert_int_equal(raft_uv_init(&g.io, &loop, dir, &transport), 0);
    raft_guard_init(&g, &mark, &ev);
    raft_guard_watch(&g);
    assert_int_equal(g.io.init(&g.io, 1, "1"), 0);
    load_rc = g.io.load(&g.io, &term, &vote, &snapshot, &start, &entries, &n);
    if (load_rc == 0) {
        for (size_t i = 0; i < n; i++)
            if (i == 0 || entries[i].batch != entries[i - 1].batch)
                raft_free(entries[i].batch);
        raft_free(entries);
        assert_int_equal(g.io.start(&g.io, 1000, on_tick, on_receive), 0);
    }
}

static void close_disk(void)
{
    closed = false;
    g.io.close(&g.io, on_closed);
    while (!closed)
        uv_run(&loop, UV_RUN_ONCE);
    raft_uv_close(&g.io);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    mark_close(&mark);
}

static int begin(void **state)
{
    (void)state;
    data = folder_make();
    dir = path_in(data, "raft");
    assert_int_equal(mkdir(dir, 0700), 0);
    atomic_store(&truncate_fails, 0);
    atomic_store(&unlink_fails, 0);
    atomic_store(&fatal, 0);
    open_disk();
    return load_rc;
}

static int end(void **state)
{
    (void)state;
    folder_remove(data);
    return 0;
}

static void append_sized(raft_term term, size_t n)
{
    struct raft_io_append req;
    struct raft_entry e = {.term = term, .type = RAFT_COMMAND, .buf = {raft_calloc(1, n), n}};
    unsigned before = written;
    assert_int_equal(g.io.append(&g.io, &req, &e, 1, on_written), 0);
    while (written == before)
        uv_run(&loop, UV_RUN_ONCE);
    raft_free(e.buf.base);
}

static void append(raft_term term)
{
    append_sized(term, 8);
}

/* Until it was fatal, or there was time enough for it. */
static void settle(void)
{
    for (int i = 0; i < 200 && !atomic_load(&fatal); i++) {
        uv_run(&loop, UV_RUN_NOWAIT);
        usleep(1000);
    }
}

/* Space that is only allocated is a hole to those who look for data, until it is written: at the price of a second sync. */
static void segments_are_written_ahead(void **state)
{
    (void)state;
    append(1);
    int fd = open(path_in(dir, "open-1"), O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(lseek(fd, 4 << 20, SEEK_DATA), 4 << 20);
    close(fd);
    close_disk();
}

static void well_cut_log_is_no_matter(void **state)
{
    (void)state;
    append(1);
    append(1);
    assert_int_equal(g.io.truncate(&g.io, 2), 0);
    settle();
    append(2);
    assert_int_equal(atomic_load(&fatal), 0);
    close_disk();
    open_disk();
    assert_int_equal(load_rc, 0);
    close_disk();
}

/* Truncating closes the open segment first. */
static void segment_not_closed_is_fatal(void **state)
{
    (void)state;
    append(1);
    append(1);
    atomic_store(&truncate_fails, 1);
    assert_int_equal(g.io.truncate(&g.io, 2), 0);
    settle();
    assert_true(atomic_load(&fatal) > 0);
    atomic_store(&truncate_fails, 0);
    close_disk();
}

static void log_not_cut_is_fatal(void **state)
{
    (void)state;
    append(1);
    append(1);
    atomic_store(&unlink_fails, 1);
    assert_int_equal(g.io.truncate(&g.io, 1), 0);
    settle();
    assert_int_equal(atomic_load(&fatal), 1);
    atomic_store(&unlink_fails, 0);
    close_disk();
}

/* Whatever segments are open can only be read from now on. */
static void segments_spoil(void)
{
    char link[64], name[256];
    for (int fd = 3; fd < 256; fd++) {
        snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        ssize_t n = readlink(link, name, sizeof name - 1);
        if (n <= 0 || !memmem(name, (size_t)n, "/open-", 6))
            continue;
        name[n] = 0;
        int other = open(name, O_RDONLY | O_CLOEXEC);
        assert_true(other >= 0 &&
                    syscall(SYS_dup3, other, fd, 0) == fd); /* a race on purpose, hidden from ThreadSanitizer */
        close(other);
    }
}

/* In a process of its own: libraft would try again in a second, and crash. */
static void failed_write_is_told(void **state)
{
    int status;
    (void)state;
    pid_t child = fork();
    if (child == 0) {
        struct raft_io_append req;
        struct raft_entry e = {.term = 1, .type = RAFT_COMMAND, .buf = {raft_calloc(1, 8), 8}};
        begin(NULL);
        append(1);
        unsigned before = written;
        segments_spoil();
        if (g.io.append(&g.io, &req, &e, 1, on_written) == 0)
            settle();
        bool told = atomic_load(&fatal) == 1 && written == before;
        end(NULL);
        _exit(told ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void expect_exit_70(pid_t child)
{
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 70);
}

static void failed_allocation_ends_the_process(void **state)
{
    const size_t huge = (size_t)1 << 62;
    (void)state;
    for (int kind = 0; kind < 5; kind++) {
        pid_t child = fork();
        if (child == 0) {
            raft_fail_fast();
            raft_free(kind == 0   ? raft_malloc(huge)
                      : kind == 1 ? raft_calloc(1, huge)
                      : kind == 2 ? raft_calloc(huge, 4)
                      : kind == 3 ? raft_realloc(raft_malloc(8), huge)
                                  : raft_aligned_alloc(4096, huge));
            _exit(0);
        }
        expect_exit_70(child);
    }
}

static void failed_listing_ends_the_process(void **state)
{
    static const int errors[] = {ENOMEM, EMFILE};
    (void)state;
    close_disk();
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        pid_t child = fork();
        if (child == 0) {
            atomic_store(&scandir_error, errors[i]);
            open_disk();
            _exit(0);
        }
        expect_exit_70(child);
    }
}

/* An open segment that was left over holds older entries than the closed ones, and is loaded behind them. */
static void segments_out_of_order_are_refused(void **state)
{
    (void)state;
    append(2);
    append(1); /* nobody writes this: it stands for what is loaded there */
    close_disk();
    open_disk();
    assert_int_equal(load_rc, RAFT_CORRUPT);
    close_disk();
}

/* The open segment as a crash leaves it, and its size as far as it was durable. */
static void segment_cut(const char *from, const char *to, long size)
{
    shell_in(dir, "cp %s %s && truncate -s %ld %s", from, to, size, to);
}

/* Segment: 8 bytes, a batch of one entry: 16 + 16 + its data. Whatever is left of the file behind the first batch, that
 * is loaded, and libraft's loader does not stumble over the end of the file. */
static void short_segment_is_loaded(void **state)
{
    (void)state;
    enum { FIRST = 4000, FIRST_END = 8 + 32 + FIRST };
    static const long sizes[] = {FIRST_END,
                                 FIRST_END + 1,
                                 FIRST_END + 8,
                                 FIRST_END + 15,
                                 FIRST_END + 16,
                                 FIRST_END + 24,
                                 FIRST_END + 32,
                                 FIRST_END + 39,
                                 FIRST_END + 40,
                                 4096,
                                 8192};
    append_sized(1, FIRST);
    append_sized(1, 8);
    segment_cut("open-1", "kept", 1 << 16);
    close_disk();
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        shell_in(dir, "rm -f 0* open-*");
        segment_cut("kept", "open-1", sizes[i]);
        open_disk();
        assert_int_equal(load_rc, 0);
        assert_int_equal(g.persisted, sizes[i] < FIRST_END + 32 ? 1 : 2); /* the second one's data are zeros */
        close_disk();
    }
}

/* The write is the segment's first, so its first block also has the format number. */
static void any_blocks_of_a_write_are_loaded(void **state)
{
    (void)state;
    enum { BLOCKS = 3, ALL = (1 << BLOCKS) - 1 };
    static char text[BLOCKS * 4096 - 1000];
    struct raft_io_append req;
    struct raft_entry e = {.term = 1, .type = RAFT_COMMAND, .buf = {memset(text, 'x', sizeof text), sizeof text}};
    assert_int_equal(g.io.append(&g.io, &req, &e, 1, on_written), 0);
    while (g.persisted == 0)
        uv_run(&loop, UV_RUN_ONCE);
    segment_cut("open-1", "kept", 1 << 16);
    close_disk();
    for (unsigned stored = 0; stored <= ALL; stored++) {
        shell_in(dir, "rm -f 0* open-* && cp kept open-1");
        for (unsigned i = 0; i < BLOCKS; i++)
            if (!(stored >> i & 1))
                shell_in(dir, "dd if=/dev/zero of=open-1 bs=4096 seek=%u count=1 conv=notrunc status=none", i);
        assert_int_equal(raft_segments_written(dir), stored != 0);
        torn = 0;
        open_disk();
        assert_int_equal(load_rc, 0);
        assert_int_equal(g.persisted, stored == ALL);
        assert_int_equal(torn, stored != 0 && stored != ALL);
        close_disk();
    }
}

#define SEGMENT(first, last) "000000000000000" #first "-000000000000000" #last " "

static void only_leftovers_are_removed(void **state)
{
    (void)state;
    static const struct {
        const char *kept, *removed;
        unsigned acknowledged, torn;
    } cases[] = {
        {SEGMENT(1, 2) SEGMENT(3, 6), "", 1, 0},
        {SEGMENT(1, 2) SEGMENT(3, 4), SEGMENT(3, 6) SEGMENT(7, 8), 4, 1},
        {SEGMENT(1, 2) SEGMENT(3, 4), SEGMENT(7, 8), 4, 1},
        {SEGMENT(1, 4) SEGMENT(7, 8), "", 5, 0},
        {SEGMENT(1, 4) SEGMENT(7, 8) "open-1", "", 4, 0},
        {"snapshot-1-5-9", SEGMENT(1, 2) SEGMENT(3, 4), 4, 0},
        {"snapshot-1-5-9", SEGMENT(7, 8), 5, 1},
        {"snapshot-1-5-9.meta " SEGMENT(1, 4), "", 4, 0},
        {"snapshot-1-5-9 open-1 " SEGMENT(1, 4), "", 4, 0},
        {"snapshot-1-5-9 " SEGMENT(1, 2) SEGMENT(3, 5), "", 5, 0},
        {"snapshot-1-5-9 " SEGMENT(1, 2) SEGMENT(6, 7), "", 5, 0},
    };
    close_disk();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct raft_leftovers l = {.dir = dir, .acknowledged = cases[i].acknowledged, .torn = on_torn};
        shell_in(dir, "for f in %s %s; do echo x >$f; done", cases[i].kept, cases[i].removed);
        torn = 0;
        assert_int_equal(raft_leftovers_remove(&l, NULL), 0);
        assert_int_equal(torn, cases[i].torn);
        shell_in(dir, "rm %s && test -z \"$(ls)\"", cases[i].kept);
    }
}

static void interrupted_truncation_is_finished(void **state)
{
    (void)state;
    append(1);
    append(1);
    atomic_store(&unlink_fails, 1);
    assert_int_equal(g.io.truncate(&g.io, 2), 0);
    while (!atomic_load(&fatal))
        settle();
    atomic_store(&unlink_fails, 0);
    close_disk();
    shell_in(dir, "test -e " SEGMENT(1, 1) "-a -e " SEGMENT(1, 2));
    const struct raft_leftovers l = {.dir = dir, .acknowledged = mark.index, .torn = on_torn};
    assert_int_equal(raft_leftovers_remove(&l, NULL), 0);
    open_disk();
    assert_int_equal(load_rc, 0);
    assert_int_equal(g.persisted, 1);
    close_disk();
}

int main(void)
{
    log_set_level(LOG_ERROR + 1);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failed_write_is_told), /* first: ThreadSanitizer cannot fork once libuv has threads */
        cmocka_unit_test_setup_teardown(segments_are_written_ahead, begin, end),
        cmocka_unit_test_setup_teardown(well_cut_log_is_no_matter, begin, end),
        cmocka_unit_test_setup_teardown(segment_not_closed_is_fatal, begin, end),
        cmocka_unit_test_setup_teardown(log_not_cut_is_fatal, begin, end),
        cmocka_unit_test(failed_allocation_ends_the_process),
        cmocka_unit_test_setup_teardown(failed_listing_ends_the_process, begin, end),
        cmocka_unit_test_setup_teardown(short_segment_is_loaded, begin, end),
        cmocka_unit_test_setup_teardown(any_blocks_of_a_write_are_loaded, begin, end),
        cmocka_unit_test_setup_teardown(only_leftovers_are_removed, begin, end),
        cmocka_unit_test_setup_teardown(interrupted_truncation_is_finished, begin, end),
        cmocka_unit_test_setup_teardown(segments_out_of_order_are_refused, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
