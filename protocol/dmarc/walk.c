/* The walk up the names of a domain, and what it finds (RFC 9989 4.10). */
#include "protocol/dmarc/dmarc.h"

#include "base/domain_part.h"

#include <stdio.h>

enum { LABELS_LONG = 7 /* of a name with more than eight, the ones that are looked at after itself */ };

static size_t parent(const struct dmarc_walk *w, size_t at)
{
    const char *dot = strchr(w->domain + at, '.');
    return dot ? (size_t)(dot - w->domain) + 1 : strlen(w->domain);
}

static unsigned labels(const char *name)
{
    return (*name != 0) + (unsigned)slice_count(slice_str(name), '.');
}

void dmarc_walk_begin(struct dmarc_walk *w, struct slice domain)
{
    *w = (struct dmarc_walk){0};
    if (domain.n > 0 && domain.p[domain.n - 1] == '.')
        domain.n--;
    if (domain.n > DMARC_NAME_MAX)
        domain.n = 0;
    slice_lower(w->domain, domain);
    w->over = domain.n == 0 || slice_find(domain, 0) < domain.n;
}

bool dmarc_walk_name(const struct dmarc_walk *w, char name_r[DMARC_NAME_MAX + 8])
{
    if (!w->over)
        snprintf(name_r, DMARC_NAME_MAX + 8, "_dmarc.%s", w->domain + w->at);
    return !w->over;
}

/* One record, or none (4.10 step 2). */
static bool record_take(struct dmarc_walk *w, const char *const *texts, unsigned n)
{
    struct dmarc_record r, one;
    unsigned good = 0;
    for (unsigned i = 0; i < n; i++)
        if (dmarc_record_read(slice_str(texts[i]), &r)) {
            one = r;
            good++;
        }
    if (good != 1)
        return false;
    w->found[w->found_n].at = w->at;
    w->found[w->found_n++].record = one;
    return true;
}

void dmarc_walk_take(struct dmarc_walk *w, const char *const *texts, unsigned n, bool unknown)
{
    bool found = record_take(w, texts, n);
    w->unknown = w->unknown || unknown;
    w->over = unknown || (found && w->found[w->found_n - 1].record.suffix != 'u');
    w->at = parent(w, w->at);
    while (labels(w->domain + w->at) > LABELS_LONG)
        w->at = parent(w, w->at);
    w->over = w->over || w->domain[w->at] == 0;
}

const char *dmarc_organisation(const struct dmarc_walk *w)
{
    if (w->found_n == 0)
        return w->domain;
    size_t last = w->found[w->found_n - 1].at, at = 0;
    if (w->found[w->found_n - 1].record.suffix != 'y' || last == 0)
        return w->domain + last;
    while (parent(w, at) < last) /* the name one label below the public suffix */
        at = parent(w, at);
    return w->domain + at;
}

const struct dmarc_record *dmarc_policy(const struct dmarc_walk *w, const char **of_r)
{
    size_t organisation = (size_t)(dmarc_organisation(w) - w->domain);
    if (w->found_n == 0)
        return NULL;
    unsigned which = w->found_n - 1; /* a public suffix, when nothing nearer has one */
    for (unsigned i = w->found_n; i-- > 0;)
        if (w->found[i].at == organisation)
            which = i;
    if (w->found[0].at == 0)
        which = 0;
    *of_r = w->domain + w->found[which].at;
    return &w->found[which].record;
}

bool dmarc_is_below(struct slice n, struct slice o)
{
    return domain_is_within(n, o);
}

enum dmarc_wish dmarc_wish_sampled(const struct dmarc_record *r, bool own, bool exists, unsigned draw)
{
    enum dmarc_wish w = own ? r->domain : exists ? r->below : r->missing;
    return (r->testing || draw < r->exempt_percent) && w > DMARC_WISH_NONE ? w - 1 : w;
}

enum dmarc_wish dmarc_wish(const struct dmarc_record *r, bool own, bool exists)
{
    return dmarc_wish_sampled(r, own, exists, 99); /* only pct=0 exempts the last draw */
}
