#include "node/core/cluster/rolling_restart.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/problems.h"
#include "node/core/cluster/stop_risks.h"
#include "node/core/cluster/writes.h"
#include "node/core/config/machine.h"
#include "node/core/runtime/installed.h"

#define FIRST_RELEASE "0.8" /* that can run beside this one */

enum { WAIT_MS = 2000 };

struct restarter {
    struct services *services;
    const struct config *running;
    _Atomic bool is_due, keeps_certificate;
    /* The job's. */
    struct disruption_follower follower;
    struct replication_status status;
    int64_t ready_since_ms; /* steady clock; 0: not ready */
};

/* ---- the record ---- */

/* The first one in that state, other than `except`. */
static json_t *row_in(const json_t *run, const char *state, const json_t *except)
{
    JSON_EACH(row, json_object_get(run, "nodes"))
        if (row != except && json_member_is(row, "state", state))
            return row;
    return NULL;
}

static json_t *row_of(const json_t *run, uint64_t id)
{
    JSON_EACH(row, json_object_get(run, "nodes"))
        if (json_get_u64(row, "id") == id)
            return row;
    return NULL;
}

void restart_deadline_renew(json_t *run, int64_t now_ms)
{
    int64_t seconds = json_get_int(run, "step_timeout_s") + json_get_int(run, "settle_s");
    json_object_set_new(run, "deadline_ms", json_integer(now_ms + 1000 * seconds));
}

/* ---- steps: each may change the record, which is then written ---- */

static void row_move(struct restarter *r, json_t *run, json_t *row, const char *state)
{
    json_object_update_new(row, json_pack("{s:s, s:s}", "state", state, "detail", ""));
    restart_deadline_renew(run, replication_clock_ms(r->services->replication));
}

static void row_fail(struct restarter *r, json_t *run, json_t *row, const char *what)
{
    const char *detail = json_get_text(row, "detail");
    json_t *error = json_sprintf("%s %s%s%s", json_get_text(row, "name"), what, *detail ? ": " : "", detail);
    row_move(r, run, row, "failed");
    disruption_end(run, "failed", error, replication_clock_ms(r->services->replication));
}

static void expire(struct restarter *r, json_t *run)
{
    json_t *row = row_in(run, "restarting", NULL);
    if (row) {
        row_fail(r, run, row, "did not return ready in time");
    } else if ((row = row_in(run, "pending", NULL))) {
        row_fail(r, run, row, "did not check its configuration in time");
    } else {
        row = row_in(run, "checked", NULL);
        json_t *other = row_in(run, "checked", row); /* the leader may only be waiting for that one */
        row_fail(r, run, other && !*json_get_text(row, "detail") ? other : row, "did not get to stop in time");
    }
}

/* For maild --check-config these are only warnings, because the file may be meant for another machine. */
static int sockets_check(const struct config *running, struct err_detail *e)
{
    struct config *fresh;
    (void)config_load(running->path, &fresh, NULL); /* the installed release may know more keys */
    const char *why = config_sockets_check(fresh, running);
    int rc = why ? err_set(e, ERR_INVALID, "%s", why) : 0;
    config_free(&fresh);
    return rc;
}

/* False: the run has failed. */
static bool installed_check(struct restarter *r, json_t *run, json_t *own)
{
    struct err_detail said;
    const char *failure = "has no maild that runs";
    if (installed_run("--version", r->running->path, &said) == 0) {
        const char *version = strrchr(said.text, ' ') ? strrchr(said.text, ' ') + 1 : said.text;
        json_object_set_new(own, "installed", json_string(version));
        if (strverscmp(version, FIRST_RELEASE) < 0)
            failure = "has a release installed that is too old for this cluster";
        else if (installed_run("--check-config", r->running->path, &said))
            failure = "has a configuration that the installed maild rejects";
        else if (sockets_check(r->running, &said))
            failure = "has a configuration with which maild could not start";
        else if (r->keeps_certificate && err_set(&said, ERR_CONFLICT, "correct it, and run systemctl reload maild"))
            failure = "has a certificate file that is worse than the certificate in use";
        else
            return true;
    }
    json_object_set_new(own, "detail", json_string(said.text));
    row_fail(r, run, own, failure);
    return false;
}

/* NULL: this node is stopping. */
static const struct member_status *status_ask(struct restarter *r)
{
    status_wait(r->services, &r->follower.waiter, WAIT_MS, &r->status);
    return stop_member_find(&r->status, NULL);
}

static void turn_take(struct restarter *r, json_t *run, json_t *own)
{
    bool is_free = !row_in(run, "pending", NULL) && !row_in(run, "restarting", NULL);
    const struct member_status *self = is_free ? status_ask(r) : NULL;
    if (!self)
        return;
    const struct stop_risks risks = restart_risks_now(r->services, &r->status, self);
    bool accepts_risks = risks.others_available && json_get_bool(run, "allow_outage");
    const char *risk = accepts_risks ? NULL : maintenance_risks_first(&risks);
    json_object_set_new(own, "detail", json_string(risk ? risk : ""));
    if (risk || (self->leader && row_in(run, "checked", own)))
        return;
    if (installed_check(r, run, own)) { /* again: the files may have changed meanwhile */
        json_object_set_new(own, "boot", json_integer((json_int_t)r->follower.now.boot));
        row_move(r, run, own, "restarting");
    }
}

/* The pause lets load balancers notice the node, and shows one that fails soon after its start. */
static void return_report(struct restarter *r, json_t *run, json_t *own)
{
    const struct member_status *self = status_ask(r);
    const char *state = self ? problems_member_state(self) : "stopping";
    if (strcmp(state, "ok") != 0) {
        r->ready_since_ms = 0;
        json_object_set_new(own, "detail", json_string(state));
        return;
    }
    if (!r->ready_since_ms || !r->follower.has_advanced)
        r->ready_since_ms = clock_steady_ms();
    json_object_update_new(own, json_pack("{s:s, s:s}", "version", MERLION_VERSION, "detail", ""));
    if (clock_steady_ms() - r->ready_since_ms < 1000 * json_get_int(run, "settle_s"))
        return;
    row_move(r, run, own, "done");
    if (!row_in(run, "checked", NULL))
        disruption_end(run, "done", NULL, replication_clock_ms(r->services->replication));
}

static void advance(void *state, json_t *run)
{
    struct restarter *r = state;
    json_t *own = row_of(run, r->follower.now.id);
    if (replication_clock_ms(r->services->replication) > json_get_int(run, "deadline_ms"))
        expire(r, run);
    else if (json_member_is(own, "state", "pending") && installed_check(r, run, own))
        row_move(r, run, own, "checked");
    else if (json_member_is(own, "state", "checked"))
        turn_take(r, run, own);
    else if (json_member_is(own, "state", "restarting") && json_get_u64(own, "boot") == r->follower.now.boot)
        r->is_due = true;
    else if (json_member_is(own, "state", "restarting"))
        return_report(r, run, own);
}

/* ---- the job ---- */

static void ended(void *, const json_t *run)
{
    if (json_member_is(run, "state", "done"))
        log_event(LOG_INFO, "rolling restart done");
    else if (json_member_is(run, "state", "failed"))
        log_event(LOG_ERROR, "rolling restart failed", LOG_S("why", json_get_text(run, "error")));
}

static int work(struct background_job *job)
{
    disruption_follow(&((struct restarter *)job->state)->follower, job);
    return 0;
}

void restarter_certificate_note(struct restarter *r, bool is_kept)
{
    r->keeps_certificate = is_kept;
}

struct restarter *restarter_new(struct services *s, const struct config *running)
{
    struct restarter *r = mem_zalloc(sizeof *r);
    r->services = s;
    r->running = running;
    r->follower = (struct disruption_follower){DISRUPTION_RESTART, advance, ended, .write_tries = 1};
    waiter_init(&r->follower.waiter);
    return r;
}

bool restarter_is_due(const struct restarter *r)
{
    return r->is_due;
}

static void restarter_close(struct background_job *job)
{
    struct restarter *r = job->state;
    waiter_close(&r->follower.waiter);
    mem_free(r);
}

const struct background_calls restarter_job = {.run = work, .close = restarter_close};
