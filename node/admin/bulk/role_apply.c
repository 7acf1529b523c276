/* Roles in an accounts file: {"grant": ADDRESS, "role": ROLE, "domains": [...]}. The role "none" revokes. */
#include "base/hash.h"
#include "base/json.h"
#include "node/identity/access/role_grant.h"
#include "node/admin/bulk/apply_type.h"
#include "store/revocations.h"
#include "node/admin/roles/role_change.h"

#define WHAT "the role"

struct wanted_role {
    uint64_t
        seed; /* of the ids of domains that have none: the same for all changes of a file, which run concurrently */
    struct slice role;  /* empty: none */
    struct slice names; /* of the domains, separated by spaces */
};

static void grant_build(const struct wanted_role *w, struct store_view *v, struct grant *g_r)
{
    struct slice names = w->names;
    *g_r = (struct grant){.role = admin_role_parse((const char *)w->role.p), .confined = names.n > 0};
    for (struct slice name; (name = slice_word(&names)).n > 0;)
        grant_add_domain(g_r, v, name);
}

static Merlion__Command *set_command(const struct apply_change *change, struct store_view *v, struct arena *arena)
{
    const struct wanted_role *w = change->data;
    struct store_account account;
    struct grant g;
    if (store_account_find(v, slice_str(change->subject), &account))
        return NULL;
    Merlion__Command *command = arena_alloc(arena, sizeof *command);
    Merlion__AttributesSet *set = attributes_command(arena, command);
    if (w->role.n) {
        set->notify = true; /* the role may require a second factor */
        grant_build(w, v, &g);
        for (struct grant_domain *d = g.domains; d < g.domains + g.domain_n; d++)
            if (d->id == 0) {
                d->id = (w->seed ^ checksum64(slice_str(d->name))) | 1;
                domain_id_propose(arena, set, slice_str(d->name), d->id);
            }
    }
    return role_change_propose(v, arena, set, account.id, w->role.n ? &g : NULL) ? command : NULL;
}

/* g: NULL to revoke. */
static void change_add(struct apply *a, struct apply_change change, const struct grant *g, bool exists)
{
    struct wanted_role *w = arena_alloc(&a->arena, sizeof *w);
    AUTO_BUF names = {};
    AUTO_BUF detail = {};
    change.verb = g ? "role grant" : "role revoke";
    change.command = set_command;
    change.data = w;
    struct store_account account;
    if (exists && store_account_find(a->preview.view, slice_str(change.subject), &account) == 0)
        preview_tokens(&a->preview, &account, TOKENS_END);
    if (!g) {
        apply_change_add(a, &change, "- role %s", change.subject);
        return;
    }
    for (unsigned i = 0; i < g->domain_n; i++)
        buf_printf(&names, " %s", g->domains[i].name);
    if (a->domain_id_seed == 0)
        random_bytes(&a->domain_id_seed, sizeof a->domain_id_seed);
    *w = (struct wanted_role){a->domain_id_seed, slice_str(admin_role_name(g->role)),
                              arena_copy(&a->arena, buf_slice(&names))};
    buf_printf(&detail, "%s%s", admin_role_name(g->role), g->confined ? " in" : "");
    buf_append_slice(&detail, w->names);
    change.detail = arena_str(&a->arena, buf_slice(&detail));
    apply_change_add(a, &change, "%c role %s: %s", exists ? '~' : '+', change.subject, change.detail);
}

/* False: the error is recorded. */
static bool grant_read(struct apply *a, struct store_view *v, const struct apply_line *line, const char *role,
                       struct grant *g_r)
{
    struct err_detail e;
    const json_t *domains = json_object_get(line->object, "domains");
    /* An empty list must not pass for "all domains". */
    int rc = domains && json_array_size(domains) == 0
                 ? err_set(&e, ERR_INVALID, "domains: expected at least one; omit the field for all domains")
                 : grant_init(g_r, role, json_array_size(domains), &e);
    for (size_t i = 0; rc == 0 && i < json_array_size(domains); i++) {
        const char *given = json_string_value(json_array_get(domains, i));
        const char *name = given ? apply_line_domain(a, v, line, given) : NULL;
        if (given && !name)
            return false;
        if (name)
            grant_add_domain(g_r, v, apply_domain_primary(a, v, slice_str(name)));
        else
            rc = err_set(&e, ERR_INVALID, "domains: expected a list of strings");
    }
    if (rc)
        apply_wrong(a, line->number, "%s: %s", line->name, e.text);
    return rc == 0;
}

static bool grants_equal(const struct grant *a, const struct grant *b)
{
    bool equal = a->role == b->role && a->confined == b->confined && a->domain_n == b->domain_n;
    for (unsigned i = 0; equal && i < a->domain_n; i++)
        equal = strcmp(a->domains[i].name, b->domains[i].name) == 0;
    return equal;
}

/* A role that the user has lost returns only as a demotion. */
static bool is_withheld(struct apply *a, struct store_view *v, const char *address, const struct grant *wanted,
                        const struct grant *present)
{
    struct principal holder = {};
    AUTO_BUF value = {};
    if (present)
        grant_to_principal(present, &holder);
    grant_encode(wanted, &value);
    const bool is_revoked = store_is_revoked(v, slice_str(address), grant_digest("role", buf_slice(&value)));
    return is_revoked && !(present && wanted->role <= present->role && grant_is_within(wanted, &holder)) &&
           apply_withhold(a, address, "role grant", "the role %s, which was revoked", admin_role_name(wanted->role));
}

static void role_plan(struct apply *a, struct store_view *v, const struct apply_line *line)
{
    struct store_account account;
    struct grant wanted = {0};
    struct grant present;
    const char *role = json_get_string(line->object, "role");
    const char *address = apply_line_user(a, v, line, line->name);
    if (!address || !apply_line_declare(a, line, WHAT, address))
        return;
    bool exists = store_account_find(v, slice_str(address), &account) == 0 &&
                  grant_decode(v, role_stored(v, account.id), &present);
    const struct apply_change change = {.subject = address, .line = line->number};
    if (strcmp(role, "none") == 0) {
        if (exists)
            change_add(a, change, NULL, true);
    } else if (grant_read(a, v, line, role, &wanted) && !(exists && grants_equal(&wanted, &present)) &&
               !is_withheld(a, v, address, &wanted, exists ? &present : nullptr)) {
        change_add(a, change, &wanted, exists);
    }
}

/* ---- pruning and export ---- */

struct walk {
    struct apply *a;
    struct store_view *v;
    void (*each)(struct apply *a, struct slice address, const struct grant *g);
};

/* A role whose domains have all been removed allows nothing, and has no line. */
static bool grant_visit(void *arg, struct slice key, struct slice stored)
{
    const struct walk *w = arg;
    struct store_account account;
    struct grant g;
    if (store_account_get(w->v, role_key_account(key), &account) == 0 && grant_decode(w->v, stored, &g) &&
        (!g.confined || g.domain_n > 0))
        w->each(w->a, account.address, &g);
    return true;
}

static void grants_walk(struct walk *w)
{
    store_attribute_each(w->v, owner_cluster(), SLICE_LITERAL(ROLE_PREFIX), SLICE_LITERAL(""), grant_visit, w);
}

static void role_prune(struct apply *a, struct slice address, const struct grant *)
{
    if (!apply_is_declared(a, WHAT, address) && apply_user_stays(a, a->preview.view, address))
        change_add(a, (struct apply_change){.subject = arena_str(&a->arena, address), .pruned = "role"}, NULL, true);
}

static void role_write(struct apply *a, struct slice address, const struct grant *g)
{
    apply_line_write(a, json_pack("{s:o, s:s, s:o*}", "grant", admin_text(address), "role", admin_role_name(g->role),
                                  "domains", g->confined ? grant_domains_json(g) : NULL));
}

static void roles_prune(struct apply *a, struct store_view *v)
{
    grants_walk(&(struct walk){a, v, role_prune});
}

static void roles_write(struct apply *a, struct store_view *v)
{
    grants_walk(&(struct walk){a, v, role_write});
}

static const struct apply_field fields[] = {{"role", JSON_STRING, true}, {"domains", JSON_ARRAY, false}, {0}};

const struct apply_type apply_role_type = {"grant", fields, role_plan, roles_prune, roles_write};
