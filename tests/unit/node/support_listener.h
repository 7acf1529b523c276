/* Listeners with echo sessions (support_echo.h) behind them, on a thread with two workers, and a client. */
#ifndef TEST_SUPPORT_LISTENER_H
#define TEST_SUPPORT_LISTENER_H

#include "base/clock.h"
#include "node/frontend/listener/internal.h"
#include "tests/unit/node/support_echo.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <unistd.h>

struct server {
    struct loop loop;
    struct workers *workers;
    struct listeners *listeners;
    struct tls *tls;
    struct metrics *metrics;
    uint16_t plain, starttls, implicit, proxy, proxy_tls; /* a port of each kind */
    _Atomic bool drained;
};

/* Limits are o's, the rest is filled in; the network in `trusted` may say who the client is. */
void server_open_with(struct server *s, struct listeners_options o, const char *trusted);
void server_open(struct server *s); /* no limits, and loopback is trusted */
void server_close(struct server *s);

/* Closing in two steps. */
struct order {
    struct task task;
    struct server *server;
    unsigned quiet_ms, deadline_ms;
};
void server_drain(struct server *s, unsigned quiet_ms, unsigned deadline_ms, struct order *o);
void server_end(struct server *s); /* waits until it is drained */

double metric(struct server *s, const char *name); /* -1: there is none */

struct client {
    int fd;
    SSL *ssl;
};
struct client dial(uint16_t port);
void client_tls(struct client *c);
void hang_up(struct client *c);
uint16_t own_port(const struct client *c);
void say(struct client *c, const char *text);
int take(struct client *c, char *out, int n);
void hear(struct client *c, const char *line); /* the next line is this one */
void hear_end(struct client *c);
/* Asks the session whom it takes the client for. */
void who(struct client *c, const char *address, unsigned port, const char *tls);

#define wait_for(cond)                                                                                                 \
    do {                                                                                                               \
        int64_t until_ = clock_steady_ms() + 30000;                                                                    \
        while (!(cond)) {                                                                                              \
            if (clock_steady_ms() > until_)                                                                            \
                fail_msg("timed out: %s", #cond);                                                                      \
            usleep(2000);                                                                                              \
        }                                                                                                              \
    } while (0)

#endif
