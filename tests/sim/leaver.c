#include "tests/sim/leaver.h"

#include "store/removed_users.h"
#include "store/safe_defaults.h"
#include "tests/sim/email.h"

enum { LEAVERS = 3, UPKEEP_STEPS_MAX = 40 };
static const int64_t year_ms = (int64_t)365 * 24 * 3600 * 1000;

static char *addresses[LEAVERS] = {"u0@leaver.test", "u1@leaver.test", "u2@leaver.test"};
static uint64_t accounts[LEAVERS]; /* 0: there is no such user */
static uint64_t kept[LEAVERS];     /* the last removed account of the address that can be reinstated, or 0 */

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

/* removed: a kept account to erase, or 0. */
static void user_remove(struct client *c, char *address, uint64_t removed)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserRemove op = MERLION__USER_REMOVE__INIT;
    op.address = address;
    op.erase = sim_chance(300000);
    op.removed = removed;
    command.op_case = MERLION__COMMAND__OP_USER_REMOVE;
    command.user_remove = &op;
    client_propose(c, &command, NULL);
}

static void user_reinstate(struct client *c, char *address, uint64_t account)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserReinstate op = MERLION__USER_REINSTATE__INIT;
    op.address = address;
    op.account = account;
    command.op_case = MERLION__COMMAND__OP_USER_REINSTATE;
    command.user_reinstate = &op;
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
    if (kept[i] && sim_chance(600000))
        user_reinstate(c, addresses[i], kept[i]);
    else if (kept[i] && sim_chance(500000))
        user_remove(c, addresses[i], kept[i]);
    if (!accounts[i]) {
        client_domain_add(c, "leaver.test");
        client_user_add(c, addresses[i]);
    }
    message_delay(c, accounts[i]);
    if (sim_chance(400000)) {
        user_remove(c, addresses[i], 0);
        upkeep(c);
    }
}

/* No history lasts for deleted.days. An account that a later removal has displaced from `kept` stays as it is. */
static void model_remove(const struct run *run, unsigned i)
{
    const Merlion__UserRemove *c = run->c->user_remove;
    uint64_t *account = c->removed ? &kept[i] : &accounts[i];
    if (c->removed && c->removed != kept[i]) {
        if (run->r->status == 0)
            model_submitter_remove(c->removed);
        return;
    }
    model_expect(run, *account ? 0 : ERR_NOTFOUND, "removing a user");
    if (*account && !c->removed && !c->erase && plan.keep && check_format() >= STORE_FORMAT_SAFE_DEFAULTS)
        kept[i] = *account;
    else if (*account)
        model_submitter_remove(*account);
    *account = 0;
}

static void model_reinstate(const struct run *run, unsigned i)
{
    const uint64_t account = run->c->user_reinstate->account;
    if (account == kept[i]) {
        model_expect(run, accounts[i] ? ERR_EXISTS : 0, "reinstating a user");
        kept[i] = accounts[i] ? account : 0;
    }
    if (run->r->status == 0)
        accounts[i] = account;
}

void check_leavers_kept(struct store_view *v)
{
    struct store_account a;
    for (unsigned i = 0; i < LEAVERS; i++)
        if ((store_account_find(v, slice_str(addresses[i]), &a) == 0 ? a.id : 0) != accounts[i] ||
            (kept[i] && (!store_account_is_removed(v, kept[i]) || store_account_get(v, kept[i], &a) == 0)))
            sim_fail(&sim_counts.lost, "the present or the removed user of %s is not as in the log", addresses[i]);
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
            model_remove(run, i);
            return true;
        }
        if (c->op_case == MERLION__COMMAND__OP_USER_REINSTATE &&
            strcmp(c->user_reinstate->address, addresses[i]) == 0) {
            model_reinstate(run, i);
            return true;
        }
    }
    return false;
}
