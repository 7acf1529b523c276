#include "tests/unit/replication/support_link.h"

#include <stdio.h>

static void on_up(void *arg, struct link *l, const struct link_hello *peer)
{
    struct end *e = arg;
    (void)l;
    e->ups++;
    e->hello = *peer;
}

static void on_frame(void *arg, struct link *l, uint8_t type, uint64_t request, struct slice payload)
{
    struct end *e = arg;
    e->frames++;
    e->request = request;
    buf_clear(&e->got);
    buf_append_byte(&e->got, type);
    buf_append_slice(&e->got, payload);
    if (e->echo)
        link_answer(l, request, payload, SLICE_LITERAL("!"));
    if (e->close_in_frame)
        link_close(&e->link);
}

static void on_down(void *arg, struct link *l, int status, const char *why)
{
    struct end *e = arg;
    (void)why;
    assert_false(link_is_up(l));
    e->downs++;
    e->status = status;
}

static void on_drained(void *arg, struct link *l)
{
    (void)l;
    ((struct end *)arg)->drained++;
}

const struct link_events END_EVENTS = {on_up, on_frame, on_down, on_drained};

int end_ok(void *arg, const struct link_hello *peer)
{
    (void)peer;
    return ((struct end *)arg)->ok_status;
}

static void server_accepted(void *arg, struct link *l, const struct link_hello *peer)
{
    struct end *e = arg;
    if (e->link)
        link_close(&e->link);
    e->link = l;
    link_set_events(l, &END_EVENTS, e);
    on_up(e, l, peer);
}

const struct link_listener_events END_LISTENER = {end_ok, server_accepted};

void pair_listen(struct pair *p, const char *address)
{
    struct err_detail e;
    char host[TEST_HOST_SIZE];
    assert_int_equal(link_listen(&p->loop, &p->b, address, LINK_CONTROL, &END_LISTENER, &p->server, &p->listener, &e),
                     0);
    snprintf(p->address, sizeof(p->address), "%s:%u", test_host(host), link_listener_port(p->listener));
}

void pair_open(struct pair *p)
{
    char host[TEST_HOST_SIZE];
    memset(p, 0, sizeof(*p));
    uv_loop_init(&p->loop);
    test_identity_make(&p->a, &p->members, CLUSTER, 1, 1);
    test_identity_make(&p->b, &p->members, CLUSTER, 2, 2);
    snprintf(p->address, sizeof(p->address), "%s:0", test_host(host));
    pair_listen(p, p->address);
}

void pair_dial(struct pair *p, uint64_t peer, unsigned dead_ms)
{
    p->dialler.link = link_dial(&p->loop, &p->a, LINK_CONTROL, peer, p->address, dead_ms, &END_EVENTS, &p->dialler);
}

void pair_up(struct pair *p)
{
    pair_open(p);
    pair_dial(p, 2, 1000);
    assert_true(test_loop_until(&p->loop, &p->dialler.ups, 1, 20000));
    assert_int_equal(p->server.ups, 1);
}

void pair_close(struct pair *p)
{
    link_close(&p->dialler.link);
    link_close(&p->server.link);
    link_listener_close(&p->listener);
    test_loop_end(&p->loop);
    test_identity_free(&p->a);
    test_identity_free(&p->b);
    buf_close(&p->dialler.got);
    buf_close(&p->server.got);
}

void answered(void *arg, int status, struct slice payload)
{
    struct end *e = arg;
    e->answers++;
    e->answer_status = status;
    buf_clear(&e->got);
    buf_append_slice(&e->got, payload);
}
