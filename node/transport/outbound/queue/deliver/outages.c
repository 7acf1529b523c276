#include "node/transport/outbound/queue/deliver/outages.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/hash.h"
#include "node/core/runtime/reach.h"
#include "node/transport/outbound/queue/deliver/refusal.h"
#include "node/transport/outbound/queue/deliver/rejections.h"
#include "node/transport/outbound/queue/deliver/route_check.h"
#include "node/transport/outbound/queue/plan/destination.h"
#include "replication/condition.h"

#include <stdio.h>

enum {
    RELAYS_MAX = 16,    /* suspects among smarthosts, and as many among old servers */
    SAMPLES = 5,        /* different destinations that must fail before the fault is taken to be ours */
    SENDER_SAMPLES = 2, /* of them from one account; all mail without an account counts as one more */
    SENDERS_MIN = (SAMPLES + SENDER_SAMPLES - 1) / SENDER_SAMPLES,
    ATTEMPTS_MIN = 3,      /* fewer deferrals may be greylisting */
    PAUSE_FIRST_MS = 2000, /* between tests; it doubles */
    PAUSE_MAX_MS = 30000,
    PAUSE_LOGIN_MAX_MS = 600000, /* providers lock an account after too many wrong passwords */
    POOL_UNDEFINED_MS = 360000,  /* longer than such mail waits between attempts */
    EXITS_MAX = 16,
    TEXT_MAX = 260,
};

enum outage {
    OUTAGE_LOGIN,
    OUTAGE_SMARTHOST,
    OUTAGE_OLD_SERVER,
    OUTAGE_BLOCKED,
    OUTAGE_DEFERRED,
    OUTAGE_REJECTED,
    OUTAGE_PROVIDER,
    OUTAGE_POOL,
    OUTAGES
};

/* What selects a route and a source address. */
struct path {
    char destination[ADDRESS_TEXT_MAX], pool[ROUTE_TEXT_MAX + 1], sender_route[ADDRESS_TEXT_MAX];
};

struct suspect {
    uint64_t key; /* 0: unused */
    struct path path;
    struct route_check *check;
    uint64_t settings;        /* checksum of the settings that the last test used */
    int64_t due_ms, pause_ms; /* steady */
    enum outage outage;
    bool is_silent;      /* a smarthost that did not answer its last test */
    char text[TEXT_MAX]; /* "": not confirmed */
};

/* Failed deliveries to different destinations. */
struct samples {
    struct sample {
        uint64_t key, account, item;
        uint32_t leg;
        struct path path;
    } all[SAMPLES];
    unsigned n;
};

/* A source address with a smarthost, or without one. Each has a reputation of its own. */
struct exit {
    uint64_t key;
    struct rejections rejections; /* none: unused */
};

enum { SMARTHOSTS = 0, OLD_SERVERS = RELAYS_MAX, DIRECT = 2 * RELAYS_MAX, SUSPECTS };

struct outages {
    struct deliveries *deliveries;
    struct suspect suspects[SUSPECTS];
    bool has_few_accounts; /* too few for SENDERS_MIN */

    struct path reached;   /* by the last direct connection */
    struct samples silent; /* since then */
    unsigned turn;

    int64_t delivered_ms;    /* state time of the last delivery, or of the start */
    struct samples deferred; /* of messages that are newer */
    _Atomic int64_t last_delivery_ms;

    struct exit exits[EXITS_MAX];
    struct providers providers;
    uint64_t settings; /* checksum of those that chose the exits */

    int64_t undefined_until_ms;              /* steady */
    char undefined_pool[ROUTE_TEXT_MAX + 1]; /* the last one that mail has waited for */

    pthread_mutex_t lock;
    char texts[OUTAGES][TEXT_MAX]; /* under the lock */
    char notice[TEXT_MAX];         /* the same */
};

static struct path path_of(const struct attempt *a)
{
    struct path p;
    snprintf(p.destination, sizeof p.destination, "%.*s", (int)a->destination.n, (const char *)a->destination.p);
    snprintf(p.pool, sizeof p.pool, "%.*s", (int)a->pool.n, a->pool.n ? (const char *)a->pool.p : "");
    snprintf(p.sender_route, sizeof p.sender_route, "%.*s", (int)a->sender_route.n,
             a->sender_route.n ? (const char *)a->sender_route.p : "");
    return p;
}

static void samples_add(const struct outages *o, struct samples *s, const struct attempt *a)
{
    uint64_t key = checksum64(a->destination);
    unsigned own = 0;
    for (unsigned i = 0; i < s->n; i++) {
        if (s->all[i].key == key)
            return;
        own += s->all[i].account == a->i.account;
    }
    const bool has_control = s == &o->silent && o->reached.destination[0]; /* direct_judge */
    if (s->n < SAMPLES && (own < SENDER_SAMPLES || o->has_few_accounts || has_control))
        s->all[s->n++] = (struct sample){key, a->i.account, a->item, a->leg, path_of(a)};
}

/* Drops those that have left the queue. */
static void samples_prune(struct samples *s, struct store *store)
{
    AUTO_VIEW v = nullptr;
    struct store_queue_leg leg;
    if (s->n == 0 || store_view_open(store, &v) != 0)
        return;
    for (unsigned i = s->n; i-- > 0;)
        if (store_queue_leg(v, s->all[i].item, s->all[i].leg, &leg) != 0)
            s->all[i] = s->all[--s->n];
}

/* ---- suspects ---- */

static uint64_t relay_key(const struct route *r, const char *source)
{
    return (backoff_key(r->host, r->port, source) ^ checksum64(slice_str(r->user)) ^ ((uint64_t)r->tls << 1)) | 1;
}

static struct suspect *relay_find(struct suspect *group, uint64_t key)
{
    for (unsigned i = 0; i < RELAYS_MAX; i++)
        if (group[i].key == key)
            return &group[i];
    return NULL;
}

static struct suspect *group_of(struct outages *o, const struct target *t)
{
    return &o->suspects[attempt_is_for_old_server(t->attempt) ? OLD_SERVERS : SMARTHOSTS];
}

static void suspect_begin(struct suspect *s, uint64_t key, const struct path *p)
{
    if (s && !s->key)
        *s = (struct suspect){
            .key = key, .path = *p, .due_ms = clock_steady_ms() + PAUSE_FIRST_MS, .pause_ms = PAUSE_FIRST_MS};
}

static void suspect_end(struct suspect *s)
{
    route_check_free(&s->check);
    s->key = 0;
    s->text[0] = 0;
}

static void relay_suspect(struct suspect *group, uint64_t key, const struct path *p)
{
    if (!relay_find(group, key))
        suspect_begin(relay_find(group, 0), key, p);
}

static void direct_end(struct outages *o)
{
    suspect_end(&o->suspects[DIRECT]);
    o->silent.n = 0;
    o->turn = 0;
}

static void smarthost_note(const struct target *t, bool has_answered, int64_t began_ms)
{
    char name[TEXT_MAX];
    (void)snprintf(name, sizeof name, "a connection to the smarthost %s:%u", t->route.host, t->route.port);
    if (!attempt_is_for_old_server(t->attempt))
        reach_note(name, has_answered, began_ms);
}

/* ---- what deliveries find ---- */

void outages_connected(struct outages *o, const struct target *t)
{
    if (!t->route.host) {
        o->reached = path_of(t->attempt);
        direct_end(o);
        return;
    }
    smarthost_note(t, true, clock_steady_ms());
    struct suspect *s = relay_find(group_of(o, t), relay_key(&t->route, t->source));
    if (s)
        suspect_end(s);
}

void outages_unreachable(struct outages *o, const struct target *t)
{
    const struct path path = path_of(t->attempt);
    if (t->route.host) {
        relay_suspect(group_of(o, t), relay_key(&t->route, t->source), &path);
    } else if (t->attempt->address[0] && t->trouble.code == 0) {
        samples_add(o, &o->silent, t->attempt);
        if (o->silent.n == SAMPLES)
            suspect_begin(&o->suspects[DIRECT], 1, o->reached.destination[0] ? &o->reached : &path);
    }
}

void outages_callout_failed(struct outages *o, const struct old_server *server, const char *recipient)
{
    struct old_server copy = *server;
    struct path path = {.pool = ""};
    queue_destination(slice_str(recipient), path.destination);
    relay_suspect(&o->suspects[OLD_SERVERS],
                  relay_key(&(struct route){.host = copy.host, .port = copy.port, .tls = copy.tls}, NULL), &path);
}

void outages_pool_unserved(struct outages *o, struct slice pool)
{
    if (route_pool_exists(o->deliveries->ground->plan.settings.routes, pool))
        return;
    (void)snprintf(o->undefined_pool, sizeof o->undefined_pool, "%.*s", (int)pool.n, (const char *)pool.p);
    o->undefined_until_ms = clock_steady_ms() + POOL_UNDEFINED_MS;
}

/* After a change of the settings, mail may never again take the exit that was rejected. */
static void exits_refresh(struct outages *o)
{
    const uint64_t settings = checksum64(buf_slice(&o->deliveries->ground->plan.settings.seen));
    if (o->settings != settings) {
        memset(o->exits, 0, sizeof o->exits);
        memset(&o->providers, 0, sizeof o->providers);
    }
    o->settings = settings;
    for (unsigned i = 0; i < EXITS_MAX; i++)
        rejections_expire(&o->exits[i].rejections, clock_steady_ms());
}

/* Its own entry, or else the one with the least evidence. */
static struct exit *exit_find(struct outages *o, uint64_t key)
{
    struct exit *least = &o->exits[0];
    for (struct exit *e = o->exits; e < o->exits + EXITS_MAX; e++) {
        if (e->key == key)
            return e;
        least = e->rejections.n < least->rejections.n ? e : least;
    }
    return least;
}

/* A remote sender can provoke all other mail, and choose the server that gets it. */
static bool is_written_here(const struct attempt *a)
{
    return !(a->i.flags & (QUEUE_NOTICE | QUEUE_REPORT | QUEUE_JOURNAL)) && a->i.sender.n > 0 &&
           !attempt_is_forward(a) && !attempt_is_for_old_server(a);
}

static void rejections_note(struct outages *o, const struct target *t, size_t recipient)
{
    const struct attempt *a = t->attempt;
    const struct smtp_client_recipient *r = &a->mail.recipients[recipient];
    const uint64_t key = backoff_key(t->route.host ? t->route.host : "", t->route.host ? t->route.port : 0, t->source);
    const struct attempt_hop hop = attempt_hop(a, recipient);
    const char *provider = provider_name(a->destination, hop.host, hop.address);
    const struct rejection what = {checksum64(a->destination), checksum64(slice_str(hop.address)), a->i.account,
                                   clock_steady_ms()};
    struct exit *e = exit_find(o, key);
    if (r->outcome.kind == SMTP_DELIVERED) {
        providers_accepted(&o->providers, key, provider);
        if (e->key == key)
            rejections_accepted(&e->rejections, what);
    } else if ((r->outcome.code >= 500 || a->number >= ATTEMPTS_MIN) && refusal_is_of_sender(&r->outcome, r->at_rcpt)) {
        exits_refresh(o);
        if (e->key != key)
            *e = (struct exit){.key = key};
        rejections_add(&e->rejections, what, &r->outcome);
        providers_rejected(&o->providers, key, provider, what, &r->outcome);
    }
}

/* The recipient that stands for the attempt: one that was delivered, or else one whose refusal may be ours. */
static size_t recipient_choose(const struct attempt *a)
{
    size_t chosen = 0;
    for (size_t i = 0; i < a->mail.n; i++) {
        const struct smtp_client_recipient *r = &a->mail.recipients[i];
        if (r->outcome.kind == SMTP_DELIVERED)
            return i;
        if (refusal_is_of_sender(&r->outcome, r->at_rcpt))
            chosen = i;
    }
    return chosen;
}

void outages_settled(struct outages *o, const struct target *t)
{
    const struct attempt *a = t->attempt;
    if (a->mail.n > 0 && a->address[0] && is_written_here(a))
        rejections_note(o, t, recipient_choose(a));
    for (size_t i = 0; i < a->mail.n; i++) {
        const struct smtp_outcome *outcome = &a->mail.recipients[i].outcome;
        if (outcome->code == 0)
            continue;
        if (outcome->kind == SMTP_DELIVERED) {
            o->delivered_ms = ground_time_ms(a->ground);
            o->last_delivery_ms = clock_steady_ms();
            o->deferred.n = 0;
            return;
        }
        if (outcome->kind == SMTP_DEFERRED && a->number >= ATTEMPTS_MIN && a->i.received_ms >= o->delivered_ms)
            samples_add(o, &o->deferred, a);
    }
}

/* ---- tests ---- */

static void test_schedule(struct suspect *s)
{
    const int64_t max_ms = s->outage == OUTAGE_LOGIN ? PAUSE_LOGIN_MAX_MS : PAUSE_MAX_MS;
    route_check_free(&s->check);
    s->pause_ms = 2 * s->pause_ms < max_ms ? 2 * s->pause_ms : max_ms;
    s->due_ms = clock_steady_ms() + s->pause_ms;
}

static void relay_judge(struct suspect *s)
{
    const struct route_check *c = s->check;
    const bool is_old = attempt_is_for_old_server(&c->attempt);
    if (c->target.route.host && c->tried_ms)
        smarthost_note(&c->target, c->answered, c->tried_ms);
    s->is_silent = !is_old && c->tried_ms && !c->answered;
    if (c->passed || !c->target.route.host) {
        suspect_end(s);
        return;
    }
    s->outage = is_old                                      ? OUTAGE_OLD_SERVER
                : strcmp(c->failure.enhanced, "4.7.8") == 0 ? OUTAGE_LOGIN
                                                            : OUTAGE_SMARTHOST;
    snprintf(s->text, sizeof s->text, "cannot use %s: %.60s: %.140s", is_old ? "an old server" : "a smarthost",
             c->target.route.host, c->failure.text);
    for (char *at = s->text; *at; at++) /* a character may have been cut in two */
        if ((unsigned char)*at > '~')
            *at = '?';
    test_schedule(s);
}

/* The first test goes to the last destination that worked, so that a few dead domains prove nothing. Later ones take turns. */
static void direct_judge(struct outages *o, struct suspect *s)
{
    if (s->check->answered || s->check->target.route.host) {
        direct_end(o);
        return;
    }
    s->outage = OUTAGE_BLOCKED;
    snprintf(s->text, sizeof s->text, "no remote mail server answers: check that outbound port 25 is open");
    o->turn++;
    s->path = o->turn % 2 == 0 && o->reached.destination[0] ? o->reached : o->silent.all[o->turn % SAMPLES].path;
    test_schedule(s);
}

void outages_retest(struct outages *o)
{
    for (unsigned i = 0; i < SUSPECTS; i++)
        if (o->suspects[i].text[0])
            o->suspects[i].due_ms = 0;
}

static void suspect_tick(struct outages *o, struct suspect *s)
{
    const uint64_t settings = checksum64(buf_slice(&o->deliveries->ground->plan.settings.seen));
    if (s->text[0] && s->settings != settings) { /* the operator may have corrected the route */
        route_check_free(&s->check);
        s->due_ms = 0;
    }
    if (!s->check && clock_steady_ms() >= s->due_ms) {
        s->settings = settings;
        s->check = route_check_new(o->deliveries, s->path.destination, s->path.pool, s->path.sender_route);
    }
    if (!s->check || !route_check_poll(s->check))
        return;
    if (s == &o->suspects[DIRECT])
        direct_judge(o, s);
    else
        relay_judge(s);
}

static void provider_publish(struct outages *o)
{
    const struct provider *p;
    const enum provider_state state = providers_judge(&o->providers, clock_steady_ms(), &p);
    o->notice[0] = '\0';
    if (state != PROVIDER_ACCEPTS && !o->texts[OUTAGE_REJECTED][0] && !o->texts[OUTAGE_SMARTHOST][0])
        (void)snprintf(state == PROVIDER_BLOCKS ? o->texts[OUTAGE_PROVIDER] : o->notice, TEXT_MAX,
                       "a provider rejects its mail: %s: %s", p->name, p->rejections.reply);
}

/* One text for each kind of outage. */
static void publish(struct outages *o)
{
    AUTO_LOCK(&o->lock);
    memset(o->texts, 0, sizeof o->texts);
    for (unsigned i = SUSPECTS; i-- > 0;)
        if (o->suspects[i].text[0] && !o->deliveries->ground->draining)
            memcpy(o->texts[o->suspects[i].outage], o->suspects[i].text, TEXT_MAX);
    if (o->deferred.n == SAMPLES && !o->texts[OUTAGE_LOGIN][0] && !o->texts[OUTAGE_SMARTHOST][0])
        snprintf(o->texts[OUTAGE_DEFERRED], TEXT_MAX,
                 "remote servers keep deferring all new mail: mailctl queue list shows their replies");
    for (unsigned i = 0; i < EXITS_MAX && !o->texts[OUTAGE_SMARTHOST][0]; i++)
        if (rejections_are_general(&o->exits[i].rejections))
            (void)snprintf(o->texts[OUTAGE_REJECTED], TEXT_MAX, "remote servers reject its mail: %s",
                           o->exits[i].rejections.reply);
    if (clock_steady_ms() < o->undefined_until_ms &&
        !route_pool_exists(o->deliveries->ground->plan.settings.routes, slice_str(o->undefined_pool)))
        (void)snprintf(o->texts[OUTAGE_POOL], TEXT_MAX, "mail waits for the pool %.200s", o->undefined_pool);
    provider_publish(o);
}

void outages_tick(struct outages *o)
{
    const struct ground *g = o->deliveries->ground;
    struct store_stats stats;
    store_stats(g->services->store, &stats);
    if (o->has_few_accounts && stats.accounts >= SENDERS_MIN) /* the samples may all be of one sender */
        o->silent.n = o->deferred.n = 0;
    o->has_few_accounts = stats.accounts < SENDERS_MIN;
    /* The node may have left outbound mail because of a silent smarthost, and returns when that answers. */
    for (unsigned i = 0; g->draining && i < SUSPECTS; i++)
        if (!o->suspects[i].is_silent)
            suspect_end(&o->suspects[i]);
    if (g->draining)
        o->silent.n = o->deferred.n = 0;
    if (!o->delivered_ms)
        o->delivered_ms = ground_time_ms(g);
    samples_prune(&o->deferred, g->services->store);
    if (!o->reached.destination[0]) /* the queued mail is the only evidence */
        samples_prune(&o->silent, g->services->store);
    if (o->silent.n == 0)
        direct_end(o);
    for (unsigned i = 0; i < SUSPECTS; i++)
        if (o->suspects[i].key)
            suspect_tick(o, &o->suspects[i]);
    exits_refresh(o);
    publish(o);
}

void outages_problems(struct outages *o, struct conditions *out)
{
    static const enum condition_code codes[OUTAGES] = {
        CONDITION_SMARTHOST_LOGIN_REFUSED, CONDITION_SMARTHOST_UNAVAILABLE, CONDITION_OLD_SERVER_UNAVAILABLE,
        CONDITION_OUTBOUND_BLOCKED,        CONDITION_OUTBOUND_DEFERRED,     CONDITION_OUTBOUND_REJECTED,
        CONDITION_PROVIDER_BLOCKS_NODE,    CONDITION_POOL_UNDEFINED};
    AUTO_LOCK(&o->lock);
    for (unsigned i = 0; i < OUTAGES; i++)
        condition_add(out, codes[i], "%s", o->texts[i]);
    condition_add(out, CONDITION_PROVIDER_REJECTS_MAIL, "%s", o->notice);
}

int64_t outages_last_delivery_ms(const struct outages *o)
{
    return o->last_delivery_ms;
}

/* ---- life cycle ---- */

struct outages *outages_new(struct deliveries *all)
{
    struct outages *o = mem_zalloc(sizeof *o);
    o->deliveries = all;
    pthread_mutex_init(&o->lock, NULL);
    return o;
}

void outages_clear(struct outages *o)
{
    for (unsigned i = 0; i < SUSPECTS; i++)
        suspect_end(&o->suspects[i]);
    o->silent.n = o->deferred.n = 0;
}

void outages_free(struct outages **o)
{
    pthread_mutex_destroy(&(*o)->lock);
    mem_free(PTR_TAKE(*o));
}
