/* A session's Sieve commands (plan.sieve): script management, and deliveries with the effects that scripts might choose. They
 * are proposed whatever the active format is. */
#include "tests/sim/client.h"

#include "base/clock.h"
#include "store/sieve.h"

enum { RECIPIENTS = 2, STORES = 3, FINGERPRINT = 16, ROUNDS_MAX = 2, UNKNOWN_ACCOUNT = 999 };

static uint64_t account_draw(void)
{
    return model.accounts[sim_below(model.account_n)].id;
}

static char *name_draw(void)
{
    static char *const names[MODEL_SCRIPTS] = {"0", "1", "2"};
    return names[sim_below(MODEL_SCRIPTS)];
}

static void script_change(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__ScriptOwner owner = MERLION__SCRIPT_OWNER__INIT;
    Merlion__ScriptPut put = MERLION__SCRIPT_PUT__INIT;
    Merlion__ScriptRename rename = MERLION__SCRIPT_RENAME__INIT;
    Merlion__ScriptDelete delete = MERLION__SCRIPT_DELETE__INIT;
    Merlion__ScriptActivate activate = MERLION__SCRIPT_ACTIVATE__INIT;
    uint64_t text = sim_random();
    owner.cluster = sim_chance(200000);
    owner.account = owner.cluster ? 0 : account_draw();
    command.actor = sim_chance(100000) ? account_draw() : owner.account;
    put.owner = rename.owner = delete.owner = activate.owner = &owner;
    put.name = rename.from = delete.name = activate.name = name_draw();
    switch (sim_below(5)) {
    case 0:
        rename.to = name_draw();
        command.op_case = MERLION__COMMAND__OP_SCRIPT_RENAME;
        command.script_rename = &rename;
        break;
    case 1:
        command.op_case = MERLION__COMMAND__OP_SCRIPT_DELETE;
        command.script_delete = &delete;
        break;
    case 2:
        activate.name = sim_chance(200000) ? "" : activate.name;
        activate.role = (Merlion__ScriptRole)(owner.cluster ? sim_between(SCRIPT_BEFORE, SCRIPT_AFTER) : SCRIPT_ACTIVE);
        command.op_case = MERLION__COMMAND__OP_SCRIPT_ACTIVATE;
        command.script_activate = &activate;
        break;
    default:
        put.text = (ProtobufCBinaryData){sizeof text, (uint8_t *)&text};
        command.op_case = MERLION__COMMAND__OP_SCRIPT_PUT;
        command.script_put = &put;
    }
    client_propose(c, &command, NULL);
}

static void setting_change(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__VacationSet vacation = MERLION__VACATION_SET__INIT;
    Merlion__ForwardSet forward = MERLION__FORWARD_SET__INIT;
    /* The flag takes no draw, and shorter texts make up for its two bytes, so it leaves the histories of seeds as they are. */
    bool by_user = sim_now_us() % 3 == 0;
    char *target = by_user ? "outside@far.test" : "elsewhere@far.test";
    char *text = by_user ? "no" : "away";
    vacation.account = forward.account = account_draw();
    command.actor = sim_chance(100000) ? vacation.account : 0;
    if (sim_chance(500000)) {
        vacation.text = sim_chance(700000) ? text : "";
        vacation.by_user = by_user && vacation.text[0];
        command.op_case = MERLION__COMMAND__OP_VACATION_SET;
        command.vacation_set = &vacation;
    } else {
        forward.targets = &target;
        forward.n_targets = sim_chance(700000);
        forward.by_user = by_user && forward.n_targets;
        command.op_case = MERLION__COMMAND__OP_FORWARD_SET;
        command.forward_set = &forward;
    }
    client_propose(c, &command, NULL);
}

static void change(struct client *c)
{
    if (sim_chance(250000))
        setting_change(c);
    else
        script_change(c);
}

/* ---- deliveries ---- */

struct key_draw {
    Merlion__SieveKey key;
    uint8_t digest[SIEVE_KEY_SIZE];
};

struct effects_draw {
    Merlion__SieveEffects effects;
    Merlion__SieveStore stores[STORES], *store_list[STORES], fallback;
    Merlion__SieveSend send, *send_list;
    Merlion__SieveKey *duplicate_list;
    Merlion__Deliver inner;
    struct key_draw vacation, duplicate;
    struct queue_entry *remote;
    uint64_t target, relied_on;
    char *keyword;
};

static Merlion__SieveKey *key_draw(struct key_draw *k)
{
    merlion__sieve_key__init(&k->key);
    k->digest[0] = (uint8_t)sim_below(MODEL_SIEVE_KEYS);
    k->key.key = (ProtobufCBinaryData){SIEVE_KEY_SIZE, k->digest};
    k->key.seconds = (uint32_t)sim_between(1, 8);
    k->key.refresh = sim_chance(300000);
    return &k->key;
}

static void stores_draw(struct effects_draw *e)
{
    static char *const mailboxes[] = {"", "INBOX", "Archive", "Missing"};
    e->keyword = (char *)(uintptr_t)model_keywords[0];
    e->effects.stores = e->store_list;
    e->effects.n_stores = sim_below(STORES + 1);
    for (size_t i = 0; i < e->effects.n_stores; i++) {
        Merlion__SieveStore *st = e->store_list[i] = &e->stores[i];
        merlion__sieve_store__init(st);
        st->create =
            i == 0 && sim_chance(200000); /* the first copy ignores the quota, so the result names the mailbox */
        st->mailbox = st->create ? "Filed" : mailboxes[sim_below(sizeof mailboxes / sizeof *mailboxes)];
        st->flags = (uint32_t)sim_below(8);
        st->keywords = &e->keyword;
        st->n_keywords = sim_chance(300000);
        st->body = sim_chance(200000);
    }
}

static void fallback_draw(struct effects_draw *e)
{
    merlion__sieve_store__init(&e->fallback);
    e->fallback.flags = (uint32_t)sim_below(8);
    e->fallback.keywords = &e->keyword;
    e->fallback.n_keywords = sim_chance(300000);
    e->fallback.body = sim_chance(500000);
    e->effects.fallback = &e->fallback;
}

static void send_draw(struct client *c, struct effects_draw *e)
{
    merlion__sieve_send__init(&e->send);
    merlion__deliver__init(&e->inner);
    e->send_list = &e->send;
    e->effects.sends = &e->send_list;
    e->effects.n_sends = 1;
    e->send.deliver = &e->inner;
    e->send.keep_on_failure = sim_chance(400000);
    e->send.by_operator = sim_chance(300000);
    e->send.body = !e->send.keep_on_failure;
    e->send.vacation = e->send.keep_on_failure ? NULL : key_draw(&e->vacation);
    if (sim_chance(300000)) {
        e->remote = client_enqueue(c, &e->inner);
        e->send.by_operator = true; /* the model's queue does not hold the redirects of a user who is locked later */
        for (size_t l = 0; l < QUEUE_ENTRY_LEGS;
             l++) /* the model's queue has no account whose mail may fail silently */
            for (size_t i = 0; i < QUEUE_ENTRY_RECIPIENTS; i++)
                e->remote->recipients[l][i].notify = 0;
        return;
    }
    e->target = sim_chance(200000) ? UNKNOWN_ACCOUNT : account_draw();
    e->inner.accounts = &e->target;
    e->inner.n_accounts = 1;
}

static void effects_draw(struct client *c, struct effects_draw *e, uint64_t account)
{
    merlion__sieve_effects__init(&e->effects);
    e->effects.account = account;
    e->effects.reason = sim_chance(700000) ? (uint32_t)sim_between(KEPT_FILTERED, KEPT_POLICY) : 0;
    e->effects.refused = sim_chance(100000);
    stores_draw(e);
    if (sim_chance(500000))
        fallback_draw(e);
    if (sim_chance(600000))
        send_draw(c, e);
    e->relied_on = sim_chance(200000) ? UNKNOWN_ACCOUNT : account_draw();
    e->effects.relies_on = &e->relied_on;
    e->effects.n_relies_on = sim_chance(200000);
    e->duplicate_list = key_draw(&e->duplicate);
    e->effects.duplicates = &e->duplicate_list;
    e->effects.n_duplicates = sim_chance(400000);
}

/* From the node's own state, which may be behind. Returns the log index of that state, or 0. */
static uint64_t duplicates_evaluate(struct client *c, struct effects_draw *e, size_t n)
{
    struct store_view *v;
    if (c->node->state != NODE_UP || store_view_open(c->node->store, &v))
        return 0;
    for (size_t i = 0; i < n; i++)
        e[i].duplicate.key.seen = store_sieve_key_present(v, e[i].effects.account, SIEVE_KEY_DUPLICATE,
                                                          e[i].duplicate.digest, clock_wall_ms());
    uint64_t index = store_view_index(v);
    store_view_close(&v);
    return index;
}

static void deliver(struct client *c)
{
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Deliver d = MERLION__DELIVER__INIT;
    struct effects_draw draws[RECIPIENTS] = {0};
    Merlion__SieveEffects *list[RECIPIENTS];
    uint64_t accounts[RECIPIENTS];
    struct client_body *original;
    struct client_body *other;
    Merlion__Body *other_body = client_body_inline(&other);
    uint64_t first = sim_below(model.account_n);
    d.body = client_body_inline(&original);
    d.sieve_bodies = &other_body;
    d.n_sieve_bodies = 1;
    d.accounts = accounts;
    d.sieve = list;
    d.n_accounts = d.n_sieve = model.account_n < RECIPIENTS ? 1 : sim_between(1, RECIPIENTS);
    d.internal_ms = clock_wall_ms();
    d.fingerprint = (ProtobufCBinaryData){FINGERPRINT, d.body->hash.data};
    for (size_t i = 0; i < d.n_accounts; i++) {
        accounts[i] = model.accounts[(first + i) % model.account_n].id;
        effects_draw(c, &draws[i], accounts[i]);
        list[i] = &draws[i].effects;
    }
    command.op_case = MERLION__COMMAND__OP_DELIVER;
    command.deliver = &d;
    int status;
    unsigned rounds = 0;
    do { /* evaluates again after a conflict, and retries as a sender does whose answer was lost */
        uint64_t index = duplicates_evaluate(c, draws, d.n_sieve);
        d.sieve_as_of = rounds == 0 ? index : 0;
        if (rounds == 0 && sim_chance(200000)) /* between evaluation and commit */
            change(c);
        d.sieve_final = ++rounds > ROUNDS_MAX || sim_chance(200000);
        status = client_propose(c, &command, NULL);
        d.again = true;
    } while (status == ERR_EXISTS || status == ERR_CONFLICT || status == ERR_TIMEOUT || sim_chance(150000));
    for (size_t i = 0; i < RECIPIENTS; i++)
        mem_free(draws[i].remote);
    client_body_free(&original);
    client_body_free(&other);
}

void client_sieve(struct client *c)
{
    if (sim_chance(400000))
        change(c);
    else
        deliver(c);
}
