#include "node/identity/access/access.h"

#include "base/domain_part.h"
#include "base/json.h"
#include "node/identity/access/credentials.h"
#include "node/identity/access/quota_bound.h"
#include "node/identity/directory/domain_tenure.h"
#include "node/core/runtime/address.h"
#include "protocol/mime/idn.h"
#include "store/domain_limits.h"
#include "store/domains.h"
#include "store/store.h"
#include "store/subaddress.h"

#include <inttypes.h>

/* ---- domains and accounts ---- */

/* Empty if the name is too long for a domain. Valid as long as the view and `text`. */
static struct slice primary_domain_of(struct store_view *v, struct slice address_or_domain, char text[ADDRESS_TEXT_MAX])
{
    struct slice domain = domain_part_or_all(address_or_domain);
    if (domain.n == 0 || domain.n >= ADDRESS_TEXT_MAX || slice_find(domain, 0) < domain.n)
        return SLICE_LITERAL("");
    address_ascii(domain, text);
    slice_lower(text, slice_str(text));
    return strlen(text) < PRINCIPAL_DOMAIN_SIZE ? store_domain_primary(v, slice_str(text)) : SLICE_LITERAL("");
}

bool access_covers(const struct principal *p, struct slice address_or_domain)
{
    if (!access_is_confined(p))
        return true;
    for (unsigned i = 0; p->role > ROLE_USER && i < p->domain_n; i++)
        if (slice_ieq(domain_part_or_all(address_or_domain), slice_str(p->domains[i])))
            return true;
    return false;
}

bool access_reaches(struct store_view *v, const struct principal *p, struct slice address_or_domain)
{
    char text[ADDRESS_TEXT_MAX];
    return !access_is_confined(p) || access_covers(p, primary_domain_of(v, address_or_domain, text));
}

bool access_reached_at(struct store_view *v, const struct principal *p, struct slice address_or_domain, int64_t time_ms)
{
    return !access_is_confined(p) ||
           (access_reaches(v, p, address_or_domain) && domain_tenure_covers(v, address_or_domain, time_ms, time_ms));
}

bool access_knows(struct store_view *v, const struct principal *p, struct slice address)
{
    char own_text[ADDRESS_TEXT_MAX], text[ADDRESS_TEXT_MAX];
    struct store_account own;
    return access_reaches(v, p, address) ||
           (store_account_get(v, p->account, &own) == 0 &&
            slice_eq(primary_domain_of(v, own.address, own_text), primary_domain_of(v, address, text)));
}

/* Helpdesk and auditor each have rights that the other lacks, so neither is above the other. */
static bool outranks(struct store_view *v, const struct principal *p, uint64_t account)
{
    struct principal other;
    if (principal_of_account(v, account, &other) != 0)
        return false;
    if (other.role == ROLE_USER)
        return p->role > ROLE_USER;
    if (p->role != ROLE_DOMAIN_ADMINISTRATOR || other.role >= p->role || !access_is_confined(&other))
        return false;
    for (unsigned i = 0; i < other.domain_n; i++)
        if (!access_reaches(v, p, slice_str(other.domains[i])))
            return false;
    return true;
}

bool access_manages(struct store_view *v, const struct principal *p, const struct store_account *account)
{
    return p->role == ROLE_ADMINISTRATOR || account->id == p->account ||
           (access_reaches(v, p, account->address) && outranks(v, p, account->id));
}

/* ---- rules ---- */

static bool has_role(unsigned roles, enum admin_role role)
{
    return (roles >> role & 1) != 0;
}

static const struct access_arg *arg_find(const struct access_rule *rule, const char *name)
{
    for (const struct access_arg *a = rule->args; a < rule->args + RULE_ARGS_MAX && a->name; a++)
        if (strcmp(a->name, name) == 0)
            return a;
    return NULL;
}

static bool arg_is_free(const struct access_rule *rule, const char *name)
{
    for (struct slice rest = slice_str(rule->free); rest.n > 0;)
        if (slice_eq(slice_word(&rest), slice_str(name)))
            return true;
    return false;
}

static bool role_may_run(const struct principal *p, const struct admin_verb *verb, const struct access_rule *rule)
{
    unsigned roles = rule->roles | (verb->looks_without_options ? rule->lookers : 0);
    bool confinable = rule->args[0].name || (rule->flags & RULE_FILTERED);
    return p->role > ROLE_USER && has_role(roles, p->role) && (confinable || !access_is_confined(p));
}

static bool owner_may_run(const struct principal *p, const struct access_rule *rule)
{
    return p->role != ROLE_NONE && p->account != 0 && has_role(rule->roles | rule->lookers, ROLE_USER);
}

bool access_may_run(const struct principal *p, const struct admin_verb *verb)
{
    const struct access_rule *rule = &verb->access;
    if (rule->flags & RULE_LOCAL)
        return p->local;
    return p->role == ROLE_ADMINISTRATOR || role_may_run(p, verb, rule) || owner_may_run(p, rule);
}

bool access_is_local_only(const struct admin_verb *verb)
{
    return (verb->access.flags & RULE_LOCAL) != 0;
}

bool access_is_sensitive(const struct admin_verb *verb)
{
    return (verb->access.flags & RULE_SENSITIVE) != 0;
}

/* ---- arguments ---- */

enum { ALIAS_DEPTH_MAX = 100 }; /* ends a loop of aliases */

struct check {
    struct store_view *view;
    const struct principal *principal;
    const struct admin_request *request;
    const struct access_rule *rule;
    bool looks;
    struct arena arena;
    struct err_detail *why;
};

static int out_of_reach(const struct check *k, const char *name)
{
    if (k->principal->role == ROLE_USER)
        return err_set(k->why, ERR_DENIED, "%s must be your own address", name);
    if (!access_is_confined(k->principal))
        return err_set(k->why, ERR_DENIED, "%s must be an address or a domain", name);
    return err_set(k->why, ERR_DENIED, "%s must be within your domains", name);
}

/* sales-team@ is not a subaddress of sales@ once it exists. ann+x@ always counts as ann's. */
static bool is_named_alias(struct check *k, struct slice address)
{
    struct slice targets;
    return slice_find(address, '+') == address.n && store_alias_find(k->view, address, &targets) == 0;
}

/* An alias or a new user named ann+x@ would receive mail that is meant for ann@. */
static bool account_behind(struct check *k, struct slice address, struct store_account *account_r)
{
    uint8_t base[SUBADDRESS_MAX];
    while (address.n > 0 && store_account_find(k->view, address, account_r) != 0)
        address = is_named_alias(k, address) ? SLICE_LITERAL("") : store_address_strip(k->view, address, base);
    return address.n > 0;
}

/* False: the address is a user's, is unknown, or is an alias with several targets. */
static bool sole_target(struct check *k, struct slice address, struct slice *target_r)
{
    uint8_t owner[SUBADDRESS_MAX];
    struct slice targets;
    address = store_address_owner(k->view, address, owner);
    if (address.n == 0 || store_alias_find(k->view, address, &targets) != 0)
        return false;
    struct slice first = slice_first(targets, slice_find(targets, 0));
    return first.n + 1 >= targets.n && store_address_form(&k->arena, first, target_r);
}

/* An alias with one target, such as a rename leaves behind, is another address of that user, also by way of further such aliases.
 * A target outside the principal's domains does not count, because a denial would reveal that it exists. */
static bool account_behind_alias(struct check *k, struct slice address, struct store_account *account_r)
{
    unsigned depth = 0;
    for (struct slice target; depth < ALIAS_DEPTH_MAX && sole_target(k, address, &target); depth++) {
        if (!access_reaches(k->view, k->principal, target))
            return false;
        address = target;
    }
    return depth > 0 && account_behind(k, address, account_r);
}

static int address_check(struct check *k, const struct access_arg *a, struct slice address)
{
    const struct principal *p = k->principal;
    struct store_account account;
    if (p->role == ROLE_USER) {
        bool own = store_account_find(k->view, address, &account) == 0 && account.id == p->account;
        return own ? 0 : out_of_reach(k, a->name);
    }
    if (!access_reaches(k->view, p, address))
        return out_of_reach(k, a->name);
    if (a->kind == ARG_MEMBER || (k->looks && !(k->rule->flags & RULE_CONTENT)))
        return 0;
    if (account_behind_alias(k, address, &account) && !access_manages(k->view, p, &account))
        return err_set(k->why, ERR_DENIED, "%.*s leads only to %.*s, whose role is not below yours", (int)address.n,
                       (const char *)address.p, (int)account.address.n, (const char *)account.address.p);
    if (!account_behind(k, address, &account) || outranks(k->view, p, account.id))
        return 0;
    return err_set(k->why, ERR_DENIED, "the role of %.*s is not below yours", (int)account.address.n,
                   (const char *)account.address.p);
}

static bool is_domain_only(const struct access_arg *a)
{
    return a->kind == ARG_DOMAIN || a->kind == ARG_POSTMASTER;
}

static int domain_check(struct check *k, const struct access_arg *a, struct slice domain)
{
    char postmaster[ADDRESS_TEXT_MAX];
    bool is_cluster = !is_domain_only(a) && slice_eq(domain, SLICE_LITERAL("cluster"));
    if (is_cluster ? access_is_confined(k->principal) : !access_reaches(k->view, k->principal, domain))
        return out_of_reach(k, a->name);
    if (!k->looks && (is_cluster || a->kind == ARG_OWNER))
        return err_set(k->why, ERR_DENIED, "only an administrator can change this for all users of %s",
                       is_cluster ? "the cluster" : "a domain");
    if (a->kind != ARG_POSTMASTER)
        return 0;
    snprintf(postmaster, sizeof postmaster, "postmaster@%.*s", (int)domain.n, (const char *)domain.p);
    return address_check(k, a, slice_str(postmaster));
}

/* The spelling of an address in another domain would reveal whether it exists. */
static const char *spelling_of(struct store_view *v, const struct principal *p, struct slice given,
                               char out[ADDRESS_TEXT_MAX])
{
    return address_to_store(access_knows(v, p, given) ? v : NULL, given, out);
}

/* `value` is a JSON string, which is replaced with its canonical form. */
static int name_check(struct check *k, const struct access_arg *a, json_t *value)
{
    char ascii[ADDRESS_TEXT_MAX];
    struct slice given = slice_make(json_string_value(value), json_string_length(value)), name;
    bool is_address = slice_find(given, '@') < given.n;
    if (a->kind == ARG_SESSION && !is_address)
        return 0;
    struct slice converted = slice_str(spelling_of(k->view, k->principal, given, ascii));
    bool valid =
        is_address ? !is_domain_only(a) && store_address_form(&k->arena, converted, &name)
                   : a->kind != ARG_ADDRESS && a->kind != ARG_MEMBER && store_domain_form(&k->arena, converted, &name);
    if (!valid)
        return err_set(k->why, ERR_INVALID, "%s: not a valid %s", a->name,
                       is_domain_only(a) ? "domain name" : "mail address");
    json_string_setn_nocheck(value, (const char *)name.p, name.n);
    return is_address ? address_check(k, a, name) : domain_check(k, a, name);
}

static int quota_check(const struct check *k, const json_t *value)
{
    char text[ADDRESS_TEXT_MAX];
    struct slice address = slice_str(admin_arg_string(k->request, "address"));
    uint64_t quota = (uint64_t)json_integer_value(value);
    if (k->principal->role == ROLE_HELPDESK)
        return quota_helpdesk_check(k->view, address, quota, k->why);
    uint64_t limit = store_domain_number(k->view, primary_domain_of(k->view, address, text), DOMAIN_USER_QUOTA);
    if (limit == 0 || (quota != 0 && quota <= limit))
        return 0;
    return err_set(k->why, ERR_DENIED,
                   "only an administrator can give a user of this domain more than %" PRIu64 " bytes", limit);
}

static int value_check(struct check *k, const struct access_arg *a, json_t *value)
{
    if (a->kind == ARG_QUOTA)
        return quota_check(k, value);
    if (a->kind == ARG_ROLE)
        return admin_role_parse(json_string_value(value)) <= k->principal->role
                   ? 0
                   : err_set(k->why, ERR_DENIED, "you cannot grant a role above your own");
    if (!json_is_array(value))
        return name_check(k, a, value);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < json_array_size(value); i++)
        rc = name_check(k, a, json_array_get(value, i));
    return rc;
}

/* In the order of the rule, so that a quota is compared only with the limit of a domain within reach. */
static int args_check(struct check *k)
{
    const struct access_rule *rule = k->rule;
    JSON_EACH_MEMBER(name, value, k->request->args) {
        if (!arg_find(rule, name) && !arg_is_free(rule, name) && !json_is_false(value))
            return err_set(k->why, ERR_DENIED, "only an administrator can use the argument %s", name);
    }
    bool filtered = (rule->flags & RULE_FILTERED) && k->principal->role != ROLE_USER;
    for (const struct access_arg *a = rule->args; a < rule->args + RULE_ARGS_MAX && a->name; a++) {
        json_t *value = json_object_get(k->request->args, a->name);
        bool needed = access_is_confined(k->principal) && (a->required || (a == rule->args && !filtered));
        int rc = value ? value_check(k, a, value) : needed ? out_of_reach(k, a->name) : 0;
        if (rc)
            return rc;
    }
    return 0;
}

/* ---- requests ---- */

static bool only_shows(const struct admin_request *r)
{
    return r->verb->looks_without_options && admin_request_only_looks(r);
}

static int role_check(struct check *k, const struct principal *p)
{
    k->principal = p;
    if (!has_role(k->rule->roles, p->role) && !only_shows(k->request))
        return err_set(k->why, ERR_DENIED, "your role can see this but cannot change it");
    return args_check(k);
}

/* The reason for a denial is that of the principal's role, if the role may run the operation at all. */
static int roles_check(struct check *k, struct principal *p)
{
    struct err_detail ignored;
    int rc = ERR_DENIED;
    if (role_may_run(p, k->request->verb, k->rule)) {
        rc = role_check(k, p);
        k->why = &ignored;
    }
    if (rc != 0 && owner_may_run(p, k->rule)) {
        struct principal owner = {.role = ROLE_USER, .account = p->account, .fresh = p->fresh, .confined = true};
        memcpy(owner.name, p->name, sizeof owner.name);
        owner.login = p->login;
        int owner_rc = role_check(k, &owner);
        if (owner_rc == 0)
            *p = owner;
        if (owner_rc == 0 || k->why != &ignored)
            rc = owner_rc;
    }
    k->why = NULL;
    k->principal = NULL;
    return rc;
}

/* Opens the view when it is first needed. */
static void value_respell(struct store *store, struct store_view **v, const struct principal *p, json_t *value)
{
    char text[ADDRESS_TEXT_MAX];
    struct slice given = slice_make(json_string_value(value), json_string_length(value));
    if (!idn_is_ascii(given) && given.n < sizeof text && slice_find(given, 0) == given.n &&
        (*v || store_view_open(store, v) == 0))
        json_string_set(value, spelling_of(*v, p, given, text));
}

/* The check and the handler must mean the same user, whatever the normal form of the address. */
static void args_respell(struct store *store, const struct principal *p, const struct admin_request *r)
{
    struct store_view *v = NULL;
    for (const struct admin_arg *a = r->verb->args; a < r->verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        json_t *value = a->idn ? json_object_get(r->args, a->name) : NULL;
        value_respell(store, &v, p, value);
        for (size_t i = 0; i < json_array_size(value); i++)
            value_respell(store, &v, p, json_array_get(value, i));
    }
    store_view_close(&v);
}

int access_check(struct store *store, struct principal *p, const struct admin_request *request, struct err_detail *e)
{
    const struct admin_verb *verb = request->verb;
    if (!access_may_run(p, verb))
        return err_set(e, ERR_DENIED,
                       access_is_local_only(verb) ? "%s is available only with mailctl on a node"
                                                  : "your role does not allow %s",
                       verb->name);
    if (store)
        args_respell(store, p, request);
    if (p->local)
        return 0;
    if (p->role != ROLE_ADMINISTRATOR) {
        struct check k = {.request = request, .rule = &verb->access, .why = e};
        k.looks = admin_request_only_looks(request) || (k.rule->flags & RULE_METADATA);
        int rc = store_view_open(store, &k.view);
        if (rc)
            return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
        rc = roles_check(&k, p);
        store_view_close(&k.view);
        arena_close(&k.arena);
        if (rc)
            return rc;
    }
    if (access_is_sensitive(verb) && !p->fresh && !only_shows(request))
        return err_set(e, ERR_STALE, "this change requires you to authenticate again");
    return 0;
}

/* ---- audit records ---- */

/* Returns how many domains the value names. */
static unsigned value_domains(const struct access_arg *a, const json_t *value,
                              void (*each)(void *arg, struct slice domain), void *arg)
{
    char ascii[ADDRESS_TEXT_MAX];
    unsigned n = 0;
    for (size_t i = 0; a->kind != ARG_ROLE && i < (json_is_array(value) ? json_array_size(value) : 1); i++) {
        const char *name = json_string_value(json_is_array(value) ? json_array_get(value, i) : value);
        if (!name || (a->kind == ARG_SESSION && !strchr(name, '@')))
            continue;
        struct slice domain = domain_part_or_all(slice_str(address_ascii(slice_str(name), ascii)));
        each(arg, domain.n > 0 ? domain : SLICE_LITERAL("."));
        n++;
    }
    return n;
}

/* What a confined principal wrote and was told belongs to its own domains, whatever it names. The error that another one got may
 * name anything, so it belongs to none. */
void access_request_domains(const struct principal *p, const struct admin_request *request, bool failed,
                            void (*each)(void *arg, struct slice domain), void *arg)
{
    const struct access_rule *rule = &request->verb->access;
    unsigned n = 0;
    for (size_t i = 0; !failed && i < RULE_ARGS_MAX && rule->args[i].name; i++)
        n += value_domains(&rule->args[i], json_object_get(request->args, rule->args[i].name), each, arg);
    if (n > 0 || !access_is_confined(p))
        return;
    if (p->role == ROLE_USER)
        each(arg, domain_part_or_all(slice_str(p->name)));
    for (unsigned i = 0; i < p->domain_n; i++)
        each(arg, slice_str(p->domains[i]));
}
