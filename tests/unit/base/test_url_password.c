#include "base/url_password.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void passwords_are_hidden(void **)
{
    static const char *const rows[][2] = {
        {"imaps://ann:secret@old.example", "imaps://ann:***@old.example"},
        {"no user pop3://ann@example.org:secret@old.example:110/x here",
         "no user pop3://ann@example.org:***@old.example:110/x here"},
        {"https://ann:p@ss/w#r?d:x@h/ for bob@example.org", "https://ann:***@h/ for bob@example.org"},
        {"smtp://ann:two words@h is invalid", "smtp://ann:***@h is invalid"},
        {"smtp://ann:q\"uote@h", "smtp://ann:***@h"},
        {"redis://:secret@h", "redis://:***@h"},
        {"imap://ann:4711@h imap://bob:47.11@h", "imap://ann:***@h imap://bob:***@h"},
        {"imap://ann:portugal@h", "imap://ann:***@h"},
        {"too long: imap://ann:secr", "too long: imap://ann:***"},
        {"imap://ann:47secr is invalid\nask bob@example.org", "imap://ann:*** is invalid\nask bob@example.org"},
        {"{\"error\":\"imap://ann:s\\\"t@h\",\"hint\":\"bob@example.org\"}",
         "{\"error\":\"imap://ann:***@h\",\"hint\":\"bob@example.org\"}"},
        {"https://h:8443/?next=imap://ann:secret@h", "https://h:8443/?next=imap://ann:***@h"},
    };
    struct buf scratch = {};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_string_equal(url_passwords_hide(slice_str(rows[i][0]), &scratch).p, rows[i][1]);
        const struct slice again = url_passwords_hide(slice_str(rows[i][1]), &scratch);
        assert_true(slice_eq(again, slice_str(rows[i][1])));
    }
    buf_close(&scratch);
}

static void other_text_is_unchanged(void **)
{
    static const char *const rows[] = {
        "",
        "://",
        "imap://h:",
        "https://h:8443/users/ann@example.org",
        "ldaps://h:636: connection refused for ann@example.org",
        "ldaps://h: connection refused for ann@example.org",
        "(https://[2001:db8::1]:443), ann@example.org",
        "imaps://ann@example.org@h:993",
        "use imaps://HOST or imaps://HOST:PORT, or http://HOST[:PORT]",
        "https://h/a:b@c",
        "{\"url\":\"https://h\",\"to\":\"ann@example.org\"}",
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        assert_int_equal(url_password_find(slice_str(rows[i])), strlen(rows[i]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(passwords_are_hidden),
                                       cmocka_unit_test(other_text_is_unchanged)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
