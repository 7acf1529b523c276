/* A command that fails in apply on every node, and the operator's way out: each node that exits there gets the command on its
 * skip list before it starts again, as maild skip does it. Also a command that every node must roll back and refuse. */
#include "store/apply/state.h"
#include "tests/sim/script.h"

enum { EXCUSED_US = 8 * SIM_S };
static const char poison[] = "sim.poison";

/* By host; index 0: none. */
static struct store_command_id failed_at[SIM_HOSTS_MAX];

bool command_is_poison(const Merlion__Command *c)
{
    return c->op_case == MERLION__COMMAND__OP_SETTINGS && strcmp(c->settings->set[0]->name, poison) == 0;
}

bool command_is_unstorable(const Merlion__Command *c)
{
    return plan.probe && c->op_case == MERLION__COMMAND__OP_SETTINGS &&
           strcmp(c->settings->set[0]->name, "sim.1") >= 0 && strcmp(c->settings->set[0]->name, "sim.3") <= 0;
}

/* As a command would whose check is missing: it writes one row, and then one whose key is too long. */
static void unstorable_run(struct store *s)
{
    struct key k;
    struct slice value;
    if (batch_setting(s, "sim.unstorable", &value))
        sim_fail(&sim_counts.other, "a command that was rolled back has left a row");
    batch_put(s, TABLE_SETTING, SLICE_LITERAL("sim.unstorable"), SLICE_LITERAL("\1\1\0\0\0x"));
    batch_put(s, TABLE_ADDRESS, key_address(&k, SLICE_LITERAL("no address")), SLICE_LITERAL(""));
}

op_function __real_op_settings, __wrap_op_settings;
void __wrap_op_settings(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    __real_op_settings(s, c, r);
    if (command_is_unstorable(c))
        unstorable_run(s);
    if (!command_is_poison(c) || s->failed)
        return;
    unsigned host = sim_host_index(sim_host_now());
    struct sim_node *n = &nodes[host - 1];
    failed_at[host] = (struct store_command_id){s->index, s->term, (uint32_t)(s->modseq % ENTRY_COMMANDS_MAX)};
    if (n->troubled_us < sim_now_us() + EXCUSED_US)
        n->troubled_us = sim_now_us() + EXCUSED_US;
    batch_fail(s, ERR_CORRUPT, poison, 0);
}

int poison_skip(const char *dir, const struct store_options *o, struct err_detail *e)
{
    struct store_command_id *c = &failed_at[sim_host_index(sim_host_now())];
    struct store *s = NULL;
    if (c->index == 0)
        return 0;
    int status = store_open(dir, o, &s, e);
    if (status == 0 && (status = store_skip_add(s, c, e)) == 0)
        c->index = 0;
    store_close(&s);
    return status;
}

static int poison_run(struct sim_node *n, void *arg)
{
    struct client *c = client_new(n);
    (void)arg;
    n->busy++;
    n->between++;
    n->clients++;
    int status = client_setting(c, poison, "1");
    n->between--;
    n->busy--;
    n->clients--;
    return status;
}

void fault_poison(void)
{
    static unsigned times;
    struct sim_node *n = node_any(NODE_UP);
    if (n && times++ < 2)
        node_call(n, poison_run, NULL, SIM_S);
}
