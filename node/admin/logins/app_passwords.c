/* mailctl user app-password. Main loop. */
#include "node/admin/logins/app_passwords.h"

#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/logins/networks.h"
#include "node/admin/logins/session.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/activity.h"
#include "protocol/admin/duration.h"

#include <stdio.h>

#define LIST_HINT "see: mailctl user app-password list ADDRESS"
#define ADD_HINT "see: mailctl user app-password add --help"

_Static_assert(sizeof(((struct admin_call *)0)->password) >= APP_PASSWORD_TEXT, "a call can hold the new password");

/* The user that a call names, as the store has it now. */
struct user {
    uint64_t account;
    struct app_passwords list;
    struct activity activity;
    struct network_limits limits; /* valid as long as the call's view */
};

static uint32_t now_s(const struct admin_call *c)
{
    return (uint32_t)(admin_now_ms(c) / 1000);
}

/* False: the call has failed. */
static bool user_read(struct admin_call *c, struct user *u)
{
    struct store_account a;
    struct store_view *v = admin_account_view(c, "address", &a);
    if (!v)
        return false;
    u->account = a.id;
    app_passwords_get(v, a.id, &u->list);
    activity_get(v, a.id, &u->activity);
    u->limits = network_limits_of_user(v, &a);
    return true;
}

/* The password that the argument "name" names. NULL: the call has failed. */
static const struct app_password *named_find(struct admin_call *c, const struct user *u)
{
    const struct app_password *p = app_passwords_find_name(&u->list, slice_str(arg(c, "name")));
    if (!p)
        admin_fail(c, ERR_NOTFOUND, LIST_HINT, "%s has no app password named \"%s\"", arg(c, "address"),
                   arg(c, "name"));
    return p;
}

/* Replaces the user's list, unless another command has changed it meanwhile. notify: sessions may have to end. */
static void list_propose(struct admin_call *c, const struct user *u, const struct app_passwords *list, bool notify)
{
    AUTO_BUF before = {}, after = {};
    app_passwords_encode(&u->list, &before);
    app_passwords_encode(list, &after);
    const struct admin_attribute_replacement r = {.owner = owner_account(u->account),
                                                  .name = SLICE_LITERAL(APP_PASSWORDS_ATTRIBUTE),
                                                  .before = buf_slice(&before),
                                                  .after = buf_slice(&after),
                                                  .notify = notify,
                                                  .hint =
                                                      "another command changed the user at the same time: try again"};
    admin_attribute_replace(c, &r, "address");
}

static json_t *row_make(const struct app_password *p, uint32_t last_used, uint32_t now)
{
    return json_pack("{s:o, s:s, s:o, s:o, s:o, s:o, s:o}", "name", admin_text(slice_str(p->name)), "state",
                     app_password_expired(p, now) ? "expired" : "active", "protocols",
                     app_password_protocols_write(p->protocols), "created_ms", app_password_time_write(p->created),
                     "expires_ms", app_password_time_write(p->expires), "last_used_ms",
                     app_password_time_write(last_used), "networks",
                     admin_words(slice_str(p->networks[0] ? p->networks : "any")));
}

/* ---- add ---- */

/* The functions that read an argument return false if the call has failed. */
static bool name_arg(struct admin_call *c, const struct user *u, struct app_password *p)
{
    struct slice name = slice_str(arg(c, "name"));
    if (name.n == 0) {
        unsigned i = 0;
        do
            snprintf(p->name, sizeof p->name, "app-%u", ++i);
        while (app_passwords_find_name(&u->list, slice_str(p->name)));
        return true;
    }
    if (!app_password_name_valid(name))
        return admin_refuse(c, ERR_INVALID, ADD_HINT,
                            "the name must be one line of up to %d bytes, without spaces at the ends",
                            APP_PASSWORD_NAME_MAX);
    if (app_passwords_find_name(&u->list, name))
        return admin_refuse(c, ERR_EXISTS,
                            "choose another name, or first run: mailctl user app-password remove ADDRESS NAME",
                            "%s already has an app password named \"%s\"", arg(c, "address"), arg(c, "name"));
    memcpy(p->name, name.p, name.n);
    return true;
}

static bool protocols_arg(struct admin_call *c, struct app_password *p)
{
    p->protocols = app_password_protocols_read(json_object_get(c->request.args, "protocols"));
    if (!p->protocols)
        admin_fail(c, ERR_INVALID, ADD_HINT, "--protocols: expected imap, pop3, jmap, dav, submission or managesieve");
    return p->protocols != 0;
}

static bool networks_arg(struct admin_call *c, struct app_password *p)
{
    AUTO_BUF text = {};
    const json_t *given = json_object_get(c->request.args, "networks");
    if (app_password_networks_read(given, p))
        return true;
    return admin_refuse(c, ERR_INVALID, ADD_HINT, "--networks: expected %s",
                        networks_expected(APP_PASSWORD_NETWORKS_EXPECTED, given, &text));
}

static bool expires_arg(struct admin_call *c, struct app_password *p)
{
    const char *text = arg(c, "expires");
    int64_t expires_ms = 0;
    if (!text[0] || strcmp(text, "never") == 0)
        return true;
    if (future_time_parse(text, (int64_t)p->created * 1000, false, &expires_ms) != 0 ||
        expires_ms / 1000 <= p->created || expires_ms / 1000 > UINT32_MAX)
        return admin_refuse(c, ERR_INVALID, ADD_HINT,
                            "--expires %s: expected a duration such as 12h or 90d, or a future date before 2106", text);
    p->expires = (uint32_t)(expires_ms / 1000);
    return true;
}

static bool networks_allow_login(const struct user *u, const struct app_password *p)
{
    for (const struct login_protocol *l = login_protocols; l->name; l++)
        if (p->protocols & login_protocol_scopes(l->session) &&
            networks_overlap(slice_str(p->networks), network_limits_find(u->limits, l->name, NULL)))
            return true;
    return false;
}

static void user_app_password_add(struct admin_call *c)
{
    struct user u;
    struct app_password p = {.created = now_s(c)};
    if (!user_read(c, &u) || !name_arg(c, &u, &p) || !protocols_arg(c, &p) || !networks_arg(c, &p) ||
        !expires_arg(c, &p))
        return;
    if (u.list.n == APP_PASSWORDS_MAX) {
        admin_fail(c, ERR_QUOTA, "remove one that has expired or is unused; " LIST_HINT,
                   "%s already has %d app passwords, which is the limit", arg(c, "address"), APP_PASSWORDS_MAX);
        return;
    }
    struct app_passwords list = u.list;
    app_password_generate(c->password);
    p.hash = app_password_hash(slice_str(c->password));
    list.all[list.n++] = p;
    json_object_update_new(admin_result(c), row_make(&p, 0, p.created));
    json_object_set_new(admin_result(c), "password", json_string(c->password));
    if (p.networks[0] && !networks_allow_login(&u, &p))
        admin_note(admin_result(c), json_string("Warning: this password cannot log in, because its networks are "
                                                "outside the user's or the domain's limit."));
    list_propose(c, &u, &list, false);
}

/* ---- list and remove ---- */

static void user_app_password_list(struct admin_call *c)
{
    struct user u;
    if (!user_read(c, &u))
        return;
    const struct app_password *only = NULL;
    if (admin_arg_given(&c->request, "name") && !(only = named_find(c, &u)))
        return;
    json_t *rows = json_array();
    for (const struct app_password *p = u.list.all; p < u.list.all + u.list.n; p++)
        if (!only || p == only)
            json_array_append_new(rows, row_make(p, activity_use_time(&u.activity, app_password_id(p)), now_s(c)));
    admin_ok(c, json_pack("{s:s, s:o}", "address", arg(c, "address"), "app_passwords", rows));
}

static void user_app_password_remove(struct admin_call *c)
{
    struct user u;
    struct app_passwords kept = {0};
    bool all = admin_arg_bool(&c->request, "all");
    if (all == admin_arg_given(&c->request, "name")) {
        admin_fail(c, ERR_INVALID, LIST_HINT, "specify either the name of an app password or --all");
        return;
    }
    if (!user_read(c, &u))
        return;
    const struct app_password *revoked = all ? NULL : named_find(c, &u);
    if (!all && !revoked)
        return;
    for (const struct app_password *p = u.list.all; !all && p < u.list.all + u.list.n; p++)
        if (p != revoked)
            kept.all[kept.n++] = *p;
    json_object_update_new(admin_result(c), json_pack("{s:o}", "removed", number(u.list.n - kept.n)));
    c->finish = admin_confirm_on_all;
    list_propose(c, &u, &kept, true);
}

/* ---- policy ---- */

static void policy_show(struct admin_call *c, json_t *data)
{
    struct store_account a;
    struct admin_scope scope;
    struct store_view *v = admin_scope_if_possible(c, "scope", SCOPE_ANY, &scope);
    if (!v)
        return;
    struct app_password_policy policy = app_password_policy_of_cluster(v);
    if (scope.owner.kind == OWNER_DOMAIN)
        policy = app_password_policy_of_domain(v, scope.owner.name);
    else if (scope.owner.kind == OWNER_ACCOUNT && store_account_get(v, scope.owner.account, &a) == 0)
        policy = app_password_policy_of_user(v, &a);
    json_object_update_new(data, json_pack("{s:s, s:s, s:s}", "scope", scope.name, "policy",
                                           policy.required ? "required" : "optional", "set_by", policy.set_by));
}

static void user_app_password_policy(struct admin_call *c)
{
    struct admin_scope scope;
    const char *policy = admin_arg_string(&c->request, "policy");
    if (!admin_scope_find(c, "scope", SCOPE_ANY, &scope))
        return;
    if (!policy) {
        policy_show(c, admin_result(c));
        admin_done(c);
    } else {
        struct arena *arena = admin_arena(c);
        Merlion__Command command;
        Merlion__AttributesSet *set = attributes_command(arena, &command);
        set->notify = true;
        attributes_command_add(arena, set, scope.owner, SLICE_LITERAL(APP_PASSWORD_POLICY_ATTRIBUTE),
                               slice_str(strcmp(policy, "default") == 0 ? "" : policy));
        c->after = policy_show;
        c->finish = admin_confirm_on_all;
        admin_propose(c, &command, "scope", NULL);
    }
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define APP_PASSWORD_MANUAL .manual = "guide/app-passwords.md"
#define APP_PASSWORD_FIELDS "name, state, protocols:[string], networks:[string], created_ms:int|null, expires_ms:int|null, last_used_ms:int|null"

ADMIN_OPERATION(user_app_password_add, 500, user_app_password_add,
    .name = "user app-password add",
    .barrier = BARRIER_REQUIRED,
    .summary = "Generate a password for one of a user's mail clients",
    .about = "The password is shown once (JSON: `password`); only its hash is stored. It works in place of the user's "
             "own password, and is never sent to a directory. A user can have 20.",
    APP_PASSWORD_MANUAL,
    .examples = "mailctl user app-password add ann@example.org iPhone\n"
                "mailctl user app-password add ann@example.org Scanner --protocols submission --expires 90d\n",
    .args = {ADDRESS_ARG,
             {"name", ADMIN_STRING, .positional = true, .help = "the device or program (default: app-1, app-2, …)"},
             {"protocols", ADMIN_LIST,
              .help = "only these, separated by commas: imap (includes jmap and dav), pop3, jmap, dav, submission, managesieve (default: all)"},
             {"networks", ADMIN_LIST, .help = "only from these addresses and networks, separated by commas; the user's own limit applies too"},
             {"expires", ADMIN_STRING, .time = true,
              .help = "a duration (12h, 90d) or a time such as \"2030-06-30 18:00\" (default: never)"}},
    .columns = {{"name", "NAME", ADMIN_TEXT}, {"password", "PASSWORD", ADMIN_TEXT},
                {"protocols", "PROTOCOLS", ADMIN_JOINED}, {"expires_ms", "EXPIRES", ADMIN_TIME}},
    .destroys = NOTHING,
    .done = "Copy the password now: it cannot be shown again.\n",
    .route = {"POST", "/users/{address}/app-passwords", "{address, " APP_PASSWORD_FIELDS ", password}"},
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_ADDRESS,
               .free = "name protocols networks expires"})

ADMIN_OPERATION(user_app_password_list, 510, user_app_password_list,
    .name = "user app-password list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List a user's app passwords",
    .about = "The time of last use is the last login, and can be up to an hour behind.",
    APP_PASSWORD_MANUAL,
    .examples = "mailctl user app-password list ann@example.org\n",
    .args = {ADDRESS_ARG, {"name", ADMIN_STRING, .positional = true, .help = "only this one"}},
    .rows = "app_passwords",
    .columns = {{"name", "NAME", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}, {"protocols", "PROTOCOLS", ADMIN_JOINED},
                {"created_ms", "CREATED", ADMIN_TIME}, {"expires_ms", "EXPIRES", ADMIN_TIME},
                {"last_used_ms", "LAST USED", ADMIN_TIME}, {"networks", "NETWORKS", ADMIN_JOINED}},
    .route = {"GET", "/users/{address}/app-passwords", "{address, app_passwords:[{" APP_PASSWORD_FIELDS "}]}"},
    .access = {.roles = STAFF | USER, BY_ADDRESS, .free = "name"})

ADMIN_OPERATION(user_app_password_remove, 520, user_app_password_remove,
    .name = "user app-password remove",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .destroys = "the app password",
    .preview = PREVIEW(app_passwords),
    .summary = "Revoke an app password",
    .about = "Closes the sessions that logged in with it, on all nodes. The user's other sessions stay open.\n\n"
             "The command waits about two seconds for all nodes to apply the change, and names those that have not "
             "(JSON: `unreached`). The exit status is still 0.",
    APP_PASSWORD_MANUAL,
    .examples = "mailctl user app-password remove ann@example.org iPhone\n"
                "mailctl user app-password remove ann@example.org --all\n",
    .args = {ADDRESS_ARG, {"name", ADMIN_STRING, .positional = true, .help = "the app password's name"},
             {"all", ADMIN_BOOL, .help = "revoke all app passwords of the user"}},
    .columns = {{"removed", "REVOKED", ADMIN_NUMBER}},
    .route = {"DELETE", "/users/{address}/app-passwords", "{address, removed:int, " UNREACHED "}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, .flags = RULE_SENSITIVE, BY_ADDRESS,
               .free = "name all"})

ADMIN_OPERATION(user_app_password_policy, 530, user_app_password_policy,
    .name = "user app-password policy",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .preview = PREVIEW(app_password_policy),
    .looks_without_options = true,
    .summary = "Make mail protocols accept only app passwords and tokens",
    .about = "With `required`, IMAP, POP3, JMAP, DAV, submission and ManageSieve reject the user's own password, local or in a "
             "directory, and sessions that logged in with it are closed on all nodes.\n\n"
             "A user's setting overrides the domain's, and that the cluster's; `default` removes a setting. Without a "
             "policy, the command shows the one in effect. A user who has a second factor, or needs one by `mailctl user totp policy`, "
             "always needs app passwords: SET BY is then `second-factor`.",
    APP_PASSWORD_MANUAL,
    .examples = "mailctl user app-password policy example.org required\n"
                "mailctl user app-password policy scanner@example.org optional\n"
                "mailctl user app-password policy cluster\n",
    .args = {{"scope", ADMIN_STRING, REQUIRED, .help = "a user, a domain or `cluster`"},
             {"policy", ADMIN_STRING, .positional = true, .choices = "required optional default",
              .help = "whether app passwords are required"}},
    .columns = {{"scope", "FOR", ADMIN_TEXT}, {"policy", "APP PASSWORDS", ADMIN_TEXT}, {"set_by", "SET BY", ADMIN_TEXT}},
    .route = {"PATCH", "/app-password-policies/{scope}", "{scope, policy, set_by, unreached?:[string]}"},
    .access = {.roles = DOMAIN_ADMIN, .lookers = HELPDESK | AUDITOR | USER, .flags = RULE_SENSITIVE,
               ARGS(ARG("scope", OWNER)), .free = "policy"})
