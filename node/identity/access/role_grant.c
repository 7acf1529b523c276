#include "node/identity/access/role_grant.h"

#include "store/command.pb-c.h"
#include "store/ownership.h"

#include <inttypes.h>

/* Of the cluster, followed by a domain id: names that the domain may have after a rename, separated by spaces. */
enum { RENAMED_KEY_SIZE = sizeof RENAMED_PREFIX + 16 };

/* ---- domain ids ---- */

static uint64_t domain_id(struct store_view *v, struct slice name)
{
    struct slice value;
    store_attribute_get(v, owner_domain(name), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE), &value);
    return value.n == sizeof(uint64_t) ? get_le64(value.p) : 0;
}

static struct slice renamed_key(uint64_t id, char key_r[RENAMED_KEY_SIZE])
{
    snprintf(key_r, RENAMED_KEY_SIZE, RENAMED_PREFIX "%016" PRIx64, id);
    return slice_str(key_r);
}

/* The present name of the domain that was once called `name`; empty if it has been removed. */
static struct slice domain_locate(struct store_view *v, uint64_t id, struct slice name)
{
    char key[RENAMED_KEY_SIZE];
    struct slice candidates;
    store_attribute_get(v, owner_cluster(), renamed_key(id, key), &candidates);
    for (; name.n; name = slice_word(&candidates)) {
        struct slice primary = store_domain_primary(v, name);
        if (domain_id(v, primary) == id)
            return primary;
    }
    return name;
}

void domain_id_propose(struct arena *a, Merlion__AttributesSet *set, struct slice domain, uint64_t id)
{
    uint8_t value[sizeof id];
    put_le64(value, id);
    Merlion__AttributeChange *change = attributes_command_add(
        a, set, owner_domain(domain), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE), slice_make(value, sizeof value));
    attribute_change_expect(a, change, SLICE_LITERAL(""));
    change->optional = true;
}

bool domain_id_prepare_rename(struct store_view *v, struct arena *a, Merlion__AttributesSet *set, struct slice from,
                              struct slice to)
{
    char key[RENAMED_KEY_SIZE];
    struct slice before;
    AUTO_BUF names = {};
    uint64_t id = domain_id(v, from);
    if (id == 0)
        return false;
    /* The rename may fail, or lose against one that was prepared just before. */
    store_attribute_get(v, owner_cluster(), renamed_key(id, key), &before);
    buf_append_slice(&names, to);
    buf_append_byte(&names, ' ');
    buf_append_slice(&names, from);
    buf_append_byte(&names, ' ');
    buf_append_slice(&names, slice_first(before, slice_find(before, ' ')));
    attribute_change_expect(a, attributes_command_add(a, set, owner_cluster(), slice_str(key), buf_slice(&names)),
                            before);
    return true;
}

/* ---- grants ---- */

int grant_init(struct grant *g, const char *role, size_t domain_n, struct err_detail *e)
{
    enum admin_role implied = domain_n ? ROLE_DOMAIN_ADMINISTRATOR : ROLE_ADMINISTRATOR;
    *g = (struct grant){.role = role ? admin_role_parse(role) : implied, .confined = domain_n > 0};
    if (g->role <= ROLE_USER)
        return err_set(e, ERR_INVALID, "the role must be administrator, domain-administrator, helpdesk or auditor");
    if (g->role == ROLE_ADMINISTRATOR && domain_n)
        return err_set(e, ERR_INVALID, "an administrator cannot be confined to domains: use domain-administrator");
    if (g->role == ROLE_DOMAIN_ADMINISTRATOR && !domain_n)
        return err_set(e, ERR_INVALID, "a domain-administrator needs at least one domain");
    if (domain_n > PRINCIPAL_DOMAINS_MAX)
        return err_set(e, ERR_INVALID, "a role can be confined to at most %d domains", PRINCIPAL_DOMAINS_MAX);
    return 0;
}

static void domain_append(struct grant *g, uint64_t id, struct slice name)
{
    ENSURE(g->domain_n < PRINCIPAL_DOMAINS_MAX);
    struct grant_domain *d = &g->domains[g->domain_n++];
    d->id = id;
    snprintf(d->name, sizeof d->name, "%.*s", (int)name.n, (const char *)name.p);
}

void grant_add_domain(struct grant *g, struct store_view *v, struct slice name)
{
    for (unsigned i = 0; i < g->domain_n; i++)
        if (slice_eq(slice_str(g->domains[i].name), name))
            return;
    domain_append(g, domain_id(v, name), name);
}

void grant_encode(const struct grant *g, struct buf *out)
{
    buf_put_u8(out, GRANT_VERSION);
    buf_put_bytes(out, slice_str(admin_role_name(g->role)));
    buf_put_u8(out, g->confined);
    buf_put_u8(out, (uint8_t)g->domain_n);
    for (unsigned i = 0; i < g->domain_n; i++) {
        buf_put_u64(out, g->domains[i].id);
        buf_put_bytes(out, slice_str(g->domains[i].name));
    }
}

bool grant_decode(struct store_view *v, struct slice stored, struct grant *g_r)
{
    struct reader r = {.in = stored};
    g_r->role = role_read(&r);
    if (g_r->role == ROLE_NONE)
        return false;
    g_r->confined = read_u8(&r) != 0;
    g_r->domain_n = 0;
    unsigned n = read_u8(&r);
    if (n > PRINCIPAL_DOMAINS_MAX)
        return false;
    for (unsigned i = 0; i < n; i++) {
        uint64_t id = read_u64(&r);
        struct slice name = read_bytes(&r, PRINCIPAL_DOMAIN_SIZE - 1);
        if (id && (name = domain_locate(v, id, name)).n && !store_domain_is_elsewhere(v, name))
            domain_append(g_r, id, name);
    }
    return !r.failed && g_r->role > ROLE_USER;
}

void grant_to_principal(const struct grant *g, struct principal *p)
{
    p->role = g->role;
    p->confined = g->confined;
    p->domain_n = g->domain_n;
    for (unsigned i = 0; i < g->domain_n; i++)
        memcpy(p->domains[i], g->domains[i].name, strlen(g->domains[i].name) + 1);
}

json_t *grant_domains_json(const struct grant *g)
{
    json_t *names = g->confined ? json_array() : json_null();
    for (unsigned i = 0; i < g->domain_n; i++)
        json_array_append_new(names, json_string(g->domains[i].name));
    return names;
}

static bool principal_has_domain(const struct principal *p, const char *name)
{
    for (unsigned i = 0; i < p->domain_n; i++)
        if (strcmp(p->domains[i], name) == 0)
            return true;
    return false;
}

bool grant_is_within(const struct grant *g, const struct principal *p)
{
    if (!p->confined)
        return p->role > ROLE_USER;
    for (unsigned i = 0; i < g->domain_n; i++)
        if (!principal_has_domain(p, g->domains[i].name))
            return false;
    return g->domain_n > 0;
}

bool grant_is_managed_by(const struct grant *g, const struct principal *p)
{
    return p->role >= ROLE_DOMAIN_ADMINISTRATOR && g->role <= p->role && grant_is_within(g, p);
}
