/* RFC 4978 over real connections: portions that go over any border, bombs, what is no DEFLATE; the packer by itself. */
#include "node/frontend/listener/compress.h"
#include "tests/unit/node/support_listener.h"
#include "tests/unit/support_dice.h"

#include <zlib.h>

/* The client's two directions. */
struct both {
    z_stream up, down;
};

static void both_open(struct both *z)
{
    *z = (struct both){0};
    assert_int_equal(deflateInit2(&z->up, 6, Z_DEFLATED, -15, 8, Z_DEFAULT_STRATEGY), Z_OK);
    assert_int_equal(inflateInit2(&z->down, -15), Z_OK);
}

static void both_close(struct both *z)
{
    deflateEnd(&z->up);
    inflateEnd(&z->down);
}

static void pack(z_stream *z, const char *text, size_t n, int flush, struct buf *out)
{
    z->next_in = (uint8_t *)(uintptr_t)text;
    z->avail_in = (unsigned)n;
    do {
        z->next_out = buf_reserve(out, 4096);
        z->avail_out = 4096;
        assert_true(deflate(z, flush) >= Z_BUF_ERROR);
        buf_commit(out, 4096 - z->avail_out);
    } while (z->avail_out == 0);
}

/* Reads and unpacks until there are n octets. */
static void unpack(struct client *c, z_stream *z, size_t n, struct buf *out)
{
    uint8_t in[3000];
    while (buf_len(out) < n) {
        ssize_t got = read(c->fd, in, sizeof in);
        assert_true(got > 0);
        z->next_in = in;
        z->avail_in = (unsigned)got;
        do {
            z->next_out = buf_reserve(out, 8192);
            z->avail_out = 8192;
            int rc = inflate(z, Z_SYNC_FLUSH);
            assert_true(rc == Z_OK || rc == Z_BUF_ERROR);
            buf_commit(out, 8192 - z->avail_out);
        } while (z->avail_out == 0);
    }
    assert_int_equal(buf_len(out), n);
}

static struct client compressing(struct server *s)
{
    struct client c = dial(s->plain);
    say(&c, "COMPRESS\r\n");
    hear(&c, "hello");
    hear(&c, "packed");
    return c;
}

/* Commands in one portion, in single octets, while the session is blocked, and behind a large answer. */
static void dialogue(void **state)
{
    struct server s;
    struct buf in = {0}, out = {0};
    (void)state;
    server_open(&s);
    struct client c = compressing(&s);
    struct both z;
    both_open(&z);
    static const char text[] = "ECHO a\r\nWAIT\r\nECHO b\r\nBIG 1000000\r\n", answer[] = "a\r\nwaited\r\nb\r\n";
    pack(&z.up, text, sizeof text - 1, Z_SYNC_FLUSH, &in);
    pack(&z.up, "ECHO c\r\n", 8, Z_SYNC_FLUSH, &in);
    assert_int_equal(write(c.fd, buf_slice(&in).p, buf_len(&in)), buf_len(&in));
    unpack(&c, &z.down, sizeof answer - 1 + 1000000 + 3, &out);
    assert_memory_equal(buf_slice(&out).p, answer, sizeof answer - 1);
    assert_memory_equal(buf_slice(&out).p + buf_len(&out) - 5, "bbc\r\n", 5);
    buf_clear(&in);
    buf_clear(&out);
    pack(&z.up, "ECHO slow\r\n", 11, Z_SYNC_FLUSH, &in);
    for (size_t i = 0; i < buf_len(&in); i++) {
        assert_int_equal(write(c.fd, buf_slice(&in).p + i, 1), 1);
        usleep(500);
    }
    unpack(&c, &z.down, 6, &out);
    assert_memory_equal(buf_slice(&out).p, "slow\r\n", 6);
    both_close(&z);
    buf_close(&in);
    buf_close(&out);
    hang_up(&c);
    server_close(&s);
}

/* Many lines that are few octets on the wire: taken in turns, while others are answered. */
static void bomb(void **state)
{
    enum { LINES = 200000 };
    struct server s;
    struct buf in = {0}, out = {0};
    (void)state;
    server_open(&s);
    struct client c = compressing(&s), other = dial(s.plain);
    struct both z;
    both_open(&z);
    for (unsigned i = 0; i < LINES; i++)
        pack(&z.up, "ECHO x\r\n", 8, i + 1 < LINES ? Z_NO_FLUSH : Z_SYNC_FLUSH, &in);
    assert_true(buf_len(&in) < 20000);
    assert_int_equal(write(c.fd, buf_slice(&in).p, buf_len(&in)), buf_len(&in));
    say(&other, "ECHO me\r\n");
    hear(&other, "hello");
    hear(&other, "me");
    unpack(&c, &z.down, 3 * LINES, &out);
    both_close(&z);
    buf_close(&in);
    buf_close(&out);
    hang_up(&c);
    hang_up(&other);
    server_close(&s);
}

static void malformed(void **state)
{
    struct server s;
    (void)state;
    server_open(&s);
    struct client c = compressing(&s);
    say(&c, "ECHO plain\r\n\xff\xff\xff\xff");
    char end;
    assert_true(read(c.fd, &end, 1) <= 0);
    hang_up(&c);
    server_close(&s);
}

/* Portions of any size and kind, unpacked from pieces of any size. */
static void round_trip(void **state)
{
    struct packer *p = packer_new();
    struct unpacker *u = unpacker_new();
    struct buf text = {0}, packed = {0}, back = {0};
    uint64_t seed = 3;
    (void)state;
    for (unsigned i = 0; i < 40; i++) {
        size_t n = i == 0 ? PACK_MAX : dice(&seed, i % 4 ? 300 : PACK_MAX), from = buf_len(&text);
        bool letters = i % 8 == 4; /* as in attachments */
        for (size_t j = 0; j < n; j++)
            buf_append_byte(&text, (uint8_t)(letters ? 'A' + dice(&seed, 26) : dice(&seed, i % 2 ? 3 : 256)));
        buf_append_slice(&packed, packer_pack(p, slice_from(buf_slice(&text), from)));
    }
    assert_true(buf_len(&packed) < buf_len(&text));
    for (struct slice in = buf_slice(&packed); buf_len(&back) < buf_len(&text);) {
        int64_t n = unpacker_read(u, slice_first(in, 1 + dice(&seed, 5000)));
        assert_true(n >= 0);
        in = slice_from(in, (size_t)n);
        struct slice portion = slice_first(unpacker_portion(u), 1 + dice(&seed, 20000));
        buf_append_slice(&back, portion);
        unpacker_take(u, portion.n);
    }
    assert_true(slice_eq(buf_slice(&back), buf_slice(&text)));
    packer_free(&p);
    unpacker_free(&u);
    buf_close(&text);
    buf_close(&packed);
    buf_close(&back);
}

/* In an attachment no time goes into looking for what repeats itself; in a text it does. */
static void attachment(void **state)
{
    struct packer *p = packer_new();
    char text[PACK_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = "The+quick/brown0fox1jumps2over3the4lazy5dog\r\n"[i % 45];
    struct slice in = slice_make(text, sizeof text);
    assert_in_range(packer_pack(p, in).n, PACK_MAX / 2, PACK_MAX * 4 / 5);
    memset(text + PACK_MAX / 2, ' ', 1);
    assert_in_range(packer_pack(p, in).n, 1, PACK_MAX / 50);
    packer_free(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(dialogue),   cmocka_unit_test(bomb),       cmocka_unit_test(malformed),
        cmocka_unit_test(round_trip), cmocka_unit_test(attachment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
