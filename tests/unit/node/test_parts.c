/* A delivery to very many accounts in parts: each account is in one, with its own place and result. */
#include "node/transport/delivery/parts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { ACCOUNTS = 2500, FIRST = 700 };

static void every_account_once(void **state)
{
    static uint64_t accounts[ACCOUNTS];
    static enum special_use places[ACCOUNTS];
    static int status[ACCOUNTS];
    struct write w = {.accounts = accounts,
                      .places = places,
                      .account_status = status,
                      .account_n = ACCOUNTS,
                      .foreign_n = 1},
                 part;
    unsigned parts = 0, foreign = 0;
    (void)state;
    for (unsigned i = 0; i < ACCOUNTS; i++) {
        accounts[i] = FIRST + i;
        places[i] = i % 2 ? USE_JUNK : USE_NONE;
    }
    for (unsigned at = 0, next; at < ACCOUNTS; at = next, parts++) {
        next = part_of(&w, at, &part);
        assert_true(next > at && part.account_n == next - at && part.account_n <= RECIPIENTS_MAX);
        assert_true(part.accounts == accounts + at && part.places == places + at && part.account_status == status + at);
        foreign += part.foreign_n;
    }
    assert_int_equal(parts, 4);
    assert_int_equal(foreign, 1);
    w.places = NULL;
    part_of(&w, FIRST, &part);
    assert_null(part.places);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_account_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
