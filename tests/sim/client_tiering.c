/* What node/mailbox/objectstore/tiering.c does, and what an operator and readers of cold mail do. Followers run the engine now
 * and then too, as a leader does that has not noticed its deposition. */
#include "tests/sim/check_model.h"
#include "tests/sim/client.h"
#include "tests/sim/tiering.h"

enum {
    REST_MS = 300,
    RECALL_LATE_MS = 1500,
    FOLLOWER_PPM = 50000,
    OPERATOR_PPM = 15000,
    OFF_PPM = 500000,
    ON_PPM = 30000,
    SCRUB_PPM = 50000,
    CLAIM_PPM = 300000,
    CACHE_BYTES = 16 * 1024,
};

static int host_propose(void *arg, const Merlion__Command *command, Merlion__Result **r_r, struct err_detail *e)
{
    struct client *c = arg;
    c->node->between++;
    int rc = client_propose(c, command, r_r);
    c->node->between--;
    return rc ? err_set(e, rc, "%s", err_text(rc)) : 0;
}

static int records_put(struct client *c, struct bytes *const *records, size_t n, int64_t until_ms, uint64_t *voters_r)
{
    int rc = 0;
    c->node->between++;
    for (size_t i = 0; rc == 0 && i < n; i++) {
        struct body_hash hash;
        uint64_t size;
        ENSURE(blob_record_check(bytes_slice(records[i]), &hash, &size) == 0);
        rc = client_body_put(c, &hash, records[i], &until_ms);
        *voters_r = i == 0 ? c->put_voters : *voters_r;
    }
    c->node->between--;
    return rc;
}

static int host_recall(void *arg, struct bytes *const *records, size_t n, int64_t until_ms,
                       const Merlion__Command *command, struct err_detail *e)
{
    struct client *c = arg;
    uint64_t voters = 0;
    int rc = records_put(c, records, n, until_ms, &voters);
    sim_sleep((int64_t)sim_below(RECALL_LATE_MS) * SIM_MS);
    if (rc == 0)
        rc = host_propose(c, command, NULL, e);
    return rc == 0 && voters != c->voters ? records_put(c, records, n, until_ms, &voters) : rc;
}

static int64_t host_time(void *arg)
{
    const struct client *c = arg;
    return c->node->state == NODE_UP ? replication_time_ms(c->node->r) : model.time_ms;
}

static void host_random(void *arg, void *out, size_t n)
{
    (void)arg;
    for (size_t i = 0; i < n; i++)
        ((uint8_t *)out)[i] = (uint8_t)sim_random();
}

static void operator_act(struct client *c)
{
    static uint8_t opaque[] = "x";
    struct store_view *v;
    struct store_tiering t;
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__TieringSet set = MERLION__TIERING_SET__INIT;
    if (store_view_open(c->node->store, &v) != 0)
        return;
    store_tiering_get(v, &t);
    if (plan.claims)
        other_cluster_restore(v);
    store_view_close(&v);
    if (t.version > 0 && !sim_chance(t.enabled ? OPERATOR_PPM : ON_PPM))
        return;
    set.version = t.version;
    set.enabled = !t.enabled || !sim_chance(plan.claims ? OFF_PPM / 4 : OFF_PPM);
    set.bucket = set.keys = (ProtobufCBinaryData){1, opaque};
    set.rewrite = t.enabled && set.enabled;
    set.claim = !plan.claims; /* ends false alarms at once */
    command.op_case = MERLION__COMMAND__OP_TIERING_SET;
    command.tiering_set = &set;
    host_propose(c, &command, NULL, NULL);
}

/* As `mailctl storage claim`, on any node and whether or not the other cluster is gone. */
static void operator_claim(const struct cold_host *host)
{
    struct cold_engine *engine = cold_engine_new(host);
    struct cold_claim claim;
    struct err_detail e = {""};
    int rc = cold_engine_claim(engine, CLAIM_GRACE_MS, &claim, &e);
    sim_trace("claim in state %d: %s", (int)claim.state, rc ? e.text : "ok");
    cold_engine_free(&engine);
}

/* A read gives the right bytes or an error. */
static void cold_read(struct cold_reader *reader)
{
    const struct model_account *a = model.account_n ? &model.accounts[sim_below(model.account_n)] : NULL;
    const struct model_mailbox *m = a ? model_mailbox(a->inbox) : NULL;
    struct blob_range range;
    if (!m || m->n == 0)
        return;
    struct body_hash hash = m->at[sim_below(m->n)].hash;
    if (cold_range_read(reader, &hash, 0, UINT64_MAX, &range, NULL) != 0)
        return;
    struct body_hash have = body_hash_of(bytes_slice(range.octets));
    bytes_unref(&range.octets);
    if (!body_hash_eq(&have, &hash))
        sim_fail(&sim_counts.lost, "a cold body was read as another one");
}

static void engine_round(struct sim_node *n, struct cold_engine *engine, const struct cold_policy *policy)
{
    struct replication_now now;
    struct err_detail e = {""};
    bool more = true;
    if (!node_now(n, &now) || !(now.is_leader || sim_chance(FOLLOWER_PPM)))
        return;
    while (more && n->state == NODE_UP && script_clients) {
        int rc = cold_engine_step(engine, policy, &more, &e);
        sim_trace("tiering on host %u: %s", sim_host_index(n->host), rc ? e.text : "ok");
    }
    if (n->state == NODE_UP && script_clients && sim_chance(SCRUB_PPM))
        (void)cold_engine_scrub(engine, &(uint64_t){sim_below(8)}, &(uint64_t){0}, &e);
}

void client_tiering_run(void *arg)
{
    struct sim_node *n = arg;
    struct client *c = client_new(n);
    const struct cold_host host = {.store = n->store,
                                   .blobs = n->blobs,
                                   .access = bucket_faulty,
                                   .arg = c,
                                   .propose = host_propose,
                                   .recall = host_recall,
                                   .time_ms = host_time,
                                   .random = host_random};
    struct cold_policy policy = {.pack_min = sim_between(200, 2000), .room_for_recall = true};
    policy.pack_max = 4 * policy.pack_min;
    policy.hot_bytes = sim_below(policy.pack_max);
    policy.after_ms = sim_chance(500000) ? 0 : TIERING_LINGER_MS;
    struct cold_engine *engine = cold_engine_new(&host);
    struct cold_reader *reader = cold_reader_new(n->store, &bucket_faulty, CACHE_BYTES);
    c->late = true;
    while (n->state == NODE_UP && script_clients) {
        operator_act(c);
        engine_round(n, engine, &policy);
        if (plan.claims && n->state == NODE_UP && sim_chance(CLAIM_PPM))
            operator_claim(&host);
        if (n->state == NODE_UP)
            cold_read(reader);
        sim_sleep((int64_t)sim_below(REST_MS) * SIM_MS);
    }
    cold_reader_free(&reader);
    cold_engine_free(&engine);
    n->clients--;
    client_free(&c);
}
