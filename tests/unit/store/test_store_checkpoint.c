/* What a power cut leaves of a state whose commits are not synced: pages as they were at the last checkpoint, or as they were
 * written since, each for itself. */
#include "store/tables/checkpoint.h"

#include "tests/unit/store/support_state.h"
#include "tests/unit/support_dice.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PAGE = 4096, PLACE = 4096, ROUNDS = 12 };

/* In the place of LMDB's. */
static bool sync_fails;
int mdb_env_sync(MDB_env *env, int force)
{
    int fd;
    if (!force)
        return 0;
    return sync_fails ? EIO : mdb_env_get_fd(env, &fd) || fdatasync(fd) ? EIO : 0;
}

struct image {
    uint8_t *p;
    size_t n;
};

static struct image image_read(const char *path)
{
    struct stat st;
    int fd = open(path, O_RDONLY);
    assert_true(fd >= 0 && fstat(fd, &st) == 0);
    struct image i = {mem_alloc((size_t)st.st_size), (size_t)st.st_size};
    assert_int_equal(pread(fd, i.p, i.n, 0), i.n);
    close(fd);
    return i;
}

/* A state, the file of its checkpoints, and what was on disk at the last one. */
struct run {
    struct fx f;
    struct checkpoint *file;
    struct store_view *view;
    struct image disk;
    struct store_position at;
    uint64_t inbox, seed;
    const char *data, *kept;
};

static void checkpoint(struct run *r)
{
    struct store_view *v;
    assert_int_equal(store_view_open(r->f.s, &v), 0);
    assert_int_equal(checkpoint_make(r->file, v), 0);
    store_view_close(&r->view);
    r->view = v;
    store_position(r->f.s, &r->at);
    mem_free(r->disk.p);
    r->disk = image_read(r->data);
}

static void run_begin(struct run *r, uint64_t seed)
{
    struct err_detail e;
    *r = (struct run){.seed = seed};
    fx_open(&r->f);
    r->data = path_in(r->f.dir, "state/data.mdb");
    r->kept = path_in(r->f.dir, "state/checkpoint");
    assert_int_equal(checkpoint_open(path_in(r->f.dir, "state"), &r->file, &e), 0);
    fx_domain(&r->f, "x.example", NULL);
    r->inbox = fx_mailbox(&r->f, fx_user(&r->f, "a@x.example", 0), "INBOX");
    checkpoint(r);
}

static void changes(struct run *r, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        if (dice(&r->seed, 3))
            fx_append(&r->f, r->inbox, (unsigned)dice(&r->seed, 1000), 1 + (unsigned)dice(&r->seed, 9), 0, NULL);
        else
            fx_expunge(&r->f, r->inbox, "1:900", true);
}

/* The process is gone; its files are there. */
static void die(struct run *r)
{
    store_view_close(&r->view);
    checkpoint_close(&r->file);
    store_close(&r->f.s);
}

/* Each page as it was, or as it is. */
static void pages_lose(struct run *r)
{
    int fd = open(r->data, O_WRONLY);
    for (size_t at = 0; at < r->disk.n; at += PAGE)
        if (dice(&r->seed, 2))
            assert_int_equal(pwrite(fd, r->disk.p + at, PAGE, (off_t)at), PAGE);
    close(fd);
}

static void place_damage(const struct run *r, unsigned place)
{
    int fd = open(r->kept, O_RDWR);
    assert_int_equal(pwrite(fd, "?", 1, place * PLACE + 100), 1);
    close(fd);
}

static int check(const struct run *r)
{
    struct err_detail e;
    return store_check_files(r->f.dir, false, NULL, &e);
}

/* With checkpoints, as a node does it. */
static struct store_position opened(struct run *r)
{
    struct store_options o = {.map_size = (size_t)1 << 30};
    struct store_position p;
    struct err_detail e;
    assert_int_equal(store_open(r->f.dir, &o, &r->f.s, &e), 0);
    store_position(r->f.s, &p);
    assert_int_equal(store_durable(r->f.s), p.index);
    return p;
}

static void run_end(struct run *r)
{
    mem_free(r->disk.p);
    fx_close(&r->f);
}

static void test_power_cut(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= ROUNDS; seed++) {
        struct run r;
        run_begin(&r, seed * 7919);
        for (unsigned i = 0; i < 3; i++) {
            changes(&r, 5 + (unsigned)dice(&r.seed, 30));
            checkpoint(&r);
        }
        changes(&r, (unsigned)dice(&r.seed, 60));
        die(&r);
        pages_lose(&r);
        assert_int_equal(check(&r), 0);
        struct store_position p = opened(&r);
        assert_true(p.index == r.at.index && sum128_eq(p.digest, r.at.digest));
        fx_listen(&r.f);
        r.f.index = p.index;
        changes(&r, 20);
        run_end(&r);
    }
}

/* The kernel still has every page, and the state goes back all the same: one restart path for every kind of crash. */
static void test_process_died(void **state)
{
    struct run r;
    struct store_position before;
    (void)state;
    run_begin(&r, 5);
    changes(&r, 20);
    store_position(r.f.s, &before);
    die(&r);
    assert_int_equal(check(&r), 0);
    struct store_position p = opened(&r);
    assert_true(p.index == r.at.index && before.index > r.at.index);
    run_end(&r);
}

/* After a sync that failed the kernel's pages are worth nothing, whole as they look. */
static void test_sync_failed(void **state)
{
    struct run r;
    struct store_view *v;
    (void)state;
    run_begin(&r, 7);
    changes(&r, 3);
    assert_int_equal(store_view_open(r.f.s, &v), 0);
    sync_fails = true;
    assert_int_equal(checkpoint_make(r.file, v), ERR_IO);
    sync_fails = false;
    store_view_close(&v);
    die(&r);
    assert_int_equal(check(&r), 0);
    assert_int_equal(opened(&r).index, r.at.index);
    run_end(&r);
}

/* Of a view that is not the newest the meta page may be gone. */
static void test_view_too_old(void **state)
{
    struct run r;
    (void)state;
    run_begin(&r, 8);
    changes(&r, 1);
    assert_int_equal(checkpoint_make(r.file, r.view), ERR_STALE);
    die(&r);
    opened(&r);
    run_end(&r);
}

/* One damaged place: the other one has a checkpoint that is whole, or is found not to be. Both: what is there is taken if it
 * is whole, as it is here. The next checkpoints write over the damage. */
static void test_file_damaged(void **state)
{
    (void)state;
    for (unsigned places = 1; places <= 3; places++) {
        struct run r;
        run_begin(&r, 8 + places);
        changes(&r, 10);
        checkpoint(&r);
        changes(&r, 10);
        die(&r);
        for (unsigned i = 0; i < 2; i++)
            if (places >> i & 1)
                place_damage(&r, i);
        int rc = check(&r);
        assert_true(rc == 0 || (rc == ERR_CORRUPT && places != 3));
        if (rc)
            assert_int_equal(store_set_aside(r.f.dir, NULL), 0);
        uint64_t index = opened(&r).index;
        assert_true(rc ? index == 0 : places == 3 ? index > r.at.index : index <= r.at.index);
        store_close(&r.f.s);
        assert_int_equal(check(&r), 0);
        assert_int_equal(opened(&r).index, index);
        run_end(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_power_cut),    cmocka_unit_test(test_process_died), cmocka_unit_test(test_sync_failed),
        cmocka_unit_test(test_view_too_old), cmocka_unit_test(test_file_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
