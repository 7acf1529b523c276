#include "node/admin/directory/oidc.h"

#include "node/admin/common/attributes.h"
#include "node/admin/logins/session.h"
#include "node/admin/steps.h"
#include "node/identity/directory/oidc/config.h"
#include "node/identity/directory/oidc/service.h"
#include "store/command.pb-c.h"
#include "store/domains.h"

static const char set_hint[] = "see: mailctl oidc set --help";

const char *oidc_field_read(const json_t *given, struct buf *out)
{
    struct oidc_config config;
    const char *expected = oidc_config_from_json(given, &config);
    if (!expected)
        oidc_config_write(&config, out);
    oidc_config_close(&config);
    if (!expected && buf_len(out) > ATTRIBUTE_VALUE_MAX)
        return "a configuration of at most 64 KiB";
    return expected;
}

json_t *oidc_field_write(struct slice stored)
{
    json_t *object = jwt_object_parse(stored);
    return object ? object : json_null();
}

/* The domain of a call, with a copy of its attribute. Not to be copied. */
struct target {
    struct admin_scope scope;
    struct buf stored; /* empty: the domain has no provider */
};

/* False: the call has failed. */
static bool target_find(struct admin_call *c, bool must_be_configured, struct target *t)
{
    struct slice stored;
    t->stored = (struct buf){0};
    struct store_view *v = admin_scope_find(c, "domain", SCOPE_DOMAIN, &t->scope);
    if (!v)
        return false;
    char *primary = mem_strndup(store_domain_primary(v, t->scope.owner.name));
    if (store_attribute_get(v, t->scope.owner, SLICE_LITERAL(ATTRIBUTE_OIDC), &stored) == 0)
        buf_append_slice(&t->stored, stored);
    bool is_alias = strcmp(primary, t->scope.name) != 0;
    bool is_missing = must_be_configured && buf_len(&t->stored) == 0;
    if (is_alias)
        admin_fail(c, ERR_INVALID, "use the primary domain", "%s is an alias of %s, whose provider applies",
                   t->scope.name, primary);
    else if (is_missing)
        admin_fail(c, ERR_NOTFOUND, set_hint, "%s has no OpenID provider", t->scope.name);
    mem_free(primary);
    if (is_alias || is_missing)
        buf_close(&t->stored);
    return !is_alias && !is_missing;
}

/* An empty value removes the configuration. */
static void target_write(struct admin_call *c, const struct target *t, struct slice value)
{
    const struct admin_attribute_replacement r = {.owner = t->scope.owner,
                                                  .name = SLICE_LITERAL(ATTRIBUTE_OIDC),
                                                  .before = buf_slice(&t->stored),
                                                  .after = value,
                                                  .notify = true,
                                                  .hint = "check mailctl oidc show, then try again"};
    c->finish = admin_confirm_on_all;
    admin_attribute_replace(c, &r, "domain");
}

/* ---- set ---- */

static bool is_given_as(const struct admin_call *c, const char *name, const char *value)
{
    const char *given = admin_arg_string(&c->request, name);
    return given && strcmp(given, value) == 0;
}

static void options_merge(const struct admin_call *c, json_t *object)
{
    static const struct {
        const char *argument, *member;
    } copied[] = {{"issuer", "issuer"}, {"audience", "audiences"},  {"claim", "claim"},
                  {"scope", "scope"},   {"client_id", "client_id"}, {"ca", "ca"}};
    for (size_t i = 0; i < sizeof copied / sizeof copied[0]; i++)
        if (admin_arg_given(&c->request, copied[i].argument))
            json_object_set(object, copied[i].member, json_object_get(c->request.args, copied[i].argument));
    if (admin_arg_given(&c->request, "bare_names"))
        json_object_set_new(object, "bare_names", json_boolean(is_given_as(c, "bare_names", "on")));
    if (is_given_as(c, "scope", ""))
        json_object_del(object, "scope");
    if (is_given_as(c, "ca_file", ""))
        json_object_del(object, "ca");
    if (is_given_as(c, "client_id", "")) {
        json_object_del(object, "client_id");
        json_object_del(object, "client_secret");
    }
}

/* Returns NULL, or what is wrong. */
static const char *secret_merge(const struct admin_call *c, const json_t *before, json_t *object)
{
    struct slice secret = slice_str(admin_arg_string(&c->request, "client_secret"));
    const json_t *issuer = json_object_get(object, "issuer");
    const json_t *client = json_object_get(object, "client_id");
    if (secret.n == 0) {
        bool same = json_equal(issuer, json_object_get(before, "issuer")) &&
                    json_equal(client, json_object_get(before, "client_id"));
        return !client || same ? NULL : "a new client id or issuer needs --client-secret-file, or --client-id ''";
    }
    if (!client)
        return "--client-secret-file needs --client-id";
    if (secret.n > OIDC_SECRET_MAX || slice_find(secret, '\n') < secret.n)
        return "the client secret must be one line of at most 1024 bytes";
    AUTO_BUF sealed = {};
    oidc_secret_seal(c->host->services->replication, json_string_value(issuer), secret, &sealed);
    json_object_set_new(object, "client_secret", admin_text(buf_slice(&sealed)));
    return NULL;
}

static void oidc_set(struct admin_call *c)
{
    struct target t;
    AUTO_BUF value = {};
    if (!target_find(c, false, &t))
        return;
    json_auto_t *before = jwt_object_parse(buf_slice(&t.stored));
    json_auto_t *object = before ? json_copy(before) : json_object();
    options_merge(c, object);
    const char *wrong = json_is_string(json_object_get(object, "issuer")) && json_object_get(object, "audiences")
                            ? secret_merge(c, before, object)
                            : "a new provider needs --issuer and --audience";
    const char *expected = wrong ? NULL : oidc_field_read(object, &value);
    if (wrong || expected)
        admin_fail(c, ERR_INVALID, set_hint, "%s%s", wrong ? "" : "expected ", wrong ? wrong : expected);
    else
        target_write(c, &t, buf_slice(&value));
    buf_close(&t.stored);
}

/* ---- show and remove ---- */

static void oidc_show(struct admin_call *c)
{
    struct target t;
    struct oidc_config config;
    if (!target_find(c, true, &t))
        return;
    const char *expected = oidc_config_parse(buf_slice(&t.stored), &config);
    if (expected)
        admin_fail(c, ERR_CORRUPT, set_hint, "cannot read the configuration: expected %s", expected);
    else
        admin_ok(c, json_pack("{s:s, s:s, s:o, s:s, s:b, s:s?, s:s?, s:b}", "domain", t.scope.name, "issuer",
                              config.policy.issuer, "audiences", json_deep_copy(config.policy.audiences), "claim",
                              config.policy.user_claim, "bare_names", config.bare_names, "scope", config.policy.scope,
                              "client_id", config.client_id, "own_ca", config.ca != NULL));
    oidc_config_close(&config);
    buf_close(&t.stored);
}

static void oidc_remove(struct admin_call *c)
{
    struct target t;
    if (!target_find(c, true, &t))
        return;
    target_write(c, &t, SLICE_LITERAL(""));
    buf_close(&t.stored);
}

/* ---- test ---- */

struct test {
    struct oidc_probe probe;
    struct admin_call *call;
};

static void test_done(struct task *task)
{
    admin_wake(container_of(task, struct test, probe.check.task)->call);
}

/* False: the call has failed. */
static bool claimed_user_find(struct admin_call *c, uint64_t *account_r)
{
    struct admin_scope user;
    if (!admin_arg_given(&c->request, "user"))
        return true;
    if (!admin_arg_given(&c->request, "token"))
        return admin_refuse(c, ERR_INVALID, "see: mailctl oidc test --help", "--user needs --token-file");
    if (!admin_scope_find(c, "user", SCOPE_USER, &user))
        return false;
    *account_r = user.owner.account;
    return true;
}

ADMIN_COROUTINE(oidc_test)
{
    struct target target;
    struct test t = {.probe.check = {.task.run = test_done, .home = &c->host->loop->queue}, .call = c};
    bool valid = target_find(c, true, &target) && claimed_user_find(c, &t.probe.check.account);
    buf_close(&target.stored);
    if (!valid)
        return;
    t.probe.domain = target.scope.name;
    t.probe.check.secret = slice_trim(slice_str(admin_arg_string(&c->request, "token")));
    oidc_probe_run(c->host->services->oidc, &t.probe);
    admin_wait(c);
    admin_ok(c, json_pack("{s:s, s:b, s:o}", "domain", t.probe.domain, "passed", t.probe.check.status == 0, "steps",
                          t.probe.steps));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define OIDC_DOMAIN_ARG {"domain", ADMIN_STRING, REQUIRED, .help = "the domain"}

ADMIN_OPERATION(oidc_set, 980, oidc_set,
    .name = "oidc set",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .destroys = NOTHING,
    .preview = PREVIEW(oidc_change),
    .summary = "Let a domain's users log in with tokens of an OpenID provider",
    .about = "Offers OAUTHBEARER and XOAUTH2 on IMAP, POP3, submission and ManageSieve, and accepts "
             "bearer tokens on JMAP and DAV. A token opens the existing "
             "account that its user claim names. Passwords keep working.\n\n"
             "The first call needs `--issuer` and `--audience`. Later calls change only the options that are given. "
             "An empty value removes `--scope`, `--client-id` or `--ca-file`. "
             "The provider is not contacted: check the result with `mailctl oidc test`.\n\n"
             "Tokens that are JWTs are verified with the provider's published keys. Opaque tokens need "
             "`--client-id` and `--client-secret-file`, for introspection.",
    .manual = "guide/single-sign-on.md",
    .examples = "mailctl oidc set example.org --issuer https://sso.example.org/realms/staff --audience mail\n"
                "mailctl oidc set example.org --client-id merlion --client-secret-file secret.txt\n"
                "mailctl oidc set example.org --scope ''\n",
    .args = {OIDC_DOMAIN_ARG,
             {"issuer", ADMIN_STRING, .help = "the provider's issuer URL, exactly as in its tokens"},
             {"audience", ADMIN_LIST, .help = "a token must be for this audience; repeat it to accept any of several"},
             {"claim", ADMIN_STRING, .help = "the claim with the user's address (default: email)"},
             {"bare_names", ADMIN_STRING, .choices = "on off",
              .help = "take a claim without @ as a user of this domain (default: off)"},
             {"scope", ADMIN_STRING, .empty_ok = true, .help = "a scope that a token must have (default: none)"},
             {"client_id", ADMIN_STRING, .empty_ok = true, .help = "the client for web logins and opaque tokens"},
             {"client_secret_file", ADMIN_STRING, .help = "a file with that client's secret, or - for standard input"},
             {"ca_file", ADMIN_STRING, .empty_ok = true,
              .help = "a PEM file with the CA certificates for the provider (default: the system's)"},
             {"client_secret", ADMIN_PASSWORD, .inner = true, .help = "the contents of --client-secret-file"},
             {"ca", ADMIN_STRING, .inner = true, .help = "the contents of --ca-file"}},
    .done = "Set the OpenID provider of %s. Check it with mailctl oidc test.\n",
    .route = {"PATCH", "/oidc-providers/{domain}", "{domain, " UNREACHED "}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(oidc_show, 990, oidc_show,
    .name = "oidc show",
    .barrier = BARRIER_REQUIRED,
    .summary = "Show a domain's OpenID provider",
    .about = "The client secret is never shown.",
    .manual = "guide/single-sign-on.md",
    .examples = "mailctl oidc show example.org\n",
    .args = {OIDC_DOMAIN_ARG},
    .columns = {{"domain", "DOMAIN", ADMIN_TEXT},
                {"issuer", "ISSUER", ADMIN_TEXT},
                {"audiences", "AUDIENCES", ADMIN_JOINED},
                {"claim", "USER CLAIM", ADMIN_TEXT},
                {"bare_names", "BARE NAMES", ADMIN_TEXT},
                {"scope", "SCOPE", ADMIN_TEXT},
                {"client_id", "CLIENT ID", ADMIN_TEXT},
                {"own_ca", "OWN CA", ADMIN_TEXT}},
    .looks = true,
    .route = {"GET", "/oidc-providers/{domain}",
              "{domain, issuer, audiences:[string], claim, bare_names:bool, scope:string|null, client_id:string|null, "
              "own_ca:bool}"},
    .access = {.roles = AUDITOR, BY_DOMAIN})

ADMIN_OPERATION(oidc_test, 1000, oidc_test,
    .name = "oidc test",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_NONE,
    .fails_unless = "passed", .checks = true,
    .summary = "Check a domain's OpenID provider, and explain a token",
    .about = "This node fetches the discovery document and the signing keys, and tries the introspection client. "
             "Nothing cached is used. With `--token-file`, it also says why that access token is accepted or "
             "refused; the account's own state, such as a lock, is not considered.\n\n"
             "The exit status is 1 if a step fails or the token is refused.",
    .manual = "guide/single-sign-on.md",
    .examples = "mailctl oidc test example.org\n"
                "mailctl oidc test example.org --token-file token.txt --user ann@example.org\n",
    .args = {OIDC_DOMAIN_ARG,
             {"token_file", ADMIN_STRING, .help = "a file with an access token, or - for standard input"},
             {"user", ADMIN_STRING, .help = "the user whom the token must name (default: any user of the domain)"},
             {"token", ADMIN_PASSWORD, .inner = true, .help = "the contents of --token-file"}},
    .rows = "steps",
    .columns = {{"step", "STEP", ADMIN_TEXT}, {"result", "RESULT", ADMIN_TEXT}, {"detail", "DETAIL", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"POST", "/oidc-providers/{domain}/test", "{domain, passed:bool, steps:[{step, result, detail}]}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(oidc_remove, 1010, oidc_remove,
    .name = "oidc remove",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .destroys = NOTHING,
    .preview = PREVIEW(oidc_removal),
    .summary = "Stop accepting tokens for a domain",
    .about = "Removes the provider's configuration and its client secret. Users and their mail stay.",
    .manual = "guide/single-sign-on.md",
    .examples = "mailctl oidc remove example.org\n",
    .args = {OIDC_DOMAIN_ARG},
    .confirm = "Users of %s will no longer be able to log in by single sign-on. Continue?",
    .done = "Removed the OpenID provider of %s.\n",
    .route = {"DELETE", "/oidc-providers/{domain}", "{domain, " UNREACHED "}"},
    .access = {.flags = RULE_SENSITIVE})
