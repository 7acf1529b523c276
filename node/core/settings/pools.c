/* Pools of sending addresses: the table, and who is assigned to which (pools.h). Any thread. */
#include "node/core/settings/pools.h"

#include "base/arena_take.h"
#include "base/domain_part.h"
#include "base/inside.h"
#include "node/core/settings/route_password.h"
#include "protocol/mime/idn.h"
#include "store/attribute_value.h"
#include "store/domains.h"
#include "store/safe_defaults.h"

#define NONE SLICE_LITERAL("")

/* ---- the table ---- */

int pools_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct routes *r;
    const struct route_pool_line *line;
    if (store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS)
        return err_set(e, ERR_INVALID, POOLS_NEED_FORMAT);
    int rc = routes_new(NONE, value, NONE, &r, e);
    for (unsigned i = 0; rc == 0 && (line = route_pool_line(r, i)); i++) {
        if (strchr(line->key, '@'))
            rc = err_set(e, ERR_INVALID, "%s: %s: assign a sender with mailctl pool assign", name, line->key);
        else if (strcmp(line->key, "0.0.0.0") == 0 || strcmp(line->key, "::") == 0)
            rc = err_set(e, ERR_INVALID, "%s: %s: expected an address of a node, not a wildcard", name, line->key);
        else if (!line->is_address && !route_pool_exists(r, slice_str(line->pool)))
            rc = err_set(e, ERR_INVALID, "%s: %s: the pool %s has no address", name, line->key, line->pool);
    }
    routes_free(&r);
    return rc;
}

struct slice pools_old_sources(struct store_view *v)
{
    struct slice value;
    return store_setting_get(v, SLICE_LITERAL(OLD_SOURCES_SETTING), &value) == 0 ? value : NONE;
}

void pools_merge(struct slice pools, struct slice sources, bool with_senders, struct buf *out)
{
    struct routes *known = nullptr;
    char address[ROUTE_TEXT_MAX + 1];
    json_t *added = json_object();
    buf_append_slice(out, pools);
    if (sources.n > 0)
        (void)routes_new(NONE, pools, NONE, &known, nullptr);
    for (size_t n = 0; known && sources.n > 0; sources = slice_from(sources, n + 1)) {
        n = route_text_span(sources, "\r\n;");
        struct slice line = slice_first(sources, n);
        const struct slice sender = slice_word(&line);
        if (sender.n == 0 || sender.p[0] == '#')
            continue;
        const char *pool = route_pool_of(known, slice_str(route_pool_key(slice_word(&line), address)));
        if (!pool && !json_object_get(added, address))
            buf_printf(out, "%s%s pool=%s", buf_len(out) ? "\n" : "", address, address);
        json_object_set_new(added, address, json_true());
        if (with_senders)
            buf_printf(out, "\n%.*s pool=%s", (int)sender.n, (const char *)sender.p, pool ? pool : address);
    }
    json_decref(added);
    routes_free(&known);
}

struct routes *pools_parse(struct slice routes, struct slice pools, struct slice sources)
{
    struct routes *r;
    struct buf merged = {};
    pools_merge(pools, sources, true, &merged);
    (void)routes_new(routes, buf_slice(&merged), NONE, &r, nullptr);
    buf_close(&merged);
    return r;
}

struct routes *pools_load(struct store_view *v)
{
    return pools_parse(setting_value(v, SETTING_QUEUE_ROUTES), setting_value(v, SETTING_QUEUE_POOLS),
                       pools_old_sources(v));
}

bool pool_address_is_here(const struct route_pool_line *line, struct slice node)
{
    return line->is_address && (!line->node || slice_ieq(slice_str(line->node), node)) &&
           (slice_istarts(slice_str(line->key), SLICE_LITERAL("127.")) || inside_machine(line->key));
}

/* ---- senders ---- */

static struct slice ascii_of(struct arena *a, struct slice sender)
{
    struct buf ascii = {};
    idn_ascii_write(sender, &ascii);
    return arena_take(a, &ascii);
}

bool pool_owner_find(struct store_view *v, struct arena *a, struct slice sender, struct attribute_owner *owner_r)
{
    struct store_account account;
    struct slice name, targets;
    if (slice_istarts(sender, SLICE_LITERAL("@"))) {
        if (!store_domain_form(a, slice_from(sender, 1), &name))
            return false;
        *owner_r = owner_domain(store_domain_primary(v, name));
        return store_domain_find(v, name, &(struct store_domain){}) == 0;
    }
    if (!store_address_form(a, sender, &name))
        return false;
    const bool is_user = store_account_find(v, name, &account) == 0;
    *owner_r = is_user ? owner_account(account.id) : owner_alias(store_address_primary(v, a, name));
    return is_user || store_alias_find(v, name, &targets) == 0;
}

bool pool_old_line_owner(struct store_view *v, const struct routes *r, struct arena *a, const char *sender,
                         struct attribute_owner *owner_r)
{
    const struct slice given = slice_str(sender), domain = domain_part(given);
    struct buf primary = {};
    buf_append_slice(&primary, slice_first(given, given.n - domain.n));
    buf_append_slice(&primary, store_domain_primary(v, domain));
    const struct slice name = arena_take(a, &primary);
    return (slice_eq(name, given) || !route_pool_of(r, name)) && pool_owner_find(v, a, given, owner_r);
}

static struct slice at_domain(struct slice address)
{
    const size_t n = domain_part(address).n;
    return n > 0 && n < address.n ? slice_from(address, address.n - n - 1) : NONE;
}

/* The sender's domain decides, because its SPF record lists the pool. In the user's own domain, another address does not lead out of
 * the user's pool unless that address has one. */
struct slice pool_of_sender(struct store_view *v, const struct routes *r, struct arena *a, struct slice sender,
                            uint64_t account)
{
    struct attribute_owner own, domain, home;
    struct store_account user;
    sender = ascii_of(a, sender);
    const char *old = at_domain(sender).n > 0 ? route_pool_of(r, sender) : nullptr;
    if (old || (old = route_pool_of(r, at_domain(sender))))
        return slice_str(old);
    const bool has_home =
        account && store_account_get(v, account, &user) == 0 && pool_owner_find(v, a, at_domain(user.address), &home);
    if (!pool_owner_find(v, a, at_domain(sender), &domain)) {
        if (!has_home)
            return NONE;
        domain = home;
    }
    struct slice pool = pool_owner_find(v, a, sender, &own) ? attribute_value(v, own, POOL_ATTRIBUTE) : NONE;
    if (pool.n == 0 && has_home && slice_eq(home.name, domain.name))
        pool = attribute_value(v, owner_account(account), POOL_ATTRIBUTE);
    return pool.n > 0 ? pool : attribute_value(v, domain, POOL_ATTRIBUTE);
}

/* ---- assignments ---- */

struct walk {
    struct store_view *v;
    struct slice domain;
    pool_visitor *each;
    void *arg;
};

static bool owner_visit(const struct walk *w, struct attribute_owner owner, struct slice name)
{
    const struct slice pool = attribute_value(w->v, owner, POOL_ATTRIBUTE);
    if (pool.n > 0)
        w->each(w->arg, name, pool);
    return true;
}

static bool user_visit(void *walk, const struct store_account *a)
{
    return owner_visit(walk, owner_account(a->id), a->address);
}

static bool alias_visit(void *walk, struct slice address, struct slice)
{
    const struct walk *w = walk;
    return (w->domain.n == 0 || slice_eq(domain_part(address), w->domain)) &&
           owner_visit(w, owner_alias(address), address);
}

static bool domain_visit(void *walk, const struct store_domain *d)
{
    return store_domain_is_alias(((struct walk *)walk)->v, d->name) ||
           owner_visit(walk, owner_domain(d->name), d->name);
}

void pool_assignments_each(struct store_view *v, const struct routes *r, struct slice domain, pool_visitor *each,
                           void *arg)
{
    const struct route_pool_line *line;
    struct walk w = {v, domain, each, arg};
    struct buf start = {};
    for (unsigned i = 0; r && (line = route_pool_line(r, i)); i++)
        if (!line->is_address &&
            (domain.n == 0 || slice_eq(store_domain_primary(v, domain_part(slice_str(line->key))), domain)))
            each(arg, slice_str(line->key + (line->key[0] == '@')), slice_str(line->pool));
    if (domain.n > 0) {
        buf_printf(&start, "@%.*s", (int)domain.n, (const char *)domain.p);
        owner_visit(&w, owner_domain(domain), domain);
    } else {
        store_domain_each(v, NONE, domain_visit, &w);
    }
    store_account_each(v, domain, NONE, user_visit, &w);
    store_alias_each(v, buf_slice(&start), alias_visit, &w);
    buf_close(&start);
}

static void name_add(void *names, struct slice, struct slice pool)
{
    json_object_setn_new(names, (const char *)pool.p, pool.n, json_true());
}

json_t *pools_of_domain(struct store_view *v, const struct routes *r, struct slice domain)
{
    json_t *names = json_object();
    if (route_pool_line(r, 0))
        pool_assignments_each(v, r, domain, name_add, names);
    return names;
}
