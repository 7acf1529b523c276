#include "tests/sim/probe.h"

#include "base/probe_account.h"
#include "tests/sim/check_model.h"
#include "tests/sim/client.h"

static bool has_account;
static uint32_t last_uid;
static struct store_message recent[PROBE_MESSAGES_MAX]; /* by UID, in a ring */

static void turn_on(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Settings op = MERLION__SETTINGS__INIT;
    Merlion__Setting setting = MERLION__SETTING__INIT;
    setting.name = "probe";
    setting.value = (ProtobufCBinaryData){strlen("yes"), (uint8_t *)"yes"};
    op.set = (Merlion__Setting *[]){&setting};
    op.n_set = 1;
    command.op_case = MERLION__COMMAND__OP_SETTINGS;
    command.settings = &op;
    client_propose(c, &command, NULL);
}

void client_probe(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Deliver op = MERLION__DELIVER__INIT;
    struct client_body *body;
    if (sim_chance(100000) && check_format() >= STORE_FORMAT_PROBE)
        turn_on(c);
    op.body = client_body_inline(&body);
    op.submitter = PROBE_ACCOUNT;
    op.accounts = &op.submitter;
    op.n_accounts = 1;
    command.op_case = MERLION__COMMAND__OP_DELIVER;
    command.deliver = &op;
    client_propose(c, &command, NULL);
    client_body_free(&body);
}

bool model_probe_run(const Merlion__Command *c, const Merlion__Result *r)
{
    if (c->op_case == MERLION__COMMAND__OP_SETTINGS && strcmp(c->settings->set[0]->name, "probe") == 0)
        has_account = true;
    if (c->op_case != MERLION__COMMAND__OP_DELIVER || c->deliver->submitter != PROBE_ACCOUNT)
        return false;
    if (r->status != (has_account ? 0 : ERR_DENIED) || (has_account && r->account_uid[0] <= last_uid))
        sim_fail(&sim_counts.other, "a delivery to the probe has the wrong outcome: %s", err_name(r->status));
    if (r->status == 0) {
        last_uid = r->account_uid[0];
        struct store_message *m = &recent[last_uid % PROBE_MESSAGES_MAX];
        *m = (struct store_message){.uid = last_uid, .size = c->deliver->body->size};
        memcpy(m->hash.b, c->deliver->body->hash.data, BODY_HASH_SIZE);
    }
    return true;
}

void check_probe_same(struct store_view *v, void (*each)(void *arg, const struct body_hash *hash, uint64_t size),
                      void *arg)
{
    struct store_account a = {0};
    unsigned expected = 0;
    for (const struct store_message *m = recent; m < recent + PROBE_MESSAGES_MAX; m++)
        if (m->uid && last_uid - m->uid < PROBE_MESSAGES_MAX) {
            each(arg, &m->hash, m->size);
            expected++;
        }
    if ((store_account_get(v, PROBE_ACCOUNT, &a) == 0) != has_account || a.messages != expected || a.kept_messages)
        sim_fail(&sim_counts.other, "the probe has %llu messages, by the log %u", (unsigned long long)a.messages,
                 expected);
}
