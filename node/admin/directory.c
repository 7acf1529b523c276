#include "node/admin/directory.h"

#include "node/admin/attributes.h"
#include "node/cluster/sealed.h"
#include "node/directory/ldap/diagnosis.h"
#include "node/directory/ldap/service.h"
#include "node/directory/ldap/stream.h"
#include "store/command.pb-c.h"

#include <stdio.h>
#include <stdlib.h>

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
    char *text = json_dumps(object, JSON_COMPACT | JSON_SORT_KEYS);
    ENSURE(text);
    buf_append_str(out, text);
    free(text);
    return 0;
}

/* ---- apply and export ---- */

static int members_check(json_t *object, struct err_detail *e)
{
    const json_t *password = json_object_get(object, "bind_password");
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
        size_t i = 0;
        while (i < MEMBER_N && strcmp(members[i].member, json_object_iter_key(at)) != 0)
            i++;
        if (i == MEMBER_N)
            return err_set(e, ERR_INVALID, "unknown member \"%.40s\"", json_object_iter_key(at));
    }
    if (password && !slice_eq(slice_first(slice_str(json_string_value(password)), 7), SLICE_LITERAL("sealed:")))
        return err_set(e, ERR_INVALID, "bind_password must be the encrypted value that mailctl export prints");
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
    json_t *object = json_loadb((const char *)stored.p, stored.n, 0, NULL);
    return object ? object : admin_text(stored);
}

/* ---- the present configuration ---- */

/* Appends nothing if the domain has no directory and that is allowed. False: the call has failed. */
static bool stored_find(struct admin_call *c, bool required, struct admin_scope *scope_r, struct buf *out)
{
    struct store_view *v;
    struct slice stored;
    if (!admin_attributes_available(c) || !admin_scope_find(c, "domain", SCOPE_DOMAIN, scope_r))
        return false;
    int rc = store_view_open(c->host->services->store, &v);
    if (rc) {
        admin_fail(c, rc, NULL, "cannot read the metadata store: %s", err_text(rc));
        return false;
    }
    if (store_attribute_get(v, scope_r->owner, SLICE_LITERAL(ATTRIBUTE_LDAP), &stored) == 0)
        buf_append_slice(out, stored);
    store_view_close(&v);
    if (buf_len(out) || !required)
        return true;
    admin_fail(c, ERR_NOTFOUND, SET_HINT, "%s has no directory", scope_r->name);
    return false;
}

/* False: the call has failed. */
static bool config_find(struct admin_call *c, struct admin_scope *scope_r, struct ldap_config *config_r)
{
    struct buf stored = {0};
    struct err_detail why;
    if (!stored_find(c, true, scope_r, &stored))
        return false;
    int rc = ldap_config_parse(buf_slice(&stored), config_r, &why);
    buf_close(&stored);
    if (rc)
        admin_fail(c, rc, SET_HINT, "the stored configuration is invalid: %s", why.text);
    return rc == 0;
}

static void stored_replace(struct admin_call *c, const struct admin_scope *scope, struct slice before,
                           struct slice after)
{
    struct arena arena = {0};
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    set->notify = true;
    attribute_change_expect(
        &arena, attributes_command_add(&arena, set, scope->owner, SLICE_LITERAL(ATTRIBUTE_LDAP), after), before);
    admin_propose(c, &command, "domain", NULL);
    arena_close(&arena);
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
        char *field = mem_strndup(slice_make(pair, (size_t)(equals - pair)));
        member_update(json_object_get(object, "map"), field, json_string(equals + 1));
        mem_free(field);
    }
    if (json_object_size(json_object_get(object, "map")) == 0)
        json_object_del(object, "map");
    return 0;
}

static int password_update(struct admin_call *c, json_t *object, struct err_detail *e)
{
    struct replication *r = c->host->services->replication;
    const char *password = admin_arg_string(&c->request, "password");
    struct buf sealed = {0}, opened = {0};
    if (!json_object_get(object, "bind_dn"))
        json_object_del(object, "bind_password");
    if (!password)
        return 0;
    secret_seal(r, LDAP_SEAL_NAME, slice_str(password), &sealed);
    int rc = secret_open(r, LDAP_SEAL_NAME, buf_slice(&sealed), &opened); /* it may have been sealed already */
    if (rc || !ldap_password_is_usable(buf_slice(&opened)))
        rc = err_set(e, ERR_INVALID, "the password is too long, or was encrypted by another cluster");
    member_update(object, "bind_password", admin_text(buf_slice(&sealed)));
    buf_wipe(&opened);
    buf_close(&sealed);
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
    int rc = map_update(object, json_object_get(args, "map"), e);
    return rc ? rc : password_update(c, object, e);
}

static void set_answer(struct admin_call *c, json_t *data)
{
    const char *domain = admin_arg_string(&c->request, "domain");
    json_object_set_new(data, "notes", json_pack("[s+]", "Check it with: mailctl directory test ", domain));
}

static void set_now(struct admin_call *c)
{
    struct admin_scope scope;
    struct err_detail why;
    struct buf before = {0}, after = {0};
    if (!stored_find(c, false, &scope, &before))
        return;
    json_t *object = buf_len(&before) ? directory_field_write(buf_slice(&before)) : json_object();
    c->after = set_answer;
    if (object_update(c, object, &why) || object_store(object, &after, &why))
        admin_fail(c, ERR_INVALID, SET_HINT, "%s", why.text);
    else
        stored_replace(c, &scope, buf_slice(&before), buf_slice(&after));
    json_decref(object);
    buf_close(&before);
    buf_close(&after);
}

static void remove_now(struct admin_call *c)
{
    struct admin_scope scope;
    struct buf before = {0};
    if (stored_find(c, true, &scope, &before))
        stored_replace(c, &scope, buf_slice(&before), SLICE_LITERAL(""));
    buf_close(&before);
}

/* ---- directory show ---- */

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

static void show_now(struct admin_call *c)
{
    struct admin_scope scope;
    struct ldap_config config;
    if (!config_find(c, &scope, &config))
        return;
    admin_ok(c, config_json(scope.name, &config));
    ldap_config_close(&config);
}

/* ---- directory test ---- */

struct test {
    struct ldap_job job;
    struct task done;
    struct admin_call *call;
    struct task_queue *home;
    struct admin_scope scope;
    struct ldap_config config;
    struct ldap_diagnosis diagnosis;
    char address[2 * ADMIN_ADDRESS_MAX];
    json_t *report;
};

static void test_free(struct test *t)
{
    ldap_config_close(&t->config);
    mem_free(t);
}

static void test_done(struct task *task)
{
    struct test *t = container_of(task, struct test, done);
    admin_ok(t->call, t->report);
    test_free(t);
}

static void test_run(struct ldap_job *job, struct ldap_worker *worker)
{
    struct test *t = container_of(job, struct test, job);
    t->report = ldap_diagnose(&t->diagnosis, worker->cancel);
    task_post(t->home, &t->done);
}

static void test_now(struct admin_call *c)
{
    const char *user = admin_arg_string(&c->request, "user"), *password = admin_arg_string(&c->request, "password");
    if (password && !user) {
        admin_fail(c, ERR_INVALID, "see: mailctl directory test --help", "checking a password requires a USER");
        return;
    }
    struct test *t = mem_alloc(sizeof *t);
    *t = (struct test){.job.run = test_run, .done.run = test_done, .call = c, .home = &c->host->loop->queue};
    if (!config_find(c, &t->scope, &t->config)) {
        test_free(t);
        return;
    }
    if (user && !strchr(user, '@'))
        snprintf(t->address, sizeof t->address, "%.320s@%s", user, t->scope.name);
    t->diagnosis = (struct ldap_diagnosis){.services = c->host->services,
                                           .config = &t->config,
                                           .domain = t->scope.name,
                                           .address = t->address[0] ? t->address : user,
                                           .password = password};
    int rc = ldap_service_submit(c->host->services->ldap, &t->job);
    if (rc == 0)
        return;
    admin_fail(c, rc, "try again", "cannot start the test: %s", err_text(rc));
    test_free(t);
}

static void directory_set(struct admin_call *c)
{
    admin_synced(c, set_now);
}

static void directory_remove(struct admin_call *c)
{
    admin_synced(c, remove_now);
}

static void directory_show(struct admin_call *c)
{
    admin_synced(c, show_now);
}

static void directory_test(struct admin_call *c)
{
    admin_synced(c, test_now);
}

const struct admin_handler_entry admin_directory_handlers[] = {
    {"directory set", directory_set},
    {"directory remove", directory_remove},
    {"directory show", directory_show},
    {"directory test", directory_test},
    {NULL, NULL},
};
