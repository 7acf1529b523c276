/* Which keywords an import keeps when the mailbox has no room for more. */
#include "tests/unit/store/support_state.h"

#include "node/transfer/import/keywords.h"

/* A source mailbox with 70 keywords, and a cluster that allows 64. */
static void known_keywords_are_kept(void **state)
{
    struct fx f;
    char *names[] = {text("k69"), text("$forwarded"), text("k63"), text("k62")};
    (void)state;
    fx_open(&f);
    fx_format(&f, STORE_FORMAT_WIDE - 1);
    fx_domain(&f, "x.org", NULL);
    uint64_t inbox = fx_mailbox(&f, fx_user(&f, "a@x.org", 0), "INBOX");
    assert_int_equal(fx_append(&f, inbox, 1, 1, 0, "$Forwarded"), 0);
    assert_int_equal(fx_keywords(&f, inbox, "1", 63), 0);
    assert_int_equal(fx_append(&f, inbox, 2, 1, 0, "k69"), ERR_TOOBIG);
    assert_int_equal(import_keywords_known(f.s, inbox, names, 4), 2);
    assert_string_equal(names[0], "$forwarded");
    assert_string_equal(names[1], "k62");
    assert_int_equal(fx_append(&f, inbox, 2, 1, 0, names[0]), 0);
    assert_int_equal(import_keywords_known(f.s, 12345, names, 2), 0);
    fx_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(known_keywords_are_kept)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
