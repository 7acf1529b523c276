/* A cursor that LMDB cannot allocate must not read as an empty table. */
#include "store/tables/env.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { EXIT_OUT_OF_MEMORY = 70 };

/* Replaces LMDB's function in this program. */
int mdb_cursor_open(MDB_txn *txn, MDB_dbi dbi, MDB_cursor **cursor)
{
    (void)txn;
    (void)dbi;
    (void)cursor;
    return ENOMEM;
}

static void lack_of_memory_ends_the_process(void **state)
{
    static struct store_env env;
    struct store_view view = {.env = &env};
    int status = 0;
    (void)state;
    const pid_t child = fork();
    if (child == 0) {
        view_cursor_close(view_cursor(&view, TABLE_RUNS));
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), EXIT_OUT_OF_MEMORY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(lack_of_memory_ends_the_process)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
