/* A failed LMDB read must not pass for a missing record or an empty table. */
#include "store/tables/env.h"
#include "tests/unit/store/support_state.h"

#include <dlfcn.h>
#include <errno.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_OUT_OF_MEMORY = 70 };

/* What LMDB's functions return in this thread, if not 0. */
static _Thread_local int open_error, move_error, get_error;

int mdb_cursor_open(MDB_txn *txn, MDB_dbi dbi, MDB_cursor **cursor)
{
    int (*real)(MDB_txn *, MDB_dbi, MDB_cursor **);
    *(void **)&real = dlsym(RTLD_NEXT, "mdb_cursor_open");
    return open_error ? open_error : real(txn, dbi, cursor);
}

/* As in LMDB, a transaction that has failed returns MDB_BAD_TXN from then on. */
int mdb_cursor_get(MDB_cursor *cursor, MDB_val *key, MDB_val *data, MDB_cursor_op op)
{
    int (*real)(MDB_cursor *, MDB_val *, MDB_val *, MDB_cursor_op);
    const int error = move_error;
    *(void **)&real = dlsym(RTLD_NEXT, "mdb_cursor_get");
    move_error = error ? MDB_BAD_TXN : 0;
    return error ? error : real(cursor, key, data, op);
}

int mdb_get(MDB_txn *txn, MDB_dbi dbi, MDB_val *key, MDB_val *data)
{
    int (*real)(MDB_txn *, MDB_dbi, MDB_val *, MDB_val *);
    *(void **)&real = dlsym(RTLD_NEXT, "mdb_get");
    return get_error ? get_error : real(txn, dbi, key, data);
}

static void lack_of_memory_ends_the_process(void **state)
{
    static struct store_env env;
    struct store_view view = {.env = &env};
    int status = 0;
    (void)state;
    const pid_t child = fork();
    if (child == 0) {
        open_error = ENOMEM;
        view_cursor_close(view_cursor(&view, TABLE_RUNS));
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), EXIT_OUT_OF_MEMORY);
}

enum read_kind { READ_GET, READ_SEEK, READ_BEFORE };

/* Reads a record that does not exist, with *fault set to error. */
static bool read_reports_damage(enum read_kind kind, struct slice key, int *fault, int error)
{
    struct fx f = {0};
    struct store_view *v;
    struct slice found, value;
    fx_open(&f);
    assert_int_equal(store_view_open(f.s, &v), 0);
    *fault = error;
    struct table_cursor *c = view_cursor(v, TABLE_SIEVE);
    const bool has = kind == READ_GET    ? view_get(v, TABLE_SIEVE, key, &value)
                     : kind == READ_SEEK ? cursor_seek(c, key, &found, &value)
                                         : cursor_before(c, key, &found, &value);
    *fault = 0;
    const bool damaged = atomic_load(&v->env->is_damaged);
    view_cursor_close(c);
    store_view_close(&v);
    fx_discard(&f);
    assert_false(has);
    return damaged;
}

static void other_failures_are_reported_as_damage(void **state)
{
    const int errors[] = {MDB_PAGE_NOTFOUND, MDB_CORRUPTED, MDB_INCOMPATIBLE, MDB_BAD_DBI, EINVAL};
    const struct slice key = SLICE_LITERAL("absent record");
    (void)state;
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        assert_true(read_reports_damage(READ_GET, key, &get_error, errors[i]));
        assert_true(read_reports_damage(READ_SEEK, key, &open_error, errors[i]));
        assert_true(read_reports_damage(READ_SEEK, key, &move_error, errors[i]));
        assert_true(read_reports_damage(READ_BEFORE, key, &move_error, errors[i]));
    }
}

static void absent_and_impossible_keys_are_not_damage(void **state)
{
    (void)state;
    for (enum read_kind kind = READ_GET; kind <= READ_BEFORE; kind++) {
        assert_false(read_reports_damage(kind, SLICE_LITERAL("absent record"), &get_error, 0));
        assert_false(read_reports_damage(kind, KEY_IMPOSSIBLE, &get_error, 0));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lack_of_memory_ends_the_process),
        cmocka_unit_test(other_failures_are_reported_as_damage),
        cmocka_unit_test(absent_and_impossible_keys_are_not_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
