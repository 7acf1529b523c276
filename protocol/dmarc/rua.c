/* Destinations of aggregate reports: the rua tag, and the verification of external destinations (RFC 7489 6.2, 7.1). */
#include "base/split.h"
#include "protocol/dmarc/aggregate.h"

#include "base/err.h"
#include "protocol/dkim/tags.h"

#include <ctype.h>

const char *dmarc_destination_host(const struct dmarc_destination *d)
{
    return strchr(d->address, '@') + 1;
}

void dmarc_destinations_add(struct dmarc_destinations *all, const struct dmarc_destination *d)
{
    for (unsigned i = 0; i < all->n; i++)
        if (strcmp(all->list[i].address, d->address) == 0)
            return;
    if (all->n < DMARC_RUA_MAX)
        all->list[all->n++] = *d;
}

/* 1*DIGIT [ "k" / "m" / "g" / "t" ] */
static bool size_read(struct slice text, uint64_t *size_r)
{
    static const char units[] = "kmgt";
    const char *unit = text.n ? memchr(units, tolower(text.p[text.n - 1]), sizeof units - 1) : NULL;
    unsigned shift = unit ? 10 * (unsigned)(unit - units + 1) : 0;
    if (slice_u64(slice_first(text, text.n - (unit != NULL)), UINT64_MAX, size_r))
        return false;
    *size_r = *size_r > UINT64_MAX >> shift ? UINT64_MAX : *size_r << shift;
    return true;
}

static bool host_normalize(char *host)
{
    for (char *p = host; *p; p++) {
        *p = (char)tolower((unsigned char)*p);
        if (!isalnum((unsigned char)*p) && *p != '-' && (*p != '.' || p == host || p[1] == '.' || p[1] == 0))
            return false;
    }
    return true;
}

static bool uri_read(struct slice uri, struct dmarc_destination *d_r)
{
    AUTO_BUF address = {};
    size_t mark = slice_find(uri, '!');
    *d_r = (struct dmarc_destination){.size_max = UINT64_MAX};
    bool valid = (mark == uri.n || size_read(slice_from(uri, mark + 1), &d_r->size_max)) &&
                 tls_report_mailbox(slice_first(uri, mark), &address) && buf_len(&address) <= DMARC_ADDRESS_MAX;
    if (valid)
        memcpy(d_r->address, address.base, buf_len(&address));
    return valid && host_normalize(strchr(d_r->address, '@') + 1);
}

/* The value of the first rua tag; empty if there is none. */
static struct slice rua_find(struct slice record)
{
    struct dkim_tag tag;
    size_t at = 0;
    for (int rc; (rc = dkim_tag_next(record, &at, &tag)) != ERR_NOTFOUND;)
        if (rc == 0 && slice_ieq(tag.name, SLICE_LITERAL("rua")))
            return tag.value;
    return (struct slice){0};
}

void dmarc_rua_read(struct slice record, struct dmarc_destinations *all_r)
{
    all_r->n = 0;
    for (struct slice rest = rua_find(record); rest.n;) {
        struct dmarc_destination d;
        struct slice uri = split_next(&rest, ',');
        if (uri_read(slice_trim(uri), &d))
            dmarc_destinations_add(all_r, &d);
    }
}

void dmarc_external_verify(const struct dmarc_destination *d, const char *texts, unsigned n,
                           struct dmarc_destinations *verified)
{
    struct dmarc_destinations override = {.n = 0};
    bool authorized = false;
    for (; n && override.n == 0; n--, texts += strlen(texts) + 1)
        if (dmarc_has_version(slice_str(texts))) {
            authorized = true;
            dmarc_rua_read(slice_str(texts), &override);
        }
    for (unsigned i = 0; i < override.n; i++)
        if (strcmp(dmarc_destination_host(&override.list[i]), dmarc_destination_host(d)) != 0)
            return;
    for (unsigned i = 0; i < override.n; i++)
        dmarc_destinations_add(verified, &override.list[i]);
    if (authorized && override.n == 0)
        dmarc_destinations_add(verified, d);
}
