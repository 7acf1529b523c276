/* The sender verdict: its stored form, its signers, and which changes of the header it survives. */
#include "protocol/mime/record.h"
#include "protocol/mime/verdict.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

#define HEADER "From: a@shop.example\r\nSubject: Hi\r\nX-Old: 1\r\n"

static void stored_form(void **state)
{
    static const char golden[] = "\013\002a.example ";
    struct buf plain = {0}, summary = {0}, subject = {0};
    (void)state;
    mime_summary_build(SLICE_LITERAL(HEADER "\r\nText\r\n"), &plain);
    buf_append_slice(&summary, buf_slice(&plain));
    assert_int_equal(verdict_of_summary(buf_slice(&summary)).result, VERDICT_UNKNOWN);

    verdict_summary_set(&summary, &(struct sender_verdict){.result = VERDICT_FAIL});
    verdict_summary_set(&summary, &(struct sender_verdict){VERDICT_PASS, "a.example "});
    struct slice s = buf_slice(&summary);
    struct reader root;
    mime_summary_open(buf_slice(&plain), &root);
    size_t at = buf_len(&plain) - root.in.n;
    assert_memory_equal(s.p, "\003", 1);
    assert_memory_equal(s.p + 1, buf_slice(&plain).p + 1, at - 1);
    assert_memory_equal(s.p + at, golden, sizeof golden - 1);
    assert_true(slice_eq(slice_from(s, at + sizeof golden - 1), root.in));
    assert_int_equal(mime_summary_check(s), 0);
    assert_true(mime_summary_field(s, MIME_SUBJECT, &subject) && slice_eq(buf_slice(&subject), SLICE_LITERAL("Hi")));
    struct sender_verdict v = verdict_of_summary(s);
    assert_int_equal(v.result, VERDICT_PASS);
    assert_string_equal(v.signers, "a.example ");
    for (size_t n = 0; n < at + sizeof golden - 1; n++)
        assert_int_equal(verdict_of_summary(slice_first(s, n)).result, VERDICT_UNKNOWN);

    verdict_summary_set(&summary, &(struct sender_verdict){0});
    assert_true(slice_eq(buf_slice(&summary), buf_slice(&plain)));
    buf_close(&plain);
    buf_close(&summary);
    buf_close(&subject);
}

static void signers(void **state)
{
    struct sender_verdict v = {0};
    char name[VERDICT_SIGNERS_MAX];
    (void)state;
    verdict_signer_add(&v, SLICE_LITERAL("A.example"));
    verdict_signer_add(&v, SLICE_LITERAL("a.EXAMPLE"));
    verdict_signer_add(&v, SLICE_LITERAL("x bank.example"));
    verdict_signer_add(&v, SLICE_LITERAL(""));
    assert_string_equal(v.signers, "a.example ");
    assert_false(verdict_is_signer(&v, SLICE_LITERAL("example")));

    size_t room = VERDICT_SIGNERS_MAX - strlen(v.signers) - 1;
    memset(name, 'b', sizeof name);
    verdict_signer_add(&v, slice_make(name, room + 1));
    assert_string_equal(v.signers, "a.example ");
    verdict_signer_add(&v, slice_make(name, room));
    verdict_signer_add(&v, SLICE_LITERAL("c"));
    assert_int_equal(strlen(v.signers), VERDICT_SIGNERS_MAX);
    assert_true(verdict_is_signer(&v, slice_make(name, room)));
}

static void changes(void **state)
{
    static const struct {
        const char *header;
        bool survives_script, survives_filter;
    } table[] = {
        {"X-New: 1\r\n" HEADER, true, true},
        {"From: a@shop.example\r\nSubject: Hi\r\n", true, true},
        {"From: a@shop.example\r\nSubject: Pay\r\n", false, true},
        {HEADER "reply-to: b@thief.example\r\n", false, true},
        {HEADER "Content-Type: text/html\r\n", false, true},
        {"List-Unsubscribe: <https://thief.example>\r\n" HEADER, false, true},
        {HEADER "FROM : b@bank.example\r\n", false, false},
        {"Subject: Hi\r\n", false, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct sender_verdict edited = {VERDICT_PASS, "shop.example "}, filtered = edited, failed = {VERDICT_FAIL, ""};
        verdict_header_edited(&edited, SLICE_LITERAL(HEADER), slice_str(table[i].header));
        verdict_header_edited(&failed, SLICE_LITERAL(HEADER), slice_str(table[i].header));
        verdict_header_filtered(&filtered, SLICE_LITERAL(HEADER), slice_str(table[i].header));
        assert_int_equal(edited.result, table[i].survives_script ? VERDICT_PASS : VERDICT_UNKNOWN);
        assert_string_equal(edited.signers, table[i].survives_script ? "shop.example " : "");
        assert_int_equal(filtered.result, table[i].survives_filter ? VERDICT_PASS : VERDICT_UNKNOWN);
        assert_int_equal(failed.result, VERDICT_FAIL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stored_form),
        cmocka_unit_test(signers),
        cmocka_unit_test(changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
