/* Sends a domain's TLS report (RFC 8460), by mail or over HTTPS. The queue's thread. */
#include "node/transport/outbound/queue/report_day.h"

#include "base/log.h"
#include "base/url.h"
#include "node/transport/outbound/queue/deliver/web.h"
#include "node/core/runtime/gzip.h"

#include <stdio.h>

enum {
    ANSWER_MAX = 64 * 1024, /* octets; nobody reads them */
    POST_MS = 5000,
    UNPOSTED_MAX =
        100, /* web servers that take nothing: no more are tried that day, as others wait for their reports */
};

struct tls_sender {
    struct report_day day;
    struct tls_report report; /* of the present domain */
    struct dns_lookup lookup;
    struct buf boxes; /* addresses and URIs of who wants it, a NUL after each */
    size_t box;       /* in boxes */
    struct url place;
    struct web web;
    struct buf packed; /* on its way there */
    unsigned unposted;
};

static void box_next(struct tls_sender *d);

static void delivered(struct queue_command *c, int status, const Merlion__Result *r)
{
    struct tls_sender *d = container_of(c, struct tls_sender, day.command);
    if (status)
        log_event(LOG_WARN, "a report about TLS is not sent", LOG_B("domain", d->report.domain), LOG_E("code", status),
                  LOG_S("why", r && r->text ? r->text : ""));
    d->day.status = r ? d->day.status : status;
    d->day.sent += status == 0;
    if (!report_day_given_up(&d->day))
        box_next(d);
}

static void report_pack(const struct tls_sender *d, struct buf *gzip)
{
    AUTO_BUF json = {};
    tls_report_json(&d->report, &json);
    gzip_compress(buf_slice(&json), gzip);
}

/* The same message, whichever leader writes it, and so the same fingerprint. */
static void box_deliver(struct tls_sender *d, const char *to)
{
    AUTO_BUF gzip = {};
    if (!report_bounds_take(&d->day.bounds, d->report.domain, slice_str(to)) || !report_day_letter_begin(&d->day, to)) {
        box_next(d);
        return;
    }
    report_pack(d, &gzip);
    tls_report_mail(&d->report, to, buf_slice(&gzip), &d->day.letter.text);
    report_day_letter_send(&d->day, d->report.id, NULL, delivered);
}

/* ---- the same over HTTPS (RFC 8460 5.4) ---- */

static const char *answered(struct web *, const struct fetch_response *a)
{
    return a->status >= 200 && a->status < 300 ? NULL : "the web server rejected the report";
}

static void posted(struct web *w, const char *why)
{
    struct tls_sender *d = container_of(w, struct tls_sender, web);
    if (why)
        log_event(LOG_WARN, "a report about TLS is not sent", LOG_B("domain", d->report.domain),
                  LOG_S("host", d->place.host), LOG_S("why", why));
    d->day.sent += !why;
    d->unposted += why != NULL;
    if (!report_day_given_up(&d->day))
        box_next(d);
}

static void post(struct tls_sender *d, const char *url)
{
    struct deliveries *all = d->day.all->deliveries;
    buf_clear(&d->packed);
    report_pack(d, &d->packed);
    d->web = (struct web){.host = d->place.host,
                          .url = url,
                          .fetch = {.post = buf_slice(&d->packed),
                                    .type = "application/tlsrpt+gzip",
                                    .ms = POST_MS,
                                    .body_max = ANSWER_MAX,
                                    .any_status = true},
                          .got = answered,
                          .done = posted};
    web_ask(&d->web, d->day.all->ground, all->dns, all->policies.http, all->policies.tls);
}

static void box_next(struct tls_sender *d)
{
    struct slice left = slice_from(buf_slice(&d->boxes), d->box);
    if (left.n == 0) {
        report_day_next(&d->day);
        return;
    }
    const char *box = (const char *)left.p;
    d->box += strlen(box) + 1;
    if (url_parse(slice_str(box), &d->place, NULL))
        box_deliver(d, box);
    else if (d->unposted < UNPOSTED_MAX &&
             report_bounds_take(&d->day.bounds, d->report.domain, slice_str(d->place.host)))
        post(d, box);
    else
        box_next(d);
}

static bool web_take(struct slice uri, struct buf *out)
{
    struct url place;
    bool good = !url_parse(uri, &place, NULL) && place.is_https;
    if (good)
        buf_append_slice(out, uri);
    return good;
}

static void record_got(struct dns_lookup *l, const struct dns_answer *a)
{
    struct tls_sender *d = container_of(l, struct tls_sender, lookup);
    struct slice uris[TLS_REPORT_URIS_MAX];
    unsigned n = a->result == DNS_FOUND ? tls_report_uris(a->texts, a->n, uris) : 0;
    buf_clear(&d->boxes);
    d->box = 0;
    for (unsigned i = 0; i < n; i++)
        if (tls_report_mailbox(uris[i], &d->boxes) || web_take(uris[i], &d->boxes))
            buf_append_byte(&d->boxes, 0);
    if (!report_day_given_up(&d->day))
        box_next(d);
}

static void domain_send(struct report_day *day)
{
    struct tls_sender *d = container_of(day, struct tls_sender, day);
    char name[DNS_NAME_MAX + 16];
    d->report = (struct tls_report){.domain = slice_str(day->domain),
                                    .submitter = day->submitter,
                                    .day_ms = day->day * REPORTS_DAY_MS,
                                    .row = day->row,
                                    .n = day->row_n};
    tls_report_identify(&d->report);
    snprintf(name, sizeof name, "_smtp._tls.%s", day->domain);
    d->lookup.done = record_got;
    dns_ask(day->all->deliveries->dns, DNS_TXT, name, &d->lookup);
}

static struct report_day *sender_new(void)
{
    struct tls_sender *d = mem_zalloc(sizeof *d);
    return &d->day;
}

static void sender_free(struct report_day *day)
{
    struct tls_sender *d = container_of(day, struct tls_sender, day);
    dns_cancel(&d->lookup);
    web_cancel(&d->web);
    buf_close(&d->packed);
    buf_close(&d->boxes);
    mem_free(d);
}

static bool rows_take(struct reports *r, size_t most, struct buf *rows)
{
    return tally_take(&r->deliveries->tally, most, r->ground->draining, rows);
}

static bool is_filling(const struct reports *r)
{
    return r->deliveries->tally.octets > TALLY_OCTETS_MAX / 2;
}

static bool is_enabled(const struct report_day *day)
{
    return day->submitter[0] && day->all->ground->plan.settings.reports;
}

static void overflow_log(const struct reports *r)
{
    log_event(LOG_WARN, "reports about TLS lack something: there is too much for a day", LOG_U("octets", r->octets));
}

static void sent_log(const struct report_day *day)
{
    log_event(LOG_INFO, "reports about TLS are sent", LOG_I("day", day->day), LOG_U("reports", day->sent));
}

const struct report_kind report_kind_tls = {.name = "tls-report",
                                            .day_bytes_max = (size_t)8 << 20,
                                            .rows_take = rows_take,
                                            .is_filling = is_filling,
                                            .overflow_log = overflow_log,
                                            .sender_new = sender_new,
                                            .sender_free = sender_free,
                                            .is_enabled = is_enabled,
                                            .domain_send = domain_send,
                                            .sent_log = sent_log};
