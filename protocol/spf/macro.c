#include "base/percent.h"
#include "base/trim.h"
#include "protocol/spf/internal.h"

#include <ctype.h>

enum { PARTS_MAX = 512, MACROS_MAX = 32 /* of a name: each may stand for more than a whole name holds */ };
static const char letters[] = "slodiphv", delimiters[] = ".-+,/_=";

/* "%{d2r-}": the letter, how many parts from the right (0: all), whether reversed, at which signs it is cut. */
struct macro {
    char letter;
    unsigned keep;
    bool reverse;
    struct slice cut;
};

/* in: behind "%{". Octets taken, the brace included; 0: it is none. */
static size_t macro_read(struct slice in, struct macro *m)
{
    size_t at = 1;
    if (in.n == 0 || !ascii_is_in((uint8_t)tolower(in.p[0]), letters))
        return 0;
    *m = (struct macro){.letter = (char)in.p[0]};
    for (; at < in.n && isdigit(in.p[at]); at++)
        m->keep = m->keep > PARTS_MAX ? m->keep : m->keep * 10 + (in.p[at] - '0');
    if (at > 1 && m->keep == 0)
        return 0;
    m->reverse = at < in.n && tolower(in.p[at]) == 'r';
    at += m->reverse;
    size_t from = at;
    at += slice_span(slice_from(in, at), delimiters);
    m->cut = at > from ? slice_make(in.p + from, at - from) : SLICE_LITERAL(".");
    return at < in.n && in.p[at] == '}' ? at + 1 : 0;
}

void spf_address_reversed(const struct spf_address *a, struct buf *out)
{
    for (unsigned i = a->n; i-- > 0;)
        if (a->n == 4)
            buf_printf(out, "%u%s", a->b[i], i ? "." : "");
        else
            buf_printf(out, "%x.%x%s", a->b[i] & 15u, a->b[i] >> 4u, i ? "." : "");
}

static void address_write(const struct spf_address *a, struct buf *out)
{
    for (unsigned i = 0; i < a->n; i++)
        if (a->n == 4)
            buf_printf(out, "%s%u", i ? "." : "", a->b[i]);
        else
            buf_printf(out, "%s%x.%x", i ? "." : "", a->b[i] >> 4u, a->b[i] & 15u);
}

static void value_write(char letter, const struct spf_macros *m, struct buf *out)
{
    switch (tolower((unsigned char)letter)) {
    case 's':
        buf_append_slice(out, m->sender);
        break;
    case 'l':
        buf_append_slice(out, m->local);
        break;
    case 'o':
        buf_append_slice(out, m->sender_domain);
        break;
    case 'd':
        buf_append_slice(out, m->domain);
        break;
    case 'i':
        address_write(m->client, out);
        break;
    case 'p':
        buf_append_slice(out, m->name);
        break;
    case 'h':
        buf_append_slice(out, m->helo);
        break;
    default:
        buf_append_str(out, m->client->n == 4 ? "in-addr" : "ip6");
    }
}

/* What is beyond PARTS_MAX stays in the last part. */
static unsigned parts_cut(struct slice value, struct slice cut, struct slice part[PARTS_MAX])
{
    unsigned n = 0;
    size_t from = 0;
    for (size_t i = 0; i < value.n && n + 1 < PARTS_MAX; i++)
        if (slice_find(cut, value.p[i]) < cut.n) {
            part[n++] = slice_make(value.p + from, i - from);
            from = i + 1;
        }
    part[n++] = slice_from(value, from);
    return n;
}

/* A letter in capitals: as in a URL (7.3). */
static void part_write(struct slice part, bool escaped, struct buf *out)
{
    if (escaped)
        percent_encode(part, PERCENT_UNRESERVED, out);
    else
        buf_append_slice(out, part);
}

static void macro_write(const struct macro *c, const struct spf_macros *m, struct buf *out)
{
    AUTO_BUF value = {};
    struct slice part[PARTS_MAX];
    value_write(c->letter, m, &value);
    unsigned n = parts_cut(buf_slice(&value), c->cut, part);
    unsigned from = c->keep && c->keep < n ? n - c->keep : 0;
    for (unsigned i = from; i < n; i++) {
        part_write(part[c->reverse ? n - 1 - i : i], isupper((unsigned char)c->letter), out);
        if (i + 1 < n)
            buf_append_byte(out, '.');
    }
}

/* in: behind a "%". Octets taken, 0: that is none. */
static size_t percent_write(struct slice in, const struct spf_macros *m, struct buf *out)
{
    static const char signs[] = "%_-";
    static const char *const meant[] = {"%", " ", "%20"};
    struct macro c;
    if (in.n > 0 && ascii_is_in(in.p[0], signs)) {
        if (m)
            buf_append_str(out, meant[strchr(signs, in.p[0]) - signs]);
        return 1;
    }
    size_t used = in.n > 0 && in.p[0] == '{' ? macro_read(slice_from(in, 1), &c) : 0;
    if (used && m)
        macro_write(&c, m, out);
    return used ? used + 1 : 0;
}

bool spf_macros_expand(struct slice text, const struct spf_macros *m, struct buf *out)
{
    for (size_t at = 0; at < text.n; at++) {
        if (text.p[at] <= ' ' || text.p[at] > '~')
            return false;
        if (text.p[at] != '%') {
            if (m)
                buf_append_byte(out, text.p[at]);
            continue;
        }
        size_t used = percent_write(slice_from(text, at + 1), m, out);
        if (used == 0)
            return false;
        at += used;
    }
    return true;
}

bool spf_macros_want_name(struct slice text)
{
    for (size_t i = 0; i + 2 < text.n; i++)
        if (text.p[i] == '%' && text.p[i + 1] == '{' && (text.p[i + 2] | 0x20) == 'p')
            return true;
    return false;
}

/* toplabel (7.1): letters, figures, hyphens within, and not figures alone. */
static bool top_label_good(struct slice l)
{
    bool letter = false;
    for (size_t i = 0; i < l.n; i++) {
        bool hyphen = l.p[i] == '-' && i > 0 && i + 1 < l.n;
        if (!isalnum(l.p[i]) && !hyphen)
            return false;
        letter = letter || !isdigit(l.p[i]);
    }
    return letter;
}

static unsigned macros_count(struct slice text)
{
    unsigned n = 0;
    for (size_t i = 1; i < text.n; i++)
        n += text.p[i - 1] == '%' && text.p[i] == '{';
    return n;
}

bool spf_domain_good(struct slice text)
{
    if (text.n == 0 || macros_count(text) > MACROS_MAX || !spf_macros_expand(text, NULL, NULL))
        return false;
    if (text.p[text.n - 1] == '}') /* the text is good, so a macro ends here, or a name that has a brace */
        for (size_t i = text.n - 1; i-- > 0 && text.p[i] != '}';)
            if (text.p[i] == '{')
                return i > 0 && text.p[i - 1] == '%';
    if (text.p[text.n - 1] == '.')
        text.n--;
    const size_t dot = last_part_start(text, '.');
    return dot > 0 && top_label_good(slice_from(text, dot));
}
