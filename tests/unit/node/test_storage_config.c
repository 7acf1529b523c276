/* A bucket's description, and the text form of the storage keys. */
#include "node/mailbox/objectstore/storage_config.h"
#include "node/mailbox/objectstore/storage_keys.h"

#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define KEY_HEAD "merlion-key-0a0b0c0d-000102030405060708090a0b0c0d0e0f"
#define KEY_TAIL "101112131415161718191a1b1c1d1e1f-6a1daa6f"
#define KEY KEY_HEAD KEY_TAIL

static void test_endpoints(void **state)
{
    static const struct {
        const char *given, *stored; /* stored NULL: refused */
        bool exposed;
    } cases[] = {
        {"HTTPS://S3.Example.org:443/", "https://s3.example.org", false},
        {" http://s3.example:3900 ", "http://s3.example:3900", true},
        {"http://127.0.0.2:80", "http://127.0.0.2", false},
        {"http://127.0.0.1.example", "http://127.0.0.1.example", true},
        {"http://[::1]:9000", "http://[::1]:9000", false},
        {"http://[2001:db8::1]", "http://[2001:db8::1]", true},
        {"http://s3.localhost", "http://s3.localhost", false},
        {"http://notlocalhost", "http://notlocalhost", true},
        {"s3.example.org", NULL, false},
        {"https://", NULL, false},
        {"https://key:secret@s3.example", NULL, false},
        {"https://s3.example/bucket", NULL, false},
        {"https://s3.example?x", NULL, false},
        {"https://s3.example:0", NULL, false},
        {"https://s3.example:65536", NULL, false},
        {"https://[::1", NULL, false},
        {"https://a\r\nX: y", NULL, false},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct storage_config c = {0};
        assert_int_equal(storage_config_set(&c, "endpoint", slice_str(cases[i].given), NULL),
                         cases[i].stored ? 0 : ERR_INVALID);
        assert_string_equal(c.endpoint, cases[i].stored ? cases[i].stored : "");
        assert_int_equal(storage_config_is_exposed(&c), cases[i].exposed);
    }
}

static void test_nothing_can_leave_its_place_in_a_request(void **state)
{
    static const char *const cases[][2] = {{"region", "a/b"},    {"bucket", ".."},      {"bucket", "a?b"},
                                           {"prefix", "a/../b"}, {"prefix", "a//b"},    {"prefix", "a b"},
                                           {"prefix", "%2e"},    {"access_key", "a,b"}, {"secret_key", "a\nb"}};
    struct storage_config c = {0};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_int_equal(storage_config_set(&c, cases[i][0], slice_str(cases[i][1]), NULL), ERR_INVALID);
}

static void test_the_stored_form(void **state)
{
    const struct slice golden = SLICE_LITERAL("\1\1\11\0\0\0https://h\1\0\0\0r\1\0\0\0b\1\0\0\0p\1\0\0\0k\2\0\0\0CA"
                                              "\6\0\0\0sealed");
    struct storage_config c;
    (void)state;
    assert_int_equal(storage_config_decode(golden, NULL, &c, NULL), 0);
    assert_string_equal(c.endpoint, "https://h");
    assert_true(c.region[0] == 'r' && c.bucket[0] == 'b' && c.prefix[0] == 'p' && c.access_key[0] == 'k');
    assert_true(c.virtual_host && strcmp(c.ca, "CA") == 0 && !c.secret_key[0]);
    assert_true(slice_eq(storage_config_sealed(golden), SLICE_LITERAL("sealed")));
    storage_config_close(&c);
    for (size_t n = 0; n < golden.n; n++)
        assert_int_equal(storage_config_decode(slice_first(golden, n), NULL, &c, NULL), ERR_CORRUPT);
    assert_int_equal(storage_config_decode(SLICE_LITERAL("\2"), NULL, &c, NULL), ERR_VERSION);
}

static void one_key_check(struct slice text)
{
    struct storage_keys k;
    assert_int_equal(storage_keys_parse(text, &k, NULL), 0);
    assert_true(k.n == 1 && k.keys[0].id == 0x0a0b0c0d);
    for (int i = 0; i < COLD_KEY_SIZE; i++)
        assert_int_equal(k.keys[0].key[i], i);
}

static void test_keys_survive_editors_and_mail(void **state)
{
    static const char *const texts[] = {KEY,
                                        "\xef\xbb\xbf" KEY "\r\n",
                                        "Our key:\n\n\t " KEY "  \n\nface\n",
                                        "> " KEY_HEAD "\r\n> " KEY_TAIL,
                                        "{\"text\": \"# keys\\n" KEY "\\n\"}",
                                        KEY "\n" KEY};
    struct buf wide = {0};
    (void)state;
    for (size_t i = 0; i < COUNT(texts); i++)
        one_key_check(slice_str(texts[i]));
    buf_put_u16(&wide, 0xfeff);
    for (const char *c = KEY; *c; c++)
        buf_put_u16(&wide, (uint16_t)toupper(*c));
    one_key_check(buf_slice(&wide));
    buf_close(&wide);
}

static void test_damaged_keys_are_refused(void **state)
{
    struct storage_keys k;
    struct err_detail e;
    char text[] = "\n" KEY;
    (void)state;
    for (size_t n = 0; n < strlen(text); n++)
        assert_int_equal(storage_keys_parse(slice_make(text, n), &k, NULL), ERR_INVALID);
    text[30] ^= 1;
    assert_int_equal(storage_keys_parse(slice_str(text), &k, &e), ERR_INVALID);
    assert_string_equal(e.text, "line 2: the key is incomplete or mistyped");
    assert_int_equal(storage_keys_parse(SLICE_LITERAL(KEY_HEAD "\n" KEY), &k, NULL), ERR_INVALID);
}

static void test_an_export_that_was_cut_is_refused(void **)
{
    struct storage_keys k = {};
    struct buf text = {};
    for (int i = 0; i < 3; i++)
        assert_int_equal(storage_keys_add(&k, nullptr), 0);
    storage_keys_format(&k, &text);
    const size_t size = buf_len(&text), line = sizeof KEY;
    storage_keys_format(&k, &text);
    const struct slice twice = buf_slice(&text);
    for (size_t n = 0; n < size - 1; n++)
        assert_int_equal(storage_keys_parse(slice_first(twice, n), &k, nullptr), ERR_INVALID);
    assert_int_equal(storage_keys_parse(slice_first(twice, size - 1), &k, nullptr), 0);
    assert_int_equal(storage_keys_parse(twice, &k, nullptr), 0);
    assert_int_equal(storage_keys_parse(slice_first(twice, 2 * size - line), &k, nullptr), ERR_INVALID);
    buf_truncate(&text, size - line);
    buf_append_str(&text, "(key-count=1)\n" KEY);
    assert_int_equal(storage_keys_parse(buf_slice(&text), &k, nullptr), ERR_INVALID);
    buf_close(&text);
    one_key_check(SLICE_LITERAL("# Merlion storage keys, oldest first. They decrypt cold mail and backups.\n" KEY));
}

static void test_a_full_set_is_exported_and_merged(void **state)
{
    struct storage_keys all = {0};
    struct storage_keys read;
    struct buf text = {0};
    uint8_t key[COLD_KEY_SIZE];
    uint32_t id = 0;
    (void)state;
    while (storage_keys_add(&all, NULL) == 0)
        continue;
    assert_int_equal(all.n, STORAGE_KEYS_MAX);
    storage_keys_format(&all, &text);
    assert_int_equal(storage_keys_parse(buf_slice(&text), &read, NULL), 0);
    assert_memory_equal(&read, &all, sizeof all);
    buf_close(&text);

    all.n = 1;
    assert_int_equal(storage_keys_append(&read, &all, NULL), 0);
    assert_int_equal(storage_keys_find(&read, &id, key, NULL), 0);
    assert_true(read.n == STORAGE_KEYS_MAX && id == all.keys[0].id && read.keys[0].id == all.keys[1].id);
    all.keys[0].key[0] ^= 1;
    assert_int_equal(storage_keys_append(&read, &all, NULL), ERR_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_endpoints),
        cmocka_unit_test(test_nothing_can_leave_its_place_in_a_request),
        cmocka_unit_test(test_the_stored_form),
        cmocka_unit_test(test_keys_survive_editors_and_mail),
        cmocka_unit_test(test_damaged_keys_are_refused),
        cmocka_unit_test(test_an_export_that_was_cut_is_refused),
        cmocka_unit_test(test_a_full_set_is_exported_and_merged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
