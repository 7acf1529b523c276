#include "node/operations/maintenance/domain_meter.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/writes.h"
#include "store/domain_limits.h"
#include "store/waiting.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    REST_FACTOR = 10,      /* a rest is at least this many times as long as the reading before it */
    STEP_ADDRESSES = 1000, /* in one view */
    WRITE_WAIT_MS = 2000,
};

struct domain_meter {
    struct background_job *job;
    uint64_t index;     /* applied when the last complete pass began */
    int64_t writing_ms; /* of this pass */
};

struct reading {
    char name[256];           /* empty: before the first domain */
    uint64_t quota, measured; /* as stored */
    bool found;
};

static bool domain_take(void *arg, struct attribute_owner owner)
{
    struct reading *r = arg;
    snprintf(r->name, sizeof r->name, "%.*s", (int)owner.name.n, (const char *)owner.name.p);
    r->found = true;
    return false;
}

/* Advances to the next domain that has attributes. */
static int domain_next(struct domain_meter *m, struct reading *r)
{
    AUTO_VIEW v = nullptr;
    const struct reading previous = *r;
    const struct attribute_owner after = owner_domain(slice_str(previous.name));
    int rc = store_view_open(m->job->services->store, &v);
    if (rc)
        return rc;
    r->found = false;
    store_attribute_owner_each(v, OWNER_DOMAIN, after.name.n ? &after : NULL, domain_take, r);
    if (r->found) {
        r->quota = store_domain_number(v, slice_str(r->name), DOMAIN_QUOTA);
        r->measured = store_domain_number(v, slice_str(r->name), DOMAIN_MEASURED);
    }
    return 0;
}

static int usage_read(struct domain_meter *m, const char *domain, struct store_domain_usage *u)
{
    for (bool more = true; more;) {
        AUTO_VIEW v = nullptr;
        int rc = background_is_stopping(m->job) ? ERR_CANCELED : store_view_open(m->job->services->store, &v);
        if (rc)
            return rc;
        more = store_domain_usage_step(v, slice_str(domain), u, STEP_ADDRESSES);
    }
    return 0;
}

/* bytes 0: the domain is not full. */
static int publish(struct domain_meter *m, const char *domain, uint64_t bytes)
{
    char text[24] = "";
    AUTO_ARENA arena = {};
    Merlion__Command command;
    int64_t begun_ms = clock_steady_ms();
    if (bytes)
        snprintf(text, sizeof text, "%" PRIu64, bytes);
    attributes_command_add(&arena, attributes_command(&arena, &command), owner_domain(slice_str(domain)),
                           SLICE_LITERAL(DOMAIN_MEASURED), slice_str(text));
    int rc = write_command_within(m->job->services, WRITE_WAIT_MS, &command, &m->job->error);
    m->writing_ms += clock_steady_ms() - begun_ms;
    return rc;
}

/* How many of the limits have been reached. */
static int level_of(uint64_t bytes, uint64_t quota)
{
    return (bytes >= quota) + (bytes >= allowance_bytes(quota)) + (bytes >= allowance_trash(quota));
}

static int domain_measure(struct domain_meter *m, const struct reading *r)
{
    struct store_domain_usage u = {0};
    int rc = r->quota ? usage_read(m, r->name, &u) : 0;
    bool full = r->quota && u.bytes >= r->quota;
    if (rc || u.renaming || (full ? level_of(r->measured, r->quota) == level_of(u.bytes, r->quota) : r->measured == 0))
        return rc;
    rc = publish(m, r->name, full ? u.bytes : 0);
    if (rc == 0 && full)
        log_event(LOG_WARN, "domain over quota", LOG_S("domain", r->name), LOG_U("bytes", u.bytes),
                  LOG_U("quota", r->quota));
    else if (rc == 0)
        log_event(LOG_INFO, "domain within quota", LOG_S("domain", r->name));
    return rc;
}

/* After an error, the next pass starts again. */
static int pass_run(struct domain_meter *m)
{
    struct reading r = {0};
    int rc = domain_next(m, &r);
    while (rc == 0 && r.found) {
        rc = domain_measure(m, &r);
        if (rc == 0)
            rc = domain_next(m, &r);
    }
    return rc;
}

static int meter_run(struct background_job *job)
{
    struct domain_meter *m = job->state;
    struct store_view *v;
    int64_t begun_ms = clock_steady_ms();
    int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    uint64_t index = store_view_index(v);
    store_view_close(&v);
    if (index == m->index)
        return 0;
    m->job = job;
    m->writing_ms = 0;
    rc = pass_run(m);
    if (rc == 0)
        m->index = index;
    int64_t rest_ms = REST_FACTOR * (clock_steady_ms() - begun_ms - m->writing_ms);
    if (rest_ms > job->rest_ms)
        job->rest_ms = rest_ms;
    return rc;
}

struct domain_meter *domain_meter_new(void)
{
    return mem_zalloc(sizeof(struct domain_meter));
}

const struct background_calls domain_meter_job = {.run = meter_run, .close = background_state_free};
