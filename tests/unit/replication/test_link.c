/* Links over loopback: what gets through, and how soon a dead peer is noticed. */
#include "tests/unit/replication/support_link.h"

#include "base/clock.h"
#include "io/stream.h"
#include "replication/links/frame.h"

#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

static void frames_and_answers(void **state)
{
    (void)state;
    struct pair p;
    pair_up(&p);
    assert_int_equal(p.dialler.hello.node_id, 2);
    assert_int_equal(p.server.hello.node_id, 1);
    assert_int_equal(p.server.hello.instance, 1001);
    assert_string_equal(p.server.hello.version, MERLION_VERSION);
    assert_int_equal(link_peer(p.server.link), 1);
    assert_int_equal(link_send(p.dialler.link, LINK_RAFT, SLICE_LITERAL("ab"), SLICE_LITERAL("cd")), 0);
    assert_true(test_loop_until(&p.loop, &p.server.frames, 1, 20000));
    assert_true(slice_eq(buf_slice(&p.server.got), SLICE_LITERAL("\x02"
                                                                 "abcd")));
    p.server.echo = true;
    assert_int_equal(
        link_request(p.dialler.link, LINK_STATUS, SLICE_LITERAL("x"), SLICE_LITERAL(""), 1000, answered, &p.dialler),
        0);
    assert_int_equal(p.dialler.answers, 0);
    assert_true(test_loop_until(&p.loop, &p.dialler.answers, 1, 20000));
    assert_true(p.dialler.answer_status == 0 && slice_eq(buf_slice(&p.dialler.got), SLICE_LITERAL("x!")));
    /* The other direction, on the same connection. */
    p.dialler.echo = true;
    assert_int_equal(
        link_request(p.server.link, LINK_STATUS, SLICE_LITERAL("y"), SLICE_LITERAL(""), 1000, answered, &p.server), 0);
    assert_true(test_loop_until(&p.loop, &p.server.answers, 1, 20000));
    pair_close(&p);
}

/* Frames over many reads and records, small ones between large ones. */
static void large_frames(void **state)
{
    (void)state;
    struct pair p;
    pair_up(&p);
    size_t n = 5 * 1000 * 1000;
    uint8_t *big = mem_alloc(n);
    for (size_t i = 0; i < n; i++)
        big[i] = (uint8_t)(i * 7 + i / 251);
    p.server.echo = true;
    for (unsigned round = 1; round <= 3; round++) {
        link_send(p.dialler.link, LINK_RAFT, SLICE_LITERAL("small"), SLICE_LITERAL(""));
        assert_int_equal(link_request(p.dialler.link, LINK_FORWARD, slice_make(big, n - round), SLICE_LITERAL(""),
                                      20000, answered, &p.dialler),
                         0);
        link_send(p.dialler.link, LINK_RAFT, SLICE_LITERAL("small"), SLICE_LITERAL(""));
        assert_true(test_loop_until(&p.loop, &p.dialler.answers, round, 20000));
        assert_int_equal(p.dialler.answer_status, 0);
        assert_int_equal(buf_len(&p.dialler.got), n - round + 1);
        assert_memory_equal(buf_slice(&p.dialler.got).p, big, n - round);
    }
    assert_true(test_loop_until(&p.loop, &p.server.frames, 9, 20000));
    assert_int_equal(link_send(p.dialler.link, LINK_RAFT, slice_make(big, LINK_FRAME_MAX), SLICE_LITERAL("")),
                     ERR_TOOBIG);
    mem_free(big);
    pair_close(&p);
}

static void queue_is_bounded(void **state)
{
    (void)state;
    struct pair p;
    pair_up(&p);
    uint8_t *part = mem_zalloc(1024 * 1024);
    int rv = 0;
    unsigned sent = 0;
    while (sent < 100 &&
           (rv = link_send(p.dialler.link, LINK_RAFT, slice_make(part, 1024 * 1024), SLICE_LITERAL(""))) == 0)
        sent++;
    assert_int_equal(rv, ERR_BUSY);
    assert_true(link_queued(p.dialler.link) <= LINK_QUEUE_HIGH + 1024 * 1024 + 100);
    assert_true(test_loop_until(&p.loop, &p.dialler.drained, 1, 20000));
    assert_true(link_queued(p.dialler.link) < STREAM_OUT_LOW);
    assert_int_equal(link_send(p.dialler.link, LINK_RAFT, SLICE_LITERAL("x"), SLICE_LITERAL("")), 0);
    assert_true(test_loop_until(&p.loop, &p.server.frames, sent + 1, 20000));
    mem_free(part);
    pair_close(&p);
}

static void requests_end(void **state)
{
    (void)state;
    struct pair p;
    pair_up(&p);
    int64_t begin = clock_steady_ms();
    assert_int_equal(
        link_request(p.dialler.link, LINK_STATUS, SLICE_LITERAL(""), SLICE_LITERAL(""), 50, answered, &p.dialler), 0);
    assert_true(test_loop_until(&p.loop, &p.dialler.answers, 1, 20000));
    assert_int_equal(p.dialler.answer_status, ERR_TIMEOUT);
    assert_true(clock_steady_ms() - begin >= 50);
    link_answer(p.server.link, p.server.request, SLICE_LITERAL("late"), SLICE_LITERAL(""));
    test_loop_for(&p.loop, 50);
    assert_int_equal(p.dialler.answers, 1);
    assert_int_equal(
        link_request(p.dialler.link, LINK_STATUS, SLICE_LITERAL(""), SLICE_LITERAL(""), 5000, answered, &p.dialler), 0);
    link_close(&p.dialler.link);
    assert_int_equal(p.dialler.answers, 2);
    assert_int_equal(p.dialler.answer_status, ERR_CLOSED);
    assert_true(test_loop_until(&p.loop, &p.server.downs, 1, 20000));
    pair_close(&p);
}

static void redials(void **state)
{
    (void)state;
    struct pair p;
    pair_open(&p);
    pair_dial(&p, 2, 60000);
    assert_true(test_loop_until(&p.loop, &p.dialler.ups, 1, 20000));
    assert_int_equal(
        link_request(p.dialler.link, LINK_STATUS, SLICE_LITERAL(""), SLICE_LITERAL(""), 5000, answered, &p.dialler), 0);
    link_close(&p.server.link);
    assert_true(test_loop_until(&p.loop, &p.dialler.downs, 1, 20000)); /* at once, not after dead_ms */
    assert_int_equal(p.dialler.answer_status, ERR_CLOSED);
    assert_true(test_loop_until(&p.loop, &p.dialler.ups, 2, 20000));
    /* Nobody listens for a while. */
    link_listener_close(&p.listener);
    link_close(&p.server.link);
    assert_true(test_loop_until(&p.loop, &p.dialler.downs, 2, 20000));
    assert_int_equal(link_send(p.dialler.link, LINK_RAFT, SLICE_LITERAL(""), SLICE_LITERAL("")), ERR_CLOSED);
    test_loop_for(&p.loop, 300);
    char address[64];
    snprintf(address, sizeof(address), "%s", p.address);
    pair_listen(&p, address);
    assert_true(test_loop_until(&p.loop, &p.dialler.ups, 3, 20000));
    pair_close(&p);
}

/* Frames that were sent right before the peer went away, and a link closed in the middle of what was read. */
static void close_inside_an_event(void **state)
{
    (void)state;
    struct pair p;
    pair_up(&p);
    p.server.close_in_frame = true;
    for (int i = 0; i < 5; i++)
        link_send(p.dialler.link, LINK_RAFT, SLICE_LITERAL("x"), SLICE_LITERAL(""));
    assert_true(test_loop_until(&p.loop, &p.server.frames, 1, 20000));
    assert_null(p.server.link);
    assert_int_equal(p.server.frames, 1);
    assert_int_equal(p.server.downs, 0);
    assert_true(test_loop_until(&p.loop, &p.dialler.downs, 1, 20000));
    pair_close(&p);
}

static void pings_keep_a_quiet_link(void **state)
{
    (void)state;
    struct pair p;
    pair_open(&p);
    pair_dial(&p, 2, 1000);
    assert_true(test_loop_until(&p.loop, &p.dialler.ups, 1, 20000));
    test_loop_for(&p.loop, 3000);
    assert_int_equal(p.dialler.downs, 0);
    assert_int_equal(p.server.downs, 0);
    assert_true(clock_steady_ms() - link_seen_ms(p.dialler.link) < 1000);
    pair_close(&p);
}

/* A listener that takes the connection and never answers. */
static void dead_listener(void **state)
{
    (void)state;
    struct pair p;
    pair_open(&p);
    int fd = socket(AF_INET, SOCK_STREAM, 0), accepted[2];
    struct sockaddr_in at = {.sin_family = AF_INET};
    socklen_t n = sizeof(at);
    char host[TEST_HOST_SIZE];
    assert_int_equal(inet_pton(AF_INET, test_host(host), &at.sin_addr), 1);
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(fd, 5), 0);
    getsockname(fd, (struct sockaddr *)&at, &n);
    snprintf(p.address, sizeof(p.address), "%s:%u", host, ntohs(at.sin_port));
    pair_dial(&p, 2, 1000);
    for (int attempt = 0; attempt < 2; attempt++) { /* the second comes after the handshake's time limit */
        for (int64_t end = clock_steady_ms() + 60000; poll(&(struct pollfd){fd, POLLIN, 0}, 1, 0) < 1;) {
            assert_true(clock_steady_ms() < end);
            test_loop_for(&p.loop, 10);
        }
        accepted[attempt] = accept(fd, NULL, NULL);
    }
    assert_int_equal(p.dialler.ups, 0);
    close(accepted[0]);
    close(accepted[1]);
    close(fd);
    link_listener_close(&p.listener);
    test_loop_for(&p.loop, 20);
    pair_listen(&p, p.address);
    assert_true(test_loop_until(&p.loop, &p.dialler.ups, 1, 20000));
    pair_close(&p);
}

static void bad_addresses(void **state)
{
    (void)state;
    struct pair p;
    struct err_detail e;
    struct link_listener *l = NULL;
    static const char *const bad[] = {"", "nocolon", "127.0.0.1:", "127.0.0.1:x", "256.1.1.1.1:1"};
    pair_open(&p);
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_int_equal(link_listen(&p.loop, &p.b, bad[i], LINK_CONTROL, &END_LISTENER, &p.server, &l, &e),
                         ERR_INVALID);
    assert_int_equal(link_listen(&p.loop, &p.b, p.address, LINK_CONTROL, &END_LISTENER, &p.server, &l, &e), ERR_BUSY);
    assert_null(l);
    pair_close(&p);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN); /* as maild does: a peer may be gone before what is written to it */
    log_set_level(LOG_ERROR);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frames_and_answers),
        cmocka_unit_test(large_frames),
        cmocka_unit_test(queue_is_bounded),
        cmocka_unit_test(requests_end),
        cmocka_unit_test(redials),
        cmocka_unit_test(close_inside_an_event),
        cmocka_unit_test(pings_keep_a_quiet_link),
        cmocka_unit_test(dead_listener),
        cmocka_unit_test(bad_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
