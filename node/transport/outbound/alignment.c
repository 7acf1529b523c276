/* Estimates DMARC's identifier alignment. Pure. */
#include "node/transport/outbound/alignment.h"

#include "base/text.h"
#include "protocol/dmarc/dmarc.h"
#include "protocol/mime/address.h"
#include "protocol/mime/text.h"

enum { FROM_BYTES_MAX = 8192, COUNTRY_CODE_BYTES = 2 };

static struct slice last_labels(struct slice name, unsigned n)
{
    for (size_t at = name.n; at > 0; at--)
        if (name.p[at - 1] == '.' && --n == 0)
            return slice_from(name, at);
    return name;
}

/* A label that is missing here makes more domains align, which is the safe error. */
static bool is_registry_label(struct slice label)
{
    return words_have("ac co com edu go gob gov gv ltd mil ne net or org plc sch", label);
}

/* The last two labels, or three below a registry's name such as co.uk or com.sg. */
static struct slice organization_of(struct slice name)
{
    struct slice two = last_labels(name, 2);
    bool is_registry =
        last_labels(name, 1).n == COUNTRY_CODE_BYTES && is_registry_label(slice_first(two, slice_find(two, '.')));
    return is_registry ? last_labels(name, 3) : two;
}

bool domains_align(struct slice a, struct slice b)
{
    return a.n > 0 && b.n > 0 && (dmarc_is_below(a, organization_of(b)) || dmarc_is_below(b, organization_of(a)));
}

static bool address_take(void *arg, const struct mime_address *a)
{
    struct author_domain *author = arg;
    struct slice host = a->host;
    while (host.n > 0 && host.p[host.n - 1] == '.')
        host.n--;
    if (host.n > 0) {
        author->is_ambiguous |= author->name[0] != '\0' || host.n > DMARC_NAME_MAX;
        address_ascii(host, author->name);
    }
    return !author->is_ambiguous;
}

void author_domain_read(struct slice header, struct author_domain *author_r)
{
    struct header_field field;
    AUTO_BUF line = {};
    unsigned field_n = 0;
    *author_r = (struct author_domain){0};
    for (size_t at = 0; header_next(header, &at, &field);)
        if (slice_ieq(field.name, SLICE_LITERAL("From")) && ++field_n == 1)
            header_unfold(field.value, &line);
    struct slice from = buf_slice(&line);
    bool has_address = slice_find(from, '@') < from.n;
    if (field_n > 1 || from.n > FROM_BYTES_MAX ||
        (has_address && (!mime_address_each(from, address_take, author_r) || !author_r->name[0])))
        author_r->is_ambiguous = true;
}

bool author_is_unchecked(struct slice header)
{
    struct header_field field;
    for (size_t at = 0; header_next(header, &at, &field);)
        if (slice_istarts(field.name, SLICE_LITERAL("Resent-")))
            return true;
    return false;
}

bool author_domain_aligns(const struct author_domain *author, struct slice domain)
{
    return author->is_ambiguous || domains_align(slice_str(author->name), domain);
}
