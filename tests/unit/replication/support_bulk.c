#include "tests/unit/replication/support_bulk.h"

#include "base/log.h"

#include <stdlib.h>

/* A thread that waits for the CPU must not lose its link: a completed put does not send its copies again. Nodes that a test stops
 * close their sockets, which is noticed at once. */
enum { CLUSTER = 5, DEAD_MS = 60000 };

struct task_queue home;
unsigned done_n;

static void wake(void *arg)
{
    (void)arg;
}

static void on_fatal(void *arg, int status, const char *why)
{
    (void)status;
    (void)why;
    __atomic_add_fetch(&((struct cluster *)arg)->fatal, 1, __ATOMIC_RELAXED);
}

/* ---- nodes ---- */

void members_tell(struct cluster *c)
{
    for (unsigned i = 0; i < NODES; i++) {
        struct bulk_peer peers[NODES];
        size_t n = 0;
        for (unsigned k = 0; k < NODES; k++) {
            if (k == i || !c->n[k].address[0])
                continue;
            peers[n] = (struct bulk_peer){.id = k + 1, .voter = c->voter[k]};
            snprintf(peers[n++].address, sizeof(peers[0].address), "%s", c->n[k].address);
        }
        if (c->n[i].bulk)
            bulk_peers_set(c->n[i].bulk, peers, n, c->voter[i]);
    }
}

void dials_in_vain(struct cluster *c, unsigned at)
{
    struct bulk_peer peers[NODES];
    uint64_t ids[REPLICATION_MEMBERS_MAX];
    size_t n = 0;
    links_wait(c);
    for (unsigned k = 0; k < NODES; k++)
        if (k != at)
            peers[n++] = (struct bulk_peer){.id = k + 1, .voter = c->voter[k], .address = "127.0.0.1:1"};
    bulk_peers_set(c->n[at].bulk, peers, n, c->voter[at]);
    WAIT_UNTIL(bulk_unreached(c->n[at].bulk, ids) == NODES - 1, 20000);
    links_wait(c);
}

static void on_nowhere(void *arg, const struct body_hash *hash)
{
    struct cluster *c = arg;
    (void)hash;
    atomic_fetch_add(&c->told_nowhere, 1);
}

static void on_lost(void *arg, uint64_t n)
{
    struct cluster *c = arg;
    atomic_store(&c->lost, n);
}

void bulk_up(struct cluster *c, unsigned i)
{
    struct node *n = &c->n[i];
    struct err_detail e = {0};
    char host[TEST_HOST_SIZE];
    char any_port[24];
    snprintf(any_port, sizeof any_port, "%s:0", test_host(host));
    struct bulk_config config = {.identity = &n->id,
                                 .listen = n->address[0] ? n->address : any_port,
                                 .blobs = n->blobs,
                                 .store = n->state.s,
                                 .data_dir = n->state.dir,
                                 .dead_ms = DEAD_MS,
                                 .arg = c,
                                 .nowhere = on_nowhere,
                                 .lost = on_lost,
                                 .fatal = on_fatal};
    int rv = bulk_start(&config, &n->bulk, &e);
    if (rv != 0)
        print_error("%s\n", e.text);
    assert_int_equal(rv, 0);
    snprintf(n->address, sizeof(n->address), "%s:%u", host, bulk_port(n->bulk));
}

void blobs_open(struct node *n)
{
    struct err_detail e = {0};
    struct blob_options o = {.segment_bytes = 4u << 20, .no_sync = true, .reserve_bytes = 1};
    assert_int_equal(blob_open(n->state.dir, &o, &n->blobs, &e), 0);
}

int bulk_setup(void **state)
{
    static struct cluster c;
    memset(&c, 0, sizeof(c));
    log_set_level(getenv("TEST_LOG") ? LOG_DEBUG : LOG_ERROR);
    task_queue_init(&home, wake, NULL);
    for (unsigned i = 0; i < NODES; i++) {
        test_identity_make(&c.n[i].id, &c.members, CLUSTER, i + 1, i + 1);
        fx_open(&c.n[i].state);
        blobs_open(&c.n[i]);
        c.voter[i] = true;
        bulk_up(&c, i);
    }
    members_tell(&c);
    *state = &c;
    return 0;
}

int bulk_teardown(void **state)
{
    struct cluster *c = *state;
    for (unsigned i = 0; i < NODES; i++) {
        bulk_stop(&c->n[i].bulk);
        blob_close(&c->n[i].blobs);
        fx_close(&c->n[i].state);
        test_identity_free(&c->n[i].id);
    }
    return c->fatal == 0 ? 0 : -1;
}

/* ---- requests ---- */

void completed(struct task *t)
{
    (void)t;
    done_n++;
}

bool wait_done(unsigned want, unsigned ms)
{
    int64_t end = clock_steady_ms() + ms;
    while (done_n < want && clock_steady_ms() < end) {
        if (!task_queue_run(&home))
            usleep(1000);
    }
    return done_n >= want;
}

struct bytes *body_make(unsigned seed, size_t n)
{
    struct bytes *b = bytes_new(n);
    uint32_t x = seed * 2654435761u + 1;
    for (size_t i = 0; i < n; i++) {
        x = x * 1664525u + 1013904223u;
        b->p[i] = (uint8_t)(x >> 24);
    }
    return b;
}

struct bytes *record_make(unsigned seed, size_t n, struct body_hash *hash_r)
{
    struct bytes *body = body_make(seed, n);
    *hash_r = body_hash_of(bytes_slice(body));
    struct bytes *record = blob_encode(hash_r, bytes_slice(body));
    bytes_unref(&body);
    return record;
}

void body_expect(struct bytes *body, unsigned seed, size_t n)
{
    struct bytes *want = body_make(seed, n);
    assert_non_null(body);
    assert_true(slice_eq(bytes_slice(body), bytes_slice(want)));
    bytes_unref(&want);
}

int put_wait(struct cluster *c, unsigned at, unsigned seed, size_t n, int64_t ms, struct body_hash *hash_r)
{
    struct body_put p = {.task = {.run = completed}, .home = &home, .deadline_ms = clock_steady_ms() + ms};
    p.record = record_make(seed, n, hash_r);
    done_n = 0;
    bulk_body_put(c->n[at].bulk, &p);
    assert_true(wait_done(1, (unsigned)ms + 30000));
    bytes_unref(&p.record);
    return p.status;
}

int get_wait(struct cluster *c, unsigned at, const struct body_hash *hash, int64_t ms, struct bytes **body_r)
{
    struct body_get g = {
        .task = {.run = completed}, .home = &home, .hash = *hash, .deadline_ms = clock_steady_ms() + ms};
    done_n = 0;
    bulk_body_get(c->n[at].bulk, &g);
    assert_true(wait_done(1, (unsigned)ms + 30000));
    *body_r = g.body;
    return g.status;
}

void own_append(struct cluster *c, unsigned at, unsigned seed, size_t n, struct body_hash *hash_r)
{
    struct blob_append a = {.task = {.run = completed}, .home = &home, .record = record_make(seed, n, hash_r)};
    done_n = 0;
    blob_append(c->n[at].blobs, &a);
    assert_true(wait_done(1, 30000));
    assert_int_equal(a.status, 0);
    bytes_unref(&a.record);
}

/* A put completes with a majority, and drops what could not be sent by then: waits until every link is up. */
void links_wait(struct cluster *c)
{
    struct body_hash hash;
    static unsigned seed = 1000000; /* a body that the nodes have from an earlier call would prove nothing */
    for (unsigned i = 0; i < NODES; i++)
        for (unsigned all = false, ms = 50; !all; ms *= 2) {
            assert_true(ms < 60000);
            assert_int_equal(put_wait(c, i, ++seed, 10, 20000, &hash), 0);
            int64_t end = clock_steady_ms() + ms;
            while (!all && clock_steady_ms() < end) {
                usleep(2000);
                all = true;
                for (unsigned k = 0; k < NODES; k++)
                    all = all && blob_has(c->n[k].blobs, &hash);
            }
        }
}

void deliver_all(struct fx *f, struct body_hash *hash, unsigned n, size_t size)
{
    assert_int_equal(fx_domain(f, "example.org", NULL), 0);
    uint64_t account = fx_user(f, "a@example.org", 0);
    for (unsigned i = 0; i < n; i++) {
        Merlion__Body body = MERLION__BODY__INIT;
        Merlion__Deliver deliver = MERLION__DELIVER__INIT;
        Merlion__Command command = MERLION__COMMAND__INIT;
        body.hash = (ProtobufCBinaryData){.data = hash[i].b, .len = BODY_HASH_SIZE};
        body.size = size;
        body.until_ms = INT64_MAX;
        deliver.body = &body;
        deliver.accounts = &account;
        deliver.n_accounts = 1;
        deliver.internal_ms = f->time_ms;
        command.op_case = MERLION__COMMAND__OP_DELIVER;
        command.deliver = &deliver;
        assert_int_equal(fx_run(f, &command), 0);
    }
    struct store_stats st;
    store_stats(f->s, &st);
    assert_int_equal(st.bodies, n);
}
