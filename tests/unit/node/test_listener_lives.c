/* The backend hears of sessions that are logged in, again and again while they live. */
#include "protocol/backend_auth.h"
#include "tests/unit/node/support_listener.h"

static _Atomic int lives;

static void login_lives(struct backend *b, const struct login_proof *p)
{
    (void)b;
    lives += p->bytes[0] == 7;
}

static const struct backend_auth_ops ops = {.login_lives = login_lives};
static struct backend backend = {.auth = &ops};
static bool logged_in;

static struct session *session_new(enum listener_protocol p, struct session_host *h, struct backend *b,
                                   const struct session_peer *peer, const struct session_limits *l)
{
    struct session *s = echo_session_new(p, h, b, peer, l);
    s->backend = &backend;
    if (logged_in) {
        strcpy(s->user, "ann@example.org");
        s->proof.bytes[0] = 7;
    }
    return s;
}

static void served(bool in)
{
    struct server s;
    logged_in = in;
    server_open_with(&s, (struct listeners_options){.lives_ms = 10, .session_new = session_new}, "127.0.0.0/8");
    struct client c = dial(s.plain);
    hear(&c, "hello");
    who(&c, "127.0.0.1", own_port(&c), "-");
    if (in)
        wait_for(lives >= 2);
    else
        usleep(100000);
    hang_up(&c);
    server_close(&s);
}

static void living(void **state)
{
    (void)state;
    served(false);
    assert_int_equal(lives, 0);
    served(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(living)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
