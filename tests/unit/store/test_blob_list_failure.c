/* A listing of the body index that LMDB cannot start must not pass for an empty index. */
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_failed_listing_stops_the_node, blob_bench_setup, blob_bench_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
