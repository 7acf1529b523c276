/* What the filter says, asked while DNS is. It wants to know by what name DNS knows the client, and so do milters: only one that leads back to
 * the client's address counts. */
#include "node/transport/inbound/checks/internal.h"

#include <stdio.h>

/* ---- the message ---- */

static struct run *run_of(const struct check *k)
{
    return k->milter ? container_of(k->milter, struct run, milter) : container_of(k->filter, struct run, filter);
}

static void piece_came(struct task *t)
{
    struct check *k = container_of(t, struct check, piece);
    struct bytes *octets = PTR_TAKE(k->octets);
    if (k->user && octets)
        sum_hasher_feed(&run_of(k)->seen, bytes_slice(octets));
    if (k->milter)
        milter_piece(k->milter, octets);
    else
        filter_piece(k->filter, octets);
}

void checks_piece(struct check *k, struct bytes *octets)
{
    k->octets = octets;
    k->piece.run = piece_came;
    task_post(&k->checks->loop.queue, &k->piece);
}

static void piece_next(struct filter_call *f)
{
    struct check *k = container_of(f, struct run, filter)->check;
    k->body_next(k);
}

static void answered(struct filter_call *f)
{
    run_part_end(container_of(f, struct run, filter));
}

struct filter_mail run_mail(const struct run *r)
{
    const struct check *k = r->check;
    return (struct filter_mail){.client = k->client,
                                .client_name = r->client_name,
                                .user = k->user,
                                .helo = k->helo,
                                .sender = k->sender,
                                .id = k->id,
                                .recipients = k->recipients,
                                .recipient_n = k->recipient_n,
                                .header = k->header,
                                .body_n = k->body_n};
}

void companion_ask(struct run *r)
{
    if (!r->all->filter) {
        run_part_end(r);
        return;
    }
    r->filter = (struct filter_call){.mail = run_mail(r), .next = piece_next, .done = answered};
    r->check->filter = &r->filter;
    filter_ask(r->all->filter, &r->filter);
}

/* ---- the client's name ---- */

static void back_got(struct ask *q, const struct dns_answer *a)
{
    struct run *r = q->run;
    bool leads_back = false;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        leads_back = leads_back || strcmp(a->addresses[i], r->check->client) == 0;
    if (!leads_back)
        r->client_name = "";
    r->reverse = leads_back ? "pass" : a->result == DNS_TEMPORARY ? "temperror" : "fail";
    companion_ask(r);
}

static void name_got(struct ask *q, const struct dns_answer *a)
{
    struct run *r = q->run;
    if (a->result != DNS_FOUND || a->n == 0) {
        r->reverse = a->result == DNS_TEMPORARY ? "temperror" : "fail";
        companion_ask(r);
        return;
    }
    r->client_name = arena_str(&r->arena, slice_str(a->names[0]));
    run_ask(r, q, strchr(r->check->client, ':') ? DNS_AAAA : DNS_A, r->client_name, back_got);
}

void companion_begin(struct run *r)
{
    char name[DNS_REVERSE_MAX];
    r->client_name = "";
    run_part_begin(r);
    if (dns_reverse(r->check->client, name))
        run_ask(r, &r->asks[REVERSE_ASK], DNS_PTR, name, name_got);
    else
        companion_ask(r);
}

/* ---- what follows ---- */

enum check_verdict advice_verdict(enum filter_advice a)
{
    static const enum check_verdict verdicts[] = {[FILTER_TAKE] = CHECK_TAKE,
                                                  [FILTER_JUNK] = CHECK_JUNK,
                                                  [FILTER_DEFER] = CHECK_DEFER,
                                                  [FILTER_REFUSE] = CHECK_REFUSE};
    return verdicts[a];
}

bool companion_is_dodged(const struct run *r)
{
    return r->filter.status == ERR_TOOBIG && r->check->header.n + r->check->body_n <= FILTER_MAIL_MAX;
}

enum check_verdict companion_verdict(struct run *r)
{
    if (companion_is_dodged(r))
        return CHECK_JUNK;
    if (!r->all->filter || r->filter.status == ERR_TOOBIG)
        return CHECK_TAKE;
    if (r->filter.status)
        return setting_filter_defers(r->all->services) ? CHECK_DEFER : CHECK_TAKE;
    return advice_verdict(r->filter.answer.advice);
}

const char *companion_action(const struct run *r)
{
    return !r->all->filter || r->unfiltered ? "off"
           : r->filter.status == ERR_TOOBIG ? "skipped"
           : r->filter.status               ? "silent"
                                            : r->filter.answer.action;
}

/* The nth of that name, from the top or (below 0) from the end? */
static bool is_meant(const struct filter_removal *m, int nth, int of)
{
    return m->which == 0 || m->which == nth || m->which == nth - of - 1;
}

static int fields_named(struct slice header, const char *name)
{
    struct header_field f;
    int n = 0;
    for (size_t at = 0; header_next(header, &at, &f);)
        n += slice_ieq(f.name, slice_str(name));
    return n;
}

static void removed_find(struct check *k, const struct filter_removal *m)
{
    struct header_field f;
    struct slice header = buf_len(&k->changed) ? buf_slice(&k->changed) : k->header;
    int nth = 0, of = fields_named(header, m->name);
    for (size_t at = 0; header_next(header, &at, &f) && k->removed_n < CHECK_REMOVED_MAX;)
        if (slice_ieq(f.name, slice_str(m->name)) && is_meant(m, ++nth, of))
            k->removed[k->removed_n++] = (size_t)(f.line.p - header.p);
}

void companion_report(struct run *r)
{
    struct check *k = r->check;
    if (!r->all->filter || r->filter.status)
        return;
    buf_append_slice(&k->results, buf_slice(&r->filter.answer.added));
    for (unsigned i = 0; i < r->filter.answer.removed_n; i++)
        removed_find(k, &r->filter.answer.removed[i]);
}

void companion_refusal(const struct run *r, char out[CHECK_TEXT_MAX])
{
    const struct filter_answer *a = &r->filter.answer;
    if (r->filter.status)
        snprintf(out, CHECK_TEXT_MAX, "Spam filter unavailable, try again later");
    else if (a->advice == FILTER_DEFER)
        snprintf(out, CHECK_TEXT_MAX, "Deferred by the spam filter, try again later%s%s", a->words[0] ? ": " : "",
                 a->words);
    else
        snprintf(out, CHECK_TEXT_MAX,
                 "Message rejected by the spam filter (score %s%s%s). If it is not spam, check whether your IP address "
                 "is on a blocklist and whether SPF and DKIM pass for your domain",
                 a->score, a->words[0] ? ": " : "", a->words);
}
