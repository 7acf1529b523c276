#include "node/inbound/checks/internal.h"

#include "node/runtime/inside.h"

#include <stdio.h>

enum { NETWORK_TEXT_MAX = 64 };
static const char *const obeying[] = {[OBEY_WISHES] = "obey", [OBEY_JUNK] = "junk", [OBEY_MARK] = "mark"};

bool setting_word_next(struct slice *rest, struct slice *word_r)
{
    size_t n = 0;
    while (rest->n > 0 && (rest->p[0] <= ' ' || rest->p[0] == ','))
        *rest = slice_from(*rest, 1);
    while (n < rest->n && rest->p[n] > ' ' && rest->p[n] != ',')
        n++;
    *word_r = slice_first(*rest, n);
    *rest = slice_from(*rest, n);
    return n > 0;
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

static bool within(const struct inside_address *a, const struct network *n)
{
    unsigned whole = (unsigned)n->bits / 8, rest = n->bits % 8;
    if (memcmp(a->b, n->address.b, whole) != 0)
        return false;
    return rest == 0 || (a->b[whole] ^ n->address.b[whole]) >> (8 - rest) == 0;
}

bool setting_networks_have(struct slice list, const char *client)
{
    struct slice word;
    struct network n;
    struct inside_address a;
    bool known = inside_parse(client, &a);
    while (setting_word_next(&list, &word))
        if (slice_eq(word, SLICE_LITERAL("private")) ? inside_private(client)
                                                     : known && network_read(word, &n) && within(&a, &n))
            return true;
    return false;
}

bool checks_wanted(struct services *s, const char *client)
{
    struct store_view *v;
    struct slice on, list;
    if (store_view_open(s->store, &v))
        return false;
    bool wanted = store_setting_get(v, SLICE_LITERAL("check.mail"), &on) || !slice_eq(on, SLICE_LITERAL("no"));
    if (store_setting_get(v, SLICE_LITERAL("check.trusted"), &list))
        list = SLICE_LITERAL("private");
    wanted = wanted && !setting_networks_have(list, client);
    store_view_close(&v);
    return wanted;
}

/* "yes" and "no": the other one than the default has to be said. */
static bool is_set(struct services *s, const char *name, const char *value)
{
    struct store_view *v;
    struct slice is;
    if (store_view_open(s->store, &v))
        return false;
    bool set = store_setting_get(v, slice_str(name), &is) == 0 && slice_eq(is, slice_str(value));
    store_view_close(&v);
    return set;
}

bool checks_wanted_of_users(struct services *s)
{
    return (s->checks->filter || s->checks->milter_n) && !is_set(s, "filter.users", "no");
}

unsigned checks_stop_after(struct services *s)
{
    struct store_view *v;
    struct slice value;
    uint64_t n = CHECK_STOP_AFTER;
    if (store_view_open(s->store, &v))
        return 0;
    if (store_setting_get(v, SLICE_LITERAL("filter.stop_after"), &value) || slice_u64(value, CHECK_STOP_MAX, &n))
        n = CHECK_STOP_AFTER;
    store_view_close(&v);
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
    struct store_view *v;
    struct slice value;
    enum dmarc_obeying o = OBEY_WISHES;
    if (store_view_open(s->store, &v))
        return OBEY_MARK;
    for (unsigned i = 0; store_setting_get(v, SLICE_LITERAL("check.dmarc"), &value) == 0 && i <= OBEY_MARK; i++)
        if (slice_eq(value, slice_str(obeying[i])))
            o = (enum dmarc_obeying)i;
    if (store_setting_get(v, SLICE_LITERAL("check.except"), &value) == 0 && excepted(value, slice_str(author)))
        o = OBEY_MARK;
    store_view_close(&v);
    return o;
}

bool setting_filter_defers(struct services *s)
{
    return is_set(s, "filter.on_failure", "defer");
}

/* ---- when they are set ---- */

static int failure_check(struct slice value, struct err_detail *e)
{
    if (slice_eq(value, SLICE_LITERAL("accept")) || slice_eq(value, SLICE_LITERAL("defer")))
        return 0;
    return err_set(e, ERR_INVALID, "filter.on_failure: write accept or defer");
}

static bool yes_or_no(struct slice value)
{
    return slice_eq(value, SLICE_LITERAL("yes")) || slice_eq(value, SLICE_LITERAL("no"));
}

static int mail_check(struct slice value, struct err_detail *e)
{
    return yes_or_no(value) ? 0 : err_set(e, ERR_INVALID, "check.mail: write yes or no");
}

static int learn_check(struct slice value, struct err_detail *e)
{
    return yes_or_no(value) ? 0 : err_set(e, ERR_INVALID, "filter.learn: write yes or no");
}

static int users_check(struct slice value, struct err_detail *e)
{
    return yes_or_no(value) ? 0 : err_set(e, ERR_INVALID, "filter.users: write yes or no");
}

static int stop_check(struct slice value, struct err_detail *e)
{
    uint64_t n;
    return slice_u64(value, CHECK_STOP_MAX, &n) == 0
               ? 0
               : err_set(e, ERR_INVALID, "filter.stop_after: write a number up to %d; 0: never", CHECK_STOP_MAX);
}

static int dmarc_check(struct slice value, struct err_detail *e)
{
    for (unsigned i = 0; i <= OBEY_MARK; i++)
        if (slice_eq(value, slice_str(obeying[i])))
            return 0;
    return err_set(e, ERR_INVALID, "check.dmarc: write obey, junk or mark");
}

static int networks_check(struct slice value, struct err_detail *e)
{
    struct slice word;
    struct network n;
    while (setting_word_next(&value, &word))
        if (!slice_eq(word, SLICE_LITERAL("private")) && !slice_eq(word, SLICE_LITERAL("none")) &&
            !network_read(word, &n))
            return err_set(e, ERR_INVALID, "write networks, as \"private 192.0.2.0/24\", or none; not %.*s",
                           (int)slice_first(word, NETWORK_TEXT_MAX).n, (const char *)word.p);
    return 0;
}

static int except_check(struct slice value, struct err_detail *e)
{
    struct slice word;
    while (setting_word_next(&value, &word))
        if (slice_find(slice_from(word, 1), '.') == word.n - 1 || slice_find(word, '@') < word.n ||
            slice_find(word, '*') < word.n)
            return err_set(e, ERR_INVALID, "check.except: write domains, as \"example.org .example.com\"; not %.*s",
                           (int)slice_first(word, NETWORK_TEXT_MAX).n, (const char *)word.p);
    return 0;
}

int check_setting_check(struct slice name, struct slice value, struct err_detail *e)
{
    static const struct {
        const char *name;
        int (*check)(struct slice value, struct err_detail *e);
    } settings[] = {{"check.mail", mail_check},
                    {"check.dmarc", dmarc_check},
                    {"check.trusted", networks_check},
                    {"check.except", except_check},
                    {"filter.learn", learn_check},
                    {"filter.on_failure", failure_check},
                    {"filter.stop_after", stop_check},
                    {"filter.users", users_check},
                    {"check.lists", lists_setting_check},
                    {"check.greylist", grey_setting_check},
                    {"network.connections", traffic_setting_check},
                    {"network.messages", traffic_setting_check},
                    {"network.recipients", traffic_setting_check},
                    {"network.except", networks_check}};
    for (unsigned i = 0; i < sizeof settings / sizeof settings[0]; i++)
        if (slice_eq(name, slice_str(settings[i].name)))
            return settings[i].check(value, e);
    return ERR_NOTFOUND;
}
