/* What deliveries met of TLS is counted within its limits, whoever the mail is for. */
#include "node/transport/outbound/queue/deliver/tally.h"

#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <stdio.h>

struct rig {
    uv_loop_t loop;
    struct dns *dns;
    struct tally tally;
};

/* DNS never answers: nobody listens there. */
static void rig_open(struct rig *r)
{
    struct err_detail e;
    uv_loop_init(&r->loop);
    assert_int_equal(dns_new(&r->loop, &(struct dns_config){.servers = "127.0.0.1:9"}, &r->dns, &e), 0);
    tally_open(&r->tally);
    r->tally.dns = r->dns;
}

static void rig_close(struct rig *r)
{
    tally_close(&r->tally);
    dns_free(&r->dns);
    uv_run(&r->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&r->loop), 0);
}

static void met(struct rig *r, const char *domain, const char *failure, const char *address)
{
    tally_add(&r->tally, &(struct tls_session){.domain = domain, .failure = failure, .address = address});
}

static void test_counted(void **state)
{
    struct rig r;
    struct buf rows = {0};
    struct tls_rows read;
    (void)state;
    rig_open(&r);
    for (int i = 0; i < 3; i++)
        met(&r, "a.example", NULL, "192.0.2.1:25");
    met(&r, "a.example", "validation-failure", "192.0.2.1:25");
    assert_false(tally_take(&r.tally, 1000, false, &rows)); /* is it wanted? */
    assert_true(tally_take(&r.tally, 1000, true, &rows));
    tls_rows_read(buf_slice(&rows), &read);
    assert_int_equal(read.n, 2);
    assert_int_equal(read.row[0].sessions, 3);
    assert_int_equal(read.row[1].sessions, 1);
    assert_false(tally_take(&r.tally, 1000, true, &rows));
    assert_int_equal(r.tally.octets, 0);
    mem_free(read.row);
    buf_close(&rows);
    rig_close(&r);
}

static void test_limits(void **state)
{
    struct rig r;
    struct buf rows = {0};
    char text[40];
    unsigned lines = 0;
    (void)state;
    rig_open(&r);
    for (int i = 0; i < 1000; i++) {
        snprintf(text, sizeof text, "192.0.2.%d:25", i);
        met(&r, "a.example", "validation-failure", text);
    }
    assert_true(tally_take(&r.tally, 1000000, true, &rows));
    for (struct slice left = buf_slice(&rows); left.n; left = slice_from(left, slice_find(left, '\n') + 1))
        lines++;
    assert_int_equal(lines, TALLY_ROWS_MAX);
    for (int i = 0; i < TALLY_DOMAINS_MAX + 1000; i++) {
        snprintf(text, sizeof text, "d%d.example", i);
        met(&r, text, NULL, NULL);
    }
    assert_int_equal(r.tally.domain_n, TALLY_DOMAINS_MAX);
    buf_clear(&rows);
    assert_true(tally_take(&r.tally, 1000, true, &rows)); /* a part at a time */
    assert_true(buf_len(&rows) < 1200 && r.tally.domain_n > TALLY_DOMAINS_MAX - 100);
    buf_close(&rows);
    rig_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_counted), cmocka_unit_test(test_limits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
