#include "node/operations/maintenance/activity_writer.h"

#include "node/identity/auth/auth.h"
#include "node/core/cluster/writes.h"
#include "node/operations/maintenance/unusual_report.h"
#include "node/core/settings/settings.h"
#include "store/attribute_value.h"

enum {
    BATCH_MAX = 250, /* accounts in a command: at most 300 KB, usually 70 KB */
    WRITE_WAIT_MS = 2000,
};

struct update {
    struct activity_pending pending;
    struct activity record;
    struct unusual_outcome outcome;
};

struct activity_writer {
    struct services *services;
    struct activity_table *table;
    struct background_job *job;
    struct waiter waiter;
    struct unusual_reporter reporter;
    struct activity_pending taken[BATCH_MAX];
    /* The batch under way. It is sent until its result is known, which the conditions make harmless. */
    struct arena arena;
    Merlion__Command command;
    bool in_doubt; /* an earlier attempt may have been applied */
    size_t n;
    struct update updates[BATCH_MAX];
};

static uint32_t now_s(const struct activity_writer *w)
{
    return (uint32_t)(replication_clock_ms(w->services->replication) / 1000);
}

static struct unusual_policy policy_read(struct store_view *v)
{
    uint64_t days = setting_number(v, SETTING_UNUSUAL_LEARNING_DAYS, UNUSUAL_LEARNING_DAYS_MAX);
    return (struct unusual_policy){
        .networks = setting_equals(v, SETTING_UNUSUAL_NETWORKS, "yes"),
        .floors = {[VOLUME_SENT] = setting_number(v, SETTING_UNUSUAL_RECIPIENTS, UNUSUAL_FLOOR_MAX),
                   [VOLUME_DOWNLOADED] = setting_number(v, SETTING_UNUSUAL_DOWNLOAD_MB, UNUSUAL_FLOOR_MAX) << 20},
        .learning_s = (uint32_t)days * ACTIVITY_DAY_S};
}

static struct slice stored_record(struct store_view *v, uint64_t account)
{
    return attribute_value(v, owner_account(account), ACTIVITY_ATTRIBUTE);
}

/* Adds the account to the batch if its record is due. */
static void update_plan(struct activity_writer *w, struct store_view *v, const struct activity_pending *p,
                        const struct unusual_policy *policy, uint32_t now)
{
    struct update *u = &w->updates[w->n];
    struct slice stored = stored_record(v, p->account);
    AUTO_BUF value = {};
    if (!activity_decode(stored, &u->record))
        return;
    if (p->use_n) {
        struct app_passwords list;
        app_passwords_get(v, p->account, &list);
        activity_uses_prune(&u->record, &list);
    }
    u->pending = *p;
    u->outcome = unusual_merge(&u->record, p, policy, now);
    if (!u->outcome.due) {
        activity_table_hold(w->table, &u->outcome.rest, now);
        return;
    }
    if (w->n++ == 0)
        attributes_command(&w->arena, &w->command);
    activity_encode(&u->record, &value);
    Merlion__AttributeChange *change =
        attributes_command_add(&w->arena, w->command.attributes_set, owner_account(p->account),
                               SLICE_LITERAL(ACTIVITY_ATTRIBUTE), buf_slice(&value));
    attribute_change_expect(&w->arena, change, stored);
    change->optional = true;
}

/* Returns whether more accounts may be waiting. */
static bool batch_plan(struct activity_writer *w)
{
    AUTO_VIEW v = nullptr;
    uint32_t now = now_s(w);
    if (store_view_open(w->services->store, &v))
        return false;
    size_t n = activity_table_take(w->table, now, w->taken, BATCH_MAX);
    if (n) {
        struct unusual_policy policy = policy_read(v);
        for (size_t i = 0; i < n; i++)
            update_plan(w, v, &w->taken[i], &policy, now);
    }
    return n == BATCH_MAX;
}

/* Is the stored record the one that this change proposed? */
static bool was_applied(struct activity_writer *w, size_t i)
{
    AUTO_VIEW v = nullptr;
    ProtobufCBinaryData proposed = w->command.attributes_set->changes[i]->value;
    if (store_view_open(w->services->store, &v))
        return false;
    return slice_eq(stored_record(v, w->updates[i].pending.account), slice_make(proposed.data, proposed.len));
}

/* Other refusals than a conflict, such as that of a removed account, are final. */
static void batch_settle(struct activity_writer *w, const Merlion__Result *result)
{
    bool notices = true;
    for (size_t i = 0; i < w->n; i++) {
        const struct update *u = &w->updates[i];
        int status = i < result->n_account_status ? result->account_status[i] : 0;
        if (status == ERR_CONFLICT && w->in_doubt && was_applied(w, i))
            status = 0;
        if (status == ERR_CONFLICT)
            activity_table_retry(w->table, &u->pending);
        if (status)
            continue;
        if (u->outcome.rest.network_n)
            activity_table_hold(w->table, &u->outcome.rest, now_s(w));
        notices = notices && !background_is_stopping(w->job);
        unusual_report(&w->reporter, &u->record, &u->outcome, &notices);
    }
}

/* After an error, the batch stays for the next run. */
static int batch_send(struct activity_writer *w)
{
    Merlion__Result *result;
    int rc = write_command(w->services, &w->waiter, &w->command, &result, NULL, &w->job->error);
    if (rc == ERR_TIMEOUT || rc == ERR_UNAVAILABLE || rc == ERR_NOSPACE) {
        w->in_doubt |= rc == ERR_TIMEOUT;
        return rc;
    }
    if (rc == 0) {
        batch_settle(w, result);
        merlion__result__free_unpacked(result, NULL);
    }
    arena_reset(&w->arena);
    w->n = 0;
    w->in_doubt = false;
    return 0;
}

static int writer_run(struct background_job *job)
{
    struct activity_writer *w = job->state;
    int rc = 0;
    w->job = job;
    for (bool more = true; more && rc == 0 && background_may_continue(job);) {
        if (w->n == 0)
            more = batch_plan(w);
        if (w->n)
            rc = batch_send(w);
    }
    return rc;
}

static double dropped_read(void *table)
{
    return (double)activity_table_dropped(table);
}

struct activity_writer *activity_writer_new(struct services *s, const char *hostname, struct metrics *m)
{
    struct activity_writer *w = mem_zalloc(sizeof *w);
    w->services = s;
    w->table = logins_activity(s);
    waiter_init(&w->waiter);
    w->waiter.wait_ms = WRITE_WAIT_MS;
    unusual_reporter_init(&w->reporter, s, &w->waiter, hostname, m);
    metrics_counter_read(m, "merlion_activity_dropped_total",
                         "Updates to last logins and usage levels that were dropped because too many were waiting.",
                         NULL, dropped_read, w->table);
    return w;
}

static void writer_close(struct background_job *job)
{
    struct activity_writer *w = job->state;
    waiter_close(&w->waiter);
    arena_close(&w->arena);
    mem_free(w);
}

const struct background_calls activity_writer_job = {.run = writer_run, .close = writer_close};
