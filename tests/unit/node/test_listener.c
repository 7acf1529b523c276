/* What a listener does for its sessions: TLS, limits, time, and a client that takes its time. */
#include "tests/unit/node/support_listener.h"

#include <string.h>
#include <sys/socket.h>

static void plain(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct client c = dial(s.plain);
    hear(&c, "hello");
    static const char text[] = "ECHO one\r\nECHO two\r\nSTARTTLS\r\n";
    for (size_t i = 0; i + 1 < sizeof text; i++) {
        char one[2] = {text[i], 0};
        say(&c, one);
    }
    hear(&c, "one");
    hear(&c, "two");
    hear(&c, "no"); /* no TLS on this listener */
    who(&c, "127.0.0.1", own_port(&c), "-");
    assert_int_equal(metric(&s, "merlion_connections{protocol=\"imap\"} "), 1);
    say(&c, "ECHO last\r\nQUIT\r\nECHO never\r\n");
    hear(&c, "last");
    hear(&c, "bye");
    hear_end(&c);
    hang_up(&c);
    wait_for(metric(&s, "merlion_received_bytes_total{protocol=\"imap\"} ") > 40);
    assert_int_equal(metric(&s, "merlion_connections_total{protocol=\"imap\"} "), 1);
    server_close(&s);
}

static void tls(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct client c = dial(s.implicit);
    client_tls(&c);
    hear(&c, "hello");
    who(&c, "127.0.0.1", own_port(&c), "TLSv1.3");
    say(&c, "QUIT\r\n");
    hear(&c, "bye");
    hear_end(&c);
    hang_up(&c);
    c = dial(s.implicit); /* not TLS at all */
    say(&c, "A1 CAPABILITY\r\n");
    char alert[16];
    while (take(&c, alert, sizeof alert) > 0)
        ;
    hang_up(&c);
    wait_for(metric(&s, "merlion_tls_handshake_failures_total ") == 1);
    c = dial(s.implicit); /* gone in the middle of a handshake */
    hang_up(&c);
    wait_for(metric(&s, "merlion_tls_handshake_failures_total ") == 2);
    server_close(&s);
}

/* What is pipelined in plaintext behind STARTTLS is not obeyed, neither before TLS nor after. */
static void starttls(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    echo_tls_started = 0;
    struct client c = dial(s.starttls);
    hear(&c, "hello");
    say(&c, "ECHO plain\r\nSTARTTLS\r\nECHO injected\r\n");
    hear(&c, "plain");
    hear(&c, "go");
    client_tls(&c);
    say(&c, "ECHO secret\r\n");
    hear(&c, "secret");
    assert_int_equal(echo_tls_started, 1);
    who(&c, "127.0.0.1", own_port(&c), "TLSv1.3");
    say(&c, "STARTTLS\r\nECHO on\r\n"); /* not twice */
    hear(&c, "no");
    hear(&c, "on");
    hang_up(&c);
    server_close(&s);
}

/* A large answer to a client that takes its time: the session is made to wait, nothing is lost, commands behind follow.
 */
static void backpressure(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    for (int with_tls = 0; with_tls < 2; with_tls++) {
        struct client c = dial(with_tls ? s.implicit : s.plain);
        if (with_tls)
            client_tls(&c);
        hear(&c, "hello");
        echo_drained = 0;
        say(&c, "BIG 30000000\r\nECHO after\r\n");
        usleep(300000);
        int before = echo_drained; /* the kernel takes some megabytes */
        assert_true(before < 30000000 / SESSION_OUT_HIGH - 10);
        static char got[65536];
        size_t n = 0;
        while (n < 30000000) {
            size_t want = 30000000 - n < sizeof got ? 30000000 - n : sizeof got;
            int r = take(&c, got, (int)want);
            assert_true(r > 0);
            for (int i = 0; i < r; i++)
                if (got[i] != 'b')
                    fail_msg("at %zu", n + (size_t)i);
            n += (size_t)r;
        }
        hear(&c, "after");
        assert_true(echo_drained > before);
        hang_up(&c);
    }
    server_close(&s);
}

static void idle(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct client c = dial(s.plain);
    hear(&c, "hello");
    int64_t start = clock_steady_ms();
    say(&c, "IDLE 300\r\n");
    hear(&c, "timeout");
    hear_end(&c);
    int64_t took = clock_steady_ms() - start;
    assert_true(took >= 290 && took < 60000);
    hang_up(&c);
    assert_int_equal(metric(&s, "merlion_session_timeouts_total "), 1);
    server_close(&s);
}

static void blocked(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct client c = dial(s.plain);
    say(&c, "WAIT\r\nECHO after\r\nWAIT\r\nECHO again\r\nQUIT\r\n");
    shutdown(c.fd, SHUT_WR); /* a client that says all at once and ends: still gets its answers */
    static const char *const lines[] = {"hello", "waited", "after", "waited", "again", "bye"};
    for (int i = 0; i < 6; i++)
        hear(&c, lines[i]);
    hear_end(&c);
    hang_up(&c);
    c = dial(s.plain); /* incomplete line at the end: closed, not waited for */
    say(&c, "WAIT\r\nECHO half");
    shutdown(c.fd, SHUT_WR);
    hear(&c, "hello");
    hear(&c, "waited");
    hear_end(&c);
    hang_up(&c);
    c = dial(s.plain); /* vanishes during an operation */
    hear(&c, "hello");
    int waits = echo_waits;
    say(&c, "WAIT\r\n");
    wait_for(echo_waits > waits);
    struct linger reset = {.l_onoff = 1};
    setsockopt(c.fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    hang_up(&c);
    wait_for(echo_alive == 0);
    server_close(&s);
}

static void connection_limits(void **state)
{
    (void)state;
    struct server s;
    server_open_with(&s, (struct listeners_options){.connections_max = 3, .connections_per_address_max = 2},
                     "127.0.0.0/8");
    struct client a = dial(s.plain), b = dial(s.plain);
    hear(&a, "hello");
    hear(&b, "hello");
    struct client c = dial(s.plain); /* third of this address */
    hear(&c, "* BYE [UNAVAILABLE] Too many connections from this address (limits.connections_per_address)");
    hear_end(&c);
    hang_up(&c);
    wait_for(listeners_connections(s.listeners) == 2);
    c = dial(s.proxy); /* another address */
    say(&c, "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n");
    hear(&c, "hello");
    struct client d = dial(s.plain); /* fourth of all */
    hear(&d, "* BYE [UNAVAILABLE] Too many connections, try again later (limits.connections)");
    hear_end(&d);
    hang_up(&d);
    assert_int_equal(metric(&s, "merlion_connections_refused_total{reason=\"address\"} "), 1);
    assert_int_equal(metric(&s, "merlion_connections_refused_total{reason=\"total\"} "), 1);
    hang_up(&a);
    wait_for(listeners_connections(s.listeners) == 2);
    a = dial(s.plain); /* room again */
    hear(&a, "hello");
    hang_up(&a);
    hang_up(&b);
    hang_up(&c);
    server_close(&s);
}

static struct client logged_in(const struct server *s, const char *login, const char *reply)
{
    struct client c = dial(s->plain);
    hear(&c, "hello");
    say(&c, login);
    hear(&c, reply);
    return c;
}

/* An office behind one address: a login moves a connection from the limit of its address to that of its user. */
static void user_limits(void **state)
{
    (void)state;
    struct server s;
    server_open_with(&s, (struct listeners_options){.connections_per_address_max = 1, .connections_per_user_max = 2},
                     "127.0.0.0/8");
    struct client a = logged_in(&s, "LOGIN 1\r\n", "waited"), b = logged_in(&s, "LOGIN 1\r\n", "waited");
    struct client other = logged_in(&s, "LOGIN 2\r\n", "waited");
    struct client c = logged_in(&s, "LOGIN 1\r\nECHO pipelined\r\n",
                                "* BYE [UNAVAILABLE] Too many connections for this user (limits.connections_per_user)");
    hear_end(&c);
    hang_up(&c);
    assert_int_equal(metric(&s, "merlion_connections_refused_total{reason=\"user\"} "), 1);
    hang_up(&a);
    wait_for(listeners_connections(s.listeners) == 2);
    a = logged_in(&s, "LOGIN 1\r\n", "waited");
    say(&a, "LOGOUT\r\n");
    hear(&a, "waited");
    say(&b, "LOGOUT\r\n");
    hear(&b, "* BYE [UNAVAILABLE] Too many connections from this address (limits.connections_per_address)");
    hear_end(&b);
    hang_up(&a);
    hang_up(&b);
    hang_up(&other);
    server_close(&s);
}

static void spread(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct client c[40];
    for (int i = 0; i < 40; i++) {
        c[i] = dial(s.plain);
        hear(&c[i], "hello");
    }
    assert_int_equal(workers_get(s.workers, 0)->assigned, 20);
    assert_int_equal(workers_get(s.workers, 1)->assigned, 20);
    for (int i = 0; i < 40; i++)
        hang_up(&c[i]);
    server_close(&s);
}

/* mailctl trace and session kick know sessions of all nodes by their ids. */
static void ids_are_the_nodes_own(void **state)
{
    struct server a, b;
    (void)state;
    server_open(&a);
    server_open(&b);
    assert_int_not_equal(a.listeners->boot, b.listeners->boot);
    server_close(&a);
    server_close(&b);
}

static void in_use(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct listener_config c = {.address = "127.0.0.1", .port = s.plain};
    struct err_detail e = {{0}};
    assert_int_equal(listener_open(s.listeners, &c, NULL, &e), ERR_EXISTS);
    assert_non_null(strstr(e.text, "127.0.0.1"));
    server_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain),
        cmocka_unit_test(tls),
        cmocka_unit_test(starttls),
        cmocka_unit_test(backpressure),
        cmocka_unit_test(idle),
        cmocka_unit_test(blocked),
        cmocka_unit_test(connection_limits),
        cmocka_unit_test(user_limits),
        cmocka_unit_test(spread),
        cmocka_unit_test(in_use),
        cmocka_unit_test(ids_are_the_nodes_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
