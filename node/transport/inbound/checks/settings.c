#include "node/transport/inbound/checks/internal.h"

#include "base/bit_prefix.h"
#include "base/inside.h"
#include "base/text.h"

#include <stdio.h>

enum { NETWORK_TEXT_MAX = 64 };
static const char *const obeying[] = {[OBEY_WISHES] = "obey", [OBEY_JUNK] = "junk", [OBEY_MARK] = "mark"};

bool setting_word_next(struct slice *rest, struct slice *word_r)
{
    *word_r = slice_token(rest, ",");
    return word_r->n > 0;
}

/* ---- networks ---- */

struct network {
    struct inside_address address;
    uint64_t bits;
};

/* "192.0.2.0/24", "2001:db8::1" */
static bool network_read(struct slice word, struct network *n_r)
{
    char text[NETWORK_TEXT_MAX];
    size_t slash = slice_find(word, '/');
    snprintf(text, sizeof text, "%.*s", (int)slice_first(word, slash).n, (const char *)word.p);
    bool four = !strchr(text, ':');
    n_r->bits = four ? 32 : 128;
    if (slash >= sizeof text || !inside_parse(text, &n_r->address) ||
        (slash < word.n && slice_u64(slice_from(word, slash + 1), n_r->bits, &n_r->bits)))
        return false;
    n_r->bits += four ? 96 : 0;
    return true;
}

static bool networks_have(struct slice list, const char *client, bool with_private)
{
    struct slice word;
    struct network n;
    struct inside_address a;
    bool known = inside_parse(client, &a);
    if (known && inside_loopback(&a) && strchr(client, ':') && strncmp(client, "::", 2) != 0)
        known = false; /* 127.0.0.1 inside a 6to4 or NAT64 address is not this machine */
    while (setting_word_next(&list, &word))
        if (slice_eq(word, SLICE_LITERAL("private"))
                ? with_private && inside_private(client)
                : known && network_read(word, &n) && bit_prefix_eq(a.b, n.address.b, n.bits))
            return true;
    return false;
}

bool setting_networks_have(struct slice list, const char *client)
{
    return networks_have(list, client, true);
}

bool checks_lists_as_trusted(struct services *s, const char *address)
{
    AUTO_VIEW v = nullptr;
    return store_view_open(s->store, &v) == 0 && networks_have(setting_value(v, SETTING_CHECK_TRUSTED), address, false);
}

struct slice checks_gateway_id(struct services *s, struct arena *a, struct slice address)
{
    AUTO_VIEW v = nullptr;
    struct slice word, id = {0};
    if (store_view_open(s->store, &v))
        return id;
    for (struct slice list = setting_value(v, SETTING_CHECK_GATEWAYS); id.n == 0 && setting_word_next(&list, &word);)
        if (networks_have(slice_first(word, slice_find(word, '=')), arena_str(a, address), false))
            id = arena_copy(a, slice_from(word, slice_find(word, '=') + 1));
    return id;
}

bool checks_wanted(struct services *s, const char *client)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->store, &v))
        return true;
    return !setting_equals(v, SETTING_CHECK_MAIL, "no") &&
           !setting_networks_have(setting_value(v, SETTING_CHECK_TRUSTED), client);
}

static bool is_set(struct services *s, enum setting_id id, const char *value)
{
    AUTO_VIEW v = nullptr;
    return store_view_open(s->store, &v) == 0 && setting_equals(v, id, value);
}

bool checks_wanted_of_users(struct services *s)
{
    return (s->checks->filter || s->checks->milter_n) && !is_set(s, SETTING_FILTER_USERS, "no");
}

unsigned checks_stop_after(struct services *s)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->store, &v))
        return 0;
    uint64_t n = setting_number(v, SETTING_FILTER_STOP_AFTER, CHECK_STOP_MAX);
    return (unsigned)n;
}

/* ---- what is done about it ---- */

/* "example.org", or ".example.org" for those below it. */
static bool excepted(struct slice list, struct slice domain)
{
    struct slice word;
    while (setting_word_next(&list, &word)) {
        bool below = word.p[0] == '.' && domain.n > word.n;
        if (slice_ieq(word, below ? slice_from(domain, domain.n - word.n) : domain))
            return true;
    }
    return false;
}

enum dmarc_obeying setting_obeying(struct services *s, const char *author)
{
    AUTO_VIEW v = nullptr;
    enum dmarc_obeying o = OBEY_WISHES;
    if (store_view_open(s->store, &v))
        return OBEY_MARK;
    for (unsigned i = 0; i <= OBEY_MARK; i++)
        if (setting_equals(v, SETTING_CHECK_DMARC, obeying[i]))
            o = (enum dmarc_obeying)i;
    if (excepted(setting_value(v, SETTING_CHECK_EXCEPT), slice_str(author)))
        o = OBEY_MARK;
    return o;
}

bool setting_checks_mail(struct services *s)
{
    return !is_set(s, SETTING_CHECK_MAIL, "no");
}

bool setting_filter_defers(struct services *s)
{
    return is_set(s, SETTING_FILTER_ON_FAILURE, "defer");
}

/* ---- when they are set ---- */

int networks_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct slice word;
    struct network n;
    (void)v;
    while (setting_word_next(&value, &word))
        if (!slice_eq(word, SLICE_LITERAL("private")) && !slice_eq(word, SLICE_LITERAL("none")) &&
            !network_read(word, &n))
            return err_set(e, ERR_INVALID,
                           "%s: expected networks such as \"127.0.0.1 192.0.2.0/24\", or none, but got %.*s", name,
                           (int)slice_first(word, NETWORK_TEXT_MAX).n, (const char *)word.p);
    return 0;
}

int gateways_setting_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    struct slice word;
    struct network n;
    while (setting_word_next(&value, &word))
        if (slice_find(word, '=') + 1 >= word.n || !network_read(slice_first(word, slice_find(word, '=')), &n))
            return err_set(e, ERR_INVALID,
                           "%s: expected NETWORK=AUTHSERV-ID, such as 192.0.2.7=mx.example.org, but got %.*s", name,
                           (int)slice_first(word, NETWORK_TEXT_MAX).n, (const char *)word.p);
    return 0;
}

int except_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct slice word;
    (void)v;
    while (setting_word_next(&value, &word))
        if (slice_find(slice_from(word, 1), '.') == word.n - 1 || slice_find(word, '@') < word.n ||
            slice_find(word, '*') < word.n)
            return err_set(e, ERR_INVALID, "%s: expected domains such as \"example.org .example.com\", but got %.*s",
                           name, (int)slice_first(word, NETWORK_TEXT_MAX).n, (const char *)word.p);
    return 0;
}
