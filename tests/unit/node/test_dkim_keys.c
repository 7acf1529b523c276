/* The keys of a domain as the setting has them. */
#include "node/core/settings/dkim_keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static void lines_are_read(void **state)
{
    (void)state;
    static const char text[] =
        "m1 rsa AAAA sealed:x\nnonsense\nm2 dsa AAAA sealed:x\nm3 ed25519 BBBB sealed:y\nm4 rsa CCCC\n";
    struct dkim_keys k;
    struct buf out = {0};
    dkim_keys_read(slice_str(text), &k);
    assert_int_equal(k.n, 2);
    assert_int_equal(k.key[0].kind, SIGN_RSA);
    assert_int_equal(k.key[1].kind, SIGN_ED25519);
    for (unsigned i = 0; i < k.n; i++)
        dkim_key_write(&k.key[i], &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL("m1 rsa AAAA sealed:x\nm3 ed25519 BBBB sealed:y\n")));
    buf_clear(&out);
    dkim_key_record(&k.key[1], &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LITERAL("v=DKIM1; k=ed25519; p=BBBB")));
    assert_true(dkim_key_shown(&k.key[1], buf_slice(&out)));
    assert_true(dkim_key_shown(&k.key[1], SLICE_LITERAL("k=ed25519; p= BB BB ; t=s")));
    assert_true(dkim_key_shown(&k.key[0], SLICE_LITERAL("p=AAAA")));
    assert_false(dkim_key_shown(&k.key[1], SLICE_LITERAL("p=BBBB"))); /* that means RSA */
    assert_false(dkim_key_shown(&k.key[0], SLICE_LITERAL("h=sha1; p=AAAA")));
    assert_false(dkim_key_shown(&k.key[0], buf_slice(&out)));
    assert_false(dkim_key_shown(&k.key[0], SLICE_LITERAL("v=DKIM1; p=")));
    buf_close(&out);
}

static void selectors_have_dates(void **state)
{
    static const struct {
        const char *selector;
        int64_t ms;
    } table[] = {
        {"m197001020000r", 86400000}, {"m197001020001e2", 86460000}, {"m1970", 0}, {"s1", 0}, {"m197013020000r", 0}};
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        assert_int_equal(dkim_key_made_ms(&(struct dkim_key){.selector = slice_str(table[i].selector)}), table[i].ms);
}

static void a_week_counts(void **state)
{
    static const struct {
        int64_t day;
        unsigned n;
        bool room;
    } table[] = {{4, 8, false}, {7, 8, false}, {8, 8, true}, {100, 8, true}, {4, 6, true}};
    struct buf text = {0};
    struct dkim_keys k;
    (void)state;
    for (int day = 1; day <= 4; day++)
        buf_printf(&text, "m1970010%d0000r rsa A x\nm1970010%d0000e ed25519 B y\n", day, day);
    dkim_keys_read(buf_slice(&text), &k);
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        int64_t now_ms = table[i].day * 86400000;
        k.n = table[i].n;
        assert_int_equal(dkim_keys_have_room(&k, now_ms), table[i].room);
    }
    buf_close(&text);
}

static void settings_have_names(void **state)
{
    (void)state;
    char name[20];
    assert_true(dkim_keys_setting(SLICE_LITERAL("Example.ORG"), name, sizeof name));
    assert_string_equal(name, "dkim.example.org");
    assert_true(dkim_keys_setting(SLICE_LITERAL("ü.org"), name, sizeof name));
    assert_string_equal(name, "dkim.xn--tda.org");
    assert_false(dkim_keys_setting(SLICE_LITERAL("much.too.long.example.org"), name, sizeof name));
    assert_false(dkim_keys_setting(SLICE_LITERAL(""), name, sizeof name));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(lines_are_read), cmocka_unit_test(selectors_have_dates),
                                       cmocka_unit_test(a_week_counts), cmocka_unit_test(settings_have_names)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
