/* mailctl user invite, user reset-link and console link. Main loop. */
#include "node/admin/common/commands.h"
#include "node/identity/access/credentials.h"
#include "node/identity/access/link_record.h"
#include "node/admin/common/link_url.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/identity/auth/password.h"
#include "node/identity/references/referrers.h"
#include "node/admin/common/text_check.h"
#include "node/admin/domains/hosted.h"
#include "node/admin/roles/roles.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/routed_secret.h"
#include "node/pairing/routes.h"
#include "protocol/admin/display_name.h"
#include "protocol/admin/result.h"
#include "store/attribute_value.h"

enum { HOUR_MS = 3600 * 1000, LIFETIME_MAX_DAYS = 30 };
static const int64_t lifetime_hours[] = {[LINK_INVITE] = 168, [LINK_RESET] = 24, [LINK_ADMINISTRATOR] = 24};

/* False: the call has failed. */
static bool expiry_read(struct admin_call *c, enum link_kind kind, int64_t *ms_r)
{
    int64_t now_ms = admin_now_ms(c);
    *ms_r = now_ms + lifetime_hours[kind] * HOUR_MS;
    if (!admin_expires_from_call(c, now_ms, ms_r))
        return false;
    if (*ms_r && *ms_r - now_ms <= (int64_t)LIFETIME_MAX_DAYS * 24 * HOUR_MS)
        return true;
    return admin_refuse(c, ERR_INVALID, NULL, "--expires: a link must expire within %d days", LIFETIME_MAX_DAYS);
}

static json_t *answer_make(const struct admin_call *c, struct store_view *v, enum link_kind kind, const char *secret,
                           struct slice address)
{
    char origin[LINK_ORIGIN_SIZE];
    bool console = kind == LINK_ADMINISTRATOR;
    const char *unknown = console ? link_console_origin(c->host->config, c->host->services, v, origin)
                                  : link_account_origin(c->host->config, c->host->services, v, origin);
    json_t *path = json_sprintf("/%s/#/link/%s%s", console ? "admin" : "account", secret,
                                routed_secret_suffix(pair_any(c->host->services), address).text);
    json_t *url = unknown ? json_null() : json_sprintf("%s%s", origin, json_string_value(path));
    json_t *notes = unknown ? json_pack("[s, O]", unknown, path) : json_array();
    return json_pack("{s:o, s:o, s:o}", "url", url, "path", path, "notes", notes);
}

static void console_answer_complete(struct admin_call *c)
{
    json_object_del(c->answer, "address");
    admin_ok(c, c->answer);
}

/* Whether an invitation asks for another name or quota than the user has. */
static bool differs(struct admin_call *c, struct store_view *v, const struct store_account *a)
{
    const struct slice name = slice_trim(slice_str(arg(c, "name")));
    return (name.n > 0 && !slice_eq(name, attribute_value(v, owner_account(a->id), DISPLAY_NAME_ATTRIBUTE))) ||
           (admin_arg_given(&c->request, "quota") && admin_arg_size(&c->request, "quota") != a->quota_bytes);
}

static void link_propose(struct admin_call *c, struct store_view *v, enum link_kind kind,
                         const struct store_account *account, int64_t expires_ms)
{
    char secret[LINK_SECRET_SIZE];
    AUTO_BUF record = {};
    const struct link_request request = {.kind = kind,
                                         .account = account,
                                         .maker = c->principal.account,
                                         .token = principal_token(&c->principal),
                                         .now_ms = replication_trusted_ms(c->host->services->replication),
                                         .expires_ms = expires_ms};
    link_generate(v, &request, secret, &record);
    json_t *answer = answer_make(c, v, kind, secret, account ? account->address : SLICE_LITERAL(""));
    mem_wipe(secret, sizeof secret);
    json_object_set_new(answer, "expires_ms", json_integer(expires_ms));
    if (account)
        json_object_set_new(answer, "address", admin_text(account->address));
    else
        c->finish = console_answer_complete;
    if (kind == LINK_INVITE && c->tries == 0 && differs(c, v, account))
        admin_incomplete(answer, json_string("The user already exists: the name and the quota are unchanged."));
    if (kind == LINK_INVITE)
        referrers_dormant_report(c->host->services->store, &c->principal, arg(c, "address"), answer);
    json_object_update_new(admin_result(c), answer);
    admin_attribute_set(c, link_owner(account ? account->id : 0), SLICE_LITERAL(LINK_ATTRIBUTE), buf_slice(&record),
                        "address");
}

/* Why the account cannot get a link, to follow its address; NULL if it can. A link that is made during a suspension works after it. */
static const char *link_objection(struct store_view *v, const struct store_account *account)
{
    if (account_password_kind(v, account) != CREDENTIAL_LOCAL_PASSWORD)
        return "has no local password: it is kept in the domain's LDAP directory";
    return account_admit(v, account, NULL) == DENIED_LOCKED ? "is locked" : NULL;
}

static void user_link_make(struct admin_call *c, enum link_kind kind)
{
    struct store_account a;
    int64_t expires_ms;
    struct store_view *v = expiry_read(c, kind, &expires_ms) ? admin_account_view(c, "address", &a) : NULL;
    if (!v)
        return;
    const char *objection = link_objection(v, &a);
    if (objection)
        admin_fail(c, ERR_DENIED, "see: mailctl user show ADDRESS", "%s %s", arg(c, "address"), objection);
    else
        link_propose(c, v, kind, &a, expires_ms);
}

static void user_reset_link(struct admin_call *c)
{
    user_link_make(c, LINK_RESET);
}

static void console_link(struct admin_call *c)
{
    int64_t expires_ms;
    struct store_view *v = expiry_read(c, LINK_ADMINISTRATOR, &expires_ms) ? admin_view(c) : NULL;
    if (v)
        link_propose(c, v, LINK_ADMINISTRATOR, NULL, expires_ms);
}

/* ---- invitations ---- */

static void invite_link_make(struct admin_call *c)
{
    user_link_make(c, LINK_INVITE);
}

/* The user gets a valid hash of a password that nobody knows. */
static void invited_user_add(struct admin_call *c, struct slice name)
{
    COMMAND(UserAdd, user_add, USER_ADD);
    if (!text_check_argument(c, "address") || !admin_new_user_quota(c, &op.quota_bytes))
        return;
    password_hash_unknown(c->password);
    op.attributes = (Merlion__Attribute *[1]){};
    user_add_attribute(admin_arena(c), &op, DISPLAY_NAME_ATTRIBUTE, name);
    op.address = arg(c, "address");
    op.password = c->password;
    c->tries++;
    admin_propose_first(c, &command, "address", invite_link_make);
}

static void user_invite(struct admin_call *c)
{
    struct store_account a;
    struct slice name;
    int64_t expires_ms;
    if (!display_name_parse(slice_str(arg(c, "name")), &name)) {
        admin_fail(c, ERR_INVALID, "see: mailctl user name --help", "the display name must be " DISPLAY_NAME_RULE);
        return;
    }
    struct store_view *v = expiry_read(c, LINK_INVITE, &expires_ms) ? admin_view(c) : NULL;
    if (!v)
        return;
    if (admin_account_find(v, arg(c, "address"), &a))
        invite_link_make(c);
    else
        invited_user_add(c, name);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define LINK_EXPIRES_ARG(otherwise) \
    {"expires", ADMIN_STRING, .time = true, .help = "a duration of up to 30d, or a time (default: " otherwise ")"}
#define LINK_COLUMNS {"url", "LINK", ADMIN_TEXT}, {"expires_ms", "EXPIRES", ADMIN_TIME}
#define LINK_ABOUT \
    "Merlion does not send the link: pass it on yourself. It works once. A password change, a lock, a change of the " \
    "user's role, a suspension, a restore or a newer link makes it void. A link that was made in the console also " \
    "needs its maker to keep their login and role. One that an API token made is paused and revoked with the token. " \
    "It works only from the networks that the user may log in from."
#define LINK_RESULT "{address, id?:int, url:string|null, path, expires_ms:int}"

ADMIN_OPERATION(user_invite, 660, user_invite,
    .name = "user invite",
    .barrier = BARRIER_REQUIRED,
    .summary = "Add a user, and print a link with which the user chooses a password",
    .about = "The user receives mail at once, but cannot log in before using the link. For an existing user, the "
             "command only makes a new link.\n\n" LINK_ABOUT,
    .manual = "guide/self-service.md",
    .examples = "mailctl user invite ann@example.org --name \"Ann Tan\" --quota 10G\n",
    .args = {ADDRESS_ARG, {"name", ADMIN_STRING, .empty_ok = true, .help = "the display name"},
             {"quota", ADMIN_SIZE, .help = "the storage limit, such as 10G (default: the domain's)"},
             LINK_EXPIRES_ARG("7d")},
    .columns = {{"address", "USER", ADMIN_TEXT}, LINK_COLUMNS},
    .destroys = NOTHING,
    .route = {"POST", "/invitations", LINK_RESULT},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("address", ADDRESS), ARG("quota", QUOTA)),
               .free = "name expires"})

ADMIN_OPERATION(user_reset_link, 670, user_reset_link,
    .name = "user reset-link",
    .barrier = BARRIER_REQUIRED,
    .summary = "Print a link with which a user sets a new password",
    .about = "The present password works until the link is used. Then the app passwords end too; the second factor "
             "stays.\n\n" LINK_ABOUT,
    .manual = "guide/self-service.md",
    .examples = "mailctl user reset-link ann@example.org\n",
    .args = {ADDRESS_ARG, LINK_EXPIRES_ARG("24h")},
    .columns = {{"address", "USER", ADMIN_TEXT}, LINK_COLUMNS},
    .destroys = NOTHING,
    .route = {"POST", "/users/{address}/reset-link", LINK_RESULT},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "expires"})

ADMIN_OPERATION(console_link, 1080, console_link,
    .name = "console link",
    .barrier = BARRIER_REQUIRED,
    .summary = "Print a one-time link that makes an administrator of the admin console",
    .about = "The link's page asks for an address and a password. It adds the domain and the user if they are "
             "missing, and grants the role `administrator`. For an existing user, the password must be the user's.\n\n"
             "The link works once, on a listener with `admin = yes`. A newer link makes it void.",
    .manual = "guide/console.md",
    .examples = "mailctl console link\n",
    .args = {LINK_EXPIRES_ARG("24h")},
    .columns = {LINK_COLUMNS},
    .destroys = NOTHING,
    .access = {.flags = RULE_LOCAL})
