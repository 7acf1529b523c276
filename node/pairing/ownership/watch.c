#include "node/pairing/ownership/watch.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/pairing/ownership/peer.h"
#include "replication/condition.h"

#include <stdio.h>

enum { SURVEY_MS = 5000, RETRY_MS = 1000 };

struct freeze {
    char domain[256];
    struct ownership record;
};

static bool has_ended(struct services *s, const struct freeze *f)
{
    AUTO_VIEW v = nullptr;
    return store_view_open(s->store, &v) == 0 && store_ownership(v, slice_str(f->domain)).version != f->record.version;
}

/* On the steady clock, and without the link: neither a wrong time nor a stuck mover prolongs a freeze. */
static void freeze_limit(struct frame *job, void *arg)
{
    const struct freeze f = *(struct freeze *)arg;
    const struct ownership_change thaw = {.action = OWNERSHIP_THAW, .version = f.record.version};
    for (unsigned ms = f.record.freeze_ms; frame_sleep(job, ms) == 0 && !has_ended(job->services, &f); ms = RETRY_MS)
        if (ownership_commit(job, slice_str(f.domain), &thaw, nullptr) == 0)
            log_event(LOG_WARN, "domain freeze timed out", LOG_S("domain", f.domain));
}

struct freeze_scan {
    struct services *services;
    uint64_t timed, newest;
};

static bool freeze_found(void *arg, struct slice domain, const struct ownership *o)
{
    struct freeze_scan *scan = arg;
    struct freeze f = {.record = *o};
    (void)snprintf(f.domain, sizeof f.domain, "%.*s", (int)domain.n, (const char *)domain.p);
    if (o->version > scan->timed)
        pair_job_start(scan->services, freeze_limit, &f);
    if (o->version > scan->newest)
        scan->newest = o->version;
    return true;
}

static void survey_run(struct frame *job, void *arg)
{
    struct ownership_watch *w = arg;
    struct ownership_survey survey;
    int rc = ownership_survey(job, false, &survey);
    const struct ownership_change confirm = {.action = OWNERSHIP_CONFIRM, .version = survey.unconfirmed};
    if (rc == 0)
        w->last = survey;
    if (survey.is_agreed && !survey.lacks_pairing && ownership_commit(job, SLICE_LITERAL(""), &confirm, nullptr) == 0)
        log_event(LOG_INFO, "paired clusters have confirmed the domains");
    const bool is_urgent = rc || survey.unconfirmed || survey.lost.count || survey.doubled.count;
    w->survey_due_ms = clock_steady_ms() + (is_urgent ? RETRY_MS : SURVEY_MS);
    w->is_surveying = false;
    w->outcome = rc;
}

static void problems_add(const struct ownership_survey *s, bool is_unconfirmed, struct conditions *out)
{
    if (is_unconfirmed && s->lacks_pairing)
        condition_add(out, CONDITION_DOMAINS_UNCONFIRMED,
                      "no domain accepts writes: the pairings differ from those before the restore");
    else if (is_unconfirmed)
        condition_add(out, CONDITION_DOMAINS_UNCONFIRMED, "no domain accepts writes: waiting for %s",
                      s->undecided.count ? s->undecided.cluster : "the paired clusters");
    if (s->lost.count)
        condition_add(out, CONDITION_DOMAIN_LOST, "domains that their owner has lost: %u, such as %s in cluster %s",
                      s->lost.count, s->lost.domain, s->lost.cluster);
    if (s->doubled.count)
        condition_add(out, CONDITION_DOMAIN_DOUBLED, "domains that another cluster serves too: %u, such as %s in %s",
                      s->doubled.count, s->doubled.domain, s->doubled.cluster);
    if (s->kept.count)
        condition_add(out, CONDITION_DOMAIN_COPY_KEPT,
                      "copies of domains that may have mail which their owner lacks: %u, such as %s", s->kept.count,
                      s->kept.domain);
    else if (s->unbacked.count)
        condition_add(out, CONDITION_DOMAIN_COPY_KEPT,
                      "copies of domains whose owner confirms no backup: %u, such as %s in %s", s->unbacked.count,
                      s->unbacked.domain, s->unbacked.cluster);
}

static int freezes_tick(struct background_job *job)
{
    struct ownership_watch *w = job->state;
    struct freeze_scan scan = {job->services, w->frozen_version, w->frozen_version};
    struct store_view *v;
    int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    if (store_ownership_in_use(v))
        store_frozen_each(v, freeze_found, &scan);
    store_view_close(&v);
    w->frozen_version = scan.newest;
    return 0;
}

static void survey_forget(struct background_job *job)
{
    struct ownership_watch *w = job->state;
    w->last = (struct ownership_survey){0};
}

static int survey_tick(struct background_job *job)
{
    struct ownership_watch *w = job->state;
    struct store_view *v;
    int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    const bool is_in_use = store_ownership_in_use(v), is_unconfirmed = is_in_use && store_unconfirmed(v);
    store_view_close(&v);
    if (!is_in_use)
        survey_forget(job);
    problems_add(&w->last, is_unconfirmed, &job->conditions);
    if (is_in_use && !w->is_surveying && clock_steady_ms() >= w->survey_due_ms) {
        w->is_surveying = true;
        pair_job_start(job->services, survey_run, w);
    }
    rc = is_in_use ? w->outcome : 0;
    w->outcome = BACKGROUND_IDLE;
    return rc;
}

const struct background_calls freeze_limit_job = {.run = freezes_tick};
const struct background_calls ownership_survey_job = {.run = survey_tick, .pause = survey_forget};
