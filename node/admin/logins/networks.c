/* mailctl user networks and domain networks, on the main loop, and the field `networks` of apply and export. */
#include "node/admin/logins/networks.h"

#include "base/split.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/logins/session.h"
#include "node/identity/access/credentials.h"
#include "store/attribute_value.h"

/* ---- JSON ---- */

bool networks_json_read(const json_t *given, struct buf *out)
{
    AUTO_BUF text = {};
    bool valid = true;
    buf_append_slice(&text, slice_str(json_string_value(given)));
    for (size_t i = 0; valid && i < json_array_size(given); i++) {
        const char *item = json_string_value(json_array_get(given, i));
        valid = item != NULL;
        buf_printf(&text, "%s ", valid ? item : "");
    }
    valid = valid && networks_parse(buf_slice(&text), out);
    return valid;
}

const char *networks_expected(const char *rule, const json_t *given, struct buf *out)
{
    enum { SHOWN_MAX = 64 };
    struct slice bad = {0};
    for (size_t i = 0; bad.n == 0 && i <= json_array_size(given); i++)
        for (struct slice text = slice_str(json_string_value(i ? json_array_get(given, i - 1) : given));
             bad.n == 0 && text.n > 0;)
            for (struct slice word, words = split_next(&text, ','); bad.n == 0 && (word = slice_word(&words)).n > 0;)
                if (!networks_parse(word, out))
                    bad = slice_first(word, SHOWN_MAX);
    buf_clear(out);
    buf_printf(out, "%s%s", rule, bad.n ? "; invalid entry: " : "");
    admin_text_append(out, bad);
    return buf_terminate(out);
}

const char *network_limits_change(struct slice before, const json_t *changes, struct buf *out)
{
    for (const char *const *scope = network_scopes; *scope; scope++) {
        const json_t *given = json_object_get(changes, *scope);
        const json_t *word = json_array_size(given) == 1 ? json_array_get(given, 0) : given;
        const struct slice kept = network_limits_line(before, *scope);
        if (given ? json_is_null(given) || slice_eq(slice_str(json_string_value(word)), SLICE_LITERAL("default"))
                  : kept.n == 0)
            continue;
        buf_printf(out, "%s ", *scope);
        if (!given)
            buf_append_slice(out, kept);
        else if (!networks_json_read(given, out))
            return *scope;
        buf_append_byte(out, '\n');
    }
    return NULL;
}

const char *networks_field_read(const json_t *given, struct buf *out)
{
    size_t known = 0;
    for (const char *const *scope = network_scopes; *scope; scope++)
        known += json_object_get(given, *scope) != NULL;
    if (!json_is_object(given) || known != json_object_size(given))
        return "an object with lists for all, imap, pop3, submission, managesieve, jmap, dav or web";
    const char *invalid = network_limits_change(SLICE_LITERAL(""), given, out);
    return invalid ? networks_expected(NETWORKS_EXPECTED, json_object_get(given, invalid), out) : NULL;
}

json_t *networks_field_write(struct slice stored)
{
    json_t *lists = json_object();
    for (const char *const *scope = network_scopes; *scope; scope++)
        if (network_limits_line(stored, *scope).n > 0)
            json_object_set_new(lists, *scope, admin_words(network_limits_line(stored, *scope)));
    return lists;
}

/* ---- the commands ---- */

static void limits_show(struct admin_call *c, json_t *data)
{
    struct admin_scope scope;
    struct store_account author;
    json_t *rows = json_array();
    json_object_set_new(data, "protocols", rows);
    struct store_view *v = admin_scope_if_possible(c, admin_owner_argument(c), SCOPE_USER | SCOPE_DOMAIN, &scope);
    if (!v)
        return;
    const struct network_limits limits = network_limits_of_owner(v, scope.owner);
    const struct slice own = admin_is_for_domain(c) ? limits.domain : limits.user;
    for (const char *const *name = network_scopes; *name; name++) {
        const char *set_by = NULL;
        const struct slice list = network_limits_find(limits, *name, &set_by);
        json_array_append_new(rows, json_pack("{s:s, s:o, s:s, s:o}", "protocol", *name, "networks", admin_words(list),
                                              "set_by", set_by, "own", admin_words(network_limits_line(own, *name))));
    }
    if (c->principal.login && store_account_get(v, c->principal.account, &author) == 0 &&
        !account_allows_client(v, &author, NETWORKS_WEB, slice_str(c->address)))
        admin_note(data, json_sprintf("You are now locked out: your web logins from %s are refused.", c->address));
}

/* Only an administrator makes an exception to a domain's limit, or widens their own. False: the call has failed. */
static bool widening_check(struct admin_call *c, struct store_view *v, struct attribute_owner owner, struct slice value)
{
    const struct network_limits before = network_limits_of_owner(v, owner);
    const struct network_limits after = {.user = value, .domain = before.domain};
    const struct network_limits of_domain = {.domain = before.domain};
    const bool is_own = principal_maker(v, &c->principal) == owner.account;
    for (const char *const *scope = network_scopes + 1; c->principal.role != ROLE_ADMINISTRATOR && *scope; scope++) {
        const struct slice list = network_limits_find(after, *scope, NULL);
        if (networks_cover(network_limits_find(before, *scope, NULL), list) ||
            (!is_own && networks_cover(network_limits_find(of_domain, *scope, NULL), list)))
            continue;
        return admin_refuse(c, ERR_DENIED, NULL, "%s: only an administrator can allow networks beyond %s limit", *scope,
                            is_own ? "your own" : "the domain's");
    }
    return true;
}

/* The user's own lists do not excuse a wider domain: a domain administrator could remove them after the move. */
bool networks_move_check(struct admin_call *c, struct store_view *v, const struct store_account *a, struct slice domain)
{
    const struct network_limits before = network_limits_of_user(v, a);
    const struct network_limits target = network_limits_of_owner(v, owner_domain(domain));
    const char *why = NULL;
    for (const char *const *scope = network_scopes + 1; !why && *scope; scope++) {
        const struct slice from = network_limits_find((struct network_limits){.domain = before.domain}, *scope, NULL);
        const struct slice to = network_limits_find(target, *scope, NULL);
        const struct slice after =
            network_limits_find((struct network_limits){.user = before.user, .domain = target.domain}, *scope, NULL);
        if (!networks_cover(from, to))
            why = "ends the old domain's limit on login networks";
        else if (!networks_cover(to, from) && !networks_cover(to, after))
            why = "keeps the user's own login networks, which exceed the new domain's limit";
    }
    if (why && c->principal.role != ROLE_ADMINISTRATOR)
        return admin_refuse(c, ERR_DENIED, NULL, "only an administrator can rename this user, because the rename %s",
                            why);
    if (why)
        admin_note(admin_result(c), json_sprintf("The rename %s. See: mailctl user networks %s", why, arg(c, "new")));
    return true;
}

static void limits_replace(struct admin_call *c, struct store_view *v, struct attribute_owner owner)
{
    AUTO_BUF after = {};
    const struct slice before = attribute_value(v, owner, NETWORKS_ATTRIBUTE);
    const char *invalid = network_limits_change(before, c->request.args, &after);
    if (invalid) {
        admin_fail(
            c, ERR_INVALID, NULL, "--%s: expected %s", invalid,
            networks_expected(NETWORKS_EXPECTED ", or `default`", json_object_get(c->request.args, invalid), &after));
    } else if (widening_check(c, v, owner, buf_slice(&after))) {
        const struct admin_attribute_replacement r = {.owner = owner,
                                                      .name = SLICE_LITERAL(NETWORKS_ATTRIBUTE),
                                                      .before = before,
                                                      .after = buf_slice(&after),
                                                      .notify = true};
        c->after = limits_show;
        c->finish = admin_confirm_on_all;
        admin_attribute_replace(c, &r, admin_owner_argument(c));
    }
}

static void networks(struct admin_call *c)
{
    struct admin_scope scope;
    struct store_view *v =
        admin_scope_find(c, admin_owner_argument(c), admin_is_for_domain(c) ? SCOPE_DOMAIN : SCOPE_USER, &scope);
    if (!v)
        return;
    if (!admin_request_only_looks(&c->request)) {
        limits_replace(c, v, scope.owner);
        return;
    }
    json_t *data = json_pack("{s:s}", admin_owner_argument(c), arg(c, admin_owner_argument(c)));
    limits_show(c, data);
    admin_ok(c, data);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define NETWORKS_ABOUT \
    "Without options, the command shows the limits.\n\nEach option takes IP addresses and networks, separated by commas, or " \
    "`any`, or `none`; `default` removes the setting. A login from elsewhere is refused like a wrong password, and open " \
    "sessions from there are closed. Nodes that have not applied the change after two seconds are named (JSON: `unreached`)."
#define NETWORKS_ARG(name, what) {name, ADMIN_LIST, .help = what}
#define NETWORKS_ARGS \
    NETWORKS_ARG("all", "for every login that no other option covers"), NETWORKS_ARG("imap", "for IMAP"), \
    NETWORKS_ARG("pop3", "for POP3"), NETWORKS_ARG("submission", "for sending with SMTP submission or JMAP"), \
    NETWORKS_ARG("managesieve", "for ManageSieve"), NETWORKS_ARG("jmap", "for JMAP clients (default: as IMAP)"), \
    NETWORKS_ARG("dav", "for CalDAV and CardDAV (default: as IMAP)"), \
    NETWORKS_ARG("web", "for webmail, self-service and the console")
#define NETWORKS_COMMON \
    .barrier = BARRIER_REQUIRED, .zones = ZONE_NEED_ONE, .preview = PREVIEW(networks), .looks_without_options = true, \
    .manual = "guide/login-networks.md", .rows = "protocols", \
    .columns = {{"protocol", "PROTOCOL", ADMIN_TEXT}, {"networks", "NETWORKS", ADMIN_JOINED}, {"set_by", "SET BY", ADMIN_TEXT}}
#define NETWORKS_FIELDS "protocols:[{protocol, networks:[string], set_by, own:[string]}], unreached?:[string]"

ADMIN_OPERATION(domain_networks, 180, networks,
    .name = "domain networks",
    NETWORKS_COMMON,
    .summary = "Allow a domain's users to log in only from certain networks (allow_nets)",
    .about = "Applies to users who have no limit of their own (`mailctl user networks`). " NETWORKS_ABOUT,
    .examples = "mailctl domain networks example.org --all 192.0.2.0/24,2001:db8::/48 --web any\n"
                "mailctl domain networks example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}, NETWORKS_ARGS},
    .destroys = NOTHING,
    .route = {"PATCH", "/domains/{name}/networks", "{name, " NETWORKS_FIELDS "}"},
    .access = {.lookers = DOMAIN_ADMIN | AUDITOR, BY_NAME})

ADMIN_OPERATION(user_networks, 390, networks,
    .name = "user networks",
    NETWORKS_COMMON,
    .summary = "Allow a user to log in only from certain networks (allow_nets)",
    .about = "A user's limit overrides that of the domain (`mailctl domain networks`). " NETWORKS_ABOUT,
    .examples = "mailctl user networks scanner@example.org --all none --submission 192.0.2.7\n"
                "mailctl user networks ann@example.org --imap default\nmailctl user networks ann@example.org\n",
    .args = {ADDRESS_ARG, NETWORKS_ARGS},
    .destroys = NOTHING,
    .route = {"PATCH", "/users/{address}/networks", "{address, " NETWORKS_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN, .lookers = HELPDESK | AUDITOR, BY_ADDRESS,
               .free = "all imap pop3 submission managesieve jmap dav web"})
