/* The results in words: for the reader's mail client (RFC 8601), and for the administrator whose mail is refused. */
#include "node/transport/inbound/checks/internal.h"

#include "protocol/mime/results.h"

#include <stdio.h>

const char *const dmarc_result_names[] = {[DMARC_NONE] = "none",
                                          [DMARC_PASS] = "pass",
                                          [DMARC_FAIL] = "fail",
                                          [DMARC_TEMPERROR] = "temperror",
                                          [DMARC_PERMERROR] = "permerror"};
enum { SIGNATURE_SHOWN = 8 /* octets of b=, which tell signatures apart (RFC 6008) */ };

/* The first octets of b=, as they stand there. */
static struct slice signature_begin(const struct dkim_signature *s)
{
    struct slice value = slice_first(slice_from(s->line, s->value_at), s->value_n);
    size_t n = 0;
    while (n < value.n && n < SIGNATURE_SHOWN && value.p[n] > ' ')
        n++;
    return slice_first(value, n);
}

static void spf_report(const struct run *r, struct buf *out)
{
    bool sender = r->check->sender[0] != 0;
    buf_printf(out, ";\r\n\tspf=%s", spf_result_names[r->spf_result]);
    results_property_write(sender ? "smtp.mailfrom" : "smtp.helo",
                           slice_str(sender ? r->check->sender : r->check->helo), out);
}

static void signature_report(const struct run *r, unsigned i, struct buf *out)
{
    const struct dkim_signature *s = &r->signatures[i];
    const struct signature *by = &r->signed_by[i];
    buf_printf(out, ";\r\n\tdkim=%s", dkim_result_names[by->result]);
    if (by->result != DKIM_PASS)
        buf_printf(out, " reason=\"%s\"", by->why);
    if (s->domain.n > 0)
        results_property_write("header.d", s->domain, out);
    if (s->selector.n > 0)
        results_property_write("header.s", s->selector, out);
    if (s->broken != DKIM_PASS)
        return;
    results_property_write("header.a", slice_str(s->kind == SIGN_RSA ? "rsa-sha256" : "ed25519-sha256"), out);
    results_property_write("header.b", signature_begin(s), out);
}

static void dmarc_report(const struct run *r, struct buf *out)
{
    buf_printf(out, ";\r\n\tdmarc=%s", dmarc_result_names[r->dmarc]);
    if (r->policy && !r->authors_unclear)
        buf_printf(out, " (p=%s)", dmarc_wish_names[r->policy->domain]);
    if (r->authors_unclear)
        buf_printf(out, " reason=\"From has multiple domains or cannot be parsed\"");
    else if (r->author[0])
        results_property_write("header.from", slice_str(r->author), out);
}

struct sender_verdict report_verdict(const struct run *r)
{
    struct sender_verdict v = {.result = r->dmarc == DMARC_FAIL ? VERDICT_FAIL : VERDICT_UNVERIFIED};
    if (r->dmarc == DMARC_PASS && !r->authors_unclear && !r->author_bare)
        v.result = VERDICT_PASS;
    for (unsigned i = 0; i < r->signature_n; i++)
        if (r->signed_by[i].result == DKIM_PASS)
            verdict_signer_add(&v, r->signatures[i].domain);
    return v;
}

void report_results(const struct run *r, struct buf *out)
{
    buf_printf(out, "Authentication-Results: %s", r->check->host);
    if (r->check->user)
        buf_append_str(out, ";\r\n\tauth=pass");
    spf_report(r, out);
    for (unsigned i = 0; i < r->signature_n; i++)
        signature_report(r, i, out);
    if (r->signature_n == 0)
        buf_append_str(out, ";\r\n\tdkim=none");
    dmarc_report(r, out);
    if (r->reverse) {
        buf_printf(out, ";\r\n\tiprev=%s", r->reverse);
        results_property_write("policy.iprev", slice_str(r->check->client), out);
    }
    for (unsigned i = 0; i < LISTS_MAX; i++)
        if (r->listings[i].listed) {
            buf_append_str(out, ";\r\n\tx-dnsbl=fail");
            results_property_write("dns.zone", r->listings[i].entry.name, out);
        }
    buf_append_str(out, "\r\n");
}

static unsigned dkim_best(const struct run *r)
{
    static const unsigned worth[] = {[DKIM_PASS] = 5,   [DKIM_TEMPERROR] = 4, [DKIM_FAIL] = 3,
                                     [DKIM_POLICY] = 2, [DKIM_PERMERROR] = 1, [DKIM_NEUTRAL] = 0};
    unsigned best = 0;
    for (unsigned i = 1; i < r->signature_n; i++)
        if (worth[r->signed_by[i].result] > worth[r->signed_by[best].result])
            best = i;
    return best;
}

const char *report_dkim(const struct run *r)
{
    return r->signature_n ? dkim_result_names[r->signed_by[dkim_best(r)].result] : "none";
}

void report_deferral(const struct run *r, char out[CHECK_TEXT_MAX])
{
    snprintf(out, CHECK_TEXT_MAX,
             "DMARC: the policy of %.80s rejects unauthenticated mail, and a temporary DNS error prevents "
             "authentication (SPF %s, DKIM %s): try again later",
             r->policy_of, spf_result_names[r->spf_result], report_dkim(r));
}

void report_refusal(const struct run *r, char out[CHECK_TEXT_MAX])
{
    char dkim[160] = "no DKIM signature";
    unsigned best = dkim_best(r);
    struct slice d = r->signatures[best].domain;
    if (r->signature_n)
        snprintf(dkim, sizeof dkim, "DKIM %s for %.*s%s%s", report_dkim(r), (int)slice_first(d, 60).n,
                 (const char *)d.p, r->signed_by[best].why[0] ? ": " : "", r->signed_by[best].why);
    AUTO_BUF text = {};
    buf_printf(&text,
               "DMARC: the policy of %.80s rejects unauthenticated mail. Sign with DKIM for %.80s, or pass SPF with an "
               "envelope sender in that domain. Found: SPF %s for %.60s, %s",
               r->policy_of, r->author, spf_result_names[r->spf_result], spf_domain(r->spf), dkim);
    slice_copy(out, CHECK_TEXT_MAX, buf_slice(&text));
    for (char *p = out; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
}
