/* Keys that sign a domain's mail. */
#include "node/admin/domains/dkim.h"
#include "node/core/cluster/setting.h"
#include "node/transport/domain/check.h"
#include "node/core/settings/dkim_keys.h"
#include "store/binary.h"
#include "store/command.pb-c.h"
#include "store/domain_place.h"
#include "store/domains.h"

/* ---- new keys ---- */

struct making {
    struct hashing_job job;
    struct admin_call *call;
    unsigned n;
    struct new_keys {
        char setting[300];
        struct sign_key *made[2]; /* by kind */
    } of[1 + DOMAIN_ALIASES_MAX]; /* the domain, then its aliases */
};

static void keys_make(struct compute_job *job)
{
    struct making *m = container_of(job, struct making, job.job);
    for (struct new_keys *k = m->of; k < m->of + m->n; k++) {
        k->made[SIGN_RSA] = sign_key_make(SIGN_RSA);
        k->made[SIGN_ED25519] = sign_key_make(SIGN_ED25519);
    }
}

/* The setting's text of the domain, copied; or the call fails. */
static bool keys_load(struct admin_call *c, char setting[300], struct buf *text_r)
{
    struct slice domain = slice_str(arg(c, "name")), text;
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    bool ours = store_domain_place(v, domain) == DOMAIN_HERE && dkim_keys_setting(domain, setting, 300);
    if (ours && store_setting_get(v, slice_str(setting), &text) == 0)
        buf_append_slice(text_r, text);
    if (!ours)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl domain list", "no such domain: %s", arg(c, "name"));
    return ours;
}

/* The aliases that are to get keys together with the domain: when it gets its first ones, those that have none. */
static void unsigned_aliases_each(struct admin_call *c, void (*each)(void *context, const char *setting), void *context)
{
    struct slice domain = slice_str(arg(c, "name"));
    struct slice text;
    char setting[300];
    struct store_view *v = dkim_keys_setting(domain, setting, sizeof setting) ? admin_view_if_possible(c) : NULL;
    if (!v)
        return;
    bool is_first = store_setting_get(v, slice_str(setting), &text) != 0;
    struct slice rest = store_domain_aliases(v, domain);
    for (struct slice alias = slice_word(&rest); is_first && alias.n > 0; alias = slice_word(&rest))
        if (dkim_keys_setting(alias, setting, sizeof setting) && store_setting_get(v, slice_str(setting), &text) != 0)
            each(context, setting);
}

/* One command sets all keys. */
struct keys_command {
    struct making *making;
    Merlion__Setting *list[1 + DOMAIN_ALIASES_MAX];
    size_t n;
};

static void keys_add(struct keys_command *k, struct new_keys *keys, struct slice old_text)
{
    AUTO_BUF text = {};
    Merlion__Setting *one = k->list[k->n++] = PROTO_NEW(admin_arena(k->making->call), Setting, setting);
    dkim_keys_renew(k->making->call->host->services->replication, keys->setting, old_text, keys->made, &text);
    one->name = keys->setting;
    one->value =
        (ProtobufCBinaryData){buf_len(&text), (uint8_t *)arena_str(admin_arena(k->making->call), buf_slice(&text))};
}

/* An alias may have been removed or signed while the keys were generated. */
static void alias_keys_add(void *arg, const char *setting)
{
    struct keys_command *k = arg;
    for (struct new_keys *keys = k->making->of + 1; keys < k->making->of + k->making->n; keys++)
        if (strcmp(keys->setting, setting) == 0)
            keys_add(k, keys, SLICE_LITERAL(""));
}

static void aliases_note(struct admin_call *c, json_t *data)
{
    admin_note(data, json_sprintf("Its domain aliases have keys and records of their own: run mailctl "
                                  "domain dns for each name in mailctl domain alias list %s.",
                                  arg(c, "name")));
}

static void keys_propose(struct making *m, struct slice old_text)
{
    struct keys_command k = {.making = m};
    struct setting_command set;
    keys_add(&k, m->of, old_text);
    unsigned_aliases_each(m->call, alias_keys_add, &k);
    setting_command(&set, m->of->setting, old_text);
    set.op.set = k.list;
    set.op.n_set = k.n;
    if (k.n > 1)
        m->call->after = aliases_note;
    admin_propose(m->call, &set.command, "name", NULL);
}

static void keys_made(struct task *t)
{
    struct making *m = container_of(t, struct making, job.job.task);
    AUTO_BUF old_text = {};
    admin_turn_begin(m->call);
    if (m->job.status)
        admin_fail(m->call, m->job.status, NULL, "the node is too busy to generate keys: try again later");
    else if (keys_load(m->call, m->of->setting, &old_text))
        keys_propose(m, buf_slice(&old_text));
    admin_turn_end(m->call);
    for (struct new_keys *k = m->of; k < m->of + m->n; k++) {
        sign_key_free(&k->made[0]);
        sign_key_free(&k->made[1]);
    }
    mem_free(m);
}

static void alias_plan(void *arg, const char *setting)
{
    struct making *m = arg;
    if (m->n <= DOMAIN_ALIASES_MAX)
        (void)snprintf(m->of[m->n++].setting, sizeof m->of->setting, "%s", setting);
}

void admin_dkim_generate(struct admin_call *c)
{
    struct making *m = mem_zalloc(sizeof *m);
    m->call = c;
    m->n = 1;
    unsigned_aliases_each(c, alias_plan, m);
    m->job = (struct hashing_job){.job = {.task.run = keys_made, .home = &c->host->loop->queue, .work = keys_make}};
    hashing_submit(c->host->services->hashing, &m->job);
}

/* How many the domain has, and dkim_keys_have_room; or the call fails. */
static bool keys_count(struct admin_call *c, unsigned *n_r, bool *room_r)
{
    char setting[300];
    AUTO_BUF text = {};
    struct dkim_keys keys;
    bool there = keys_load(c, setting, &text);
    dkim_keys_read(buf_slice(&text), &keys);
    *n_r = keys.n;
    *room_r = dkim_keys_have_room(&keys, replication_trusted_ms(c->host->services->replication));
    return there;
}

static void rotation_decide(struct admin_call *c, const struct list *findings)
{
    static const char hint[] =
        "publish the records that mailctl domain dns prints; mailctl domain unsign deletes all keys";
    const struct domain_finding *needed = domain_key_needed(findings);
    unsigned n;
    bool room;
    if (!admin_needs_member(c) || !keys_count(c, &n, &room))
        return;
    if (needed)
        admin_fail(c, ERR_EXISTS, hint, "rotating would delete the DKIM key %s, and no newer key is published in DNS",
                   needed->name);
    else if (!room)
        admin_fail(c, ERR_EXISTS, hint,
                   "the DKIM keys of %s were rotated %d times within a week: another rotation would delete keys that "
                   "may still be in use",
                   arg(c, "name"), DKIM_KEYS_KEPT - 1);
    else
        admin_dkim_generate(c);
}

static void published_found(void *c, const struct list *findings)
{
    admin_turn_begin(c);
    rotation_decide(c, findings);
    admin_turn_end(c);
}

/* The oldest keys have to go: only DNS knows whether they still sign. */
static void published_ask(struct admin_call *c)
{
    struct domain_records r;
    struct err_detail e;
    const struct domain_check_config config = {.loop = c->host->loop,
                                               .services = c->host->services,
                                               .resolvers = c->host->config->queue_resolvers,
                                               .done = published_found,
                                               .arg = c};
    c->status.n = 0; /* no hosts */
    int rc = domain_records_open(&r, c->host->services, arg(c, "name"), &c->status);
    if (rc) {
        admin_fail(c, rc, NULL, "cannot read the metadata store: %s", err_text(rc));
        return;
    }
    domain_records_keys_only(&r);
    rc = domain_check_begin(&config, &r, &e);
    if (rc)
        admin_fail(c, rc, NULL, "%s", e.text);
}

static void domain_sign(struct admin_call *c)
{
    unsigned n;
    bool room;
    if (!keys_count(c, &n, &room))
        return;
    if (n > 0 && !admin_arg_bool(&c->request, "rotate"))
        admin_fail(c, ERR_EXISTS, "see: mailctl domain dns; use --rotate to generate new keys",
                   "%s already has DKIM keys", arg(c, "name"));
    else if (n == DKIM_KEYS_MAX)
        published_ask(c);
    else
        admin_dkim_generate(c);
}

static void domain_unsign(struct admin_call *c)
{
    char setting[300];
    AUTO_BUF text = {};
    struct setting_command keys;
    if (!keys_load(c, setting, &text))
        return;
    setting_command(&keys, setting, SLICE_LITERAL(""));
    admin_propose(c, &keys.command, "name", NULL);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_sign, 190, domain_sign,
    .name = "domain sign",
    .barrier = BARRIER_REQUIRED,
    .summary = "Enable DKIM signing for a domain, or rotate its keys",
    .about = "Generates an RSA and an Ed25519 DKIM key. Outbound mail is signed with a key only once its record is in "
             "DNS, so mail is not affected while you publish the records.\n\n"
             "--rotate generates new keys. Publish their records in addition to the old ones, and remove the old "
             "records a week later.\n\n"
             "A domain alias has its own keys. When a domain gets its first keys, so do those of its aliases that have none.",
    .manual = "guide/dkim.md",
    .examples =
        "mailctl domain sign example.org\nmailctl domain dns example.org\nmailctl domain sign example.org --rotate\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             {"rotate", ADMIN_BOOL,
              .help = "generate new keys; the current ones stay in use until the new ones are published"}},
    .destroys = NOTHING,
    .done = "The DKIM keys are ready. Publish the records that mailctl domain dns %s prints.\n",
    .route = {"POST", "/domains/{name}/dkim", "{name}"},
    .access = {.roles = DOMAIN_ADMIN, BY_NAME, .free = "rotate"})

ADMIN_OPERATION(domain_unsign, 200, domain_unsign,
    .name = "domain unsign",
    .barrier = BARRIER_REQUIRED,
    .summary = "Disable DKIM signing for a domain and delete its keys",
    .about = "",
    .manual = "guide/dkim.md",
    .examples = "mailctl domain unsign example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}},
    .destroys = "the domain's DKIM keys",
    .confirm = "Delete the DKIM keys of %s?",
    .done = "Mail from %s is no longer DKIM-signed.\n",
    .route = {"DELETE", "/domains/{name}/dkim", "{name}"},
    .access = {.roles = DOMAIN_ADMIN, BY_NAME})
