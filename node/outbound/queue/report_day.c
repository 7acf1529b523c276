/* A day's reports, one domain after another. */
#include "node/outbound/queue/report_bounds.h"
#include "node/outbound/queue/reports.h"

#include "base/log.h"
#include "node/outbound/queue/deliver/letter.h"
#include "node/outbound/queue/deliver/web.h"
#include "node/outbound/dkim_keys.h"

#include <stdio.h>
#include <zlib.h>

enum {
    SPREAD_MS = 3 * 3600 * 1000, /* not all clusters begin at midnight (RFC 8460 4.1) */
    GRACE_MS = 10 * 60 * 1000,   /* for what other nodes have still to tell */
    REMOVED_MAX = 900,           /* settings in a command */
    DAY_DIGITS = 6,
    FINGERPRINT = 16,
    ANSWER_MAX = 64 * 1024, /* octets; nobody reads them */
    POST_MS = 5000,
    UNPOSTED_MAX =
        100, /* web servers that take nothing: no more are tried that day, as others wait for their reports */
};

struct report_day {
    struct reports *all;
    int64_t day;
    struct report_bounds bounds;
    char submitter[256]; /* a domain of ours that signs its mail; "": there is none */
    struct buf names;    /* of the settings, a NUL after each */
    struct buf text;     /* and what they say */
    struct compute_job job;
    struct tls_rows rows;
    size_t at;                /* row */
    struct tls_report report; /* of the present domain */
    struct dns_lookup lookup;
    struct buf boxes; /* addresses and URIs of who wants it, a NUL after each */
    size_t box;       /* in boxes */
    struct tls_report_web place;
    struct web web;
    struct buf packed; /* on its way there */
    struct letter letter;
    char id[100];
    struct queue_command command;
    unsigned sent, unposted;
};

static void domain_next(struct report_day *d);

void report_day_free(struct report_day **dp)
{
    struct report_day *d = *dp;
    *dp = NULL;
    if (!d)
        return;
    dns_cancel(&d->lookup);
    web_cancel(&d->web);
    buf_close(&d->packed);
    letter_close(&d->letter);
    buf_close(&d->names);
    buf_close(&d->text);
    buf_close(&d->boxes);
    mem_free(d->rows.row);
    mem_free(d);
}

/* Another node leads by now, or this one stops: what is left is left to the next leader. True: d is gone. */
static bool given_up(struct report_day *d)
{
    struct replication_now now;
    replication_now(d->all->ground->services->replication, &now);
    if (now.is_leader && !d->all->ground->draining)
        return false;
    report_day_free(&d->all->sending);
    return true;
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
    struct arena a = {0};
    Merlion__Command m = MERLION__COMMAND__INIT;
    Merlion__Settings op = MERLION__SETTINGS__INIT;
    op.set = arena_alloc(&a, REMOVED_MAX * sizeof op.set[0]);
    while (buf_len(&d->names) && op.n_set < REMOVED_MAX) {
        struct slice name = slice_first(buf_slice(&d->names), slice_find(buf_slice(&d->names), 0));
        Merlion__Setting *one = op.set[op.n_set++] = arena_alloc(&a, sizeof *one);
        merlion__setting__init(one);
        one->name = arena_str(&a, name);
        buf_consume(&d->names, name.n + 1);
    }
    m.op_case = MERLION__COMMAND__OP_SETTINGS;
    m.settings = &op;
    queue_command_send(&d->command, d->all->ground, &m, removed);
    arena_close(&a);
}

/* ---- one report ---- */

static void gzip_write(struct slice in, struct buf *out)
{
    z_stream z = {.next_in = (Bytef *)(uintptr_t)in.p, .avail_in = (uInt)in.n};
    ENSURE(deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, MAX_WBITS + 16 /* gzip */, 8, Z_DEFAULT_STRATEGY) ==
           Z_OK);
    size_t most = deflateBound(&z, in.n);
    z.next_out = buf_reserve(out, most);
    z.avail_out = (uInt)most;
    ENSURE(deflate(&z, Z_FINISH) == Z_STREAM_END);
    buf_commit(out, most - z.avail_out);
    deflateEnd(&z);
}

static void box_next(struct report_day *d);

static void delivered(struct queue_command *c, int status, const Merlion__Result *r)
{
    struct report_day *d = container_of(c, struct report_day, command);
    if (status)
        log_event(LOG_WARN, "a report about TLS is not sent", LOG_B("domain", d->report.domain), LOG_E("code", status),
                  LOG_S("why", r && r->text ? r->text : ""));
    d->sent += status == 0;
    if (!given_up(d))
        box_next(d);
}

static void report_pack(const struct report_day *d, struct buf *gzip)
{
    struct buf json = {0};
    tls_report_json(&d->report, &json);
    gzip_write(buf_slice(&json), gzip);
    buf_close(&json);
}

/* The same message, whichever leader writes it, and so the same fingerprint. */
static void letter_write(struct report_day *d, const char *to)
{
    struct letter *l = &d->letter;
    struct buf gzip = {0};
    letter_close(l);
    letter_begin(l);
    report_pack(d, &gzip);
    tls_report_mail(&d->report, to, buf_slice(&gzip), &l->text);
    letter_end(l);
    buf_close(&gzip);
    snprintf(d->id, sizeof d->id, "tls-report-%s", d->report.id);
    l->id = d->id;
    l->flags = QUEUE_REPORT;
    l->now_ms = ground_clock_ms(d->all->ground);
    l->lifetime_ms = REPORTS_DAY_MS;
}

static void box_deliver(struct report_day *d, const char *to)
{
    struct arena a = {0};
    struct store_view *v;
    Merlion__Command m = MERLION__COMMAND__INIT;
    bool found = report_bounds_take(&d->bounds, d->report.domain, slice_str(to)) &&
                 store_view_open(d->all->ground->services->store, &v) == 0;
    if (found) {
        found = letter_to(&d->letter, v, slice_str(to));
        store_view_close(&v);
    }
    if (!found) {
        box_next(d);
        return;
    }
    letter_write(d, to);
    m.op_case = MERLION__COMMAND__OP_DELIVER;
    m.deliver = letter_pack(&d->letter, true, &a);
    m.deliver->fingerprint = (ProtobufCBinaryData){FINGERPRINT, d->letter.hash.b};
    m.deliver->again = true;
    queue_command_send(&d->command, d->all->ground, &m, delivered);
    arena_close(&a);
}

/* ---- the same over HTTPS (RFC 8460 5.4) ---- */

static const char *answered(struct web *w, const struct http_answer *a)
{
    (void)w;
    return a->status >= 200 && a->status < 300 ? NULL : "the web server rejected the report";
}

static void posted(struct web *w, const char *why)
{
    struct report_day *d = container_of(w, struct report_day, web);
    if (why)
        log_event(LOG_WARN, "a report about TLS is not sent", LOG_B("domain", d->report.domain),
                  LOG_S("host", d->place.host), LOG_S("why", why));
    d->sent += !why;
    d->unposted += why != NULL;
    if (!given_up(d))
        box_next(d);
}

static void post(struct report_day *d)
{
    struct deliveries *all = d->all->deliveries;
    buf_clear(&d->packed);
    report_pack(d, &d->packed);
    d->web = (struct web){.fetch = {.host = d->place.host,
                                    .path = d->place.path,
                                    .port = d->place.port,
                                    .post = buf_slice(&d->packed),
                                    .type = "application/tlsrpt+gzip",
                                    .ms = POST_MS,
                                    .any_status = true},
                          .most = ANSWER_MAX,
                          .got = answered,
                          .done = posted};
    web_ask(&d->web, d->all->ground, all->dns, all->policies.tls);
}

static void box_next(struct report_day *d)
{
    struct slice left = slice_from(buf_slice(&d->boxes), d->box);
    if (left.n == 0) {
        domain_next(d);
        return;
    }
    const char *box = (const char *)left.p;
    d->box += strlen(box) + 1;
    if (!tls_report_web(slice_str(box), &d->place))
        box_deliver(d, box);
    else if (d->unposted < UNPOSTED_MAX && report_bounds_take(&d->bounds, d->report.domain, slice_str(d->place.host)))
        post(d);
    else
        box_next(d);
}

static bool web_take(struct slice uri, struct buf *out)
{
    struct tls_report_web place;
    bool good = tls_report_web(uri, &place);
    if (good)
        buf_append_slice(out, uri);
    return good;
}

static void record_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct report_day *d = container_of(l, struct report_day, lookup);
    struct slice uris[TLS_REPORT_URIS_MAX];
    unsigned n = a->result == DNS_FOUND ? tls_report_uris(a->texts, a->n, uris) : 0;
    buf_clear(&d->boxes);
    d->box = 0;
    for (unsigned i = 0; i < n; i++)
        if (tls_report_mailbox(uris[i], &d->boxes) || web_take(uris[i], &d->boxes))
            buf_append_byte(&d->boxes, 0);
    if (!given_up(d))
        box_next(d);
}

static void domain_next(struct report_day *d)
{
    char name[DNS_NAME_MAX + 16];
    struct tls_report *r = &d->report;
    size_t n = tls_rows_domain(&d->rows, d->at, &r->domain);
    if (n == 0) {
        log_event(LOG_INFO, "reports about TLS are sent", LOG_I("day", d->day), LOG_U("reports", d->sent));
        settings_remove(d);
        return;
    }
    r->submitter = d->submitter;
    r->day_ms = d->day * REPORTS_DAY_MS;
    r->row = d->rows.row + d->at;
    r->n = n;
    tls_report_identify(r);
    d->at += n;
    snprintf(name, sizeof name, "_smtp._tls.%.*s", (int)slice_first(r->domain, DNS_NAME_MAX).n,
             (const char *)r->domain.p);
    d->lookup.done = record_got;
    dns_texts(d->all->deliveries->dns, name, &d->lookup);
}

/* ---- the begin ---- */

static void rows_read(struct compute_job *job)
{
    struct report_day *d = container_of(job, struct report_day, job);
    tls_rows_read(buf_slice(&d->text), &d->rows);
}

static void rows_there(struct task *t)
{
    struct report_day *d = container_of(t, struct report_day, job.task);
    ground_job_end(d->all->ground);
    if (given_up(d))
        return;
    if (d->submitter[0] && d->all->ground->plan.settings.reports)
        domain_next(d);
    else
        settings_remove(d);
}

/* Reports that are not signed are not believed (RFC 8460 3). */
struct submitter_look {
    struct store_view *v;
    char *name;
    size_t n;
};

static bool submitter_is(void *arg, const struct store_domain *domain)
{
    struct submitter_look *look = arg;
    struct slice keys;
    char setting[300];
    if (!dkim_keys_setting(domain->name, setting, sizeof setting) ||
        store_setting_get(look->v, slice_str(setting), &keys) || keys.n == 0)
        return true;
    snprintf(look->name, look->n, "%.*s", (int)domain->name.n, (const char *)domain->name.p);
    return false;
}

/* All of the first day; false: that is enough. */
static bool setting_take(void *arg, struct slice name, struct slice value)
{
    struct report_day *d = arg;
    uint64_t day;
    if (slice_u64(slice_first(slice_from(name, strlen(REPORTS_PREFIX)), DAY_DIGITS), INT32_MAX, &day))
        return true;
    if (buf_len(&d->names) == 0)
        d->day = (int64_t)day;
    else if (d->day != (int64_t)day)
        return false;
    buf_append_slice(&d->names, name);
    buf_append_byte(&d->names, 0);
    buf_append_slice(&d->text, value);
    return true;
}

/* Is that day over, and the cluster's turn come? */
static bool is_due(const struct reports *r, int64_t day, uint64_t cluster)
{
    int64_t begins = (day + 1) * REPORTS_DAY_MS + GRACE_MS + (int64_t)(cluster % SPREAD_MS);
    return ground_clock_ms(r->ground) >= begins;
}

static bool first_day(void *arg, struct slice name, struct slice value)
{
    uint64_t day = 0;
    (void)value;
    slice_u64(slice_first(slice_from(name, strlen(REPORTS_PREFIX)), DAY_DIGITS), INT32_MAX, &day);
    *(int64_t *)arg = (int64_t)day;
    return false;
}

struct report_day *report_day_begin(struct reports *r, const struct replication_now *now)
{
    struct store_view *v;
    int64_t day = -1;
    if (store_view_open(r->ground->services->store, &v))
        return NULL;
    struct report_day *d = NULL;
    store_setting_each(v, SLICE_LITERAL(REPORTS_PREFIX), first_day, &day);
    if (day >= 0 && is_due(r, day, now->cluster_id)) {
        d = mem_zalloc(sizeof *d);
        d->all = r;
        store_setting_each(v, SLICE_LITERAL(REPORTS_PREFIX), setting_take, d);
        struct submitter_look look = {v, d->submitter, sizeof d->submitter};
        store_domain_each(v, slice_make(NULL, 0), submitter_is, &look);
        d->job = (struct compute_job){.task.run = rows_there, .home = ground_home(r->ground), .work = rows_read};
        ground_job_begin(r->ground);
        compute_submit(r->ground->services->compute, &d->job);
    }
    store_view_close(&v);
    return d;
}
