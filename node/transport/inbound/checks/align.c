/* Does anybody who is proven answer for the author (RFC 9989 4.4, 4.10.2)? */
#include "node/transport/inbound/checks/internal.h"

#include "base/hash.h"
#include "node/transport/inbound/checks/dmarc_results.h"

#include <stdio.h>

struct slice run_identity(const struct run *r, unsigned i)
{
    bool proven = i == 0 ? r->spf_result == SPF_PASS : r->signed_by[i - 1].result == DKIM_PASS;
    return !proven ? (struct slice){0} : i == 0 ? slice_str(spf_domain(r->spf)) : r->signatures[i - 1].domain;
}

enum dmarc_wish run_wish(const struct run *r)
{
    return dmarc_wish_sampled(r->policy, strcmp(r->policy_of, r->walk.domain) == 0, !r->missing, r->draw);
}

/* May that domain answer for the author, if it is proven? */
static bool may_answer(const struct run *r, struct slice domain, bool strict)
{
    return strict ? slice_ieq(domain, slice_str(r->walk.domain))
                  : dmarc_is_below(domain, slice_str(dmarc_organisation(&r->walk)));
}

static void identity_next(struct run *r);

/* ---- nobody does: is there such a name at all (3.2.13)? ---- */

static void existence_got(struct ask *q, const struct dns_answer *a)
{
    q->run->missing = a->result == DNS_NO_NAME;
    run_part_end(q->run);
}

static void failed(struct run *r)
{
    bool own = strcmp(r->policy_of, r->walk.domain) == 0;
    if (r->dmarc == DMARC_NONE)
        r->dmarc = DMARC_FAIL;
    if (!own && r->policy->names_missing)
        run_ask(r, &r->asks[1], DNS_TXT, r->author, existence_got);
    else
        run_part_end(r);
}

/* ---- one after the other ---- */

static void passed(struct run *r)
{
    r->dmarc = DMARC_PASS;
    run_part_end(r);
}

static void other_on(struct run *r);

static void other_walked(struct ask *q, const struct dns_answer *a)
{
    walk_answer(&q->run->other, a);
    other_on(q->run);
}

/* Of the same organisation? */
static void other_on(struct run *r)
{
    char name[DMARC_NAME_MAX + 8];
    if (dmarc_walk_name(&r->other, name)) {
        run_ask(r, &r->asks[1], DNS_TXT, name, other_walked);
        return;
    }
    if (r->other.unknown)
        r->dmarc = DMARC_TEMPERROR;
    if (!r->other.unknown && strcmp(dmarc_organisation(&r->other), dmarc_organisation(&r->walk)) == 0)
        passed(r);
    else
        identity_next(r);
}

static void identity_next(struct run *r)
{
    while (r->identity <= r->signature_n) {
        unsigned i = r->identity++;
        struct slice name = run_identity(r, i);
        bool strict = i ? r->policy->dkim_strict : r->policy->spf_strict;
        if (!name.p || !may_answer(r, name, strict))
            continue;
        if (slice_ieq(name, slice_str(r->walk.domain))) {
            passed(r);
            return;
        }
        dmarc_walk_begin(&r->other, name);
        other_on(r);
        return;
    }
    failed(r);
}

/* What DNS did not tell might have been the proof. Of a domain that cannot answer for the author it never is: else a forger
 * would only need a name server that is silent. */
static bool any_unknown(const struct run *r)
{
    bool unknown =
        r->spf_result == SPF_TEMPERROR && may_answer(r, slice_str(spf_domain(r->spf)), r->policy->spf_strict);
    for (unsigned i = 0; i < r->signature_n; i++)
        unknown = unknown || (r->signed_by[i].result == DKIM_TEMPERROR &&
                              may_answer(r, r->signatures[i].domain, r->policy->dkim_strict));
    return unknown;
}

void step_align(struct run *r)
{
    r->policy = dmarc_policy(&r->walk, &r->policy_of);
    if (r->authors_unclear)
        r->dmarc = DMARC_PERMERROR;
    else if (r->walk.unknown)
        r->dmarc = DMARC_TEMPERROR;
    if (r->dmarc != DMARC_NONE || !r->policy)
        return;
    if (r->policy->exempt_percent > 0) {
        random_bytes(&r->draw, sizeof r->draw);
        r->draw %= 100;
    }
    if (any_unknown(r))
        r->dmarc = DMARC_TEMPERROR;
    run_part_begin(r);
    identity_next(r);
}

/* The search stops at the first aligned identity, and SPF's comes first. Signatures after it are judged without a tree walk. */
void run_alignment(const struct run *r, bool *dkim_r, bool *spf_r)
{
    *spf_r = r->dmarc == DMARC_PASS && r->identity == 1;
    *dkim_r = r->dmarc == DMARC_PASS && !*spf_r;
    for (unsigned i = 1; *spf_r && i <= r->signature_n; i++)
        *dkim_r = *dkim_r || (run_identity(r, i).p && may_answer(r, run_identity(r, i), r->policy->dkim_strict));
}

/* ---- nobody is proven, but somebody might have been ---- */

static void probe_got(struct ask *q, const struct dns_answer *a)
{
    q->run->doubted = a->result != DNS_TEMPORARY;
    run_part_end(q->run);
}

/* A forger may name whatever is lame below his victim's domain. That the policy is known does not show that DNS works, as it
 * may come from a cache: a name beside it, which no cache has, does. */
void step_doubt(struct run *r)
{
    char name[DMARC_NAME_MAX + 32];
    unsigned label;
    if (r->dmarc != DMARC_TEMPERROR || r->walk.unknown || run_wish(r) == DMARC_WISH_NONE)
        return;
    random_bytes(&label, sizeof label);
    snprintf(name, sizeof name, "%08x._dmarc.%s", label, r->policy_of);
    run_part_begin(r);
    run_ask(r, &r->asks[1], DNS_TXT, name, probe_got);
}
