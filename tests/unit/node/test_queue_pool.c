/* Connections to mail hosts, shared: a server on loopback that agrees to all. */
#include "node/transport/outbound/queue/deliver/pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <netinet/in.h>
#include <stdio.h>

enum { DELIVERIES = 2 /* so one connection to a host at once */, TURNS_MS = 60000 };

struct rig {
    struct ground ground;
    struct pool pool;
    uv_tcp_t listener;
    uv_timer_t limit;
    char address[32];
    struct stream *servers[8];
    unsigned accepted;
    const char *greeting;
    bool over;
};

/* ---- the server ---- */

static size_t server_read(void *arg, struct slice in)
{
    stream_write(*(struct stream **)arg, SLICE_LITERAL("250 mx.example\r\n"));
    return in.n;
}

static void server_closed(void *arg, int status, const char *why)
{
    struct stream **s = arg;
    (void)status;
    (void)why;
    stream_close(*s, 0);
    *s = NULL;
}

static const struct stream_events server_events = {.read = server_read, .closed = server_closed};

static void accepted(uv_stream_t *listener, int status)
{
    struct rig *r = listener->data;
    assert_int_equal(status, 0);
    uv_tcp_t *tcp = mem_alloc(sizeof *tcp);
    uv_tcp_init(&r->ground.loop.uv, tcp);
    assert_int_equal(uv_accept(listener, (uv_stream_t *)tcp), 0);
    assert_true(r->accepted < sizeof r->servers / sizeof r->servers[0]);
    struct stream **s = &r->servers[r->accepted++];
    *s = stream_accept(&r->ground.loop.uv, tcp, &server_events, s);
    stream_write(*s, slice_str(r->greeting));
}

/* ---- users ---- */

struct user {
    struct pool_user pool;
    unsigned parked, connected, reused, failed;
    enum queue_conn_trouble trouble;
    struct smtp_outcome outcome;
};

static struct user *user_of(struct pool_user *u)
{
    return container_of(u, struct user, pool);
}

static void on_parked(struct pool_user *u)
{
    user_of(u)->parked++;
}

static void on_connected(struct pool_user *u, bool reused)
{
    user_of(u)->connected++;
    user_of(u)->reused += reused;
}

static void on_confirm(struct pool_user *u)
{
    (void)u;
    fail_msg("nothing was sent");
}

static void on_done(struct pool_user *u, bool again)
{
    (void)again;
    on_confirm(u);
}

static void on_failed(struct pool_user *u, enum queue_conn_trouble t, const struct smtp_outcome *o)
{
    user_of(u)->failed++;
    user_of(u)->trouble = t;
    user_of(u)->outcome = *o;
}

static const struct pool_events events = {on_parked, on_connected, on_confirm, on_done, on_failed};

static void use(struct rig *r, struct user *u, const char *address, bool fresh)
{
    *u = (struct user){.parked = 0};
    pool_user_init(&u->pool);
    pool_use(&r->pool, &u->pool, &(struct pool_key){.address = address, .name = "mx.example", .tls = SMTP_TLS_NONE},
             fresh);
}

/* ---- the rig ---- */

static void limit(uv_timer_t *t)
{
    ((struct rig *)t->data)->over = true;
}

static void rig_open(struct rig *r)
{
    struct err_detail e;
    struct sockaddr_in a;
    int n = sizeof a;
    *r = (struct rig){.greeting = "220 mx.example\r\n"};
    assert_int_equal(ground_open(&r->ground, NULL, "us.example", DELIVERIES, &e), 0);
    assert_int_equal(pool_open(&r->pool, &r->ground, &events, NULL, &e), 0);
    uv_tcp_init(&r->ground.loop.uv, &r->listener);
    uv_timer_init(&r->ground.loop.uv, &r->limit);
    r->listener.data = r->limit.data = r;
    uv_ip4_addr("127.0.0.1", 0, &a);
    assert_int_equal(uv_tcp_bind(&r->listener, (const struct sockaddr *)&a, 0), 0);
    assert_int_equal(uv_listen((uv_stream_t *)&r->listener, 8, accepted), 0);
    uv_tcp_getsockname(&r->listener, (struct sockaddr *)&a, &n);
    snprintf(r->address, sizeof r->address, "127.0.0.1:%u", ntohs(a.sin_port));
}

#define until(r, cond)                                                                                                 \
    do {                                                                                                               \
        uv_timer_start(&(r)->limit, limit, TURNS_MS, 0);                                                               \
        while (!(cond)) {                                                                                              \
            uv_run(&(r)->ground.loop.uv, UV_RUN_ONCE);                                                                 \
            if ((r)->over)                                                                                             \
                fail_msg("timed out waiting for %s", #cond);                                                           \
        }                                                                                                              \
        uv_timer_stop(&(r)->limit);                                                                                    \
    } while (0)

static void rig_close(struct rig *r)
{
    pool_close(&r->pool);
    for (unsigned i = 0; i < r->accepted; i++)
        if (r->servers[i])
            stream_close(r->servers[i], 0);
    until(r, atomic_load(&r->pool.conns) == 0);
    uv_close((uv_handle_t *)&r->listener, NULL);
    uv_close((uv_handle_t *)&r->limit, NULL);
    pool_free(&r->pool);
    ground_close(&r->ground);
}

/* ---- tests ---- */

static void test_shared(void **state)
{
    (void)state;
    struct rig r;
    struct user a, b;
    rig_open(&r);
    use(&r, &a, r.address, false);
    use(&r, &b, r.address, false);
    assert_true(b.parked == 1 && pool_is_parked(&b.pool));
    until(&r, a.connected);
    assert_non_null(pool_conn(&a.pool));
    pool_release(&a.pool); /* and at once the other one has it */
    assert_null(pool_conn(&a.pool));
    assert_true(b.connected == 1 && b.reused == 1 && !pool_is_parked(&b.pool));
    pool_release(&b.pool);
    assert_int_equal(r.pool.idle_n, 1);
    assert_int_equal(r.accepted, 1);
    rig_close(&r);
}

/* The host has as many connections as it may, and all are idle: one of them gives way to the new one. */
static void test_fresh_among_idle(void **state)
{
    (void)state;
    struct rig r;
    struct user a, b;
    rig_open(&r);
    use(&r, &a, r.address, false);
    until(&r, a.connected);
    pool_release(&a.pool);
    use(&r, &b, r.address, true);
    until(&r, b.connected);
    assert_int_equal(b.reused, 0);
    assert_int_equal(r.accepted, 2);
    pool_release(&b.pool);
    rig_close(&r);
}

/* A user that needs a new connection does not get the one that it waited for. */
static void test_fresh_after_parking(void **state)
{
    (void)state;
    struct rig r;
    struct user a, b;
    rig_open(&r);
    use(&r, &a, r.address, false);
    until(&r, a.connected);
    use(&r, &b, r.address, true);
    assert_true(pool_is_parked(&b.pool));
    pool_release(&a.pool);
    until(&r, b.connected);
    assert_int_equal(b.reused, 0);
    assert_int_equal(r.accepted, 2);
    pool_release(&b.pool);
    rig_close(&r);
}

/* The host refuses a second connection: the idle one is replaced, not reused. */
static void test_fresh_after_refusal(void **state)
{
    (void)state;
    struct rig r;
    struct user a, b;
    rig_open(&r);
    r.ground.plan.deliveries_max = 10;
    use(&r, &a, r.address, false);
    until(&r, a.connected);
    pool_release(&a.pool);
    r.greeting = "421 4.7.0 too many connections\r\n";
    use(&r, &b, r.address, true);
    until(&r, r.accepted == 2);
    r.greeting = "220 mx.example\r\n";
    until(&r, b.connected);
    assert_int_equal(b.reused, 0);
    assert_int_equal(r.accepted, 3);
    pool_release(&b.pool);
    rig_close(&r);
}

/* A host that cannot be reached rests: those who wait for it are told at once, as are all that come, until a flush. */
static void test_rests(void **state)
{
    (void)state;
    struct rig r;
    struct user a, b, c;
    char closed[32];
    rig_open(&r);
    snprintf(closed, sizeof closed, "127.0.0.1:1");
    use(&r, &a, closed, false);
    use(&r, &b, closed, false);
    assert_int_equal(b.parked, 1);
    until(&r, a.failed);
    assert_int_equal(a.trouble, QUEUE_CONN_SILENT);
    assert_true(b.failed == 1 && b.trouble == QUEUE_CONN_SILENT);
    assert_non_null(strstr(b.outcome.text, "(host not retried yet)"));
    use(&r, &c, closed, false);
    assert_true(c.failed == 1 && !pool_conn(&c.pool));
    pool_flush(&r.pool);
    use(&r, &c, closed, false);
    assert_true(c.failed == 0 && pool_conn(&c.pool));
    until(&r, c.failed);
    assert_null(strstr(c.outcome.text, "(host not retried yet)"));
    rig_close(&r);
}

/* A host that takes one connection: the second user waits for that one. */
static void test_connection_limit(void **state)
{
    (void)state;
    struct rig r;
    struct user a, b, c;
    rig_open(&r);
    r.ground.plan.deliveries_max = 10;
    use(&r, &a, r.address, false);
    until(&r, a.connected);
    r.greeting = "421 4.7.0 too many connections\r\n";
    use(&r, &b, r.address, false);
    until(&r, b.parked || b.failed);
    use(&r, &c, r.address, false);
    assert_true(pool_is_parked(&b.pool) && pool_is_parked(&c.pool));
    pool_release(&a.pool);
    assert_int_equal(b.connected, 1);
    r.greeting = "220 mx.example\r\n";
    pool_abandon(&b.pool);
    until(&r, c.connected);
    assert_int_equal(r.accepted, 3);
    pool_release(&c.pool);
    rig_close(&r);
}

static void test_rests_after_refusals(void **state)
{
    (void)state;
    struct rig r;
    struct user u;
    rig_open(&r);
    r.greeting = "554 5.7.1 no service\r\n";
    for (int i = 0; i < 7; i++) {
        use(&r, &u, r.address, false);
        until(&r, u.failed);
        assert_true(u.outcome.kind == SMTP_DEFERRED && u.outcome.code == 554);
    }
    assert_int_equal(r.accepted, 5);
    rig_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shared),
        cmocka_unit_test(test_fresh_among_idle),
        cmocka_unit_test(test_fresh_after_parking),
        cmocka_unit_test(test_fresh_after_refusal),
        cmocka_unit_test(test_rests),
        cmocka_unit_test(test_connection_limit),
        cmocka_unit_test(test_rests_after_refusals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
