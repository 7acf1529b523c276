/* The mail that scripts send: redirects, vacation replies, notifications and rejection notices. On the compute pool.
 *
 * A redirect refers to the stored message, which is not copied. The queue adds the loop detection field and rewrites the envelope
 * sender when it sends it (node/transport/outbound/queue/deliver/attempt.h). */
#include "node/transport/delivery/sieve/internal.h"

#include "base/domain_part.h"
#include "node/transport/delivery/sieve/operator.h"
#include "node/identity/directory/directory.h"
#include "node/core/command/command_queue.h"
#include "node/transport/outbound/forward.h"
#include "node/transport/outbound/from_domain.h"
#include "node/core/runtime/address.h"
#include "node/transport/senders/match.h"
#include "node/transport/senders/spoofing.h"
#include "protocol/backend_delivery.h"
#include "protocol/sieve/compose.h"
#include "protocol/smtp/submit.h"
#include "protocol/smtp/trace.h"
#include "store/binary.h"
#include "store/domain_limits.h"
#include "store/domains.h"
#include "store/lists.h"
#include "store/reference.h"

/* ---- recipients ---- */

/* Of one send, after alias expansion. Addresses are in the plan's arena. */
struct recipients {
    unsigned account_n, remote_n;
    uint64_t accounts[RECIPIENTS_MAX];
    struct slice named[RECIPIENTS_MAX]; /* the address that led to each account */
    struct foreign_recipient remote[RECIPIENTS_MAX];
    uint64_t found[RECIPIENT_ACCOUNTS_MAX]; /* of the last lookup */
    struct resolve_foreign found_remote;
};

static struct recipients *recipients_begin(struct sieve_delivery *d)
{
    if (!d->recipients)
        d->recipients = mem_alloc(sizeof *d->recipients);
    d->recipients->account_n = d->recipients->remote_n = 0;
    return d->recipients;
}

static void account_add(struct recipients *r, uint64_t account, struct slice address, unsigned earlier_n)
{
    for (unsigned i = 0; i < earlier_n; i++)
        if (r->accounts[i] == account)
            return;
    if (r->account_n == RECIPIENTS_MAX)
        return;
    r->named[r->account_n] = address;
    r->accounts[r->account_n++] = account;
}

static void remote_add(struct sieve_delivery *d, struct slice address, struct slice via)
{
    struct recipients *r = d->recipients;
    if (r->remote_n < RECIPIENTS_MAX)
        r->remote[r->remote_n++] = (struct foreign_recipient){
            .address = arena_copy(&d->arena, address), .via = via, .crossed = via.n > 0 && r->found_remote.crossed};
}

/* Returns NULL, or why the address cannot get mail. */
static const char *recipient_add(struct sieve_delivery *d, struct slice address)
{
    struct recipients *r = d->recipients;
    unsigned n = 0, earlier_n = r->account_n;
    r->found_remote.n = r->found_remote.count = 0;
    char text[ADDRESS_TEXT_MAX];
    struct list_gate gate = {.sender = LIST_SENDER_ANONYMOUS}; /* else a member's script would open the list to all */
    switch (store_resolve_gated(d->store, slice_str(address_to_find(d->store, address, text)), &gate, r->found,
                                RECIPIENT_ACCOUNTS_MAX, &n, &r->found_remote)) {
    case RESOLVE_UNKNOWN:
        return gate.denied[0] ? "the recipient is a list with restricted senders" : "no such user";
    case RESOLVE_LOCKED:
        return "the recipient is locked";
    case RESOLVE_HIDDEN:
        return "the recipient is being restored";
    case RESOLVE_OVERQUOTA:
        return "the recipient's mailbox is full";
    case RESOLVE_MANY:
        return "the recipient is a list with too many members";
    case RESOLVE_FOREIGN:
        remote_add(d, address, SLICE_LITERAL(""));
        return NULL;
    case RESOLVE_LOCAL:
        break;
    }
    address = arena_copy(&d->arena, address);
    for (unsigned i = 0; i < n; i++)
        account_add(r, r->found[i], address, earlier_n);
    for (size_t at = 0; at < r->found_remote.n; at += strlen(r->found_remote.text + at) + 1)
        remote_add(d, slice_str(r->found_remote.text + at), address);
    return NULL;
}

/* Makes an address from a script lead to the owner that its author meant. Returns NULL, or why it leads nowhere. */
static const char *target_follow(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a,
                                 struct slice *address)
{
    char text[ADDRESS_TEXT_MAX];
    struct store_script script;
    const struct slice found = slice_str(address_to_find(d->store, *address, text));
    struct slice target = found;
    if (!sieve_sequence_script(&d->evaluation.sequence, d->store, v->account, &a->origin, &script)) {
        if (!store_target_follow(d->store, &d->arena, &target))
            return "the recipient has been removed";
    } else if (!store_script_follow(d->store, &d->arena, &script, *address, &target)) {
        return SIEVE_TARGET_GONE;
    }
    *address = slice_eq(target, found) ? *address : target;
    return NULL;
}

static bool is_empty(const struct recipients *r)
{
    return r->account_n + r->remote_n == 0;
}

/* ---- a send ---- */

struct outgoing {
    struct plan_body *body;
    struct slice sender;
    struct slice alias; /* QueueRecipient.alias */
    uint32_t notify, flags;
    bool redirect, by_operator;
    bool unfiltered; /* the recipients' scripts do not run */
};

static struct write envelope_of(const struct sieve_delivery *d, const struct outgoing *o)
{
    const struct sieve_blob *blob = &o->body->blob;
    return (struct write){.foreign = d->recipients->remote,
                          .foreign_n = d->recipients->remote_n,
                          .session = d->config.write->session,
                          .skip = blob->skip,
                          .utf8 = blob->utf8,
                          .eight = blob->eight,
                          .binary = blob->binary};
}

static int64_t expiry_of(const struct sieve_delivery *d)
{
    return replication_time_ms(d->services->replication) + d->config.queue_lifetime_ms;
}

static Merlion__Enqueue *enqueue_make(struct sieve_delivery *d, const struct outgoing *o)
{
    struct recipients *r = d->recipients;
    const struct write w = envelope_of(d, o);
    for (unsigned i = 0; i < r->remote_n; i++) {
        r->remote[i].notify = o->notify;
        r->remote[i].alias = o->alias;
    }
    Merlion__Enqueue *e = command_enqueue_pack(&d->arena, &w);
    e->flags |= o->flags;
    e->expires_ms = expiry_of(d);
    return e;
}

static Merlion__Waiting *waiting_make(struct sieve_delivery *d, const struct outgoing *o)
{
    const struct recipients *r = d->recipients;
    const struct write w = envelope_of(d, o);
    struct foreign_recipient *named = arena_alloc(&d->arena, r->account_n * sizeof *named);
    for (unsigned i = 0; i < r->account_n; i++)
        named[i] = (struct foreign_recipient){.address = r->named[i], .notify = o->notify, .alias = o->alias};
    Merlion__Waiting *waiting = command_waiting_pack(&d->arena, &w, named, r->account_n, expiry_of(d));
    waiting->envelope->flags |= o->flags;
    return waiting;
}

/* Local recipients get the mail through their own scripts. */
static void visits_add(struct sieve_delivery *d, struct visit *v, const struct outgoing *o, Merlion__Deliver *deliver)
{
    const struct recipients *r = d->recipients;
    size_t count = 0;
    for (unsigned i = 0; i < r->account_n; i++) {
        struct visit *next = store_sieve_applies(d->store, r->accounts[i]) ? plan_visit_add(d, v) : NULL;
        if (o->redirect)
            overlap_claim(d, v, r->accounts[i], r->named[i], next);
        if (!next)
            continue;
        next->generated = o->redirect ? v->generated : o->body;
        next->account = r->accounts[i];
        next->body = o->body;
        next->from = slice_str(deliver->sender);
        next->to = r->named[i];
        next->sender_verified = !o->redirect || v->sender_verified;
        next->send = v->effects->n_sends;
        next->redirected = o->redirect;
        count++;
    }
    deliver->sieve = arena_alloc(&d->arena, count * sizeof(Merlion__SieveEffects *));
}

static Merlion__SieveSend *send_add(struct sieve_delivery *d, struct visit *v, const struct outgoing *o)
{
    const struct recipients *r = d->recipients;
    Merlion__SieveSend *send = PROTO_NEW(&d->arena, SieveSend, sieve_send);
    Merlion__Deliver *deliver = PROTO_NEW(&d->arena, Deliver, deliver);
    deliver->sender = arena_str(&d->arena, o->sender);
    deliver->internal_ms = d->config.write->messages[0].internal_ms;
    deliver->n_accounts = r->account_n;
    deliver->accounts = arena_alloc(&d->arena, r->account_n * sizeof *deliver->accounts);
    memcpy(deliver->accounts, r->accounts, r->account_n * sizeof *deliver->accounts);
    if (r->remote_n)
        deliver->enqueue = enqueue_make(d, o);
    if (r->account_n)
        deliver->waiting = waiting_make(d, o);
    send->deliver = deliver;
    send->body = o->body == v->body && v->parent ? 0 : o->body->number;
    send->by_operator = o->by_operator;
    v->effects->sends[v->effects->n_sends] = send;
    if (!o->unfiltered)
        visits_add(d, v, o, deliver);
    v->effects->n_sends++;
    return send;
}

/* ---- the user's addresses ---- */

struct identity {
    struct store_view *store;
    uint64_t account;
};

static bool may_send_as(void *arg, struct slice address)
{
    const struct identity *i = arg;
    char text[ADDRESS_TEXT_MAX];
    return store_address_belongs(i->store, i->account, slice_str(address_to_find(i->store, address, text)));
}

/* An alias with further targets is a distribution list, whose mail gets no vacation reply. */
static bool is_own(void *arg, struct slice address)
{
    const struct identity *i = arg;
    uint64_t account = 0;
    unsigned n;
    return directory_resolve(i->store, address, &account, 1, &n, NULL) == RESOLVE_LOCAL && account == i->account &&
           may_send_as(arg, address);
}

static struct sieve_compose compose_of(struct sieve_delivery *d, const struct visit *v, struct identity *identity)
{
    *identity = (struct identity){d->store, v->account};
    return (struct sieve_compose){.message = v->body->blob.message,
                                  .from = v->from,
                                  .to = v->to,
                                  .user = v->user,
                                  .host = d->config.write->envelope->host,
                                  .now_ms = d->now_ms,
                                  .junk = v->junk,
                                  .sender_verified = v->sender_verified,
                                  .arg = identity,
                                  .is_own = is_own,
                                  .may_send_as = may_send_as};
}

/* ---- redirect ---- */

static bool has_forwarded(const struct visit *v, uint64_t account)
{
    while (v->account != account && v->redirected)
        v = v->parent;
    return v->account == account;
}

/* Removes the accounts that this message has already passed through. Returns whether the user's own was among them. */
static bool loops_cut(struct recipients *r, const struct visit *v)
{
    unsigned n = 0;
    bool self = false;
    for (unsigned i = 0; i < r->account_n; i++) {
        self |= r->accounts[i] == v->account;
        if (has_forwarded(v, r->accounts[i]))
            continue;
        r->named[n] = r->named[i];
        r->accounts[n++] = r->accounts[i];
    }
    r->account_n = n;
    return self;
}

static bool is_active(struct sieve_delivery *d, uint64_t id)
{
    struct store_account account;
    return store_account_get(d->store, id, &account) == 0 && account.state == ACCOUNT_ACTIVE &&
           !store_account_suspended(d->store, id);
}

static struct slice account_domain(struct store_view *store, uint64_t id)
{
    struct store_account account;
    return store_account_get(store, id, &account) == 0 ? domain_part(account.address) : SLICE_LITERAL("");
}

/* A user's trust in a sender must not get forged mail past the checks of another domain, here or in a paired cluster. */
static bool other_domains_trust(struct sieve_delivery *d, const struct visit *v)
{
    const struct write *w = d->config.write;
    const struct recipients *r = d->recipients;
    const struct sender_identity sender = {.client = arena_str(&d->arena, w->envelope->client),
                                           .envelope = arena_str(&d->arena, w->sender),
                                           .envelope_authenticated = w->envelope->sender_verified,
                                           .forged = true};
    const struct slice own = account_domain(d->store, v->account);
    struct sender_matcher matcher = {.view = d->store, .sender = &sender};
    bool all = true;
    for (unsigned i = 0; all && i < r->account_n; i++)
        all = slice_eq(own, account_domain(d->store, r->accounts[i])) ||
              sender_match_find(&matcher, r->named[i], r->accounts[i]).outcome == SENDER_ALLOWED;
    for (unsigned i = 0; all && i < r->remote_n; i++)
        all = sender_paired_domain(d->store, &d->arena, r->remote[i].address).n == 0 ||
              sender_match_cluster(&matcher).outcome == SENDER_ALLOWED;
    sender_matcher_close(&matcher);
    return all;
}

/* Has this script, or one that redirected the message here, changed what a reader sees? Only then is *author_r set. */
static bool is_altered(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a,
                       struct author_domain *author_r)
{
    const struct visit *first = v;
    while (first->redirected)
        first = first->parent;
    if (!a->edits && v->body == first->body)
        return false;
    AUTO_BUF edited = {};
    struct sender_verdict verdict = {.result = VERDICT_LOCAL};
    if (a->edits)
        sieve_view_header_write(d->evaluation.view, a->edits, &edited);
    struct slice header = a->edits ? buf_slice(&edited) : sieve_message_header(v->body->blob.message);
    verdict_header_edited(&verdict, sieve_message_header(first->body->blob.message), header);
    author_domain_read(header, author_r);
    return verdict.result != VERDICT_LOCAL;
}

/* A paired cluster's alias may lead to the users of any domain, here or there. */
static bool is_other_tenant(struct sieve_delivery *d, const struct author_domain *author, struct slice own)
{
    uint64_t cluster;
    const struct slice name = sender_address_normalize(&d->arena, slice_str(author->name));
    const struct slice domain = spoofing_paired_domain_find(d->store, name, &cluster);
    return domain.n > 0 && !slice_eq(store_domain_primary(d->store, domain), own);
}

/* A redirect bypasses the inbound checks, and the recipient's own forward would then vouch for From. */
static bool spoofs_recipient(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a)
{
    const struct recipients *r = d->recipients;
    struct author_domain author;
    if (!is_altered(d, v, a, &author))
        return false;
    const struct slice own = account_domain(d->store, v->account);
    for (unsigned i = 0; i < r->account_n; i++) {
        struct slice domain = account_domain(d->store, r->accounts[i]);
        if (!slice_eq(domain, own) && author_domain_aligns(&author, domain))
            return true;
    }
    for (unsigned i = 0; i < r->remote_n; i++) {
        struct slice domain = sender_paired_domain(d->store, &d->arena, r->remote[i].address);
        if (domain.n > 0 && (author_domain_aligns(&author, domain) || is_other_tenant(d, &author, own)))
            return true;
    }
    return false;
}

/* Mail between local users has no DKIM signature, so it passes DMARC elsewhere only with its own envelope sender. */
static bool keeps_sender(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a)
{
    struct author_domain author;
    bool is_local = v->from.n > 0 ? forward_sender_is_local(d->store, v->from) : v->generated != NULL;
    is_local |= sender_paired_domain(d->store, &d->arena, v->from).n > 0;
    return is_local && v->sender_verified && !is_altered(d, v, a, &author);
}

struct colleague_search {
    struct identity identity;
    struct slice user;
    unsigned n;
    bool found;
};

static void colleague_look(void *arg, const char *address, bool is_valid)
{
    struct colleague_search *s = arg;
    s->found = s->found || !is_valid || ++s->n > SENDER_AUTHORS_MAX ||
               (forward_author_is_hosted(s->identity.store, slice_str(address), s->user) &&
                !may_send_as(&s->identity, slice_str(address)));
}

/* With editheader, or by trusting a server of their own, a user could send any words under a colleague's name. Such a message names
 * the user in From, as a submission does. */
static struct plan_body *redirect_body(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a)
{
    struct colleague_search s = {.identity = {d->store, v->account}, .user = v->user};
    struct author_domain author;
    if ((d->config.write->envelope->trusted && !v->parent) || (a->edits && is_altered(d, v, a, &author))) {
        AUTO_BUF header = {};
        sieve_view_header_write(d->evaluation.view, a->edits, &header);
        author_domain_read(buf_slice(&header), &author);
        s.found = author.is_ambiguous;
        smtp_header_address_each(buf_slice(&header), "From", colleague_look, &s);
        smtp_header_address_each(buf_slice(&header), "Sender", colleague_look, &s);
    }
    if (s.found)
        return plan_body_rewritten(d, v, a->edits);
    return a->edits ? plan_body_edited(d, v, a->edits) : v->body;
}

/* Finds the recipients. Returns NULL, or why the message is not sent. */
static const char *redirect_check(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a,
                                  bool by_operator, bool *self_r)
{
    struct identity identity;
    const struct sieve_compose compose = compose_of(d, v, &identity);
    struct recipients *r = recipients_begin(d);
    struct slice address = a->redirect.address;
    const char *refusal = v->junk ? "junk mail is not forwarded" : target_follow(d, v, a, &address);
    if (!refusal && !by_operator)
        refusal = is_active(d, v->account) ? sieve_forward_denied(d->store, address) : SIEVE_MAY_NOT_SEND;
    if (!refusal)
        refusal = sieve_redirect_refusal(&compose, address);
    if (!refusal)
        refusal = recipient_add(d, address);
    if (!refusal && d->config.write->envelope->trusted && !v->generated && !other_domains_trust(d, v))
        refusal = "From may be forged, and the recipient does not trust the sender";
    if (!refusal && spoofs_recipient(d, v, a))
        refusal = "the header was edited, and From is in the recipient's domain";
    if (refusal)
        return refusal;
    *self_r = loops_cut(r, v);
    return is_empty(r) ? "forwarding loop: the recipient has forwarded this message already" : NULL;
}

const char *send_redirect_refusal(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a,
                                  bool by_operator)
{
    bool self;
    return redirect_check(d, v, a, by_operator, &self);
}

static void overlaps_cut(struct sieve_delivery *d, struct visit *v, bool is_only_copy)
{
    struct recipients *r = d->recipients;
    unsigned n = 0;
    for (unsigned i = 0; i < r->account_n; i++) {
        if (overlap_covers(d, v, r->accounts[i], r->named[i], is_only_copy))
            continue;
        r->named[n] = r->named[i];
        r->accounts[n++] = r->accounts[i];
    }
    r->account_n = n;
}

const char *send_redirect(struct sieve_delivery *d, struct visit *v, const struct sieve_action *a, bool by_operator,
                          bool is_only_copy)
{
    bool self = false;
    const char *refusal = redirect_check(d, v, a, by_operator, &self);
    if (refusal)
        return refusal;
    overlaps_cut(d, v, is_only_copy);
    if (d->recipients->remote_n)
        overlap_accept(v);
    if (!is_empty(d->recipients))
        send_add(d, v,
                 &(struct outgoing){.body = redirect_body(d, v, a),
                                    .sender = v->from,
                                    .alias = v->user,
                                    .notify = QUEUE_NOTIFY_FAILURE,
                                    .flags = keeps_sender(d, v, a) ? QUEUE_RELAYED : 0,
                                    .redirect = true,
                                    .by_operator = by_operator});
    return self ? "the user is a member of this list" : NULL;
}

/* ---- generated messages ---- */

static const char *targets_follow(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a,
                                  struct sieve_strings *addresses)
{
    struct slice *items = plan_array_grow(d, addresses->items, addresses->count, 1, sizeof *items);
    const char *refusal = NULL;
    for (size_t i = 0; i < addresses->count && !refusal; i++)
        refusal = target_follow(d, v, a, &items[i]);
    addresses->items = items;
    return refusal;
}

static const char *addresses_add(struct sieve_delivery *d, struct sieve_strings addresses, bool by_operator)
{
    const char *refusal = NULL;
    for (size_t i = 0; i < addresses.count; i++) {
        const char *why = by_operator ? NULL : sieve_forward_denied(d->store, addresses.items[i]);
        if (!why)
            why = recipient_add(d, addresses.items[i]);
        refusal = refusal ? refusal : why;
    }
    return refusal;
}

/* Finds the recipients. Returns NULL, or why the message is not sent. */
static const char *generated_check(struct sieve_delivery *d, const struct visit *v, const struct sieve_action *a,
                                   const struct sieve_compose *c, bool by_operator)
{
    struct recipients *r = recipients_begin(d);
    const char *refusal = a->kind == SIEVE_VACATION ? sieve_vacation_refusal(c, &a->vacation)
                          : a->kind == SIEVE_NOTIFY ? sieve_notify_refusal(c)
                                                    : sieve_reject_refusal(c);
    if (refusal)
        return refusal;
    if (a->kind == SIEVE_VACATION &&
        store_sieve_key_present(d->store, v->account, SIEVE_KEY_VACATION, a->vacation.key, d->now_ms))
        return SIEVE_ALREADY_ANSWERED;
    if (a->kind == SIEVE_NOTIFY) {
        struct sieve_notify n = a->notify;
        if ((refusal = targets_follow(d, v, a, &n.to)) || (refusal = targets_follow(d, v, a, &n.cc)))
            return refusal;
        const char *to = addresses_add(d, n.to, by_operator), *cc = addresses_add(d, n.cc, by_operator);
        refusal = to ? to : cc;
    } else {
        refusal = recipient_add(d, v->from);
    }
    return !is_empty(r) ? NULL : refusal ? refusal : "no recipient";
}

/* From falls back to the user's address if the user may not send as the recipient. In a rejection, that would reveal the target of an
 * alias or a forward. */
static void reject_write(struct sieve_delivery *d, struct sieve_compose c, struct slice reason,
                         struct sieve_mail *mail_r)
{
    char daemon[sizeof "mailer-daemon@" - 1 + FROM_DOMAIN_SIZE] = "mailer-daemon@";
    if (c.to.n > 0 && !may_send_as(c.arg, c.to)) {
        from_domain_for_notice(d->store, c.to, c.host, daemon + strlen(daemon));
        c.user = slice_str(daemon);
    }
    sieve_reject_write(&c, reason, mail_r);
}

static struct plan_body *generated_body(struct sieve_delivery *d, const struct sieve_mail *mail)
{
    struct plan_body *body = plan_body_add(d);
    struct buf text = {0};
    smtp_return_path_write(mail->null_sender ? "" : mail->from, &text);
    unsigned skip = (unsigned)buf_len(&text);
    buf_append_slice(&text, buf_slice(&mail->text));
    sieve_blob_init_generated(&body->blob, &text, skip);
    body->blob.utf8 = mail->utf8;
    return body;
}

const char *send_generated(struct sieve_delivery *d, struct visit *v, const struct sieve_action *a, bool by_operator,
                           bool junk)
{
    struct identity identity;
    struct sieve_compose compose = compose_of(d, v, &identity);
    struct sieve_mail mail = {0};
    compose.junk = junk;
    const char *refusal = generated_check(d, v, a, &compose, by_operator);
    if (refusal)
        return refusal;
    if (a->kind == SIEVE_VACATION)
        sieve_vacation_write(&compose, &a->vacation, &mail);
    else if (a->kind == SIEVE_NOTIFY)
        sieve_notify_write(&compose, &a->notify, &mail);
    else
        reject_write(d, compose, a->reject.reason, &mail);
    struct outgoing o = {.body = generated_body(d, &mail), .notify = QUEUE_NOTIFY_NEVER, .by_operator = by_operator};
    if (mail.null_sender) {
        o.alias = slice_str(mail.from);
        o.flags = QUEUE_NOTICE;
    } else {
        o.sender = slice_str(mail.from);
    }
    Merlion__SieveSend *send = send_add(d, v, &o);
    if (a->kind == SIEVE_VACATION)
        send->vacation = effects_key(&d->arena, a->vacation.key, a->vacation.seconds);
    buf_close(&mail.text);
    return NULL;
}

/* ---- notices ---- */

static bool first_account_take(void *arg, const struct store_account *account)
{
    *(uint64_t *)arg = account->id;
    return false;
}

/* The account that records the key: the first local recipient, or else the first user of the address's domain. 0: none. */
static uint64_t key_holder(struct sieve_delivery *d, struct slice address)
{
    uint64_t account = 0;
    if (d->recipients->account_n > 0)
        return d->recipients->accounts[0];
    if (d->recipients->remote_n > 0)
        store_account_each(d->store, slice_from(address, slice_find(address, '@') + 1), slice_make(NULL, 0),
                           first_account_take, &account);
    return account;
}

/* Keys belong to the account whose effects have the send. This moves the send into effects of the holder, which store
 * nothing, so that the failures of all recipients meet at one key. */
static Merlion__SieveSend *send_delegate(struct sieve_delivery *d, Merlion__SieveSend *send, uint64_t holder)
{
    struct wrapper {
        Merlion__SieveSend send, *inner;
        Merlion__Deliver deliver;
        Merlion__SieveEffects effects, *effects_list;
        uint64_t account;
    } *w = arena_alloc(&d->arena, sizeof *w);
    *w = (struct wrapper){MERLION__SIEVE_SEND__INIT,    send,        MERLION__DELIVER__INIT,
                          MERLION__SIEVE_EFFECTS__INIT, &w->effects, holder};
    w->effects.account = holder;
    w->effects.n_sends = 1;
    w->effects.sends = &w->inner;
    w->deliver.n_accounts = w->deliver.n_sieve = 1;
    w->deliver.accounts = &w->account;
    w->deliver.sieve = &w->effects_list;
    w->send.deliver = &w->deliver;
    w->send.by_operator = true;
    return &w->send;
}

void send_once(struct sieve_delivery *d, struct visit *v, uint64_t account, struct slice address,
               const struct sieve_mail *mail, Merlion__SieveKey *key)
{
    struct recipients *r = recipients_begin(d);
    if (account)
        account_add(r, account, address, 0);
    else
        (void)recipient_add(d, address); /* without a recipient there is no holder */
    uint64_t holder = key_holder(d, address);
    if (!holder || store_sieve_key_present(d->store, holder, SIEVE_KEY_VACATION, key->key.data, d->now_ms))
        return;
    Merlion__SieveSend *send = send_add(d, v,
                                        &(struct outgoing){.body = generated_body(d, mail),
                                                           .alias = arena_copy(&d->arena, slice_str(mail->from)),
                                                           .notify = QUEUE_NOTIFY_NEVER,
                                                           .flags = QUEUE_NOTICE,
                                                           .by_operator = true,
                                                           .unfiltered = true});
    send->vacation = key;
    v->effects->sends[v->effects->n_sends - 1] = send_delegate(d, send, holder);
}
