/* Replacement of the key that encrypts secrets. Runs on the scripts' host, while no other fault is under way. It writes each
 * node's keys to disk in place of replication_refresh, which would also renew the certificates. */
#include "replication/core/core.h"
#include "replication/keys.h"
#include "tests/sim/script.h"

#include <inttypes.h>

enum { CALL_US = 20 * SIM_S, LOOK_MS = 200, LATE_S = 8, REPLACED_S = 10, GIVEN_UP_S = 30 };

static int setting_run(struct sim_node *n, void *name)
{
    char value[48];
    struct client *c = client_new(n);
    const bool is_key = strcmp(name, "seal.key") == 0;
    snprintf(value, sizeof value, "%s%" PRId64, is_key ? "12345 " : "", replication_time_ms(n->r));
    n->between++;
    const int rc = client_setting(c, name, value);
    n->between--;
    client_free(&c);
    return rc;
}

static int keys_write_run(struct sim_node *n, void *arg)
{
    struct seal_keys keys;
    (void)arg;
    seal_get(n->r->identity.seal, &keys);
    if (seal_kept(n->r->identity.seal, &keys))
        return 0;
    return identity_seal_keep(n->r->data_dir, n->r->identity.seal, &(struct err_detail){""});
}

static int replaced_run(struct sim_node *n, void *arg)
{
    (void)arg;
    return replication_key_is_renewed(n->r) ? 0 : ERR_UNAVAILABLE;
}

static int everywhere_run(struct sim_node *n, void *arg)
{
    const struct sim_node *leader = node_leader(); /* the role may have moved to the preferred zone */
    (void)n, (void)arg;
    return leader && replication_key_is_everywhere(leader->r) ? 0 : ERR_UNAVAILABLE;
}

/* Replaces a secret that a recovery needs, on whichever node leads. */
static int reseal_run(struct sim_node *n, void *secret)
{
    const struct sim_node *leader = node_leader();
    struct buf next = {0};
    replication_seal_recoverable((leader ? leader : n)->r, buf_slice(secret), SLICE_LITERAL("name"),
                                 SLICE_LITERAL("secret"), &next);
    buf_close(secret);
    *(struct buf *)secret = next;
    return 0;
}

static bool has_key_on_disk(const struct sim_node *n, const struct buf *secret)
{
    return seal_kept(n->r->identity.seal, &(struct seal_keys){1, {{.number = seal_key_of(buf_slice(secret))}}});
}

static void setting_set(struct sim_node *n, char *name)
{
    const int rc = node_call(n, setting_run, name, CALL_US);
    if (rc)
        sim_fail(&sim_counts.other, "cannot set %s in a healthy cluster: %s", name, err_name(rc));
}

/* Whether `question` succeeds on `at` within that time, while all nodes except `late` write their keys. */
static bool comes_true(int (*question)(struct sim_node *, void *), struct sim_node *at, const struct sim_node *late,
                       int seconds)
{
    for (const int64_t until = sim_now_us() + (int64_t)seconds * SIM_S; sim_now_us() < until;) {
        for (unsigned i = 0; i < NODES; i++)
            if (nodes[i].state == NODE_UP && &nodes[i] != late)
                node_call(&nodes[i], keys_write_run, NULL, CALL_US);
        if (node_call(at, question, NULL, CALL_US) == 0)
            return true;
        sim_sleep((int64_t)LOOK_MS * SIM_MS);
    }
    return false;
}

void keys_check(void)
{
    struct sim_node *leader = node_leader(), *late = node_any(NODE_UP);
    if (!leader)
        sim_fail(&sim_counts.other, "a healthy cluster has no leader");
    setting_set(leader, (char[]){"seal.key"});
    if (!comes_true(replaced_run, leader, NULL, REPLACED_S))
        sim_fail(&sim_counts.other, "a key that no member has is not replaced");

    sim_sleep(SIM_S);
    setting_set(leader, (char[]){"member.renew"});
    if (comes_true(replaced_run, leader, late, LATE_S))
        sim_fail(&sim_counts.other, "a new key is used before host %u has it on disk", sim_host_index(late->host));
    const bool stays_late = core_voters(leader->r) >= 3 && sim_chance(500000);
    if (!comes_true(replaced_run, leader, stays_late ? late : NULL, stays_late ? GIVEN_UP_S : REPLACED_S / 2))
        sim_fail(&sim_counts.other, "the key is not replaced%s", stays_late ? " while one node cannot write it" : "");
    if (stays_late && comes_true(everywhere_run, leader, late, LATE_S / 2))
        sim_fail(&sim_counts.other, "a key that host %u lacks counts as everywhere", sim_host_index(late->host));
    struct buf secret = {0};
    for (unsigned i = 0; i < 2; i++) /* a new secret, then its replacement */
        if (node_call(leader, reseal_run, &secret, CALL_US) != 0 || !has_key_on_disk(late, &secret))
            sim_fail(&sim_counts.other, "a recovery from host %u would lose a secret", sim_host_index(late->host));
    buf_close(&secret);
    if (!comes_true(everywhere_run, leader, NULL, REPLACED_S / 2))
        sim_fail(&sim_counts.other, "a key that all members have does not count as everywhere");
}
