#include "protocol/spf/internal.h"

#include "base/bit_prefix.h"

#include <arpa/inet.h>
#include <ctype.h>

enum domain_use { DOMAIN_NONE, DOMAIN_MAY, DOMAIN_MUST };
static const struct mechanism {
    const char *name;
    enum spf_term_kind kind;
    enum domain_use domain;
    bool bits;
} mechanisms[] = {
    {"all", TERM_ALL, DOMAIN_NONE, false}, {"include", TERM_INCLUDE, DOMAIN_MUST, false},
    {"a", TERM_A, DOMAIN_MAY, true},       {"mx", TERM_MX, DOMAIN_MAY, true},
    {"ptr", TERM_PTR, DOMAIN_MAY, false},  {"exists", TERM_EXISTS, DOMAIN_MUST, false},
    {"ip4", TERM_IP4, DOMAIN_NONE, false}, {"ip6", TERM_IP6, DOMAIN_NONE, false},
};
enum { MECHANISMS = sizeof mechanisms / sizeof mechanisms[0], ADDRESS_TEXT = 46 };

/* ---- addresses ---- */

static bool network_read(struct slice text, int family, struct spf_address *a)
{
    char copy[ADDRESS_TEXT + 1];
    if (!slice_copy(copy, sizeof copy, text) || slice_find(text, 0) < text.n)
        return false;
    a->n = family == AF_INET ? 4 : 16;
    return inet_pton(family, copy, a->b) == 1;
}

bool spf_address_read(const char *text, struct spf_address *a_r)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    *a_r = (struct spf_address){0};
    if (network_read(slice_str(text), AF_INET, a_r))
        return true;
    if (!network_read(slice_str(text), AF_INET6, a_r))
        return false;
    if (memcmp(a_r->b, mapped, sizeof mapped) == 0) {
        memmove(a_r->b, a_r->b + 12, 4);
        a_r->n = 4;
    }
    return true;
}

bool spf_address_within(const struct spf_address *a, const struct spf_address *network, unsigned bits)
{
    return a->n == network->n && bit_prefix_eq(a->b, network->b, bits);
}

/* ---- terms ---- */

/* Takes "/24" off the end of the text, with `bars` bars. False: there is one, and it is too long a number or written with
 * a zero in front. */
static bool bits_take(struct slice *text, size_t bars, unsigned most, unsigned *bits_r)
{
    size_t at = text->n;
    uint64_t n;
    while (at > 0 && isdigit(text->p[at - 1]))
        at--;
    if (at == text->n || at < bars || text->p[at - 1] != '/' || text->p[at - bars] != '/')
        return true;
    struct slice figures = slice_from(*text, at);
    if (slice_u64(figures, most, &n) || (figures.n > 1 && figures.p[0] == '0'))
        return false;
    *bits_r = (unsigned)n;
    text->n = at - bars;
    return true;
}

static bool ip_read(struct slice value, struct spf_term *t)
{
    bool four = t->kind == TERM_IP4;
    return value.n > 0 && value.p[0] == ':' && bits_take(&value, 1, four ? 32 : 128, four ? &t->bits4 : &t->bits6) &&
           network_read(slice_from(value, 1), four ? AF_INET : AF_INET6, &t->network);
}

/* value: what follows the name, ":example.org/24//64" at most. */
static bool mechanism_read(const struct mechanism *m, struct slice value, struct spf_term *t)
{
    t->kind = m->kind;
    if (m->kind == TERM_IP4 || m->kind == TERM_IP6)
        return ip_read(value, t);
    if (m->bits && !(bits_take(&value, 2, 128, &t->bits6) && bits_take(&value, 1, 32, &t->bits4)))
        return false;
    if (value.n == 0)
        return m->domain != DOMAIN_MUST;
    t->domain = slice_from(value, 1);
    return value.p[0] == ':' && m->domain != DOMAIN_NONE && spf_domain_good(t->domain);
}

static bool modifier_read(struct slice name, struct slice value, struct spf_term *t)
{
    bool redirect = slice_ieq(name, SLICE_LITERAL("redirect")), exp = slice_ieq(name, SLICE_LITERAL("exp"));
    t->kind = redirect ? TERM_REDIRECT : exp ? TERM_EXP : TERM_OTHER;
    t->domain = value;
    return redirect || exp ? spf_domain_good(value) : spf_macros_expand(value, NULL, NULL);
}

static size_t name_length(struct slice s)
{
    return s.n > 0 && ascii_is_letter(s.p[0]) ? slice_span_alnum(s, "-_.") : 0;
}

static bool term_read(struct slice text, struct spf_term *t)
{
    bool qualified = text.n > 0 && text.p[0] && strchr("+-~?", text.p[0]);
    *t = (struct spf_term){.qualifier = qualified ? (char)text.p[0] : '+', .bits4 = 32, .bits6 = 128};
    text = slice_from(text, qualified);
    struct slice name = slice_first(text, name_length(text)), value = slice_from(text, name.n);
    if (value.n > 0 && value.p[0] == '=')
        return !qualified && name.n > 0 && modifier_read(name, slice_from(value, 1), t);
    for (unsigned i = 0; i < MECHANISMS; i++)
        if (slice_ieq(name, slice_str(mechanisms[i].name)))
            return mechanism_read(&mechanisms[i], value, t);
    return false;
}

/* The next word; false at the end. */
static bool word_next(struct slice record, size_t *at, struct slice *word_r)
{
    *at += slice_span(slice_from(record, *at), " ");
    struct slice rest = slice_from(record, *at);
    *word_r = slice_first(rest, slice_find(rest, ' '));
    *at += word_r->n;
    return word_r->n > 0;
}

bool spf_term_next(struct slice record, size_t *at, struct spf_term *t_r)
{
    struct slice word;
    return word_next(record, at, &word) && term_read(word, t_r);
}

bool spf_record_good(struct slice record)
{
    struct slice word;
    struct spf_term t;
    unsigned seen[TERM_OTHER + 1] = {0};
    for (size_t at = 0; word_next(record, &at, &word); seen[t.kind]++)
        if (!term_read(word, &t))
            return false;
    return seen[TERM_REDIRECT] <= 1 && seen[TERM_EXP] <= 1;
}
