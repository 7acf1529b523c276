#include "node/frontend/listener/tunnel_frame.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static const char golden[] = "\3\51\0\0\0\1\3\2\1\3\0\0\0::1\3\0\0\0TLS\3\0\0\0AES\1\0\0\0t\1\0\0\0u\2\0\0\0pw";

static void open_frame(void **state)
{
    const struct slice frame = slice_make(golden, sizeof golden - 1);
    const struct slice payload = slice_from(frame, TUNNEL_HEADER_SIZE);
    struct session_peer client;
    struct handover login;
    struct buf out = {0};
    (void)state;
    for (size_t n = 0; n < payload.n; n++)
        assert_false(tunnel_open_read(slice_first(payload, n), &client, &login));
    assert_true(tunnel_open_read(payload, &client, &login));
    assert_string_equal(client.address, "::1");
    assert_int_equal(client.port, 258);
    assert_true(client.tls && login.bearer && !login.extended && slice_eq(login.secret, SLICE_LITERAL("pw")));
    tunnel_open_write(&out, &client, &login);
    assert_true(slice_eq(buf_slice(&out), frame));
    assert_memory_equal(tunnel_header_make(TUNNEL_REFUSED, TUNNEL_MOVED).bytes, "\7\4\0\0\0", TUNNEL_HEADER_SIZE);
    buf_close(&out);
}

static bool is_accepted(struct session_peer client, const char *context)
{
    struct handover login = {.context = slice_str(context)};
    struct buf out = {0};
    tunnel_open_write(&out, &client, &login);
    bool accepted = tunnel_open_read(slice_from(buf_slice(&out), TUNNEL_HEADER_SIZE), &client, &login);
    buf_close(&out);
    return accepted;
}

static void malformed_clients(void **state)
{
    (void)state;
    assert_true(is_accepted((struct session_peer){.address = "192.0.2.1"}, ""));
    assert_false(is_accepted((struct session_peer){.address = ""}, ""));
    assert_false(is_accepted((struct session_peer){.address = "localhost"}, ""));
    assert_false(is_accepted((struct session_peer){.address = "::1"}, "a\r\nb"));
    assert_false(is_accepted((struct session_peer){.address = "::1", .tls_cipher = "a\nb"}, ""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(open_frame), cmocka_unit_test(malformed_clients)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
