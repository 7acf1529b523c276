/* Sequences of a directory's answers, and which passwords they leave in use. */
#include "node/identity/auth/password_history.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { START = 1800000000 };

/* "a1": password a is accepted with stamp 1. "a-": it is refused. "..": the grace period passes.
 * Appends for each: '.' nothing ends, 'E' earlier logins end, 'X' the login is refused. */
static void play(const char *steps, struct buf *out)
{
    struct password_history h = {0};
    uint32_t now = START;
    for (struct slice rest = slice_str(steps); rest.n; now++) {
        struct slice word = slice_word(&rest);
        struct buf stored = {0};
        uint32_t before = h.generation;
        bool in_use = password_history_in_use(&h, word.p[0]);
        bool admitted = true;
        if (word.p[0] == '.')
            now += PASSWORD_GRACE_S;
        else if (word.p[1] == '-' && in_use)
            password_history_refuse(&h, word.p[0]);
        else if (word.p[1] != '-' && !in_use)
            admitted = password_history_accept(&h, word.p[0], (uint64_t)(word.p[1] - '0'), now);
        buf_append_str(out, !admitted ? "X" : h.generation != before ? "E" : ".");
        password_history_write(&h, &stored);
        h = password_history_read(h.generation, buf_slice(&stored));
        buf_close(&stored);
    }
}

static void test_sequences(void **state)
{
    static const char *const cases[][2] = {
        {"a0 a0 b0 a- b0", "..E.."},             /* a change without stamps */
        {"a0 z- a- a- b0", "..E.."},             /* only the refusal of a password in use ends anything */
        {"a1 a2 b2 a2 b2 a-", "..EX.."},         /* the grace period of Active Directory */
        {"a1 b2 a3 b3", ".EEX"},                 /* changed back */
        {"a0 b0 a0", ".EE"},                     /* the same without stamps */
        {"b2 a2 b2", ".EE"},                     /* the old one is first seen after the new one, which must work */
        {"a0 b0 c0 a0 b0 c0 a0 b0", ".EEE...."}, /* several valid passwords settle */
        {"a1 b2 a2 .. a2 b2 a2", ".EX.E.."},     /* a second password that outlasts the grace period */
        {"a0 b0 c0 d0 e0 f0 g0 h0 i0 j0 j0", ".EEEEEEEEE."},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buf got = {0};
        play(cases[i][0], &got);
        buf_append_byte(&got, 0);
        assert_string_equal((const char *)buf_slice(&got).p, cases[i][1]);
        buf_close(&got);
    }
}

static void test_stored_form(void **state)
{
    static const uint8_t golden[] = {1, 7, [5] = 1, [6] = 2, 3, [10] = 4, [18] = 1};
    const struct password_history h = {.replaced = 7, .returned = true, .n = 1, .all = {{0x302, 4, true}}};
    struct buf stored = {0};
    (void)state;
    password_history_write(&h, &stored);
    assert_true(slice_eq(buf_slice(&stored), slice_make(golden, sizeof golden)));
    for (size_t n = 0; n <= sizeof golden; n++) {
        struct password_history read = password_history_read(5, slice_make(golden, n));
        assert_true(read.generation == 5 && read.n == (n == sizeof golden));
    }
    buf_close(&stored);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sequences), cmocka_unit_test(test_stored_form)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
