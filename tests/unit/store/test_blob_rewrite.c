/* The rewrite of a blob log's index: its gain, concurrent use, refusals, and a crash, a power cut or an error at each of its syncs
 * and renames. The program has its own versions of those calls. */
#include "store/index_rewrite.h"
#include "store/tables/paging.h"
#include "tests/unit/store/support_blob.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { BODIES = 300, NOTES = 9000 /* of missing bodies: more than two chunks */, FIRST_NOTE = 100000 };

static _Thread_local void (*before_call)(const char *name, int fd);
static _Thread_local bool call_fails;
static struct blob_bench *bench;
static unsigned calls, failing_call;

static bool call_is_refused(const char *name, int fd)
{
    call_fails = false;
    if (before_call)
        before_call(name, fd);
    if (call_fails)
        errno = EIO;
    return call_fails;
}

int fsync(int fd)
{
    return call_is_refused("fsync", fd) ? -1 : (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return call_is_refused("fdatasync", fd) ? -1 : (int)syscall(SYS_fdatasync, fd);
}

int renameat(int from_dir, const char *from, int to_dir, const char *to)
{
    return call_is_refused(to, to_dir) ? -1 : (int)syscall(SYS_renameat2, from_dir, from, to_dir, to, 0);
}

/* Each flush copies most pages, and so leaves free ones. */
static void fill(struct blob_bench *t)
{
    bench = t;
    calls = 0;
    t->o.segment_bytes = 1 << 18;
    blob_bench_open(t);
    blob_recheck_done(t->log);
    assert_int_equal(blob_bench_append(t, 0, BODIES), 0);
    for (unsigned i = 0; i < NOTES; i++) {
        const struct body_hash hash = blob_bench_hash(FIRST_NOTE + i);
        blob_missing_add(t->log, &hash);
        if (i % 500 == 499)
            assert_int_equal(blob_index_flush(t->log), 0);
    }
}

static bool exists(struct blob_bench *t, const char *name)
{
    return access(path_in(t->dir, "%s", name), F_OK) == 0;
}

/* An index that was rebuilt from the segments would lack the notes. */
static void assert_complete(struct blob_bench *t, unsigned bodies)
{
    struct err_detail e = {""};
    struct blob_stats st;
    for (unsigned i = 0; i < bodies; i++)
        assert_int_equal(blob_bench_check(t, i), 0);
    blob_stats(t->log, &st);
    assert_int_equal(st.bodies, bodies);
    assert_int_equal(blob_missing_count(t->log), NOTES);
    assert_int_equal(blob_check(t->log, NULL, &e), 0);
    assert_false(exists(t, "local/new"));
}

static void reopen(struct blob_bench *t)
{
    blob_close(&t->log);
    blob_bench_open(t);
}

static void waste_is_removed_when_quiet(void **state)
{
    struct blob_bench *t = *state;
    struct err_detail e = {""};
    const struct body_hash kept = blob_bench_hash(7);
    int64_t until_ms = 0;
    fill(t);
    assert_int_equal(blob_keep(t->log, &kept, 1 << 30), 0);
    assert_int_equal(blob_index_flush(t->log), 0);
    const uint64_t before = paging_file_bytes(t->log->index.dir);
    atomic_store(&t->log->index.changed_ms, INT64_MAX / 2);
    assert_false(blob_index_rewrite_is_due(t->log));
    atomic_store(&t->log->index.changed_ms, INT64_MIN / 2);
    assert_true(blob_index_rewrite_is_due(t->log));
    assert_int_equal(blob_index_rewrite(t->log, NULL, &e), 0);
    assert_true(paging_file_bytes(t->log->index.dir) < before / 2);
    assert_false(blob_index_rewrite_is_due(t->log));
    assert_complete(t, BODIES);
    assert_int_equal(blob_bench_append(t, BODIES, BODIES + 10), 0);
    reopen(t);
    assert_complete(t, BODIES + 10);
    assert_false(blob_recheck_needed(t->log));
    assert_true(blob_length_until(t->log, &kept, &until_ms) > 0);
    assert_int_equal(until_ms, 1 << 30);
}

static bool append_more(void *arg, uint64_t rows, uint64_t total)
{
    unsigned *bodies = arg;
    (void)rows;
    (void)total;
    assert_int_equal(blob_bench_append(bench, *bodies, *bodies + 20), 0);
    *bodies += 20;
    return true;
}

static atomic_bool is_reading;

static void *read_on(void *arg)
{
    struct body_hash listed[64];
    for (unsigned i = 0; atomic_load(&is_reading); i++) {
        const struct body_hash hash = blob_bench_hash(i % BODIES);
        if (!blob_has(bench->log, &hash) || blob_missing_list(bench->log, NULL, listed, 64) != 64)
            return arg;
    }
    return NULL;
}

static void appends_and_reads_go_on(void **state)
{
    struct blob_bench *t = *state;
    struct err_detail e = {""};
    unsigned bodies = BODIES;
    pthread_t reader;
    void *failure;
    fill(t);
    atomic_store(&is_reading, true);
    assert_int_equal(pthread_create(&reader, NULL, read_on, t), 0);
    for (unsigned round = 0; round < 10; round++)
        assert_int_equal(blob_index_rewrite(t->log, &(struct store_watch){&bodies, append_more}, &e), 0);
    atomic_store(&is_reading, false);
    pthread_join(reader, &failure);
    assert_null(failure);
    assert_true(bodies >= BODIES + 10 * 3 * 20);
    reopen(t);
    assert_complete(t, bodies);
}

static bool cancel(void *arg, uint64_t rows, uint64_t total)
{
    (void)arg;
    return rows < total / 2;
}

static bool disk_fill(void *arg, uint64_t rows, uint64_t total)
{
    (void)rows;
    (void)total;
    ((struct blob_log *)arg)->o.reserve_bytes = (uint64_t)1 << 60;
    return true;
}

static bool flood(void *arg, uint64_t rows, uint64_t total)
{
    (void)rows;
    (void)total;
    for (uint32_t i = 0; i <= INDEX_BACKLOG_MAX / 2; i++) {
        struct body_hash hash = {{0}};
        put_le32(hash.b, i);
        blob_missing_add(arg, &hash);
        blob_missing_drop(arg, &hash);
    }
    return true;
}

static void refusals_keep_the_old_file(void **state)
{
    struct blob_bench *t = *state;
    struct err_detail e = {""};
    fill(t);
    const uint64_t before = paging_file_bytes(t->log->index.dir);
    const int check = index_lock(t->log->index.dir, LOCK_SH);
    assert_int_equal(blob_index_rewrite(t->log, NULL, &e), ERR_BUSY);
    close(check);
    assert_int_equal(blob_index_rewrite(t->log, &(struct store_watch){NULL, cancel}, &e), ERR_CANCELED);
    assert_int_equal(blob_index_rewrite(t->log, &(struct store_watch){t->log, flood}, &e), ERR_BUSY);
    assert_int_equal(blob_index_flush(t->log), 0);
    assert_int_equal(blob_index_rewrite(t->log, &(struct store_watch){t->log, disk_fill}, &e), ERR_NOSPACE);
    assert_int_equal(blob_index_rewrite(t->log, &(struct store_watch){NULL, cancel}, &e), ERR_NOSPACE);
    atomic_store(&t->log->index.changed_ms, INT64_MIN / 2);
    assert_false(blob_index_rewrite_is_due(t->log));
    assert_true(paging_file_bytes(t->log->index.dir) >= before);
    assert_complete(t, BODIES);
}

static bool is_name_synced;

/* Keeps the files as a crash would leave them, and as a power cut that undoes an unsynced rename would. */
static void files_keep(const char *name, int fd)
{
    char command[200];
    static bool is_renamed;
    (void)fd;
    if (calls == 0)
        is_renamed = is_name_synced = false;
    snprintf(command, sizeof command, "cp -r local step%u && cp -r local step%u && cp %s step%u/data.mdb", calls,
             calls + 1, is_name_synced ? "local/data.mdb" : "mark/data.mdb", calls + 1);
    shell_in(bench->dir, "%s", command);
    calls += 2;
    is_name_synced |= is_renamed && strcmp(name, "fsync") == 0;
    is_renamed |= strcmp(name, "data.mdb") == 0;
}

static bool name_is_synced_before_steps(void)
{
    /* Steps wait for this lock, and the garbage collector removes segments after them. */
    if (pthread_mutex_trylock(&bench->log->index.step_lock) != 0)
        return true;
    pthread_mutex_unlock(&bench->log->index.step_lock);
    return is_name_synced;
}

static void step_watch(const char *name, int fd)
{
    assert_true(calls == 0 || name_is_synced_before_steps());
    files_keep(name, fd);
}

static void crash_at_each_step(void **state)
{
    struct blob_bench *t = *state;
    struct err_detail e = {""};
    char command[200];
    fill(t);
    blob_bench_mark(t);
    before_call = step_watch;
    const int rc = blob_index_rewrite(t->log, NULL, &e);
    before_call = NULL;
    assert_int_equal(rc, 0);
    assert_true(is_name_synced);
    assert_true(calls >= 2 * 6); /* three commits, two renames, and their sync */
    assert_int_equal(blob_bench_append(t, BODIES, BODIES + 10), 0);
    for (unsigned i = 0; i < calls; i++) {
        snprintf(command, sizeof command, "rm -r mark && mv step%u mark", i);
        shell_in(t->dir, "%s", command);
        blob_bench_crash(t);
        blob_bench_open(t);
        assert_complete(t, BODIES + 10);
        assert_true(blob_recheck_needed(t->log));
    }
}

static void one_fail(const char *name, int fd)
{
    (void)name;
    (void)fd;
    call_fails = calls++ == failing_call;
}

static void error_at_each_step(void **state)
{
    struct blob_bench *t = *state;
    struct err_detail e = {""};
    unsigned bodies = BODIES, fatal = 0;
    fill(t);
    for (failing_call = 0; failing_call == 0 || failing_call <= calls; failing_call++) {
        calls = 0;
        before_call = one_fail;
        const int rc = blob_index_rewrite(t->log, NULL, &e);
        before_call = NULL;
        assert_true(rc == 0 || rc == ERR_IO);
        if (blob_failed(t->log)) {
            fatal++;
            assert_int_equal(blob_index_flush(t->log), ERR_IO);
            assert_true(exists(t, "local/new"));
        } else {
            assert_int_equal(blob_bench_append(t, bodies, bodies + 1), 0);
            bodies++;
        }
        reopen(t);
        assert_complete(t, bodies);
    }
    assert_int_equal(fatal, 2); /* the second rename, and the sync */
}

/* The key's order stays, so only the row's checksum tells. */
static void damage_stays_visible(void **state)
{
    struct blob_bench *t = *state;
    struct err_detail e = {""};
    const struct body_hash hash = blob_bench_hash(5);
    MDB_txn *txn;
    uint8_t row[32] = {4};
    fill(t);
    assert_int_equal(mdb_txn_begin(t->log->index.env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_put(txn, t->log->index.bodies, &(MDB_val){sizeof hash.b, (void *)(uintptr_t)hash.b},
                             &(MDB_val){sizeof row, row}, 0),
                     0);
    assert_int_equal(mdb_txn_commit(txn), 0);
    assert_int_equal(blob_index_rewrite(t->log, NULL, &e), 0);
    assert_int_equal(blob_check(t->log, NULL, &e), ERR_CORRUPT);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, blob_bench_setup, blob_bench_teardown)
    const struct CMUnitTest tests[] = {
        TEST(waste_is_removed_when_quiet), TEST(appends_and_reads_go_on), TEST(refusals_keep_the_old_file),
        TEST(crash_at_each_step),          TEST(error_at_each_step),      TEST(damage_stays_visible),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
