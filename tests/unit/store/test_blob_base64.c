/* The base64 form of a block: golden bytes, both implementations against OpenSSL, round trips, sizes, corrupt input. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "store/bodies/base64_lines.h"
#include "store/bodies/block.h"
#include "store/bodies/record.h"

#include <lz4.h>
#include <openssl/evp.h>

static uint64_t seed = 1;

static uint32_t draw(uint32_t below)
{
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(seed >> 33) % below;
}

enum content { NOISE, ZEROS, WORDS, PERIODIC, CONTENTS };

static struct buf content_make(enum content kind, size_t n)
{
    struct buf b = {0};
    while (buf_len(&b) < n) {
        if (kind == WORDS)
            buf_printf(&b, "word%u ", draw(30) * draw(30));
        else if (kind == PERIODIC && buf_len(&b) >= 1000)
            buf_append_byte(&b, buf_slice(&b).p[buf_len(&b) - 1000]);
        else
            buf_append_byte(&b, kind == ZEROS ? 0 : (uint8_t)draw(256));
    }
    buf_truncate(&b, n);
    return b;
}

/* OpenSSL's base64 of `data`, in lines of `width`. */
static void lines_append(struct buf *out, struct slice data, size_t width)
{
    uint8_t *text = mem_alloc(data.n * 2 + 8);
    struct slice left = slice_make(text, (size_t)EVP_EncodeBlock(text, data.p, (int)data.n));
    for (; left.n > 0; left = slice_from(left, width)) {
        buf_append_slice(out, slice_first(left, width));
        buf_append_str(out, "\r\n");
    }
    mem_free(text);
}

static void attachment_append(struct buf *out, enum content kind, size_t n, size_t width)
{
    struct buf data = content_make(kind, n);
    buf_append_str(out, "--boundary\r\nContent-Transfer-Encoding: base64\r\n\r\n");
    lines_append(out, buf_slice(&data), width);
    buf_close(&data);
}

/* Returns the stored length. All buffers have their exact sizes, for ASan. */
static size_t round_trip(struct slice content)
{
    struct bytes *in = bytes_copy(content), *back = bytes_new(content.n);
    uint8_t *out = mem_alloc(block_encode_room(content.n));
    size_t n = block_encode(bytes_slice(in), out);
    struct bytes *stored = bytes_copy(slice_make(out, n));
    assert_true(n <= content.n && n * BLOCK_RATIO_MAX >= content.n);
    assert_int_equal(block_decode(bytes_slice(stored), back->p, back->n), 0);
    assert_true(slice_eq(bytes_slice(back), content));
    bytes_unref(&in);
    bytes_unref(&back);
    bytes_unref(&stored);
    mem_free(out);
    return n;
}

static void golden_bytes(void **state)
{
    (void)state;
    struct buf data = {0}, text = {0}, want = {0};
    uint8_t out[400], back[400];
    for (unsigned i = 0; i < 193; i++)
        buf_append_byte(&data, (uint8_t)i);
    buf_append_str(&text, "a:\r\n");
    lines_append(&text, buf_slice(&data), 64);
    buf_append_slice(&want, SLICE_LITERAL("\1\1\xc0\0\0\0"));
    buf_append_slice(&want, slice_first(buf_slice(&data), 192));
    buf_append_slice(&want, SLICE_LITERAL("\4\0\0\0\x40\0\0\0\4\0\0\0a:\r\nwA==\r\n"));
    assert_true(slice_eq(slice_make(out, block_encode(buf_slice(&text), out)), buf_slice(&want)));
    assert_int_equal(block_decode(buf_slice(&want), back, buf_len(&text)), 0);
    assert_memory_equal(back, buf_slice(&text).p, buf_len(&text));
    buf_close(&data);
    buf_close(&text);
    buf_close(&want);
}

/* Both streams as LZ4 blocks; lines of five characters, the last without CRLF. */
static void golden_bytes_with_lz4(void **state)
{
    (void)state;
    struct slice stored = SLICE_LITERAL("\1\1\x11\0\0\0"
                                        "\x4f"
                                        "abc!\4\0\1\x80"
                                        "abc!abc!"
                                        "\x18\0\0\0\5\0\0\0\x08\0\0\0"
                                        "\x1b-\1\0\x80------\r\n");
    struct slice want = SLICE_LITERAL("----------------------\r\nYWJj!\r\nYWJj!\r\nYWJj!\r\nYWJj!\r\nYWJj!\r\n"
                                      "YWJj!\r\nYWJj!\r\nYWJj!");
    uint8_t back[100];
    assert_int_equal(block_decode(stored, back, want.n), 0);
    assert_memory_equal(back, want.p, want.n);
}

static void implementation_check(const struct base64_lines *codec, size_t width)
{
    enum { LINES = 5 };
    struct buf data = content_make(NOISE, width / 4 * 3 * LINES), text = {0};
    lines_append(&text, buf_slice(&data), width);
    for (size_t cut = 0; cut <= 2; cut += 2) { /* with the last CRLF, and without */
        struct bytes *in = bytes_copy(slice_first(buf_slice(&text), buf_len(&text) - cut));
        struct bytes *out = bytes_new(in->n), *packed = bytes_copy(buf_slice(&data));
        assert_int_equal(codec->pack(bytes_slice(in), width, out->p), LINES);
        assert_memory_equal(out->p, packed->p, packed->n);
        codec->unpack(packed->p, width, out->p, out->n);
        assert_memory_equal(out->p, in->p, in->n);
        bytes_unref(&in);
        bytes_unref(&out);
        bytes_unref(&packed);
    }
    buf_close(&data);
    buf_close(&text);
}

static void implementations_agree_with_openssl(void **state)
{
    (void)state;
    for (size_t width = 4; width <= 1000; width += 4) {
        implementation_check(base64_lines_portable(), width);
        implementation_check(base64_lines_best(), width);
    }
}

static void every_byte_in_every_column(void **state)
{
    (void)state;
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const struct base64_lines *codecs[] = {base64_lines_portable(), base64_lines_best()};
    enum { WIDTH = 78, GROUPED = 76 };
    uint8_t line[WIDTH + 2], packed[sizeof line], back[sizeof line];
    for (size_t i = 0; i < 2 * sizeof line * 256; i++) {
        size_t column = i / 2 / 256;
        uint8_t c = (uint8_t)(i / 2);
        memset(line, 'Q', WIDTH);
        line[WIDTH] = '\r';
        line[WIDTH + 1] = '\n';
        bool valid = column < GROUPED ? c && strchr(alphabet, c) : column < WIDTH || c == line[column];
        line[column] = c;
        assert_int_equal(codecs[i % 2]->pack(slice_make(line, sizeof line), WIDTH, packed), valid);
        if (!valid)
            continue;
        codecs[1 - i % 2]->unpack(packed, WIDTH, back, sizeof back);
        assert_memory_equal(back, line, sizeof line);
    }
}

static void every_alignment(void **state)
{
    (void)state;
    static const size_t widths[] = {4, 7, 31, 32, 33, 64, 72, 75, 76};
    for (size_t i = 0; i < sizeof widths / sizeof *widths; i++) {
        struct buf text = {0};
        attachment_append(&text, NOISE, 1500, widths[i]);
        for (size_t from = 0; from < 60 + widths[i]; from++)
            for (size_t cut = 0; cut < widths[i] + 4; cut++) {
                struct slice part = slice_from(slice_first(buf_slice(&text), buf_len(&text) - cut), from);
                assert_true(round_trip(part) < part.n * 7 / 8);
            }
        buf_close(&text);
    }
}

static void sizes(void **state)
{
    (void)state;
    static const size_t widths[] = {16, 60, 64, 70, 72, 73, 76, 998, 200000};
    for (size_t i = 0; i < sizeof widths / sizeof *widths * CONTENTS; i++) {
        struct buf text = {0};
        enum content kind = (enum content)(i % CONTENTS);
        attachment_append(&text, kind, 100000, widths[i / CONTENTS]);
        for (size_t n = 500; n <= BLOB_BLOCK; n = n == 32000 ? BLOB_BLOCK : 4 * n) {
            struct slice block = slice_first(slice_from(buf_slice(&text), 333), n);
            size_t stored = round_trip(block);
            char plain[LZ4_COMPRESSBOUND(BLOB_BLOCK)];
            assert_true(stored <=
                        (size_t)LZ4_compress_default((const char *)block.p, plain, (int)block.n, sizeof plain));
            assert_true(n < BLOB_BLOCK || kind != NOISE || stored < n * 77 / 100);
        }
        buf_close(&text);
    }
}

static void mixed_and_irregular_blocks(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 200; round++) {
        struct buf text = {0};
        uint32_t largest = round % 2 ? 400 : 20000;
        while (buf_len(&text) < BLOB_BLOCK)
            attachment_append(&text, (enum content)draw(CONTENTS), 1 + draw(largest), 1 + draw(120));
        struct bytes *block = bytes_copy(slice_first(buf_slice(&text), BLOB_BLOCK - draw(2) * draw(BLOB_BLOCK)));
        for (unsigned n = draw(20); n > 0; n--)
            block->p[draw((uint32_t)block->n)] = (uint8_t) "\r\n= A\xff"[draw(7)];
        round_trip(bytes_slice(block));
        bytes_unref(&block);
        buf_close(&text);
    }
}

static void more_runs_than_the_table_holds(void **state)
{
    (void)state;
    struct buf data = content_make(NOISE, BLOB_BLOCK), text = {0};
    for (size_t i = 0; buf_len(&text) < BLOB_BLOCK; i++)
        lines_append(&text, slice_make(buf_slice(&data).p + 200 * i, 192 + i % 2 * 3), 1000);
    assert_true(round_trip(slice_first(buf_slice(&text), BLOB_BLOCK)) < BLOB_BLOCK * 82 / 100);
    buf_close(&data);
    buf_close(&text);
}

/* The record's checksums find damage. Without them, decoding must still stay within its buffers. */
static void corrupt_blocks(void **state)
{
    (void)state;
    struct buf text = {0};
    attachment_append(&text, NOISE, 300, 76);
    attachment_append(&text, NOISE, 300, 64);
    size_t n = buf_len(&text);
    uint8_t *out = mem_alloc(block_encode_room(n)), *back = mem_alloc(n);
    struct bytes *stored = bytes_copy(slice_make(out, block_encode(buf_slice(&text), out)));
    size_t table = 6 + get_le32(stored->p + 2);
    assert_int_equal(stored->p[1], 2);
    for (size_t cut = 0; cut < stored->n; cut++)
        assert_int_equal(block_decode(slice_first(bytes_slice(stored), cut), back, n), ERR_CORRUPT);
    for (size_t bit = 0; bit < 8 * stored->n; bit++) {
        size_t at = bit / 8;
        stored->p[at] ^= (uint8_t)(1 << bit % 8);
        int rc = block_decode(bytes_slice(stored), back, n);
        if (at < 6 || (at >= table && at < table + 24 && at % 4 != table % 4))
            assert_int_equal(rc, ERR_CORRUPT);
        stored->p[at] ^= (uint8_t)(1 << bit % 8);
    }
    bytes_unref(&stored);
    mem_free(out);
    mem_free(back);
    buf_close(&text);
}

static void records(void **state)
{
    (void)state;
    struct buf text = {0};
    attachment_append(&text, NOISE, 200000, 76);
    struct slice body = buf_slice(&text);
    struct body_hash hash = body_hash_of(body);
    struct bytes *record = blob_encode(&hash, body), *part;
    uint64_t size;
    assert_int_equal(blob_record_verify(bytes_slice(record)), 0);
    assert_int_equal(record_range(bytes_slice(record), BLOB_BLOCK, 1, &part, &size), 0);
    assert_int_equal(part->n, BLOB_BLOCK);
    assert_memory_equal(part->p, slice_from(body, BLOB_BLOCK).p, BLOB_BLOCK);
    assert_true(record->n < 201000);
    bytes_unref(&record);
    bytes_unref(&part);
    buf_close(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(golden_bytes),
        cmocka_unit_test(golden_bytes_with_lz4),
        cmocka_unit_test(implementations_agree_with_openssl),
        cmocka_unit_test(every_byte_in_every_column),
        cmocka_unit_test(every_alignment),
        cmocka_unit_test(sizes),
        cmocka_unit_test(mixed_and_irregular_blocks),
        cmocka_unit_test(more_runs_than_the_table_holds),
        cmocka_unit_test(corrupt_blocks),
        cmocka_unit_test(records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
