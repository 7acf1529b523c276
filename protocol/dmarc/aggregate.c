/* The rows, the XML and the message of an aggregate report (RFC 9990). */
#include "protocol/dmarc/aggregate.h"

#include "base/hash.h"
#include "base/split.h"
#include "protocol/smtp/trace.h"

#include <ctype.h>
#include <stdio.h>

enum { DAY_S = 24 * 3600, SELECTOR_MAX = 63 };

/* ---- rows ---- */

/* The result has no separator of a row, and needs no escaping in XML. */
static void name_write(struct slice name, size_t max, struct buf *out)
{
    for (size_t i = 0; i < name.n && i < max; i++) {
        uint8_t c = name.p[i];
        bool plain = (c < 0x80 && isalnum(c)) || c == '-' || c == '.' || c == '_' || c == ':';
        buf_append_byte(out, plain ? (uint8_t)tolower(c) : '?');
    }
}

void dmarc_row_write(const struct dmarc_evaluation *e, struct buf *out)
{
    const char *const names[] = {e->policy_domain, e->source, e->header_from, e->envelope_from};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        name_write(slice_str(names[i]), DMARC_NAME_MAX, out);
        buf_append_byte(out, '\t');
    }
    buf_printf(out, "%s,%s,%s,%s\t", e->disposition, e->dkim_aligned ? "pass" : "fail",
               e->spf_aligned ? "pass" : "fail", e->reason ? e->reason : "");
    for (unsigned i = 0; i < e->dkim_n; i++) {
        name_write(e->dkim[i].domain, DMARC_NAME_MAX, out);
        buf_append_byte(out, ',');
        name_write(e->dkim[i].selector, SELECTOR_MAX, out);
        buf_printf(out, ",%s,", e->dkim[i].result);
    }
    buf_append_byte(out, '\t');
    name_write(slice_str(e->spf_domain), DMARC_NAME_MAX, out);
    buf_printf(out, ",%s", e->spf_result);
}

/* ---- XML ---- */

static void element_write(const char *name, struct slice text, struct buf *out)
{
    buf_printf(out, "<%s>", name);
    name_write(text, DMARC_NAME_MAX, out);
    buf_printf(out, "</%s>", name);
}

static void evaluated_write(struct slice evaluated, struct buf *out)
{
    buf_append_str(out, "\n      <policy_evaluated>");
    element_write("disposition", split_next(&evaluated, ','), out);
    element_write("dkim", split_next(&evaluated, ','), out);
    element_write("spf", split_next(&evaluated, ','), out);
    if (slice_eq(evaluated, SLICE_LITERAL("sampled_out"))) { /* RFC 9990's schema lacks this type of RFC 7489 */
        buf_append_str(out, "<reason><type>other</type><comment>sampled_out</comment></reason>");
    } else if (evaluated.n) {
        buf_append_str(out, "<reason>");
        element_write("type", evaluated, out);
        buf_append_str(out, "</reason>");
    }
    buf_append_str(out, "</policy_evaluated>\n");
}

static void auth_results_write(struct slice dkim, struct slice spf, struct buf *out)
{
    buf_append_str(out, "    <auth_results>\n");
    while (dkim.n) {
        buf_append_str(out, "      <dkim>");
        element_write("domain", split_next(&dkim, ','), out);
        element_write("selector", split_next(&dkim, ','), out);
        element_write("result", split_next(&dkim, ','), out);
        buf_append_str(out, "</dkim>\n");
    }
    buf_append_str(out, "      <spf>");
    element_write("domain", split_next(&spf, ','), out);
    buf_append_str(out, "<scope>mfrom</scope>");
    element_write("result", spf, out);
    buf_append_str(out, "</spf>\n    </auth_results>\n");
}

static void record_write(const struct tls_row *row, struct buf *out)
{
    enum { DOMAIN, SOURCE, HEADER_FROM, ENVELOPE_FROM, EVALUATED, DKIM, SPF, COLUMNS };
    struct slice column[COLUMNS], rest = row->text;
    for (unsigned i = 0; i < COLUMNS; i++)
        column[i] = split_next(&rest, '\t');
    buf_append_str(out, "  <record>\n    <row>\n      ");
    element_write("source_ip", column[SOURCE], out);
    buf_printf(out, "<count>%llu</count>", (unsigned long long)row->sessions);
    evaluated_write(column[EVALUATED], out);
    buf_append_str(out, "    </row>\n    <identifiers>");
    element_write("envelope_from", column[ENVELOPE_FROM], out);
    element_write("header_from", column[HEADER_FROM], out);
    buf_append_str(out, "</identifiers>\n");
    auth_results_write(column[DKIM], column[SPF], out);
    buf_append_str(out, "  </record>\n");
}

static void metadata_write(const struct dmarc_aggregate *a, size_t omitted, struct buf *out)
{
    long long begin = a->day_ms / 1000;
    buf_append_str(out, "  <report_metadata>\n    ");
    element_write("org_name", slice_str(a->submitter), out);
    buf_append_str(out, "\n    <email>postmaster@");
    name_write(slice_str(a->submitter), DMARC_NAME_MAX, out);
    buf_printf(out, "</email>\n    <report_id>%s</report_id>\n", a->id);
    buf_printf(out, "    <date_range><begin>%lld</begin><end>%lld</end></date_range>\n", begin, begin + DAY_S - 1);
    if (omitted)
        buf_printf(out, "    <error>The report is too large: %zu records are omitted</error>\n", omitted);
    buf_append_str(out, "    <generator>Merlion</generator>\n  </report_metadata>\n");
}

static void policy_write(const struct dmarc_aggregate *a, struct buf *out)
{
    const struct dmarc_record *p = &a->policy;
    buf_append_str(out, "  <policy_published>\n    ");
    element_write("domain", slice_str(a->domain), out);
    buf_printf(out, "\n    <adkim>%c</adkim><aspf>%c</aspf><p>%s</p><sp>%s</sp><np>%s</np><testing>%c</testing>\n",
               p->dkim_strict ? 's' : 'r', p->spf_strict ? 's' : 'r', dmarc_wish_names[p->domain],
               dmarc_wish_names[p->below], dmarc_wish_names[p->missing], p->testing ? 'y' : 'n');
    buf_append_str(out, "    <discovery_method>treewalk</discovery_method>\n  </policy_published>\n");
}

void dmarc_aggregate_xml(const struct dmarc_aggregate *a, struct buf *out)
{
    size_t n = 0;
    for (size_t bytes = 0; n < a->n && bytes < DMARC_REPORT_ROWS_BYTES_MAX; n++)
        bytes += a->row[n].text.n;
    buf_append_str(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
                        "<feedback xmlns=\"urn:ietf:params:xml:ns:dmarc-2.0\">\n  <version>1.0</version>\n");
    metadata_write(a, a->n - n, out);
    policy_write(a, out);
    for (size_t i = 0; i < n; i++)
        record_write(&a->row[i], out);
    buf_append_str(out, "</feedback>\n");
}

/* ---- the message ---- */

void dmarc_aggregate_identify(struct dmarc_aggregate *a, uint64_t cluster)
{
    char key[DMARC_NAME_MAX + 24], hex[17];
    snprintf(key, sizeof key, "%llx %s", (unsigned long long)cluster, a->domain);
    struct body_hash hash = body_hash_of(slice_str(key));
    hex_encode(slice_make(hash.b, sizeof hex / 2), hex);
    snprintf(a->id, sizeof a->id, "%lld-%s", (long long)(a->day_ms / 1000), hex);
}

void dmarc_aggregate_mail(const struct dmarc_aggregate *a, const char *to, struct slice attachment, struct buf *out)
{
    long long begin = a->day_ms / 1000;
    smtp_date_field_write(a->day_ms + (int64_t)DAY_S * 1000, out);
    buf_printf(out, "From: <postmaster@%s>\r\nTo: <%s>\r\n", a->submitter, to);
    buf_printf(out, "Subject: Report Domain: %s\r\n Submitter: %s\r\n Report-ID: <%s>\r\n", a->domain, a->submitter,
               a->id);
    buf_printf(out, "Message-ID: <%s.%016llx@%s>\r\n", a->id, (unsigned long long)checksum64(slice_str(to)),
               a->submitter);
    buf_append_str(out, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n");
    buf_printf(out, "Content-Type: multipart/mixed; boundary=\"=_%s\"\r\n\r\n", a->id);
    buf_printf(out,
               "--=_%s\r\nContent-Type: text/plain; charset=us-ascii\r\n\r\n"
               "This is a DMARC aggregate report from %s for\r\n%s (RFC 9990).\r\n\r\n",
               a->id, a->submitter, a->domain);
    buf_printf(out, "--=_%s\r\nContent-Type: application/gzip\r\nContent-Transfer-Encoding: base64\r\n", a->id);
    buf_printf(out, "Content-Disposition: attachment;\r\n\tfilename=\"%s!%s!%lld!%lld.xml.gz\"\r\n\r\n", a->submitter,
               a->domain, begin, begin + DAY_S - 1);
    buf_append_slice(out, attachment);
    buf_printf(out, "\r\n--=_%s--\r\n", a->id);
}
