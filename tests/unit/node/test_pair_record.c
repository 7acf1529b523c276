/* The stored form of a pairing, and the addresses that a peer may announce. */
#include "node/pairing/record.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void golden_bytes(void **state)
{
    const struct slice golden =
        SLICE_LITERAL("\1\2\1\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4\0\0\0west\3\0\0\0w:1\3\0\0\0e:2\1\0\0\0S");
    struct pair_record record;
    struct buf out = {0};
    (void)state;
    for (size_t n = 0; n < golden.n; n++)
        assert_false(pair_record_decode(slice_first(golden, n), &record));
    assert_true(pair_record_decode(golden, &record));
    assert_int_equal(record.peer.cluster, 0x102);
    assert_int_equal(record.expires_ms, 3);
    assert_string_equal(record.peer.name, "west");
    assert_true(slice_eq(record.addresses, SLICE_LITERAL("w:1")) && slice_eq(record.advertised, SLICE_LITERAL("e:2")));
    pair_record_encode(&record, &out);
    assert_true(slice_eq(buf_slice(&out), golden));
    buf_close(&out);
}

static void addresses(void **state)
{
    static const char *const invalid[] = {"",         "host",  ":1",     "host:0", "host:65536",
                                          "a:1,,b:2", "a b:1", "unix:1", "a/b:1",  "a:1\n"};
    struct buf list = {0};
    (void)state;
    assert_true(pair_addresses_valid(SLICE_LITERAL("mail-1.example.org:7450,[2001:db8::1]:7450,192.0.2.1:1")));
    assert_false(pair_addresses_valid(SLICE_LITERAL("a:1\0b")));
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++)
        assert_false(pair_addresses_valid(slice_str(invalid[i])));
    for (unsigned n = 1; n <= PAIR_ADDRESSES_MAX + 1; n++) {
        buf_printf(&list, "%sa:%u", n > 1 ? "," : "", n);
        assert_int_equal(pair_addresses_valid(buf_slice(&list)), n <= PAIR_ADDRESSES_MAX);
    }
    buf_close(&list);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(golden_bytes), cmocka_unit_test(addresses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
