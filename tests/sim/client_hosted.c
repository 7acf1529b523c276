/* Sessions that set the limits of domains, and add, remove and move their users. Names are drawn blindly, so many are refused. */
#include "store/domain_limits.h"
#include "store/queue.h"
#include "store/sending_limit.h"
#include "tests/sim/client.h"
#include "tests/sim/hosted.h"

static char *domains[HOSTED_DOMAINS] = {"h0.test", "h1.test"};

static char *address_draw(void)
{
    static char *addresses[HOSTED_DOMAINS * HOSTED_LOCALS] = {"p0@h0.test", "p1@h0.test", "p2@h0.test", "p3@h0.test",
                                                              "p0@h1.test", "p1@h1.test", "p2@h1.test", "p3@h1.test"};
    return addresses[sim_below(sizeof addresses / sizeof *addresses)];
}

static void attribute_set(struct client *c)
{
    static const struct {
        const char *name;
        bool storage;
        const char *values[3];
    } choices[] = {
        {DOMAIN_MAX_USERS, false, {"", "2", "3"}},
        {DOMAIN_RATE, false, {"", "3", "12"}},
        {DOMAIN_SUSPENDED, false, {"", "", SUSPENDED_ACCEPT}},
        {DOMAIN_QUOTA, true, {"", "100", "200"}},
        {DOMAIN_MEASURED, true, {"", "100", "150"}},
    };
    struct arena arena = {0};
    Merlion__Command command;
    uint64_t i = sim_below(sizeof choices / sizeof *choices);
    const char *domain = choices[i].storage ? "sim.test" : domains[sim_below(HOSTED_DOMAINS)];
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_domain(slice_str(domain)),
                           slice_str(choices[i].name), slice_str(choices[i].values[sim_below(3)]));
    client_propose(c, &command, NULL);
    arena_close(&arena);
}

static void own_limit_set(struct client *c)
{
    static const char *const values[] = {"", "", "2 0 1", "20 0 0", "20 0 1", "0 4 0"};
    struct arena arena = {};
    Merlion__Command command;
    const unsigned domain = (unsigned)sim_below(HOSTED_DOMAINS);
    const uint64_t account = model_hosted_account(domain, (unsigned)sim_below(HOSTED_LOCALS));
    if (account == 0 || hosted_hides())
        return;
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_account(account),
                           SLICE_LITERAL(USER_SENDING_LIMIT),
                           slice_str(values[sim_below(sizeof values / sizeof *values)]));
    client_propose(c, &command, nullptr);
    arena_close(&arena);
}

static void domain_add(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__DomainAdd op = MERLION__DOMAIN_ADD__INIT;
    op.name = domains[sim_below(HOSTED_DOMAINS)];
    command.op_case = MERLION__COMMAND__OP_DOMAIN_ADD;
    command.domain_add = &op;
    client_propose(c, &command, NULL);
}

static void user_add(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserAdd op = MERLION__USER_ADD__INIT;
    op.address = address_draw();
    op.hidden = hosted_hides() && sim_chance(600000);
    command.op_case = MERLION__COMMAND__OP_USER_ADD;
    command.user_add = &op;
    client_propose(c, &command, NULL);
}

/* Unlocks the user, mostly as an activation. */
static void user_activate(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserSet op = MERLION__USER_SET__INIT;
    op.address = address_draw();
    op.has_locked = true;
    if (sim_chance(600000))
        op.activate = model_hosted_account((unsigned)(op.address[4] - '0'), (unsigned)(op.address[1] - '0'));
    command.op_case = MERLION__COMMAND__OP_USER_SET;
    command.user_set = &op;
    client_propose(c, &command, NULL);
}

static void user_remove(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserRemove op = MERLION__USER_REMOVE__INIT;
    op.address = address_draw();
    command.op_case = MERLION__COMMAND__OP_USER_REMOVE;
    command.user_remove = &op;
    client_propose(c, &command, NULL);
}

static void user_rename(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__UserRename op = MERLION__USER_RENAME__INIT;
    op.from = address_draw();
    op.to = address_draw();
    op.no_alias = true;
    command.op_case = MERLION__COMMAND__OP_USER_RENAME;
    command.user_rename = &op;
    client_propose(c, &command, NULL);
}

struct items {
    uint64_t at[4];
    size_t n;
};

static bool item_draw(void *arg, const struct store_queue_item *i)
{
    struct items *items = arg;
    if (sim_chance(i->flags & QUEUE_LOCAL ? 700000 : 100000))
        items->at[items->n++] = i->id;
    return items->n < sizeof items->at / sizeof *items->at;
}

/* Whether or not there is room, and also for some remote items. */
static void waiting_deliver(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__QueueControl op = MERLION__QUEUE_CONTROL__INIT;
    struct items items = {0};
    struct store_view *v;
    if (store_view_open(c->node->store, &v) != 0)
        return;
    store_queue_item_each(v, 0, item_draw, &items);
    store_view_close(&v);
    op.action = MERLION__QUEUE_CONTROL__ACTION__DELIVER;
    op.items = items.at;
    op.n_items = items.n;
    command.op_case = MERLION__COMMAND__OP_QUEUE_CONTROL;
    command.queue_control = &op;
    client_propose(c, &command, NULL);
}

void client_hosted_wait(struct client *c, Merlion__Deliver *d, struct waiting_entry *e)
{
    *e = (struct waiting_entry){MERLION__WAITING__INIT, MERLION__ENQUEUE__INIT, MERLION__QUEUE_RECIPIENT__INIT,
                                &e->named};
    e->named.address = "list@sim.test";
    e->envelope.expires_ms = replication_time_ms(c->node->r) + (int64_t)sim_below(4000);
    e->waiting.envelope = &e->envelope;
    e->waiting.named = &e->named_list;
    e->waiting.n_named = 1;
    d->waiting = &e->waiting;
}

void client_hosted(struct client *c)
{
    static void (*const acts[])(struct client *) = {attribute_set, attribute_set,   attribute_set,   domain_add,
                                                    user_add,      user_add,        user_add,        user_remove,
                                                    user_rename,   waiting_deliver, waiting_deliver, own_limit_set};
    if (hosted_hides() && sim_chance(200000))
        user_activate(c);
    else
        acts[sim_below(sizeof acts / sizeof *acts)](c);
}

void client_hosted_submit(Merlion__Deliver *d)
{
    unsigned domain = (unsigned)sim_below(HOSTED_DOMAINS);
    d->submitter = d->enqueue->account = model_hosted_account(domain, (unsigned)sim_below(HOSTED_LOCALS));
}
