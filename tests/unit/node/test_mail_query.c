/* The criteria of mail search and mail purge, against summaries. */
#include "node/admin/mail/mail_query.h"
#include "protocol/mime/summary.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>

static void matches_headers(void **state)
{
    (void)state;
    static const char invoice[] = "From: =?utf-8?q?Andr=C3=A9?= <Bob@example.net>\r\nMessage-ID: <1@x>\r\n"
                                  "Subject: =?iso-8859-1?q?R=E9sum=E9?= due\r\n\r\ntext\r\n";
    static const struct {
        const char *message, *from, *subject, *message_id;
        bool matches;
    } cases[] = {
        {invoice, "bob@EXAMPLE.net", NULL, NULL, true},
        {invoice, "ob@example.net", NULL, NULL, false},
        {invoice, "bob@example.ne", NULL, NULL, false},
        {invoice, "@example.net", NULL, NULL, true},
        {invoice, "@ample.net", NULL, NULL, false},
        {invoice, "andre", NULL, NULL, true},
        {invoice, NULL, "RESUME DUE", NULL, true},
        {invoice, NULL, NULL, "1@x", true},
        {invoice, NULL, NULL, "<1@", false},
        {invoice, "bob", "résumé", "<1@x>", true},
        {invoice, "bob", "other", "<1@x>", false},
        {invoice, "eve", "résumé", "<1@x>", false},
        {"From: \"bob@example.net\" <eve@example.com>\r\n\r\n", "bob@example.net", NULL, NULL, false},
        {"From: a@example.com, bob@example.net\r\n\r\n", "bob@example.net", NULL, NULL, true},
        {"From: bob@xn--bcher-kva.example\r\n\r\n", "@bücher.example", NULL, NULL, true},
        {"To: bob@example.net\r\n\r\n", "bob", NULL, NULL, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf summary = {0};
        struct mail_query q = {.from = cases[i].from, .subject = cases[i].subject, .message_id = cases[i].message_id};
        mime_summary_build(slice_str(cases[i].message), &summary);
        assert_int_equal(mail_query_prepare(&q, NULL), 0);
        for (int repeat = 0; repeat < 2; repeat++)
            if (mail_query_matches_summary(&q, buf_slice(&summary)) != cases[i].matches)
                fail_msg("case %zu", i);
        mail_query_close(&q);
        buf_close(&summary);
    }
}

static void refuses_criteria_that_match_everything(void **state)
{
    (void)state;
    static const char *const blank[] = {" ", "\xcc\x81" /* only an accent */};
    for (size_t i = 0; i < sizeof blank / sizeof blank[0]; i++) {
        struct mail_query q = {.subject = blank[i]};
        assert_int_equal(mail_query_prepare(&q, NULL), ERR_INVALID);
        mail_query_close(&q);
    }
    struct mail_query q = {.from = "@"};
    assert_int_equal(mail_query_prepare(&q, NULL), ERR_INVALID);
    mail_query_close(&q);
    assert_false(mail_query_has_criterion(
        &(struct mail_query){.mailbox = "Junk", .since_ms = INT64_MIN, .until_ms = INT64_MAX}));
}

static void writes_a_command_line(void **state)
{
    (void)state;
    struct buf line = {0};
    const struct mail_query q = {
        .subject = "it's $HOME", .text = "a\033'\xe2\x80\x8b", .since_ms = 1551434400000, .until_ms = INT64_MAX};
    mail_query_write(&q, &line);
    buf_append_byte(&line, '\0');
    assert_string_equal(
        buf_slice(&line).p,
        " --subject 'it'\\''s $HOME' --text $'a\\033\\047\\342\\200\\213' --since '2019-03-01 10:00:00 UTC'");
    buf_close(&line);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(matches_headers),
        cmocka_unit_test(refuses_criteria_that_match_everything),
        cmocka_unit_test(writes_a_command_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
