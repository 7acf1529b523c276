/* DNS block lists (RFC 5782) that the operator names: is the client's address on one? A list is believed as long as it behaves like one: it
 * must answer, and must not have the address that no list may have. What it says of who asks (127.255.255.x: blocked, over quota)
 * is never held against the client. */
#include "node/transport/inbound/checks/internal.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "node/transport/inbound/checks/private_clients.h"

#include <stdio.h>

enum {
    LIST_FAILURES_MAX = 3, /* in a row, until it is left alone */
    REST_MS = 5 * 60 * 1000,
    WRONG_MS = 60 * 60 * 1000,  /* when it makes no sense, */
    PROVEN_MS = 60 * 60 * 1000, /* and when it did */
};

int lists_setting_check(struct store_view *v, const char *name, struct slice value, struct err_detail *e)
{
    struct slice word;
    struct list_entry entry;
    (void)v;
    for (unsigned n = 0; setting_word_next(&value, &word); n++)
        if (n == LISTS_MAX || !list_entry_parse(word, &entry))
            return err_set(e, ERR_INVALID,
                           "%s: expected at most %d entries ZONE[=CODES][:refuse|junk|mark[:NAME]], such as "
                           "\"zen.spamhaus.org=127.0.0.[2;4..11] bl.example.net:junk\", but got %.*s",
                           name, LISTS_MAX, (int)slice_first(word, 60).n, (const char *)word.p);
    return 0;
}

/* ---- how a list behaves ---- */

static struct blocklist *list_of(struct run *r, const struct ask *q)
{
    return &r->all->lists[q - r->asks - LIST_ASKS];
}

static struct listing *listing_of(struct run *r, const struct ask *q)
{
    return &r->listings[q - r->asks - LIST_ASKS];
}

static unsigned bit_of(const struct run *r, const struct blocklist *l)
{
    return 1u << (l - r->all->lists);
}

static void list_rest(struct run *r, struct blocklist *l, int64_t ms, const char *why)
{
    atomic_fetch_or(&r->all->lists_silent, bit_of(r, l));
    l->rests_until_ms = clock_steady_ms() + ms;
    l->failures = LIST_FAILURES_MAX - 1; /* the next one is enough */
    log_event(LOG_ERROR, "a block list is not asked for a while", LOG_S("list", l->zone), LOG_S("why", why),
              LOG_I("rest_s", ms / 1000));
}

/* True: it says that there is such a name. */
static bool heard(struct run *r, struct blocklist *l, const struct dns_answer *a)
{
    if (a->result != DNS_TEMPORARY)
        l->failures = 0;
    else if (++l->failures >= LIST_FAILURES_MAX && l->rests_until_ms <= clock_steady_ms())
        list_rest(r, l, REST_MS, a->why);
    return a->result == DNS_FOUND && a->n > 0;
}

/* ---- one question after another ---- */

static void words_got(struct ask *q, const struct dns_answer *a)
{
    struct run *r = q->run;
    struct listing *g = listing_of(r, q);
    AUTO_BUF text = {};
    g->listed = true;
    list_entry_redact(&g->entry, slice_str(a->result == DNS_FOUND && a->n ? a->texts : ""), &text);
    snprintf(g->words, sizeof g->words, "%s", buf_terminate(&text));
    run_part_end(r);
}

static void words_ask(struct run *r, struct ask *q)
{
    run_ask(r, q, DNS_TXT, listing_of(r, q)->name, words_got);
}

static void proof_got(struct ask *q, const struct dns_answer *a)
{
    struct run *r = q->run;
    struct blocklist *l = list_of(r, q);
    if (heard(r, l, a))
        list_rest(r, l, WRONG_MS, "the blocklist lists every address");
    else if (a->result != DNS_TEMPORARY)
        l->proven_until_ms = clock_steady_ms() + PROVEN_MS;
    if (l->proven_until_ms > clock_steady_ms() && l->rests_until_ms <= clock_steady_ms())
        words_ask(r, q);
    else
        run_part_end(r);
}

static void address_got(struct ask *q, const struct dns_answer *a)
{
    struct run *r = q->run;
    struct blocklist *l = list_of(r, q);
    char name[LIST_ZONE_MAX + 16];
    bool selected;
    const char *fault = list_entry_judge(&listing_of(r, q)->entry, a, &selected);
    heard(r, l, a);
    if (fault)
        list_rest(r, l, WRONG_MS, fault);
    if (a->result != DNS_TEMPORARY && !fault && (!selected || l->proven_until_ms > clock_steady_ms()))
        atomic_fetch_and(&r->all->lists_silent, ~bit_of(r, l)); /* as it should */
    if (!selected || fault) {
        run_part_end(r);
    } else if (l->proven_until_ms > clock_steady_ms()) {
        words_ask(r, q);
    } else {
        snprintf(name, sizeof name, "1.0.0.127.%s", l->zone); /* RFC 5782 5: never listed */
        run_ask(r, q, DNS_A, name, proof_got);
    }
}

static void list_begin(struct run *r, unsigned i, struct slice zone)
{
    struct blocklist *l = &r->all->lists[i];
    struct listing *g = &r->listings[i];
    if (!slice_ieq(zone, slice_str(l->zone))) { /* the setting is another one */
        *l = (struct blocklist){.failures = 0};
        memcpy(l->zone, zone.p, zone.n);
    }
    memcpy(g->zone, l->zone, sizeof g->zone);
    if (l->rests_until_ms > clock_steady_ms() || !list_entry_query(&g->entry, r->check->client, g->name))
        return;
    run_part_begin(r);
    run_ask(r, &r->asks[LIST_ASKS + i], DNS_A, g->name, address_got);
}

void lists_begin(struct run *r)
{
    struct store_view *v;
    struct slice word;
    if (client_is_private(r->check->client) || store_view_open(r->all->services->store, &v))
        return;
    struct slice list = setting_value(v, SETTING_CHECK_LISTS);
    if (list.n)
        list = arena_copy(&r->arena, list);
    store_view_close(&v);
    if (atomic_exchange(&r->all->lists_mark, checksum64(list)) != checksum64(list))
        atomic_store(&r->all->lists_silent, 0);
    for (unsigned i = 0; i < LISTS_MAX && setting_word_next(&list, &word); i++)
        if (list_entry_parse(word, &r->listings[i].entry))
            list_begin(r, i, r->listings[i].entry.zone);
}

/* Of the lists that the setting names now. */
bool lists_are_silent(const struct checks *c)
{
    AUTO_VIEW v = nullptr;
    if (!atomic_load(&c->lists_silent) || store_view_open(c->services->store, &v))
        return false;
    struct slice list = setting_value(v, SETTING_CHECK_LISTS);
    return list.n && checksum64(list) == atomic_load(&c->lists_mark);
}

/* ---- what follows ---- */

const struct listing *lists_strictest(const struct run *r)
{
    const struct listing *worst = NULL;
    for (unsigned i = 0; i < LISTS_MAX; i++)
        if (r->listings[i].listed && (!worst || r->listings[i].entry.verdict > worst->entry.verdict))
            worst = &r->listings[i];
    return worst;
}

void lists_refusal(const struct run *r, char out[CHECK_TEXT_MAX])
{
    const struct listing *g = lists_strictest(r);
    snprintf(out, CHECK_TEXT_MAX, "%s is on the blocklist %.*s. Request delisting there%s%.200s", r->check->client,
             (int)slice_first(g->entry.name, 80).n, (const char *)g->entry.name.p, g->words[0] ? ": " : "", g->words);
    for (char *p = out; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
}
