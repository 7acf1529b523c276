#include "node/transport/outbound/queue/deliver/refusal.h"

#include <stdlib.h>
#include <string.h>

/* Many servers give no enhanced status code, or the generic X.7.1, so the text counts too. Lists end with NULL. */
static const char *const too_many_words[] = {"too many recipients", "too many rcpt", NULL};
static const char *const rate_words[] = {"rate limit", "ratelimit",    "rate-limit",        "throttl", "slow down",
                                         "too fast",   "unusual rate", "unexpected volume", NULL};
static const char *const source_words[] = {
    "reverse dns", "reverse host", "rdns",        "ptr ",          "ipv6",      "your ip",
    "sending ip",  "ip address",   "client host", "blocked using", "blocklist", "block list",
    "blacklist",   "dnsbl",        "spamhaus",    "spf",           NULL};
static const char *const connection_words[] = {"too many connections",  "too many concurrent", "too many simultaneous",
                                               "concurrent connection", "concurrent session",  "too many sessions",
                                               "number of connections", "sender thread limit", NULL};
static const char *const session_words[] = {
    "per session",    "per connection", "this session",      "this connection", "one session",
    "one connection", "single session", "single connection", "session limit",   NULL};
static const char *const greylist_words[] = {"greylist", "graylist", "grey-list", "grey list", "postgrey", NULL};
static const char *const too_many_codes[] = {"4.5.3", "5.5.3", NULL};
/* RFC 7372: SPF, reverse DNS, several checks. Gmail uses 5.7.27 for SPF. */
static const char *const source_codes[] = {"5.7.23", "5.7.25", "5.7.26", "5.7.27", NULL};
/* RFC 3463: the recipient's address or mailbox is the cause, whatever the text says. */
static const char *const mailbox_codes[] = {"4.2.1", "4.2.2", "5.1.1", "5.2.1", NULL};

/* What the large providers mean by 4.7.DETAIL. The first row that matches counts. */
static const struct {
    long first, last;
    const char *words[3]; /* the text must have one of them, if there are any */
    enum refusal kind;
} policy_codes[] = {
    /* Gmail. Nearly all of these are a 421 that says "rate limited". */
    {0, 0, {"nature of the content"}, REFUSAL_MESSAGE},
    {0, 0, {"reputation of the sending domain"}, REFUSAL_SENDER},
    {23, 23, {NULL}, REFUSAL_BUSY},    /* reverse DNS, which the other address family may have */
    {24, 24, {NULL}, REFUSAL_SENDER},  /* a suspicious SPF record */
    {26, 27, {NULL}, REFUSAL_MESSAGE}, /* unauthenticated; SPF */
    {28, 28, {" URL", "Message-ID"}, REFUSAL_MESSAGE},
    {28, 28, {"DKIM domain", "SPF domain"}, REFUSAL_SENDER},
    {28, 29, {NULL}, REFUSAL_THROTTLE}, /* the IP address or its netblock; no TLS */
    {30, 32, {NULL}, REFUSAL_MESSAGE},  /* DKIM; DMARC; alignment */
    {40, 40, {NULL}, REFUSAL_MESSAGE},  /* no DMARC record */
    /* Yahoo */
    {0, 1, {"[TS"}, REFUSAL_THROTTLE},
    /* Microsoft */
    {652, 652, {NULL}, REFUSAL_CONNECTIONS},
    {500, 699, {NULL}, REFUSAL_THROTTLE},
    {850, 899, {NULL}, REFUSAL_THROTTLE},
};

/* A reply's lines may end anywhere in a phrase, and are joined by "; ". */
static bool says(const struct smtp_outcome *o, const char *const *words)
{
    char text[sizeof o->text];
    size_t n = 0;
    for (const char *p = o->text; *p; p++)
        if (*p != ';')
            text[n++] = *p;
    text[n] = '\0';
    for (; *words; words++)
        if (strcasestr(text, *words))
            return true;
    return false;
}

/* Does the reply itself carry one of these enhanced status codes? o->enhanced may be one that the client supplied. */
static bool gives_any(const struct smtp_outcome *o, const char *const *codes)
{
    const struct slice given = slice_make(o->text, strcspn(o->text, " ;"));
    for (; *codes; codes++)
        if (slice_eq(given, slice_str(*codes)))
            return true;
    return false;
}

static enum refusal temporary_classify(const struct smtp_outcome *o)
{
    const long detail = strncmp(o->text, "4.7.", 4) == 0 ? strtol(o->text + 4, NULL, 10) : -1;
    for (size_t i = 0; i < sizeof policy_codes / sizeof policy_codes[0]; i++)
        if (detail >= policy_codes[i].first && detail <= policy_codes[i].last &&
            (!policy_codes[i].words[0] || says(o, policy_codes[i].words)))
            return policy_codes[i].kind;
    if (says(o, connection_words))
        return REFUSAL_CONNECTIONS;
    bool rate = says(o, rate_words);
    if (o->code == 421 && rate)
        return REFUSAL_THROTTLE;
    if (o->code == 421 || rate)
        return REFUSAL_BUSY;
    return o->code == 452 || o->code == 552 ? REFUSAL_MAYBE_TOO_MANY : REFUSAL_PLAIN;
}

enum refusal refusal_classify(const struct smtp_outcome *o)
{
    if (o->code < 400 || (o->code != 421 && gives_any(o, mailbox_codes)))
        return REFUSAL_PLAIN;
    if (gives_any(o, too_many_codes) || says(o, too_many_words))
        return REFUSAL_TOO_MANY;
    if (o->kind == SMTP_DEFERRED)
        return temporary_classify(o);
    if (o->code == 530 || o->code == 538)
        return REFUSAL_SESSION;
    return gives_any(o, source_codes) || says(o, source_words) ? REFUSAL_SOURCE : REFUSAL_PLAIN;
}

bool refusal_pauses(enum refusal kind)
{
    return kind == REFUSAL_THROTTLE || kind == REFUSAL_SENDER;
}

bool refusal_is_busy(enum refusal kind)
{
    return kind == REFUSAL_BUSY || kind == REFUSAL_CONNECTIONS;
}

bool refusal_names_greylisting(const struct smtp_outcome *o)
{
    return o->code / 100 == 4 && says(o, greylist_words);
}

bool refusal_may_be_greylisting(const struct smtp_outcome *o)
{
    return (o->code == 450 || o->code == 451) && refusal_classify(o) == REFUSAL_PLAIN && !gives_any(o, mailbox_codes) &&
           !says(o, source_words);
}

bool refusal_may_end_session(const struct smtp_outcome *o, bool at_rcpt)
{
    const enum refusal kind = refusal_classify(o);
    if (o->code < 400 || kind == REFUSAL_CONNECTIONS || gives_any(o, mailbox_codes) || refusal_names_greylisting(o))
        return false;
    return says(o, session_words) || kind == REFUSAL_TOO_MANY || kind == REFUSAL_MAYBE_TOO_MANY ||
           (kind == REFUSAL_PLAIN && o->kind == SMTP_DEFERRED && !at_rcpt);
}

bool refusal_may_be_long_sender(const struct smtp_outcome *o)
{
    static const char *const codes[] = {"5.1.0", "5.1.7", "5.5.2", "5.5.4", NULL};
    static const char *const words[] = {"too long", "length", "local part", "local-part", "localpart", NULL};
    return o->kind == SMTP_FAILED && o->code >= 500 && !gives_any(o, mailbox_codes) &&
           (o->code == 500 || o->code == 501 || o->code == 553 || gives_any(o, codes) || says(o, words));
}

/* Postfix and Microsoft 365 say "Recipient address rejected" with 5.7.1 and 5.4.1 too. */
static const char *const recipient_words[] = {"user unknown",
                                              "unknown user",
                                              "unknown recipient",
                                              "no such",
                                              "not exist",
                                              "invalid recipient",
                                              "mailbox unavailable",
                                              "mailbox full",
                                              "over quota",
                                              "recipient address rejected",
                                              NULL};
static const char *const policy_words[] = {"dkim",   "dmarc", "reputation", "spam",   "blocked", "banned",
                                           "listed", "relay", "policy",     "sender", "helo",    NULL};
/* RFC 3463: the sender's address. */
static const char *const sender_codes[] = {"5.1.7", "5.1.8", NULL};

static bool gives_subject(const struct smtp_outcome *o, const char *subjects)
{
    const char *t = o->text;
    return (t[0] == '4' || t[0] == '5') && t[1] == '.' && t[2] && strchr(subjects, t[2]) && t[3] == '.';
}

bool refusal_is_of_sender(const struct smtp_outcome *o, bool at_rcpt)
{
    const bool is_login = o->code == 534 || o->code == 535;
    if (o->code < 400 || is_login || gives_any(o, mailbox_codes) || refusal_classify(o) == REFUSAL_TOO_MANY)
        return false;
    if (gives_any(o, source_codes) || gives_any(o, sender_codes) || says(o, source_words))
        return true;
    if (o->code < 500 || says(o, recipient_words))
        return false;
    if (gives_subject(o, "12")) /* an address or a mailbox */
        return strcasestr(o->text, "sender") != NULL;
    if (gives_subject(o, "7") || says(o, policy_words))
        return true;
    return !at_rcpt && o->code != 552 && !gives_subject(o, "346");
}

bool refusal_is_unknown_recipient(const struct smtp_outcome *o)
{
    static const char *const codes[] = {"5.1.1", "5.1.6", "5.1.10", "5.2.1", NULL};
    static const char *const full_words[] = {"full", "quota", NULL};
    if (o->kind != SMTP_FAILED || o->code < 500 || says(o, source_words))
        return false;
    if (gives_any(o, codes))
        return true;
    return !gives_subject(o, "27") && says(o, recipient_words) && !says(o, policy_words) && !says(o, full_words);
}
