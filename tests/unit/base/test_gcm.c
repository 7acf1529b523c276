/* AES-256-GCM. The expected bytes are those of AESGCM in Python's cryptography package. */
#include "base/gcm.h"
#include "base/hash.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PLAIN "more than one block"
enum { NONCE = 258, PLAIN_SIZE = sizeof PLAIN - 1, SEALED_SIZE = PLAIN_SIZE + GCM_TAG_SIZE };

static const uint8_t key[GCM_KEY_SIZE];
static const char golden[] = "e34553a429df211a6987e9e557c188f42f6b1d9d73bc05fb838c75dfeed9e4ccd0b820";

static void the_split_of_the_input_does_not_matter(void **state)
{
    struct gcm g;
    (void)state;
    gcm_init(&g, key, GCM_ENCRYPT);
    for (size_t split = 0; split <= PLAIN_SIZE; split++) {
        uint8_t sealed[SEALED_SIZE];
        char hex[sizeof golden];
        gcm_begin_numbered(&g, NONCE);
        gcm_authenticate(&g, slice_first(SLICE_LITERAL("label"), split));
        gcm_authenticate(&g, slice_from(SLICE_LITERAL("label"), split));
        gcm_encrypt(&g, slice_first(SLICE_LITERAL(PLAIN), split), sealed);
        gcm_encrypt(&g, slice_from(SLICE_LITERAL(PLAIN), split), sealed + split);
        gcm_tag(&g, sealed + PLAIN_SIZE);
        hex_encode(slice_make(sealed, sizeof sealed), hex);
        assert_string_equal(hex, golden);
    }
    gcm_close(&g);
    assert_null(g.context);
}

static bool decrypts(struct gcm *g, uint64_t nonce, const char *label, struct slice sealed)
{
    uint8_t plain[PLAIN_SIZE];
    gcm_begin_numbered(g, nonce);
    gcm_authenticate(g, slice_str(label));
    bool authentic = gcm_decrypt(g, sealed, plain);
    if (authentic)
        assert_memory_equal(plain, PLAIN, sealed.n - GCM_TAG_SIZE);
    return authentic;
}

static void every_change_is_detected(void **state)
{
    uint8_t bytes[SEALED_SIZE];
    struct slice sealed = slice_make(bytes, sizeof bytes);
    struct gcm g;
    (void)state;
    assert_int_equal(hex_decode(slice_str(golden), bytes, sizeof bytes), 0);
    gcm_init(&g, key, GCM_DECRYPT);
    assert_false(decrypts(&g, NONCE + 1, "label", sealed));
    assert_false(decrypts(&g, NONCE, "other", sealed));
    for (size_t i = 0; i < sizeof bytes; i++) {
        assert_false(decrypts(&g, NONCE, "label", slice_first(sealed, i)));
        bytes[i] ^= 1;
        assert_false(decrypts(&g, NONCE, "label", sealed));
        bytes[i] ^= 1;
        assert_true(decrypts(&g, NONCE, "label", sealed));
    }
    gcm_close(&g);
}

static void an_empty_message_has_a_tag(void **state)
{
    uint8_t tag[GCM_TAG_SIZE];
    char hex[2 * GCM_TAG_SIZE + 1];
    struct gcm g;
    (void)state;
    gcm_init(&g, key, GCM_ENCRYPT);
    gcm_begin_numbered(&g, 0);
    gcm_encrypt(&g, (struct slice){0}, tag);
    gcm_tag(&g, tag);
    gcm_close(&g);
    hex_encode(slice_make(tag, sizeof tag), hex);
    assert_string_equal(hex, "530f8afbc74536b9a963b4f1c4cb738b");
    gcm_init(&g, key, GCM_DECRYPT);
    assert_true(decrypts(&g, 0, NULL, slice_make(tag, sizeof tag)));
    assert_false(decrypts(&g, 1, NULL, slice_make(tag, sizeof tag)));
    gcm_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_split_of_the_input_does_not_matter),
        cmocka_unit_test(every_change_is_detected),
        cmocka_unit_test(an_empty_message_has_a_tag),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
