/* Finds unauthenticated inbound mail in the name of a local domain (node/transport/senders/spoofing.h), whatever DMARC says of it. The domains of
 * paired clusters count too, because those do not check what this one forwards. The thread of checks. */
#include "node/transport/inbound/checks/internal.h"

#include "base/domain_part.h"
#include "base/inside.h"
#include "node/transport/inbound/checks/paired_rule.h"
#include "node/transport/outbound/queue/plan/old_server.h"
#include "node/pairing/routes.h"
#include "node/transport/senders/match.h"
#include "node/transport/senders/spoofing.h"
#include "protocol/mime/address.h"
#include "store/old_server.h"

#include <ctype.h>
#include <stdio.h>

enum {
    NAMES_MAX = 100, /* domains in From that are looked up */
    QUERIES_MAX = 4, /* those that paired clusters are asked about */
};

struct query {
    struct pair_call call;
    struct search *search;
};

struct search {
    struct run *run;
    struct store_view *view;
    unsigned name_n;
    enum spoofing_action action; /* the strictest so far, that of run->spoofed */
    const char *old_server;      /* the host of that domain's, or "" */
    struct query *queries[QUERIES_MAX];
    unsigned query_n, answer_n;
    struct slice unanswered; /* a domain whose rule is not known */
};

/* ---- who sent it ---- */

/* A signature does not vouch for an ambiguous From: it may cover only one of several fields. */
static bool is_authenticated_as(const struct run *r, struct slice domain)
{
    for (unsigned i = 0; i <= (r->authors_unclear ? 0 : r->signature_n); i++)
        if (run_identity(r, i).p && dmarc_is_below(run_identity(r, i), domain))
            return true;
    return false;
}

static bool exception_matches(void *arg, struct slice pattern)
{
    struct run *r = arg;
    if (slice_find(pattern, '@') < pattern.n)
        return is_authenticated_as(r, domain_part(pattern)) &&
               slice_eq(pattern, sender_address_normalize(&r->arena, slice_str(r->check->sender)));
    if (slice_find(pattern, '/') < pattern.n)
        return setting_networks_have(pattern, r->check->client);
    return is_authenticated_as(r, pattern);
}

static bool has_temporary_error(const struct run *r)
{
    bool found = r->spf_result == SPF_TEMPERROR;
    for (unsigned i = 0; i < r->signature_n; i++)
        found = found || r->signed_by[i].result == DKIM_TEMPERROR;
    return found;
}

/* ---- whom it names ---- */

static bool is_genuine(const struct run *r, struct slice domain)
{
    return (r->dmarc == DMARC_PASS && dmarc_is_below(slice_str(r->walk.domain), domain)) ||
           is_authenticated_as(r, domain);
}

static void action_raise(struct search *s, enum spoofing_action action, struct slice domain, struct slice old_server)
{
    if (action <= s->action)
        return;
    s->action = action;
    s->old_server = arena_str(&s->run->arena, old_server);
    s->run->spoofed = arena_str(&s->run->arena, domain);
}

static void local_judge(struct search *s, struct slice domain)
{
    struct old_server old = {0};
    enum spoofing_action action = spoofing_action_find(s->view, domain);
    if (action <= s->action || is_genuine(s->run, domain) ||
        spoofing_is_excepted(s->view, domain, exception_matches, s->run))
        return;
    (void)old_server_parse(store_old_server(s->view, domain), &old, nullptr);
    action_raise(s, action, domain, slice_str(old.host));
}

static void query_add(struct search *s, struct slice name)
{
    uint64_t cluster;
    const struct slice domain = spoofing_paired_domain_find(s->view, name, &cluster);
    if (cluster == 0 || is_genuine(s->run, domain))
        return;
    for (unsigned i = 0; i < s->query_n; i++)
        if (slice_eq(s->queries[i]->call.request, domain))
            return;
    if (s->query_n == QUERIES_MAX) {
        action_raise(s, SPOOFING_JUNK, domain, SLICE_LITERAL(""));
        return;
    }
    struct query *q = arena_alloc(&s->run->arena, sizeof *q);
    *q = (struct query){paired_rule_call(cluster, domain), s};
    s->queries[s->query_n++] = q;
}

static void domain_judge(struct search *s, struct slice given)
{
    if (given.n > DMARC_NAME_MAX)
        given = slice_from(given, given.n - DMARC_NAME_MAX);
    const struct slice name = sender_address_normalize(&s->run->arena, given);
    const struct slice domain = spoofing_domain_find(s->view, name);
    if (domain.n > 0)
        local_judge(s, domain);
    if (pair_any(s->run->all->services))
        query_add(s, name);
}

static void name_judge(struct search *s, struct slice name)
{
    if (name.n > 0 && ++s->name_n <= NAMES_MAX)
        domain_judge(s, name);
}

static bool is_name_byte(uint8_t c)
{
    return c >= 0x80 || isalnum(c) || c == '-' || c == '.';
}

/* Where there is no clear address, a mail client shows the text. Any "@domain" in it may be taken for the author's. */
static void text_judge(struct search *s, struct slice encoded)
{
    AUTO_BUF decoded = {};
    text_decode_words(encoded, &decoded);
    struct slice rest = buf_slice(&decoded);
    while (slice_find(rest, '@') < rest.n) {
        size_t n = 0;
        rest = slice_trim(slice_from(rest, slice_find(rest, '@') + 1));
        while (n < rest.n && is_name_byte(rest.p[n]))
            n++;
        name_judge(s, slice_first(rest, n));
    }
}

static bool address_judge(void *arg, const struct mime_address *a)
{
    struct search *s = arg;
    name_judge(s, a->host);
    if (a->host.n == 0 || a->mailbox.n == 0) {
        text_judge(s, a->name);
        text_judge(s, a->mailbox);
    }
    return s->name_n <= NAMES_MAX;
}

/* Without an author, mail clients show Sender or the envelope sender. */
static void header_judge(struct search *s)
{
    const struct run *r = s->run;
    struct header_field field;
    AUTO_BUF line = {};
    for (size_t at = 0; s->name_n <= NAMES_MAX && header_next(r->check->header, &at, &field);) {
        if (!slice_ieq(field.name, SLICE_LITERAL("From")) &&
            (r->author[0] || !slice_ieq(field.name, SLICE_LITERAL("Sender"))))
            continue;
        buf_clear(&line);
        header_unfold(field.value, &line);
        mime_address_each_repaired(buf_slice(&line), address_judge, s);
        if (r->authors_unclear || !r->author[0])
            text_judge(s, buf_slice(&line));
    }
    if (!r->author[0])
        name_judge(s, domain_part(slice_str(r->check->sender)));
    /* The names that were not looked up may be those of the recipients' colleagues. */
    for (unsigned i = 0; s->name_n > NAMES_MAX && i < r->check->recipient_n; i++)
        domain_judge(s, domain_part(r->check->recipients[i]));
}

/* ---- the domain's old server, whose users are colleagues ---- */

static void old_server_got(struct ask *q, const struct dns_answer *a)
{
    struct run *r = q->run;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++)
        if (setting_networks_have(slice_str(a->addresses[i]), r->check->client))
            r->spoofing = CHECK_TAKE;
    if (a->result == DNS_TEMPORARY && r->spoofing == CHECK_REFUSE)
        r->spoofing = CHECK_DEFER;
    run_part_end(r);
}

static void old_server_exempt(struct run *r, const char *host)
{
    struct inside_address address;
    if (!inside_parse(host, &address)) {
        run_part_begin(r);
        run_ask(r, &r->asks[1], DNS_ADDRESSES, arena_str(&r->arena, slice_str(host)), old_server_got);
    } else if (setting_networks_have(slice_str(host), r->check->client)) {
        r->spoofing = CHECK_TAKE;
    }
}

/* ---- the verdict ---- */

static void search_end(struct search *s)
{
    struct run *r = s->run;
    if (s->unanswered.n > 0) {
        r->spoofing = CHECK_DEFER;
        r->spoofed = arena_str(&r->arena, s->unanswered);
    } else if (s->action != SPOOFING_OFF) {
        r->spoofing = s->action == SPOOFING_JUNK ? CHECK_JUNK : has_temporary_error(r) ? CHECK_DEFER : CHECK_REFUSE;
        if (s->old_server[0])
            old_server_exempt(r, s->old_server);
    }
}

static bool any_exception_matches(struct run *r, struct slice patterns)
{
    for (struct slice pattern = slice_word(&patterns); pattern.n > 0; pattern = slice_word(&patterns))
        if (exception_matches(r, pattern))
            return true;
    return false;
}

static void query_ended(struct task *t)
{
    struct query *q = container_of(t, struct query, call.task);
    struct search *s = q->search;
    struct paired_rule rule;
    if (!paired_rule_read(&q->call, &rule))
        s->unanswered = q->call.request;
    else if (!any_exception_matches(s->run, rule.exceptions))
        action_raise(s, rule.action, q->call.request, rule.old_server);
    buf_close(&q->call.reply);
    if (++s->answer_n == s->query_n)
        search_end(s);
    run_part_end(s->run);
}

static void query_start(struct run *r, struct pair_call *call)
{
    call->task.run = query_ended;
    call->home = &r->all->loop.queue;
    run_part_begin(r);
    if (r->late)
        query_ended(&call->task); /* without a reply */
    else
        pair_call_start(r->all->services, call);
}

void step_spoofing(struct run *r)
{
    struct search *s = arena_alloc(&r->arena, sizeof *s);
    *s = (struct search){.run = r, .old_server = ""};
    if (store_view_open(r->all->services->store, &s->view) != 0)
        return;
    header_judge(s);
    store_view_close(&s->view);
    for (unsigned i = 0; i < s->query_n; i++)
        query_start(r, &s->queries[i]->call);
    if (s->query_n == 0)
        search_end(s);
}

void spoofing_refusal(const struct run *r, char out[CHECK_TEXT_MAX])
{
    snprintf(out, CHECK_TEXT_MAX, "Mail from %.80s must be authenticated (SPF %s, DKIM %s): %s", r->spoofed,
             spf_result_names[r->spf_result], report_dkim(r),
             r->spoofing == CHECK_DEFER ? "temporary lookup failure, try again later"
                                        : "log in to send it, pass SPF or DKIM for that domain, or ask its "
                                          "administrator for an exception");
}
