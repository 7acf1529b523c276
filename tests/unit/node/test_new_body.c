/* A milter's replacement body: line ends, pieces and the memory budget. */
#include "node/transport/inbound/checks/new_body.h"

#include "base/buf.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect(const struct new_body *b, struct slice expected)
{
    assert_int_equal(b->size, expected.n);
    for (size_t at = 0; at < expected.n;) {
        struct slice piece = new_body_read(b, at);
        assert_in_range(piece.n, 1, expected.n - at);
        assert_memory_equal(piece.p, expected.p + at, piece.n);
        at += piece.n;
    }
    assert_int_equal(new_body_read(b, b->size).n, 0);
}

static void line_ends(void **state)
{
    const struct slice in = SLICE_LITERAL("a\r\nb\n\nc\r\r\n\0\xe4");
    struct budget *budget = budget_new(NEW_BODY_PIECE);
    (void)state;
    for (size_t cut = 0; cut <= in.n; cut++) {
        struct new_body *b = new_body_new(budget, 1);
        new_body_append(b, slice_first(in, cut));
        new_body_append(b, slice_from(in, cut));
        new_body_end(b);
        expect(b, SLICE_LITERAL("a\r\nb\r\n\r\nc\r\n\r\n?\xe4\r\n"));
        assert_true(b->eight && !b->failed);
        new_body_free(&b);
    }
    budget_free(&budget);
}

static void limited_by_budget(void **state)
{
    struct budget *budget = budget_new((uint64_t)3 * NEW_BODY_PIECE);
    struct new_body *b = new_body_new(budget, 1);
    struct buf text = {0};
    (void)state;
    while (buf_len(&text) <= (size_t)2 * NEW_BODY_PIECE)
        buf_printf(&text, "%zu\r\n", buf_len(&text));
    new_body_append(b, buf_slice(&text));
    new_body_end(b);
    expect(b, buf_slice(&text));
    assert_false(b->failed || b->eight);
    new_body_append(b, buf_slice(&text));
    assert_true(b->failed);
    new_body_free(&b);
    assert_int_equal(budget_used(budget), 0);
    budget_free(&budget);
    buf_close(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(line_ends), cmocka_unit_test(limited_by_budget)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
