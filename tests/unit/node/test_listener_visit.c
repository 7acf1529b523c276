/* Sessions seen and ended from outside: of one account, of one id, on all workers. */
#include "node/frontend/listener/visit.h"
#include "tests/unit/node/support_listener.h"

static _Atomic uint64_t next_account;

static struct session *session_new(enum listener_protocol p, struct session_host *h, struct backend *b,
                                   const struct session_peer *peer, const struct session_limits *l)
{
    struct session *s = echo_session_new(p, h, b, peer, l);
    s->client.account = next_account;
    return s;
}

struct answer {
    struct session_visit visit;
    _Atomic bool there;
};

static void answered(struct task *t)
{
    container_of(t, struct answer, visit.task)->there = true;
}

/* How many there were; the first one's id in id. */
static unsigned visit(struct server *s, struct session_choice choice, bool end, char id[24])
{
    struct answer a = {.visit = {.task.run = answered, .home = &s->loop.queue, .choice = choice}};
    a.visit.end = end ? "a test" : NULL;
    sessions_visit(s->workers, &a.visit);
    wait_for(a.there);
    struct reader in = {.in = buf_slice(&a.visit.rows)};
    struct session_row row;
    session_row_read(&in, &row);
    if (id)
        snprintf(id, 24, "%.*s", (int)row.id.n, (const char *)row.id.p);
    buf_close(&a.visit.rows);
    return a.visit.n;
}

static struct client enter(struct server *s, uint64_t account)
{
    next_account = account;
    struct client c = dial(s->plain);
    hear(&c, "hello");
    return c;
}

static void visits(void **state)
{
    (void)state;
    struct server s;
    char id[24];
    server_open_with(&s, (struct listeners_options){.session_new = session_new}, "127.0.0.0/8");
    struct client ann = enter(&s, 7), also_ann = enter(&s, 7), bob = enter(&s, 8), third_ann = enter(&s, 7);
    assert_int_equal(visit(&s, (struct session_choice){0}, false, NULL), 4);
    assert_int_equal(visit(&s, (struct session_choice){.account = 7}, false, id), 3);
    struct session_choice one = {0};
    memcpy(one.id, id, sizeof id);
    assert_int_equal(visit(&s, one, true, NULL), 1);
    assert_int_equal(visit(&s, (struct session_choice){.account = 7}, false, NULL), 2);
    sessions_bar(s.workers, 7);
    struct client *all_ann[] = {&ann, &also_ann, &third_ann};
    for (int i = 0; i < 3; i++) {
        hear(all_ann[i], "* BYE Session ended by the server");
        hear_end(all_ann[i]);
        hang_up(all_ann[i]);
    }
    who(&bob, "127.0.0.1", own_port(&bob), "-");
    hang_up(&bob);
    server_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(visits)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
