/* The marks by which a cluster recognizes its own probes and messages. */
#include "protocol/smtp/old_server.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void probe_sender_names_its_cluster(void **state)
{
    char sender[SMTP_PROBE_SENDER_MAX];

    (void)state;
    smtp_probe_sender_write(0xab, "mx.example", sender);
    assert_string_equal(sender, "postmaster+verify-00000000000000ab@mx.example");
    assert_true(slice_eq(smtp_probe_sender_host(0xab, slice_str(sender)), SLICE_LITERAL("mx.example")));
    assert_int_equal(smtp_probe_sender_host(0xac, slice_str(sender)).n, 0);
    assert_int_equal(smtp_probe_sender_host(0xab, SLICE_LITERAL("")).n, 0);
}

static bool loops(uint64_t cluster, const struct buf *header, const char *recipient)
{
    struct smtp_old_server_passes passes;

    smtp_old_server_passes_read(cluster, buf_slice(header), &passes);
    return smtp_old_server_loops(&passes, slice_str(recipient));
}

static void field_detects_loops(void **state)
{
    struct buf header = {0};

    (void)state;
    smtp_old_server_field_write(1, SLICE_LITERAL("ann@example.org"), &header);
    smtp_old_server_field_write(1, SLICE_LITERAL("\xc3\xa4@example.org"), &header);
    assert_true(slice_eq(buf_slice(&header), SLICE_LITERAL("X-Merlion-Old-Server: 0000000000000001 ann@example.org\r\n"
                                                           "X-Merlion-Old-Server: 0000000000000001\r\n")));
    assert_true(loops(1, &header, "Ann@example.org"));
    assert_false(loops(1, &header, "bob@example.org"));
    smtp_old_server_field_write(1, SLICE_LITERAL(""), &header);
    assert_true(loops(1, &header, "bob@example.org"));
    assert_false(loops(2, &header, "ann@example.org"));
    buf_close(&header);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(probe_sender_names_its_cluster),
                                       cmocka_unit_test(field_detects_loops)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
