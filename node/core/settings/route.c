#include "node/core/settings/route.h"

#include "base/auto.h"
#include "base/order.h"
#include "node/core/settings/route_credentials.h"
#include "node/core/settings/route_password.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/idn.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { RATE_MAX = 1000000, LABEL_MAX = 63, NAME_TEXT_MAX = 253 };

struct host {
    char *name;
    unsigned n;
    const char *addresses[ROUTE_ADDRESSES_MAX];
};

struct table {
    void *rows;
    size_t row; /* bytes of one */
    unsigned n, room;
};

struct routes {
    struct table routes, pools, hosts; /* sorted by their first member, a string */
    struct route fallback;
    bool has_senders;
};

/* ---- lines ---- */

struct lines {
    struct slice rest;
    const char *name;
    unsigned line;
    struct err_detail *e;
};

__attribute__((format(printf, 2, 3))) static int fail(struct lines *l, const char *format, ...)
{
    char what[400];
    va_list ap;
    va_start(ap, format);
    vsnprintf(what, sizeof what, format, ap);
    va_end(ap);
    return err_set(l->e, ERR_INVALID, "%s, line %u: %s", l->name, l->line, what);
}

/* The next line that says something. */
static bool line_next(struct lines *l, struct slice *line_r)
{
    while (l->rest.n) {
        const size_t n = route_text_span(l->rest, "\n;");
        struct slice line = slice_first(l->rest, n);
        l->rest = slice_from(l->rest, n + 1);
        l->line++;
        if (line.n && line.p[line.n - 1] == '\r')
            line.n--;
        line = slice_trim(line);
        if (line.n && line.p[0] != '#') {
            *line_r = line;
            return true;
        }
    }
    return false;
}

static char *lower(struct slice s)
{
    char *out = mem_strndup(s);
    slice_lower(out, slice_str(out));
    return out;
}

/* Length and characters: what goes into logs and over the wire must not end a line early. */
static bool text_fits(struct slice s, size_t max)
{
    if (s.n == 0 || s.n > max)
        return false;
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] < ' ' || s.p[i] == 127)
            return false;
    return true;
}

static bool word_ok(struct slice s)
{
    return text_fits(s, ROUTE_TEXT_MAX) && slice_find(s, ' ') == s.n;
}

/* ---- tables ---- */

static void *row_new(struct table *t)
{
    if (t->n == t->room) {
        t->room = t->room ? 2 * t->room : 16;
        t->rows = mem_realloc(t->rows, t->room * t->row);
    }
    void *row = (char *)t->rows + t->n++ * t->row;
    memset(row, 0, t->row);
    return row;
}

static void *row_at(const struct table *t, unsigned i)
{
    return (char *)t->rows + i * t->row;
}

static int table_sort(struct lines *l, struct table *t)
{
    if (t->n)
        qsort(t->rows, t->n, t->row, order_string);
    for (unsigned i = 1; i < t->n; i++)
        if (order_string(row_at(t, i - 1), row_at(t, i)) == 0)
            return err_set(l->e, ERR_INVALID, "%s: duplicate entry \"%s\"", l->name, *(char **)row_at(t, i));
    return 0;
}

static void *row_find(const struct table *t, const char *key)
{
    return t->n ? bsearch(&key, t->rows, t->n, t->row, order_string) : NULL;
}

/* ---- addresses ---- */

bool route_is_address(struct slice text)
{
    char copy[64];
    struct in6_addr scratch;
    if (text.n == 0 || text.n >= sizeof copy || memchr(text.p, 0, text.n))
        return false;
    memcpy(copy, text.p, text.n);
    copy[text.n] = 0;
    return inet_pton(AF_INET, copy, &scratch) == 1 || inet_pton(AF_INET6, copy, &scratch) == 1;
}

/* Labels of letters, digits, hyphens and underscores. The last one begins with a letter. */
bool route_is_dns_name(struct slice name)
{
    size_t start = 0;
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] == '.' && i > start)
            start = i + 1;
        else if (i - start == LABEL_MAX || !(isalnum(name.p[i]) || name.p[i] == '-' || name.p[i] == '_'))
            return false;
    }
    return name.n <= NAME_TEXT_MAX && start > 0 && start < name.n && isalpha(name.p[start]);
}

enum route_family route_family_of(const char *address)
{
    return strchr(address, ':') != strrchr(address, ':') ? ROUTE_IPV6 : ROUTE_IPV4; /* one colon precedes a port */
}

static int port_parse(struct slice text, uint16_t *port_r)
{
    uint64_t port;
    if (slice_u64(text, 65535, &port) || port == 0)
        return ERR_INVALID;
    *port_r = (uint16_t)port;
    return 0;
}

int route_host_split(struct slice text, struct slice *host_r, uint16_t *port, bool *brackets_r)
{
    *brackets_r = text.n && text.p[0] == '[';
    *host_r = text;
    if (*brackets_r) {
        size_t end = slice_find(text, ']');
        if (end == text.n)
            return ERR_INVALID;
        *host_r = slice_make(text.p + 1, end - 1);
        text = slice_from(text, end + 1);
        if (text.n == 0)
            return host_r->n ? 0 : ERR_INVALID;
        return host_r->n == 0 || text.p[0] != ':' ? ERR_INVALID : port_parse(slice_from(text, 1), port);
    }
    if (route_is_address(text))
        return 0;
    size_t colon = slice_find(text, ':');
    *host_r = slice_first(text, colon);
    if (host_r->n == 0)
        return ERR_INVALID;
    return colon == text.n ? 0 : port_parse(slice_from(text, colon + 1), port);
}

int route_address(struct slice text, uint16_t port, char *out, size_t n)
{
    struct slice host;
    bool brackets;
    if (text.n > 128 || route_host_split(text, &host, &port, &brackets) || !route_is_address(host))
        return ERR_INVALID;
    bool six = slice_find(host, ':') < host.n;
    int len = snprintf(out, n, six ? "[%.*s]:%u" : "%.*s:%u", (int)host.n, (const char *)host.p, port);
    return len < 0 || (size_t)len >= n ? ERR_INVALID : 0;
}

/* ---- queue.routes ---- */

int route_tls_parse(struct slice v, enum smtp_tls_policy *tls_r)
{
    static const char *const names[] = {"may", "none", "require", "verify", "wrapped"};
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (slice_eq(v, slice_str(names[i]))) {
            *tls_r = (enum smtp_tls_policy)i;
            return 0;
        }
    return ERR_INVALID;
}

static int route_host_set(struct lines *l, struct route *r, struct slice v)
{
    struct slice host;
    bool brackets;
    if (route_host_split(v, &host, &r->port, &brackets))
        return fail(l, "host=%.*s: expected host=NAME, host=NAME:PORT or host=[NAME]:PORT", (int)v.n,
                    (const char *)v.p);
    mem_free(r->host);
    r->host = lower(host);
    r->direct = brackets || route_is_address(host);
    return 0;
}

static int route_family_set(struct lines *l, struct route *r, struct slice v)
{
    r->unused[ROUTE_IPV4] = slice_ieq(v, SLICE_LITERAL("ipv6"));
    r->unused[ROUTE_IPV6] = slice_ieq(v, SLICE_LITERAL("ipv4"));
    if (r->unused[ROUTE_IPV4] || r->unused[ROUTE_IPV6] || slice_ieq(v, SLICE_LITERAL("any")))
        return 0;
    return fail(l, "family=%.*s: expected ipv4, ipv6 or any", (int)v.n, (const char *)v.p);
}

/* auth=, dkim= and rewrite=. ERR_NOTFOUND: it is another key. */
static int provider_key_set(struct lines *l, struct route *r, struct slice key, struct slice v)
{
    static const char *const dkim_names[] = {"all", "rsa", "ed25519", "none"};
    if (slice_eq(key, SLICE_LITERAL("auth"))) {
        r->oauth = slice_ieq(v, SLICE_LITERAL("oauth"));
        return r->oauth || slice_ieq(v, SLICE_LITERAL("password")) ? 0 : fail(l, "auth=: expected password or oauth");
    }
    if (slice_eq(key, SLICE_LITERAL("dkim"))) {
        for (r->dkim = ROUTE_DKIM_ALL; !slice_ieq(v, slice_str(dkim_names[r->dkim])); r->dkim++)
            if (r->dkim == ROUTE_DKIM_NONE)
                return fail(l, "dkim=: expected all, rsa, ed25519 or none");
        return 0;
    }
    if (!slice_eq(key, SLICE_LITERAL("rewrite")))
        return ERR_NOTFOUND;
    const size_t at = slice_find(v, '@');
    mem_free(r->rewrite);
    r->rewrite = slice_ieq(v, SLICE_LITERAL("no")) ? NULL : mem_strndup(v);
    if (!r->rewrite || slice_ieq(v, SLICE_LITERAL("yes")) ||
        (idn_is_ascii(v) && mime_is_dot_atom(slice_first(v, at)) && mime_is_dot_atom(slice_from(v, at + 1))))
        return 0;
    return fail(l, "rewrite=: expected yes, no, or a mail address in ASCII");
}

static bool is_sealed(struct slice password)
{
    return slice_istarts(password, SLICE_LITERAL("sealed:"));
}

static int oauth_check(struct lines *l, const struct route *r)
{
    struct oauth_credentials credentials;
    struct err_detail why;
    if (!r->host || !r->password)
        return fail(l, "auth=oauth requires host=, user= and password=");
    if (is_sealed(slice_str(r->password)))
        return 0;
    if (route_credentials_parse(r->password, &credentials, &why) != 0)
        return fail(l, "password= with auth=oauth: %.300s", why.text);
    oauth_credentials_close(&credentials);
    return 0;
}

static int route_key_set(struct lines *l, struct route *r, struct slice key, struct slice v)
{
    int rc = provider_key_set(l, r, key, v);
    if (rc != ERR_NOTFOUND)
        return rc;
    if (slice_eq(key, SLICE_LITERAL("host")))
        return route_host_set(l, r, v);
    if (slice_eq(key, SLICE_LITERAL("tls"))) {
        r->has_tls = true;
        return route_tls_parse(v, &r->tls)
                   ? fail(l, "tls=%.*s: expected may, none, require, verify or wrapped", (int)v.n, (const char *)v.p)
                   : 0;
    }
    if (slice_eq(key, SLICE_LITERAL("family")))
        return route_family_set(l, r, v);
    if (slice_eq(key, SLICE_LITERAL("hold"))) {
        r->hold = slice_eq(v, SLICE_LITERAL("yes"));
        return r->hold ? 0 : fail(l, "hold: use hold=yes, or omit it");
    }
    if (slice_eq(key, SLICE_LITERAL("rate"))) {
        uint64_t n;
        int bad = slice_u64(v, RATE_MAX, &n) || n == 0;
        r->rate = bad ? 0 : (unsigned)n;
        return bad ? fail(l, "rate=%.*s: expected messages per hour, such as rate=500", (int)v.n, (const char *)v.p)
                   : 0;
    }
    if (slice_eq(key, SLICE_LITERAL("source")) && !route_is_address(v))
        return fail(l, "source=%.*s: expected an IP address, such as source=192.0.2.1", (int)v.n, (const char *)v.p);
    char **to = slice_eq(key, SLICE_LITERAL("user"))       ? &r->user
                : slice_eq(key, SLICE_LITERAL("password")) ? &r->password
                : slice_eq(key, SLICE_LITERAL("source"))   ? &r->source
                                                           : NULL;
    if (!to)
        return fail(l,
                    "unknown key %.*s: expected host=, tls=, user=, password=, source=, family=, rate=, hold=, "
                    "auth=, dkim= or rewrite=",
                    (int)key.n, (const char *)key.p);
    AUTO_SECRET password = {};
    if (to == &r->password)
        route_password_read(v, &password);
    mem_free(*to);
    *to = mem_strndup(to == &r->password ? buf_slice(&password) : v);
    return 0;
}

static int route_check(struct lines *l, struct route *r)
{
    if (!r->user != !r->password)
        return fail(l, "user= and password= must be set together");
    if (r->source && r->unused[route_family_of(r->source)])
        return fail(l, "source=%s is not an address of the family in family=", r->source);
    if (r->user && !r->has_tls)
        r->tls = SMTP_TLS_VERIFY;
    if (r->user && (r->tls == SMTP_TLS_NONE || r->tls == SMTP_TLS_MAY))
        return fail(l, "a password requires TLS: use tls=verify, require or wrapped");
    if (r->pattern[0] == '@' && (r->hold || r->rate))
        return fail(l, "hold= and rate= apply by destination, and cannot be part of a sender's route");
    return r->oauth ? oauth_check(l, r) : 0;
}

static int route_row(struct lines *l, void *row, struct slice line)
{
    struct route *r = row;
    struct slice pattern = slice_word(&line);
    r->pattern = mem_strdup("");
    if (!slice_eq(pattern, SLICE_LITERAL("*"))) {
        const struct slice name = slice_from(pattern, slice_istarts(pattern, SLICE_LITERAL("@")));
        if (!word_ok(name) || slice_find(name, '@') < name.n || slice_istarts(pattern, SLICE_LITERAL("@.")) ||
            slice_find(pattern, '*') < pattern.n || slice_find(pattern, '=') < pattern.n ||
            slice_eq(pattern, SLICE_LITERAL(".")))
            return fail(l,
                        "%.*s: expected a domain, .domain for its subdomains, * for all other domains, or "
                        "@domain for a sender's",
                        (int)slice_first(pattern, 200).n, (const char *)pattern.p);
        mem_free(r->pattern);
        r->pattern = lower(pattern);
    }
    while ((line = slice_trim(line)).n) {
        const struct slice word = slice_first(line, route_text_span(line, " \t"));
        line = slice_from(line, word.n);
        size_t equal = slice_find(word, '=');
        struct slice v = slice_from(word, equal + 1);
        const bool is_password = slice_istarts(word, SLICE_LITERAL("password="));
        if (is_password && !text_fits(v, is_sealed(v) ? 2 * ROUTE_PASSWORD_MAX : ROUTE_PASSWORD_MAX))
            return fail(l, "password=: expected 1 to %d bytes", ROUTE_PASSWORD_MAX);
        if (equal == word.n && r->password)
            return fail(l, "expected key=value; write a password with spaces as password=\"two words\"");
        if (!is_password && (equal == word.n || !word_ok(v)))
            return fail(l, "%.*s: expected key=value", (int)slice_first(word, 200).n, (const char *)word.p);
        if (route_key_set(l, r, slice_first(word, equal), v))
            return ERR_INVALID;
    }
    return route_check(l, r);
}

/* ---- queue.pools, queue.hosts ---- */

const char *route_pool_key(struct slice word, char out[ROUTE_TEXT_MAX + 1])
{
    struct in6_addr raw;
    word = slice_first(word, ROUTE_TEXT_MAX);
    for (size_t i = 0; i < word.n; i++)
        out[i] = (char)tolower(word.p[i]);
    out[word.n] = '\0';
    if (inet_pton(AF_INET6, out, &raw) == 1)
        inet_ntop(AF_INET6, &raw, out, ROUTE_TEXT_MAX);
    return out;
}

static int pool_row(struct lines *l, void *row, struct slice line)
{
    struct route_pool_line *p = row;
    char text[ROUTE_TEXT_MAX + 1];
    p->key = mem_strdup(route_pool_key(slice_word(&line), text));
    p->is_address = route_is_address(slice_str(p->key));
    if (!p->is_address && !strchr(p->key, '@') && strcmp(p->key, "forwards") != 0 && strcmp(p->key, "bounces") != 0)
        return fail(l, "%s: expected an IP address, forwards or bounces, as in: 192.0.2.1 pool=NAME", p->key);
    for (struct slice word; (word = slice_word(&line)).n > 0;) {
        const struct slice key = slice_first(word, slice_find(word, '=')), v = slice_from(word, key.n + 1);
        char **to = slice_eq(key, SLICE_LITERAL("pool"))                    ? &p->pool
                    : p->is_address && slice_eq(key, SLICE_LITERAL("node")) ? &p->node
                    : p->is_address && slice_eq(key, SLICE_LITERAL("ehlo")) ? &p->ehlo
                                                                            : NULL;
        if (!to || *to || !word_ok(v))
            return fail(l, "%s: expected pool=NAME, and for an address at most one node=NODE and ehlo=NAME", p->key);
        *to = to == &p->ehlo ? lower(v) : mem_strndup(v);
    }
    if (!p->pool || strcmp(p->pool, "none") == 0 ||
        p->pool[strspn(p->pool, "abcdefghijklmnopqrstuvwxyz0123456789.:-_")])
        return fail(l, "%s: expected pool=NAME, in lower-case letters, digits and .:-_ but not \"none\"", p->key);
    if (p->ehlo && !route_is_dns_name(slice_str(p->ehlo)))
        return fail(l, "ehlo=%s: expected a host name, such as out1.example.org", p->ehlo);
    return 0;
}

static int host_row(struct lines *l, void *row, struct slice line)
{
    struct host *h = row;
    struct slice name = slice_word(&line);
    h->name = lower(slice_first(name, ROUTE_TEXT_MAX));
    if (!word_ok(name))
        return fail(l, "%s: expected NAME ADDRESS[,ADDRESS…]", h->name);
    line = slice_trim(line);
    while (line.n) {
        size_t comma = slice_find(line, ',');
        struct slice one = slice_trim(slice_first(line, comma));
        char scratch[160];
        line = slice_from(line, comma + 1);
        if (route_address(one, 25, scratch, sizeof scratch))
            return fail(l, "%s: expected IP addresses such as 192.0.2.1 or [2001:db8::1]:2525, but got \"%.*s\"",
                        h->name, (int)slice_first(one, 100).n, (const char *)one.p);
        if (h->n == ROUTE_ADDRESSES_MAX)
            return fail(l, "%s: more than %d addresses", h->name, ROUTE_ADDRESSES_MAX);
        h->addresses[h->n++] = mem_strndup(one);
    }
    return h->n ? 0 : fail(l, "%s: expected an IP address after the name", h->name);
}

static int table_parse(struct table *t, const char *name, struct slice text,
                       int (*parse)(struct lines *, void *row, struct slice line), struct err_detail *e)
{
    struct lines l = {.rest = text, .name = name, .e = e};
    struct slice line;
    while (line_next(&l, &line)) {
        if (t->n == ROUTES_MAX)
            return err_set(e, ERR_TOOBIG, "%s: more than %d lines", name, ROUTES_MAX);
        int r = parse(&l, row_new(t), line);
        if (r)
            return r;
    }
    return table_sort(&l, t);
}

int routes_new(struct slice routes, struct slice pools, struct slice hosts, struct routes **r_r, struct err_detail *e)
{
    struct routes *r = mem_zalloc(sizeof *r);
    *r_r = NULL;
    r->routes.row = sizeof(struct route);
    r->pools.row = sizeof(struct route_pool_line);
    r->hosts.row = sizeof(struct host);
    r->fallback = (struct route){.pattern = "", .tls = SMTP_TLS_MAY};
    int rc = table_parse(&r->routes, "queue.routes", routes, route_row, e);
    if (rc == 0)
        rc = table_parse(&r->pools, "queue.pools", pools, pool_row, e);
    if (rc == 0)
        rc = table_parse(&r->hosts, "queue.hosts", hosts, host_row, e);
    for (unsigned i = 0; rc == 0 && i < r->routes.n; i++) {
        const struct route *t = row_at(&r->routes, i);
        r->has_senders |= t->pattern[0] == '@';
    }
    if (rc)
        routes_free(&r);
    else
        *r_r = r;
    return rc;
}

void routes_free(struct routes **rp)
{
    struct routes *r = PTR_TAKE(*rp);
    if (!r)
        return;
    for (unsigned i = 0; i < r->routes.n; i++) {
        struct route *t = row_at(&r->routes, i);
        char *texts[] = {t->pattern, t->host, t->user, t->password, t->source, t->rewrite};
        for (size_t k = 0; k < sizeof texts / sizeof texts[0]; k++)
            mem_free(texts[k]);
    }
    for (unsigned i = 0; i < r->pools.n; i++) {
        struct route_pool_line *p = row_at(&r->pools, i);
        char *texts[] = {p->key, p->pool, p->node, p->ehlo};
        for (size_t k = 0; k < sizeof texts / sizeof texts[0]; k++)
            mem_free(texts[k]);
    }
    for (unsigned i = 0; i < r->hosts.n; i++) {
        struct host *h = row_at(&r->hosts, i);
        mem_free(h->name);
        for (unsigned k = 0; k < h->n; k++)
            mem_free((void *)(uintptr_t)h->addresses[k]);
    }
    mem_free(r->routes.rows);
    mem_free(r->pools.rows);
    mem_free(r->hosts.rows);
    mem_free(r);
}

/* ---- looking up ---- */

const struct route *route_find(const struct routes *r, struct slice destination)
{
    if (destination.n == 0 || destination.n > ROUTE_TEXT_MAX)
        return &r->fallback;
    AUTO_FREE char *name = lower(destination);
    const struct route *found = row_find(&r->routes, name);
    for (const char *dot = name + 1; !found && (dot = strchr(dot, '.')); dot++)
        found = row_find(&r->routes, dot);
    if (!found)
        found = row_find(&r->routes, "");
    return found ? found : &r->fallback;
}

const struct route *route_find_sender(const struct routes *r, struct slice domain)
{
    AUTO_BUF name = {};
    buf_append_byte(&name, '@');
    buf_append_slice(&name, domain);
    AUTO_FREE char *pattern = lower(buf_slice(&name));
    return row_find(&r->routes, pattern);
}

bool route_any_has_sender(const struct routes *r)
{
    return r->has_senders;
}

const struct route_pool_line *route_pool_line(const struct routes *r, unsigned i)
{
    return i < r->pools.n ? row_at(&r->pools, i) : NULL;
}

const char *route_pool_of(const struct routes *r, struct slice key)
{
    char text[ROUTE_TEXT_MAX + 1];
    const struct route_pool_line *found = row_find(&r->pools, route_pool_key(key, text));
    return found ? found->pool : NULL;
}

bool route_pool_exists(const struct routes *r, struct slice pool)
{
    const struct route_pool_line *p;
    for (unsigned i = 0; (p = route_pool_line(r, i)); i++)
        if (p->is_address && slice_eq(slice_str(p->pool), pool))
            return true;
    return false;
}

bool route_by_sender(const struct routes *r)
{
    return r->pools.n > 0 || r->has_senders;
}

void route_sources_each(const struct routes *r, const char *domain, void (*each)(void *arg, const char *address),
                        void *arg)
{
    for (unsigned i = 0; i < r->routes.n; i++) {
        const struct route *t = row_at(&r->routes, i);
        if (t->source && !t->host && (t->pattern[0] != '@' || !domain || strcmp(t->pattern + 1, domain) == 0))
            each(arg, t->source);
    }
}

bool route_family_is_excluded(const struct routes *r, enum route_family family)
{
    const struct route *usual = row_find(&r->routes, "");
    if (!usual || !usual->unused[family])
        return false;
    for (unsigned i = 0; i < r->routes.n; i++) {
        const struct route *t = row_at(&r->routes, i);
        if (!t->host && !t->source && !t->hold && !t->unused[family])
            return false;
    }
    return true;
}

unsigned route_host(const struct routes *r, struct slice name, const char *const **addresses_r)
{
    if (name.n == 0 || name.n > ROUTE_TEXT_MAX || r->hosts.n == 0)
        return 0;
    char *key = lower(name);
    const struct host *h = row_find(&r->hosts, key);
    mem_free(key);
    if (!h)
        return 0;
    *addresses_r = h->addresses;
    return h->n;
}
