/* Summarizes the DMARC and TLS reports that a domain has received. The scan runs in steps on the low-priority pool; between
 * them the main loop checks that the client is still there, and fetches bodies that this node lacks. */
#include "node/admin/domains/reports.h"

#include "base/clock.h"
#include "base/json.h"
#include "node/identity/access/access.h"
#include "node/admin/common/moment.h"
#include "node/admin/steps.h"
#include "node/identity/directory/directory.h"
#include "node/transport/domain/report_scan.h"
#include "node/core/runtime/body_source.h"
#include "protocol/admin/result.h"
#include "store/domain_place.h"

#include <stdio.h>

enum {
    DAYS_DEFAULT = 30,
    LIMIT_DEFAULT = 20,
    STEP_MS = 10,
    PROGRESS_MS = 1000,
    FETCH_MS = 5000,
    SCAN_MINUTES_MAX = 5,
    TOTALS_MS = 5000,
};

struct reports_call {
    struct admin_call *call;
    struct compute_job job;
    struct body_get fetch;
    struct report_scan scan;
    char domain[ADMIN_ADDRESS_MAX], address[ADMIN_ADDRESS_MAX + 16];
    int state;           /* of the last step */
    int64_t deadline_ms; /* steady */
    json_t *result;
    struct report_dmarc_totals totals;
};

/* ---- the result: the pool ---- */

static void setup_explain(const struct reports_call *r, json_t *notes)
{
    json_array_append_new(
        notes, json_sprintf("No reports about %s for this period are in the mail of %s.", r->domain, r->address));
    json_array_append_new(notes, json_string("Other servers send them daily if the domain publishes these records:"));
    json_array_append_new(
        notes, json_sprintf("  _dmarc.%s. IN TXT \"v=DMARC1; p=none; rua=mailto:%s\"", r->domain, r->address));
    json_array_append_new(notes,
                          json_sprintf("  _smtp._tls.%s. IN TXT \"v=TLSRPTv1; rua=mailto:%s\"", r->domain, r->address));
    json_array_append_new(notes, json_string("If a DMARC record exists, keep its policy and add only the rua tag. If "
                                             "rua names another address here, pass it with --address."));
}

static json_t *notes_of(const struct reports_call *r, const json_t *result)
{
    json_t *notes = json_array();
    const json_t *totals = json_object_get(result, "totals");
    if (r->state == REPORT_SCAN_DONE && json_get_int(totals, "reporters") + json_get_int(totals, "unreadable") == 0)
        setup_explain(r, notes);
    if (json_get_int(result, "unauthenticated") && !r->scan.query.unauthenticated)
        json_array_append_new(notes, json_string("Unauthenticated reports may be forged, so they are only listed by "
                                                 "reporter. To count them, add --unauthenticated."));
    return notes;
}

static void result_build(struct reports_call *r)
{
    const struct report_query *q = &r->scan.query;
    if (r->state == REPORT_SCAN_DONE)
        r->totals = report_summary_dmarc(r->scan.summary);
    json_auto_t *summary = report_summary_json(r->scan.summary);
    report_summary_free(&r->scan.summary);
    r->result = json_pack("{s:o, s:o, s:I, s:o, s:b, s:o}", "domain", admin_text(slice_str(r->domain)), "address",
                          admin_text(slice_str(r->address)), "since_ms", (json_int_t)q->since_ms, "until_ms",
                          q->until_ms == INT64_MAX ? json_null() : json_integer(q->until_ms), "complete",
                          r->state == REPORT_SCAN_DONE, "notes", notes_of(r, summary));
    json_object_update(r->result, summary);
    if (r->state != REPORT_SCAN_DONE)
        admin_incomplete(r->result, json_sprintf("The scan stopped at its limit of %d reports or %d minutes. Choose a "
                                                 "shorter period with --since.",
                                                 REPORT_SUMMARY_REPORTS_MAX, SCAN_MINUTES_MAX));
}

static void step_run(struct compute_job *job)
{
    struct reports_call *r = container_of(job, struct reports_call, job);
    int64_t end_ms = clock_steady_ms() + STEP_MS;
    do
        r->state = report_scan_step(&r->scan);
    while (r->state == REPORT_SCAN_MORE && clock_steady_ms() < end_ms);
    bool at_limit = end_ms > r->deadline_ms || report_summary_is_full(r->scan.summary);
    if (r->state == REPORT_SCAN_DONE || (r->state >= 0 && at_limit))
        result_build(r);
}

/* ---- between steps: the main loop ---- */

static bool is_still_wanted(const struct reports_call *r)
{
    return r->call->client && r->scan.services->behind && r->scan.services->replication;
}

static void body_fetched(struct task *t)
{
    admin_wake(container_of(t, struct reports_call, fetch.task)->call);
}

/* False: the body is in the bucket, and cannot be read. */
static bool body_fetch(struct reports_call *r)
{
    r->fetch = (struct body_get){.task.run = body_fetched,
                                 .home = r->job.home,
                                 .hash = r->scan.missing,
                                 .deadline_ms = clock_steady_ms() + FETCH_MS};
    body_source_get(r->scan.services, &r->fetch, 0, REPORT_SCAN_MESSAGE_MAX);
    admin_wait(r->call);
    if (r->fetch.status == 0 && !r->fetch.part)
        r->scan.fetched = bytes_ref(r->fetch.body);
    bytes_unref(&r->fetch.body);
    return r->fetch.status == 0 || !is_still_wanted(r) || !body_is_cold(r->scan.services, &r->fetch.hash);
}

static void step_done(struct task *t)
{
    admin_wake(container_of(t, struct reports_call, job.task)->call);
}

/* 0: there is r->result, or an error in r->state. ERR_UNAVAILABLE: body_fetch has failed. */
static int scan_run(struct reports_call *r, int64_t limit_ms, bool shows_progress)
{
    int64_t progress_ms = clock_steady_ms() + PROGRESS_MS;
    r->scan.summary = report_summary_new(&r->scan.query);
    r->deadline_ms = clock_steady_ms() + limit_ms;
    r->job = (struct compute_job){.task.run = step_done, .home = &r->call->host->loop->queue, .work = step_run};
    while (is_still_wanted(r)) {
        compute_submit(r->scan.services->behind, &r->job);
        admin_wait(r->call);
        if (r->result || r->state < 0)
            return 0;
        if (shows_progress && clock_steady_ms() >= progress_ms) {
            progress_ms = clock_steady_ms() + PROGRESS_MS;
            admin_progress(r->call, json_pack("{s:s, s:I, s:I}", "what", "reading reports", "bodies",
                                              (json_int_t)r->scan.messages, "bytes", (json_int_t)r->scan.bytes));
        }
        if (r->state != REPORT_SCAN_MORE && is_still_wanted(r) && !body_fetch(r))
            return ERR_UNAVAILABLE;
    }
    return ERR_CANCELED;
}

/* ---- arguments. False: the call has failed ---- */

static bool query_read(struct reports_call *r)
{
    struct admin_call *c = r->call;
    struct report_query *q = &r->scan.query;
    const json_t *limit = json_object_get(c->request.args, "limit");
    const int64_t period_ms = (int64_t)DAYS_DEFAULT * 24 * 3600 * 1000;
    *q = (struct report_query){.domain = r->domain,
                               .since_ms = INT64_MIN,
                               .until_ms = INT64_MAX,
                               .unauthenticated = json_get_bool(c->request.args, "unauthenticated"),
                               .limit = limit ? (size_t)json_integer_value(limit) : LIMIT_DEFAULT};
    if (q->limit < 1 || q->limit > REPORT_SUMMARY_LIMIT_MAX)
        return admin_refuse(c, ERR_INVALID, NULL, "--limit must be between 1 and %d", REPORT_SUMMARY_LIMIT_MAX);
    if (!admin_times(c, &q->since_ms, &q->until_ms))
        return false;
    int64_t now_ms = replication_clock_ms(r->scan.services->replication);
    if (q->since_ms == INT64_MIN)
        q->since_ms = (q->until_ms < now_ms ? q->until_ms : now_ms) - period_ms;
    return true;
}

/* An alias or the postmaster may lead into another customer's domain. */
static void accounts_confine(struct report_scan *s, struct store_view *v, const struct principal *p)
{
    struct store_account account;
    unsigned kept = 0;
    for (size_t i = 0; i < s->account_n; i++)
        if (store_account_get(v, s->accounts[i], &account) == 0 && access_reaches(v, p, account.address))
            s->accounts[kept++] = s->accounts[i];
    s->account_n = kept;
}

/* False: the address has no mailbox here. The call goes on. */
static bool address_resolve(struct reports_call *r, struct store_view *v)
{
    struct report_scan *s = &r->scan;
    struct resolve_foreign *remote = mem_zalloc(sizeof *remote);
    enum resolve found =
        directory_resolve(v, slice_str(r->address), s->accounts, REPORT_SCAN_ACCOUNTS_MAX, &s->account_n, remote);
    mem_free(remote);
    if (found == RESOLVE_LOCAL)
        accounts_confine(s, v, &r->call->principal);
    if (found == RESOLVE_LOCAL && s->account_n > 0)
        return true;
    struct store_account account; /* a locked or full one gets no mail, but its reports can be read */
    if (store_account_find(v, slice_str(r->address), &account) == 0) {
        s->accounts[0] = account.id;
        s->account_n = 1;
        return true;
    }
    return false;
}

static bool accounts_resolve(struct reports_call *r, struct store_view *v)
{
    static const char hint[] =
        "reports are read from a local mailbox. Create one with mailctl user add or mailctl alias "
        "add, or name the rua address with --address";
    if (store_domain_place(v, slice_str(r->domain)) != DOMAIN_HERE)
        return admin_refuse(r->call, ERR_NOTFOUND, "see: mailctl domain list", "no such domain: %s", r->domain);
    if (address_resolve(r, v))
        return true;
    return admin_refuse(r->call, ERR_NOTFOUND, hint, "mail for %s is not delivered to a mailbox in this cluster",
                        r->address);
}

static bool accounts_find(struct reports_call *r)
{
    const char *address = admin_arg_string(&r->call->request, "address");
    if (address) {
        admin_lower(address, r->address);
    } else {
        snprintf(r->address, sizeof r->address, "postmaster@%s", r->domain);
    }
    struct store_view *v = admin_view(r->call);
    return v && accounts_resolve(r, v);
}

struct report_dmarc_totals admin_dmarc_totals_get(struct admin_call *c)
{
    struct reports_call r = {.call = c, .scan.services = c->host->services};
    admin_lower(admin_arg_string(&c->request, "name"), r.domain);
    snprintf(r.address, sizeof r.address, "postmaster@%s", r.domain);
    struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
    if (v && address_resolve(&r, v)) {
        int64_t since_ms = admin_now_ms(c) - (int64_t)DAYS_DEFAULT * 24 * 3600 * 1000;
        r.scan.query =
            (struct report_query){.domain = r.domain, .since_ms = since_ms, .until_ms = INT64_MAX, .limit = 1};
        (void)scan_run(&r, TOTALS_MS, false);
    }
    json_decref(r.result);
    report_scan_close(&r.scan);
    report_summary_free(&r.scan.summary);
    return r.totals;
}

ADMIN_COROUTINE(domain_reports)
{
    struct reports_call r = {.call = c, .scan.services = c->host->services};
    admin_lower(admin_arg_string(&c->request, "name"), r.domain);
    if (!query_read(&r) || !accounts_find(&r))
        return;
    int rc = scan_run(&r, (int64_t)SCAN_MINUTES_MAX * 60 * 1000, true);
    if (rc == ERR_CANCELED)
        admin_fail(c, rc, NULL, "canceled");
    else if (rc)
        admin_fail(c, rc, "see: mailctl storage status", "cannot read a report from the bucket");
    else if (r.result)
        admin_ok(c, r.result);
    else if (r.state == REPORT_SCAN_NO_PARSER)
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status",
                   "cannot read reports: the parser process is not available");
    else
        admin_fail(c, r.state, NULL, "cannot read the metadata store: %s", err_text(r.state));
    report_scan_close(&r.scan);
    report_summary_free(&r.scan.summary);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define DMARC_FIELDS \
    "messages:int, passed:int, failed:int, dkim_passed:int, spf_passed:int, delivered:int, quarantined:int, " \
    "rejected:int"

ADMIN_OPERATION(domain_reports, 300, domain_reports,
    .name = "domain reports",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_NONE,
    .summary = "Summarize the DMARC and TLS reports that a domain has received",
    .about = "Reads the DMARC aggregate reports and TLS reports in the mailboxes of the domain's postmaster, where the "
             "records of `mailctl domain dns` direct them. It shows how much mail in the domain's name passed or "
             "failed DMARC, by source address and by reporter, and which TLS failures other servers saw. The default "
             "period is 30 days. No message is changed.\n\n"
             "A report that arrived twice counts once. A report from an unauthenticated sender is listed, but not "
             "counted. Reports that cannot be read are listed with the reason.",
    .manual = "guide/dkim.md",
    .examples = "mailctl domain reports example.org\nmailctl domain reports example.org --since 7d --json\n"
                "mailctl domain reports example.org --address dmarc@example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             SINCE_UNTIL("reports about mail"),
             {"address", ADMIN_STRING, .idn = true, .help = "the local address that receives the reports (default: postmaster@NAME)"},
             {"unauthenticated", ADMIN_BOOL, .help = "also count reports whose sender passed neither DMARC nor DKIM"},
             {"limit", ADMIN_COUNT, .help = "rows of each table (default 20; at most 2000 sources, and 100 other rows)"}},
    .columns = {{"domain", "DOMAIN", ADMIN_TEXT},
                {"address", "REPORTS TO", ADMIN_TEXT},
                {"since_ms", "SINCE", ADMIN_TIME},
                {"duplicates", "DUPLICATES", ADMIN_NUMBER},
                {"unauthenticated", "UNAUTHENTICATED", ADMIN_NUMBER}},
    .destroys = NOTHING,
    .route = {"GET", "/domains/{name}/reports",
              "{domain, address, since_ms:int, until_ms:int|null, complete:bool, dmarc:{reports:int, " DMARC_FIELDS "}, "
              "tls:{reports:int, sessions:int, passed:int, failed:int}, duplicates:int, unauthenticated:int, "
              "sources:[{source, " DMARC_FIELDS "}], reporters:[{reporter, organization, type, authenticated:bool, reports:int, "
              "total:int, passed:int, failed:int}], tls_failures:[{type, host, sessions:int}], "
              "unreadable:[{received_ms:int, user, mailbox, uid:int, file, error}], totals:{sources:int, reporters:int, "
              "tls_failures:int, unreadable:int}}"},
    .access = {.roles = DOMAIN_ADMIN | AUDITOR, .flags = RULE_METADATA,
               ARGS(ARG("name", DOMAIN), ARG("address", MEMBER)), .free = "since until unauthenticated limit"})
