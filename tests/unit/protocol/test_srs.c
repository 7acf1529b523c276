/* Senders of mail that is sent on: they lead back, and nobody else makes one. */
#include "protocol/smtp/srs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <stdio.h>

#define DOMAIN SLICE_LITERAL("example.org")
#define SECRET SLICE_LITERAL("a secret of the test's own")
#define X50 "12345678901234567890123456789012345678901234567890"
static const int64_t day_ms = 24 * 3600 * 1000, now_ms = 20000LL * 24 * 3600 * 1000 + 5;

static void test_there_and_back(void **state)
{
    static const struct {
        const char *sender;
        bool fits;
    } table[] = {{"ann@example.com", true},
                 {"Ann.Lee+news=2@Example.com", true},
                 {"a@b", true},
                 {"0100018c3f0a1b2c-1a2b3c4d-5e6f-7a8b-9c0d-1e2f3a4b5c6d-000000@amazonses.com", true},
                 {X50 X50 "1@example.com", true}, /* 128 bytes */
                 {X50 X50 "12@example.com", false},
                 {"\"a b\"@example.com", false},
                 {"gr\xc3\xbc\xc3\x9f"
                  "e@example.com",
                  false},
                 {"ann", false},
                 {"@example.com", false},
                 {"ann@", false},
                 {"", false}};
    char address[SRS_ADDRESS_MAX], back[SRS_ADDRESS_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        if (srs_write(slice_str(table[i].sender), DOMAIN, SECRET, now_ms, address) != table[i].fits)
            fail_msg("row %zu", i);
        if (!table[i].fits)
            continue;
        assert_true(strchr(address, '@') - address <= SRS_LOCAL_MAX);
        assert_int_equal(srs_read(slice_str(address), DOMAIN, SECRET, now_ms, back), SRS_GOOD);
        assert_string_equal(back, table[i].sender);
        for (char *p = address; *p; p++) /* what some servers do to it */
            *p = (char)(*p >= 'A' && *p <= 'Z' ? *p | 0x20 : *p);
        assert_int_equal(srs_read(slice_str(address), DOMAIN, SECRET, now_ms, back), SRS_GOOD);
        assert_int_equal(strcasecmp(back, table[i].sender), 0);
    }
}

static void test_forged(void **state)
{
    char address[SRS_ADDRESS_MAX], back[SRS_ADDRESS_MAX];
    (void)state;
    assert_true(srs_write(SLICE_LITERAL("ann@example.com"), DOMAIN, SECRET, now_ms, address));
    struct slice made = slice_str(address);
    size_t local = slice_find(made, '@');
    for (size_t i = 5; i < local; i++) { /* any other letter anywhere */
        char was = address[i];
        address[i] = was == 'x' ? 'y' : 'x';
        assert_int_equal(srs_read(made, DOMAIN, SECRET, now_ms, back), SRS_WRONG);
        address[i] = was;
    }
    for (size_t n = 5; n < local; n++) { /* cut off anywhere */
        char cut[SRS_ADDRESS_MAX];
        snprintf(cut, sizeof cut, "%.*s@example.org", (int)n, address);
        assert_int_equal(srs_read(slice_str(cut), DOMAIN, SECRET, now_ms, back), SRS_WRONG);
    }
    assert_int_equal(srs_read(made, DOMAIN, SLICE_LITERAL("another"), now_ms, back), SRS_WRONG);
    assert_int_equal(srs_read(made, SLICE_LITERAL("example.net"), SECRET, now_ms, back), SRS_NONE);
    assert_int_equal(srs_read(SLICE_LITERAL("ann@example.org"), DOMAIN, SECRET, now_ms, back), SRS_NONE);
    assert_int_equal(srs_read(SLICE_LITERAL("SRS0="), DOMAIN, SECRET, now_ms, back), SRS_NONE);
}

static void test_old(void **state)
{
    char address[SRS_ADDRESS_MAX], back[SRS_ADDRESS_MAX];
    (void)state;
    for (int64_t made = now_ms; made < now_ms + 1100 * day_ms; made += 100 * day_ms) { /* over the end of the count */
        assert_true(srs_write(SLICE_LITERAL("ann@example.com"), DOMAIN, SECRET, made, address));
        for (int days = -3; days < 60; days++)
            assert_int_equal(srs_read(slice_str(address), DOMAIN, SECRET, made + days * day_ms, back),
                             days >= -1 && days <= SRS_DAYS ? SRS_GOOD : SRS_WRONG);
    }
}

static void test_original(void **state)
{
    static const char *const wrapped[] = {"SRS0=h4Qa=KX=far.test=a=b@x.test",
                                          "srs0+h+/a=KX=far.test=a=b@x.test",
                                          "SRS1=abcd=x.test==h=KX=far.test=a=b@y.test",
                                          "bo+SRS=h=KX=far.test=a=b@x.test",
                                          "prvs=0123aa11bb=a=b@far.test",
                                          "btv1==123abc==a=b@far.test",
                                          "SRS0=h=KX=x.test=SRS0=h=KX=far.test=prvs=0123aa11bb=a=b@y.test"};
    static const char *const plain[] = {"",
                                        "a=b=c@far.test",
                                        "prvs=x@far.test",
                                        "SRS0=none@x.test",
                                        "SRS0=h=KX=1=key@x.test",
                                        "SRS0=h=KX=far.test=@x.test",
                                        "\"SRS0=h=KX=far.test=a b\"@x.test"};
    char text[SRS_ADDRESS_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof wrapped / sizeof wrapped[0]; i++)
        assert_true(slice_eq(srs_original(slice_str(wrapped[i]), text), SLICE_LITERAL("a=b@far.test")));
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++)
        assert_true(slice_eq(srs_original(slice_str(plain[i]), text), slice_str(plain[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_there_and_back), cmocka_unit_test(test_forged),
                                       cmocka_unit_test(test_old), cmocka_unit_test(test_original)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
