#include "node/transport/delivery/sieve/sequence.h"

#include "node/transport/delivery/sieve/operator.h"
#include "store/secured.h"

/* A script in the store, before it is compiled. */
struct source {
    uint64_t version; /* 0: none applies */
    struct slice owner, name;
    bool by_user; /* it runs without the operator's privileges */
};

struct owners {
    struct store_sieve cluster, domain, account;
};

static void owners_get(struct store_view *v, const struct store_account *account, struct owners *o_r)
{
    struct slice domain = slice_from(account->address, slice_find(account->address, '@') + 1);
    (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_CLUSTER}, &o_r->cluster);
    (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_DOMAIN, .domain = domain}, &o_r->domain);
    (void)store_sieve_get(v, &(struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = account->id},
                          &o_r->account);
    o_r->domain.owner.domain = domain;
}

static struct source source_of(const struct store_script *script, struct slice owner)
{
    return (struct source){
        .version = script->version, .owner = owner, .name = script->name, .by_user = script->role == SCRIPT_ACTIVE};
}

static struct source vacation_source(struct store_view *v, uint64_t version, int64_t now_ms)
{
    struct store_vacation vacation;
    bool active =
        version && store_vacation_get(v, version, &vacation) == 0 && sieve_operator_vacation_active(&vacation, now_ms);
    return (struct source){.version = active ? version : 0,
                           .name = SLICE_LITERAL("mailctl user vacation"),
                           .by_user = active && vacation.by_user};
}

static struct source forward_source(struct store_view *v, uint64_t version)
{
    struct store_forward forward;
    bool by_user = version && store_forward_get(v, version, &forward) == 0 && forward.by_user;
    return (struct source){.version = version, .name = SLICE_LITERAL("mailctl user forward"), .by_user = by_user};
}

static struct source source_at(struct store_view *v, const struct owners *o, enum sieve_position position,
                               int64_t now_ms)
{
    switch (position) {
    case SIEVE_CLUSTER_BEFORE:
        return source_of(&o->cluster.before, SLICE_LITERAL("cluster"));
    case SIEVE_DOMAIN_BEFORE:
        return source_of(&o->domain.before, o->domain.owner.domain);
    case SIEVE_OPERATOR_VACATION:
        return vacation_source(v, o->account.vacation, now_ms);
    case SIEVE_OPERATOR_FORWARD:
        return forward_source(v, o->account.forward);
    case SIEVE_USER:
        return source_of(&o->account.active, SLICE_LITERAL(""));
    case SIEVE_DOMAIN_AFTER:
        return source_of(&o->domain.after, o->domain.owner.domain);
    default:
        return source_of(&o->cluster.after, SLICE_LITERAL("cluster"));
    }
}

/* "example.org/policy", or just the name of a user's script. */
static struct slice stage_name(struct arena *a, const struct source *s)
{
    if (s->owner.n == 0)
        return arena_copy(a, s->name);
    size_t n = s->owner.n + 1 + s->name.n;
    uint8_t *name = arena_alloc(a, n);
    memcpy(name, s->owner.p, s->owner.n);
    name[s->owner.n] = '/';
    memcpy(name + s->owner.n + 1, s->name.p, s->name.n);
    return slice_make(name, n);
}

static int compile(struct lru *cache, struct store_view *v, enum sieve_position position, uint64_t version,
                   struct sieve_script **script_r, struct sieve_error *error_r)
{
    struct store_vacation vacation;
    struct store_forward forward;
    AUTO_BUF generated = {};
    struct slice text = {0};
    int rc;
    *error_r = (struct sieve_error){.text = "the script cannot be read"};
    if (position == SIEVE_OPERATOR_VACATION) {
        rc = store_vacation_get(v, version, &vacation);
        if (rc == 0)
            sieve_operator_vacation_write(&vacation, &generated);
    } else if (position == SIEVE_OPERATOR_FORWARD) {
        rc = store_forward_get(v, version, &forward);
        if (rc == 0)
            sieve_operator_forward_write(&forward, &generated);
    } else {
        rc = store_script_text(v, version, &text);
    }
    if (rc == 0)
        rc = sieve_compile(buf_len(&generated) ? buf_slice(&generated) : text, script_r, error_r);
    if (rc == 0)
        sieve_cache_put(cache, version, *script_r);
    return rc;
}

static void stage_add(struct sieve_sequence *s, enum sieve_position position, struct sieve_stage stage)
{
    size_t targets = 0;
    if (position == SIEVE_OPERATOR_FORWARD && stage.by_operator && stage.script)
        (void)sieve_script_references(stage.script, &targets);
    if (targets > s->redirects_max)
        s->redirects_max = (unsigned)targets;
    s->positions[s->count] = position;
    s->stages[s->count++] = stage;
}

bool sieve_sequence_load(struct sieve_sequence *s, struct lru *cache, struct store_view *v, struct arena *a,
                         const struct store_account *account, int64_t now_ms, bool may_compile)
{
    struct owners owners;
    owners_get(v, account, &owners);
    if (s->redirects_max == 0)
        s->redirects_max = sieve_redirects_max(v);
    for (; s->next < SIEVE_POSITIONS; s->next++) {
        struct source source = source_at(v, &owners, s->next, now_ms);
        if (source.version == 0 || (s->next == SIEVE_OPERATOR_FORWARD && s->without_forward))
            continue;
        struct sieve_stage stage = {.script = sieve_cache_get(cache, source.version), .by_operator = !source.by_user};
        if (!stage.script && !may_compile)
            return false;
        stage.name = stage_name(a, &source);
        may_compile &= stage.script != NULL;
        struct sieve_error error;
        if (!stage.script && compile(cache, v, s->next, source.version, &stage.script, &error) != 0) {
            error.line = error.line ? error.line : 1; /* an origin without a line is not shown */
            stage.error = memcpy(arena_alloc(a, sizeof error), &error, sizeof error);
        }
        stage_add(s, s->next, stage);
    }
    return true;
}

unsigned sieve_sequence_needs(const struct sieve_sequence *s)
{
    unsigned needs = 0;
    for (size_t i = 0; i < s->count; i++)
        needs |= s->stages[i].script ? sieve_script_needs(s->stages[i].script) : 0;
    return needs;
}

void sieve_sequence_close(struct sieve_sequence *s)
{
    for (size_t i = 0; i < s->count; i++)
        sieve_script_unref(&s->stages[i].script);
    *s = (struct sieve_sequence){0};
}

/* An origin does not tell a personal script from a global one of the same name, so the older one counts. */
bool sieve_sequence_script(const struct sieve_sequence *s, struct store_view *v, uint64_t account,
                           const struct sieve_origin *origin, struct store_script *script_r)
{
    struct owners o;
    struct store_account a;
    struct store_script global;
    if (store_account_get(v, account, &a) != 0)
        return false;
    owners_get(v, &a, &o);
    if (slice_eq(origin->script, s->stages[origin->stage].name)) {
        const struct store_script at[SIEVE_POSITIONS] = {[SIEVE_CLUSTER_BEFORE] = o.cluster.before,
                                                         [SIEVE_DOMAIN_BEFORE] = o.domain.before,
                                                         [SIEVE_USER] = o.account.active,
                                                         [SIEVE_DOMAIN_AFTER] = o.domain.after,
                                                         [SIEVE_CLUSTER_AFTER] = o.cluster.after};
        *script_r = at[s->positions[origin->stage]];
        return script_r->version != 0;
    }
    const bool is_personal = store_script_find(&o.account, origin->script, script_r) == 0;
    if (store_script_find(&o.cluster, origin->script, &global) == 0 &&
        (!is_personal || global.modified_ms < script_r->modified_ms))
        *script_r = global;
    return script_r->version != 0;
}

int sieve_script_load(struct lru *cache, struct store_view *v, uint64_t account, struct slice name, bool by_operator,
                      struct sieve_script **script_r)
{
    const struct script_owner owner = {.kind = account ? SCRIPT_OWNER_ACCOUNT : SCRIPT_OWNER_CLUSTER,
                                       .account = account};
    struct store_sieve all;
    struct store_script found;
    struct sieve_error error;
    if (store_sieve_get(v, &owner, &all) != 0 || store_script_find(&all, name, &found) != 0 ||
        (by_operator && account && script_is_suspect(v, account, &found)))
        return ERR_NOTFOUND;
    *script_r = sieve_cache_get(cache, found.version);
    return *script_r ? 0 : compile(cache, v, SIEVE_USER, found.version, script_r, &error);
}
