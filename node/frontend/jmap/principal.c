/* The Principal data type (RFC 9670): the users and aliases of the user's own domain, for address completion. It is read-only, and
 * has no history. On the request's coroutine. */
#include "node/identity/auth/account_kind.h"
#include "node/frontend/jmap/internal.h"
#include "node/core/settings/settings.h"
#include "protocol/admin/display_name.h"
#include "protocol/jmap/query.h"
#include "store/address.h"
#include "store/domains.h"
#include "store/lists.h"
#include "store/modseq.h"
#include "store/user_addresses.h"

/* A user has the id of their account. An alias has "L" and its local part in hexadecimal. */
enum { LOCAL_MAX = 127, LIST_LOOKUPS = 10000 };

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"type", JMAP_STRING, JMAP_SERVER_SET, NULL},
    {"name", JMAP_STRING, JMAP_SERVER_SET, NULL},
    {"description", JMAP_STRING, JMAP_SERVER_SET | JMAP_NULLABLE, NULL},
    {"email", JMAP_STRING, JMAP_SERVER_SET | JMAP_NULLABLE, NULL},
    {"timeZone", JMAP_STRING, JMAP_SERVER_SET | JMAP_NULLABLE, NULL},
    {"capabilities", JMAP_OBJECT, JMAP_SERVER_SET, NULL},
    {"accounts", JMAP_OBJECT, JMAP_SERVER_SET | JMAP_NULLABLE, NULL},
    {0},
};

struct principal_entry {
    struct jmap_call *call;
    struct slice address;
    uint64_t account; /* 0: an alias */
};

/* ---- one principal ---- */

static struct slice domain_of(const struct jmap_call *c, struct slice address)
{
    return store_domain_primary(jmap_view(c), address_domain(address));
}

/* Empty if the user has been removed meanwhile. */
static struct slice own_address(const struct jmap_call *c)
{
    struct store_account a;
    return store_account_get(jmap_view(c), jmap_user(c), &a) == 0 ? a.address : SLICE_LITERAL("");
}

static bool shows_others(const struct jmap_call *c)
{
    return setting_equals(jmap_view(c), SETTING_JMAP_PRINCIPALS, "yes");
}

/* For an address of the user's domain. A restricted list is shown only to those who may send to it. */
static bool is_listed(const struct principal_entry *p)
{
    struct store_view *v = jmap_view(p->call);
    struct store_account a;
    struct list_gate gate = {.sender = LIST_SENDER_USER, .account = jmap_user(p->call), .lookups = LIST_LOOKUPS};
    if (p->account == gate.account)
        return true;
    if (!shows_others(p->call))
        return false;
    if (!p->account)
        return slice_find(p->address, '@') <= LOCAL_MAX && store_list_admits(v, &gate, p->address);
    return store_account_get(v, p->account, &a) == 0 && a.state != ACCOUNT_LOCKED &&
           account_kind_get(v, p->account) != KIND_LEAVER;
}

static struct slice name_of(const struct principal_entry *p)
{
    struct slice name;
    bool has_name = p->account && store_attribute_get(jmap_view(p->call), owner_account(p->account),
                                                      SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), &name) == 0;
    return has_name ? name : p->address;
}

/* An alias whose only target is a user is that user's second address. */
static const char *type_of(const struct principal_entry *p)
{
    struct store_view *v = jmap_view(p->call);
    struct store_account a = {.id = p->account};
    struct slice targets;
    bool is_one = p->account || (store_alias_find(v, p->address, &targets) == 0 &&
                                 slice_find(targets, '\0') == targets.n && store_account_find(v, targets, &a) == 0);
    return is_one && account_kind_get(v, a.id) == KIND_USER ? "individual" : "group";
}

static const char *id_of(const struct principal_entry *p, char id_r[2 * LOCAL_MAX + 2])
{
    if (p->account)
        return jmap_account_id(jmap_view(p->call), p->account, id_r);
    id_r[0] = 'L';
    hex_encode(slice_first(p->address, slice_find(p->address, '@')), id_r + 1);
    return id_r;
}

static bool alias_find(struct jmap_call *c, struct slice hex, struct principal_entry *p)
{
    struct slice domain = domain_of(c, own_address(c)), targets;
    size_t n = hex.n / 2;
    if (n == 0 || n > LOCAL_MAX)
        return false;
    uint8_t *address = arena_alloc(&c->arena, n + 1 + domain.n);
    address[n] = '@';
    memcpy(address + n + 1, domain.p, domain.n);
    p->address = slice_make(address, n + 1 + domain.n);
    /* An "@" or a NUL in the local part could name another domain's key. */
    return hex_decode(hex, address, n) == 0 && slice_find(p->address, '@') == n && !memchr(address, 0, n) &&
           store_alias_find(jmap_view(c), p->address, &targets) == 0;
}

static bool entry_find(struct jmap_call *c, const char *id, struct principal_entry *p_r)
{
    struct store_account a;
    *p_r = (struct principal_entry){.call = c, .account = jmap_account_parse(jmap_view(c), id)};
    if (id[0] == 'L')
        return alias_find(c, slice_str(id + 1), p_r);
    if (!p_r->account || store_account_get(jmap_view(c), p_r->account, &a) != 0)
        return false;
    p_r->address = a.address;
    return slice_eq(domain_of(c, a.address), domain_of(c, own_address(c)));
}

static json_t *principal_get(struct jmap_call *c, const char *id, const json_t *wanted)
{
    struct principal_entry p;
    struct store_account a;
    if (!entry_find(c, id, &p) || !is_listed(&p))
        return NULL;
    bool has_account = jmap_wants(wanted, "accounts") && jmap_account_find(jmap_view(c), id) &&
                       store_account_get(jmap_view(c), p.account, &a) == 0;
    json_t *accounts =
        has_account ? json_pack("{s:o}", id, jmap_account_describe(jmap_context_of(c), &a)) : json_null();
    return json_pack("{s:s, s:o, s:n, s:o, s:n, s:{}, s:o}", "type", type_of(&p), "name", jmap_text(name_of(&p)),
                     "description", "email", jmap_text(p.address), "timeZone", "capabilities", "accounts", accounts);
}

/* It changes with every write of the cluster, because no version covers exactly a domain's addresses. */
static const char *principal_state(struct jmap_call *c)
{
    uint8_t index[8];
    put_le64(index, store_modseq_at(jmap_view(c), store_view_index(jmap_view(c))));
    return jmap_id_format(JMAP_ID_ACCOUNT, checksum64(slice_make(index, sizeof index)),
                          arena_alloc(&c->arena, JMAP_ID_SIZE));
}

/* ---- listing ---- */

static const struct jmap_field conditions[] = {
    {.name = "accountIds", .kind = JMAP_STRINGS},
    {.name = "email", .kind = JMAP_STRING},
    {.name = "name", .kind = JMAP_STRING},
    {.name = "text", .kind = JMAP_STRING},
    {.name = "type", .kind = JMAP_STRING},
    {.name = "timeZone", .kind = JMAP_STRING},
    {0},
};
static const char *const no_sorts[] = {NULL};

static bool condition_holds(void *arg, const char *name, const json_t *value)
{
    const struct principal_entry *p = arg;
    struct slice text = json_slice(value);
    char id[2 * LOCAL_MAX + 2];
    if (strcmp(name, "accountIds") == 0)
        return p->account && jmap_strings_have(value, id_of(p, id)) && jmap_account_find(jmap_view(p->call), id);
    if (strcmp(name, "type") == 0)
        return slice_eq(text, slice_str(type_of(p)));
    if (strcmp(name, "timeZone") == 0)
        return false;
    return (strcmp(name, "name") != 0 && jmap_text_has(p->address, text)) ||
           (strcmp(name, "email") != 0 && jmap_text_has(name_of(p), text));
}

struct listing {
    struct jmap_call *call;
    struct jmap_query *query; /* NULL: the ids go into the array */
    json_t *ids;
};

static bool address_add(void *arg, struct slice address, uint64_t account)
{
    struct listing *l = arg;
    struct principal_entry p = {l->call, address, account};
    char id[2 * LOCAL_MAX + 2];
    if (!jmap_filter_matches(l->query ? l->query->filter : NULL, condition_holds, &p) || !is_listed(&p))
        return jmap_yield(l->call);
    if (l->query)
        return jmap_query_add(l->query, id_of(&p, id)) && jmap_yield(l->call);
    json_array_append_new(l->ids, json_string(id_of(&p, id)));
    return json_array_size(l->ids) <= JMAP_GET_MAX && jmap_yield(l->call);
}

/* By address. While the domain is being renamed, those that have not been moved yet are missing. */
static void addresses_list(struct listing *l)
{
    struct jmap_call *c = l->call;
    struct slice own = own_address(c);
    if (own.n && shows_others(c))
        store_domain_address_each(jmap_view(c), domain_of(c, own), address_add, l);
    else if (own.n)
        (void)address_add(l, own, jmap_user(c));
}

static void principal_all(struct jmap_call *c, json_t *ids)
{
    addresses_list(&(struct listing){.call = c, .ids = ids});
}

static void principal_query(struct jmap_call *c, struct jmap_query *query)
{
    addresses_list(&(struct listing){.call = c, .query = query});
}

const struct jmap_type jmap_principal_type = {
    .properties = properties,
    .state = principal_state,
    .all = principal_all,
    .get = principal_get,
    .conditions = conditions,
    .sorts = no_sorts,
    .query = principal_query,
};
