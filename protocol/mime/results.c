#include "protocol/mime/results.h"

#include "base/domain_part.h"
#include "protocol/mime/quote.h"
#include "protocol/mime/text.h"

enum { VALUE_MAX = 320 };

static size_t blank_end(struct slice s, size_t at)
{
    while (at < s.n && (s.p[at] <= ' ' || s.p[at] == '('))
        at = s.p[at] == '(' ? comment_end(s, at) : at + 1;
    return at;
}

/* authserv-id (2.2): a word or a quoted string, perhaps behind comments. As far as it is a host's name: readers know
 * "host/queue-id", too. */
static void name_read(struct slice value, struct buf *out)
{
    size_t at = blank_end(value, 0);
    if (at < value.n && value.p[at] == '"')
        at = blank_end(value, at + 1);
    for (; at < value.n && value.p[at] > ' ' && !strchr("()<>@,;:\"/[]?=", value.p[at]); at++)
        if (value.p[at] != '\\')
            buf_append_byte(out, value.p[at]);
}

/* Of mail1.example.org example.org; a name of two labels is itself. */
static struct slice domain_of(struct slice host)
{
    struct slice above = slice_from(host, slice_find(host, '.') + 1);
    return slice_find(above, '.') < above.n ? above : host;
}

static bool is_within(struct slice name, struct slice domain)
{
    if (name.n > 0 && name.p[name.n - 1] == '.')
        name.n--;
    return domain_is_within(name, domain);
}

bool results_claim(struct slice value, struct slice host)
{
    AUTO_BUF name = {};
    name_read(value, &name);
    return is_within(buf_slice(&name), domain_of(host));
}

static bool is_plain(struct slice s)
{
    return s.n > 0 && slice_is_alnum(s, "-._@+:/");
}

void results_property_write(const char *name, struct slice value, struct buf *out)
{
    AUTO_BUF clean = {};
    value = slice_first(value, VALUE_MAX);
    for (size_t i = 0; i < value.n; i++)
        buf_append_byte(&clean, value.p[i] > ' ' && value.p[i] < 0x7f ? value.p[i] : '?');
    buf_printf(out, " %s=", name);
    if (is_plain(buf_slice(&clean)))
        buf_append_slice(out, buf_slice(&clean));
    else
        buf_append_quoted(out, buf_slice(&clean));
}

static void result_take(struct slice result, struct sender_verdict *v)
{
    const struct slice signer = SLICE_LITERAL("dkim=pass header.d=");
    struct slice rest = slice_from(result, signer.n);
    if (slice_istarts(result, signer))
        verdict_signer_add(v, slice_first(rest, slice_find(rest, ' ')));
    else if (slice_istarts(result, SLICE_LITERAL("dmarc=pass")))
        v->result = VERDICT_PASS;
}

/* The server's field follows Return-Path and any X-Original-To, precedes Received, and has one result on each line. */
struct sender_verdict results_verdict_infer(struct slice message)
{
    struct sender_verdict v = {0};
    struct header_field field;
    size_t at = 0;
    for (unsigned i = 0; i < 2 || slice_ieq(field.name, SLICE_LITERAL("X-Original-To")); i++)
        if (!header_next(message, &at, &field))
            return v;
    if (!slice_ieq(field.name, SLICE_LITERAL("Authentication-Results")))
        return v;
    v.result = VERDICT_UNVERIFIED;
    for (struct slice rest = field.value; rest.n > 0; rest = slice_from(rest, slice_find(rest, '\n') + 1))
        result_take(slice_trim(slice_first(rest, slice_find(rest, '\n'))), &v);
    return v;
}

/* ---- a gateway's results ---- */

enum { FOUND_PASS = 1, FOUND_FAILURE = 2 };

/* Takes ";" or "name=value" off a field's value (2.2). A comment or a quoted string may hold anything that the sender likes. */
static struct slice word_take(struct slice *rest)
{
    struct slice s = slice_from(*rest, blank_end(*rest, 0));
    size_t n = 0;
    for (bool is_quoted = false; n < s.n && (is_quoted || (s.p[n] > ' ' && s.p[n] != '(' && s.p[n] != ';')); n++) {
        is_quoted ^= s.p[n] == '"';
        n += is_quoted && s.p[n] == '\\';
    }
    n = n > 0 ? n : 1;
    *rest = slice_from(s, n);
    return slice_first(s, n);
}

/* The value is a domain or an address, and may be quoted as a whole. */
static bool property_names(struct slice word, struct slice name, struct slice domain)
{
    struct slice value = slice_from(word, name.n);
    if (value.n > 1 && value.p[0] == '"' && value.p[value.n - 1] == '"')
        value = slice_first(slice_from(value, 1), value.n - 2);
    while (slice_find(value, '@') < value.n)
        value = slice_from(value, slice_find(value, '@') + 1);
    return slice_istarts(word, name) && slice_ieq(value, domain);
}

static unsigned field_judge(struct slice rest, struct slice domain)
{
    static const char *const passes[][2] = {
        {"dmarc=pass", "header.from="}, {"dkim=pass", "header.d="}, {"spf=pass", "smtp.mailfrom="}};
    struct slice result = {0};
    unsigned found = 0;
    for (struct slice word; (word = word_take(&rest)).n > 0;) {
        if (word.p[0] == ';' || slice_eq(result, SLICE_LITERAL(";")))
            result = word;
        if (slice_ieq(result, SLICE_LITERAL("dmarc=fail")))
            found |= FOUND_FAILURE;
        for (size_t i = 0; i < sizeof passes / sizeof *passes; i++)
            if (slice_ieq(result, slice_str(passes[i][0])) && property_names(word, slice_str(passes[i][1]), domain))
                found |= FOUND_PASS;
    }
    return found;
}

static bool field_is_of(const struct header_field *field, struct slice id)
{
    AUTO_BUF name = {};
    if (slice_ieq(field->name, SLICE_LITERAL("Authentication-Results")))
        name_read(field->value, &name);
    return buf_len(&name) > 0 && slice_ieq(buf_slice(&name), id);
}

bool results_authenticate(struct slice header, struct slice id, struct slice domain)
{
    struct header_field field;
    unsigned counted = 0, all = 0, fields = 0, hops = 0;
    bool is_below_from = false;
    for (size_t at = 0; header_next(header, &at, &field);) {
        is_below_from |= slice_ieq(field.name, SLICE_LITERAL("From"));
        if (slice_ieq(field.name, SLICE_LITERAL("Received")) && ++hops == 2)
            counted |= all;
        if (!field_is_of(&field, id))
            continue;
        unsigned found = field_judge(field.value, domain);
        if (is_below_from && found != FOUND_PASS)
            return false;
        all |= found;
        counted |= fields++ == 0 ? found : 0;
    }
    return counted == FOUND_PASS;
}
