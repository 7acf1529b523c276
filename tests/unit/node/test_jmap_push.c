/* The pure parts of push subscriptions: the check of URLs, and encryption by the example of RFC 8291. Nothing is connected to. */
#include "base/base64.h"
#include "node/frontend/jmap/push.h"
#include "protocol/jmap/webpush.h"

#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void urls(void **state)
{
    (void)state;
    static const struct {
        const char *url;
        bool is_allowed;
    } table[] = {
        {"https://push.example/a?b=@c#d", true},
        {"https://push.example:8443", true},
        {"https://203.0.113.5/", true},
        {"https://[2001:db8::1]:444/", true},
        {"https://a/", true},
        {"http://push.example/", false},
        {"https://", false},
        {"https://:443/", false},
        {"https://user@push.example/", false},
        {"https://push.example\\@10.0.0.1/", false},
        {"https://push.example/a\r\nb", false},
        {"https://LocalHost./", false},
        {"https://a.localhost:1/", false},
        {"https://127.0.0.1/", false},
        {"https://0x7f.1/", false},
        {"https://0.0.0.0/", false},
        {"https://10.1.2.3:443", false},
        {"https://172.16.0.1?a", false},
        {"https://192.168.1.1./", false},
        {"https://169.254.1.1/", false},
        {"https://[::1]/", false},
        {"https://[fe80::1]/", false},
        {"https://[fe80::1%25eth0]/", false},
        {"https://[fd00::1]:443/", false},
        {"https://[::ffff:10.0.0.1]/", false},
    };
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        if ((jmap_push_url_check(slice_str(table[i].url)) == NULL) != table[i].is_allowed)
            fail_msg("%s", table[i].url);
}

#define RECEIVER "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw"
#define AUTH "BTBZMqHH6r4Tts7J_aSIgg"

static void keys(void **state)
{
    (void)state;
    struct webpush_keys k;
    assert_true(webpush_keys_parse(SLICE_LITERAL(RECEIVER "4="), SLICE_LITERAL(AUTH "=="), &k));
    assert_false(webpush_keys_parse(SLICE_LITERAL(RECEIVER "8"), SLICE_LITERAL(AUTH), &k)); /* not on the curve */
    assert_false(webpush_keys_parse(SLICE_LITERAL(RECEIVER "4"), SLICE_LITERAL("BTBZ"), &k));
    assert_false(webpush_keys_parse(SLICE_LITERAL(""), SLICE_LITERAL(AUTH), &k));
}

/* The sender's key of appendix A, as an ECPrivateKey (RFC 5915). */
static EVP_PKEY *sender_key(void)
{
    struct buf der = {0};
    buf_append_slice(&der, SLICE_LITERAL("\x30\x31\x02\x01\x01\x04\x20"));
    assert_int_equal(base64url_decode(SLICE_LITERAL("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"), 32, &der), 0);
    buf_append_slice(&der, SLICE_LITERAL("\xa0\x0a\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07"));
    const uint8_t *at = der.base;
    EVP_PKEY *key = d2i_PrivateKey(EVP_PKEY_EC, NULL, &at, (long)buf_len(&der));
    buf_close(&der);
    return key;
}

static void example_of_the_rfc(void **state)
{
    (void)state;
    static const uint8_t longest[WEBPUSH_PLAIN_MAX + 1];
    struct webpush_keys to;
    struct buf salt = {0}, body = {0}, text = {0};
    EVP_PKEY *own = sender_key();
    assert_true(webpush_keys_parse(SLICE_LITERAL(RECEIVER "4"), SLICE_LITERAL(AUTH), &to));
    assert_int_equal(base64url_decode(SLICE_LITERAL("DGv6ra1nlYgDCS1FRnbzlw"), WEBPUSH_SALT_SIZE, &salt), 0);
    assert_true(
        webpush_encrypt_with(&to, own, salt.base, SLICE_LITERAL("When I grow up, I want to be a watermelon"), &body));
    base64url_encode(buf_slice(&body), &text);
    buf_append_byte(&text, 0);
    assert_string_equal(
        (const char *)text.base,
        "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6Tlz"
        "AC8wEqKK6PBru3jl7A_yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN");
    buf_clear(&body);
    assert_false(webpush_encrypt(&to, slice_make(longest, sizeof longest), &body));
    assert_true(webpush_encrypt(&to, slice_make(longest, WEBPUSH_PLAIN_MAX), &body));
    assert_int_equal(buf_len(&body), 4096);
    EVP_PKEY_free(own);
    buf_close(&salt);
    buf_close(&body);
    buf_close(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(urls), cmocka_unit_test(keys),
                                       cmocka_unit_test(example_of_the_rfc)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
