/* A drain waits for transfers, but only for those, and only up to its limit. */
#include "node/frontend/listener/transfer.h"
#include "tests/unit/node/support_listener.h"

#include <sys/socket.h>

enum { LONG_MS = 600000, PIECE = 16384 };

struct transfer_order {
    struct task task;
    struct server *server;
    unsigned limit_ms;
    bool leaves;
};

static void on_drained(void *arg)
{
    struct server *s = arg;
    s->drained = true;
}

static void order_run(struct task *t)
{
    const struct transfer_order *o = container_of(t, struct transfer_order, task);
    listeners_drain(o->server->listeners, LONG_MS, 0, on_drained, o->server);
    listeners_drain_await_transfers(o->server->listeners, o->limit_ms);
    if (o->leaves)
        listeners_drain_leave_transfers(o->server->listeners);
}

/* Its deadline is at once. */
static void drain_begin(struct server *s, struct transfer_order *o)
{
    o->task.run = order_run;
    o->server = s;
    task_post(&s->loop.queue, &o->task);
}

/* Returns the bytes read, which are fewer at the end of the connection. */
static size_t download(struct client *c, size_t most)
{
    char piece[PIECE];
    size_t total = 0;
    for (int n = 1; n > 0 && total<most; total += n> 0 ? (size_t)n : 0)
        n = take(c, piece, most - total < PIECE ? (int)(most - total) : PIECE);
    return total;
}

/* Returns once the worker's tick has seen the download. */
static struct client download_begin(struct server *s, const char *commands)
{
    struct client c = dial(s->implicit);
    client_tls(&c);
    hear(&c, "hello");
    say(&c, commands);
    wait_for(metric(s, "merlion_sent_bytes_total{protocol=\"imap\"} ") > 4 * PIECE);
    return c;
}

static void only_transfers_outlast_the_deadline(void **state)
{
    struct server s;
    struct transfer_order o = {.limit_ms = LONG_MS};
    (void)state;
    server_open(&s);
    struct client slow = download_begin(&s, "STUBBORN\r\nBIG 20000000\r\nQUIT\r\n");
    struct client talker = dial(s.plain);
    hear(&talker, "hello");
    say(&talker, "STUBBORN\r\nECHO x\r\n");
    hear(&talker, "x");
    drain_begin(&s, &o);
    hear_end(&talker);
    assert_int_equal(download(&slow, 20000000), 20000000);
    hear(&slow, "bye");
    hear_end(&slow);
    usleep(200000);
    assert_false(s.drained); /* a load balancer might still have the end */
    hang_up(&slow);
    hang_up(&talker);
    server_end(&s);
}

static void the_limit_cuts_a_transfer(void **state)
{
    struct server s;
    struct transfer_order o = {.limit_ms = 300};
    (void)state;
    server_open(&s);
    struct client endless = download_begin(&s, "STUBBORN\r\nBIG 1000000000000\r\n");
    drain_begin(&s, &o);
    wait_for(download(&endless, (size_t)16 * PIECE) == 0);
    hang_up(&endless);
    server_end(&s);
}

static void an_undrain_neither_waits_nor_cuts(void **state)
{
    struct server s;
    struct transfer_order o = {.limit_ms = LONG_MS, .leaves = true};
    (void)state;
    server_open(&s);
    struct client slow = download_begin(&s, "STUBBORN\r\nBIG 20000000\r\n");
    drain_begin(&s, &o);
    wait_for(s.drained);
    assert_int_equal(download(&slow, 20000000), 20000000);
    hang_up(&slow);
    wait_for(listeners_connections(s.listeners) == 0);
    server_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_transfers_outlast_the_deadline),
        cmocka_unit_test(the_limit_cuts_a_transfer),
        cmocka_unit_test(an_undrain_neither_waits_nor_cuts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
