#include "tests/unit/replication/support_peers.h"

#include "base/clock.h"
#include "replication/identity/internal.h"

#include <stdio.h>
#include <unistd.h>

/* One more certificate of that member: a test may show several. */
static void known_add(struct roster *r, uint64_t id, const struct pin *pin)
{
    struct roster_member *m = roster_find(r, id);
    if (m && m->pin_n < STORE_PINS_MAX)
        m->pins[m->pin_n++] = *pin;
    else if (m)
        m->pins[1] = *pin;
    else
        ENSURE(roster_add(r, id, SLICE_LITERAL("test:1"), slice_make(pin, sizeof *pin)));
}

void test_identity_make(struct link_identity *id_r, struct test_members *among, uint64_t cluster_id, uint64_t id,
                        uint64_t certificate_id)
{
    char *pair;
    struct pin pin;
    *id_r = (struct link_identity){.cluster_id = cluster_id, .node_id = id, .instance = 1000 + id, .format_max = 1};
    snprintf(id_r->name, sizeof(id_r->name), "n%u", (unsigned)id);
    id_r->trust = trust_new();
    ENSURE(identity_pair_make(NULL, &pair, NULL) == 0 && identity_pair_use(id_r->trust, pair, NULL) == 0 &&
           identity_contexts_make(id_r->trust, &id_r->client, &id_r->server, NULL) == 0);
    mem_free(pair);
    identity_pin(id_r, &pin);
    known_add(&among->roster, certificate_id, &pin);
    ENSURE(among->n < sizeof among->trusts / sizeof among->trusts[0]);
    among->trusts[among->n++] = id_r->trust;
    for (unsigned i = 0; i < among->n; i++)
        trust_set(among->trusts[i], &among->roster);
}

void test_identity_free(struct link_identity *id)
{
    identity_close(id);
}

static void tick(uv_timer_t *t)
{
    (void)t;
}

const char *test_host(char host_r[TEST_HOST_SIZE])
{
    const unsigned pid = (unsigned)getpid();
    (void)snprintf(host_r, TEST_HOST_SIZE, "127.%u.%u.%u", 1 + (pid >> 16 & 0x7f), pid >> 8 & 0xff, pid & 0xff);
    return host_r;
}

bool test_loop_until(uv_loop_t *loop, const unsigned *flag, unsigned want, unsigned ms)
{
    uv_timer_t timer;
    int64_t end = clock_steady_ms() + ms;
    uv_timer_init(loop, &timer);
    uv_timer_start(&timer, tick, 5, 5);
    while ((!flag || *flag < want) && clock_steady_ms() < end)
        uv_run(loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *)&timer, NULL);
    uv_run(loop, UV_RUN_NOWAIT);
    return flag && *flag >= want;
}

void test_loop_for(uv_loop_t *loop, unsigned ms)
{
    test_loop_until(loop, NULL, 0, ms);
}

void test_loop_end(uv_loop_t *loop)
{
    uv_run(loop, UV_RUN_DEFAULT);
    ENSURE(uv_loop_close(loop) == 0);
}
