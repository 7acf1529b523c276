/* The address that a request is about: found strictly, in little text, without an XML parser. */
#include "base/split.h"
#include "base/trim.h"
#include "protocol/autoconfig/setup.h"

#include "base/percent.h"
#include "base/utf8.h"

/* local@domain, of characters that an address has without quotes. */
static bool is_address(struct slice s)
{
    size_t at = slice_find(s, '@');
    struct slice domain = slice_from(s, at + 1);
    if (at == 0 || at > 64 || domain.n == 0 || domain.n > 253 || !utf8_valid(s))
        return false;
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] <= ' ' || s.p[i] == 127 || strchr("<>()[]\\,;:\"&", s.p[i]) || (s.p[i] == '@' && i != at))
            return false;
    for (size_t i = 0; i < domain.n; i++)
        if (domain.p[i] < 128 &&
            !strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.", domain.p[i]))
            return false;
    return true;
}

static bool take(struct slice s, char out[SETUP_ADDRESS_MAX])
{
    out[0] = 0;
    return s.n < SETUP_ADDRESS_MAX && is_address(s) && slice_copy(out, SETUP_ADDRESS_MAX, s);
}

/* Of a form or a link. A '+' stays one: no address has spaces. */
static bool encoded_take(struct slice in, char out[SETUP_ADDRESS_MAX])
{
    AUTO_BUF text = {};
    return percent_decode_append(in, &text) && buf_len(&text) < SETUP_ADDRESS_MAX &&
           take(slice_trim(buf_slice(&text)), out);
}

bool setup_address_query(struct slice query, char out[SETUP_ADDRESS_MAX])
{
    out[0] = 0;
    while (query.n > 0) {
        struct slice pair = split_next(&query, '&');
        if (slice_iskip(&pair, "emailaddress=") && pair.n > 0)
            return encoded_take(pair, out);
    }
    return true;
}

static size_t find(struct slice in, struct slice what)
{
    const void *at = in.n ? memmem(in.p, in.n, what.p, what.n) : NULL;
    return at ? (size_t)((const uint8_t *)at - in.p) : in.n;
}

bool setup_address_xml(struct slice body, char out[SETUP_ADDRESS_MAX])
{
    static const struct slice open = {(const uint8_t *)"<EMailAddress>", 14};
    size_t from = find(body, open);
    struct slice rest = slice_from(body, from + open.n), text = slice_first(rest, slice_find(rest, '<'));
    out[0] = 0;
    if (from == body.n || !slice_istarts(slice_from(rest, text.n), SLICE_LITERAL("</EMailAddress>")) ||
        find(rest, open) < rest.n)
        return false;
    return take(trim_both(text, TRIM_SPACE), out);
}

bool setup_wants_other(struct slice body)
{
    static const struct slice open = {(const uint8_t *)"<AcceptableResponseSchema>", 26};
    static const struct slice mail = {(const uint8_t *)"/autodiscover/outlook/responseschema/", 37};
    size_t from = find(body, open);
    struct slice rest = slice_from(body, from + open.n), schema = slice_first(rest, slice_find(rest, '<'));
    return schema.n > 0 && find(schema, mail) == schema.n;
}

struct slice setup_domain_host(struct slice host)
{
    host = slice_first(host, slice_find(host, ':'));
    (void)(slice_iskip(&host, "autoconfig.") || slice_iskip(&host, "autodiscover.") || slice_iskip(&host, "mta-sts."));
    return host;
}

struct slice setup_domain_address(const char *address)
{
    struct slice s = slice_str(address);
    return slice_from(s, slice_find(s, '@') + 1);
}
