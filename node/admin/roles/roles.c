/* mailctl role. Main loop. */
#include "node/admin/roles/roles.h"

#include "base/domain_part.h"
#include "base/json.h"
#include "node/admin/roles/role_change.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/identity/auth/second_factor.h"
#include "store/domains.h"

#define LIST_HINT "see: mailctl role list"
enum { PAGE_ROWS = 200, STALE_REMOVALS_MAX = 100 };

/* Is the user in one of the principal's domains? */
static bool user_is_within(struct store_view *v, const struct store_account *a, const struct principal *p)
{
    struct grant home = {.confined = true};
    if (p->confined)
        grant_add_domain(&home, v, store_domain_primary(v, domain_part_or_all(a->address)));
    return grant_is_within(&home, p);
}

static json_t *row_make(struct slice address, const struct grant *g)
{
    return json_pack("{s:o, s:s, s:o}", "address", admin_text(address), "role", admin_role_name(g->role), "domains",
                     grant_domains_json(g));
}

/* ---- grant and revoke ---- */

struct sweep {
    struct store_view *v;
    struct arena *arena;
    Merlion__AttributesSet *set;
    unsigned live;
};

/* Counts the grants, and removes those of users that no longer exist. */
static bool grant_sweep(void *arg, struct slice key, struct slice)
{
    struct sweep *s = arg;
    if (!role_is_stale(s->v, key))
        s->live++;
    else if (s->set->n_changes < STALE_REMOVALS_MAX)
        attributes_command_add(s->arena, s->set, owner_cluster(), key, SLICE_LITERAL(""));
    return true;
}

static int user_find(struct store_view *v, struct admin_call *c, struct store_account *a_r, struct err_detail *e)
{
    struct admin_scope user;
    struct grant present;
    const struct principal *p = &c->principal;
    int rc = admin_scope_parse(v, arg(c, "address"), SCOPE_USER, &user, e);
    if (rc)
        return rc;
    if (store_account_get(v, user.owner.account, a_r) || !user_is_within(v, a_r, p))
        return err_set(e, ERR_NOTFOUND, "no such user: %s", user.name);
    struct slice stored = role_stored(v, a_r->id);
    if (stored.n && p->role != ROLE_ADMINISTRATOR &&
        !(grant_decode(v, stored, &present) && present.role < p->role && grant_is_managed_by(&present, p)))
        return err_set(e, ERR_DENIED, "only an administrator can change the role of %s", user.name);
    return 0;
}

/* Adds the changes that give the user this grant, or none if it is NULL. */
static int changes_add(struct admin_call *c, struct sweep *s, const struct grant *g, struct err_detail *e)
{
    struct store_account a;
    int rc = user_find(s->v, c, &a, e);
    if (rc)
        return rc;
    struct slice before = role_stored(s->v, a.id);
    if (!g && before.n == 0)
        return err_set(e, ERR_NOTFOUND, "%s has no role", arg(c, "address"));
    if (before.n == 0)
        store_attribute_each(s->v, owner_cluster(), SLICE_LITERAL(ROLE_PREFIX), SLICE_LITERAL(""), grant_sweep, s);
    if (s->live >= ROLES_MAX)
        return err_set(e, ERR_QUOTA, "%d users already have a role, which is the limit", ROLES_MAX);
    Merlion__AttributeChange *change = role_change_propose(s->v, s->arena, s->set, a.id, g);
    if (!change)
        return err_set(e, ERR_TOOBIG,
                       "the user has too many ended API tokens: first run mailctl user credentials revoke");
    attribute_change_expect(s->arena, change, before);
    if (g)
        json_object_update_new(admin_result(c), row_make(a.address, g));
    return 0;
}

static void role_set(struct admin_call *c, const struct grant *g)
{
    struct arena *arena = admin_arena(c);
    struct err_detail e;
    Merlion__Command command;
    struct sweep s = {.v = admin_view(c), .arena = arena};
    if (!s.v)
        return;
    s.set = attributes_command(arena, &command);
    s.set->notify = true; /* the role may require a second factor, which can end sessions */
    int rc = changes_add(c, &s, g, &e);
    if (rc)
        admin_fail(c, rc, "see: mailctl user list, mailctl role list", "%s", e.text);
    else
        admin_propose(c, &command, "address", "another command changed this role at the same time; " LIST_HINT);
}

static void password_warn(struct admin_call *c, json_t *data)
{
    struct store_account a;
    struct store_view *v = admin_view_if_possible(c);
    if (!v || store_account_find(v, json_get_slice(data, "address"), &a) || !second_factor_required(v, &a) ||
        second_factor_enrolled(v, a.id))
        return;
    admin_note(data,
               json_string("The role needs a second factor, which the user sets up at the next login to the console. "
                           "With a second factor, each of the user's mail clients needs an app password."));
    admin_note(data, json_string("To create one: mailctl user app-password add ADDRESS NAME"));
}

static void role_grant(struct admin_call *c)
{
    struct grant g;
    c->after = password_warn;
    if (admin_grant_from_call(c, &g, role_grant))
        role_set(c, &g);
}

static void role_revoke(struct admin_call *c)
{
    role_set(c, NULL);
}

void admin_grants_prepare_rename(struct admin_call *c, const char *from, const char *to, admin_handler *then)
{
    struct arena *arena = admin_arena(c);
    struct slice old_name;
    struct slice new_name;
    Merlion__Command command;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    bool needed = store_domain_form(arena, slice_str(from), &old_name) &&
                  store_domain_form(arena, slice_str(to), &new_name) &&
                  domain_id_prepare_rename(v, arena, attributes_command(arena, &command), old_name, new_name);
    if (needed && !c->request.preview)
        admin_propose_first(c, &command, "old", then);
    else
        then(c);
}

/* ---- list ---- */

struct listing {
    const struct principal *caller;
    struct store_view *v;
    json_t *rows;
    uint64_t last; /* the account of the last row, if the page is full */
};

static bool grant_list(void *arg, struct slice key, struct slice stored)
{
    struct listing *l = arg;
    struct store_account a;
    struct grant g;
    if (store_account_get(l->v, role_key_account(key), &a) || !user_is_within(l->v, &a, l->caller) ||
        !grant_decode(l->v, stored, &g) || !grant_is_within(&g, l->caller))
        return true;
    json_array_append_new(l->rows, row_make(a.address, &g));
    if (json_array_size(l->rows) == PAGE_ROWS)
        l->last = a.id;
    return l->last == 0;
}

static void role_list(struct admin_call *c)
{
    char key[ROLE_KEY_SIZE];
    uint64_t after = 0;
    if (arg(c, "after")[0] && slice_u64(slice_str(arg(c, "after")), UINT64_MAX, &after)) {
        admin_fail(c, ERR_INVALID, NULL, "after: expected the value that the previous page returned");
        return;
    }
    struct listing l = {.caller = &c->principal, .v = admin_view(c)};
    if (!l.v)
        return;
    l.rows = json_array();
    store_attribute_each(l.v, owner_cluster(), SLICE_LITERAL(ROLE_PREFIX), role_key(after, key), grant_list, &l);
    json_t *data = json_pack("{s:o}", "roles", l.rows);
    if (l.last)
        json_object_set_new(data, "after", json_sprintf("%llu", (unsigned long long)l.last));
    admin_ok(c, data);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(role_grant, 1050, role_grant,
    .name = "role grant",
    .barrier = BARRIER_REQUIRED,
    .destroys = "the API tokens that exceed the new role",
    .preview = PREVIEW(role_change),
    .summary = "Give a user a role in the admin console",
    .about = "A user has one role; this command replaces the previous one, also in logins that are open. If the role "
             "requires a second factor (`mailctl user totp policy`), the user's password stops working in mail clients, which then "
             "need an app password.\n\n"
             "  administrator  everything except commands that use a node's files\n"
             "  domain-administrator  the users, aliases and mail of the given domains\n"
             "  helpdesk  looks at users and deliveries, resets passwords, locks and unlocks\n"
             "  auditor  looks at everything but mail content and secrets, and changes nothing",
    .manual = "guide/roles.md",
    .examples = "mailctl role grant ann@example.org administrator\n"
                "mailctl role grant bob@example.org helpdesk --domain example.org\n",
    .args = {ADDRESS_ARG, {"role", ADMIN_STRING, REQUIRED, ROLE_CHOICES, .help = "the role"}, ROLE_DOMAINS_ARG},
    .columns = {{"address", "USER", ADMIN_TEXT}, ROLE_COLUMNS},
    .route = {"PUT", "/roles/{address}", "{address, " GRANT_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE,
               ARGS(ARG("address", ADDRESS), ARG("role", ROLE), {"domain", ARG_DOMAIN, .required = true})})

ADMIN_OPERATION(role_revoke, 1060, role_revoke,
    .name = "role revoke",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .destroys = "the user's personal API tokens",
    .preview = PREVIEW(role_removal),
    .summary = "Take a user's role away",
    .about = "The user keeps self-service. Their personal API tokens are revoked, and do not return with a new "
             "role. To keep one for a program, first run `mailctl token set NAME --program`.",
    .manual = "guide/roles.md",
    .examples = "mailctl role revoke bob@example.org\n",
    .args = {ADDRESS_ARG},
    .columns = {{"address", "USER", ADMIN_TEXT}},
    .done = "%s no longer has a role.\n",
    .route = {"DELETE", "/roles/{address}", "{address}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, BY_ADDRESS})

ADMIN_OPERATION(role_list, 1070, role_list,
    .name = "role list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the users who have a role",
    .about = "In JSON, `domains` is null for a role that is not confined.",
    .manual = "guide/roles.md",
    .examples = "mailctl role list\n",
    .args = {AFTER},
    .rows = "roles",
    .columns = {{"address", "USER", ADMIN_TEXT}, ROLE_COLUMNS},
    .route = {"GET", "/roles", "{roles:[{address, " GRANT_FIELDS "}], after?}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_FILTERED, .free = "after"})
