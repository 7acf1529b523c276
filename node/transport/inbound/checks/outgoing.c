/* Users' own mail: the filter alone is asked. What it surely takes for spam does not go out; a message that it doubts is the
 * user's to answer for. When it says nothing mail goes on, as no thief knows when that is.
 *
 * Mail on behalf of another author also gets the SPF, DKIM and DMARC checks of inbound mail, for its local recipients. */
#include "node/transport/inbound/checks/internal.h"

#include "base/clock.h"
#include "base/log.h"

#include <stdio.h>

void step_ask_filter(struct run *r)
{
    r->client_name = "";
    if (!r->all->filter || r->unfiltered)
        return;
    run_part_begin(r);
    companion_ask(r);
}

/* Blocklists, reverse DNS and greylisting are left out: they judge mail servers, and this client has logged in. */
void step_ask_on_behalf(struct run *r)
{
    spf_begin(r);
    signatures_begin(r);
    author_begin(r);
    step_ask_filter(r);
}

static void refusal_write(const struct run *r, char out[CHECK_TEXT_MAX])
{
    const struct filter_answer *a = &r->filter.answer;
    snprintf(out, CHECK_TEXT_MAX,
             "Message rejected by the spam filter (score %s%s%.100s). If it is not spam, change its text or links, or "
             "contact your administrator and quote this ID: %.80s",
             a->score, a->words[0] ? ": " : "", a->words, r->check->id);
}

/* So many of his are enough, or 0. */
static unsigned offence_note(struct run *r)
{
    struct checks *c = r->all;
    struct check *k = r->check;
    sum_hasher_feed(&r->seen, slice_from(k->header, k->completed));
    struct offence o = {k->account, sum_hasher_end(&r->seen).lo, clock_steady_ms()};
    return offenders_note(c->offenders, &o, checks_stop_after(c->services));
}

/* What a milter puts into quarantine would go to others' servers. */
static void verdict_find(struct run *r)
{
    struct check *k = r->check;
    if (companion_is_dodged(r)) {
        k->verdict = CHECK_REFUSE;
        snprintf(k->refusal, CHECK_TEXT_MAX,
                 "This message has too many parts or links for the spam filter: send them in an archive");
        return;
    }
    enum filter_advice advice = r->filter.status ? FILTER_TAKE : r->filter.answer.advice;
    k->verdict = advice == FILTER_REFUSE ? CHECK_REFUSE : advice == FILTER_DEFER ? CHECK_DEFER : CHECK_TAKE;
    if (k->verdict == CHECK_REFUSE)
        refusal_write(r, k->refusal);
    else if (k->verdict == CHECK_DEFER)
        companion_refusal(r, k->refusal);
    if (k->verdict >= CHECK_DEFER || r->milters == CHECK_TAKE)
        return;
    r->milters = r->milters == CHECK_JUNK ? CHECK_REFUSE : r->milters;
    k->verdict = r->milters;
    milters_refusal(r, k->refusal);
}

/* What port 25 would reject goes to Junk: the message has a known sender, and its one reply also covers remote recipients. */
static void author_judge(struct run *r)
{
    struct check *k = r->check;
    bool is_spam = !r->filter.status && r->filter.answer.advice == FILTER_JUNK;
    enum check_verdict dmarc = author_verdict(r);
    k->forged = dmarc != CHECK_TAKE || r->spoofing != CHECK_TAKE;
    if ((k->forged || is_spam) && k->verdict == CHECK_TAKE)
        k->verdict = CHECK_JUNK;
    k->author = report_verdict(r);
    report_results(r, &k->results);
    int n = flagged_write(r, dmarc, is_spam ? CHECK_JUNK : CHECK_TAKE);
    snprintf(k->summary + n, sizeof k->summary - (size_t)n, "spf=%s dkim=%s dmarc=%s ", spf_result_names[r->spf_result],
             report_dkim(r), dmarc_result_names[r->dmarc]);
}

void step_decide_outgoing(struct run *r)
{
    struct check *k = r->check;
    const struct filter_answer *a = &r->filter.answer;
    verdict_find(r);
    k->scored = a->scored;
    k->score = a->points;
    /* A body that could not be replaced is no sign of spam. */
    bool is_blameless = r->milters == CHECK_REFUSE && !r->milter_objects;
    bool has_account = !(k->account & BACKEND_STRANGER); /* a client in relay.networks has none to suspend */
    if (k->verdict == CHECK_REFUSE && !is_blameless && has_account)
        k->refused_n = offence_note(r);
    if (r->author_checked)
        author_judge(r);
    size_t n = strlen(k->summary);
    snprintf(k->summary + n, sizeof k->summary - n, "filter=\"%s\"%s%s%s%s", companion_action(r),
             a->score[0] ? " score=" : "", a->score, r->milters_asked ? " milters=" : "", milters_word(r));
    log_event(LOG_INFO, "mail checked", LOG_S("id", k->id), LOG_S("client", k->client), LOG_S("from", k->sender),
              LOG_S("user", k->user), LOG_S("filter", companion_action(r)), LOG_S("score", a->score),
              LOG_S("milters", milters_word(r)), LOG_S("verdict", check_verdict_names[k->verdict]),
              LOG_I("ms", clock_steady_ms() - r->begun_ms), LOG_S("author", r->author),
              LOG_S("dmarc", r->author_checked ? dmarc_result_names[r->dmarc] : ""));
}
