/* The encryption of a backup's objects: its stored bytes, and what it refuses. */
#include "base/hash.h"
#include "store/backup/cipher.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static uint8_t plain[2 * CIPHER_BLOCK + 5];

static void object_encrypt(struct cipher *c_r, struct buf *stored)
{
    for (size_t i = 0; i < sizeof plain; i++)
        plain[i] = (uint8_t)(i % 251);
    cipher_init(c_r, plain, SLICE_LITERAL("object")); /* the storage key is 0, 1, 2, ... */
    cipher_encrypt(c_r, slice_make(plain, sizeof plain), stored);
}

/* The SHA-256 digest is that of the output of AESGCM in Python's cryptography package. */
static void stored_bytes_do_not_change(void **state)
{
    struct cipher c;
    struct buf stored = {0};
    char digest[2 * BODY_HASH_SIZE + 1];
    (void)state;
    object_encrypt(&c, &stored);
    struct body_hash hash = body_hash_of(buf_slice(&stored));
    hex_encode(slice_make(hash.b, sizeof hash.b), digest);
    assert_string_equal(digest, "91f6d602368b61afb5d7a9a773b85c30cad826cffd60ca01558ead0f79e78a3d");
    buf_close(&stored);
}

static void only_authentic_blocks_are_appended(void **state)
{
    struct cipher c;
    struct buf stored = {0}, out = {0};
    (void)state;
    object_encrypt(&c, &stored);
    struct slice rest = slice_from(buf_slice(&stored), CIPHER_STORED_BLOCK);
    assert_true(cipher_decrypt(&c, 1, rest, &out));
    assert_false(cipher_decrypt(&c, 0, rest, &out));
    assert_false(cipher_decrypt(&c, 1, slice_first(rest, rest.n - 1), &out));
    assert_false(cipher_decrypt(&c, 1, slice_first(rest, CIPHER_STORED_BLOCK + CIPHER_TAG), &out));
    assert_true(slice_eq(buf_slice(&out), slice_make(plain + CIPHER_BLOCK, sizeof plain - CIPHER_BLOCK)));
    buf_close(&stored);
    buf_close(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stored_bytes_do_not_change),
        cmocka_unit_test(only_authentic_blocks_are_appended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
