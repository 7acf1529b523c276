#include "node/identity/directory/oidc/service.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/hash_table.h"
#include "io/dns.h"
#include "io/loop.h"
#include "node/identity/directory/oidc/authorization.h"
#include "node/identity/directory/oidc/check.h"
#include "node/identity/directory/oidc/probe.h"
#include "replication/condition.h"
#include "store/attribute_value.h"
#include "store/attributes.h"

#include <stdio.h>

enum {
    SWEEP_MS = 3000,
    MAINTAIN_SWEEPS = 10,
    REPORTED_MS = 5 * 60 * 1000, /* only a login can show that introspection works again */
    SCAN_STEP = 1000,            /* domains that one turn of the loop looks at */
};

struct oidc_service {
    /* Any thread. */
    struct loop loop;
    pthread_mutex_t lock;
    bool stopped; /* under the lock: nothing more may be posted */
    _Atomic bool in_use, change_posted, has_problem;
    _Atomic unsigned failing;
    struct counter *accepted, *refused, *unavailable;
    struct task change, stop;
    /* The OIDC thread. */
    struct provider_context context;
    struct hash_table providers; /* by domain; created by the first login */
    struct list probes;
    unsigned sweeps;
    uv_timer_t sweep_timer, scan_timer;
    char used_by[ADDRESS_TEXT_MAX]; /* a domain that had a provider when last seen */
    char scanned[ADDRESS_TEXT_MAX]; /* the last domain that the scan has seen; "": none yet */
};

static bool post(struct oidc_service *s, struct task *task)
{
    AUTO_LOCK(&s->lock);
    bool running = !s->stopped;
    if (running)
        task_post(&s->loop.queue, task);
    return running;
}

/* Empty if the domain has none. */
static struct slice configuration_of(struct store_view *v, struct slice domain)
{
    return attribute_value(v, owner_domain(domain), ATTRIBUTE_OIDC);
}

/* ---- whether any domain has a provider ---- */

struct scan {
    struct oidc_service *service;
    struct store_view *view;
    unsigned seen;
    bool found;
};

static bool scan_domain(void *arg, struct attribute_owner owner)
{
    struct scan *scan = arg;
    snprintf(scan->service->scanned, ADDRESS_TEXT_MAX, "%.*s", (int)owner.name.n, (const char *)owner.name.p);
    scan->found = configuration_of(scan->view, owner.name).n > 0;
    return !scan->found && ++scan->seen < SCAN_STEP;
}

/* Returns whether another step is needed. */
static bool scan_step(struct oidc_service *s)
{
    struct scan scan = {.service = s};
    char cursor[ADDRESS_TEXT_MAX];
    if (store_view_open(s->context.services->store, &scan.view) != 0)
        return false;
    scan.found = s->used_by[0] && configuration_of(scan.view, slice_str(s->used_by)).n > 0;
    if (!scan.found) {
        memcpy(cursor, s->scanned, sizeof cursor);
        struct attribute_owner after = owner_domain(slice_str(cursor));
        store_attribute_owner_each(scan.view, OWNER_DOMAIN, cursor[0] ? &after : NULL, scan_domain, &scan);
        snprintf(s->used_by, sizeof s->used_by, "%s", scan.found ? s->scanned : "");
    }
    store_view_close(&scan.view);
    if (!scan.found && scan.seen == SCAN_STEP)
        return true;
    atomic_store(&s->in_use, scan.found);
    return false;
}

static void scan_continue(uv_timer_t *timer)
{
    if (scan_step(timer->data))
        uv_timer_start(timer, scan_continue, 1, 0);
}

static void scan_begin(struct oidc_service *s)
{
    s->scanned[0] = 0;
    uv_timer_stop(&s->scan_timer);
    scan_continue(&s->scan_timer);
}

static void change_seen(struct task *task)
{
    struct oidc_service *s = container_of(task, struct oidc_service, change);
    atomic_store(&s->change_posted, false);
    scan_begin(s);
}

void oidc_service_changed(struct oidc_service *s)
{
    if (!atomic_exchange(&s->change_posted, true))
        post(s, &s->change);
}

bool oidc_in_use(struct oidc_service *s)
{
    return s && atomic_load(&s->in_use);
}

/* ---- providers ---- */

static void provider_remove(struct oidc_service *s, struct provider *p)
{
    hash_table_remove(&s->providers, slice_str(p->domain));
    provider_free(&p);
}

/* A provider whose configuration has changed is replaced, so nothing that was cached for the old one is used. */
static struct provider *provider_get(struct oidc_service *s, const char *domain, struct slice stored)
{
    struct provider *p = hash_table_get(&s->providers, slice_str(domain));
    if (p && slice_eq(slice_str(p->stored), stored))
        return p;
    if (p)
        provider_remove(s, p);
    p = provider_new(&s->context, domain, stored);
    if (p)
        hash_table_put(&s->providers, slice_str(domain), p);
    return p;
}

static void sweep(uv_timer_t *timer)
{
    struct oidc_service *s = timer->data;
    struct store_view *v;
    unsigned failing = 0;
    bool has_problem = false;
    const bool maintains = ++s->sweeps % MAINTAIN_SWEEPS == 0;
    loop_timer_beat(timer, sweep, SWEEP_MS);
    if (store_view_open(s->context.services->store, &v) != 0)
        return;
    struct hash_table_cursor cursor = hash_table_begin(&s->providers);
    for (struct provider *p; (p = hash_table_next(&cursor));) {
        if (!slice_eq(slice_str(p->stored), configuration_of(v, slice_str(p->domain)))) {
            provider_remove(s, p);
            continue;
        }
        if (maintains)
            provider_maintain(p);
        has_problem |= provider_is_failing(p) && clock_steady_ms() - p->failed_ms < REPORTED_MS;
        failing += provider_is_failing(p);
    }
    store_view_close(&v);
    atomic_store(&s->failing, failing);
    atomic_store(&s->has_problem, has_problem);
    if (maintains &&
        !uv_is_active((uv_handle_t *)&s->scan_timer)) /* a restore writes attributes without a notification */
        scan_begin(s);
}

void oidc_service_problems(struct oidc_service *s, struct conditions *out)
{
    if (atomic_load(&s->has_problem))
        condition_add(out, CONDITION_OIDC_PROVIDER_FAILING, "requests to an OpenID provider fail");
}

/* ---- checks ---- */

struct login {
    struct task task;
    struct oidc_service *service;
    struct token_check check;
};

static void login_done(struct token_check *c)
{
    struct login *login = container_of(c, struct login, check);
    struct oidc_service *s = login->service;
    struct credential_check *result = c->credential;
    counter_add(result->status == 0 ? s->accepted : result->status == ERR_DENIED ? s->refused : s->unavailable, 1);
    mem_free(login);
    task_post(result->home, &result->task);
}

static void login_begin(struct task *task)
{
    struct login *login = container_of(task, struct login, task);
    struct token_check *c = &login->check;
    struct store_view *v;
    char domain[ADDRESS_TEXT_MAX];
    if (store_view_open(login->service->context.services->store, &v) != 0) {
        token_check_end(c, ERR_UNAVAILABLE, "cannot read the metadata store");
        return;
    }
    token_check_open(c);
    bool has_domain = token_check_domain(c, v, domain) == 0;
    struct slice stored = has_domain ? configuration_of(v, slice_str(domain)) : SLICE_LITERAL("");
    struct provider *p = stored.n > 0 ? provider_get(login->service, domain, stored) : NULL;
    store_view_close(&v);
    if (p)
        token_check_run(c, p);
    else if (stored.n > 0)
        token_check_end(c, ERR_UNAVAILABLE, "cannot read the domain's OIDC configuration");
    else
        token_check_end(c, ERR_DENIED,
                        has_domain ? "the domain has no OIDC provider"
                                   : "neither the client nor the token names a user with an OIDC provider");
}

void oidc_token_check(struct oidc_service *s, struct credential_check *check)
{
    struct login *login = mem_zalloc(sizeof *login);
    login->task.run = login_begin;
    login->service = s;
    login->check.credential = check;
    login->check.done = login_done;
    if (!post(s, &login->task))
        token_check_end(&login->check, ERR_UNAVAILABLE, "the node is stopping");
}

struct authorization_start {
    struct task task;
    struct oidc_service *service;
    struct oidc_authorization *authorization;
};

static void authorization_started(struct task *task)
{
    struct authorization_start *start = container_of(task, struct authorization_start, task);
    struct oidc_service *s = start->service;
    struct oidc_authorization *a = start->authorization;
    struct store_view *v;
    mem_free(start);
    if (store_view_open(s->context.services->store, &v) != 0) {
        authorization_end(a, ERR_UNAVAILABLE, "cannot read the metadata store");
        return;
    }
    struct slice stored = configuration_of(v, slice_str(a->domain));
    struct provider *p = stored.n > 0 ? provider_get(s, a->domain, stored) : NULL;
    store_view_close(&v);
    if (p && p->config.client_id)
        authorization_begin(p, a);
    else
        authorization_end(a, ERR_NOTFOUND, "the domain has no OIDC provider with a client id");
}

void oidc_authorization_run(struct oidc_service *s, struct oidc_authorization *a)
{
    struct authorization_start *start = mem_alloc(sizeof *start);
    *start = (struct authorization_start){{.run = authorization_started}, s, a};
    if (post(s, &start->task))
        return;
    mem_free(start);
    authorization_end(a, ERR_UNAVAILABLE, "the node is stopping");
}

struct probe_start {
    struct task task;
    struct oidc_service *service;
    struct oidc_probe *probe;
};

static void probe_started(struct task *task)
{
    struct probe_start *start = container_of(task, struct probe_start, task);
    probe_begin(&start->service->context, start->probe, &start->service->probes);
    mem_free(start);
}

void oidc_probe_run(struct oidc_service *s, struct oidc_probe *probe)
{
    struct probe_start *start = mem_alloc(sizeof *start);
    *start = (struct probe_start){{.run = probe_started}, s, probe};
    probe->steps = json_array();
    if (post(s, &start->task))
        return;
    mem_free(start);
    probe->check.status = ERR_UNAVAILABLE;
    task_post(probe->check.home, &probe->check.task);
}

/* ---- life cycle ---- */

static double failing_read(void *arg)
{
    struct oidc_service *s = arg;
    return atomic_load(&s->failing);
}

static void metrics_register(struct oidc_service *s, struct metrics *m)
{
    static const char checks[] = "merlion_oidc_checks_total";
    static const char checks_help[] = "Access tokens checked, by result";
    static const char requests[] = "merlion_oidc_requests_total";
    static const char requests_help[] = "HTTP requests to OpenID providers, by kind and result";
    char labels[64];
    s->accepted = metrics_counter(m, checks, checks_help, "result=\"accepted\"");
    s->refused = metrics_counter(m, checks, checks_help, "result=\"refused\"");
    s->unavailable = metrics_counter(m, checks, checks_help, "result=\"unavailable\"");
    for (size_t i = 0; i < PROVIDER_REQUESTS; i++) {
        snprintf(labels, sizeof labels, "kind=\"%s\",result=\"ok\"", provider_request_names[i]);
        s->context.succeeded[i] = metrics_counter(m, requests, requests_help, labels);
        snprintf(labels, sizeof labels, "kind=\"%s\",result=\"failed\"", provider_request_names[i]);
        s->context.failed[i] = metrics_counter(m, requests, requests_help, labels);
    }
    metrics_gauge(m, "merlion_oidc_providers_failing",
                  "Domains whose OpenID provider has failed this node's last request", NULL, failing_read, s);
}

/* The last task: post() accepts none behind it. */
static void stop_run(struct task *task)
{
    struct oidc_service *s = container_of(task, struct oidc_service, stop);
    probes_cancel(&s->probes);
    struct hash_table_cursor cursor = hash_table_begin(&s->providers);
    for (struct provider *p; (p = hash_table_next(&cursor));)
        provider_remove(s, p);
    fetch_client_free(&s->context.http);
    if (s->context.dns)
        dns_free(&s->context.dns);
    uv_close((uv_handle_t *)&s->sweep_timer, NULL);
    uv_close((uv_handle_t *)&s->scan_timer, NULL);
    loop_stop(&s->loop);
}

int oidc_service_start(struct services *services, const char *resolvers, struct metrics *metrics,
                       struct oidc_service **service_r, struct err_detail *e)
{
    struct oidc_service *s = mem_zalloc(sizeof *s);
    int rc = loop_init(&s->loop, "oidc");
    if (rc != 0) {
        mem_free(s);
        return err_set(e, rc, "cannot create the OIDC event loop: %s", err_text(rc));
    }
    *service_r = s;
    pthread_mutex_init(&s->lock, NULL);
    list_init(&s->probes);
    s->change.run = change_seen;
    s->stop.run = stop_run;
    s->context = (struct provider_context){services, &s->loop.uv, .http = fetch_client_new(&s->loop.uv)};
    metrics_register(s, metrics);
    uv_timer_init(&s->loop.uv, &s->sweep_timer);
    uv_timer_init(&s->loop.uv, &s->scan_timer);
    s->sweep_timer.data = s->scan_timer.data = s;
    loop_timer_beat(&s->sweep_timer, sweep, SWEEP_MS);
    while (scan_step(s)) /* the first client must get the right capabilities */
        continue;
    /* getaddrinfo would need a thread for each name that a provider chooses. */
    rc = dns_new(&s->loop.uv, &(struct dns_config){.servers = resolvers, .timeout_ms = 1500}, &s->context.dns, e);
    if (rc == 0 && (rc = loop_start(&s->loop)) != 0)
        err_set(e, rc, "cannot start the OIDC thread: %s", err_text(rc));
    if (rc != 0)
        oidc_service_free(service_r);
    return rc;
}

void oidc_service_stop(struct oidc_service *s)
{
    pthread_mutex_lock(&s->lock);
    bool running = !s->stopped;
    s->stopped = true;
    pthread_mutex_unlock(&s->lock);
    if (!running)
        return;
    task_post(&s->loop.queue, &s->stop);
    if (s->loop.threaded)
        loop_join(&s->loop);
    else
        loop_run(&s->loop);
}

void oidc_service_free(struct oidc_service **service)
{
    struct oidc_service *s = PTR_TAKE(*service);
    if (!s)
        return;
    oidc_service_stop(s);
    loop_close(&s->loop);
    SSL_CTX_free(s->context.system_trust);
    pthread_mutex_destroy(&s->lock);
    mem_free(s);
}
