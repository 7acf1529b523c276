/* Attributes in the model (plan.attributes). Names are digits or "app-passwords", and values one letter. Accounts also have
 * the log of their deleted folders, which must have the latest deletion. */
#include "tests/sim/check_model.h"

#include "base/err.h"
#include "store/attributes.h"
#include "store/deleted_folders.h"
#include "store/safe_defaults.h"
#include "store/tables/schema.h"

enum { CLUSTER, DOMAINS, ALIASES = DOMAINS + 2, FIRST_ACCOUNT = ALIASES + 2, OWNERS = FIRST_ACCOUNT + MODEL_ACCOUNTS };
enum { APP_PASSWORDS = MODEL_ATTRIBUTES, VALUES };
static const char *const names[FIRST_ACCOUNT] = {"", "a0.test", "a1.test", "a0@sim.test", "a1@sim.test"};

static struct owner {
    bool exists;                          /* of domains and aliases */
    uint8_t values[VALUES];               /* 0: not set */
    char deleted[MODEL_MAILBOX_NAME_MAX]; /* the latest folder that the log must have */
    int64_t deleted_ms;
} owners[OWNERS];

/* NULL: a domain or alias of another part of the simulation. */
static struct owner *owner_named(const char *name)
{
    for (unsigned i = DOMAINS; i < FIRST_ACCOUNT; i++)
        if (strcmp(names[i], name) == 0)
            return &owners[i];
    return NULL;
}

static struct owner *owner_of(const Merlion__AttributeOwner *m)
{
    if (m->account)
        return &owners[FIRST_ACCOUNT + (model_account(m->account) - model.accounts)];
    return m->cluster ? &owners[CLUSTER] : owner_named(m->domain[0] ? m->domain : m->alias);
}

static uint8_t letter(ProtobufCBinaryData value)
{
    return value.len ? value.data[0] : 0;
}

static unsigned index_of(const uint8_t *name)
{
    return name[0] == 'a' ? APP_PASSWORDS : (unsigned)(name[0] - '0');
}

static uint8_t *value_of(const Merlion__AttributeChange *c)
{
    return &owner_of(c->owner)->values[index_of(c->name.data)];
}

static int change_status(const Merlion__AttributesSet *set, size_t i)
{
    const Merlion__AttributeChange *c = set->changes[i];
    for (size_t k = 0; k < i; k++)
        if (value_of(set->changes[k]) == value_of(c))
            return ERR_INVALID;
    if (!c->owner->cluster && !c->owner->account && !owner_of(c->owner)->exists)
        return ERR_NOTFOUND;
    return c->has_expected && *value_of(c) != letter(c->expected) ? ERR_CONFLICT : 0;
}

static void attributes_set(const struct run *run)
{
    const Merlion__AttributesSet *set = run->c->attributes_set;
    int refusal = check_format() < STORE_FORMAT_ATTRIBUTES ? ERR_VERSION : 0;
    for (size_t i = 0; i < set->n_changes && refusal == 0; i++) {
        int status = change_status(set, i);
        refusal = status == ERR_INVALID || !set->changes[i]->optional ? status : 0;
    }
    model_expect(run, refusal, "attributes");
    for (size_t i = 0; i < set->n_changes && refusal == 0; i++) {
        int status = change_status(set, i);
        if (status != (run->r->n_account_status ? run->r->account_status[i] : 0))
            sim_fail(&sim_counts.lost, "the status of an optional attribute change is not %d", status);
        if (status == 0)
            *value_of(set->changes[i]) = letter(set->changes[i]->value);
    }
}

static void owner_add(const struct run *run, const char *name, Merlion__Attribute *const *given, size_t n)
{
    struct owner *o = owner_named(name);
    if (!o || run->r->status)
        return;
    o->exists = true;
    for (size_t i = 0; i < n && check_format() >= STORE_FORMAT_ATTRIBUTES; i++)
        o->values[given[i]->name.data[0] - '0'] = letter(given[i]->value);
}

static void owner_remove(const struct run *run, const char *name)
{
    struct owner *o = owner_named(name);
    if (!o)
        return;
    model_expect(run, o->exists ? 0 : ERR_NOTFOUND, "removing an owner of attributes");
    *o = (struct owner){0};
}

static void password_set(const struct run *run)
{
    const Merlion__UserSet *u = run->c->user_set;
    bool is_reset = u->password[0] && !u->password_was[0] && !u->keep_app_passwords;
    if (is_reset && run->r->status == 0 && check_format() >= STORE_FORMAT_SAFE_DEFAULTS)
        owners[FIRST_ACCOUNT + (model_account(run->r->id) - model.accounts)].values[APP_PASSWORDS] = 0;
}

/* An account with a quota may retain too much already. */
static void folder_deleted(const struct run *run)
{
    const struct model_account *a = model_account(run->c->mailbox_delete->account);
    if (run->r->status || !(a->held || (plan.keep && a->quota == 0)) || check_format() < STORE_FORMAT_SAFE_DEFAULTS)
        return;
    struct owner *o = &owners[FIRST_ACCOUNT + (a - model.accounts)];
    snprintf(o->deleted, sizeof o->deleted, "%s", run->c->mailbox_delete->name);
    o->deleted_ms = model.time_ms;
}

void model_attributes_run(const struct run *run)
{
    const Merlion__Command *c = run->c;
    if (c->op_case == MERLION__COMMAND__OP_ATTRIBUTES_SET)
        attributes_set(run);
    else if (c->op_case == MERLION__COMMAND__OP_USER_SET)
        password_set(run);
    else if (c->op_case == MERLION__COMMAND__OP_MAILBOX_DELETE)
        folder_deleted(run);
    else if (c->op_case == MERLION__COMMAND__OP_DOMAIN_ADD)
        owner_add(run, c->domain_add->name, c->domain_add->attributes, c->domain_add->n_attributes);
    else if (c->op_case == MERLION__COMMAND__OP_ALIAS_ADD)
        owner_add(run, c->alias_add->address, c->alias_add->attributes, c->alias_add->n_attributes);
    else if (c->op_case == MERLION__COMMAND__OP_DOMAIN_REMOVE)
        owner_remove(run, c->domain_remove->name);
    else if (c->op_case == MERLION__COMMAND__OP_ALIAS_REMOVE)
        owner_remove(run, c->alias_remove->address);
}

static struct attribute_owner owner_at(unsigned i)
{
    if (i >= FIRST_ACCOUNT)
        return owner_account(model.accounts[i - FIRST_ACCOUNT].id);
    if (i == CLUSTER)
        return owner_cluster();
    return i < ALIASES ? owner_domain(slice_str(names[i])) : owner_alias(slice_str(names[i]));
}

static bool value_note(void *values, struct slice name, struct slice value)
{
    if (!slice_istarts(name, SLICE_LITERAL(DELETED_FOLDER_PREFIX)))
        ((uint8_t *)values)[index_of(name.p)] = value.p[0];
    return true;
}

struct folder_log {
    const struct owner *owner;
    uint32_t n;
    bool has_latest;
};

static bool event_note(void *arg, struct slice, struct slice value)
{
    struct folder_log *log = arg;
    struct reader in = {.in = value};
    const int64_t time_ms = (int64_t)read_u64(&in);
    const uint8_t event = read_u8(&in);
    log->n++;
    log->has_latest |= time_ms == log->owner->deleted_ms && event != FOLDER_UNSUBSCRIBED &&
                       slice_eq(slice_from(in.in, 1), slice_str(log->owner->deleted));
    return true;
}

/* Returns the number of events. */
static uint32_t folder_log_check(struct store_view *v, unsigned i)
{
    struct folder_log log = {.owner = &owners[i]};
    store_attribute_each(v, owner_at(i), SLICE_LITERAL(DELETED_FOLDER_PREFIX), SLICE_LITERAL(""), event_note, &log);
    if (log.n > 0 && check_format() < STORE_FORMAT_SAFE_DEFAULTS)
        sim_fail(&sim_counts.other, "deleted folders are logged in format %u", check_format());
    if (owners[i].deleted[0] && !log.has_latest && model.time_ms - owners[i].deleted_ms < days_ms(KEEP_DAYS))
        sim_fail(&sim_counts.lost, "the deleted folder %.40s is not in the log", owners[i].deleted);
    return log.n;
}

void check_attributes_same(struct store_view *v)
{
    for (unsigned i = 0; i < FIRST_ACCOUNT + model.account_n; i++) {
        uint8_t have[VALUES] = {0};
        uint32_t count = folder_log_check(v, i);
        store_attribute_each(v, owner_at(i), SLICE_LITERAL(""), SLICE_LITERAL(""), value_note, have);
        for (unsigned k = 0; k < VALUES; k++)
            count += owners[i].values[k] != 0;
        if (memcmp(have, owners[i].values, sizeof have) != 0 || store_attribute_count(v, owner_at(i)) != count)
            sim_fail(&sim_counts.lost, "host %u: the attributes of owner %u are not those of the log",
                     sim_host_index(sim_host_now()), i);
    }
}
