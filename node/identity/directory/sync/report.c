/* What the directory sync service tells: answers for mailctl, problems for mailctl status, and metrics. */
#include "base/auto.h"
#include "base/clock.h"
#include "base/json.h"
#include "node/identity/directory/sync/service_state.h"
#include "protocol/admin/result.h"
#include "replication/condition.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    STALE_INTERVALS = 4,
    STALE_SLOW_MS = 5 * 60 * 1000, /* the minimum for a sync that has not failed */
    PAGE_BYTES = 128 * 1024,       /* of text in one answer; JSON may double it */
    ROW_BYTES = 200,               /* keys and numbers of a row */
    REQUESTS_MAX = 64,
};

#define CONFIRM_HINT                                                                                                   \
    "review them with mailctl directory sync %s --dry-run, and confirm with mailctl directory sync %s "                \
    "--allow-removals %zu"

static int64_t age_ms(const struct sync_domain *domain)
{
    return clock_steady_ms() - domain->fresh_ms;
}

static bool is_held(const struct sync_domain *domain)
{
    return domain->outcome == SYNC_HELD;
}

static bool is_stale(const struct sync_domain *domain)
{
    return domain->interval_ms && !is_held(domain) && age_ms(domain) > STALE_INTERVALS * domain->interval_ms &&
           (domain->outcome == SYNC_FAILED || age_ms(domain) > STALE_SLOW_MS);
}

void sync_held_describe(const struct sync_run *run, char *text_r, size_t size)
{
    snprintf(text_r, size,
             "the directory's answer lacks %zu of %zu users, %zu of %zu aliases and %zu of %zu list members",
             run->removals.users, run->managed.users, run->removals.aliases, run->managed.aliases,
             run->removals.members, run->managed.members);
}

/* ---- metrics and problems ---- */

struct totals {
    int64_t age_ms;
    size_t stale, held, skipped;
};

static struct totals totals_get(struct directory_sync *d)
{
    struct totals t = {0};
    AUTO_LOCK(&d->lock);
    LIST_EACH_OF(const struct sync_domain, domain, &d->domains, item) {
        if (domain->interval_ms && age_ms(domain) > t.age_ms)
            t.age_ms = age_ms(domain);
        t.stale += is_stale(domain);
        t.held += is_held(domain);
        t.skipped += domain->skipped;
    }
    return t;
}

static double age_seconds(void *arg)
{
    return (double)totals_get(arg).age_ms / 1000;
}

static double stale_domains(void *arg)
{
    return (double)totals_get(arg).stale;
}

static double held_domains(void *arg)
{
    return (double)totals_get(arg).held;
}

static double skipped_entries(void *arg)
{
    return (double)totals_get(arg).skipped;
}

void sync_metrics_register(struct directory_sync *d, struct metrics *m)
{
    static const char *const labels[SYNC_OUTCOMES] = {
        [SYNC_OK] = "outcome=\"ok\"", [SYNC_HELD] = "outcome=\"held\"", [SYNC_FAILED] = "outcome=\"failed\""};
    for (int outcome = SYNC_OK; outcome < SYNC_OUTCOMES; outcome++)
        d->runs[outcome] = metrics_counter(m, "merlion_directory_syncs_total",
                                           "Directory syncs that this node ran as the leader", labels[outcome]);
    d->changes = metrics_counter(m, "merlion_directory_sync_changes_total",
                                 "Changes to users and aliases that directory syncs on this node made", NULL);
    metrics_gauge(
        m, "merlion_directory_sync_age_seconds",
        "Longest time since a domain's last complete directory sync, or since the election; 0 except on the leader",
        NULL, age_seconds, d);
    metrics_gauge(m, "merlion_directory_sync_stale", "Domains whose directory sync is stale; 0 except on the leader",
                  NULL, stale_domains, d);
    metrics_gauge(m, "merlion_directory_sync_held",
                  "Domains whose directory sync holds removals until they are confirmed; 0 except on the leader", NULL,
                  held_domains, d);
    metrics_gauge(m, "merlion_directory_sync_skipped",
                  "Invalid or conflicting directory entries that the last syncs skipped; 0 except on the leader", NULL,
                  skipped_entries, d);
}

/* The status page shows these texts, so they name no domain. */
void directory_sync_problems(struct directory_sync *d, struct conditions *problems)
{
    struct totals t = totals_get(d);
    if (t.stale)
        condition_add(problems, CONDITION_DIRECTORY_SYNC_STALE, "the directory sync of %zu domain%s is stale", t.stale,
                      t.stale == 1 ? "" : "s");
    if (t.held)
        condition_add(problems, CONDITION_DIRECTORY_SYNC_HELD, "the directory sync of %zu domain%s holds removals",
                      t.held, t.held == 1 ? "" : "s");
}

/* ---- mailctl directory status ---- */

static json_t *count(size_t n)
{
    return json_integer((json_int_t)n);
}

static json_t *domain_row(const struct sync_domain *domain)
{
    static const char *const states[SYNC_OUTCOMES] = {"pending", "ok", "held", "failed"};
    return json_pack("{s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "domain", domain->name, "state",
                     is_stale(domain) ? "stale" : states[domain->outcome], "age_ms",
                     domain->succeeded ? json_integer(age_ms(domain)) : json_null(), "users", count(domain->users),
                     "groups", count(domain->groups), "skipped", count(domain->skipped), "held_removals",
                     count(is_held(domain) ? domain->removals : 0), "error", sync_text(domain->message));
}

static void domain_notes(const struct sync_domain *domain, bool detailed, json_t *notes)
{
    char line[2048];
    if (is_held(domain))
        snprintf(line, sizeof line, "%s: %s. The removals are held: " CONFIRM_HINT, domain->name, domain->message,
                 domain->name, domain->name, domain->removals);
    else
        snprintf(line, sizeof line, "%s: %s", domain->name, domain->message);
    if (domain->message[0])
        json_array_append_new(notes, sync_text(line));
    if (detailed && domain->held_locks)
        json_array_extend(notes, domain->held_locks);
    for (size_t i = 0; detailed && i < json_array_size(domain->skips); i++)
        json_array_append_new(notes, json_sprintf("Skipped %s", json_string_value(json_array_get(domain->skips, i))));
    if (domain->skipped > (detailed ? (size_t)SYNC_SKIPS_KEPT : 0))
        json_array_append_new(
            notes, json_sprintf("To list all skipped entries, run mailctl directory sync %s --dry-run", domain->name));
}

static json_t *progress_answer(const char *what, size_t done, size_t total)
{
    return json_pack("{s:{s:s, s:o, s:o}}", "progress", "what", what, "bodies", count(done), "total", count(total));
}

static json_t *status_answer(struct directory_sync *d, const json_t *question)
{
    const char *only = json_get_string(question, "domain");
    const char *after = json_get_string(question, "after");
    const json_t *within = json_object_get(question, "within"); /* the domains of a confined principal, as a set */
    if (!d->scanned || d->scanned_index < json_get_u64(question, "index")) {
        sync_scheduler_wake(d);
        return progress_answer("waiting for the leader", 0, 0);
    }
    json_t *rows = json_array();
    json_t *notes = json_array();
    json_t *data = json_pack("{s:o, s:o}", "directories", rows, "notes", notes);
    size_t bytes = 0;
    LIST_EACH_OF(const struct sync_domain, domain, &d->domains, item) {
        if ((only && strcmp(domain->name, only) != 0) || (after && strcmp(domain->name, after) <= 0) ||
            (within && !json_object_get(within, domain->name)))
            continue;
        json_array_append_new(rows, domain_row(domain));
        domain_notes(domain, only != NULL, notes);
        bytes += 2 * (ROW_BYTES + strlen(domain->message)) + 5 * strlen(domain->name);
        if (bytes > PAGE_BYTES) {
            json_object_set_new(data, "after", json_string(domain->name));
            break;
        }
    }
    return json_pack("{s:o}", "data", data);
}

/* ---- mailctl directory sync ---- */

static json_t *error_answer(int code, const char *error, const char *hint)
{
    return json_pack("{s:i, s:o, s:s}", "code", code, "error", sync_text(error), "hint", hint);
}

static json_t *page_make(const struct sync_job *job, size_t offset)
{
    json_t *rows = json_array();
    json_t *data = json_pack("{s:o}", "changes", rows);
    size_t bytes = 0;
    for (; offset < json_array_size(job->run.rows) && bytes < PAGE_BYTES; offset++) {
        json_t *row = json_array_get(job->run.rows, offset);
        json_array_append(rows, row);
        bytes += ROW_BYTES / 4 + json_string_length(json_object_get(row, "object")) +
                 json_string_length(json_object_get(row, "detail"));
    }
    if (offset < json_array_size(job->run.rows))
        json_object_set_new(data, "after", json_sprintf("%zu %s", offset, json_get_string(job->request, "token")));
    return data;
}

static json_t *result_answer(const struct sync_job *job)
{
    const struct sync_run *run = &job->run;
    const char *domain = run->options.domain;
    char held[256];
    char hint[1024];
    if (job->status)
        return error_answer(ERR_UNAVAILABLE, run->error.text, "see: mailctl directory test, mailctl status");
    sync_held_describe(run, held, sizeof held);
    snprintf(hint, sizeof hint, "the removals are held: " CONFIRM_HINT, domain, domain,
             sync_removals_total(&run->removals));
    if (run->held && !run->options.preview)
        return error_answer(ERR_CONFLICT, held, hint);
    json_t *data = page_make(job, 0);
    json_t *notes = json_array();
    if (run->held)
        admin_incomplete(data, json_sprintf("A sync holds the removals, because %s. To confirm them, run mailctl "
                                            "directory sync %s --allow-removals %zu",
                                            held, domain, sync_removals_total(&run->removals)));
    if (run->skipped)
        admin_incomplete(data, json_sprintf("Invalid or conflicting entries are skipped: %zu.", run->skipped));
    json_array_extend(notes, run->notes);
    if (run->ignored)
        json_array_append_new(notes,
                              json_sprintf("Users without an address in %s were ignored: %zu.", domain, run->ignored));
    if (run->options.preview)
        json_array_append_new(notes, json_string("This was a dry run: nothing was changed."));
    json_object_update_new(data, json_pack("{s:s, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "domain", domain, "dry_run",
                                           run->options.preview, "users", count(run->users), "groups",
                                           count(run->groups), "ignored", count(run->ignored), "changed",
                                           count(run->changes), "skipped", count(run->skipped), "held_removals",
                                           count(run->held ? sync_removals_total(&run->removals) : 0), "notes", notes));
    return json_pack("{s:o}", "data", data);
}

/* *pending_r: the jobs that have not finished. */
static struct sync_job *job_find(struct directory_sync *d, const json_t *question, size_t *pending_r)
{
    LIST_EACH_OF(struct sync_job, job, &d->jobs, item) {
        if (json_equal(json_object_get(job->request, "token"), json_object_get(question, "token")))
            return job;
        *pending_r += job->state != JOB_FINISHED;
    }
    return NULL;
}

static json_t *job_answer(struct directory_sync *d, json_t *question, bool start)
{
    static const char *const stages[] = {[SYNC_WAITING] = "waiting for another sync",
                                         [SYNC_READING] = "reading entries",
                                         [SYNC_WRITING] = "applying changes"};
    size_t pending = 0;
    struct sync_job *job = job_find(d, question, &pending);
    if (!start && (!job || job->state != JOB_FINISHED))
        return error_answer(ERR_UNAVAILABLE, "the leader no longer has the result of the sync", "repeat the command");
    if (!job && pending >= REQUESTS_MAX)
        return error_answer(ERR_BUSY, "too many syncs are waiting", "try again later");
    if (!job) {
        job = sync_job_add(d, json_incref(question));
        sync_scheduler_wake(d);
    }
    job->asked_ms = clock_steady_ms();
    if (job->state != JOB_FINISHED)
        return progress_answer(stages[atomic_load(&job->run.stage)], job->run.done, job->run.total);
    if (start)
        return result_answer(job);
    return json_pack("{s:o}", "data", page_make(job, (size_t)json_get_int(question, "offset")));
}

void directory_sync_answer(void *arg, struct asked *a)
{
    struct directory_sync *d = arg;
    struct replication_now now;
    json_t *question = json_loadb((const char *)a->bytes, a->n, 0, NULL);
    const char *op = json_get_string(question, "op");
    char *text = NULL;
    replication_now(d->services->replication, &now);
    if (op && now.is_leader) {
        AUTO_LOCK(&d->lock);
        json_t *answer =
            strcmp(op, "status") == 0 ? status_answer(d, question) : job_answer(d, question, strcmp(op, "sync") == 0);
        text = json_dumps(answer, JSON_COMPACT);
        json_decref(answer);
    }
    json_decref(question);
    asked_answer(&a, slice_str(text));
    free(text);
}
