#include "node/transport/outbound/queue/deliver/notice_route.h"

#include "node/identity/directory/domain_tenure.h"
#include "node/transport/outbound/queue/plan/destination.h"
#include "node/core/runtime/address.h"
#include "node/core/settings/settings.h"
#include "protocol/mime/text.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/ownership.h"
#include "store/queue_handover.h"
#include "store/safe_defaults.h"

#include <stdio.h>

struct search {
    struct store_view *v;
    struct attempt *a;
    struct letter *letter;
    struct slice sender; /* with its domain as A-labels */
    bool local_only;
};

static bool is_postmaster_report(const struct store_queue_item *i)
{
    return slice_istarts(i->session, SLICE_LITERAL(NOTICE_POSTMASTER_ID));
}

bool notice_is_own(const struct store_queue_item *i)
{
    return (i->flags & QUEUE_NOTICE) || is_postmaster_report(i);
}

/* A remote postmaster may forward a report back to one of our aliases, where it arrives as a new message. */
static bool is_returned_report(struct slice original)
{
    static const char mark[] = "\r\nMessage-ID: <" NOTICE_POSTMASTER_ID;
    return original.n > 0 && memmem(original.p, header_length(original), mark, sizeof mark - 1);
}

/* ---- recipients ---- */

static bool has_recipients(const struct letter *l)
{
    return l->account_n + l->foreign.count > 0;
}

static void account_add(struct letter *l, uint64_t id)
{
    for (unsigned i = 0; i < l->account_n; i++)
        if (l->accounts[i] == id)
            return;
    if (l->account_n < RECIPIENT_ACCOUNTS_MAX)
        l->accounts[l->account_n++] = id;
}

static void remote_add(struct resolve_foreign *f, const char *address)
{
    size_t size = strlen(address) + 1;
    for (size_t at = 0; at < f->n; at += strlen(f->text + at) + 1)
        if (strcmp(f->text + at, address) == 0)
            return;
    if (f->count == RECIPIENTS_MAX || size > sizeof f->text - f->n)
        return;
    memcpy(f->text + f->n, address, size);
    f->n += size;
    f->count++;
}

/* Before STORE_FORMAT_SAFE_DEFAULTS, the postmaster can also be the first user of the domain, or else of any domain. */
static bool is_chosen_postmaster(const struct search *s, uint64_t id, struct slice postmaster)
{
    return store_view_format(s->v) >= STORE_FORMAT_SAFE_DEFAULTS || store_address_belongs(s->v, id, postmaster) ||
           store_address_belongs(s->v, id, setting_value(s->v, SETTING_POSTMASTER));
}

static bool is_in_other_domain(const struct store_account *account, struct slice address)
{
    struct slice domain = slice_from(address, slice_find(address, '@'));
    return domain.n > 0 && !slice_ieq(domain, slice_from(account->address, slice_find(account->address, '@')));
}

/* An account that is newer than the message may be the new owner of the sender's address. It may also be the domain's
 * first user and so its default postmaster, which does not entitle it to a previous user's mail. postmaster: the address
 * by which the account was found; empty: it was found as the sender. */
static bool may_receive(const struct search *s, uint64_t id, struct slice postmaster)
{
    struct store_account account;
    if (store_account_get(s->v, id, &account) || !store_queue_notice_fits(s->v, &account))
        return false;
    if (is_in_other_domain(&account, postmaster) && !is_chosen_postmaster(s, id, postmaster))
        return false;
    if (account.created_ms <= s->a->i.received_ms)
        return true;
    if (postmaster.n == 0 || store_address_belongs(s->v, id, s->sender))
        return false;
    return s->a->i.account == 0 || is_chosen_postmaster(s, id, postmaster);
}

static void address_add(struct search *s, struct slice address, bool as_sender)
{
    const int64_t stored_ms = s->a->i.flags & QUEUE_ADOPTED ? INT64_MAX : s->a->i.received_ms;
    if (!domain_tenure_covers(s->v, address, s->a->i.received_ms, stored_ms))
        return; /* the domain has another owner now */
    struct letter *found = mem_zalloc(sizeof *found);
    if (letter_to(found, s->v, address)) {
        for (unsigned i = 0; i < found->account_n; i++)
            if (may_receive(s, found->accounts[i], as_sender ? SLICE_LITERAL("") : address))
                account_add(s->letter, found->accounts[i]);
        for (size_t at = 0; !s->local_only && at < found->foreign.n; at += strlen(found->foreign.text + at) + 1)
            remote_add(&s->letter->foreign, found->foreign.text + at);
    }
    mem_free(found);
}

/* ---- the sender ---- */

static const char *submitter_add(struct search *s)
{
    const struct store_queue_item *i = &s->a->i;
    struct store_account account;
    if (store_account_get(s->v, i->account, &account))
        return "The account that submitted the message has been removed.";
    if (slice_ieq(setting_value(s->v, SETTING_QUEUE_SENDER), SLICE_LITERAL("any")) ||
        store_address_belongs(s->v, i->account, s->sender))
        address_add(s, i->sender, true);
    if (!has_recipients(s->letter) && account.state != ACCOUNT_LOCKED && store_queue_notice_fits(s->v, &account))
        account_add(s->letter, i->account); /* even over quota */
    return has_recipients(s->letter) ? NULL : "The sender's mailbox does not accept mail.";
}

/* The user who redirected the message may have no other copy of it. */
static const char *redirector_add(struct search *s)
{
    struct store_account account;
    if (store_account_get(s->v, s->a->i.account, &account))
        return "The account that forwarded the message has been removed.";
    if (account.state == ACCOUNT_LOCKED || !store_queue_notice_fits(s->v, &account))
        return "The mailbox of the user who forwarded the message does not accept mail.";
    account_add(s->letter, account.id);
    return NULL;
}

/* Returns NULL if the sender gets the notice, else the reason. */
static const char *sender_add(struct search *s, const int *kinds)
{
    const struct attempt *a = s->a;
    if (attempt_is_redirect(a))
        return redirector_add(s);
    if (a->i.sender.n == 0)
        return "The message has no envelope sender; it may be a bounce.";
    char domain[ADDRESS_TEXT_MAX];
    bool has_moved = store_account_get(s->v, a->i.account, &(struct store_account){0}) != 0 &&
                     store_domain_is_elsewhere(s->v, slice_str(queue_destination(a->i.sender, domain)));
    if (a->i.account && !has_moved)
        return submitter_add(s);
    for (size_t i = 0; i < a->mail.n; i++)
        if (kinds[i] >= 0 && (a->mail.recipients[i].notify & QUEUE_NOTIFY_NEVER))
            return "The sender was not authenticated by SPF or DKIM, or declined bounces.";
    address_add(s, a->i.sender, true);
    return has_recipients(s->letter) ? NULL : "The sender's address does not accept mail.";
}

/* ---- postmasters ---- */

/* The local address that a recipient's mail is attributed to: its alias, else the sender. */
static struct slice origin_of(const struct search *s, size_t recipient)
{
    return s->a->aliases[recipient].n > 0 ? s->a->aliases[recipient] : s->a->i.sender;
}

static bool origin_is_repeated(const struct search *s, const int *kinds, size_t recipient)
{
    for (size_t i = recipient; i-- > 0;)
        if (kinds[i] >= 0 && slice_eq(origin_of(s, i), origin_of(s, recipient)))
            return true;
    return false;
}

/* Returns the postmaster address of the origin's domain, or an empty slice if that is an outside domain. */
static struct slice postmaster_of(const struct search *s, struct slice origin)
{
    char domain[ADDRESS_TEXT_MAX], address[sizeof "postmaster@" + ADDRESS_TEXT_MAX];
    queue_destination(origin, domain);
    if (!domain[0] || store_domain_place(s->v, slice_str(domain)) == DOMAIN_OUTSIDE)
        return SLICE_LITERAL("");
    snprintf(address, sizeof address, "postmaster@%s", domain);
    return arena_copy(&s->a->arena, slice_str(address));
}

/* Returns the address for the To field. */
static struct slice postmasters_add(struct search *s, const int *kinds)
{
    struct slice to = {0};
    for (size_t i = 0; i < s->a->mail.n; i++) {
        if (kinds[i] < 0 || origin_is_repeated(s, kinds, i))
            continue;
        struct slice postmaster = postmaster_of(s, origin_of(s, i));
        if (postmaster.n == 0)
            continue;
        address_add(s, postmaster, false);
        to = postmaster;
    }
    if (has_recipients(s->letter))
        return to;
    /* Without the setting, plain "postmaster" adds nobody who may get the domain's mail. */
    if (to.n == 0 || setting_value(s->v, SETTING_POSTMASTER).n > 0)
        address_add(s, SLICE_LITERAL("postmaster"), false);
    return SLICE_LITERAL("postmaster");
}

static bool spans_domains(const struct search *s, const int *kinds, size_t first)
{
    char one[ADDRESS_TEXT_MAX], other[ADDRESS_TEXT_MAX];
    queue_destination(origin_of(s, first), one);
    struct slice domain = store_domain_primary(s->v, slice_str(one));
    for (size_t i = first + 1; i < s->a->mail.n; i++) {
        if (kinds[i] < 0)
            continue;
        queue_destination(origin_of(s, i), other);
        if (!slice_eq(domain, store_domain_primary(s->v, slice_str(other))))
            return true;
    }
    return false;
}

bool notice_route(struct store_view *v, struct attempt *a, const int *kinds, struct slice original, struct letter *l,
                  struct notice_route *route_r)
{
    char sender[ADDRESS_TEXT_MAX];
    struct search s = {.v = v, .a = a, .letter = l, .sender = slice_str(address_ascii(a->i.sender, sender))};
    size_t first = 0;
    while (kinds[first] < 0)
        first++;
    l->alias = origin_of(&s, first);
    *route_r = (struct notice_route){.to = attempt_is_redirect(a) ? l->alias : a->i.sender,
                                     .postmaster_reason = sender_add(&s, kinds),
                                     .spans_domains = spans_domains(&s, kinds, first)};
    if (route_r->postmaster_reason) {
        s.local_only = is_postmaster_report(&a->i) || is_returned_report(original);
        route_r->to = postmasters_add(&s, kinds);
    }
    return has_recipients(l);
}
