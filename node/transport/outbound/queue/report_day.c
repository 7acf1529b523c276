/* A day's reports, one domain after another. */
#include "node/transport/outbound/queue/report_day.h"

#include "base/log.h"
#include "node/transport/outbound/from_domain.h"
#include "protocol/mime/verdict.h"
#include "store/binary.h"
#include "store/command_of.h"

#include <stdio.h>

enum {
    SPREAD_MS = 3 * 3600 * 1000,   /* not all clusters begin at midnight (RFC 8460 4.1) */
    GRACE_MS = 10 * 60 * 1000,     /* for what other nodes have still to tell */
    RETRY_MS = 30 * 60 * 1000,     /* between passes over a day with postponed domains, */
    POSTPONE_MS = 6 * 3600 * 1000, /* for this long */
    REMOVED_MAX = 900,             /* settings in a command */
    DAY_DIGITS = 6,
    FINGERPRINT = 16,
    SETTING_NAME_MAX = 100,
};

void report_day_free(struct report_day **dp)
{
    struct report_day *d = PTR_TAKE(*dp);
    if (!d)
        return;
    d->all->outcome = d->status ? d->status : d->command.commit_status;
    letter_close(&d->letter);
    buf_close(&d->names);
    buf_close(&d->text);
    mem_free(d->rows.row);
    d->all->kind->sender_free(d);
}

bool report_day_given_up(struct report_day *d)
{
    struct replication_now now;
    replication_now(d->all->ground->services->replication, &now);
    if (now.is_leader && !d->all->ground->draining)
        return false;
    d->status = ERR_CANCELED;
    report_day_free(&d->all->sending);
    return true;
}

static struct slice closed_name(const struct report_day *d, char out[SETTING_NAME_MAX])
{
    snprintf(out, SETTING_NAME_MAX, "%s-closed", d->all->kind->name);
    return slice_str(out);
}

static struct slice sent_name(const struct report_day *d, struct slice domain, char out[SETTING_NAME_MAX])
{
    char hex[2 * FINGERPRINT + 1];
    struct body_hash hash = body_hash_of(domain);
    hex_encode(slice_make(hash.b, FINGERPRINT), hex);
    snprintf(out, SETTING_NAME_MAX, "%s.%06lld.sent.%s", d->all->kind->name, (long long)d->day, hex);
    return slice_str(out);
}

/* ---- the end: its settings go ---- */

static void settings_remove(struct report_day *d);

static void removed(struct queue_command *c, int status, const Merlion__Result *r)
{
    struct report_day *d = container_of(c, struct report_day, command);
    (void)r;
    if (status ||
        buf_len(&d->names) == 0) /* else the next look finds them, and nothing is sent twice within the hour */
        report_day_free(&d->all->sending);
    else
        settings_remove(d);
}

static void settings_remove(struct report_day *d)
{
    AUTO_ARENA a = {};
    Merlion__Settings op = MERLION__SETTINGS__INIT;
    op.set = arena_alloc(&a, REMOVED_MAX * sizeof op.set[0]);
    while (buf_len(&d->names) && op.n_set < REMOVED_MAX) {
        struct slice name = slice_first(buf_slice(&d->names), slice_find(buf_slice(&d->names), 0));
        Merlion__Setting *one = op.set[op.n_set++] = PROTO_NEW(&a, Setting, setting);
        one->name = arena_str(&a, name);
        buf_consume(&d->names, name.n + 1);
    }
    Merlion__Command m = COMMAND_OF(SETTINGS, settings, &op);
    queue_command_send(&d->command, d->all->ground, &m, removed);
}

static void day_end(struct report_day *d)
{
    char name[SETTING_NAME_MAX], day[24];
    if (!d->all->kind->closes_days || d->closed) {
        settings_remove(d);
        return;
    }
    closed_name(d, name);
    snprintf(day, sizeof day, "%lld", (long long)d->day);
    queue_setting_send(&d->command, d->all->ground, name, slice_str(day), removed);
}

/* ---- one report ---- */

bool report_day_letter_begin(struct report_day *d, const char *to)
{
    struct store_view *v;
    if (store_view_open(d->all->ground->services->store, &v))
        return false;
    bool found = letter_to(&d->letter, v, slice_str(to));
    store_view_close(&v);
    letter_close(&d->letter);
    letter_begin(&d->letter);
    return found;
}

void report_day_letter_send(struct report_day *d, const char *report_id, const struct body_hash *fingerprint,
                            void (*done)(struct queue_command *c, int status, const Merlion__Result *r))
{
    AUTO_ARENA a = {};
    struct letter *l = &d->letter;
    letter_end(l);
    verdict_summary_set(&l->summary, &(struct sender_verdict){.result = VERDICT_LOCAL});
    snprintf(d->id, sizeof d->id, "%s-%s", d->all->kind->name, report_id);
    l->id = d->id;
    l->flags = QUEUE_REPORT;
    l->now_ms = ground_clock_ms(d->all->ground);
    l->lifetime_ms = REPORTS_DAY_MS;
    struct body_hash hash = fingerprint ? *fingerprint : l->hash;
    Merlion__Command m = COMMAND_OF(DELIVER, deliver, letter_pack(l, true, &a));
    m.deliver->fingerprint = (ProtobufCBinaryData){FINGERPRINT, hash.b};
    m.deliver->again = true;
    queue_command_send(&d->command, d->all->ground, &m, done);
}

void report_day_next(struct report_day *d)
{
    struct slice domain;
    d->row_n = tls_rows_domain(&d->rows, d->at, &domain);
    if (d->row_n) {
        d->row = d->rows.row + d->at;
        d->at += d->row_n;
        snprintf(d->domain, sizeof d->domain, "%.*s", (int)domain.n, (const char *)domain.p);
        d->all->kind->domain_send(d);
        return;
    }
    d->all->kind->sent_log(d);
    if (!d->postponed) {
        day_end(d);
        return;
    }
    d->all->retry_ms = ground_clock_ms(d->all->ground) + RETRY_MS;
    report_day_free(&d->all->sending);
}

static void marked(struct queue_command *c, int status, const Merlion__Result *r)
{
    struct report_day *d = container_of(c, struct report_day, command);
    (void)r;
    if (status) /* the next tick starts another pass */
        report_day_free(&d->all->sending);
    else if (!report_day_given_up(d))
        report_day_next(d);
}

void report_day_mark_sent(struct report_day *d)
{
    char name[SETTING_NAME_MAX];
    buf_append_slice(&d->names, sent_name(d, slice_str(d->domain), name));
    buf_append_byte(&d->names, 0);
    queue_setting_send(&d->command, d->all->ground, name, slice_str(d->domain), marked);
}

/* ---- reading the day: the compute pool ---- */

static bool setting_take(void *arg, struct slice name, struct slice value)
{
    struct report_day *d = arg;
    buf_append_slice(&d->names, name);
    buf_append_byte(&d->names, 0);
    buf_append_slice(&d->text, value);
    buf_append_byte(&d->text, '\n'); /* a marker's value is no row, and must not join the next one */
    return true;
}

/* Drops the rows of domains that are marked as sent. These still count against the day's limits. */
static void sent_skip(struct report_day *d, struct store_view *v)
{
    char name[SETTING_NAME_MAX];
    struct slice domain, value;
    size_t kept = 0;
    for (size_t at = 0, n; (n = tls_rows_domain(&d->rows, at, &domain)) > 0; at += n) {
        if (store_setting_get(v, sent_name(d, domain, name), &value) == 0) {
            report_bounds_take_dmarc(&d->bounds, domain);
            continue;
        }
        memmove(d->rows.row + kept, d->rows.row + at, n * sizeof *d->rows.row);
        kept += n;
    }
    d->rows.n = kept;
}

/* A closed day that is not over yet stems from a wrong clock, and must not suppress reports until then. */
static bool is_closed(const struct report_day *d, struct store_view *v)
{
    char name[SETTING_NAME_MAX];
    struct slice value;
    uint64_t closed;
    return store_setting_get(v, closed_name(d, name), &value) == 0 && slice_u64(value, INT32_MAX, &closed) == 0 &&
           d->day <= (int64_t)closed && (int64_t)closed < ground_clock_ms(d->all->ground) / REPORTS_DAY_MS;
}

static void rows_read(struct compute_job *job)
{
    struct report_day *d = container_of(job, struct report_day, job);
    AUTO_VIEW v = nullptr;
    char prefix[SETTING_NAME_MAX];
    d->status = store_view_open(d->all->ground->services->store, &v);
    if (d->status)
        return;
    /* Reports that are not signed are not believed (RFC 8460 3). */
    from_domain_for_reports(v, d->all->ground->hostname, d->submitter);
    snprintf(prefix, sizeof prefix, "%s.%06lld.", d->all->kind->name, (long long)d->day);
    store_setting_each(v, slice_str(prefix), setting_take, d);
    tls_rows_read(buf_slice(&d->text), &d->rows);
    sent_skip(d, v);
    d->closed = is_closed(d, v);
}

/* ---- the begin ---- */

static void rows_there(struct task *t)
{
    struct report_day *d = container_of(t, struct report_day, job.task);
    ground_job_end(d->all->ground);
    if (report_day_given_up(d))
        return;
    if (d->closed && buf_len(&d->names))
        log_event(LOG_INFO, "late report data discarded", LOG_S("kind", d->all->kind->name), LOG_I("day", d->day));
    if (d->status || buf_len(&d->names) == 0)
        report_day_free(&d->all->sending);
    else if (!d->closed && d->all->kind->is_enabled(d))
        report_day_next(d);
    else
        day_end(d);
}

static bool first_day(void *arg, struct slice name, struct slice value)
{
    uint64_t day;
    (void)value;
    if (slice_u64(slice_first(slice_from(name, slice_find(name, '.') + 1), DAY_DIGITS), INT32_MAX, &day))
        return true;
    *(int64_t *)arg = (int64_t)day;
    return false;
}

struct report_day *report_day_begin(struct reports *r, const struct replication_now *now)
{
    struct store_view *v;
    char prefix[SETTING_NAME_MAX];
    int64_t day = -1, now_ms = ground_clock_ms(r->ground);
    if ((now_ms < r->retry_ms && r->retry_ms - now_ms <= RETRY_MS) || store_view_open(r->ground->services->store, &v))
        return NULL;
    snprintf(prefix, sizeof prefix, "%s.", r->kind->name);
    store_setting_each(v, slice_str(prefix), first_day, &day);
    store_view_close(&v);
    int64_t due_ms = (day + 1) * REPORTS_DAY_MS + GRACE_MS + (int64_t)(now->cluster_id % SPREAD_MS);
    if (day < 0 || now_ms < due_ms)
        return NULL;
    struct report_day *d = r->kind->sender_new();
    d->all = r;
    d->day = day;
    d->cluster = now->cluster_id;
    d->may_postpone = now_ms < due_ms + POSTPONE_MS;
    d->job = (struct compute_job){.task.run = rows_there, .home = ground_home(r->ground), .work = rows_read};
    ground_job_begin(r->ground);
    compute_submit(r->ground->services->compute, &d->job);
    return d;
}
