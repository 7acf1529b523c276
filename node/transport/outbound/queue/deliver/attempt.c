#include "node/transport/outbound/queue/deliver/attempt.h"

#include "base/arena_take.h"
#include "base/clock.h"
#include "base/domain_part.h"
#include "base/hash.h"
#include "node/core/settings/pools.h"
#include "node/transport/outbound/forward.h"
#include "node/transport/outbound/queue/deliver/caps.h"
#include "node/transport/outbound/queue/deliver/notice_route.h"
#include "node/transport/outbound/queue/plan/destination.h"
#include "node/transport/outbound/queue/plan/sender_route.h"
#include "node/pairing/loopback.h"
#include "node/pairing/routes.h"
#include "protocol/backend.h"
#include "protocol/mime/text.h"
#include "protocol/mime/idn.h"
#include "protocol/sieve/compose.h"
#include "protocol/smtp/loop.h"
#include "protocol/smtp/old_server.h"
#include "protocol/smtp/origin.h"
#include "store/domains.h"
#include "store/old_server.h"
#include "store/clock_gap.h"
#include "store/queue_handover.h"
#include "store/safe_defaults.h"
#include "store/waiting.h"

#include <stdarg.h>
#include <stdio.h>

enum { LEASE_SLACK_MS = 60000 };

void attempt_init(struct attempt *a, struct ground *g, uint64_t item, uint32_t leg, uint32_t number)
{
    *a = (struct attempt){.ground = g, .item = item, .leg = leg, .number = number, .host = "", .address = ""};
}

void attempt_close(struct attempt *a)
{
    arena_close(&a->arena);
}

/* ---- what it is ---- */

struct recipients_take {
    struct attempt *a;
    struct store_view *view;
    unsigned n;
    uint64_t cluster;
    struct smtp_loop_marks marks;
};

static struct slice primary_of(struct store_view *v, struct slice address, char text[ADDRESS_TEXT_MAX])
{
    queue_destination(address, text);
    return store_domain_primary(v, slice_str(text));
}

/* The targets of an alias are shown only to the users and the postmaster of its own domain. */
static struct attempt_mask mask_of(const struct recipients_take *t, const struct store_queue_recipient *r)
{
    char own[ADDRESS_TEXT_MAX], named[ADDRESS_TEXT_MAX];
    struct store_account sender;
    bool shown = r->via.n == 0 || slice_ieq(r->via, r->address) ||
                 (!r->crossed && store_account_get(t->view, t->a->i.account, &sender) == 0 &&
                  slice_eq(primary_of(t->view, sender.address, own), primary_of(t->view, r->via, named)));
    if (shown)
        return (struct attempt_mask){0};
    return (struct attempt_mask){.address = arena_copy(&t->a->arena, r->via),
                                 .from_postmaster = r->crossed || !slice_eq(r->alias, r->via),
                                 .reports_success = r->notify & QUEUE_NOTIFY_SUCCESS};
}

/* The next server's success DSN would name the target, so ours takes its place. */
static uint32_t notify_of(const struct store_queue_recipient *r, const struct attempt_mask *mask)
{
    if (!mask->reports_success)
        return r->notify;
    return r->notify == QUEUE_NOTIFY_SUCCESS ? QUEUE_NOTIFY_NEVER : r->notify & ~(uint32_t)QUEUE_NOTIFY_SUCCESS;
}

/* In items that were queued before format 4, the alias is known only for mail without a submitter. */
static void loop_mark(struct recipients_take *t, const struct store_queue_recipient *r)
{
    bool is_inbound = t->a->i.account == 0 && !notice_is_own(&t->a->i);
    struct slice alias = r->via.n == 0 && is_inbound ? r->alias : r->via;
    if (alias.n > 0 && !slice_ieq(alias, r->address))
        smtp_loop_marks_add(&t->marks, t->cluster, alias);
}

static bool recipient_take(void *arg, unsigned place, const struct store_queue_recipient *r)
{
    struct recipients_take *t = arg;
    struct attempt *a = t->a;
    if (a->mail.n == t->n)
        return false;
    a->places[a->mail.n] = place;
    a->aliases[a->mail.n] = arena_copy(&a->arena, r->alias);
    a->masks[a->mail.n] = mask_of(t, r);
    a->masks[a->mail.n].is_forwarded = r->via.n > 0 && !slice_ieq(r->via, r->address);
    a->mail.recipients[a->mail.n] = (struct smtp_client_recipient){.address = arena_copy(&a->arena, r->address),
                                                                   .orcpt = arena_copy(&a->arena, r->orcpt),
                                                                   .notify = notify_of(r, &a->masks[a->mail.n])};
    a->mail.n++;
    loop_mark(t, r);
    return true;
}

/* Mail that was queued during a clock jump keeps its lifetime when the jump is confirmed. Not in the quarantine, whose timer goes by
 * the stored time, and not after the operator has bounced it. */
static void lifetime_correct(struct attempt *a, struct store_view *v)
{
    const struct clock_gaps gaps = clock_gaps_get(v);
    if (a->i.expires_ms > a->i.received_ms && !(a->i.flags & (QUEUE_QUARANTINED | QUEUE_DELAYED)))
        a->i.expires_ms += clock_gaps_credit_ms(&gaps, a->i.received_ms, ground_clock_ms(a->ground));
}

static void item_copy(struct attempt *a, struct store_view *v, const struct store_queue_item *i)
{
    struct store_mailbox place;
    a->is_junk =
        (i->flags & QUEUE_QUARANTINED) ||
        ((i->flags & QUEUE_LOCAL) && store_mailbox_get(v, i->place.mailbox, &place) == 0 && place.use == USE_JUNK);
    a->i = *i;
    lifetime_correct(a, v);
    a->i.place = (struct queue_place){0};
    a->i.sender = arena_copy(&a->arena, i->sender);
    a->i.envid = arena_copy(&a->arena, i->envid);
    a->i.session = arena_copy(&a->arena, i->session);
    a->mail = (struct smtp_client_mail){.sender = a->i.sender,
                                        .utf8 = i->flags & QUEUE_UTF8,
                                        .eight = i->flags & QUEUE_8BIT,
                                        .binary = i->flags & QUEUE_BINARY,
                                        .ret_full = i->flags & QUEUE_RET_FULL,
                                        .ret_headers = i->flags & QUEUE_RET_HEADERS,
                                        .envid = a->i.envid,
                                        .skip = i->skip};
}

static void leg_copy(struct attempt *a, struct store_view *v, const struct store_queue_leg *l)
{
    a->destination = arena_copy(&a->arena, l->destination);
    a->warned = l->warned;
    a->mail.recipients = arena_alloc(&a->arena, (l->recipient_n + 1) * sizeof a->mail.recipients[0]);
    a->places = arena_alloc(&a->arena, (l->recipient_n + 1) * sizeof a->places[0]);
    a->aliases = arena_alloc(&a->arena, (l->recipient_n + 1) * sizeof a->aliases[0]);
    a->masks = arena_alloc(&a->arena, (l->recipient_n + 1) * sizeof a->masks[0]);
    struct replication_now now;
    struct buf fields = {0};
    replication_now(a->ground->services->replication, &now);
    struct recipients_take take = {.a = a, .view = v, .n = l->recipient_n, .cluster = now.cluster_id};
    store_queue_recipient_each(v, a->item, a->leg, recipient_take, &take);
    smtp_loop_marks_write(&take.marks, &fields);
    a->loop_fields = arena_take(&a->arena, &fields);
}

static bool is_from_sieve(const struct attempt *a)
{
    return a->i.account != 0 && a->mail.n > 0 && a->aliases[0].n > 0;
}

bool attempt_is_redirect(const struct attempt *a)
{
    return is_from_sieve(a) && !(a->i.flags & QUEUE_NOTICE);
}

bool attempt_is_forward(const struct attempt *a)
{
    bool is_own = a->i.account != 0 || (a->i.flags & (QUEUE_RELAYED | QUEUE_NOTICE | QUEUE_REPORT | QUEUE_JOURNAL));
    return attempt_is_redirect(a) || (!is_own && a->mail.n > 0);
}

/* Of a forward. An alias permits bounces only to an authenticated sender. */
static bool is_sender_authenticated(const struct attempt *a)
{
    if ((a->i.flags & QUEUE_ADOPTED) && a->i.sender.n > 0)
        return false;
    if (attempt_is_redirect(a))
        return a->i.flags & QUEUE_RELAYED;
    return !(a->mail.recipients[0].notify & QUEUE_NOTIFY_NEVER);
}

/* Aliases of several domains can share a transaction, and an SRS address is valid in every domain: no one answers for those. */
static struct slice forwarder_of(struct attempt *a)
{
    const struct slice domain = domain_part(a->aliases[0]);
    char postmaster[ADDRESS_TEXT_MAX];
    bool is_one = true;
    for (size_t i = 0; i < a->mail.n; i++) {
        if (domain.n == 0 || !slice_ieq(domain_part(a->aliases[i]), domain) ||
            slice_istarts(a->aliases[i], SLICE_LITERAL("SRS0=")))
            return SLICE_LITERAL("");
        is_one &= slice_ieq(a->aliases[i], a->aliases[0]);
    }
    snprintf(postmaster, sizeof postmaster, "postmaster@%.*s", (int)domain.n, (const char *)domain.p);
    return is_one ? a->aliases[0] : arena_copy(&a->arena, slice_str(postmaster));
}

/* Never a sender that a stranger has named, because a route may have a customer's credentials. */
static void owner_load(struct attempt *a, struct store_view *v)
{
    struct store_account account;
    char domain[ADDRESS_TEXT_MAX];
    if (attempt_is_forward(a) || is_from_sieve(a))
        a->owner = forwarder_of(a);
    else if (a->i.sender.n > 0 && (a->i.account != 0 || (a->i.flags & QUEUE_RELAYED)))
        a->owner = a->i.sender;
    else if (a->i.account != 0 && store_account_get(v, a->i.account, &account) == 0)
        a->owner = arena_copy(&a->arena, account.address);
    if (a->owner.n == 0 || !route_by_sender(a->ground->plan.settings.routes))
        return;
    queue_destination(a->owner, domain);
    const struct route *r = route_of_sender(a->ground->plan.settings.routes, v, slice_str(domain));
    if (r)
        a->sender_route = arena_copy(&a->arena, slice_str(r->pattern));
}

const struct route *attempt_route(const struct attempt *a)
{
    const struct routes *routes = a->ground->plan.settings.routes;
    const struct route *r = route_find(routes, a->destination);
    if (r->pattern[0] || a->sender_route.n == 0)
        return r;
    const struct route *own = route_find(routes, a->sender_route);
    return own->pattern[0] == '@' ? own : r;
}

bool attempt_is_for_old_server(const struct attempt *a)
{
    return a->old_server.host[0] != '\0';
}

void attempt_old_server_load(struct attempt *a, struct store_view *v)
{
    struct slice value = store_old_server(v, a->destination);
    struct replication_now now;
    struct buf field = {0};
    if (value.n == 0 || a->cluster || old_server_parse(value, &a->old_server, nullptr) != 0)
        return;
    replication_now(a->ground->services->replication, &now);
    smtp_old_server_field_write(now.cluster_id, a->mail.n == 1 ? a->mail.recipients[0].address : SLICE_LITERAL(""),
                                &field);
    a->old_server_field = arena_take(&a->arena, &field);
}

/* Mail for a domain that has moved here was queued before the move, unless it is for the domain's old server. */
static void cluster_load(struct attempt *a, struct store_view *v)
{
    struct pair_peer peer;
    char host[sizeof "cluster " + PAIR_NAME_SIZE];
    const struct pair_route route = pair_route_find(v, a->destination);
    if (route.place == PAIR_REMOTE && pair_peer_get(v, route.cluster, &peer) == 0) {
        a->cluster = route.cluster;
        snprintf(host, sizeof host, "cluster %s", peer.name);
        a->host = arena_str(&a->arena, slice_str(host));
    }
    for (size_t i = 0; route.place == PAIR_HERE && route.epoch > 0 && !a->is_direct && i < a->mail.n; i++) {
        if (!store_old_server_takes(v, a->mail.recipients[i].address)) {
            a->cluster = PAIR_SELF;
            a->host = "this cluster";
        }
    }
}

static bool is_user(struct store_view *v, struct arena *a, struct slice address)
{
    struct store_account account;
    return store_address_form(a, address, &address) &&
           store_account_find(v, store_address_primary(v, a, address), &account) == 0;
}

/* The verdict is stored with the message. A relay client can claim any permitted sender, so it never passes for a user. */
static void origin_load(struct attempt *a, struct store_view *v)
{
    struct smtp_origin *o = arena_alloc(&a->arena, sizeof *o);
    struct store_content content;
    struct store_account account;
    struct slice summary, submitter = SLICE_LITERAL("");
    *o = (struct smtp_origin){.kind = attempt_is_redirect(a) ? SMTP_ORIGIN_REDIRECT : SMTP_ORIGIN_OTHER};
    if (store_content_get(v, &a->i.hash, &content) == 0 && store_summary(v, content.email_id, &summary) == 0)
        o->verdict = verdict_of_summary(summary);
    if (a->i.account == 0 && (a->i.flags & QUEUE_RELAYED)) {
        o->kind = SMTP_ORIGIN_RELAY;
        if (!is_user(v, &a->arena, a->i.sender))
            submitter = a->i.sender;
    } else if (!is_from_sieve(a) && store_account_get(v, a->i.account, &account) == 0) {
        o->kind = SMTP_ORIGIN_USER;
        submitter = account.address;
    }
    snprintf(o->submitter, sizeof o->submitter, "%.*s", (int)submitter.n, (const char *)submitter.p);
    o->is_forward = attempt_is_forward(a) || a->loop_fields.n > 0 || (a->i.flags & QUEUE_JOURNAL);
    a->mail.origin = a->origin = o;
}

void attempt_age_update(struct attempt *a)
{
    const int64_t sent_ms = a->i.release_ms > a->i.received_ms ? a->i.release_ms : a->i.received_ms;
    const int64_t age_ms = ground_time_ms(a->ground) - sent_ms;
    if (a->mail.origin)
        a->origin->age_ms = age_ms > 0 ? age_ms : 0;
}

bool attempt_is_fenced(const struct attempt *a)
{
    struct store_view *v;
    if (a->domain.n == 0 || store_view_open(a->ground->services->store, &v))
        return false;
    const struct ownership o = store_ownership(v, a->domain);
    store_view_close(&v);
    return handover_must_wait(&o, &a->i);
}

/* A domain's own mail reaches its old server as it arrived. */
static bool stays_in_domain(const struct attempt *a, struct store_view *v)
{
    char text[ADDRESS_TEXT_MAX];
    bool stays = attempt_is_for_old_server(a);
    for (size_t i = 0; stays && i < a->mail.n; i++)
        stays = slice_eq(primary_of(v, a->aliases[i], text), a->destination);
    return stays;
}

int attempt_sender_rewrite(struct attempt *a, struct slice message)
{
    char sender[SRS_ADDRESS_MAX];
    AUTO_VIEW v = nullptr;
    const struct slice header = slice_first(message, header_length(message));
    bool is_cut = header.n == message.n && message.n < a->i.size;
    bool is_on_behalf = a->i.account != 0 && !is_from_sieve(a) && (is_cut || author_is_unchecked(header));
    if (!attempt_is_forward(a) && !is_on_behalf)
        return 0;
    int rc = store_view_open(a->ground->services->store, &v);
    if (rc)
        return rc;
    struct forward f = {.sender = a->i.sender,
                        .aliases = a->aliases,
                        .alias_n = a->mail.n,
                        .host = a->ground->hostname,
                        .is_authenticated = is_sender_authenticated(a),
                        .is_redirect = attempt_is_redirect(a),
                        .is_srs_refused = a->is_srs_refused,
                        .is_for_old_server = attempt_is_for_old_server(a)};
    author_domain_read(header, &f.author);
    f.author.is_ambiguous |= is_cut;
    if (is_on_behalf ? forward_sender_on_behalf(v, &f, a->i.account, sender)
                     : !stays_in_domain(a, v) && forward_sender(a->ground->services->replication, v, &f, sender))
        a->mail.sender = arena_copy(&a->arena, slice_str(sender));
    return 0;
}

bool attempt_sender_shorten(struct attempt *a, struct slice message)
{
    const struct slice refused = a->mail.sender;
    if (a->is_srs_refused || slice_eq(refused, a->i.sender) || !slice_istarts(refused, SLICE_LITERAL("SRS0=")) ||
        slice_find(refused, '@') <= SRS_LOCAL_PORTABLE)
        return false;
    a->is_srs_refused = true;
    a->mail.sender = a->i.sender;
    if (attempt_sender_rewrite(a, message) == 0)
        return true;
    a->mail.sender = refused;
    return false;
}

static void redirect_mark(struct attempt *a)
{
    struct buf field = {0};
    sieve_redirect_field_write(a->aliases[0], &field);
    a->redirect_field = arena_take(&a->arena, &field);
}

/* ---- its pool ---- */

/* A forward goes by its forwarder, so that a forged sender cannot select a domain's pool. */
static struct slice pool_find(struct attempt *a, struct store_view *v)
{
    const struct routes *routes = a->ground->plan.settings.routes;
    if (a->mail.n == 0 || a->cluster || attempt_is_for_old_server(a) || (a->i.flags & (QUEUE_LOCAL | QUEUE_DELAYED)) ||
        slice_istarts(a->destination, SLICE_LITERAL(WAITING_PREFIX)))
        return SLICE_LITERAL("");
    const bool is_forward = attempt_is_forward(a);
    const bool is_bounce =
        !a->i.account && (a->i.flags & (QUEUE_NOTICE | QUEUE_JOURNAL | QUEUE_REPORT)) == QUEUE_NOTICE;
    const char *own = route_pool_of(routes, slice_str(is_forward ? "forwards" : is_bounce ? "bounces" : ""));
    if (own)
        return slice_str(own);
    const bool by_forwarder =
        is_forward && (forward_sender_is_local(v, a->i.sender) ? !is_sender_authenticated(a)
                                                               : store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS);
    return pool_of_sender(v, routes, &a->arena, is_from_sieve(a) || by_forwarder ? a->aliases[0] : a->i.sender,
                          a->i.account);
}

/* A message keeps its address in each attempt, for greylisting. An address that has used up its warm-up limit comes last. */
static uint64_t source_rank(const struct attempt *a, const char *address)
{
    struct caps caps;
    int64_t wait_ms;
    caps_find(&caps, a->ground, &(struct route){0}, address, NULL);
    return caps_left(&caps, a->ground, &wait_ms) ? checksum64_pair(a->item, checksum64(slice_str(address))) | 1 : 0;
}

void attempt_pool_set(struct attempt *a, struct store_view *v, struct slice pool)
{
    const struct route_pool_line *line;
    struct store_member self;
    a->pool = arena_copy(&a->arena, pool);
    if (pool.n == 0 || store_member_get(v, atomic_load(&a->ground->node), &self) != 0)
        return;
    for (unsigned i = 0; (line = route_pool_line(a->ground->plan.settings.routes, i)); i++) {
        if (!slice_eq(slice_str(line->pool), pool) || !pool_address_is_here(line, self.name))
            continue;
        struct attempt_source *s = &a->sources[route_family_of(line->key)];
        if (!s->address || source_rank(a, line->key) > source_rank(a, s->address))
            *s = (struct attempt_source){arena_str(&a->arena, slice_str(line->key)),
                                         line->ehlo ? arena_str(&a->arena, slice_str(line->ehlo)) : NULL};
    }
}

bool attempt_lacks_source(const struct attempt *a)
{
    return a->pool.n > 0 && !a->sources[ROUTE_IPV4].address && !a->sources[ROUTE_IPV6].address;
}

bool attempt_is_for_other_node(struct ground *g, struct store_view *v, const struct store_queue_leg *l)
{
    struct attempt a;
    struct store_queue_item i;
    if (!route_pool_line(g->plan.settings.routes, 0) || store_queue_item(v, l->item, &i) != 0)
        return false;
    attempt_init(&a, g, l->item, l->leg, 0);
    item_copy(&a, v, &i);
    leg_copy(&a, v, l);
    cluster_load(&a, v);
    attempt_old_server_load(&a, v);
    attempt_pool_set(&a, v, pool_find(&a, v));
    const bool is_for_other = attempt_lacks_source(&a) && ground_pool_is_served(g, a.pool);
    attempt_close(&a);
    return is_for_other;
}

/* ---- its lease ---- */

static bool leg_find(const struct attempt *a, struct store_view *v, struct store_queue_leg *l)
{
    return store_queue_leg(v, a->item, a->leg, l) == 0 && ground_holds(a->ground, l) && l->attempts == a->number;
}

enum attempt_lease attempt_load(struct attempt *a)
{
    struct store_view *v;
    struct store_queue_leg l;
    struct store_queue_item i;
    a->begun_ms = ground_clock_ms(a->ground);
    a->begun_steady_ms = clock_steady_ms();
    if (store_view_open(a->ground->services->store, &v))
        return ATTEMPT_LOST;
    bool is_found = leg_find(a, v, &l) && store_queue_item(v, a->item, &i) == 0;
    if (is_found) {
        queue_plan_refresh(&a->ground->plan, v);
        item_copy(a, v, &i);
        leg_copy(a, v, &l);
        cluster_load(a, v);
        if (a->cluster)
            origin_load(a, v);
        if (pair_any(a->ground->services) || (i.flags & QUEUE_ADOPTED))
            a->domain = store_queue_domain(v, &a->arena, a->item, a->leg);
        attempt_old_server_load(a, v);
        attempt_pool_set(a, v, pool_find(a, v));
        owner_load(a, v);
        if (attempt_is_redirect(a))
            redirect_mark(a);
    }
    store_view_close(&v);
    if (!is_found || a->mail.n == 0)
        return ATTEMPT_LOST;
    return l.until_ms - ground_time_ms(a->ground) < QUEUE_ATTEMPT_MS + LEASE_SLACK_MS ? ATTEMPT_SHORT : ATTEMPT_OURS;
}

void attempt_load_direct(struct attempt *a, struct slice recipient, struct slice message)
{
    char destination[ADDRESS_TEXT_MAX];
    struct store_view *v;
    queue_destination(recipient, destination);
    a->is_direct = true;
    a->destination = arena_copy(&a->arena, slice_str(destination));
    a->i = (struct store_queue_item){.flags = QUEUE_NOTICE | (idn_is_ascii(message) ? 0 : QUEUE_8BIT),
                                     .sender = SLICE_LITERAL(""),
                                     .hash = body_hash_of(message),
                                     .size = message.n};
    a->mail = (struct smtp_client_mail){.sender = a->i.sender, .utf8 = !idn_is_ascii(recipient), .n = 1};
    a->mail.recipients = arena_alloc(&a->arena, sizeof a->mail.recipients[0]);
    a->mail.recipients[0] = (struct smtp_client_recipient){.address = arena_copy(&a->arena, recipient)};
    if (store_view_open(a->ground->services->store, &v) == 0) {
        queue_plan_refresh(&a->ground->plan, v);
        cluster_load(a, v);
        attempt_old_server_load(a, v);
        store_view_close(&v);
    }
}

bool attempt_must_stop(const struct attempt *a)
{
    return a->is_direct ? a->is_cut : a->ground->draining;
}

bool attempt_is_ours(const struct attempt *a)
{
    AUTO_VIEW v = nullptr;
    struct store_queue_leg l;
    return store_view_open(a->ground->services->store, &v) == 0 && leg_find(a, v, &l) &&
           l.until_ms > ground_time_ms(a->ground);
}

bool attempt_is_overdue(const struct attempt *a)
{
    return clock_steady_ms() - a->begun_steady_ms > QUEUE_ATTEMPT_MS;
}

/* ---- outcomes ---- */

struct attempt_hop attempt_hop(const struct attempt *a, size_t recipient)
{
    return a->hops && a->hops[recipient].host ? a->hops[recipient] : (struct attempt_hop){a->host, a->address, a->tls};
}

void outcome_set(struct smtp_outcome *o, enum smtp_outcome_kind kind, const char *enhanced, const char *format, ...)
{
    *o = (struct smtp_outcome){.kind = kind};
    snprintf(o->enhanced, sizeof o->enhanced, "%s", enhanced);
    va_list ap;
    va_start(ap, format);
    vsnprintf(o->text, sizeof o->text, format, ap);
    va_end(ap);
}
