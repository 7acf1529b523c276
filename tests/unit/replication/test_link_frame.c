/* What links write: frames and greetings, cut at every byte. */
#include "replication/links/frame.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static void frames_at_every_split(void **state)
{
    (void)state;
    uint8_t bytes[LINK_FRAME_HEADER + 5];
    struct link_frame f;
    size_t size;
    link_frame_header(bytes, LINK_RAFT, 0x1122334455667788, 5);
    memcpy(bytes + LINK_FRAME_HEADER, "hello", 5);
    static const uint8_t golden[] = {17, 0, 0, 0, 2, 0, 0, 0, 0x88, 0x77, 0x66, 0x55, 0x44, 0x33, 0x22, 0x11};
    assert_memory_equal(bytes, golden, sizeof(golden));
    for (size_t n = 0; n < sizeof(bytes); n++) {
        assert_int_equal(link_frame_parse(slice_make(bytes, n), 1000, &f, &size), LINK_FRAME_MORE);
        assert_true(size > n && size <= sizeof(bytes));
    }
    assert_int_equal(link_frame_parse(slice_make(bytes, sizeof(bytes)), 1000, &f, &size), 0);
    assert_int_equal(size, sizeof(bytes));
    assert_int_equal(f.type, LINK_RAFT);
    assert_true(f.request == 0x1122334455667788 && slice_eq(f.payload, SLICE_LITERAL("hello")));
    assert_int_equal(link_frame_parse(slice_make(bytes, sizeof(bytes)), sizeof(bytes), &f, &size), 0);
    assert_int_equal(link_frame_parse(slice_make(bytes, 4), sizeof(bytes) - 1, &f, &size), ERR_TOOBIG);
    bytes[5] = 1;
    assert_int_equal(link_frame_parse(slice_make(bytes, 6), 1000, &f, &size), ERR_PROTOCOL);
    bytes[5] = 0;
    bytes[7] = 1;
    assert_int_equal(link_frame_parse(slice_make(bytes, 16), 1000, &f, &size), ERR_PROTOCOL);
    put_le32(bytes, 11); /* shorter than a header */
    assert_int_equal(link_frame_parse(slice_make(bytes, 4), 1000, &f, &size), ERR_PROTOCOL);
    put_le32(bytes, UINT32_MAX);
    assert_int_equal(link_frame_parse(slice_make(bytes, 4), LINK_FRAME_MAX, &f, &size), ERR_TOOBIG);
}

static void greetings(void **state)
{
    (void)state;
    struct link_greeting g = {
        .version_min = 1,
        .version_max = 3,
        .status = ERR_DENIED,
        .cluster_id = 9,
        .dead_ms = 700,
        .hello =
            {.class = LINK_BULK, .node_id = 4, .instance = 5, .incarnation = 8, .format_max = 6, .version = "0.1\x01z"},
        .why = "gone"};
    struct link_greeting out;
    struct buf b = {0};
    link_greeting_encode(&g, &b);
    static const uint8_t golden[] =
        "MRLN\1\0\3\0\2\0\0\0\xf9\xff\xff\xff\x09\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0"
        "\6\0\0\0\xbc\2\0\0\5\0\0\0"
        "0.1\1z"
        "\4\0\0\0gone"
        "\x08\0\0\0\0\0\0\0";
    assert_true(slice_eq(buf_slice(&b), slice_make(golden, sizeof golden - 1)));
    size_t earlier_release = buf_len(&b) - sizeof g.hello.incarnation;
    for (size_t n = 0; n < buf_len(&b); n++) {
        int rc = link_greeting_decode(slice_first(buf_slice(&b), n), &out);
        assert_int_equal(rc, n == earlier_release ? 0 : ERR_PROTOCOL);
        assert_int_equal(out.hello.incarnation, 0);
    }
    buf_append_str(&b, "a later version's"); /* skipped */
    assert_int_equal(link_greeting_decode(buf_slice(&b), &out), 0);
    assert_string_equal(out.hello.version, "0.1?z");
    assert_string_equal(out.why, "gone");
    assert_int_equal(out.hello.incarnation, 8);
    assert_true(out.status == ERR_DENIED && out.cluster_id == 9 && out.hello.node_id == 4 && out.hello.instance == 5);
    assert_true(out.version_max == 3 && out.dead_ms == 700 && out.hello.class == LINK_BULK &&
                out.hello.format_max == 6);
    b.base[b.start + 8] = 7; /* class */
    assert_int_equal(link_greeting_decode(buf_slice(&b), &out), ERR_PROTOCOL);
    b.base[b.start] = 'X';
    assert_int_equal(link_greeting_decode(buf_slice(&b), &out), ERR_PROTOCOL);
    buf_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(frames_at_every_split), cmocka_unit_test(greetings)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
