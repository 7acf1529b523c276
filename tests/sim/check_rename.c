/* Renames and domain aliases in the model (plan.rename). Here a domain is renamed at once. The store does it in steps, which
 * no lookup may reveal; only the spelling of stored addresses may be the old one until Upkeep reports the end. */
#include "tests/sim/rename.h"

#include "store/address_places.h"
#include "store/account_names.h"
#include "store/address_change.h"
#include "store/address_history.h"
#include "store/address_release.h"
#include "store/attributes.h"
#include "store/conditions.h"
#include "store/domains.h"
#include "store/dormant.h"
#include "store/lists.h"
#include "store/old_server.h"
#include "store/reference.h"
#include "store/removal.h"
#include "store/safe_defaults.h"

/* Domains are numbered from 1: first the r*.test, then these two. */
enum { SIM = RENAME_DOMAINS + 1, SIM2, NAMES, TEXT = 32 };

struct place {
    unsigned domain; /* 0: no address */
    unsigned local;
};
/* What a place has lost with a removed alias. Domain 0 is the alias's own, under whatever name. */
struct lost {
    unsigned record; /* 0: nothing */
    unsigned spelling, owner_domain;
};
struct target_keys {
    uint64_t account;
    bool has_name;
    struct place name;
};
struct record {
    unsigned id; /* 0: none */
    bool has_references;
    int64_t removed_ms;
    struct target_keys former;
};
struct entry {
    struct lost lost;
    uint64_t account;    /* of a user */
    struct place target; /* of an alias */
    bool has_send_as;    /* which names the target */
    bool may_log_in;     /* OLD_LOGIN_ATTRIBUTE may be set */
    uint8_t former_of;   /* the directory entry whose former address it is, or 0 */
    bool emptied;        /* an alias whose target has been removed */
};
static struct domain {
    unsigned primary; /* 0: not local; its own number: not an alias */
    bool has_old_server;
    bool has_staff; /* DOMAIN_ID_ATTRIBUTE */
    struct place catch_all;
    struct lost lost;
    struct entry entries[RENAME_LOCALS];
    struct record records[RENAME_LOCALS];
} domains[NAMES];
static struct {
    unsigned from, to; /* 0: none is running */
    bool no_alias;
} running;
/* By the spelling of an address: who had it after the last command, and when it last changed hands, in seconds. */
static struct holder {
    uint64_t account;
    bool is_alias;
    int64_t released;
    uint64_t former; /* the last account that lost it, from STORE_FORMAT_NAME_HISTORY on */
    int64_t former_until_ms;
} holders[NAMES][RENAME_LOCALS];

static int64_t since_ms[NAMES]; /* of a name, while it is local */
static bool has_relay_sender[NAMES];
static bool has_lost_keys[NAMES]; /* the domain was removed, and no rename has brought DKIM keys since */

static const char *const names[NAMES] = {"", "r0.test", "r1.test", "r2.test", "sim.test", "sim2.test"};

static unsigned domain_of(const char *name)
{
    for (unsigned d = 1; d < NAMES; d++)
        if (strcmp(name, names[d]) == 0)
            return d;
    return 0;
}

static struct place place_of(const char *address)
{
    if (address[0] != 'p')
        return (struct place){0};
    return (struct place){domain_of(address + strlen("p0@")), (unsigned)(address[1] - '0')};
}

static struct slice text_of(struct place p, char out[TEXT])
{
    snprintf(out, TEXT, "p%u@%s", p.local, names[p.domain]);
    return slice_str(p.domain ? out : "");
}

static bool is_primary(unsigned d)
{
    return domains[d].primary == d;
}

static struct entry *entry_at(struct place p)
{
    return &domains[domains[p.domain].primary].entries[p.local];
}

static bool is_used(const struct entry *e)
{
    return e->account || e->target.domain || e->emptied;
}

static bool is_running(unsigned d)
{
    return d == running.from || d == running.to;
}

static bool is_same(struct place a, struct place b)
{
    return a.domain == b.domain && a.local == b.local;
}

/* A new reference to the old name of a running rename gets the new one. */
static struct place reference(const char *address)
{
    struct place p = place_of(address);
    if (p.domain && p.domain == running.from)
        p.domain = running.to;
    return p;
}

/* Before the name becomes local. */
static void tenure_begin(unsigned d)
{
    if (!domains[d].primary)
        since_ms[d] = check_format() >= STORE_FORMAT_TENURE ? model.time_ms : 0;
}

static void references_each(void (*each)(struct place *p, struct place from, struct place to), struct place from,
                            struct place to, bool skip_other_customers)
{
    for (unsigned d = 1; d < NAMES; d++) {
        if (skip_other_customers && domains[d].has_staff && d != from.domain && d != to.domain)
            continue;
        each(&domains[d].catch_all, from, to);
        for (unsigned l = 0; l < RENAME_LOCALS; l++)
            each(&domains[d].entries[l].target, from, to);
    }
}

/* ---- dormant references ---- */

static struct record *record_at(struct place p)
{
    struct record *r = &domains[domains[p.domain].primary].records[p.local];
    if (model.time_ms - r->removed_ms > (int64_t)DORMANT_DAYS * 24 * 3600 * 1000)
        *r = (struct record){0};
    return r;
}

static struct target_keys keys_of(struct place alias, struct place target)
{
    unsigned domain = domains[target.domain].primary ? domains[target.domain].primary : target.domain;
    struct target_keys keys = {.has_name = target.domain && !entry_at(target)->account,
                               .name = {domain == alias.domain ? 0 : domain, target.local}};
    for (unsigned hops = 0; target.domain && hops < NAMES * RENAME_LOCALS; hops++) {
        keys.account = entry_at(target)->account;
        target = entry_at(target)->target;
    }
    return keys;
}

/* An alias without a target keeps the record that it has. */
static void record_begin(struct place alias, struct place target)
{
    static unsigned last_id;
    struct record *r = record_at(alias);
    if (check_format() < STORE_FORMAT_DORMANT)
        return;
    if (target.domain || !r->has_references)
        *r = (struct record){.id = ++last_id, .former = keys_of(alias, target)};
    r->removed_ms = model.time_ms;
}

/* True: the place in domain d has lost the address. record: NULL for a user's. */
static bool place_lose(struct place *p, struct lost *lost, unsigned d, struct place removed, struct record *record)
{
    if ((domains[p->domain].primary != removed.domain && p->domain != removed.domain) || p->local != removed.local)
        return false;
    *lost = (struct lost){record ? record->id : 0, p->domain == removed.domain ? 0 : p->domain,
                          d == removed.domain ? 0 : d};
    if (record)
        record->has_references = true;
    *p = (struct place){0};
    return true;
}

static bool place_regain(struct place *p, struct lost lost, unsigned d, struct place alias, unsigned record)
{
    if (lost.record != record || (lost.owner_domain && domains[lost.owner_domain].primary != d))
        return false;
    bool keeps_spelling = domains[lost.spelling].primary == alias.domain && lost.spelling != running.from;
    *p = (struct place){keeps_spelling ? lost.spelling : alias.domain, alias.local};
    return true;
}

static void references_return(struct place first)
{
    struct place returned[NAMES * RENAME_LOCALS + 1] = {first};
    for (unsigned i = 0, n = 1; i < n; i++) {
        unsigned record = record_at(returned[i])->id;
        *record_at(returned[i]) = (struct record){0};
        for (unsigned d = 1; record && d < NAMES; d++) {
            (void)place_regain(&domains[d].catch_all, domains[d].lost, d, returned[i], record);
            for (unsigned l = 0; l < RENAME_LOCALS; l++) {
                struct entry *e = &domains[d].entries[l];
                if (place_regain(&e->target, e->lost, d, returned[i], record)) {
                    e->emptied = false;
                    returned[n++] = (struct place){d, l};
                }
            }
        }
    }
}

/* ---- commands: each returns whether it is accepted, and then has taken effect ---- */

static bool domain_add(const Merlion__DomainAdd *c, bool store_accepted)
{
    unsigned d = domain_of(c->name);
    struct place catch_all = reference(c->catch_all);
    if (catch_all.domain && catch_all.domain != d && !domains[catch_all.domain].primary)
        return false;
    /* Until a running rename reaches the catch-all, its new spelling counts as a change. */
    bool is_respelled = store_accepted && catch_all.domain == running.to;
    bool is_change = catch_all.domain && (is_respelled || !is_same(catch_all, domains[d].catch_all));
    if (domains[d].primary && (!is_primary(d) || !is_change))
        return false;
    bool has_old_server = check_format() >= STORE_FORMAT_ATTRIBUTES && c->n_attributes && c->attributes[0]->value.len;
    if ((has_old_server || !domains[d].primary) && is_running(d))
        return false;
    tenure_begin(d);
    domains[d].has_old_server = has_old_server;
    domains[d].has_staff |= check_format() >= STORE_FORMAT_ATTRIBUTES && c->n_attributes > 1;
    domains[d].primary = d;
    domains[d].catch_all = catch_all;
    domains[d].lost = (struct lost){0};
    return true;
}

static void references_remove(struct place p, bool is_alias);

static void domain_follow(struct place *p, struct place from, struct place to)
{
    if (p->domain == from.domain)
        p->domain = to.domain;
}

/* The name is no longer local. */
static void domain_references_remove(unsigned d)
{
    has_relay_sender[d] &= check_format() < STORE_FORMAT_SAFE_DEFAULTS;
    for (unsigned l = 0; check_format() >= STORE_FORMAT_SAFE_DEFAULTS && l < RENAME_LOCALS; l++)
        references_remove((struct place){d, l}, false);
}

static bool domain_alias_remove(unsigned d)
{
    if (!domains[d].primary || is_primary(d) || is_running(d))
        return false;
    if (check_format() >= STORE_FORMAT_SAFE_DEFAULTS)
        references_each(domain_follow, (struct place){d, 0}, (struct place){domains[d].primary, 0}, false);
    has_relay_sender[d] &= check_format() < STORE_FORMAT_SAFE_DEFAULTS;
    domains[d].primary = 0;
    return true;
}

static bool domain_remove(unsigned d)
{
    if (!is_primary(d))
        return domain_alias_remove(d);
    for (unsigned other = 1; other < NAMES; other++)
        if (other != d && domains[other].primary == d)
            return false;
    for (unsigned l = 0; l < RENAME_LOCALS; l++)
        if (is_used(&domains[d].entries[l]))
            return false;
    domains[d] = (struct domain){0};
    has_lost_keys[d] |= check_format() >= STORE_FORMAT_SAFE_DEFAULTS;
    domain_references_remove(d);
    return true;
}

static bool domain_alias_add(const Merlion__DomainAliasAdd *c)
{
    if (domains[domain_of(c->name)].primary || is_running(domain_of(c->name)) || !is_primary(domain_of(c->domain)))
        return false;
    tenure_begin(domain_of(c->name));
    domains[domain_of(c->name)].primary = domain_of(c->domain);
    return true;
}

static bool user_add(struct place p, uint64_t id)
{
    if (!is_primary(p.domain) || is_used(entry_at(p)))
        return false;
    entry_at(p)->account = id;
    return true;
}

static bool alias_add(const Merlion__AliasAdd *c)
{
    struct place p = place_of(c->address);
    if (!is_primary(p.domain) || entry_at(p)->account)
        return false;
    bool keeps_login =
        is_same(entry_at(p)->target, reference(c->targets[0])) || check_format() < STORE_FORMAT_OLD_LOGIN;
    const bool sets_login = c->targets[0][1] == '1';
    const uint8_t was_of = entry_at(p)->former_of;
    if (c->n_attributes > 1 && !sets_login && check_format() >= STORE_FORMAT_ATTRIBUTES)
        entry_at(p)->former_of = c->attributes[1]->value.data[strlen("former ")];
    const bool reassigns = check_format() >= STORE_FORMAT_SAFE_DEFAULTS && was_of && was_of != entry_at(p)->former_of &&
                           entry_at(p)->target.domain;
    if (reassigns)
        record_begin(p, entry_at(p)->target);
    entry_at(p)->may_log_in = sets_login || (entry_at(p)->may_log_in && keeps_login);
    entry_at(p)->target = reference(c->targets[0]);
    entry_at(p)->emptied = false;
    entry_at(p)->has_send_as = check_format() >= STORE_FORMAT_ATTRIBUTES;
    entry_at(p)->lost = (struct lost){0};
    if (reassigns) {
        references_remove(p, true);
        return true;
    }
    const struct target_keys former = record_at(p)->former;
    const struct target_keys now = keys_of(p, entry_at(p)->target);
    if ((now.account && now.account == former.account) ||
        (now.has_name && former.has_name && is_same(now.name, former.name)))
        references_return(p);
    return true;
}

static bool entry_remove(struct place p, bool user)
{
    if (!is_primary(p.domain) || !is_used(entry_at(p)) || user != (entry_at(p)->account != 0))
        return false;
    *entry_at(p) = (struct entry){0};
    return true;
}

static void user_follow(struct place *p, struct place from, struct place to)
{
    if (domains[p->domain].primary == from.domain && p->local == from.local)
        *p = to;
}

/* With those to the aliases that this empties. */
static void references_remove(struct place p, bool is_alias)
{
    struct place removed[NAMES * RENAME_LOCALS] = {p};
    for (unsigned i = 0, n = 1; i < n; i++)
        for (unsigned d = 1; d < NAMES; d++) {
            struct record *record = is_alias && record_at(removed[i])->id ? record_at(removed[i]) : NULL;
            (void)place_lose(&domains[d].catch_all, &domains[d].lost, d, removed[i], record);
            for (unsigned l = 0; l < RENAME_LOCALS; l++) {
                struct entry *e = &domains[d].entries[l];
                if (!place_lose(&e->target, &e->lost, d, removed[i], record))
                    continue;
                e->emptied = true;
                removed[n++] = (struct place){d, l};
                domains[d].records[l] = (struct record){0};
                if (record)
                    record_begin((struct place){d, l}, removed[i]);
            }
        }
}

uint64_t model_rename_account(const char *address)
{
    return entry_at(place_of(address))->account;
}

/* These users have neither attributes nor mail. */
static bool conditions_hold(const Merlion__UserRemove *c)
{
    return (!c->if_account || c->if_account == model_rename_account(c->address)) &&
           (!c->if_attribute || c->if_attribute->value.len == 0) && (!c->has_if_usage || c->if_messages == 0);
}

/* The sweep ends within the command, because the directory is small. */
static bool user_remove(const Merlion__UserRemove *c)
{
    struct place p = place_of(c->address);
    if ((check_format() >= STORE_FORMAT_CONDITIONS && !conditions_hold(c)) || !entry_remove(p, true))
        return false;
    if (check_format() >= STORE_FORMAT_REMOVAL)
        references_remove(p, false);
    return true;
}

static bool alias_remove(const Merlion__AliasRemove *c)
{
    struct place p = place_of(c->address);
    struct place target = entry_at(p)->target;
    if (!entry_remove(p, false))
        return false;
    if (check_format() >= STORE_FORMAT_ALIAS_REMOVAL && !c->keep_references) {
        record_begin(p, target);
        references_remove(p, true);
    }
    return true;
}

static void rename_begin(unsigned from, unsigned to, bool no_alias)
{
    references_each(domain_follow, (struct place){from, 0}, (struct place){to, 0}, false);
    running.from = from;
    running.to = to;
    running.no_alias = no_alias;
}

static bool paired_domain_rename(unsigned from, const struct address_change *change)
{
    char text[TEXT];
    (void)snprintf(text, sizeof text, "%.*s", (int)change->new_address.n, change->new_address.p);
    const unsigned to = domain_of(text);
    if (check_format() < STORE_FORMAT_DOMAIN_CHANGE || from == to || domains[from].primary || domains[to].primary)
        return true;
    if (running.from)
        return false;
    rename_begin(from, to, change->kind == ADDRESS_DOMAIN_REPLACED);
    return true;
}

/* -1: these are ordinary attributes. */
static int paired_remove(const Merlion__AttributesSet *c)
{
    struct address_change change;
    const Merlion__AttributeChange *first = c->n_changes ? c->changes[0] : NULL;
    if (!first || !slice_eq(slice_make(first->name.data, first->name.len), SLICE_LITERAL(ADDRESS_CHANGE_APPLY)) ||
        !address_change_read(slice_make(first->value.data, first->value.len), &change))
        return -1;
    char text[TEXT];
    (void)snprintf(text, sizeof text, "%.*s", (int)change.address.n, change.address.p);
    if (address_change_is_of_domain(change.kind))
        return paired_domain_rename(domain_of(text), &change);
    if (domain_of(text) && !domains[domain_of(text)].primary)
        domain_references_remove(domain_of(text));
    if (!domain_of(text) && check_format() >= STORE_FORMAT_ADDRESS_CHANGE && !domains[place_of(text).domain].primary)
        references_remove(place_of(text), false);
    return true;
}

static bool user_rename(const Merlion__UserRename *c)
{
    struct place from = place_of(c->from);
    struct place to = place_of(c->to);
    if (!is_primary(from.domain) || !is_primary(to.domain) || is_running(from.domain) || is_running(to.domain))
        return false;
    if (!entry_at(from)->account || (is_used(entry_at(to)) && entry_at(entry_at(to)->target) != entry_at(from)))
        return false;
    *entry_at(to) = *entry_at(from);
    references_each(user_follow, from, to, check_format() >= STORE_FORMAT_TENURE);
    *entry_at(from) = c->no_alias ? (struct entry){0} : (struct entry){.target = to};
    return true;
}

static bool domain_rename(const Merlion__DomainRename *c)
{
    unsigned from = domain_of(c->from);
    unsigned to = domain_of(c->to);
    if (running.from || from == to || !is_primary(from) || (domains[to].primary && domains[to].primary != from))
        return false;
    if (domains[from].has_old_server)
        return false;
    tenure_begin(to);
    has_lost_keys[to] = false;
    domains[to] = domains[from];
    domains[from] = (struct domain){.primary = from};
    for (unsigned d = 1; d < NAMES; d++)
        if (domains[d].primary == from)
            domains[d].primary = to;
    rename_begin(from, to, c->no_alias);
    return true;
}

static void rename_end(void)
{
    if (!running.from)
        sim_fail(&sim_counts.other, "Upkeep completes a domain rename that is not running");
    if (running.no_alias && domains[running.from].primary == running.to)
        domains[running.from].primary = 0;
    if (running.no_alias && check_format() >= STORE_FORMAT_RELAY_RENAME)
        has_relay_sender[running.to] |= has_relay_sender[running.from];
    if (running.no_alias && check_format() >= STORE_FORMAT_ALIAS_REMOVAL)
        has_relay_sender[running.from] = false;
    running.from = running.to = 0;
}

/* -1: the command is not about these domains. */
static int is_accepted(const struct run *run)
{
    const Merlion__Command *c = run->c;
    bool active = check_format() >= STORE_FORMAT_RENAME;
    switch (c->op_case) {
    case MERLION__COMMAND__OP_DOMAIN_ADD:
        return domain_of(c->domain_add->name) ? domain_add(c->domain_add, run->r->status == 0) : -1;
    case MERLION__COMMAND__OP_DOMAIN_REMOVE:
        return domain_of(c->domain_remove->name) ? domain_remove(domain_of(c->domain_remove->name)) : -1;
    case MERLION__COMMAND__OP_USER_ADD:
        return place_of(c->user_add->address).domain ? user_add(place_of(c->user_add->address), run->r->id) : -1;
    case MERLION__COMMAND__OP_USER_REMOVE:
        return place_of(c->user_remove->address).domain ? user_remove(c->user_remove) : -1;
    case MERLION__COMMAND__OP_ALIAS_ADD:
        return place_of(c->alias_add->address).domain ? alias_add(c->alias_add) : -1;
    case MERLION__COMMAND__OP_ALIAS_REMOVE:
        return place_of(c->alias_remove->address).domain ? alias_remove(c->alias_remove) : -1;
    case MERLION__COMMAND__OP_USER_RENAME:
        return active && user_rename(c->user_rename);
    case MERLION__COMMAND__OP_DOMAIN_ALIAS_ADD:
        return active && domain_alias_add(c->domain_alias_add);
    case MERLION__COMMAND__OP_DOMAIN_ALIAS_REMOVE:
        return active && domain_alias_remove(domain_of(c->domain_alias_remove->name));
    case MERLION__COMMAND__OP_DOMAIN_RENAME:
        return active && domain_rename(c->domain_rename);
    case MERLION__COMMAND__OP_ATTRIBUTES_SET:
        return paired_remove(c->attributes_set);
    default:
        return -1;
    }
}

static void releases_note(const struct run *run)
{
    for (unsigned d = 1; d < NAMES; d++)
        for (unsigned l = 0; l < RENAME_LOCALS; l++) {
            struct holder *h = &holders[d][l];
            const struct entry *e = entry_at((struct place){d, l});
            bool is_alias = is_used(e) && !e->account;
            bool is_recorded =
                !running.from || domains[d].primary != running.to || check_format() >= STORE_FORMAT_RENAMED_RELEASE;
            if (is_recorded && ((h->account && h->account != e->account) || (h->is_alias && !is_alias)))
                h->released = run->c->time_ms / 1000;
            if (h->account && h->account != e->account && check_format() >= STORE_FORMAT_NAME_HISTORY) {
                h->former = h->account;
                h->former_until_ms = model.time_ms;
            }
            h->account = e->account;
            h->is_alias = is_alias;
        }
}

bool model_rename_run(const struct run *run)
{
    if (run->r->renamed)
        rename_end();
    if (run->c->op_case == MERLION__COMMAND__OP_SETTINGS && strcmp(run->c->settings->set[0]->name, RELAY_SETTING) == 0)
        for (unsigned d = 1; d <= RENAME_DOMAINS; d++)
            has_relay_sender[d] = true;
    int accepted = is_accepted(run);
    if (accepted >= 0 && accepted != (run->r->status == 0))
        sim_fail(&sim_counts.other, "command %d at %llu must be %s: %s", (int)run->c->op_case,
                 (unsigned long long)(run->modseq / ENTRY_COMMANDS_MAX), accepted ? "accepted" : "refused",
                 run->r->text);
    releases_note(run);
    return accepted >= 0;
}

/* ---- a replica against the model ---- */

static void expect(bool holds, struct store_view *v, const char *what, const char *name)
{
    if (!holds)
        sim_fail(&sim_counts.other, "host %u at %llu: wrong %s of %s", sim_host_index(sim_host_now()),
                 (unsigned long long)store_view_index(v), what, name);
}

static bool is_spelled(struct slice have, struct place want)
{
    char text[TEXT];
    if (slice_eq(have, text_of(want, text)))
        return true;
    return running.from && want.domain == running.to &&
           slice_eq(have, text_of((struct place){running.from, want.local}, text));
}

static void entry_same(struct store_view *v, struct place p)
{
    char text[TEXT];
    struct store_account a = {0};
    struct slice targets;
    const struct entry *e = entry_at(p);
    (void)store_account_find(v, text_of(p, text), &a);
    expect(a.id == e->account, v, "account", text);
    expect(!a.id || is_spelled(a.address, (struct place){domains[p.domain].primary, p.local}), v, "address", text);
    /* As a token's address is checked: in its own spelling, and in the primary domain. */
    char primary[TEXT];
    struct place stored = {domains[p.domain].primary ? domains[p.domain].primary : p.domain, p.local};
    int64_t released = holders[p.domain][p.local].released;
    expect(store_address_released(v, slice_str(text)) >= released ||
               store_address_released(v, text_of(stored, primary)) >= released,
           v, "time of release", text);
    const struct holder *h = &holders[p.domain][p.local];
    if (e->account && h->former && h->former != e->account)
        expect(store_address_is_reassigned(v, slice_str(text), h->former_until_ms - 1), v, "former owner", text);
    if (h->former && h->former != e->account && e->account) {
        struct arena arena = {0};
        struct slice named = slice_str(text);
        expect(!store_reference_follow(v, &arena, h->former_until_ms - 1, &named) || !slice_eq(named, slice_str(text)),
               v, "old reference", text);
        arena_close(&arena);
    }
    expect((store_alias_find(v, slice_str(text), &targets) == 0) == (is_used(e) && !e->account), v, "kind", text);
    if (is_primary(p.domain) && e->emptied && e->has_send_as)
        expect(slice_eq(store_list_send_as(v, slice_str(text)), SLICE_LITERAL(NOBODY)), v, "emptied senders", text);
    expect(is_spelled(targets, e->target), v, "target", text);
    if (is_primary(p.domain) && e->target.domain && !e->may_log_in) {
        struct slice login;
        (void)store_attribute_get(v, owner_alias(slice_str(text)), SLICE_LITERAL(OLD_LOGIN_ATTRIBUTE), &login);
        expect(login.n == 0, v, "old login", text);
    }
    if (is_primary(p.domain) && e->target.domain) {
        struct slice send_as;
        (void)store_attribute_get(v, owner_alias(slice_str(text)), SLICE_LITERAL(ATTRIBUTE_LIST_SEND_AS), &send_as);
        expect(is_spelled(send_as, e->has_send_as ? e->target : (struct place){0}), v, "permitted sender", text);
    }
}

static void relay_sender_same(struct store_view *v, unsigned d)
{
    struct slice senders = {0};
    bool is_listed = false;
    (void)store_setting_get(v, SLICE_LITERAL(RELAY_SETTING), &senders);
    for (struct slice word = slice_word(&senders); word.n > 0; word = slice_word(&senders))
        is_listed |= slice_eq(slice_from(word, slice_find(word, '@') + 1), slice_str(names[d]));
    expect(is_listed == has_relay_sender[d], v, "relay sender", names[d]);
}

void check_rename_same(struct store_view *v)
{
    struct store_domain_rename rename;
    expect(store_domain_rename_get(v, &rename) == (running.from != 0), v, "state", "the domain rename");
    for (unsigned d = 1; d < NAMES; d++) {
        struct store_domain have;
        struct slice name = slice_str(names[d]);
        bool local = store_domain_find(v, name, &have) == 0;
        expect(slice_eq(local ? store_domain_primary(v, name) : slice_str(""), slice_str(names[domains[d].primary])), v,
               "primary domain", names[d]);
        expect(is_spelled(have.catch_all, domains[d].catch_all), v, "catch-all", names[d]);
        expect(store_domain_since_ms(v, name) == (local ? since_ms[d] : 0), v, "start of the tenure", names[d]);
        char keys[TEXT];
        snprintf(keys, sizeof keys, "dkim.%s", names[d]);
        expect(!has_lost_keys[d] || store_setting_get(v, slice_str(keys), &(struct slice){0}) != 0, v, "keys",
               names[d]);
        if (plan.removal)
            relay_sender_same(v, d);
        if (is_primary(d))
            expect((store_old_server(v, name).n > 0) == domains[d].has_old_server, v, "old server", names[d]);
        for (unsigned l = 0; l < RENAME_LOCALS; l++)
            entry_same(v, (struct place){d, l});
    }
}
