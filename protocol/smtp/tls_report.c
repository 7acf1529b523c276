#include "protocol/smtp/tls_report.h"

#include "base/base64.h"
#include "base/hash.h"
#include "base/percent.h"
#include "base/split.h"
#include "base/utc.h"
#include "protocol/smtp/sts.h"
#include "protocol/smtp/trace.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

enum { DETAILS_MAX = 50, DAY_S = 24 * 3600, LINE_BYTES = 57 /* 76 in base64 */ };

/* ---- who wants them ---- */

static struct slice until(struct slice *rest, uint8_t end)
{
    return slice_trim(split_next(rest, end));
}

unsigned tls_report_uris(const char *texts, unsigned n, struct slice uris_r[TLS_REPORT_URIS_MAX])
{
    unsigned found = 0;
    for (struct slice rua = sts_record_field(texts, n, "v=TLSRPTv1", "rua"); rua.n && found < TLS_REPORT_URIS_MAX;) {
        uris_r[found] = until(&rua, ',');
        found += uris_r[found].n > 0;
    }
    return found;
}

bool tls_report_mailbox(struct slice uri, struct buf *out)
{
    size_t before = buf_len(out);
    if (!slice_iskip(&uri, "mailto:"))
        return false;
    bool good = percent_decode_append(split_next(&uri, '?'), out);
    struct slice address = slice_from(buf_slice(out), before);
    size_t at = slice_find(address, '@');
    if (good && slice_is_visible(address, ",<>\"\\()") && slice_count(address, '@') == 1 && at > 0 &&
        at + 1 < address.n && address.n <= 254)
        return true;
    buf_truncate(out, before);
    return false;
}

/* ---- what it says ---- */

enum column { DOMAIN, KIND, POLICY, FAILURE, HOST, ADDRESS, WHY, COLUMNS };

static void columns_read(struct slice text, struct slice column_r[COLUMNS])
{
    for (unsigned i = 0; i < COLUMNS; i++)
        column_r[i] = split_next(&text, '\t');
}

static json_t *text_json(struct slice s)
{
    return json_stringn_nocheck(s.n ? (const char *)s.p : "", s.n);
}

/* Its lines, and those of them that name mail hosts. */
static json_t *policy_json(const struct slice column[COLUMNS])
{
    json_t *lines = json_array(), *hosts = json_array();
    for (struct slice left = column[POLICY]; left.n;) {
        struct slice line = until(&left, '|');
        if (line.n == 0)
            continue;
        json_array_append_new(lines, text_json(line));
        if (slice_istarts(line, SLICE_LITERAL("mx:")))
            json_array_append_new(hosts, text_json(slice_trim(slice_from(line, 3))));
    }
    json_t *policy = json_pack("{s:o, s:o, s:o}", "policy-type", text_json(column[KIND]), "policy-string", lines,
                               "policy-domain", text_json(column[DOMAIN]));
    if (json_array_size(hosts))
        json_object_set(policy, "mx-host", hosts);
    json_decref(hosts);
    return policy;
}

static json_t *failure_json(const struct slice column[COLUMNS], uint64_t sessions)
{
    static const char *const names[] = {[FAILURE] = "result-type",
                                        [HOST] = "receiving-mx-hostname",
                                        [ADDRESS] = "receiving-ip",
                                        [WHY] = "failure-reason-code"};
    json_t *one = json_object();
    for (unsigned i = FAILURE; i <= WHY; i++)
        if (column[i].n)
            json_object_set_new(one, names[i], text_json(column[i]));
    json_object_set_new(one, "failed-session-count", json_integer((json_int_t)sessions));
    return one;
}

static bool same_policy(const struct slice a[COLUMNS], const struct slice b[COLUMNS])
{
    return slice_eq(a[KIND], b[KIND]) && slice_eq(a[POLICY], b[POLICY]);
}

/* Of the rows from `at` on that are about one policy, to which it moves at. */
static json_t *policy_report(const struct tls_report *r, size_t *at, size_t *details)
{
    struct slice first[COLUMNS], column[COLUMNS];
    uint64_t well = 0, failed = 0;
    json_auto_t *failures = json_array();
    columns_read(r->row[*at].text, first);
    for (; *at < r->n; ++*at) {
        const struct tls_row *row = &r->row[*at];
        columns_read(row->text, column);
        if (!same_policy(first, column))
            break;
        well += column[FAILURE].n ? 0 : row->sessions;
        failed += column[FAILURE].n ? row->sessions : 0;
        if (column[FAILURE].n && ++*details <= DETAILS_MAX)
            json_array_append_new(failures, failure_json(column, row->sessions));
    }
    json_t *all =
        json_pack("{s:o, s:{s:I, s:I}}", "policy", policy_json(first), "summary", "total-successful-session-count",
                  (json_int_t)well, "total-failure-session-count", (json_int_t)failed);
    if (json_array_size(failures))
        json_object_set(all, "failure-details", failures);
    return all;
}

void tls_report_identify(struct tls_report *r)
{
    uint64_t sum = (uint64_t)r->day_ms;
    for (size_t i = 0; i < r->n; i++)
        sum = sum * 31 + checksum64(r->row[i].text) + r->row[i].sessions;
    snprintf(r->id, sizeof r->id, "%lld-%016llx", (long long)(r->day_ms / 1000), (unsigned long long)sum);
}

void tls_report_json(const struct tls_report *r, struct buf *out)
{
    char begin[UTC_TEXT_SIZE], end[UTC_TEXT_SIZE], contact[300];
    size_t details = 0;
    json_t *policies = json_array();
    for (size_t at = 0; at < r->n;)
        json_array_append_new(policies, policy_report(r, &at, &details));
    utc_text(r->day_ms, UTC_RFC3339, begin);
    utc_text(r->day_ms + (DAY_S - 1) * INT64_C(1000), UTC_RFC3339, end);
    snprintf(contact, sizeof contact, "postmaster@%s", r->submitter);
    json_auto_t *all = json_pack("{s:s, s:{s:s, s:s}, s:s, s:s, s:o}", "organization-name", r->submitter, "date-range",
                                 "start-datetime", begin, "end-datetime", end, "contact-info", contact, "report-id",
                                 r->id, "policies", policies);
    char *text = all ? json_dumps(all, JSON_COMPACT) : NULL;
    buf_append_str(out, text ? text : "{}");
    free(text);
}

/* ---- its message ---- */

void report_base64_write(struct slice in, struct buf *out)
{
    for (; in.n; in = slice_from(in, LINE_BYTES)) {
        base64_encode(slice_first(in, LINE_BYTES), out);
        buf_append_str(out, "\r\n");
    }
}

void tls_report_mail(const struct tls_report *r, const char *to, struct slice gzip, struct buf *out)
{
    long long begin = r->day_ms / 1000;
    int n = (int)r->domain.n;
    const char *domain = (const char *)r->domain.p;
    smtp_date_field_write(r->day_ms + (int64_t)DAY_S * 1000, out); /* whichever node writes it: the same octets */
    buf_printf(out, "From: <postmaster@%s>\r\nTo: <%s>\r\n", r->submitter, to);
    buf_printf(out, "Subject: Report Domain: %.*s\r\n Submitter: %s\r\n Report-ID: <%s@%s>\r\n", n, domain,
               r->submitter, r->id, r->submitter);
    buf_printf(out, "Message-ID: <%s.%016llx@%s>\r\n", r->id, (unsigned long long)checksum64(slice_str(to)),
               r->submitter);
    buf_printf(out, "TLS-Report-Domain: %.*s\r\nTLS-Report-Submitter: %s\r\n", n, domain, r->submitter);
    buf_append_str(out, "TLS-Required: No\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n");
    buf_printf(out, "Content-Type: multipart/report; report-type=\"tlsrpt\";\r\n\tboundary=\"=_%s\"\r\n\r\n", r->id);
    buf_printf(out,
               "--=_%s\r\nContent-Type: text/plain; charset=us-ascii\r\n\r\n"
               "This is an aggregate TLS report from %s for the MX hosts of\r\n%.*s (RFC 8460).\r\n\r\n",
               r->id, r->submitter, n, domain);
    buf_printf(out, "--=_%s\r\nContent-Type: application/tlsrpt+gzip\r\nContent-Transfer-Encoding: base64\r\n", r->id);
    buf_printf(out, "Content-Disposition: attachment;\r\n\tfilename=\"%s!%.*s!%lld!%lld.json.gz\"\r\n\r\n",
               r->submitter, n, domain, begin, begin + DAY_S - 1);
    report_base64_write(gzip, out);
    buf_printf(out, "\r\n--=_%s--\r\n", r->id);
}
