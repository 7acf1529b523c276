/* What follows for the message, and the line in the log. */
#include "node/transport/inbound/checks/internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/runtime/address.h"
#include "node/transport/inbound/checks/private_clients.h"

#include <stdio.h>

const char *const check_verdict_names[] = {
    [CHECK_TAKE] = "taken", [CHECK_JUNK] = "junk", [CHECK_DEFER] = "deferred", [CHECK_REFUSE] = "refused"};

static bool anybody_proven(const struct run *r)
{
    for (unsigned i = 0; i <= r->signature_n; i++)
        if (run_identity(r, i).p)
            return true;
    return false;
}

/* A pass for an unrelated domain does not count: anybody can sign a message that has a forged MAIL FROM. */
static bool sender_is_authenticated(const struct run *r)
{
    char text[ADDRESS_TEXT_MAX];
    const char *at = strrchr(address_ascii(slice_str(r->check->sender), text), '@');
    for (unsigned i = 0; at && i <= r->signature_n; i++) {
        struct slice domain = run_identity(r, i);
        if (domain.p && dmarc_is_below(slice_str(at + 1), domain))
            return true;
    }
    return false;
}

/* Without a DMARC record there is no organizational domain, so only the author's own domain is aligned. */
static bool author_is_authenticated(const struct run *r)
{
    if (r->author_n != 1 || r->authors_unclear)
        return false;
    for (unsigned i = 0; i <= r->signature_n; i++)
        if (run_identity(r, i).p && slice_ieq(run_identity(r, i), slice_str(r->author)))
            return true;
    return r->dmarc == DMARC_PASS;
}

/* An allow entry lifts only the filter's opinion that the message is spam. Its other actions may be about a virus.
 * Only a trusted forwarder is allowed when the author is forged, and it cannot vouch for an ambiguous From: a second From field
 * may have been added to a message that it signed. */
static enum check_verdict verdict_if_allowed(const struct run *r, enum check_verdict author, enum check_verdict filter)
{
    const char *action = companion_action(r);
    if (strcmp(action, "add header") == 0 || strcmp(action, "rewrite subject") == 0)
        filter = CHECK_TAKE;
    if (!r->authors_unclear)
        author = CHECK_TAKE;
    enum check_verdict verdict = author > filter ? author : filter;
    return r->milters > verdict ? r->milters : verdict;
}

/* A mailing list changes what its members write, which breaks their signatures. If the list itself is proven, a refusal would
 * cost the reader his subscription (RFC 9989 7.4). */
static enum check_verdict wished(struct run *r)
{
    if (r->authors_unclear)
        return CHECK_JUNK;
    if (r->dmarc != DMARC_FAIL && !r->doubted)
        return CHECK_TAKE;
    r->wish = run_wish(r);
    if (r->wish == DMARC_WISH_REJECT && r->list && anybody_proven(r))
        return CHECK_JUNK;
    if (r->wish == DMARC_WISH_REJECT && r->doubted)
        return CHECK_DEFER;
    return r->wish == DMARC_WISH_REJECT ? CHECK_REFUSE : r->wish == DMARC_WISH_QUARANTINE ? CHECK_JUNK : CHECK_TAKE;
}

enum check_verdict author_verdict(struct run *r)
{
    enum check_verdict wish = wished(r);
    enum dmarc_obeying o = wish == CHECK_TAKE ? OBEY_WISHES : setting_obeying(r->all->services, r->author);
    return o == OBEY_MARK ? CHECK_TAKE : o == OBEY_JUNK ? CHECK_JUNK : wish;
}

int flagged_write(struct run *r, enum check_verdict dmarc, enum check_verdict filter)
{
    const struct listing *listed = lists_strictest(r);
    const struct {
        const char *name;
        enum check_verdict verdict;
    } checks[] = {{"dmarc", dmarc},
                  {"spoofing", r->spoofing},
                  {"blocklist", listed ? listed->entry.verdict : CHECK_TAKE},
                  {"filter", filter},
                  {"milter", r->milters}};
    struct check *k = r->check;
    int n = 0;
    for (size_t i = 0; i < sizeof checks / sizeof *checks && k->verdict == CHECK_JUNK; i++)
        if (checks[i].verdict != CHECK_TAKE)
            n += snprintf(k->summary + n, sizeof k->summary - (size_t)n, "%s%s", n ? "," : "flagged=", checks[i].name);
    return n ? n + snprintf(k->summary + n, sizeof k->summary - (size_t)n, " ") : 0;
}

static void summary_write(struct run *r, enum check_verdict dmarc, enum check_verdict filter)
{
    struct check *k = r->check;
    const char *score = r->filter.answer.score;
    int n = flagged_write(r, dmarc, filter);
    n += snprintf(k->summary + n, sizeof k->summary - (size_t)n, "spf=%s dkim=%s dmarc=%s",
                  spf_result_names[r->spf_result], report_dkim(r), dmarc_result_names[r->dmarc]);
    if (r->spoofing != CHECK_TAKE)
        n += snprintf(k->summary + n, sizeof k->summary - (size_t)n, " spoofed=%.80s", r->spoofed);
    if (lists_strictest(r))
        n += snprintf(k->summary + n, sizeof k->summary - (size_t)n, " listed=%.40s", lists_strictest(r)->zone);
    if (r->all->filter && n < (int)sizeof k->summary)
        n += snprintf(k->summary + n, sizeof k->summary - (size_t)n, " filter=\"%s\"%s%s", companion_action(r),
                      score[0] ? " score=" : "", score);
    if (r->milters_asked && n < (int)sizeof k->summary)
        snprintf(k->summary + n, sizeof k->summary - (size_t)n, " milters=%s", milters_word(r));
}

/* The stricter one decides, and says why. */
void step_decide(struct run *r)
{
    struct check *k = r->check;
    enum check_verdict dmarc = author_verdict(r), filter = companion_verdict(r);
    if (client_is_private(k->client)) { /* SPF may have failed only because it is a gateway */
        private_client_note(k->client);
        dmarc = dmarc > CHECK_JUNK ? CHECK_JUNK : dmarc;
        r->spoofing = r->spoofing == CHECK_REFUSE ? CHECK_JUNK : r->spoofing;
    }
    enum check_verdict author = r->spoofing > dmarc ? r->spoofing : dmarc;
    const struct listing *listed = lists_strictest(r);
    k->verdict = author > filter ? author : filter;
    if (r->milters > k->verdict)
        k->verdict = r->milters;
    if (listed && listed->entry.verdict > k->verdict)
        k->verdict = listed->entry.verdict;
    k->sender_authenticated = sender_is_authenticated(r);
    k->author_authenticated = author_is_authenticated(r);
    k->forged = r->dmarc == DMARC_FAIL || r->doubted || r->authors_unclear || r->spoofing != CHECK_TAKE;
    k->verdict_if_allowed = verdict_if_allowed(r, author, filter);
    k->scored = r->filter.answer.scored;
    k->score = r->filter.answer.points;
    k->author = report_verdict(r);
    report_results(r, &k->results);
    companion_report(r);
    if (dmarc == CHECK_REFUSE)
        report_refusal(r, k->refusal);
    else if (r->spoofing >= CHECK_DEFER && r->spoofing == k->verdict)
        spoofing_refusal(r, k->refusal);
    else if (filter >= CHECK_DEFER && filter >= r->milters)
        companion_refusal(r, k->refusal);
    else if (r->milters >= CHECK_DEFER)
        milters_refusal(r, k->refusal);
    else if (dmarc == CHECK_DEFER)
        report_deferral(r, k->refusal);
    if (listed && listed->entry.verdict == CHECK_REFUSE)
        lists_refusal(r, k->refusal); /* that is what its administrator can mend first */
    if (k->verdict < CHECK_DEFER && !anybody_proven(r) && r->spf_result != SPF_TEMPERROR && grey_defers(r)) {
        k->verdict = CHECK_DEFER;
        grey_refusal(k->refusal);
    }
    dmarc_result_count(r, author);
    summary_write(r, dmarc, filter);
    log_event(LOG_INFO, "mail checked", LOG_S("id", k->id), LOG_S("client", k->client), LOG_S("from", k->sender),
              LOG_S("author", r->author), LOG_S("spf", spf_result_names[r->spf_result]), LOG_S("dkim", report_dkim(r)),
              LOG_S("dmarc", dmarc_result_names[r->dmarc]), LOG_S("wish", dmarc_wish_names[r->wish]),
              LOG_S("listed", listed ? listed->zone : ""), LOG_S("filter", companion_action(r)),
              LOG_S("score", r->filter.answer.score), LOG_S("milters", milters_word(r)),
              LOG_S("verdict", check_verdict_names[k->verdict]), LOG_I("ms", clock_steady_ms() - r->begun_ms),
              LOG_S("spoofed", r->spoofing != CHECK_TAKE ? r->spoofed : ""));
}
