#include "protocol/smtp/origin.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FIELDS "030000006140620400000063206420"
#define AGE "01e803000000000000"

static void golden_bytes(void **state)
{
    const struct smtp_origin sent = {.kind = SMTP_ORIGIN_USER,
                                     .submitter = "a@b",
                                     .verdict = {VERDICT_PASS, "c d "},
                                     .is_forward = true,
                                     .age_ms = 1000};
    struct smtp_origin got;
    struct buf out = {0};
    (void)state;
    smtp_origin_write(&sent, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL(" XORIGIN=0102" FIELDS AGE)));
    buf_close(&out);
    assert_true(smtp_origin_parse(SLICE_LITERAL("0102" FIELDS AGE), &got));
    assert_int_equal(got.kind, SMTP_ORIGIN_USER);
    assert_int_equal(got.verdict.result, VERDICT_PASS);
    assert_string_equal(got.submitter, "a@b");
    assert_string_equal(got.verdict.signers, "c d ");
    assert_true(got.is_forward && got.age_ms == 1000);
}

static void later_releases(void **state)
{
    struct smtp_origin got;
    (void)state;
    assert_true(smtp_origin_parse(SLICE_LITERAL("0101" FIELDS AGE "ff"), &got) && got.verdict.result == VERDICT_LOCAL);
    assert_true(smtp_origin_parse(SLICE_LITERAL("0177" FIELDS), &got) && got.verdict.result == VERDICT_UNKNOWN);
    assert_true(smtp_origin_parse(SLICE_LITERAL("7701" FIELDS), &got));
    assert_true(got.kind == SMTP_ORIGIN_UNKNOWN && got.verdict.result == VERDICT_UNKNOWN && !got.submitter[0]);
}

static void malformed(void **state)
{
    const struct slice whole = SLICE_LITERAL("0101" FIELDS);
    struct smtp_origin got;
    (void)state;
    for (size_t n = 0; n < whole.n; n++)
        assert_true(!smtp_origin_parse(slice_first(whole, n), &got) && got.verdict.result == VERDICT_UNKNOWN);
    assert_false(smtp_origin_parse(SLICE_LITERAL("0101" FIELDS "zz"), &got));
    assert_false(smtp_origin_parse(SLICE_LITERAL("0101ffffffff"), &got));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(golden_bytes), cmocka_unit_test(later_releases),
                                       cmocka_unit_test(malformed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
