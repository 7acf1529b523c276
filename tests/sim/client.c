/* A session: one coroutine on a node's host, one call after the other. It ends with its host's life, wherever it is;
 * what it had asked for then has no known outcome. */
#include "tests/sim/client.h"

#include "base/clock.h"

enum { OVERSLEPT_US = 300 * SIM_MS };

struct client *client_new(struct sim_node *n)
{
    struct client *c = mem_zalloc(sizeof *c);
    c->node = n;
    pthread_mutex_init(&c->lock, NULL);
    pthread_cond_init(&c->wake, NULL);
    task_queue_init(&c->home, client_signal, c);
    return c;
}

void client_free(struct client **cp)
{
    struct client *c = *cp;
    *cp = NULL;
    pthread_cond_destroy(&c->wake);
    pthread_mutex_destroy(&c->lock);
    mem_free(c);
}

void client_signal(void *arg)
{
    struct client *c = arg;
    pthread_mutex_lock(&c->lock);
    c->posted = true;
    pthread_cond_signal(&c->wake);
    pthread_mutex_unlock(&c->lock);
}

void client_done(struct task *t)
{
    (void)t;
}

/* Until the one task that is out has come home. */
void client_wait(struct client *c)
{
    c->node->between--;
    do {
        pthread_mutex_lock(&c->lock);
        while (!c->posted)
            pthread_cond_wait(&c->wake, &c->lock);
        c->posted = false;
        pthread_mutex_unlock(&c->lock);
    } while (!task_queue_run(&c->home));
    c->node->between++;
}

static struct slice tagged(const Merlion__Command *command, uint64_t tag)
{
    size_t n = merlion__command__get_packed_size(command);
    uint8_t *p = mem_alloc(n + 16);
    merlion__command__pack(command, p);
    uint32_t key = CHECK_TAG_FIELD << 3 | 1; /* fixed64 */
    for (; key >= 0x80; key >>= 7)
        p[n++] = (uint8_t)(key | 0x80);
    p[n++] = (uint8_t)key;
    for (unsigned i = 0; i < 8; i++)
        p[n++] = (uint8_t)(tag >> (8 * i));
    return slice_make(p, n);
}

/* A write's own session sees it. */
static void own_write_check(struct client *c, uint64_t index)
{
    struct store_view *v;
    if (store_view_open(c->node->store, &v) != 0)
        return;
    check_read(index, v);
    store_view_close(&v);
}

static int64_t upkeep_from_us;

void client_upkeep_delay(int64_t us)
{
    upkeep_from_us = sim_now_us() + us;
}

int client_propose(struct client *c, const Merlion__Command *command, Merlion__Result **result_r)
{
    if (command->op_case == MERLION__COMMAND__OP_UPKEEP && sim_now_us() < upkeep_from_us)
        sim_sleep(upkeep_from_us - sim_now_us());
    if (c->node->state != NODE_UP)
        return ERR_CANCELED;
    uint64_t tag = check_op_begin();
    Merlion__Command recorded = *command;
    Merlion__AuditEvent event;
    if (plan.audit) {
        client_audit_event(&event, tag);
        recorded.audit = &event;
    }
    struct slice packed = tagged(&recorded, tag);
    struct propose p = {.task.run = client_done,
                        .home = &c->home,
                        .command = packed,
                        .one_zone = c->one_zone,
                        .early = plan.early && !c->late && sim_chance(plan.shared_steps ? 800000 : 300000),
                        .deadline_ms = clock_steady_ms() + c->extra_wait_ms + (int64_t)sim_between(500, 6000)};
    sim_trace("op %llu begins on host %u: %d", (unsigned long long)tag, sim_host_index(c->node->host),
              (int)command->op_case);
    int64_t begun = sim_now_us();
    replication_propose(c->node->r, &p);
    client_wait(c);
    c->voters = p.voters;
    c->index = p.index;
    if (p.status == 0 && !p.one_zone)
        zones_check_entry(p.index, begun);
    mem_free((void *)(uintptr_t)packed.p);
    Merlion__Result *r = p.status == 0 ? merlion__result__unpack(NULL, p.result->n, p.result->p) : NULL;
    /* "Too old to tell" is no answer. */
    bool told = p.status == 0 && r && r->status != ERR_STALE;
    check_op_done(tag,
                  told       ? 0
                  : p.status ? p.status
                             : ERR_TIMEOUT,
                  told ? bytes_slice(p.result) : (struct slice){0}, p.index, p.modseq);
    int status = p.status ? p.status : r ? r->status : ERR_PROTOCOL;
    if (told && !p.early)
        own_write_check(c, p.index);
    if (p.status == 0)
        bytes_unref(&p.result);
    if (result_r)
        *result_r = r;
    else if (r)
        merlion__result__free_unpacked(r, NULL);
    return status;
}

int client_read(struct client *c)
{
    if (c->node->state != NODE_UP)
        return ERR_CANCELED;
    uint64_t before = check_acknowledged_index();
    struct read_barrier b = {
        .task.run = client_done, .home = &c->home, .deadline_ms = clock_steady_ms() + (int64_t)sim_between(500, 4000)};
    struct store_view *v;
    replication_read(c->node->r, &b);
    client_wait(c);
    sim_trace("read on host %u: %s", sim_host_index(c->node->host), err_name(b.status));
    if (b.status == 0 && store_view_open(c->node->store, &v) == 0) {
        check_read(before, v);
        store_view_close(&v);
    }
    return b.status;
}

/* As of a large message, which is on the disks while it comes in; some never end. NULL: it is put as a whole. */
static struct blob_draft *draft_make(struct client *c, const struct body_hash *hash, const struct bytes *record,
                                     struct body_sending **ahead_r)
{
    struct blob_encoder e = {0};
    struct bytes *body;
    int err = 0;
    if (!sim_chance(200000) || blob_decode(bytes_slice(record), false, &body))
        return NULL;
    struct blob_draft *d = blob_draft_new(c->node->blobs);
    *ahead_r = sim_chance(800000) ? replication_body_ahead(c->node->r, d) : NULL;
    for (struct slice in = bytes_slice(body); in.n > 0 && !err; in = slice_from(in, BLOB_BLOCK)) {
        blob_encode_block(&e, slice_first(in, BLOB_BLOCK));
        err = blob_draft_write(d, &e);
        if (*ahead_r)
            replication_body_grew(*ahead_r);
        sim_sleep((int64_t)sim_below(200) * SIM_MS);
    }
    bytes_unref(&body);
    blob_draft_end(d, hash);
    if (err || c->node->state != NODE_UP || sim_chance(100000)) {
        replication_body_drop(ahead_r);
        blob_draft_unref(&d);
    }
    return d;
}

/* As node/mailbox/mailstore/write.c on a nearly full disk, but so short that many commands come too late. */
static void promise_shorten(struct client *c, struct body_put *p)
{
    p->until_ms = replication_time_ms(c->node->r) + (int64_t)sim_between(10, 3000);
    if (p->record)
        blob_record_keep(p->record, p->until_ms);
    else
        blob_draft_until(p->draft, p->until_ms);
}

int client_body_put(struct client *c, const struct body_hash *hash, struct bytes *record, int64_t *until_ms)
{
    if (c->node->state != NODE_UP)
        return ERR_CANCELED;
    struct body_sending *ahead = NULL;
    struct blob_draft *draft = *until_ms ? NULL : draft_make(c, hash, record, &ahead);
    if (c->node->state != NODE_UP) {
        replication_body_drop(&ahead);
        blob_draft_unref(&draft);
        return ERR_CANCELED;
    }
    struct body_put p = {.task.run = client_done,
                         .home = &c->home,
                         .record = draft ? NULL : record,
                         .draft = draft,
                         .ahead = ahead,
                         .until_ms = *until_ms,
                         .deadline_ms = clock_steady_ms() + c->extra_wait_ms + (int64_t)sim_between(500, 5000)};
    int64_t begun = sim_now_us();
    if (plan.compact && p.until_ms == 0)
        promise_shorten(c, &p);
    replication_body_put(c->node->r, &p);
    *until_ms = p.until_ms;
    client_wait(c);
    if (draft)
        blob_record_keep(record, p.until_ms); /* it may be put once more, and by others */
    blob_draft_unref(&draft);
    c->put_voters = p.voters;
    sim_trace("body put on host %u: %s", sim_host_index(c->node->host), err_name(p.status));
    if (p.status == 0 &&
        sim_disk_wiped_us() < begun) /* else who voted may have another disk now: p.voters tells, and it is put again */
        check_body_durable(hash, p.until_ms);
    return p.status;
}

static void session(void *arg)
{
    struct sim_node *n = arg;
    struct client *c = client_new(n);
    while (n->state == NODE_UP && script_clients) {
        int64_t think = (int64_t)sim_below(2 * plan.think_ms) * SIM_MS, wake = sim_now_us() + think;
        sim_sleep(think);
        if (n->state != NODE_UP)
            break;
        bool overslept = sim_now_us() > wake + OVERSLEPT_US;
        n->busy++;
        n->between++;
        if (overslept) /* its machine stood still: what it thinks to know may be old */
            client_read(c);
        client_act(c);
        n->between--;
        n->busy--;
    }
    n->clients--;
    n->sessions--;
    client_free(&c);
}

void client_spawn(struct sim_node *n)
{
    n->clients++;
    n->sessions++;
    sim_spawn(n->host, "session", session, n);
}
