/* The scheduler of the directory sync. */
#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/identity/directory/sync/service_state.h"

#include <stdio.h>
#include <unistd.h>

enum {
    CANCEL_POLL_US = 10 * 1000,
    THREADS_MAX = 16,
    SCAN_REST_FACTOR = 20,      /* the rest after a search for directories, in multiples of its duration */
    RESULT_KEPT_MS = 60 * 1000, /* after the last question about it */
    INVALID_INTERVAL_S = 30,    /* of a configuration that cannot be read */
};

void sync_scheduler_wake(struct directory_sync *d)
{
    if (d->scheduler)
        background_wake(d->scheduler);
}

/* ---- domains ---- */

static struct sync_domain *sync_domain_find(struct directory_sync *d, const char *name)
{
    LIST_EACH_OF(struct sync_domain, domain, &d->domains, item)
        if (strcmp(domain->name, name) == 0)
            return domain;
    return NULL;
}

static void domains_free(struct list *domains)
{
    LIST_EACH_OF(struct sync_domain, domain, domains, item) {
        list_remove(&domain->item);
        json_decref(domain->skips);
        json_decref(domain->held_locks);
        mem_free(domain);
    }
}

struct scan {
    struct store_view *view;
    struct list found;
};

static bool domain_scan(void *arg, struct attribute_owner owner)
{
    struct scan *scan = arg;
    struct ldap_config config = {0};
    struct slice stored = attribute_value(scan->view, owner, ATTRIBUTE_LDAP);
    if (stored.n == 0)
        return true;
    struct sync_domain *domain = mem_zalloc(sizeof *domain);
    snprintf(domain->name, sizeof domain->name, "%.*s", (int)owner.name.n, (const char *)owner.name.p);
    domain->config = checksum64(stored);
    domain->interval_ms =
        1000 * (int64_t)(ldap_config_parse(stored, &config, NULL) ? INVALID_INTERVAL_S : config.sync_interval_s);
    domain->fresh_ms = clock_steady_ms();
    ldap_config_close(&config);
    list_append(&scan->found, &domain->item);
    return true;
}

static void jobs_cancel(struct directory_sync *d, const char *domain)
{
    LIST_EACH_OF(struct sync_job, job, &d->jobs, item)
        if (job->state == JOB_RUNNING && !job->run.rows && strcmp(job->run.options.domain, domain) == 0)
            job->run.cancel.requested = true;
}

/* A changed configuration takes effect at once. */
static void domains_merge(struct directory_sync *d, struct list *found)
{
    struct hash_table known = {0};
    struct list merged;
    list_init(&merged);
    LIST_EACH_OF(struct sync_domain, old, &d->domains, item)
        hash_table_put(&known, slice_str(old->name), old);
    LIST_EACH_OF(struct sync_domain, new, found, item) {
        struct sync_domain *old = hash_table_get(&known, slice_str(new->name));
        if (old && old->config != new->config) {
            if (old->interval_ms == 0 && !old->succeeded) /* no sync was due so far */
                old->fresh_ms = new->fresh_ms;
            old->config = new->config;
            old->interval_ms = new->interval_ms;
            old->due_ms = 0;
            jobs_cancel(d, old->name);
        }
        struct sync_domain *kept = old ? old : new;
        list_remove(&kept->item);
        list_append(&merged, &kept->item);
    }
    hash_table_close(&known, NULL);
    domains_free(&d->domains);
    domains_free(found);
    LIST_EACH(it, next, &merged) {
        list_remove(it);
        list_append(&d->domains, it);
    }
}

/* Releases the lock while it reads. */
static void domains_scan(struct directory_sync *d)
{
    struct scan scan;
    int64_t begun_ms = clock_steady_ms();
    if (begun_ms < d->scan_due_ms || store_view_open(d->services->store, &scan.view))
        return;
    uint64_t index = store_view_index(scan.view);
    if (!d->scanned || index != d->scanned_index) {
        list_init(&scan.found);
        pthread_mutex_unlock(&d->lock);
        store_attribute_owner_each(scan.view, OWNER_DOMAIN, NULL, domain_scan, &scan);
        pthread_mutex_lock(&d->lock);
        domains_merge(d, &scan.found);
        d->scanned = true;
        d->scanned_index = index;
        d->scan_due_ms = begun_ms + SCAN_REST_FACTOR * (clock_steady_ms() - begun_ms);
    }
    store_view_close(&scan.view);
}

/* ---- jobs ---- */

struct sync_job *sync_job_add(struct directory_sync *d, json_t *request)
{
    struct sync_job *job = mem_zalloc(sizeof *job);
    const json_t *adopt = json_object_get(request, "adopt");
    const char **addresses = mem_zalloc((json_array_size(adopt) + 1) * sizeof *addresses);
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(adopt); i++)
        if (json_is_string(json_array_get(adopt, i)))
            addresses[n++] = json_string_value(json_array_get(adopt, i));
    job->service = d;
    job->request = request;
    job->run.services = d->services;
    job->run.actor = json_get_text(request, "actor");
    job->run.rows = json_object_get(request, "token") ? json_array() : NULL;
    job->run.options = (struct sync_options){
        .domain = json_get_text(request, "domain"),
        .removals_allowed = json_get_u64(request, "allow_removals"),
        .adopt = addresses,
        .adopt_n = n,
        .preview = json_get_bool(request, "dry_run"),
    };
    list_append(&d->jobs, &job->item);
    return job;
}

static void job_free(struct sync_job *job)
{
    list_remove(&job->item);
    mem_free((void *)job->run.options.adopt);
    json_decref(job->run.rows);
    json_decref(job->run.skips);
    json_decref(job->run.held_locks);
    json_decref(job->run.notes);
    json_decref(job->request);
    mem_free(job);
}

static void *job_thread(void *arg)
{
    struct sync_job *job = arg;
    pthread_setname_np(pthread_self(), "directory sync");
    int status = sync_run(&job->run);
    pthread_mutex_lock(&job->service->lock);
    job->status = status;
    job->state = JOB_RETURNED;
    sync_scheduler_wake(job->service);
    pthread_mutex_unlock(&job->service->lock);
    return NULL;
}

static void job_start(struct sync_job *job, struct sync_domain *domain)
{
    job->started_ms = clock_steady_ms();
    if (pthread_create(&job->thread, NULL, job_thread, job) != 0) {
        job->status = err_set(&job->run.error, ERR_BUSY, "cannot start a thread");
        job->state = JOB_FINISHED;
        return;
    }
    job->state = JOB_RUNNING;
    if (domain && !job->run.options.preview)
        domain->due_ms = job->started_ms + domain->interval_ms;
}

/* A failure or a skipped entry is logged when it first appears, not at every sync. */
static void outcome_log(const struct sync_domain *domain, const struct sync_job *job, enum sync_outcome outcome,
                        const char *message)
{
    const struct sync_run *run = &job->run;
    bool repeated = outcome == domain->outcome && strcmp(message, domain->message) == 0;
    if (outcome == SYNC_FAILED && !repeated)
        log_event(LOG_WARN, "directory sync failed", LOG_S("domain", domain->name), LOG_S("why", message));
    if (outcome == SYNC_HELD && !repeated)
        log_event(LOG_WARN, "directory sync holds removals", LOG_S("domain", domain->name), LOG_S("why", message));
    if (outcome != SYNC_FAILED && (run->changes || !repeated))
        log_event(LOG_INFO, "directory synced", LOG_S("domain", domain->name), LOG_U("users", run->users),
                  LOG_U("groups", run->groups), LOG_U("changes", run->changes),
                  LOG_I("ms", clock_steady_ms() - job->started_ms));
    if (outcome != SYNC_FAILED && run->skipped && !json_equal(run->skips, domain->skips))
        log_event(LOG_WARN, "directory entries skipped", LOG_S("domain", domain->name), LOG_U("entries", run->skipped),
                  LOG_S("first", json_string_value(json_array_get(run->skips, 0))));
}

static void outcome_record(struct directory_sync *d, struct sync_domain *domain, struct sync_job *job)
{
    struct sync_run *run = &job->run;
    enum sync_outcome outcome = job->status ? SYNC_FAILED : run->held ? SYNC_HELD : SYNC_OK;
    char message[sizeof domain->message] = "";
    if (outcome == SYNC_FAILED)
        snprintf(message, sizeof message, "%.*s", (int)sizeof message - 1, run->error.text);
    if (outcome == SYNC_HELD)
        sync_held_describe(run, message, sizeof message);
    outcome_log(domain, job, outcome, message);
    counter_add(d->runs[outcome], 1);
    domain->outcome = outcome;
    memcpy(domain->message, message, sizeof message);
    if (outcome == SYNC_FAILED)
        return;
    domain->users = run->users;
    domain->groups = run->groups;
    domain->skipped = run->skipped;
    domain->removals = sync_removals_total(&run->removals);
    json_decref(domain->skips);
    json_decref(domain->held_locks);
    domain->skips = json_incref(run->skips);
    domain->held_locks = json_incref(run->held_locks);
    if (outcome == SYNC_OK) {
        domain->fresh_ms = clock_steady_ms();
        domain->succeeded = true;
    }
}

/* An interrupted sync is forgotten: whoever asks for it again starts a new one. */
static void job_reap(struct directory_sync *d, struct sync_job *job)
{
    struct sync_domain *domain = sync_domain_find(d, job->run.options.domain);
    pthread_join(job->thread, NULL);
    job->state = JOB_FINISHED;
    if (!job->run.options.preview)
        counter_add(d->changes, job->run.changes);
    if (job->status == ERR_NOTLEADER || job->status == ERR_CANCELED)
        job->asked_ms = 0;
    else if (domain && !job->run.options.preview)
        outcome_record(d, domain, job);
}

/* Returns how many are running. */
static unsigned jobs_tend(struct directory_sync *d, bool leading)
{
    unsigned running = 0;
    LIST_EACH_OF(struct sync_job, job, &d->jobs, item) {
        if (job->state == JOB_RETURNED)
            job_reap(d, job);
        bool unwanted = job->asked_ms == 0 || clock_steady_ms() - job->asked_ms > RESULT_KEPT_MS;
        if (job->state == JOB_RUNNING) {
            running++;
            job->run.cancel.requested = job->run.cancel.requested || !leading;
        } else if (unwanted || (job->state == JOB_QUEUED && !leading)) {
            job_free(job);
        }
    }
    return running;
}

static bool is_running(struct directory_sync *d, const char *domain)
{
    LIST_EACH_OF(const struct sync_job, job, &d->jobs, item)
        if ((job->state == JOB_RUNNING || job->state == JOB_RETURNED) && strcmp(job->run.options.domain, domain) == 0)
            return true;
    return false;
}

static struct sync_domain *most_overdue(struct directory_sync *d)
{
    struct sync_domain *best = NULL;
    int64_t now = clock_steady_ms();
    LIST_EACH_OF(struct sync_domain, domain, &d->domains, item)
        if (domain->interval_ms && domain->due_ms <= now && (!best || domain->due_ms < best->due_ms) &&
            !is_running(d, domain->name))
            best = domain;
    return best;
}

/* Requested syncs go first. */
static void jobs_start(struct directory_sync *d, unsigned running)
{
    LIST_EACH_OF(struct sync_job, job, &d->jobs, item) {
        if (job->state == JOB_QUEUED && running < THREADS_MAX && !is_running(d, job->run.options.domain)) {
            job_start(job, sync_domain_find(d, job->run.options.domain));
            running++;
        }
    }
    for (struct sync_domain *domain; running < THREADS_MAX && (domain = most_overdue(d)); running++)
        job_start(sync_job_add(d, json_pack("{s:s, s:s}", "domain", domain->name, "actor", "the directory")), domain);
}

/* ---- the scheduler ---- */

static void failure_describe(struct directory_sync *d, struct err_detail *why_r)
{
    LIST_EACH_OF(const struct sync_domain, domain, &d->domains, item) {
        if (domain->outcome == SYNC_FAILED) {
            err_set(why_r, 0, "the last sync of %s failed: %s", domain->name, domain->message);
            return;
        }
    }
}

static int scheduler_run(struct background_job *job)
{
    struct directory_sync *d = job->state;
    pthread_mutex_lock(&d->lock);
    d->scheduler = job;
    domains_scan(d);
    unsigned running = jobs_tend(d, true);
    if (job->now.clock_known && !background_is_stopping(job))
        jobs_start(d, running);
    failure_describe(d, &job->work_error);
    pthread_mutex_unlock(&d->lock);
    directory_sync_problems(d, &job->conditions);
    return 0;
}

/* Cancels the syncs, and waits for their threads. */
static void scheduler_pause(struct background_job *job)
{
    struct directory_sync *d = job->state;
    pthread_mutex_lock(&d->lock);
    domains_free(&d->domains);
    d->scanned = false;
    while (jobs_tend(d, false) > 0) {
        pthread_mutex_unlock(&d->lock);
        usleep(CANCEL_POLL_US);
        pthread_mutex_lock(&d->lock);
    }
    pthread_mutex_unlock(&d->lock);
}

const struct background_calls directory_sync_job = {.run = scheduler_run, .pause = scheduler_pause};

struct directory_sync *directory_sync_new(struct services *s, struct metrics *m)
{
    struct directory_sync *d = mem_zalloc(sizeof *d);
    d->services = s;
    pthread_mutex_init(&d->lock, NULL);
    list_init(&d->domains);
    list_init(&d->jobs);
    sync_metrics_register(d, m);
    return d;
}

void directory_sync_free(struct directory_sync **d)
{
    if (!*d)
        return;
    LIST_EACH(it, next, &(*d)->jobs)
        job_free(container_of(it, struct sync_job, item));
    domains_free(&(*d)->domains);
    pthread_mutex_destroy(&(*d)->lock);
    mem_free(PTR_TAKE(*d));
}
