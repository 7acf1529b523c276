#include "tests/sim/leaver.h"

#include "tests/sim/email.h"

enum { LEAVERS = 3, UPKEEP_STEPS_MAX = 40 };
static const int64_t year_ms = (int64_t)365 * 24 * 3600 * 1000;

static char *addresses[LEAVERS] = {"u0@leaver.test", "u1@leaver.test", "u2@leaver.test"};
static uint64_t accounts[LEAVERS]; /* 0: there is no such user */

/* Any stored body will do. */
static void message_delay(struct client *c, uint64_t account)
{
    for (unsigned i = 0; account && i < model.mailbox_n; i++) {
        const struct model_mailbox *m = &model.mailboxes[i];
        if (m->n > 0) {
            client_submission_delay(c, account, &m->at[sim_below(m->n)], year_ms);
            return;
        }
    }
}

static void user_remove(struct client *c, char *address)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserRemove op = MERLION__USER_REMOVE__INIT;
    op.address = address;
    command.op_case = MERLION__COMMAND__OP_USER_REMOVE;
    command.user_remove = &op;
    client_propose(c, &command, NULL);
}

static void upkeep(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Upkeep op = MERLION__UPKEEP__INIT;
    command.op_case = MERLION__COMMAND__OP_UPKEEP;
    command.upkeep = &op;
    for (uint64_t steps = sim_below(UPKEEP_STEPS_MAX); steps > 0; steps--)
        if (client_propose(c, &command, NULL) != 0)
            return;
}

void client_leaver(struct client *c)
{
    uint64_t i = sim_below(LEAVERS);
    if (!accounts[i]) {
        client_domain_add(c, "leaver.test");
        client_user_add(c, addresses[i]);
    }
    message_delay(c, accounts[i]);
    if (sim_chance(400000)) {
        user_remove(c, addresses[i]);
        upkeep(c);
    }
}

bool model_leaver_run(const struct run *run)
{
    const Merlion__Command *c = run->c;
    for (unsigned i = 0; i < LEAVERS; i++) {
        if (c->op_case == MERLION__COMMAND__OP_USER_ADD && strcmp(c->user_add->address, addresses[i]) == 0) {
            if (run->r->status == 0)
                accounts[i] = run->r->id;
            return true;
        }
        if (c->op_case == MERLION__COMMAND__OP_USER_REMOVE && strcmp(c->user_remove->address, addresses[i]) == 0) {
            model_expect(run, accounts[i] ? 0 : ERR_NOTFOUND, "removing a user");
            if (accounts[i])
                model_submitter_remove(accounts[i]);
            accounts[i] = 0;
            return true;
        }
    }
    return false;
}
