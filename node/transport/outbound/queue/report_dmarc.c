/* Sends a policy domain's DMARC aggregate report (RFC 9990). The queue's thread.
 *
 *   tree walk of the policy domain ─► for each rua address: same organization, or authorized in DNS? ─► XML and gzip, on the
 *   compute pool ─► one message for each address ─► the domain is marked as sent
 *
 * A DNS failure postpones the domain to a later pass, before anything is sent for it. */
#include "node/transport/outbound/queue/report_day.h"

#include "base/log.h"
#include "node/transport/inbound/checks/dmarc_results.h"
#include "node/core/runtime/gzip.h"
#include "protocol/dmarc/aggregate.h"

#include <stdio.h>

enum { DNS_QUERY_MAX = 253 };

struct dmarc_sender {
    struct report_day day;
    struct dmarc_aggregate report;
    struct dns_lookup lookup;
    struct dmarc_walk policy_walk, host_walk;
    struct dmarc_destinations wanted, verified;
    unsigned at; /* in wanted, then in verified */
    struct compute_job job;
    struct buf attachment;
};

static void unsent_log(const struct dmarc_sender *s, const char *to, const char *why)
{
    log_event(LOG_INFO, "DMARC report not sent", LOG_S("domain", s->day.domain), LOG_S("to", to), LOG_S("why", why));
}

/* ---- the messages ---- */

static void message_next(struct dmarc_sender *s);

static void message_queued(struct queue_command *c, int status, const Merlion__Result *r)
{
    struct dmarc_sender *s = container_of(c, struct dmarc_sender, day.command);
    if (!r) { /* the outcome is unknown: the next pass repeats the command, and the fingerprint makes that safe */
        report_day_free(&s->day.all->sending);
        return;
    }
    if (status)
        unsent_log(s, s->verified.list[s->at - 1].address, err_text(status));
    s->day.sent += status == 0;
    if (!report_day_given_up(&s->day))
        message_next(s);
}

/* The fingerprint does not depend on the content, because another leader may see more rows or another policy. */
static void message_send(struct dmarc_sender *s, const char *to)
{
    char key[sizeof s->report.id + DMARC_ADDRESS_MAX + 16];
    snprintf(key, sizeof key, "dmarc %s %s", s->report.id, to);
    struct body_hash fingerprint = body_hash_of(slice_str(key));
    dmarc_aggregate_mail(&s->report, to, buf_slice(&s->attachment), &s->day.letter.text);
    report_day_letter_send(&s->day, s->report.id, &fingerprint, message_queued);
}

static void message_next(struct dmarc_sender *s)
{
    while (s->at < s->verified.n) {
        const struct dmarc_destination *to = &s->verified.list[s->at++];
        if (buf_len(&s->attachment) > to->size_max) {
            unsent_log(s, to->address, "the report exceeds the size limit in rua");
        } else if (!report_day_letter_begin(&s->day, to->address)) {
            unsent_log(s, to->address, "the local address does not accept mail");
        } else {
            message_send(s, to->address);
            return;
        }
    }
    report_day_mark_sent(&s->day);
}

static void attachment_build(struct compute_job *job)
{
    struct dmarc_sender *s = container_of(job, struct dmarc_sender, job);
    AUTO_BUF xml = {}, gzip = {};
    dmarc_aggregate_xml(&s->report, &xml);
    gzip_compress(buf_slice(&xml), &gzip);
    buf_clear(&s->attachment);
    report_base64_write(buf_slice(&gzip), &s->attachment);
}

static void attachment_built(struct task *t)
{
    struct dmarc_sender *s = container_of(t, struct dmarc_sender, job.task);
    ground_job_end(s->day.all->ground);
    s->at = 0;
    if (!report_day_given_up(&s->day))
        message_next(s);
}

static void report_build(struct dmarc_sender *s)
{
    struct ground *g = s->day.all->ground;
    if (s->verified.n == 0) {
        report_day_next(&s->day);
    } else if (!report_bounds_take_dmarc(&s->day.bounds, slice_str(s->day.domain))) {
        unsent_log(s, s->verified.list[0].address, "too many reports about names under one registered domain");
        report_day_next(&s->day);
    } else {
        s->job = (struct compute_job){.task.run = attachment_built, .home = ground_home(g), .work = attachment_build};
        ground_job_begin(g);
        compute_submit(g->services->compute, &s->job);
    }
}

/* ---- DNS ---- */

typedef void dns_handler(struct dns_lookup *l, const struct dns_answer *a);

static void query(struct dmarc_sender *s, const char *name, dns_handler *done)
{
    s->lookup.done = done;
    dns_ask(s->day.all->deliveries->dns, DNS_TXT, name, &s->lookup);
}

/* NULL: the caller must not continue, because the day is given up or the domain is postponed. */
static struct dmarc_sender *query_end(struct dns_lookup *l, const struct dns_answer *a)
{
    struct dmarc_sender *s = container_of(l, struct dmarc_sender, lookup);
    if (report_day_given_up(&s->day))
        return NULL;
    if (a->result != DNS_TEMPORARY || !s->day.may_postpone)
        return s;
    log_event(LOG_INFO, "DMARC report postponed", LOG_S("domain", s->day.domain), LOG_S("why", a->why));
    s->day.postponed = true;
    report_day_next(&s->day);
    return NULL;
}

/* False: the walk is over. */
static bool walk_query(struct dmarc_sender *s, const struct dmarc_walk *w, dns_handler *done)
{
    char name[DMARC_NAME_MAX + 8];
    if (!dmarc_walk_name(w, name))
        return false;
    query(s, name, done);
    return true;
}

/* ---- destinations ---- */

static void destination_check(struct dmarc_sender *s);

static void destination_next(struct dmarc_sender *s)
{
    s->at++;
    destination_check(s);
}

static void authorization_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct dmarc_sender *s = query_end(l, a);
    if (!s)
        return;
    unsigned before = s->verified.n;
    dmarc_external_verify(&s->wanted.list[s->at], a->texts, a->result == DNS_FOUND ? a->n : 0, &s->verified);
    if (s->verified.n == before)
        unsent_log(s, s->wanted.list[s->at].address, "the external destination is not authorized in DNS");
    destination_next(s);
}

static void authorization_query(struct dmarc_sender *s)
{
    char name[DNS_NAME_MAX + DMARC_ADDRESS_MAX + 32];
    const struct dmarc_destination *to = &s->wanted.list[s->at];
    if (snprintf(name, sizeof name, "%s._report._dmarc.%s", s->day.domain, dmarc_destination_host(to)) <=
        DNS_QUERY_MAX) {
        query(s, name, authorization_got);
        return;
    }
    unsent_log(s, to->address, "the name of the authorization record is too long");
    destination_next(s);
}

static void host_walked(struct dns_lookup *l, const struct dns_answer *a)
{
    struct dmarc_sender *s = query_end(l, a);
    if (!s)
        return;
    walk_answer(&s->host_walk, a);
    if (walk_query(s, &s->host_walk, host_walked))
        return;
    if (s->host_walk.unknown || strcmp(dmarc_organisation(&s->host_walk), dmarc_organisation(&s->policy_walk)) != 0) {
        authorization_query(s);
        return;
    }
    dmarc_destinations_add(&s->verified, &s->wanted.list[s->at]);
    destination_next(s);
}

static void destination_check(struct dmarc_sender *s)
{
    if (s->at == s->wanted.n) {
        report_build(s);
        return;
    }
    struct slice host = slice_str(dmarc_destination_host(&s->wanted.list[s->at]));
    dmarc_walk_begin(&s->host_walk, host);
    if (slice_eq(host, slice_str(s->day.domain))) {
        dmarc_destinations_add(&s->verified, &s->wanted.list[s->at]);
        destination_next(s);
    } else if (!dmarc_is_below(host, slice_str(dmarc_organisation(&s->policy_walk))) ||
               !walk_query(s, &s->host_walk, host_walked)) {
        authorization_query(s);
    }
}

/* ---- the policy ---- */

static void policy_read(struct dmarc_sender *s, const struct dns_answer *a)
{
    const char *text = a->texts;
    for (unsigned i = 0; i < a->n && !dmarc_record_read(slice_str(text), &s->report.policy); i++)
        text += strlen(text) + 1;
    dmarc_rua_read(slice_str(text), &s->wanted);
}

static void policy_walked(struct dns_lookup *l, const struct dns_answer *a)
{
    struct dmarc_sender *s = query_end(l, a);
    if (!s)
        return;
    bool first = s->policy_walk.at == 0;
    walk_answer(&s->policy_walk, a);
    if (first && s->policy_walk.found_n)
        policy_read(s, a);
    if (s->wanted.n == 0)
        unsent_log(s, "", a->result == DNS_TEMPORARY ? "DNS lookup failed" : "the domain has no usable rua address");
    if (s->wanted.n == 0 || !walk_query(s, &s->policy_walk, policy_walked))
        destination_check(s);
}

static void domain_send(struct report_day *day)
{
    struct dmarc_sender *s = container_of(day, struct dmarc_sender, day);
    char name[DNS_NAME_MAX + 8];
    s->report = (struct dmarc_aggregate){.domain = day->domain,
                                         .submitter = day->submitter,
                                         .day_ms = day->day * REPORTS_DAY_MS,
                                         .row = day->row,
                                         .n = day->row_n};
    dmarc_aggregate_identify(&s->report, day->cluster);
    s->wanted.n = s->verified.n = s->at = 0;
    dmarc_walk_begin(&s->policy_walk, slice_str(day->domain));
    snprintf(name, sizeof name, "_dmarc.%s", day->domain);
    query(s, name, policy_walked);
}

/* ---- struct report_kind ---- */

static struct report_day *sender_new(void)
{
    struct dmarc_sender *s = mem_zalloc(sizeof *s);
    return &s->day;
}

static void sender_free(struct report_day *day)
{
    struct dmarc_sender *s = container_of(day, struct dmarc_sender, day);
    dns_cancel(&s->lookup);
    buf_close(&s->attachment);
    mem_free(s);
}

static bool rows_take(struct reports *r, size_t most, struct buf *rows)
{
    struct checks *checks = r->ground->services->checks;
    if (!checks)
        return false;
    uint64_t dropped = dmarc_tally_dropped(checks_dmarc_tally(checks));
    if (dropped)
        log_event(LOG_WARN, "DMARC reports omit messages: too many different results", LOG_U("messages", dropped));
    return dmarc_tally_take(checks_dmarc_tally(checks), most, rows);
}

static bool is_filling(const struct reports *r)
{
    struct checks *checks = r->ground->services->checks;
    return checks && dmarc_tally_is_filling(checks_dmarc_tally(checks));
}

static void overflow_log(const struct reports *r)
{
    log_event(LOG_WARN, "DMARC reports omit messages: the daily limit is reached", LOG_U("bytes", r->octets));
}

static bool is_enabled(const struct report_day *day)
{
    if (!checks_dmarc_reports_enabled(day->all->ground->services))
        return false;
    if (!day->submitter[0])
        log_event(
            LOG_WARN, "DMARC reports discarded: no domain has DKIM keys", LOG_I("day", day->day),
            LOG_S("hint", "run mailctl domain sign for the domain of the host name or of the setting postmaster"));
    return day->submitter[0] != 0;
}

static void sent_log(const struct report_day *day)
{
    log_event(LOG_INFO, "DMARC reports sent", LOG_I("day", day->day), LOG_U("reports", day->sent));
}

const struct report_kind report_kind_dmarc = {.name = "dmarc-report",
                                              .day_bytes_max = (size_t)16 << 20,
                                              .closes_days = true,
                                              .rows_take = rows_take,
                                              .is_filling = is_filling,
                                              .overflow_log = overflow_log,
                                              .sender_new = sender_new,
                                              .sender_free = sender_free,
                                              .is_enabled = is_enabled,
                                              .domain_send = domain_send,
                                              .sent_log = sent_log};
