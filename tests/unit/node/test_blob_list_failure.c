/* A listing of the body index that LMDB cannot start must not pass for an empty index. */
#include "node/transfer/backup/repair.h"
#include "replication/core/core.h"
#include "tests/unit/store/support_blob.h"

#include <dlfcn.h>
#include <errno.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_OUT_OF_MEMORY = 70 };

static _Thread_local int open_error;

/* Replaces LMDB's function in this program. */
int mdb_cursor_open(MDB_txn *txn, MDB_dbi dbi, MDB_cursor **cursor)
{
    int (*real)(MDB_txn *, MDB_dbi, MDB_cursor **);
    *(void **)&real = dlsym(RTLD_NEXT, "mdb_cursor_open");
    return open_error ? open_error : real(txn, dbi, cursor);
}

static size_t places_with(struct blob_bench *t, int error)
{
    struct body_hash hash;
    struct blob_place place;
    open_error = error;
    const size_t n = index_places(&t->log->index, NULL, &hash, &place, 1);
    open_error = 0;
    return n;
}

static void a_failed_listing_stops_the_node(void **state)
{
    struct blob_bench *t = *state;
    int status = 0;
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, 1), 0);
    assert_int_equal(index_flush(&t->log->index), 0);
    assert_int_equal(places_with(t, 0), 1);
    assert_false(blob_failed(t->log));

    const pid_t child = fork();
    if (child == 0)
        _exit((int)places_with(t, ENOMEM));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), EXIT_OUT_OF_MEMORY);

    assert_int_equal(places_with(t, MDB_BAD_TXN), 0);
    assert_true(blob_failed(t->log));
}

static void the_log_does_not_open(void **state)
{
    struct blob_bench *t = *state;
    struct err_detail e;
    open_error = MDB_BAD_TXN;
    const int rc = blob_open(t->dir, &t->o, &t->log, &e);
    open_error = 0;
    assert_int_equal(rc, ERR_IO);
    assert_non_null(strstr(e.text, "cannot update the body index"));
}

/* The first call comes from counting the segments, after the listing has begun. */
static bool is_live_then_fail(void *arg, const struct body_hash *hash)
{
    open_error = MDB_BAD_TXN;
    return body_hash_eq(arg, hash);
}

static void a_segment_is_not_removed(void **state)
{
    struct blob_bench *t = *state;
    struct body_hash live = blob_bench_hash(0);
    blob_bench_open(t);
    assert_int_equal(blob_bench_append(t, 0, 400), 0);
    const struct blob_place place = blob_bench_place(t, 0);
    blob_bench_flip(t, place.segment, place.offset + 45); /* only the index now knows this record */
    blob_bench_now += 5000;
    while (blob_collect(t->log, blob_bench_now, is_live_then_fail, &live))
        ;
    open_error = 0;
    assert_true(blob_failed(t->log));
    assert_int_equal(access(blob_bench_segment_path(t, place.segment), F_OK), 0);
}

static void a_repair_reports_the_failure(void **state)
{
    static struct replication replication = {.now_lock = PTHREAD_MUTEX_INITIALIZER, .now.lost = 1};
    struct blob_bench *t = *state;
    struct err_detail e;
    blob_bench_open(t);
    struct services services = {.replication = &replication, .blobs = t->log};
    open_error = MDB_BAD_TXN;
    const int rc = repair_finish(&(struct repair){.services = &services, .e = &e}, 0);
    open_error = 0;
    assert_int_equal(rc, ERR_IO);
    assert_non_null(strstr(e.text, "storage of message bodies"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_failed_listing_stops_the_node, blob_bench_setup, blob_bench_teardown),
        cmocka_unit_test_setup_teardown(the_log_does_not_open, blob_bench_setup, blob_bench_teardown),
        cmocka_unit_test_setup_teardown(a_segment_is_not_removed, blob_bench_setup, blob_bench_teardown),
        cmocka_unit_test_setup_teardown(a_repair_reports_the_failure, blob_bench_setup, blob_bench_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
