#include "node/admin/directory/directory.h"

#include "base/json.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/commands.h"
#include "node/admin/steps.h"
#include "node/core/cluster/sealed.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/directory/ldap/client_cert.h"
#include "node/identity/directory/ldap/diagnosis.h"
#include "node/identity/directory/ldap/service.h"
#include "node/identity/directory/ldap/stream.h"
#include "store/binary.h"
#include "store/command.pb-c.h"

#include <stdio.h>

#define SET_HINT "see: mailctl directory set --help"

/* The members of the stored object, and the arguments of directory set that are copied to them as they are. */
static const struct {
    const char *member, *argument;
} members[] = {
    {"preset", "preset"},
    {"servers", "server"},
    {"base", "base"},
    {"bind_dn", "bind_dn"},
    {"ca", "ca"},
    {"user_filter", "user_filter"},
    {"group_filter", "group_filter"},
    {"group_base", "group_base"},
    {"sync_interval", "sync_interval"},
    {"cache_time", "cache_time"},
    {"server_timeout", "server_timeout"},
    {"client_cert", "client_cert"},
    {"client_key", NULL},
    {"bind_password", NULL},
    {"plaintext", NULL},
    {"map", NULL},
};
enum { MEMBER_N = sizeof members / sizeof *members };

/* Validates, and appends the stored form. Equal objects give equal bytes, so apply sees no change in what export wrote. */
static int object_store(const json_t *object, struct buf *out, struct err_detail *e)
{
    struct ldap_config config;
    int rc = ldap_config_from_json(object, &config, e);
    if (rc)
        return rc;
    ldap_config_close(&config);
    ENSURE(json_append(out, object, JSON_COMPACT | JSON_SORT_KEYS));
    return 0;
}

/* ---- apply and export ---- */

static int members_check(json_t *object, struct err_detail *e)
{
    static const char *const secrets[] = {"bind_password", "client_key"};
    JSON_EACH_MEMBER(key, value, object) {
        size_t i = 0;
        while (i < MEMBER_N && strcmp(members[i].member, key) != 0)
            i++;
        if (i == MEMBER_N)
            return err_set(e, ERR_INVALID, "unknown member \"%.40s\"", key);
    }
    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++) {
        const json_t *secret = json_object_get(object, secrets[i]);
        if (secret && !slice_eq(slice_first(slice_str(json_string_value(secret)), 7), SLICE_LITERAL("sealed:")))
            return err_set(e, ERR_INVALID, "%s must be the encrypted value that mailctl export prints", secrets[i]);
    }
    return 0;
}

const char *directory_field_read(const json_t *given, struct buf *out)
{
    static _Thread_local struct err_detail expected;
    struct err_detail why;
    if (!json_is_object(given))
        return "an object, or null";
    if (members_check((json_t *)given, &why) == 0 && object_store(given, out, &why) == 0)
        return NULL;
    err_set(&expected, ERR_INVALID, "a valid configuration (%s)", why.text);
    return expected.text;
}

json_t *directory_field_write(struct slice stored)
{
    json_t *object = json_parse(stored, 0);
    return object ? object : admin_text(stored);
}

/* ---- the present configuration ---- */

/* Appends nothing if the domain has no directory and that is allowed. False: the call has failed. */
static bool stored_find(struct admin_call *c, bool required, struct admin_scope *scope_r, struct buf *out)
{
    struct slice stored;
    struct store_view *v = admin_scope_find(c, "domain", SCOPE_DOMAIN, scope_r);
    if (!v)
        return false;
    if (store_attribute_get(v, scope_r->owner, SLICE_LITERAL(ATTRIBUTE_LDAP), &stored) == 0)
        buf_append_slice(out, stored);
    if (buf_len(out) || !required)
        return true;
    return admin_refuse(c, ERR_NOTFOUND, SET_HINT, "%s has no directory", scope_r->name);
}

/* False: the call has failed. */
static bool config_find(struct admin_call *c, struct admin_scope *scope_r, struct ldap_config *config_r)
{
    AUTO_BUF stored = {};
    struct err_detail why;
    if (!stored_find(c, true, scope_r, &stored))
        return false;
    int rc = ldap_config_parse(buf_slice(&stored), config_r, &why);
    if (rc)
        admin_fail(c, rc, SET_HINT, "the stored configuration is invalid: %s", why.text);
    return rc == 0;
}

static void stored_replace(struct admin_call *c, const struct admin_scope *scope, struct slice before,
                           struct slice after)
{
    const struct admin_attribute_replacement r = {
        .owner = scope->owner, .name = SLICE_LITERAL(ATTRIBUTE_LDAP), .before = before, .after = after, .notify = true};
    admin_attribute_replace(c, &r, "domain");
}

/* ---- directory set and remove ---- */

/* Takes the reference. Empty text and false are the defaults, and are not stored. */
static void member_update(json_t *object, const char *member, json_t *value)
{
    if (json_is_false(value) || (json_is_string(value) && json_string_length(value) == 0))
        json_object_del(object, member);
    else if (value)
        json_object_set(object, member, value);
    json_decref(value);
}

static int map_update(json_t *object, const json_t *pairs, struct err_detail *e)
{
    for (size_t i = 0; i < json_array_size(pairs); i++) {
        const char *pair = json_string_value(json_array_get(pairs, i)), *equals = strchr(pair, '=');
        if (!equals)
            return err_set(e, ERR_INVALID, "--map %.60s: expected FIELD=ATTRIBUTE", pair);
        if (!json_object_get(object, "map"))
            json_object_set_new(object, "map", json_object());
        AUTO_FREE char *field = mem_strndup(slice_make(pair, (size_t)(equals - pair)));
        member_update(json_object_get(object, "map"), field, json_string(equals + 1));
    }
    if (json_object_size(json_object_get(object, "map")) == 0)
        json_object_del(object, "map");
    return 0;
}

static int password_update(struct admin_call *c, json_t *object, struct err_detail *e)
{
    struct replication *r = c->host->services->replication;
    const char *password = admin_arg_string(&c->request, "password");
    AUTO_BUF sealed = {};
    AUTO_SECRET opened = {};
    if (!json_object_get(object, "bind_dn"))
        json_object_del(object, "bind_password");
    if (!password)
        return 0;
    secret_seal(r, LDAP_SEAL_NAME, slice_str(password), &sealed);
    int rc = secret_open(r, LDAP_SEAL_NAME, buf_slice(&sealed), &opened); /* it may have been sealed already */
    if (rc || !ldap_password_is_usable(buf_slice(&opened)))
        rc = err_set(e, ERR_INVALID, "the password is too long, or was encrypted by another cluster");
    member_update(object, "bind_password", admin_text(buf_slice(&sealed)));
    return rc;
}

static void client_key_update(struct admin_call *c, json_t *object)
{
    const char *key = admin_arg_string(&c->request, "client_key");
    const char *cert_file = admin_arg_string(&c->request, "client_cert_file");
    AUTO_BUF sealed = {};
    if (cert_file && !*cert_file)
        json_object_del(object, "client_cert");
    if (!json_object_get(object, "client_cert"))
        json_object_del(object, "client_key");
    if (!key)
        return;
    secret_seal(c->host->services->replication, LDAP_KEY_SEAL_NAME, slice_str(key), &sealed);
    member_update(object, "client_key", admin_text(buf_slice(&sealed)));
}

/* Only if the call gives one of the two, so that other options can be changed while the key cannot be decrypted. */
static int client_key_check(struct admin_call *c, struct slice stored, struct err_detail *e)
{
    struct ldap_config config;
    if (!admin_arg_given(&c->request, "client_cert") && !admin_arg_given(&c->request, "client_key"))
        return 0;
    int rc = ldap_config_parse(stored, &config, e);
    config.bind_password = NULL;
    if (rc == 0 && config.client_cert && (rc = ldap_config_unseal(&config, c->host->services->replication, e)) == 0)
        rc = ldap_client_cert_check(&config, e);
    ldap_config_close(&config);
    return rc;
}

static int object_update(struct admin_call *c, json_t *object, struct err_detail *e)
{
    const json_t *args = c->request.args;
    const char *plaintext = admin_arg_string(&c->request, "plaintext");
    const char *ca_file = admin_arg_string(&c->request, "ca_file");
    for (size_t i = 0; i < MEMBER_N; i++)
        if (members[i].argument)
            member_update(object, members[i].member, json_incref(json_object_get(args, members[i].argument)));
    if (ca_file && !*ca_file)
        json_object_del(object, "ca");
    if (plaintext)
        member_update(object, "plaintext", json_boolean(strcmp(plaintext, "on") == 0));
    if (!json_object_get(object, "preset") || !json_object_get(object, "servers") || !json_object_get(object, "base"))
        return err_set(e, ERR_INVALID, "a new directory needs --preset, --server and --base");
    client_key_update(c, object);
    int rc = map_update(object, json_object_get(args, "map"), e);
    return rc ? rc : password_update(c, object, e);
}

static void set_answer(struct admin_call *c, json_t *data)
{
    const char *domain = admin_arg_string(&c->request, "domain");
    json_object_set_new(data, "notes", json_pack("[s+]", "Check it with: mailctl directory test ", domain));
}

static void directory_set(struct admin_call *c)
{
    struct admin_scope scope;
    struct err_detail why;
    AUTO_BUF before = {}, after = {};
    if (!stored_find(c, false, &scope, &before))
        return;
    json_auto_t *object = buf_len(&before) ? directory_field_write(buf_slice(&before)) : json_object();
    c->after = set_answer;
    if (object_update(c, object, &why) || object_store(object, &after, &why) ||
        client_key_check(c, buf_slice(&after), &why))
        admin_fail(c, ERR_INVALID, SET_HINT, "%s", why.text);
    else
        stored_replace(c, &scope, buf_slice(&before), buf_slice(&after));
}

admin_command *directory_password_end(struct arena *arena, const struct store_account *a)
{
    Merlion__Command *command = command_new(arena, MERLION__COMMAND__OP_USER_SET);
    Merlion__UserSet *op = command->user_set = PROTO_NEW(arena, UserSet, user_set);
    op->address = arena_str(arena, a->address);
    op->password = arena_alloc(arena, PASSWORD_HASH_MAX);
    password_hash_unknown(op->password);
    op->keep_app_passwords = true;
    return command;
}

static bool account_take(void *arg, const struct store_account *a)
{
    *(struct store_account *)arg = *a;
    return false;
}

/* False: the call has failed. */
static bool local_passwords_end(struct admin_call *c, const char *domain)
{
    char after[ADMIN_ADDRESS_MAX] = "";
    for (struct store_view *v; (v = admin_view(c));) {
        struct store_account a = {};
        AUTO_ARENA arena = {};
        struct admin_outcome outcome = {};
        store_account_each(v, slice_str(domain), slice_str(after), account_take, &a);
        if (!a.id)
            return true;
        (void)snprintf(after, sizeof after, "%.*s", (int)a.address.n, (const char *)a.address.p);
        int rc =
            account_uses_directory(v, &a, nullptr) ? admin_try(c, directory_password_end(&arena, &a), &outcome) : 0;
        if (rc && rc != ERR_NOTFOUND) {
            admin_fail(c, rc, "the directory is still connected: run the command again",
                       "cannot end the local password of %s: %s", after, outcome.why.text);
            break;
        }
    }
    return false;
}

ADMIN_COROUTINE(directory_remove)
{
    struct admin_scope scope;
    AUTO_BUF before = {};
    if (stored_find(c, true, &scope, &before) && local_passwords_end(c, scope.name))
        stored_replace(c, &scope, buf_slice(&before), SLICE_LITERAL(""));
}

/* ---- directory show ---- */

static void client_cert_show(const struct ldap_config *config, json_t *data)
{
    struct ldap_client_cert cert;
    if (config->client_cert)
        ldap_client_cert_describe(config, &cert);
    json_object_set_new(data, "client_cert", config->client_cert ? json_string(cert.subject) : json_null());
    json_object_set_new(data, "client_cert_expires_ms",
                        config->client_cert ? json_integer(cert.expires_ms) : json_null());
}

static json_t *config_json(const char *domain, const struct ldap_config *config)
{
    json_t *servers = json_array(), *map = json_array();
    bool plaintext = false;
    char trust[40] = "the system's trust store";
    for (unsigned i = 0; i < config->server_n; i++) {
        json_array_append_new(servers, json_string(config->servers[i].url));
        plaintext = plaintext || config->servers[i].transport == LDAP_TRANSPORT_PLAIN;
    }
    for (int i = 0; i < LDAP_FIELD_COUNT; i++)
        json_array_append_new(
            map, json_pack("{s:s,s:s?}", "field", ldap_field_names[i], "attribute", config->attributes[i]));
    if (config->ca)
        snprintf(trust, sizeof trust, "%u from --ca-file", ldap_ca_count(config->ca));
    return json_pack("{s:s,s:s,s:o,s:b,s:s,s:s?,s:s,s:s,s:s,s:s?,s:i,s:i,s:i,s:i,s:o}", "domain", domain, "preset",
                     config->preset, "servers", servers, "plaintext", plaintext, "trust", trust, "bind_dn",
                     config->bind_dn, "base", config->base, "user_filter", config->user_filter, "group_base",
                     config->group_base, "group_filter", config->group_filter, "sync_interval_ms",
                     (int)config->sync_interval_s * 1000, "cache_time_ms", (int)config->cache_s * 1000,
                     "unstamped_cache_time_ms", (int)config->unstamped_cache_s * 1000, "server_timeout_ms",
                     (int)config->timeout_s * 1000, "map", map);
}

static void directory_show(struct admin_call *c)
{
    struct admin_scope scope;
    struct ldap_config config;
    if (!config_find(c, &scope, &config))
        return;
    json_t *data = config_json(scope.name, &config);
    client_cert_show(&config, data);
    admin_ok(c, data);
    ldap_config_close(&config);
}

/* ---- directory test ---- */

struct test {
    struct ldap_job job;
    struct task done;
    struct admin_call *call;
    struct task_queue *home;
    struct ldap_diagnosis diagnosis;
    json_t *report;
};

static void test_done(struct task *task)
{
    admin_wake(container_of(task, struct test, done)->call);
}

static void test_run(struct ldap_job *job, struct ldap_worker *worker)
{
    struct test *t = container_of(job, struct test, job);
    t->report = ldap_diagnose(&t->diagnosis, worker->cancel);
    task_post(t->home, &t->done);
}

ADMIN_COROUTINE(directory_test)
{
    struct admin_scope scope;
    struct ldap_config config;
    char address[2 * ADMIN_ADDRESS_MAX] = "";
    const char *user = admin_arg_string(&c->request, "user"), *password = admin_arg_string(&c->request, "password");
    if (password && !user) {
        admin_fail(c, ERR_INVALID, "see: mailctl directory test --help", "checking a password requires a USER");
        return;
    }
    if (!config_find(c, &scope, &config))
        return;
    if (user && !strchr(user, '@'))
        snprintf(address, sizeof address, "%.320s@%s", user, scope.name);
    struct test t = {.job.run = test_run, .done.run = test_done, .call = c, .home = &c->host->loop->queue};
    t.diagnosis = (struct ldap_diagnosis){.services = c->host->services,
                                          .config = &config,
                                          .domain = scope.name,
                                          .address = address[0] ? address : user,
                                          .password = password};
    int rc = ldap_service_submit(c->host->services->ldap, &t.job);
    if (rc)
        admin_fail(c, rc, "try again", "cannot start the test: %s", err_text(rc));
    else if (admin_wait(c))
        admin_ok(c, t.report);
    ldap_config_close(&config);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(directory_set, 790, directory_set,
    .name = "directory set",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .destroys = NOTHING,
    .preview = PREVIEW(directory_change),
    .summary = "Connect a domain to LDAP or Active Directory",
    .about = "The domain's users, aliases and groups are then synchronized from the directory, and the directory checks "
             "their passwords. The first call needs `--preset`, `--server` and `--base`. Later calls change only the "
             "options that are given, and an empty value restores the default.\n\n"
             "`ldap://` servers are reached with StartTLS. Certificates are always verified. With `--bind-dn`, the "
             "service account's password is prompted for, or read from standard input; it is stored encrypted. So is "
             "the key of a client certificate, which servers such as Google Secure LDAP require.\n\n"
             "The fields of `--map` are id, address, aliases, name, quota, disabled, enabled, password_stamp and members. "
             "`mailctl directory show` prints the preset's filters and attributes.",
    .manual = "guide/directory.md",
    .examples = "mailctl directory set example.org --preset ad --server ldaps://dc1.example.org ldaps://dc2.example.org "
                "--base dc=example,dc=org --ca-file ca.pem --bind-dn merlion@example.org\n"
                "mailctl directory set example.org --password-stdin < new-password.txt\n"
                "mailctl directory set example.org --map quota=mailQuota --group-filter none\n"
                "mailctl directory set example.org --client-cert-file client.crt --client-key-file client.key\n",
    .args = {{"domain", ADMIN_STRING, REQUIRED, .help = "the mail domain"},
             {"preset", ADMIN_STRING, .choices = "ad openldap", .help = "default filters and attributes"},
             {"server", ADMIN_LIST, .variadic = true,
              .help = "up to 8 URLs in order of preference: ldaps://HOST[:PORT] or ldap://HOST[:PORT]"},
             {"base", ADMIN_STRING, .help = "the distinguished name below which to search"},
             {"bind_dn", ADMIN_STRING, .empty_ok = true, .help = "the service account (default: search anonymously)"},
             {"password", ADMIN_PASSWORD, .help = "the service account's password"},
             {"ca_file", ADMIN_STRING, .empty_ok = true,
              .help = "PEM file with the CA certificates to trust; it is copied to all nodes (default: the system's)"},
             {"ca", ADMIN_STRING, .inner = true, .empty_ok = true, .help = "the contents of --ca-file"},
             {"client_cert_file", ADMIN_STRING, .empty_ok = true,
              .help = "PEM file with a TLS client certificate and its chain; an empty value removes it and its key"},
             {"client_cert", ADMIN_STRING, .inner = true, .empty_ok = true, .help = "the contents of --client-cert-file"},
             {"client_key_file", ADMIN_STRING, .help = "PEM file with that certificate's private key, without a passphrase"},
             {"client_key", ADMIN_PASSWORD, .inner = true, .help = "the contents of --client-key-file"},
             {"plaintext", ADMIN_STRING, .choices = "on off",
              .help = "send passwords to ldap:// servers without TLS (default: off)"},
             {"user_filter", ADMIN_STRING, .empty_ok = true, .help = "LDAP filter that selects the users"},
             {"group_filter", ADMIN_STRING, .empty_ok = true, .help = "LDAP filter that selects the groups, or none"},
             {"group_base", ADMIN_STRING, .empty_ok = true, .help = "where to search for groups (default: the base)"},
             {"map", ADMIN_LIST, .variadic = true,
              .help = "FIELD=ATTRIBUTE pairs; FIELD=none ignores a field, and FIELD= restores the preset's attribute"},
             {"sync_interval", ADMIN_COUNT, .unit_s = 1, .help = "seconds between syncs, or 0 for manual syncs only (default: 20)"},
             {"cache_time", ADMIN_COUNT, .unit_s = 1,
              .help = "seconds for which an accepted password is not checked again, at most 3600 "
                      "(default: 3600, or 300 for users without a password stamp)"},
             {"server_timeout", ADMIN_COUNT, .unit_s = 1, .help = "seconds to wait for a connection or a reply (default: 5)"}},
    .done = "Configured the directory of %s.\n",
    .route = {"PATCH", "/directories/{domain}", "{domain}"},
    .access = {.flags = RULE_SENSITIVE})

ADMIN_OPERATION(directory_show, 800, directory_show,
    .name = "directory show",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show a domain's directory configuration",
    .about = "Prints the configuration in effect, including the defaults of its preset. The bind password and the client key are "
             "not shown.",
    .manual = "guide/directory.md",
    .examples = "mailctl directory show example.org\n",
    .args = {{"domain", ADMIN_STRING, REQUIRED, .help = "the mail domain"}},
    .head = {{"domain", "DOMAIN", ADMIN_TEXT},
             {"preset", "PRESET", ADMIN_TEXT},
             {"servers", "SERVERS", ADMIN_JOINED},
             {"plaintext", "PLAINTEXT", ADMIN_TEXT},
             {"trust", "TRUSTED CAS", ADMIN_TEXT},
             {"bind_dn", "BIND DN", ADMIN_TEXT},
             {"client_cert", "CLIENT CERTIFICATE", ADMIN_TEXT},
             {"client_cert_expires_ms", "EXPIRES", ADMIN_TIME},
             {"base", "BASE", ADMIN_TEXT},
             {"user_filter", "USER FILTER", ADMIN_TEXT},
             {"group_base", "GROUP BASE", ADMIN_TEXT},
             {"group_filter", "GROUP FILTER", ADMIN_TEXT},
             {"sync_interval_ms", "SYNC INTERVAL", ADMIN_DURATION},
             {"cache_time_ms", "CACHE TIME", ADMIN_DURATION},
             {"unstamped_cache_time_ms", "WITHOUT A STAMP", ADMIN_DURATION},
             {"server_timeout_ms", "SERVER TIMEOUT", ADMIN_DURATION}},
    .rows = "map",
    .columns = {{"field", "FIELD", ADMIN_TEXT}, {"attribute", "ATTRIBUTE", ADMIN_TEXT}},
    .route = {"GET", "/directories/{domain}",
              "{domain, preset, servers:[string], plaintext:bool, trust, bind_dn:string|null, base, user_filter, "
              "client_cert:string|null, client_cert_expires_ms:int|null, "
              "group_base, group_filter:string|null, sync_interval_ms:int, cache_time_ms:int, "
              "unstamped_cache_time_ms:int, server_timeout_ms:int, map:[{field, attribute:string|null}]}"},
    .access = {.roles = AUDITOR, BY_DOMAIN})

ADMIN_OPERATION(directory_test, 810, directory_test,
    .name = "directory test",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_NONE,
    .fails_if = "failed", .checks = true,
    .summary = "Check a domain's directory step by step",
    .about = "From this node, connects to each server, starts TLS, binds as the service account, and searches for users "
             "and groups. With USER, it also shows how that entry is mapped. With `--login` or `--password-stdin`, it "
             "then binds as the user; a wrong password counts towards the directory's lockout.\n\n"
             "The exit status is 1 if a step failed.",
    .manual = "guide/directory.md",
    .examples = "mailctl directory test example.org\n"
                "mailctl directory test example.org ann@example.org --login\n",
    .args = {{"domain", ADMIN_STRING, REQUIRED, .help = "the mail domain"},
             {"user", ADMIN_STRING, .positional = true, .idn = true, .help = "an address to look up"},
             {"login", ADMIN_BOOL, .help = "prompt for the user's password, and check it"},
             {"password", ADMIN_PASSWORD, .help = "the user's password"}},
    .rows = "steps",
    .columns = {{"step", "STEP", ADMIN_TEXT}, {"result", "RESULT", ADMIN_TEXT}, {"detail", "DETAIL", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"POST", "/directories/{domain}/test",
              "{failed:int, steps:[{step, result, detail, server:string|null, hint:string|null}]}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(directory_remove, 820, directory_remove,
    .name = "directory remove",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .destroys = NOTHING,
    .preview = PREVIEW(directory_removal),
    .summary = "Disconnect a domain from its directory",
    .about = "The sync stops, and directory passwords are no longer accepted. Accounts, aliases and mail stay. A local "
             "password from before the directory does not return: give the users new ones with `mailctl user passwd`.",
    .manual = "guide/directory.md",
    .examples = "mailctl directory remove example.org\n",
    .args = {{"domain", ADMIN_STRING, REQUIRED, .help = "the mail domain"}},
    .confirm = "The users of %s will no longer be able to log in with their directory passwords. Continue?",
    .done = "Disconnected %s from its directory.\n",
    .route = {"DELETE", "/directories/{domain}", "{domain}"},
    .access = {.flags = RULE_SENSITIVE})
