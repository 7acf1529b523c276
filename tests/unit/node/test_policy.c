#include "node/identity/auth/policy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void passwords(void **state)
{
    static const struct {
        const char *password, *why; /* NULL: taken */
    } cases[] = {
        {"short", "fewer than 12"},         {"elevenchars", "fewer than 12"},
        {"größer äöü", "fewer than 12"}, /* characters, not octets */
        {"password1234", "too common"},     {"P@ssw0rd!!!!", "too common"},
        {"123456789012", "too common"},     {"aaaaaaaaaaaaaaaa", "too common"},
        {"abcdefghijklmnop", "too common"}, {"2026singapore!", "too common"},
        {"ann.tan12345", "user's address"}, {"Example12345", "user's address"},
        {"a long enough password", NULL},   {"correct horse battery", NULL},
        {"uG7aeXoh4Quai9ee", NULL},         {"passwords of ann", NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct err_detail e = {{0}};
        int r = policy_check(slice_str(cases[i].password), SLICE_LITERAL("ann.tan@example.sg"), 12, &e);
        if (!cases[i].why)
            assert_int_equal(r, 0);
        else if (r != ERR_DENIED || !strstr(e.text, cases[i].why))
            fail_msg("%s: %d %s", cases[i].password, r, e.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(passwords)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
