/* A node that leaves: what is under way ends, nobody waits for the silent, nobody is turned away. */
#include "tests/unit/node/support_listener.h"

#include <arpa/inet.h>
#include <sys/socket.h>

static void drain(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct client silent = dial(s.plain), busy = dial(s.plain), stubborn = dial(s.plain), hello = dial(s.implicit),
                  header = dial(s.proxy);
    hear(&silent, "hello");
    hear(&busy, "hello");
    hear(&stubborn, "hello");
    say(&stubborn, "STUBBORN\r\nECHO x\r\n");
    hear(&stubborn, "x");
    int waits = echo_waits;
    say(&busy, "WAIT\r\n");
    wait_for(echo_waits > waits);
    wait_for(listeners_connections(s.listeners) == 5);
    struct order o;
    int64_t start = clock_steady_ms();
    server_drain(&s, 600000, 3000, &o);
    hear(&silent, "421 bye");
    hear_end(&silent);
    hear(&busy, "waited"); /* what is under way is finished */
    hear(&busy, "421 bye");
    hear_end(&busy);
    assert_true(clock_steady_ms() - start < 2900);
    assert_false(s.drained);
    say(&stubborn, "ECHO still here\r\n");
    hear(&stubborn, "still here");
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(s.plain), .sin_addr.s_addr = htonl(0x7f000001)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof a), -1); /* nobody listens */
    close(fd);
    hear_end(&stubborn);
    hear_end(&hello);
    hear_end(&header);
    assert_true(clock_steady_ms() - start >= 2990);
    server_end(&s);
    hang_up(&silent);
    hang_up(&busy);
    hang_up(&stubborn);
    hang_up(&hello);
    hang_up(&header);
}

/* With time to end: what is under way goes on, also what is only about to become a session. */
static void drain_with_time(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct client stubborn = dial(s.plain), hello = dial(s.implicit);
    hear(&stubborn, "hello");
    say(&stubborn, "STUBBORN\r\nECHO x\r\n");
    hear(&stubborn, "x");
    wait_for(listeners_connections(s.listeners) == 2);
    struct order o;
    server_drain(&s, 600000, 600000, &o);
    wait_for(s.listeners->draining);
    usleep(1500000); /* the workers look at their connections once a second */
    client_tls(&hello);
    hear(&hello, "hello");
    hear(&hello, "421 bye");
    hear_end(&hello);
    say(&stubborn, "ECHO still here\r\n");
    hear(&stubborn, "still here");
    assert_false(s.drained);
    say(&stubborn, "QUIT\r\n");
    hear(&stubborn, "bye");
    hear_end(&stubborn);
    server_end(&s);
    hang_up(&stubborn);
    hang_up(&hello);
}

/* But nobody waits for the silent ones. */
static void drain_of_silent(void **state)
{
    (void)state;
    struct server s;
    server_open(&s);
    struct client stubborn = dial(s.plain), hello = dial(s.implicit), header = dial(s.proxy);
    hear(&stubborn, "hello");
    say(&stubborn, "STUBBORN\r\nECHO x\r\n");
    hear(&stubborn, "x");
    wait_for(listeners_connections(s.listeners) == 3);
    struct order o;
    server_drain(&s, 200, 600000, &o);
    hear(&stubborn, "timeout");
    hear_end(&stubborn);
    hear_end(&hello);
    hear_end(&header);
    assert_int_equal(metric(&s, "merlion_session_timeouts_total "), 0); /* it was us who left */
    server_end(&s);
    hang_up(&stubborn);
    hang_up(&hello);
    hang_up(&header);
}

/* The loop stands still meanwhile. */
struct pause {
    struct task task;
    _Atomic bool begun, over;
};

static void pause_run(struct task *t)
{
    struct pause *p = (struct pause *)t;
    p->begun = true;
    while (!p->over)
        usleep(1000);
}

/* Connected for the kernel, not yet accepted by us: nobody is turned away. */
static void drain_backlog(void **state)
{
    (void)state;
    struct server s;
    struct client c[20];
    server_open(&s);
    struct pause p = {.task.run = pause_run};
    task_post(&s.loop.queue, &p.task);
    wait_for(p.begun);
    for (int i = 0; i < 20; i++)
        c[i] = dial(s.plain);
    struct order o;
    server_drain(&s, 1000, 60000, &o); /* comes before the sockets are looked at */
    p.over = true;
    for (int i = 0; i < 20; i++) {
        hear(&c[i], "hello");
        hear(&c[i], "421 bye");
        hear_end(&c[i]);
        hang_up(&c[i]);
    }
    server_end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(drain),
        cmocka_unit_test(drain_with_time),
        cmocka_unit_test(drain_of_silent),
        cmocka_unit_test(drain_backlog),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
