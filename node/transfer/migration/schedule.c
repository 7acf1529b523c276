#include "node/transfer/migration/schedule.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/mem.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    STEP_ROWS = 256,
    REST_MS = 1000,
    IDLE_REST_MS = 60 * 1000, /* without a job: a scan can miss a domain that is being renamed */
};

struct step {
    struct migration_schedule *schedule;
    struct store_view *view;
    json_t *job;
    int64_t now_ms;
    unsigned rows;
};

static void due_add(struct migration_scan *scan, struct migration_due due)
{
    ARRAY_GROW(scan->due, scan->n, scan->capacity, 16);
    scan->due[scan->n++] = due;
}

static bool user_see(void *arg, struct slice name, struct slice)
{
    struct step *step = arg;
    struct migration_schedule *s = step->schedule;
    struct migration_entry entry;
    s->account = migration_entry_account(name);
    json_auto_t *user = migration_user_read(step->view, slice_str(s->domain), s->account, &entry);
    int64_t since_ms = json_get_int(user, "request") ? -1 : json_get_int(user, "next_ms");
    if (user && since_ms <= step->now_ms && migration_pass_next(step->job, user) != PASS_NONE)
        due_add(&s->partial, (struct migration_due){s->account, checksum64(slice_str(s->domain)), since_ms});
    s->partial.failed += json_get_int(user, "failures") > 0;
    if (json_get_int(user, "failures") > 1 && s->partial.failing++ == 0)
        memcpy(s->partial.failing_domain, s->domain, sizeof s->domain);
    return ++step->rows < STEP_ROWS;
}

/* Continues after the last account seen. False: the step is over. */
static bool users_scan(struct step *step)
{
    struct migration_schedule *s = step->schedule;
    char after[MIGRATION_NAME_SIZE];
    step->job = migration_job_read(step->view, slice_str(s->domain));
    s->partial.jobs += step->job != NULL;
    if (step->job)
        store_attribute_each(step->view, owner_domain(slice_str(s->domain)), SLICE_LITERAL(MIGRATION_USER),
                             migration_entry_name(s->account, after), user_see, step);
    json_decref(step->job);
    return ++step->rows < STEP_ROWS;
}

static bool domain_see(void *arg, struct attribute_owner owner)
{
    struct step *step = arg;
    snprintf(step->schedule->domain, MIGRATION_DOMAIN_SIZE, "%.*s", (int)owner.name.n, (const char *)owner.name.p);
    step->schedule->account = 0;
    return users_scan(step);
}

static int due_compare(const void *a, const void *b)
{
    const struct migration_due *x = a, *y = b;
    return (x->since_ms > y->since_ms) - (x->since_ms < y->since_ms);
}

static bool scan_begin(struct migration_schedule *s, struct store_view *v)
{
    struct slice changed;
    if (store_attribute_get(v, owner_cluster(), SLICE_LITERAL(MIGRATION_CHANGED), &changed))
        return false;
    if (checksum64(changed) == s->changed &&
        clock_steady_ms() - s->scanned_ms < (s->found.jobs ? REST_MS : IDLE_REST_MS))
        return false;
    s->changed = checksum64(changed);
    s->is_scanning = true;
    return true;
}

void migration_schedule_step(struct migration_schedule *s, struct store_view *v, int64_t now_ms)
{
    struct step step = {.schedule = s, .view = v, .now_ms = now_ms};
    char last[MIGRATION_DOMAIN_SIZE];
    if (s->is_scanning ? !users_scan(&step) : !scan_begin(s, v))
        return;
    const struct attribute_owner after = owner_domain(slice_str(memcpy(last, s->domain, sizeof last)));
    store_attribute_owner_each(v, OWNER_DOMAIN, last[0] ? &after : NULL, domain_see, &step);
    if (step.rows >= STEP_ROWS)
        return;
    if (s->partial.n > 0)
        qsort(s->partial.due, s->partial.n, sizeof *s->partial.due, due_compare);
    mem_free(s->found.due);
    *s = (struct migration_schedule){.found = s->partial, .changed = s->changed, .scanned_ms = clock_steady_ms()};
}

void migration_schedule_close(struct migration_schedule *s)
{
    mem_free(s->found.due);
    mem_free(s->partial.due);
    *s = (struct migration_schedule){0};
}
