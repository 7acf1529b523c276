/* Password checks: bind as the service account, find the user's entry by its id, and bind as that entry. */
#include "node/identity/directory/ldap/service.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/domain_part.h"
#include "base/hash.h"
#include "base/log.h"
#include "node/identity/directory/ldap/mapping.h"
#include "replication/condition.h"
#include "store/attributes.h"

#include <ldap.h>

enum {
    CHECK_TIMEOUTS = 3, /* a check takes at most this many times the timeout, and one more for each further server */
    RETRY_MS = 2000,    /* until a failed server is tried again, if no other server works */
    RETRY_PREFERRED_MS = 60000, /* the same while another server works */
    OUTAGES_MAX = 16,
    OUTAGE_TEST_MS = 5000,
};

/* A domain for which no server has answered a login. Tests look up that user's entry, without a password, until one does. */
struct outage {
    uint64_t domain_hash, account; /* account 0: unused */
    int64_t due_ms;
    bool testing, confirmed;
    struct credential_check test;
};

struct ldap_service {
    struct services *services;
    struct ldap_pool *pool;
    pthread_mutex_t lock; /* for every struct health, and the outages */
    struct outage outages[OUTAGES_MAX];
    uint64_t answered_account; /* of the last test that passed, */
    int64_t answered_ms;       /* and when */
    struct counter *accepted, *denied, *unavailable;
};

/* ldap_worker.shared: which of a domain's servers are down. */
struct health {
    uint64_t config_hash;
    struct server_health {
        bool down, probing;
        int64_t failed_ms;
    } servers[LDAP_SERVERS_MAX];
};

/* ldap_worker.kept: a thread's connection, and the configuration that it was made with. */
struct connection {
    struct buf stored;
    uint64_t config_hash;
    struct ldap_config config;
    struct ldap_client *client; /* may be NULL */
    unsigned server;
};

struct login {
    struct ldap_job job;
    struct ldap_service *service;
    struct credential_check *check;
    struct outage *outage; /* that it tests; NULL: it is a real login */
    uint64_t domain_hash;
    struct ldap_worker *worker;
    struct connection *connection;
    int64_t queued_ms, deadline_ms;
    struct buf filter;
    struct arena arena;
    bool declined; /* the last bind was answered with "busy" or "unavailable" */
    /* What the search found. */
    unsigned entry_n;
    const char *dn;
    bool disabled, enabled_missing;
    uint32_t cache_s;
};

static int fail(struct credential_check *check, int status, const char *reason)
{
    check->reason = reason;
    return check->status = status;
}

static void finish(struct ldap_service *s, struct credential_check *check)
{
    counter_add(check->status == 0 ? s->accepted : check->status == ERR_DENIED ? s->denied : s->unavailable, 1);
    task_post(check->home, &check->task);
}

/* ---- which server to ask ---- */

/* Takes the lock. What is known about the servers of an earlier configuration is dropped. */
static struct health *health_lock(const struct login *l)
{
    struct health *h = l->worker->shared;
    pthread_mutex_lock(&l->service->lock);
    if (h->config_hash != l->connection->config_hash)
        *h = (struct health){.config_hash = l->connection->config_hash};
    return h;
}

/* A server that is down gets one check at a time, after a pause. All other checks pass it over without waiting. */
static bool server_claim(const struct login *l, unsigned server, int64_t pause_ms)
{
    struct server_health *h = &health_lock(l)->servers[server];
    bool claimed = !h->down || (!h->probing && clock_steady_ms() - h->failed_ms >= pause_ms);
    if (claimed && h->down)
        h->probing = true;
    pthread_mutex_unlock(&l->service->lock);
    return claimed;
}

static void server_report(const struct login *l, unsigned server, int status, const struct err_detail *e)
{
    const char *url = l->connection->config.servers[server].url;
    int64_t now_ms = clock_steady_ms();
    /* A check that ran out of time, perhaps in the queue, says nothing about the server. */
    bool conclusive = status == 0 || (status != ERR_CANCELED && now_ms < l->deadline_ms);
    struct server_health *h = &health_lock(l)->servers[server];
    bool changed = conclusive && h->down != (status != 0);
    *h = (struct server_health){.down = h->down != changed, .failed_ms = now_ms};
    pthread_mutex_unlock(&l->service->lock);
    if (l->outage)
        return;
    if (changed && status)
        log_event(LOG_WARN, "directory server failed", LOG_S("server", url), LOG_S("why", e->text));
    else if (changed)
        log_event(LOG_INFO, "directory server recovered", LOG_S("server", url));
}

/* ---- one check, on a thread of the pool ---- */

static void connection_reset(struct connection *c)
{
    ldap_client_free(&c->client);
    ldap_config_close(&c->config);
    buf_close(&c->stored);
}

static void connection_free(void *kept)
{
    connection_reset(kept);
    mem_free(kept);
}

static int connection_configure(struct connection *c, struct slice stored)
{
    if (slice_eq(stored, buf_slice(&c->stored)))
        return 0;
    connection_reset(c);
    int rc = ldap_config_parse(stored, &c->config, NULL);
    if (rc == 0)
        buf_append_slice(&c->stored, stored);
    c->config_hash = checksum64(stored);
    return rc;
}

static struct slice account_domain(struct store_view *v, uint64_t id)
{
    struct store_account account;
    return store_account_get(v, id, &account) == 0 ? domain_part(account.address) : SLICE_LITERAL("");
}

static int state_read(struct login *l, struct store_view *v)
{
    struct slice id, stored, domain = account_domain(v, l->check->account);
    if (store_attribute_get(v, owner_account(l->check->account), SLICE_LITERAL(ATTRIBUTE_DIRECTORY_ID), &id) != 0 ||
        store_attribute_get(v, owner_domain(domain), SLICE_LITERAL(ATTRIBUTE_LDAP), &stored) != 0)
        return fail(l->check, ERR_DENIED, "the account is not managed by a directory");
    if (connection_configure(l->connection, stored) != 0)
        return fail(l->check, ERR_UNAVAILABLE, "the directory configuration is invalid");
    ldap_filter_by_id(&l->connection->config, id, &l->filter);
    return 0;
}

static int login_prepare(struct login *l)
{
    const struct services *services = l->service->services;
    struct ldap_config *config = &l->connection->config;
    struct store_view *v;
    if (atomic_load(&l->worker->cancel->requested) || store_view_open(services->store, &v) != 0)
        return fail(l->check, ERR_UNAVAILABLE, "the node is not serving");
    int rc = state_read(l, v);
    store_view_close(&v);
    if (rc)
        return rc;
    int64_t timeout_ms = config->timeout_s * (int64_t)1000;
    l->deadline_ms = l->queued_ms + timeout_ms * (CHECK_TIMEOUTS + config->server_n - 1);
    if (clock_steady_ms() >= l->queued_ms + timeout_ms * CHECK_TIMEOUTS)
        return fail(l->check, ERR_BUSY, "too many logins are waiting for the directory");
    if (ldap_config_unseal(config, services->replication, NULL) != 0)
        return fail(l->check, ERR_UNAVAILABLE, "cannot decrypt the directory's bind password or client key");
    return 0;
}

static int entry_found(void *arg, const struct ldap_entry *entry)
{
    struct login *l = arg;
    struct ldap_record record;
    if (l->entry_n++)
        return 0;
    struct replication *r = l->service->services->replication;
    const int64_t latest_ms = replication_clock_jump_ms(r) > 0 ? replication_median_ms(r) : replication_trusted_ms(r);
    ldap_record_read(&l->connection->config, entry, latest_ms, &l->arena, &record);
    l->dn = arena_str(&l->arena, slice_str(entry->dn));
    l->disabled = record.status != LDAP_ENABLED;
    l->enabled_missing = record.enabled_missing;
    l->cache_s = ldap_record_cache_s(&l->connection->config, &record);
    l->check->locked_out = ldap_entry_is_locked_out(&l->connection->config, entry);
    l->check->password_stamp = record.password_stamp.n ? checksum64(record.password_stamp) : 0;
    return 0;
}

/* Closes the connection if it fails. */
static int entry_search(struct login *l, struct err_detail *e)
{
    struct connection *c = l->connection;
    const char *attributes[LDAP_QUERY_ATTRIBUTES];
    struct ldap_query query = ldap_users_query(&c->config, attributes);
    ldap_query_lockout_add(&c->config, attributes);
    query.filter = (const char *)buf_slice(&l->filter).p;
    query.unpaged = true;
    query.each = entry_found;
    query.arg = l;
    l->entry_n = 0;
    ldap_client_set_deadline(c->client, l->deadline_ms);
    int rc = ldap_client_bind_service(c->client, e);
    if (rc || (rc = ldap_client_search(c->client, &query, e)))
        ldap_client_free(&c->client);
    return rc;
}

static int server_search(struct login *l, unsigned server)
{
    struct connection *c = l->connection;
    struct err_detail e;
    struct ldap_connect_failure failure;
    if (c->server != server)
        ldap_client_free(&c->client);
    c->server = server;
    int rc = c->client ? entry_search(l, &e) : ERR_UNAVAILABLE;
    if (rc == ERR_UNAVAILABLE) { /* there was no connection, or the server had closed it */
        rc = ldap_client_connect(&c->config, server, l->worker->cancel, l->deadline_ms, &c->client, &failure, &e);
        if (rc == 0)
            rc = entry_search(l, &e);
    }
    if (rc)
        server_report(l, server, rc, &e);
    return rc;
}

/* Returns 0 if the entry's password is to be checked. */
static int entry_check(struct login *l)
{
    if (l->entry_n != 1) /* a wrong filter or mapping may be the cause; the sync locks those who have left */
        return fail(l->check, ERR_UNAVAILABLE,
                    l->entry_n ? "several directory entries have this id"
                               : "no directory entry matches the id and the user filter");
    l->check->disabled = l->disabled;
    if (l->disabled)
        return fail(l->check, ERR_DENIED, "disabled in the directory");
    if (l->enabled_missing) /* as above */
        return fail(l->check, ERR_UNAVAILABLE, "the directory entry lacks the attribute of --map enabled");
    return l->check->lookup_only ? fail(l->check, ERR_DENIED, "the password was not sent") : 0;
}

/* Sets the check's result. Returns 0, or how the server has failed. */
static int user_bind(struct login *l, struct err_detail *e)
{
    struct connection *c = l->connection;
    int rc = ldap_client_bind(c->client, l->dn, l->check->secret, e);
    int code = ldap_client_bind_result(c->client);
    l->check->locked_out |= code == LDAP_CONSTRAINT_VIOLATION;
    l->declined = code == LDAP_BUSY || code == LDAP_UNAVAILABLE;
    if (rc == 0) {
        l->check->status = 0;
        l->check->reason = NULL;
        l->check->cache_s = l->cache_s;
        return 0;
    }
    if (rc == ERR_DENIED) {
        fail(l->check, ERR_DENIED, "the directory refused the password");
        return 0;
    }
    if (rc == ERR_BUSY || rc == ERR_PROTOCOL)
        log_event(LOG_WARN, "directory bind failed", LOG_S("dn", l->dn), LOG_S("why", e->text));
    else
        l->check->unanswered = true;
    fail(l->check, ERR_UNAVAILABLE, "the directory did not check the password");
    ldap_client_free(&c->client);
    return rc == ERR_BUSY ? 0 : rc;
}

/* Returns whether the check is over. A server that is silent may have counted the password towards its lockout, so the next one
 * gets it only if it is known to have been right. "No such entry" is an answer too: the next server may be out of date. */
static bool server_ask(struct login *l, unsigned server)
{
    struct err_detail e;
    if (server_search(l, server) != 0)
        return false;
    int rc = entry_check(l) == 0 ? user_bind(l, &e) : 0;
    /* A reply other than "busy" or "unavailable" may concern this user alone. */
    server_report(l, server, rc == ERR_PROTOCOL && !l->declined ? 0 : rc, &e);
    return rc == 0 || (rc != ERR_PROTOCOL && !l->check->repeatable);
}

/* False: every server has failed. */
static bool servers_ask(struct login *l)
{
    static const int64_t pauses_ms[] = {RETRY_PREFERRED_MS, RETRY_MS};
    bool tried[LDAP_SERVERS_MAX] = {false};
    fail(l->check, ERR_UNAVAILABLE, "the directory is unavailable");
    for (size_t pass = 0; pass < sizeof pauses_ms / sizeof *pauses_ms; pass++)
        for (unsigned i = 0; i < l->connection->config.server_n && clock_steady_ms() < l->deadline_ms; i++) {
            if (tried[i] || !server_claim(l, i, pauses_ms[pass]))
                continue;
            tried[i] = true;
            if (server_ask(l, i))
                return true;
        }
    return false;
}

static void outage_suspect(struct ldap_service *s, uint64_t domain_hash, uint64_t account, int64_t test_in_ms)
{
    struct outage *unused = NULL;
    bool known = false;
    AUTO_LOCK(&s->lock);
    for (struct outage *o = s->outages; o < s->outages + OUTAGES_MAX; o++) {
        known |= o->account && o->domain_hash == domain_hash;
        unused = o->account ? unused : o;
    }
    if (unused && !known)
        *unused =
            (struct outage){.domain_hash = domain_hash, .account = account, .due_ms = clock_steady_ms() + test_in_ms};
}

static void outage_tested(const struct login *l, bool failed)
{
    AUTO_LOCK(&l->service->lock);
    if (!failed) {
        l->service->answered_account = l->outage->account;
        l->service->answered_ms = clock_steady_ms();
    }
    *l->outage = (struct outage){.domain_hash = l->outage->domain_hash,
                                 .account = failed ? l->outage->account : 0,
                                 .due_ms = clock_steady_ms() + OUTAGE_TEST_MS,
                                 .confirmed = failed};
}

static void login_run(struct ldap_job *job, struct ldap_worker *worker)
{
    struct login *l = container_of(job, struct login, job);
    if (!worker->kept) {
        worker->kept = mem_zalloc(sizeof(struct connection));
        worker->kept_free = connection_free;
    }
    l->worker = worker;
    l->connection = worker->kept;
    const int rc = login_prepare(l);
    const bool failed = rc == 0 ? !servers_ask(l) : rc == ERR_UNAVAILABLE;
    if (l->outage) {
        outage_tested(l, failed);
    } else {
        if (failed)
            outage_suspect(l->service, l->domain_hash, l->check->account, OUTAGE_TEST_MS);
        finish(l->service, l->check);
    }
    buf_close(&l->filter);
    arena_close(&l->arena);
    mem_free(l);
}

/* ---- the service ---- */

static int login_submit(struct ldap_service *service, struct credential_check *check)
{
    struct store_view *v;
    if (!ldap_password_is_usable(check->secret))
        return fail(check, ERR_DENIED, "the password is empty, too long or contains a NUL");
    if (store_view_open(service->services->store, &v) != 0)
        return fail(check, ERR_UNAVAILABLE, "the node is not serving");
    struct login *l = mem_alloc(sizeof *l);
    *l = (struct login){.job.run = login_run, .service = service, .check = check, .queued_ms = clock_steady_ms()};
    const struct slice domain = account_domain(v, check->account);
    l->domain_hash = checksum64(domain);
    int rc = ldap_pool_submit(service->pool, domain, &l->job);
    store_view_close(&v);
    if (rc == 0)
        return 0;
    mem_free(l);
    return fail(check, rc,
                rc == ERR_BUSY ? "too many logins are waiting for the directory" : "the node is not serving");
}

void ldap_password_check(struct ldap_service *service, struct credential_check *check)
{
    check->status = 0;
    check->reason = NULL;
    check->cache_s = 0;
    check->unanswered = check->disabled = check->locked_out = false;
    check->password_stamp = 0;
    if (login_submit(service, check) != 0)
        finish(service, check);
}

/* In a queue of its own, so that it neither delays logins nor takes their turn at a server. */
static void outage_test(struct ldap_service *s, struct outage *o)
{
    const char key[] = {'@', (char)('a' + (o - s->outages))};
    struct login *l = mem_alloc(sizeof *l);
    o->test = (struct credential_check){.account = o->account, .lookup_only = true};
    *l = (struct login){
        .job.run = login_run, .service = s, .check = &o->test, .outage = o, .queued_ms = clock_steady_ms()};
    o->testing = ldap_pool_submit(s->pool, slice_make(key, sizeof key), &l->job) == 0;
    if (!o->testing)
        mem_free(l);
}

void ldap_service_tick(struct ldap_service *service, struct conditions *out)
{
    bool confirmed = false;
    pthread_mutex_lock(&service->lock);
    for (struct outage *o = service->outages; o < service->outages + OUTAGES_MAX; o++) {
        if (o->account && !o->testing && clock_steady_ms() >= o->due_ms)
            outage_test(service, o);
        confirmed |= o->confirmed;
    }
    pthread_mutex_unlock(&service->lock);
    if (confirmed)
        condition_add(out, CONDITION_DIRECTORY_UNAVAILABLE, "it cannot check passwords with a directory");
}

uint64_t ldap_service_failing_account(struct ldap_service *service)
{
    uint64_t account = 0;
    AUTO_LOCK(&service->lock);
    for (const struct outage *o = service->outages; o < service->outages + OUTAGES_MAX; o++)
        account = o->confirmed ? o->account : account;
    return account;
}

void ldap_service_test(struct ldap_service *service, uint64_t account)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(service->services->store, &v) != 0)
        return;
    outage_suspect(service, checksum64(account_domain(v, account)), account, 0);
}

int64_t ldap_service_answered_ms(struct ldap_service *service, uint64_t account)
{
    AUTO_LOCK(&service->lock);
    return service->answered_account == account ? service->answered_ms : 0;
}

int ldap_service_submit(struct ldap_service *service, struct ldap_job *job)
{
    return ldap_pool_submit(service->pool, SLICE_LITERAL("@admin"), job); /* no domain has this name */
}

struct ldap_service *ldap_service_new(struct services *services, struct metrics *metrics)
{
    static const char name[] = "merlion_directory_password_checks_total";
    static const char help[] = "Passwords of directory users that the login cache did not answer, by result";
    struct ldap_service *s = mem_alloc(sizeof *s);
    *s = (struct ldap_service){.services = services,
                               .pool = ldap_pool_new(sizeof(struct health)),
                               .accepted = metrics_counter(metrics, name, help, "result=\"accepted\""),
                               .denied = metrics_counter(metrics, name, help, "result=\"denied\""),
                               .unavailable = metrics_counter(metrics, name, help, "result=\"unavailable\"")};
    pthread_mutex_init(&s->lock, NULL);
    return s;
}

void ldap_service_stop(struct ldap_service *service)
{
    ldap_pool_stop(service->pool);
}

void ldap_service_free(struct ldap_service **service)
{
    if (!*service)
        return;
    ldap_pool_free(&(*service)->pool);
    pthread_mutex_destroy(&(*service)->lock);
    mem_free(PTR_TAKE(*service));
}
