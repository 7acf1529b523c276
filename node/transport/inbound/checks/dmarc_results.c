#include "node/transport/inbound/checks/internal.h"

#include "node/transport/inbound/checks/private_clients.h"
#include "node/transport/senders/policy.h"
#include "protocol/dmarc/aggregate.h"
#include "protocol/report/mail.h"

bool checks_dmarc_reports_enabled(struct services *s)
{
    AUTO_VIEW v = nullptr;
    return store_view_open(s->store, &v) == 0 && setting_equals(v, SETTING_CHECK_DMARC_REPORTS, "yes");
}

struct dmarc_tally *checks_dmarc_tally(struct checks *c)
{
    return c->dmarc_tally;
}

/* Two servers would otherwise report each other's reports every day. The subject alone does not exempt forged mail. */
static bool is_report(const struct run *r)
{
    struct header_field field;
    if (r->dmarc != DMARC_PASS && r->check->sender[0])
        return false;
    for (size_t at = 0; header_next(r->check->header, &at, &field);)
        if (slice_ieq(field.name, SLICE_LITERAL("Subject")))
            return report_subject_matches(field.value);
    return false;
}

/* The session applies the recipients' entries later, but the report has to know their effect. */
static bool is_trusted(const struct run *r)
{
    const struct check *k = r->check;
    const struct sender_identity sender = {
        .client = k->client, .envelope = k->sender, .envelope_authenticated = k->sender_authenticated, .forged = true};
    AUTO_VIEW v = nullptr;
    return store_view_open(r->all->services->store, &v) == 0 &&
           sender_is_allowed_by_any(v, &sender, k->recipients, k->recipient_n);
}

static void disposition_set(const struct run *r, enum check_verdict applied, struct dmarc_evaluation *e)
{
    struct dmarc_record enforced = *r->policy;
    enforced.testing = false;
    enforced.exempt_percent = 0;
    enum dmarc_wish published = dmarc_wish(&enforced, strcmp(r->policy_of, r->walk.domain) == 0, !r->missing);
    bool trusted = applied != CHECK_TAKE && is_trusted(r);
    enum dmarc_wish done = trusted                   ? DMARC_WISH_NONE
                           : applied == CHECK_REFUSE ? DMARC_WISH_REJECT
                           : applied == CHECK_JUNK   ? DMARC_WISH_QUARANTINE
                                                     : DMARC_WISH_NONE;
    e->disposition = r->dmarc == DMARC_PASS && published != DMARC_WISH_NONE ? "pass" : dmarc_wish_names[done];
    if (r->dmarc == DMARC_PASS || done == published)
        return;
    if (trusted)
        e->reason = "trusted_forwarder";
    else if (done == run_wish(r)) /* t=y is the successor of pct=0 */
        e->reason = r->policy->testing || r->policy->exempt_percent == 100 ? "policy_test_mode" : "sampled_out";
    else
        e->reason = r->list && done == DMARC_WISH_QUARANTINE && done < published ? "mailing_list" : "local_policy";
}

void dmarc_result_count(const struct run *r, enum check_verdict applied)
{
    if (client_is_private(r->check->client)) /* the address would only disclose the internal network */
        return;
    /* A deferred message is counted when it comes again. */
    if ((r->dmarc != DMARC_PASS && r->dmarc != DMARC_FAIL) || !r->policy->wants_reports ||
        r->check->verdict == CHECK_DEFER || !checks_dmarc_reports_enabled(r->all->services) || is_report(r))
        return;
    AUTO_BUF row = {};
    struct dmarc_evaluation e = {.policy_domain = r->policy_of,
                                 .source = r->check->client,
                                 .header_from = r->walk.domain,
                                 .envelope_from = r->check->sender[0] ? spf_domain(r->spf) : "",
                                 .spf_domain = spf_domain(r->spf),
                                 .spf_result = spf_result_names[r->spf_result],
                                 .dkim_n = r->signature_n};
    for (unsigned i = 0; i < r->signature_n; i++) {
        e.dkim[i].domain = r->signatures[i].domain;
        e.dkim[i].selector = r->signatures[i].selector;
        e.dkim[i].result = dkim_result_names[r->signed_by[i].result];
    }
    run_alignment(r, &e.dkim_aligned, &e.spf_aligned);
    disposition_set(r, applied, &e);
    dmarc_row_write(&e, &row);
    dmarc_tally_add(r->all->dmarc_tally, buf_slice(&row));
}
