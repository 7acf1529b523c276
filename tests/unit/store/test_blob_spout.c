/* Writes around the page cache, and reads that take only what is in it. */
#include "tests/unit/store/support_blob.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <linux/magic.h>
#include <signal.h>
#include <unistd.h>

enum { PAGE = 4096, MB = 1 << 20, MOST = 4 * MB };

static int file_open(struct blob_bench *t, int flags)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/file", t->dir);
    return open(path, flags | O_CLOEXEC, 0600);
}

/* Where files are nothing but memory, nothing can be outside of it. */
static bool has_disk(int fd)
{
    struct statfs fs;
    assert_int_equal(fstatfs(fd, &fs), 0);
    return fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC;
}

static size_t pages_cached(int fd, size_t from, size_t to)
{
    size_t page = (size_t)getpagesize(), n = 0;
    unsigned char *in = mem_alloc(to / page + 1);
    void *map = mmap(NULL, to, PROT_READ, MAP_SHARED, fd, 0);
    assert_int_equal(mincore(map, to, in), 0);
    for (size_t i = (from + page - 1) / page; i < to / page; i++)
        n += in[i] & 1;
    munmap(map, to);
    mem_free(in);
    return n;
}

static int pour(struct spout *s, int fd, int direct, struct slice all, size_t from, size_t to)
{
    spout_begin(s, fd, direct, from);
    for (size_t at = from, n = 1; at < to; at += n, n = 3 * n + 1)
        spout_add(s, slice_first(slice_from(slice_first(all, to), at), n));
    return spout_end(s);
}

static void file_expect(int fd, struct slice all)
{
    struct stat st;
    uint8_t *is = mem_alloc(all.n);
    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(st.st_size, all.n);
    assert_int_equal(file_read(fd, is, all.n, 0), 0);
    assert_true(slice_eq(slice_make(is, all.n), all));
    mem_free(is);
}

/* What was there is read first, so that its last page is in the cache. */
static void any_place_and_length(void **state)
{
    static const size_t places[] = {0, 8, PAGE - 8, PAGE, PAGE + 8};
    static const size_t lengths[] = {0, 8, PAGE, 2 * PAGE - 8, 17 * PAGE + 8, MB - PAGE, MB - 8, MB, 2 * MB + 8};
    struct bytes *all = bytes_new(MOST);
    struct spout s;
    random_bytes(all->p, MOST);
    spout_init(&s);
    for (int way = 0; way < 2; way++)
        for (size_t i = 0; i < sizeof places / sizeof *places; i++)
            for (size_t k = 0; k < sizeof lengths / sizeof *lengths; k++) {
                size_t from = places[i], to = from + lengths[k];
                int fd = file_open(*state, O_RDWR | O_CREAT | O_TRUNC);
                int direct = way ? file_open(*state, O_WRONLY | O_DIRECT) : -1;
                assert_int_equal(pour(&s, fd, -1, bytes_slice(all), 0, from), 0);
                file_expect(fd, slice_make(all->p, from));
                assert_int_equal(pour(&s, fd, direct, bytes_slice(all), from, to), 0);
                if (direct >= 0 && to > 0 && has_disk(fd))
                    assert_int_equal(pages_cached(fd, from, to), 0);
                file_expect(fd, slice_make(all->p, to));
                close(fd);
                if (direct >= 0)
                    close(direct);
            }
    spout_close(&s);
    bytes_unref(&all);
}

/* Amid each of the three writes. A direct one that is cut short of a block is refused as invalid. */
static void no_room(void **state)
{
    static const rlim_t limits[] = {100, PAGE, 5 * PAGE, 5 * PAGE + 100, MB + PAGE, 2 * MB + 4};
    struct bytes *all = bytes_new(2 * MB + 8);
    struct rlimit was;
    struct spout s;
    memset(all->p, 'x', all->n);
    spout_init(&s);
    signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &was);
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        int fd = file_open(*state, O_RDWR | O_CREAT | O_TRUNC), direct = file_open(*state, O_WRONLY | O_DIRECT);
        setrlimit(RLIMIT_FSIZE, &(struct rlimit){limits[i], was.rlim_max});
        int status = pour(&s, fd, direct, bytes_slice(all), 8, all->n);
        setrlimit(RLIMIT_FSIZE, &was);
        assert_int_equal(status, ERR_NOSPACE);
        close(fd);
        if (direct >= 0)
            close(direct);
    }
    spout_close(&s);
    bytes_unref(&all);
}

static void a_direct_write_that_fails_is_not_made_up_for(void **state)
{
    struct bytes *all = bytes_new(MB);
    struct spout s;
    int fd = file_open(*state, O_RDWR | O_CREAT), direct = file_open(*state, O_RDONLY);
    memset(all->p, 'x', all->n);
    spout_init(&s);
    assert_int_equal(pour(&s, fd, direct, bytes_slice(all), 0, MB), ERR_IO);
    spout_close(&s);
    close(fd);
    close(direct);
    bytes_unref(&all);
}

/* ---- at hand ---- */

static bool at_hand(struct blob_bench *t, unsigned i)
{
    struct body_hash hash = blob_bench_hash(i);
    struct blob_range r = {0};
    if (!blob_range_at_hand(t->log, &hash, 0, BLOB_BLOCK, &r)) {
        assert_null(r.octets);
        return false;
    }
    struct bytes *body = blob_bench_body(i);
    assert_true(slice_eq(bytes_slice(r.octets), slice_first(bytes_slice(body), BLOB_BLOCK)));
    assert_int_equal(r.size, body->n);
    bytes_unref(&body);
    bytes_unref(&r.octets);
    return true;
}

static void what_is_damaged_is_not_at_hand(void **state)
{
    struct blob_bench *t = *state;
    struct segment *s;
    if (syscall(SYS_preadv2, -1, NULL, 0, 0, 0, 0) < 0 && errno == ENOSYS) /* as under qemu-user */
        skip();
    blob_bench_open(t);
    assert_false(at_hand(t, 1));
    assert_int_equal(blob_bench_append(t, 1, 3), 0);
    struct blob_place place = blob_bench_place(t, 1);
    assert_int_equal(segment_hold(&t->log->segments, place.segment, &s), 0);
    if (has_disk(s->fd)) {
        assert_true(at_hand(t, 1) && at_hand(t, 2));
        assert_int_equal(fdatasync(s->fd), 0);
        assert_int_equal(posix_fadvise(s->fd, 0, 0, POSIX_FADV_DONTNEED), 0);
        (void)at_hand(t, 1); /* a quick disk may bring it during the call */
        assert_int_equal(blob_bench_check(t, 1), 0);
        assert_true(at_hand(t, 1));
    }
    segment_release(&t->log->segments, &s);
    blob_bench_flip(t, place.segment, place.offset + RECORD_HEADER_SIZE);
    assert_false(at_hand(t, 1));
    assert_int_equal(blob_bench_check(t, 1), ERR_CORRUPT);
}

#define ON_BENCH(f) cmocka_unit_test_setup_teardown(f, blob_bench_setup, blob_bench_teardown)
int main(void)
{
    log_set_level(LOG_ERROR + 1);
    const struct CMUnitTest tests[] = {
        ON_BENCH(any_place_and_length),
        ON_BENCH(no_room),
        ON_BENCH(a_direct_write_that_fails_is_not_made_up_for),
        ON_BENCH(what_is_damaged_is_not_at_hand),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
