#include "base/message_index.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void each_copy_matches_once(void **state)
{
    static const struct message_entry entries[] = {{.email_id = 7, .tag = 1, .modseq = 9, .uid = 1},
                                                   {.email_id = 9, .tag = 1, .modseq = 1, .uid = 2},
                                                   {.email_id = 7, .tag = 2, .modseq = 1, .uid = 3},
                                                   {.email_id = 7, .tag = 1, .modseq = 5, .uid = 5},
                                                   {.email_id = 7, .tag = 1, .modseq = 5, .uid = 4}};
    static const struct {
        uint64_t email_id, tag;
        uint32_t uid; /* 0: no match */
    } takes[] = {{1, 1, 0}, {8, 1, 0}, {10, 1, 0}, {7, 0, 0}, {7, 1, 4}, {7, 1, 5}, {7, 1, 1},
                 {7, 1, 0}, {7, 2, 3}, {7, 2, 0},  {9, 1, 2}, {9, 1, 0}, {8, 1, 0}};
    struct message_index x = {0};

    (void)state;
    message_index_sort(&x);
    assert_null(message_index_take(&x, 7, 1));
    for (size_t i = 0; i < sizeof entries / sizeof entries[0]; i++)
        message_index_add(&x, entries[i]);
    message_index_sort(&x);
    for (size_t i = 0; i < sizeof takes / sizeof takes[0]; i++) {
        const struct message_entry *e = message_index_take(&x, takes[i].email_id, takes[i].tag);
        assert_int_equal(e ? e->uid : 0, takes[i].uid);
    }
    message_index_close(&x);
    assert_null(message_index_take(&x, 7, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_copy_matches_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
