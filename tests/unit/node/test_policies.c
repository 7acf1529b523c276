/* MTA-STS policies that cannot be had: whoever asks hears so, once, and the web server is left alone for a while. What
 * policies do when they are there is shown by tests/cluster/run mail-secure. */
#include "base/mem.h"
#include "base/task.h"
#include "node/transport/outbound/queue/deliver/policies.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <netinet/in.h>
#include <stdio.h>

enum { ASKERS = 4 };

/* A DNS server that knows one record of each type for every name. */
struct rig {
    struct ground ground;
    struct dns *dns;
    struct policies all;
    uv_udp_t udp;
    char buffer[1500];
    int64_t left_ms;    /* that "known.example" is known for */
    unsigned addresses; /* how often one was asked for: a fetch began */
};

struct asker {
    struct policy_lookup lookup;
    unsigned done;
    bool found;
};

static void answered(struct policy_lookup *l, const struct sts_policy *p)
{
    struct asker *a = container_of(l, struct asker, lookup);
    a->done++;
    a->found = p != NULL;
}

static void asked(uv_udp_t *udp, ssize_t n, const uv_buf_t *in, const struct sockaddr *from, unsigned flags)
{
    static const uint8_t text[] = "\xc0\x0c\0\x10\0\1\0\0\0\1\0\x10\x0fv=STSv1; id=a1;";
    static const uint8_t address[] = "\xc0\x0c\0\1\0\1\0\0\0\1\0\4\x7f\x43\x63\x63"; /* nobody listens there */
    struct rig *r = udp->data;
    struct buf out = {0};
    (void)flags;
    if (n < 12 || !from)
        return;
    const uint8_t *q = (const uint8_t *)in->base;
    size_t end = 12 + strlen(in->base + 12) + 1;
    int type = q[end + 1];
    bool known = type == 16 || type == 1;
    r->addresses += type == 1;
    buf_append(&out, q, 2);
    buf_append(&out, known ? "\x81\x80\0\1\0\1\0\0\0\0" : "\x81\x80\0\1\0\0\0\0\0\0", 10);
    buf_append(&out, q + 12, end + 4 - 12);
    if (known)
        buf_append(&out, type == 1 ? address : text, type == 1 ? sizeof address - 1 : sizeof text - 1);
    uv_buf_t iov = uv_buf_init((char *)out.base, (unsigned)buf_len(&out));
    uv_udp_try_send(udp, &iov, 1, from);
    buf_close(&out);
}

static void give_buffer(uv_handle_t *h, size_t n, uv_buf_t *out)
{
    struct rig *r = h->data;
    (void)n;
    *out = uv_buf_init(r->buffer, sizeof r->buffer);
}

static void rig_open(struct rig *r)
{
    struct sockaddr_in a;
    int size = sizeof a;
    char server[32];
    memset(r, 0, sizeof *r);
    uv_loop_t *loop = &r->ground.loop.uv;
    r->ground.plan.settings.private_hosts = true;
    uv_loop_init(loop);
    uv_udp_init(loop, &r->udp);
    r->udp.data = r;
    uv_ip4_addr("127.0.0.1", 0, &a);
    assert_int_equal(uv_udp_bind(&r->udp, (const struct sockaddr *)&a, 0), 0);
    uv_udp_getsockname(&r->udp, (struct sockaddr *)&a, &size);
    uv_udp_recv_start(&r->udp, give_buffer, asked);
    snprintf(server, sizeof server, "127.0.0.1:%d", ntohs(a.sin_port));
    assert_int_equal(dns_new(loop, &(struct dns_config){.servers = server}, &r->dns, NULL), 0);
    policies_open(&r->all, &r->ground);
    r->all.dns = r->dns;
    r->all.tls = SSL_CTX_new(TLS_client_method());
}

static void rig_close(struct rig *r)
{
    policies_close(&r->all);
    dns_free(&r->dns);
    uv_close((uv_handle_t *)&r->udp, NULL);
    uv_run(&r->ground.loop.uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&r->ground.loop.uv), 0);
    assert_int_equal(r->all.octets, 0);
    SSL_CTX_free(r->all.tls);
}

static void ask(struct rig *r, struct asker *a, const char *domain)
{
    *a = (struct asker){.done = 0};
    policy_lookup_init(&a->lookup, answered);
    policy_ask(&r->all, domain, &a->lookup);
    assert_int_equal(a->done, 0); /* never inside of the call */
}

static void test_not_there(void **state)
{
    struct rig r;
    struct asker a[ASKERS];
    (void)state;
    rig_open(&r);
    for (int i = 0; i < ASKERS; i++)
        ask(&r, &a[i], "example.org");
    policy_cancel(&a[0].lookup);
    policy_cancel(&a[0].lookup);
    while (!a[ASKERS - 1].done)
        uv_run(&r.ground.loop.uv, UV_RUN_ONCE);
    assert_int_equal(a[0].done, 0);
    for (int i = 1; i < ASKERS; i++)
        assert_true(a[i].done == 1 && !a[i].found);
    assert_int_equal(r.addresses, 1);
    for (int again = 0; again < 2; again++) { /* left alone, until an operator says otherwise */
        dns_flush(r.dns);
        if (again)
            policies_flush(&r.all);
        ask(&r, &a[0], "example.org");
        while (!a[0].done)
            uv_run(&r.ground.loop.uv, UV_RUN_ONCE);
        assert_int_equal(r.addresses, 1 + again);
    }
    rig_close(&r);
}

static bool recall(void *arg, const char *domain, struct policy_memory *m_r)
{
    struct rig *r = arg;
    if (strcmp(domain, "known.example") != 0)
        return false;
    *m_r = (struct policy_memory){.id = "a1", .left_ms = r->left_ms};
    buf_append_str(&m_r->text, "version: STSv1\r\nmode: enforce\r\nmx: mx.known.example\r\nmax_age: 86400\r\n");
    return true;
}

/* What the cluster remembers is in force at once, and not fetched again, until it is over. */
static void test_recalled(void **state)
{
    struct rig r;
    struct asker a;
    (void)state;
    for (unsigned late = 0; late < 2; late++) {
        rig_open(&r);
        r.all.recall = recall;
        r.all.recall_arg = &r;
        r.left_ms = late ? 0 : 86400000;
        for (unsigned i = 0; i < 2; i++) {
            ask(&r, &a, i ? "other.example" : "known.example");
            while (!a.done)
                uv_run(&r.ground.loop.uv, UV_RUN_ONCE);
            assert_int_equal(a.found, !late && i == 0);
            assert_int_equal(r.addresses, i + late);
        }
        assert_false(policies_have_news(&r.all));
        rig_close(&r);
    }
}

/* The node stops while one is asked for. */
static void test_closed(void **state)
{
    struct rig r;
    struct asker a;
    (void)state;
    for (unsigned turns = 0; turns < 12; turns++) {
        rig_open(&r);
        ask(&r, &a, "example.org");
        for (unsigned i = 0; i < turns && !a.done; i++)
            uv_run(&r.ground.loop.uv, UV_RUN_ONCE);
        policy_cancel(&a.lookup);
        rig_close(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_not_there), cmocka_unit_test(test_recalled),
                                       cmocka_unit_test(test_closed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
