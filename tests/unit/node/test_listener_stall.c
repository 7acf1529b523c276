/* A client that does not read what it asked for is cut, in the middle of a command too; a slow one is not. */
#include "tests/unit/node/support_listener.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

enum { CUT_MS = 1500, BIG = 400 * 1000 * 1000 };

static void stall_open(struct server *s)
{
    server_open_with(s, (struct listeners_options){.stall_ms = CUT_MS}, "127.0.0.0/8");
}

static int ask(const struct server *s, const char *line, bool narrow)
{
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons(s->plain), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0), small = 4096;
    assert_true(fd >= 0);
    if (narrow)
        setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof small);
    assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof a), 0);
    assert_int_equal(write(fd, line, strlen(line)), (ssize_t)strlen(line));
    return fd;
}

static bool gone_within(int64_t ms)
{
    int64_t until = clock_steady_ms() + ms;
    while (echo_alive > 0 && clock_steady_ms() < until)
        usleep(5000);
    return echo_alive == 0;
}

static void stalled(void **state)
{
    struct server s;
    char line[40];

    (void)state;
    stall_open(&s);
    snprintf(line, sizeof line, "BIG %d\n", BIG);
    int64_t start = clock_steady_ms();
    int fd = ask(&s, line, true);                     /* blocked amid its answer */
    assert_int_equal(recv(fd, line, 1, MSG_PEEK), 1); /* the session has begun */
    assert_true(gone_within(CUT_MS + 30000));
    assert_true(clock_steady_ms() - start >= CUT_MS - 10);
    close(fd);
    server_close(&s);
}

/* Takes some now and then, for longer than the limit. (The kernel's buffer hides what is slower than this test may be.)
 */
static void slow(void **state)
{
    struct server s;
    char line[40];
    static char block[64 * 1024];

    (void)state;
    stall_open(&s);
    snprintf(line, sizeof line, "BIG %d\n", BIG);
    int fd = ask(&s, line, false);
    for (int64_t until = clock_steady_ms() + 2 * CUT_MS; clock_steady_ms() < until; usleep(5000))
        assert_true(read(fd, block, sizeof block) > 0);
    assert_int_equal(echo_alive, 1);
    close(fd);
    assert_true(gone_within(30000));
    server_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(stalled), cmocka_unit_test(slow)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
