/* Mirrors roles and API tokens. Only the name of the role travels: the target makes a grant of it that is confined to the incoming
 * domain, so no page can grant more. */
#include "store/account/sections.h"
#include "store/apply/attribute_state.h"
#include "store/grants.h"
#include "store/safe_defaults.h"

static struct slice domain_id_of(const struct mirror_place *p)
{
    struct slice id;
    (void)store_attribute_get(p->view, owner_domain(p->domain), SLICE_LITERAL(DOMAIN_ID_ATTRIBUTE), &id);
    return id;
}

static bool grant_import(const struct mirror_place *p, struct slice role, struct buf *out)
{
    struct slice id = domain_id_of(p);
    buf_put_u8(out, GRANT_VERSION);
    buf_put_bytes(out, role);
    buf_put_u8(out, 1); /* confined */
    buf_put_u8(out, 1); /* to one domain */
    buf_append_slice(out, id);
    buf_put_bytes(out, p->domain);
    return id.n == sizeof(uint64_t) &&
           (slice_eq(role, SLICE_LITERAL("domain-administrator")) || slice_eq(role, SLICE_LITERAL("helpdesk")) ||
            slice_eq(role, SLICE_LITERAL("auditor")));
}

/* ---- a user's role ---- */

static void role_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct slice stored = role_stored(p->view, p->account);
    if (stored.n == 0)
        return;
    const struct grant_scope scope = grant_scope_of(stored, domain_id_of(p));
    bool is_target = place_is_target(p);
    if (is_target ? grant_is_only_there(scope) : scope.has_domain)
        buf_append_slice(&scan->value, scope.role);
    if (is_target || scope.has_domain)
        value_emit(scan, SLICE_LITERAL("role"));
}

static void role_put(const struct mirror_place *p, const struct mirror_item *item)
{
    char name[ROLE_KEY_SIZE];
    AUTO_BUF grant = {};
    if (grant_import(p, item->value, &grant))
        attribute_store(p->store, owner_cluster(), role_key(p->account, name), buf_slice(&grant));
}

static void role_remove(const struct mirror_place *p, struct slice)
{
    char name[ROLE_KEY_SIZE];
    batch_attribute_set(p->store, owner_cluster(), role_key(p->account, name), SLICE_LITERAL(""));
}

const struct mirror_section mirror_role = {
    .name = "role", .scope = MIRROR_ACCOUNT, .scan = role_scan, .put = role_put, .remove = role_remove};

/* ---- tokens ---- */

bool token_export(const struct mirror_place *p, struct slice value, struct buf *out)
{
    struct token_record t;
    if (!token_record_decode(value, &t))
        return false;
    const struct grant_scope scope = grant_scope_of(t.grant, domain_id_of(p));
    if (!grant_is_only_there(scope))
        return false;
    const bool is_personal = t.maker && !token_has_program_mark(&t);
    t.maker = colleague_global(p, t.maker);
    /* Without its maker, a person's token could pass for a program's. */
    if (is_personal && !t.maker && !place_is_target(p) && store_view_format(p->view) >= STORE_FORMAT_SAFE_DEFAULTS)
        t.expires_ms = t.created_ms;
    t.grant = scope.role;
    token_record_encode(&t, out);
    return true;
}

bool token_import(const struct mirror_place *p, struct slice value, struct buf *out)
{
    struct token_record t;
    AUTO_BUF grant = {};
    bool is_valid = token_record_decode(value, &t) && line_check(t.created_by) && grant_import(p, t.grant, &grant);
    if (is_valid) {
        t.maker = mirror_account_local(p, t.maker);
        t.grant = buf_slice(&grant);
        token_record_encode(&t, out);
    }
    return is_valid;
}

struct token_walk {
    const struct mirror_place *place;
    struct mirror_scan *scan;
};

static bool token_emit(void *arg, struct slice name, struct slice value)
{
    struct token_walk *w = arg;
    return !token_export(w->place, value, &w->scan->value) || value_emit(w->scan, name);
}

static void tokens_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    store_attribute_each(p->view, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), SLICE_LITERAL(""), token_emit,
                         &(struct token_walk){p, scan});
}

static void token_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct slice old;
    AUTO_BUF token = {};
    if (!key_starts(item->key, SLICE_LITERAL(TOKEN_PREFIX)) || item->key.n >= TOKEN_KEY_SIZE || !line_check(item->key))
        return;
    bool has_place = batch_attribute_get(p->store, owner_cluster(), item->key, &old)
                         ? token_is_only_for(old, domain_id_of(p))
                         : store_token_count(p->view) < TOKENS_MAX;
    if (has_place && token_import(p, item->value, &token))
        attribute_store(p->store, owner_cluster(), item->key, buf_slice(&token));
}

static void token_remove(const struct mirror_place *p, struct slice key)
{
    batch_attribute_set(p->store, owner_cluster(), key, SLICE_LITERAL(""));
}

const struct mirror_section mirror_tokens = {
    .name = "tokens", .scope = MIRROR_DOMAIN, .scan = tokens_scan, .put = token_put, .remove = token_remove};
