#include "node/identity/directory/sync/run.h"

#include "base/escape.h"
#include "base/json_string.h"
#include "base/log.h"
#include "node/core/cluster/writes.h"
#include "node/identity/auth/password.h"
#include "node/identity/directory/dormant_notes.h"
#include "node/identity/directory/sync/read.h"
#include "node/core/runtime/proposal.h"
#include "node/core/runtime/waiter.h"
#include "node/core/trace/trace.h"
#include "store/domains.h"
#include "store/removal.h"

#include <stdio.h>
#include <unistd.h>

enum {
    BARRIER_MS = 10 * 1000,
    /* Other writes wait for one batch at most. The weight of a change is 1, and 1 more for so many addresses in it. */
    BATCH_WEIGHT = 128,
    ADDRESSES_PER_WEIGHT = 16,
    SWEEP_POLL_US = 10 * 1000,
    SWEEP_POLLS_MAX = 6000,
};

json_t *sync_text(const char *text)
{
    struct buf escaped = {0};
    escape_text(slice_str(text), ESCAPE_LINE, &escaped);
    return json_of_buf(&escaped);
}

/* ---- the store ---- */

struct session {
    struct sync_run *run;
    struct waiter waiter;
    struct buf config; /* as stored when the sync began */
    struct sync_plan plan;
};

/* A new leader may not have applied all of its predecessor's writes yet. */
static int barrier_wait(struct session *s)
{
    return read_barrier_wait(s->run->services, BARRIER_MS, &s->run->error);
}

static int view_check(struct session *s, struct store_view *v)
{
    struct err_detail *e = &s->run->error;
    struct slice domain = slice_str(s->run->options.domain);
    struct slice config = attribute_value(v, owner_domain(domain), ATTRIBUTE_LDAP);
    struct store_domain_rename rename;
    struct replication_now now;
    replication_now(s->run->services->replication, &now);
    if (!now.is_leader)
        return err_set(e, ERR_NOTLEADER, "this node is no longer the leader");
    if (s->run->cancel.requested || (buf_len(&s->config) && !slice_eq(config, buf_slice(&s->config))))
        return err_set(e, ERR_CANCELED, "the sync was canceled");
    if (config.n == 0)
        return err_set(e, ERR_NOTFOUND, "the domain has no directory");
    if (store_domain_rename_get(v, &rename) && slice_eq(rename.to, domain))
        return err_set(e, ERR_BUSY, "the domain is being renamed");
    if (buf_len(&s->config) == 0)
        buf_append_slice(&s->config, config);
    return 0;
}

/* Fails if the sync must not go on. */
static int view_open(struct session *s, struct store_view **v_r)
{
    int rc = store_view_open(s->run->services->store, v_r);
    if (rc)
        return err_set(&s->run->error, rc, "cannot read the metadata store: %s", err_text(rc));
    rc = view_check(s, *v_r);
    if (rc)
        store_view_close(v_r);
    return rc;
}

/* ---- reporting ---- */

static void row_add(struct sync_run *run, const char *action, const char *object, const char *detail)
{
    if (run->rows)
        json_array_append_new(run->rows, json_pack("{s:s, s:o, s:o}", "action", action, "object", sync_text(object),
                                                   "detail", sync_text(detail)));
}

static void skip_report(struct sync_run *run, const char *object, const char *reason)
{
    char line[1024];
    row_add(run, "skip", object, reason);
    snprintf(line, sizeof line, "%.400s: %s", object, reason);
    if (run->skipped++ < SYNC_SKIPS_KEPT)
        json_array_append_new(run->skips, sync_text(line));
}

static void held_locks_report(struct sync_run *run, const struct sync_held_locks *locks)
{
    static const char why[] = "no longer in the directory";
    char line[512];
    for (size_t i = 0; i < locks->n && i < SYNC_HELD_LOCKS_KEPT; i++) {
        snprintf(line, sizeof line, "Not locked yet: %s is %s", locks->addresses[i], why);
        json_array_append_new(run->held_locks, sync_text(line));
    }
    if (locks->n > SYNC_HELD_LOCKS_KEPT)
        json_array_append_new(run->held_locks,
                              json_sprintf("Not locked yet: %zu more are %s", locks->n - SYNC_HELD_LOCKS_KEPT, why));
}

static void change_audit(const struct sync_run *run, const struct sync_change *c)
{
    char command[48];
    struct note n;
    snprintf(command, sizeof command, "directory sync: %s", sync_change_name(c));
    note_begin(&n, NOTE_ADMIN);
    note_text(&n, NOTE_BY, slice_str(run->actor));
    note_text(&n, NOTE_COMMAND, slice_str(command));
    note_text(&n, NOTE_WORD, slice_str(c->address));
    note_text(&n, NOTE_WORD, slice_str(c->detail));
    trace_add(run->services->trace, &n);
}

static void change_report(struct sync_run *run, const struct sync_change *c)
{
    run->changes++;
    row_add(run, sync_change_name(c), c->address, c->detail);
    if (!run->options.preview)
        change_audit(run, c);
}

/* ---- writing ---- */

struct change_write {
    struct proposal proposal;
    const struct sync_change *change; /* NULL once it has ended */
    enum sync_step step;
};

static void write_end(struct session *s, struct change_write *w, const char *refusal)
{
    char reason[400];
    if (refusal) {
        snprintf(reason, sizeof reason, "%s failed: %s", sync_change_name(w->change), refusal);
        skip_report(s->run, w->change->address, reason);
        sync_change_failed(&s->plan, w->change);
    } else {
        change_report(s->run, w->change);
    }
    s->run->done++;
    w->change = NULL;
}

static bool is_in_domain(struct store_view *, const void *domain, struct slice owner)
{
    size_t at = slice_find(owner, '@');
    return slice_eq(at < owner.n ? slice_from(owner, at + 1) : owner, slice_str(domain));
}

static bool is_anywhere(struct store_view *, const void *, struct slice)
{
    return true;
}

/* A domain's staff can read the run's notes, so only the log has the references from other domains and from settings. */
static void dormant_report(struct sync_run *run, struct store_view *v, const char *address)
{
    json_auto_t *all = json_array();
    dormant_notes_add(v, slice_str(address), is_anywhere, NULL, all);
    for (size_t i = 1; i < json_array_size(all); i++)
        log_event(LOG_WARN, "reference not inherited", LOG_S("address", address),
                  LOG_S("restore", json_string_value(json_array_get(all, i))));
    if (json_array_size(run->notes) < SYNC_SKIPS_KEPT)
        dormant_notes_add(v, slice_str(address), is_in_domain, run->options.domain, run->notes);
}

static void step_begin(struct session *s, struct change_write *w, size_t step, struct store_view *v, struct arena *a)
{
    Merlion__Command command;
    w->step = sync_change_step(&s->plan, w->change, step, replication_clock_ms(s->run->services->replication), v, a,
                               &command);
    if (w->step == SYNC_STEP_DONE && w->change->phase >= SYNC_ADD && w->change->phase <= SYNC_ALIAS_SET)
        dormant_report(s->run, v, w->change->to ? w->change->to : w->change->address);
    if (w->step == SYNC_STEP_DONE || w->step == SYNC_STEP_STALE)
        write_end(s, w, w->step == SYNC_STEP_STALE ? "it, or something that it needs, changed during the sync" : NULL);
    if (w->step == SYNC_STEP_COMMAND || w->step == SYNC_STEP_OPTIONAL)
        proposal_begin(&w->proposal, s->run->services->replication, &s->waiter, &command, 0);
}

static int step_end(struct session *s, struct change_write *w)
{
    Merlion__Result *result;
    int rc = proposal_end(&w->proposal, &result);
    if (!result)
        return err_set(&s->run->error, rc, "cannot write to the cluster: %s", err_text(rc));
    if (result->status && w->step != SYNC_STEP_OPTIONAL)
        write_end(s, w, result->text[0] ? result->text : err_text(result->status));
    merlion__result__free_unpacked(result, NULL);
    return 0;
}

/* A user cannot get an address until the references to its previous owner are gone. */
static bool awaits_sweep(struct store_view *v, const struct change_write *writes, size_t n)
{
    for (const struct change_write *w = writes; w < writes + n; w++)
        if (w->change && w->change->phase != SYNC_ALIAS_REMOVE &&
            store_removal_pending(v, slice_str(w->change->to ? w->change->to : w->change->address)))
            return true;
    return false;
}

/* One step of every change in the batch that has not ended. */
static int batch_step(struct session *s, struct change_write *writes, size_t n, size_t step)
{
    AUTO_ARENA arena = {};
    struct store_view *v;
    int rc;
    for (unsigned polls = 0; (rc = view_open(s, &v)) == 0 && polls < SWEEP_POLLS_MAX && awaits_sweep(v, writes, n);
         polls++) {
        store_view_close(&v);
        usleep(SWEEP_POLL_US);
    }
    if (rc)
        return rc;
    for (size_t i = 0; i < n; i++)
        if (writes[i].change)
            step_begin(s, &writes[i], step, v, &arena);
    store_view_close(&v);
    waiter_wait(&s->waiter);
    for (size_t i = 0; i < n; i++) {
        int status = writes[i].change && writes[i].step != SYNC_STEP_NONE ? step_end(s, &writes[i]) : 0;
        rc = status ? status : rc;
    }
    return rc;
}

static int phase_write(struct session *s, const struct sync_change *next)
{
    struct change_write writes[BATCH_WEIGHT];
    int rc = 0;
    while (next && rc == 0) {
        size_t n = 0;
        for (size_t weight = 0; next && weight < BATCH_WEIGHT; next = next->next) {
            writes[n++] = (struct change_write){.change = next};
            weight += 1 + next->address_n / ADDRESSES_PER_WEIGHT;
        }
        size_t end = s->run->done + n;
        for (size_t step = 0; s->run->done < end && rc == 0; step++)
            rc = batch_step(s, writes, n, step);
    }
    return rc;
}

static int plan_execute(struct session *s)
{
    struct sync_run *run = s->run;
    int rc = 0;
    run->done = 0;
    run->total = s->plan.change_n;
    run->stage = SYNC_WRITING;
    for (size_t phase = 0; phase < SYNC_PHASES && rc == 0; phase++) {
        if (!run->options.preview)
            rc = phase_write(s, s->plan.changes[phase]);
        for (const struct sync_change *c = s->plan.changes[phase]; c && run->options.preview; c = c->next)
            change_report(run, c);
    }
    for (const struct sync_skip *skip = s->plan.skips; skip; skip = skip->next)
        skip_report(run, skip->dn, skip->reason);
    return rc;
}

/* ---- the whole ---- */

/* New accounts get a valid hash of a password that nobody knows. */
static int plan_make(struct session *s, const struct sync_snapshot *snapshot, bool incomplete)
{
    struct sync_run *run = s->run;
    struct sync_options options = run->options;
    struct store_view *v;
    char hash[PASSWORD_HASH_MAX];
    password_hash_unknown(hash);
    options.password = hash;
    options.incomplete = incomplete;
    int rc = barrier_wait(s);
    if (rc || (rc = view_open(s, &v)))
        return rc;
    sync_plan_make(v, snapshot, &options, &s->plan);
    store_view_close(&v);
    run->users = s->plan.users;
    run->groups = s->plan.groups;
    run->ignored = s->plan.ignored;
    run->held = s->plan.held;
    run->removals = s->plan.removals;
    run->managed = s->plan.managed;
    held_locks_report(run, &s->plan.held_absent);
    return 0;
}

static int config_load(struct session *s, struct ldap_config *config_r)
{
    struct store_view *v;
    int rc = barrier_wait(s);
    if (rc || (rc = view_open(s, &v)))
        return rc;
    store_view_close(&v);
    rc = ldap_config_parse(buf_slice(&s->config), config_r, &s->run->error);
    return rc ? rc : ldap_config_unseal(config_r, s->run->services->replication, &s->run->error);
}

/* Closes the snapshot before it writes. */
static int snapshot_apply(struct session *s, struct sync_snapshot *snapshot, bool incomplete)
{
    int rc = plan_make(s, snapshot, incomplete);
    sync_snapshot_close(snapshot);
    return rc ? rc : plan_execute(s);
}

/* Tells all nodes, and the next leader, whether the sync fails. It writes only when that changes. */
static void failure_record(struct session *s, bool failing)
{
    const struct attribute_owner owner = owner_domain(slice_str(s->run->options.domain));
    struct store_view *v;
    if (buf_len(&s->config) == 0 || view_open(s, &v))
        return;
    bool changes = failing != (attribute_value(v, owner, ATTRIBUTE_DIRECTORY_FAILING).n > 0);
    store_view_close(&v);
    if (!changes)
        return;
    AUTO_ARENA arena = {};
    struct proposal proposal;
    Merlion__Command command;
    attributes_command_add(&arena, attributes_command(&arena, &command), owner,
                           SLICE_LITERAL(ATTRIBUTE_DIRECTORY_FAILING), slice_str(failing ? "1" : ""));
    proposal_begin(&proposal, s->run->services->replication, &s->waiter, &command, 0);
    waiter_wait(&s->waiter);
    (void)proposal_end(&proposal, NULL); /* the next sync tries again */
}

/* What a failed sync still does. Its error stays that of the failure. */
static void failure_handle(struct session *s, struct sync_snapshot *part)
{
    const struct err_detail error = s->run->error;
    failure_record(s, true);
    if (part->n)
        (void)snapshot_apply(s, part, true);
    s->run->error = error;
}

int sync_run(struct sync_run *run)
{
    struct session s = {.run = run};
    struct ldap_config config = {0};
    struct sync_snapshot snapshot = {0};
    bool writes = !run->options.preview;
    run->skips = json_array();
    run->held_locks = json_array();
    run->notes = json_array();
    waiter_init(&s.waiter);
    int rc = config_load(&s, &config);
    if (rc == 0)
        rc = sync_read(run, &config, &snapshot);
    ldap_config_close(&config);
    if (rc == 0)
        rc = snapshot_apply(&s, &snapshot, false);
    if (rc == 0 && s.plan.users == 0 && s.plan.unusable && s.plan.skips && !run->held && writes)
        rc = err_set(&run->error, ERR_INVALID, "every user entry was skipped, such as %.200s: %s", s.plan.skips->dn,
                     s.plan.skips->reason);
    if (rc == 0 && writes)
        failure_record(&s, false);
    else if (rc != ERR_CANCELED && rc != ERR_NOTLEADER && writes)
        failure_handle(&s, &snapshot);
    sync_snapshot_close(&snapshot);
    sync_plan_close(&s.plan);
    buf_close(&s.config);
    waiter_close(&s.waiter);
    return rc;
}
