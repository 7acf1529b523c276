/* Writes by which the scripts' host measures progress. */
#include "tests/sim/client.h"

enum { BODY_BYTES = 40000, CALL_US = 20 * SIM_S, LOOK_MS = 100, SYNCS_WAITED = 5 };

static int write_run(struct sim_node *n, void *arg)
{
    static uint64_t serial = 1ULL << 40; /* beyond those of sessions */
    struct client *c = client_new(n);
    struct bytes *body;
    int64_t until_ms = 0;
    struct body_hash hash = check_body_make(serial++, BODY_BYTES, &body);
    struct bytes *record = blob_encode(&hash, bytes_slice(body));
    (void)arg;
    c->extra_wait_ms = SYNCS_WAITED * (int64_t)node_health(n).disk_ms; /* a real session waits for 30 s */
    n->between++;
    int rc = client_body_put(c, &hash, record, &until_ms);
    if (rc == 0)
        rc = client_setting(c, "progress", "1");
    n->between--;
    bytes_unref(&record);
    bytes_unref(&body);
    client_free(&c);
    return rc;
}

int progress_write(struct sim_node *n)
{
    return n->state == NODE_UP ? node_call(n, write_run, NULL, CALL_US) : ERR_UNAVAILABLE;
}

void progress_await(struct sim_node *n, int seconds, const char *when)
{
    const int64_t until = sim_now_us() + (int64_t)seconds * SIM_S;
    int rc;
    while ((rc = progress_write(n)) != 0) {
        if (sim_now_us() > until)
            sim_fail(&sim_counts.other, "%s, host %u acknowledges no write for %d s: %s", when, sim_host_index(n->host),
                     seconds, err_name(rc));
        nodes_supervise();
        sim_sleep((int64_t)LOOK_MS * SIM_MS);
    }
}

struct replication_health node_health(const struct sim_node *n)
{
    struct replication_health h;
    replication_health(n->state == NODE_UP ? n->r : NULL, &h);
    return h;
}
