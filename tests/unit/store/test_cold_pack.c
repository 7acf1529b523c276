/* The format of packs, and of the records that describe them. */
#include "store/cold/pack.h"
#include "store/tables/tiering_schema.h"
#include "tests/unit/store/support_record.h"
#include "tests/unit/store/support_state.h"

/* One body, "hello", under the storage key 7 of 32 bytes 0x07, with the nonce 00 01 ... 0f. Python's cryptography package
 * decrypts it by the description in store/cold/pack.h. */
static const char golden[] =
    "4d4c504b0100000007000000000102030405060708090a0b0c0d0e0f47ed0c4cc526a9bf64045205ef4d8c74310ff7303f1b"
    "48ab8cc6ec9b15a687e61f8a160046e952f9e4bfdce0c713537b5a2c45817fce503b513de406cf08b9cfa72323d11743b87e"
    "31aea606849da9fe0f68fa1c3b0612e7f188c5f4685a54988424211bb5f5f7a4529a4d157bd7943af41edf4697fa71f09d06"
    "b38baec9c2f08f492f32eab5ffbb2aef5bd98990c5344b346879a5768b303dfa0510ae01000000";

static int fixed_key(void *arg, uint32_t *id, uint8_t key_r[COLD_KEY_SIZE], struct err_detail *e)
{
    (void)arg;
    (void)e;
    *id = *id ? *id : 7;
    memset(key_r, (int)*id, COLD_KEY_SIZE);
    return 0;
}

static void hello_write(struct pack_writer *w)
{
    static const uint8_t nonce[PACK_NONCE_SIZE] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
    struct body_hash hash = body_hash_of(SLICE_LITERAL("hello"));
    struct bytes *record = blob_encode(&hash, SLICE_LITERAL("hello"));
    blob_record_keep(record, 12345);
    assert_int_equal(pack_writer_init(w, &(struct cold_access){.key = fixed_key}, nonce, 0, &(struct buf){0}, NULL), 0);
    pack_writer_add(w, bytes_slice(record));
    pack_writer_end(w);
    bytes_unref(&record);
}

static void a_pack_is_as_it_was(void **state)
{
    struct pack_writer w;
    char name[PACK_NAME_SIZE];
    (void)state;
    hello_write(&w);
    w.pack.id = 0x1a;
    store_pack_name(&w.pack, name);
    assert_string_equal(name, "packs/0000001a-000102030405060708090a0b0c0d0e0f");
    expect_hex(&w.data, golden);
    pack_writer_close(&w);
}

/* Each chunk has its own nonce. The expected value is the SHA-256 digest of the pack. */
static void several_chunks_are_as_they_were(void **state)
{
    static const uint8_t nonce[PACK_NONCE_SIZE];
    struct buf body = {0};
    struct pack_writer w;
    char digest[2 * BODY_HASH_SIZE + 1];
    (void)state;
    for (struct body_hash h = {{0}}; buf_len(&body) < (size_t)2 * PACK_CHUNK;) { /* it cannot be compressed */
        h = body_hash_of(slice_make(h.b, sizeof h.b));
        buf_append(&body, h.b, sizeof h.b);
    }
    struct body_hash hash = body_hash_of(buf_slice(&body));
    struct bytes *record = blob_encode(&hash, buf_slice(&body));
    assert_int_equal(pack_writer_init(&w, &(struct cold_access){.key = fixed_key}, nonce, 0, &(struct buf){0}, NULL),
                     0);
    pack_writer_add(&w, bytes_slice(record));
    pack_writer_end(&w);
    hash = body_hash_of(buf_slice(&w.data));
    hex_encode(slice_make(hash.b, sizeof hash.b), digest);
    assert_string_equal(digest, "2fefcec3f0153930ef8d70174b6267b1fa37c5390e6377a8c05cc67e3c5af771");
    assert_int_equal(pack_verify(&w.key, buf_slice(&w.data)), 0);
    pack_writer_close(&w);
    bytes_unref(&record);
    buf_close(&body);
}

/* The header is not read: the state has the same values, and they go into the key. */
static void every_change_is_detected(void **state)
{
    struct pack_writer w;
    (void)state;
    hello_write(&w);
    struct bytes *pack = bytes_copy(buf_slice(&w.data));
    assert_int_equal(pack_verify(&w.key, bytes_slice(pack)), 0);
    for (size_t bit = (size_t)8 * PACK_HEADER_SIZE; bit < 8 * pack->n; bit++) {
        pack->p[bit / 8] ^= (uint8_t)(1U << bit % 8);
        assert_int_equal(pack_verify(&w.key, bytes_slice(pack)), ERR_CORRUPT);
        pack->p[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
    for (size_t n = 0; n < pack->n; n++)
        assert_int_equal(pack_verify(&w.key, slice_make(pack->p, n)), ERR_CORRUPT);
    struct pack_entry other = w.entries[0];
    struct bytes *record;
    other.hash.b[0] ^= 1;
    assert_int_equal(pack_record_open(&w.key, &other, slice_make(pack->p + other.offset, other.length), &record),
                     ERR_CORRUPT);
    bytes_unref(&pack);
    pack_writer_close(&w);
}

static void records_are_as_they_were(void **state)
{
    struct buf b = {0};
    struct key k;
    struct body_hash hash = {{0}};
    const struct location_record at = {1, 2, 3};
    const struct store_pack pack = {9, {0xaa}, 1, 2, 3, 4, 5, 6, 7, true};
    const struct store_tiering tiering = {
        1, true, SLICE_LITERAL("b"), SLICE_LITERAL("k"), 2, 3, 4, 5, 6, 7, 8, 9, 10, true, 11, 12, 13, 14};
    (void)state;
    record_location_write(&b, &at);
    expect_hex(&b, "0101000000000000000200000003000000");
    record_linger_write(&b, &(struct linger_record){at, 4});
    expect_hex(&b, "01010000000000000002000000030000000400000000000000");
    record_pack_write(&b, &pack);
    expect_hex(&b,
               "0101000000020000000000000003000000000000000400000000000000050000000000000006000000000000000700000000"
               "00000001aa000000000000000000000000000000");
    record_tiering_write(&b, &tiering);
    expect_hex(&b, "010100000000000000010100000062010000006b"
                   "020000000000000003000000000000000400000000000000050000000000000006000000000000000700000000000000"
                   "080000000000000009000000000000000a0000000000000001"
                   "0b000000000000000c000000000000000d000000000000000e00000000000000");
    record_location_write(&b, &at);
    expect_whole_only(TABLE_LOCATION, key_u64(&k, 1), &b);
    record_linger_write(&b, &(struct linger_record){at, 4});
    expect_whole_only(TABLE_LINGER, key_hash(&hash), &b);
    record_pack_write(&b, &pack);
    expect_whole_only(TABLE_PACK, key_u64(&k, 1), &b);
    record_tiering_write(&b, &tiering);
    expect_whole_only(TABLE_TIERING, key_tiering(), &b);
    buf_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pack_is_as_it_was),
        cmocka_unit_test(several_chunks_are_as_they_were),
        cmocka_unit_test(every_change_is_detected),
        cmocka_unit_test(records_are_as_they_were),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
