/* mailctl user totp policy: of whom a second factor is required. Main loop. */
#include "node/admin/logins/totp_policy.h"

#include "node/admin/common/attributes.h"
#include "node/admin/logins/session.h"
#include "store/command.pb-c.h"

#define EXPECTED "all or none"

/* ---- JSON forms ---- */

/* False: a name is unknown, or "none" is not alone. Exports of earlier formats name single roles (second_factor.h). */
static bool roles_read(const json_t *names, unsigned *roles_r)
{
    *roles_r = 0;
    for (size_t i = 0; i < json_array_size(names); i++) {
        struct slice name = slice_str(json_string_value(json_array_get(names, i)));
        unsigned named = second_factor_word_parse(name);
        if (!named)
            return json_array_size(names) == 1 && slice_eq(name, SLICE_LITERAL("none"));
        *roles_r |= named;
    }
    return json_is_array(names);
}

const char *totp_policy_field_read(const json_t *given, struct buf *out)
{
    unsigned roles;
    if (!roles_read(given, &roles))
        return "a list with " EXPECTED;
    second_factor_roles_format(roles, out);
    return NULL;
}

static json_t *roles_write(unsigned roles)
{
    AUTO_BUF words = {};
    second_factor_roles_format(roles, &words);
    return admin_words(buf_slice(&words));
}

/* ---- the command ---- */

static void policy_show(struct admin_call *c, json_t *data)
{
    struct admin_scope scope;
    struct store_view *v = admin_scope_if_possible(c, "scope", SCOPE_CLUSTER | SCOPE_DOMAIN, &scope);
    if (!v)
        return;
    unsigned own = second_factor_roles_of(v, scope.owner);
    json_object_update_new(
        data, json_pack("{s:s, s:o, s:o}", "scope", scope.name, "roles", roles_write(own), "effective",
                        roles_write(own | second_factor_roles_of(v, owner_cluster()) | second_factor_roles_always(v))));
}

static void policy_set(struct admin_call *c, struct attribute_owner owner, unsigned roles)
{
    struct arena *arena = admin_arena(c);
    AUTO_BUF words = {};
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(arena, &command);
    set->notify = true;
    second_factor_roles_format(roles, &words);
    attributes_command_add(arena, set, owner, SLICE_LITERAL(SECOND_FACTOR_ATTRIBUTE), buf_slice(&words));
    c->after = policy_show;
    c->finish = admin_confirm_on_all;
    admin_propose(c, &command, "scope", NULL);
}

static void user_totp_policy(struct admin_call *c)
{
    struct admin_scope scope;
    unsigned roles;
    const json_t *names = json_object_get(c->request.args, "roles");
    if (!admin_scope_find(c, "scope", SCOPE_CLUSTER | SCOPE_DOMAIN, &scope))
        return;
    if (!names) {
        policy_show(c, admin_result(c));
        admin_done(c);
    } else if (!roles_read(names, &roles)) {
        admin_fail(c, ERR_INVALID, "see: mailctl user totp policy --help", "roles: expected " EXPECTED);
    } else {
        policy_set(c, scope.owner, roles);
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_totp_policy, 625, user_totp_policy,
    .name = "user totp policy",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .preview = PREVIEW(second_factor_policy),
    .looks_without_options = true,
    .summary = "Require a second factor of all users",
    .about = "Every role except `user` always needs a second factor. With `all`, so does every user of the cluster or the "
             "domain; a domain cannot lift the cluster's requirement. Without a value, the command shows the requirement.\n\n"
             "Under `all`, a user's web logins with a password can do nothing but set one up. Mail protocols accept only app "
             "passwords and tokens from them, and their sessions that logged in with the password are closed on all "
             "nodes. Single sign-on and API tokens are not affected.\n\n"
             "`mailctl user list --totp missing` lists who has yet to enroll.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user totp policy example.org all\n"
                "mailctl user totp policy example.org none\n"
                "mailctl user totp policy example.org\n",
    .args = {{"scope", ADMIN_STRING, REQUIRED, .idn = true, .help = "a domain or `cluster`"},
             {"roles", ADMIN_LIST, .positional = true,
              .help = "`all` users, or `none` except those with a role"}},
    .columns = {{"scope", "FOR", ADMIN_TEXT}, {"roles", "SET HERE", ADMIN_JOINED}, {"effective", "REQUIRED OF", ADMIN_JOINED}},
    .route = {"PATCH", "/totp-policies/{scope}", "{scope, roles:[string], effective:[string], unreached?:[string]}"},
    .access = {.lookers = STAFF, .flags = RULE_SENSITIVE, ARGS(ARG("scope", OWNER))})
