#include "ctl/search.h"

#include "base/split.h"
#include "ctl/help.h"
#include "ctl/suggest.h"

#include <ctype.h>
#include <stdio.h>

/* Each row is a topic and its synonyms. A query for any of them finds all, and the earlier ones weigh more.
 * A synonym can be the start of a command's or a setting's name. */
static const char *const topics[] = {
    "spam,junk,rspamd,filter.,sender block,greylist,phishing",
    "virus,clamav,antivirus,malware,milter,filter.on_failure",
    "blocklist,sender block,dnsbl,blacklist,rbl,denylist",
    "allowlist,sender allow,whitelist,safelist",
    "quota,mailbox size,mailbox full",
    "vacation,out of office,autoreply,auto reply,autoresponder,ooo",
    "forward,redirect",
    "restore,undelete,recover",
    "password,passwd",
    "2FA,totp,second factor,two factor,mfa,otp",
    "TLS,certificate,acme,ssl,letsencrypt,let's encrypt",
    "DNS,dkim,spf,dmarc",
    "LDAP,active directory",
    "SSO,oidc,single sign on,openid",
    "smarthost,relayhost,routes",
    "bounce,dsn,ndr",
    "hacked,stolen,compromised,unusual",
    "node,member",
    "failover,balancer,haproxy,keepalived,high availability,vip,virtual ip,vrrp",
    "monitoring,alert,prometheus,metrics",
    "migration,migrate,import,imapsync",
};

struct entry {
    const char *name, *summary, *page;
};
static const struct entry settings[] = {
#define SETTING(id, name, otherwise, section, move, validator, help) {name, help, NULL},
#include "protocol/admin/settings.def"
};
/* Answers that no search of names and summaries finds. `page` has the queries, separated by commas. */
static const struct entry answers[] = {
    {"domain add --catch-all ADDRESS", "See guide/aliases.md", "catchall,catch-all"},
    {"queue list", "Postfix's mailq; see guide/outbound-queue.md", "mailq,postqueue"},
    {"queue.routes", "Its key family=; see guide/outbound-queue.md", "ipv6,ipv4"},
    {"[listener NAME] listen", "Inbound addresses; see man maild.conf", "ipv6,ipv4"},
    {"--preview", "Show what a command would do; see guide/mailctl.md", "dry-run,dryrun"},
    {"[limits] message_size_mb", "The largest message; see man maild.conf",
     "message size,size limit,message_size_mb,message_size_limit"},
};
static const struct entry pages[] = {
#include <manual_pages.def>
};

enum { TOPICS = sizeof topics / sizeof topics[0], HITS_MAX = 8, WIDTH = 80 };

/* The best entries of one kind, in descending order. The last place is for an entry that is being sorted in. */
struct hits {
    struct entry entry[HITS_MAX + 1];
    unsigned score[HITS_MAX + 1];
};

static int folded(int c)
{
    return c == '-' || c == '_' ? ' ' : tolower(c);
}

/* Whether a word of the text starts with the term, apart from case, hyphens and a plural ending. */
static bool mentions(struct slice text, struct slice term)
{
    if (term.n > 4 && folded(term.p[term.n - 1]) == 's')
        term.n -= slice_ieq(slice_from(term, term.n - 3), SLICE_LITERAL("ses")) ? 2 : 1;
    for (size_t at = 0; term.n > 0 && at + term.n <= text.n; at++) {
        size_t n = 0;
        while (n < term.n && folded(text.p[at + n]) == folded(term.p[n]))
            n++;
        if (n == term.n && (at == 0 || !isalnum(text.p[at - 1])))
            return true;
    }
    return false;
}

static bool has_synonym(const char *row, struct slice query)
{
    for (struct slice rest = slice_str(row); rest.n > 0;) {
        const struct slice term = split_next(&rest, ',');
        if (mentions(term, query) && mentions(query, term))
            return true;
    }
    return false;
}

/* The row that has the query as a synonym, or nothing. */
static struct slice topic_of(struct slice query)
{
    for (size_t i = 0; i < TOPICS; i++)
        if (has_synonym(topics[i], query))
            return slice_str(topics[i]);
    return (struct slice){0};
}

static unsigned term_score(const struct entry *e, const char *about, struct slice term)
{
    unsigned words = 1;

    for (const char *c = e->name; *c; c++) /* the shorter a name, the more it is about the term */
        words += folded(*c) == ' ';
    return 40 / words * mentions(slice_str(e->name), term) + 6U * mentions(slice_str(e->summary), term) +
           mentions(slice_str(about), term);
}

/* Every word must match, itself or by a synonym. A query that is a synonym counts as one word. */
static unsigned score(const struct entry *e, const char *about, struct slice query)
{
    unsigned total = 0;

    while (query.n > 0) {
        const struct slice word = split_next(&query, topic_of(query).n > 0 ? '\0' : ' ');
        unsigned sum = term_score(e, about, word), weight = 4;
        for (struct slice rest = topic_of(word); rest.n > 0; weight -= weight > 2)
            sum += weight * term_score(e, about, split_next(&rest, ','));
        if (sum == 0)
            return 0;
        total += sum;
    }
    return total;
}

static void hit_add(struct hits *h, const struct entry *e, unsigned points)
{
    size_t at = HITS_MAX;

    for (; at > 0 && h->score[at - 1] < points; at--) {
        h->entry[at] = h->entry[at - 1];
        h->score[at] = h->score[at - 1];
    }
    h->entry[at] = *e;
    h->score[at] = points;
}

/* One line for each of the first `most` hits. Those far behind the best command or setting are left out. */
static void hits_write(const char *heading, const struct hits *h, size_t most, unsigned best, struct buf *out)
{
    size_t n = 0, width = 0;

    for (; n < most && h->score[n] > best / 12; n++)
        width = strlen(h->entry[n].name) > width ? strlen(h->entry[n].name) : width;
    if (n > 0)
        buf_printf(out, "%s%s:\n", buf_len(out) > 0 ? "\n" : "", heading);
    for (size_t i = 0; i < n; i++) {
        const size_t start = buf_len(out);
        buf_printf(out, "  %-*s  ", (int)width, h->entry[i].name);
        help_links_strip(h->entry[i].summary, out);
        if (buf_len(out) > start + WIDTH) {
            buf_truncate(out, start + WIDTH - 3);
            for (struct slice line = buf_slice(out); line.n > start && line.p[--line.n] != ' ';)
                buf_truncate(out, line.n);
            buf_append_str(out, "...");
        }
        buf_append_byte(out, '\n');
    }
}

static bool mentions_any(const char *text, struct slice query)
{
    while (query.n > 0)
        if (mentions(slice_str(text), split_next(&query, ' ')))
            return true;
    return false;
}

/* With `by_name`, a command's name must have one of the words. */
static void commands_find(struct slice query, bool by_name, struct hits *h)
{
    for (const struct admin_verb *v = admin_verbs; v < admin_verbs + admin_verb_n; v++) {
        const struct entry e = {v->name, v->summary, v->manual};
        const bool has_all_settings = strcmp(v->name, "settings list") == 0;
        if (!by_name || mentions_any(v->name, query))
            hit_add(h, &e, score(&e, has_all_settings ? "" : v->about, query));
    }
}

void search_commands(const char *query, char *hint, size_t size)
{
    struct hits h = {0};

    commands_find(slice_str(query), true, &h);
    for (size_t i = 0, at = 0; i < 3 && h.score[i] > h.score[0] * 3 / 4; i++, at = strlen(hint))
        (void)snprintf(hint + at, size - at, "%s mailctl %s", i == 0 ? "Did you mean:" : ", or", h.entry[i].name);
}

void search_write(const char *text, struct buf *out)
{
    const struct slice query = slice_str(text);
    struct hits commands = {0}, keys = {0}, manual = {0}, direct = {0};

    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++)
        hit_add(&direct, &answers[i], has_synonym(answers[i].page, query));
    hits_write("Use", &direct, HITS_MAX, 0, out);
    commands_find(query, false, &commands);
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        hit_add(&keys, &settings[i], score(&settings[i], "", query));
    for (const struct entry *page = pages; page < pages + sizeof pages / sizeof pages[0]; page++) {
        unsigned points = score(page, "", query);
        for (size_t i = 0; i < HITS_MAX; i++) /* a page gains from the commands that it describes */
            if (slice_eq(slice_str(commands.entry[i].page), slice_str(page->name)))
                points += commands.score[i] / 4;
        hit_add(&manual, page, points);
    }
    const unsigned best = commands.score[0] > keys.score[0] ? commands.score[0] : keys.score[0];
    hits_write("Commands (mailctl help COMMAND)", &commands, HITS_MAX, best, out);
    hits_write("Settings (mailctl settings list --help)", &keys, 6, best, out);
    hits_write("Manual (/usr/share/doc/merlion)", &manual, 4, best, out);
}

bool search_is_topic(const char *query)
{
    return topic_of(slice_str(query)).n > 0;
}

void search_topics(struct buf *out)
{
    AUTO_BUF line = {};

    for (size_t i = 0; i < TOPICS; i++)
        buf_printf(&line, "%s %.*s", i == 0 ? "Topics:" : ",", (int)strcspn(topics[i], ","), topics[i]);
    help_wrap(buf_slice(&line), out);
}

static bool suggest_among(const char *words, uint8_t separator, const char *query, struct buf *out)
{
    for (struct slice rest = slice_str(words); rest.n > 0;) {
        const struct slice one = split_next(&rest, separator);
        if (suggest_resembles(slice_str(query), one)) {
            buf_printf(out, "Did you mean: mailctl help %.*s", (int)one.n, (const char *)one.p);
            return true;
        }
    }
    return false;
}

void search_suggest(const char *query, struct buf *out)
{
    for (size_t i = 0; i < TOPICS; i++)
        if (suggest_among(topics[i], ',', query, out))
            return;
    for (size_t i = 0; i < admin_verb_n; i++)
        if (suggest_among(admin_verbs[i].name, ' ', query, out))
            return;
    buf_append_str(out, "Try one of the topics of mailctl --help, or see mailctl help --all");
}
