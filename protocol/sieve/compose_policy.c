/* When a Sieve action must not send mail: the rules of RFC 3834 2 and RFC 5230 4.5 and 4.6, and loop detection. Pure. */
#include "protocol/sieve/compose_policy.h"

#include "base/text.h"
#include "protocol/mime/summary.h"
#include "protocol/sieve/message.h"
#include "protocol/smtp/srs.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { LISTED_ADDRESSES_MAX = 256, TOKENS_MAX = 16 };

static struct sieve_fields fields_of(const struct sieve_compose *c, const char *name)
{
    return sieve_message_fields(c->message, slice_str(name));
}

/* ---- addresses ---- */

static struct slice local_part(struct slice address)
{
    const uint8_t *at = address.n ? memrchr(address.p, '@', address.n) : NULL;
    return at ? slice_first(address, (size_t)(at - address.p)) : address;
}

static bool is_user(const struct sieve_compose *c, struct slice address)
{
    struct slice local = local_part(address), own = local_part(c->user);

    return slice_ieq(slice_from(address, local.n), slice_from(c->user, own.n)) && slice_istarts(local, own) &&
           (local.n == own.n || local.p[own.n] == '+');
}

bool sieve_is_own_address(const struct sieve_compose *c, struct slice address)
{
    return is_user(c, address) || (c->is_own && c->is_own(c->arg, address));
}

static bool is_listed(const struct sieve_vacation *v, struct slice address)
{
    for (size_t i = 0; i < v->addresses.count && i < LISTED_ADDRESSES_MAX; i++)
        if (slice_ieq(v->addresses.items[i], address))
            return true;
    return false;
}

struct recipient_search {
    const struct sieve_compose *compose;
    const struct sieve_vacation *vacation;
    size_t seen, lookups;
    bool to_asked;
};

/* Lookups are limited, but the envelope recipient always gets one, wherever it is in a long list. */
static bool recipient_is_own(struct recipient_search *s, struct slice address)
{
    const struct sieve_compose *c = s->compose;

    if (is_user(c, address) || is_listed(s->vacation, address))
        return true;
    if (!s->to_asked && slice_ieq(address, c->to))
        s->to_asked = true;
    else if (s->lookups++ >= SIEVE_OWN_LOOKUPS_MAX)
        return false;
    return c->is_own && c->is_own(c->arg, address);
}

struct slice sieve_addressed_as(const struct sieve_compose *c, const struct sieve_vacation *v)
{
    static const char *const names[] = {"To", "Cc", "Bcc", "Resent-To", "Resent-Cc", "Resent-Bcc"};
    struct recipient_search s = {.compose = c, .vacation = v};

    for (size_t i = 0; i < COUNT(names); i++) {
        struct sieve_fields fields = fields_of(c, names[i]);
        for (size_t k = 0; k < fields.n && s.seen < MIME_ADDRESSES_MAX; k++) {
            struct sieve_addresses list = sieve_field_addresses(fields.v[k]);
            s.seen += list.n;
            for (size_t a = 0; a < list.n; a++)
                if (list.v[a].domain.n > 0 && recipient_is_own(&s, list.v[a].all))
                    return list.v[a].all;
        }
    }
    return slice_make(NULL, 0);
}

/* Mail systems, list managers and addresses that nobody reads. */
static bool is_system_address(struct slice address)
{
    static const char names[] = "mailer-daemon listserv majordomo noreply no-reply no_reply donotreply do-not-reply";
    static const char *const suffixes[] = {"-request", "-owner", "-bounces"};
    struct slice local = local_part(address);

    local.n = slice_find(local, '+');
    for (size_t i = 0; i < COUNT(suffixes); i++) {
        struct slice suffix = slice_str(suffixes[i]);
        if (local.n >= suffix.n && slice_ieq(slice_from(local, local.n - suffix.n), suffix))
            return true;
    }
    return words_have(names, local) || slice_istarts(local, SLICE_LITERAL("owner-"));
}

/* ---- kinds of mail ---- */

static bool has_token(const struct sieve_compose *c, const char *name, const char *words)
{
    struct sieve_fields fields = fields_of(c, name);
    struct slice tokens[TOKENS_MAX];

    for (size_t i = 0; i < fields.n; i++)
        for (size_t k = mime_tokens_parse(sieve_field_raw(fields.v[i]), tokens, TOKENS_MAX); k-- > 0;)
            if (words_have(words, tokens[k]))
                return true;
    return false;
}

static bool is_auto_submitted(const struct sieve_compose *c)
{
    struct sieve_fields fields = fields_of(c, "Auto-Submitted");

    for (size_t i = 0; i < fields.n; i++)
        if (!slice_eq(sieve_field_mime(fields.v[i])->token, SLICE_LITERAL("no")))
            return true;
    return false;
}

/* Delivery and disposition notifications (RFC 6522), which not all software marks otherwise. */
static bool is_report(const struct sieve_compose *c)
{
    struct sieve_fields fields = fields_of(c, "Content-Type");
    return fields.n > 0 && slice_eq(sieve_field_mime(fields.v[0])->token, SLICE_LITERAL("multipart/report"));
}

static bool is_list_mail(const struct sieve_compose *c)
{
    static const char *const names[] = {"List-Id",   "List-Help",  "List-Subscribe", "List-Unsubscribe",
                                        "List-Post", "List-Owner", "List-Archive"};

    for (size_t i = 0; i < COUNT(names); i++)
        if (fields_of(c, names[i]).n > 0)
            return true;
    return false;
}

/* What holds for any automatic response to the sender. */
static const char *response_refusal(const struct sieve_compose *c)
{
    char original[SRS_ADDRESS_MAX];

    if (c->from.n == 0)
        return "the message has no sender";
    if (c->junk)
        return "the message is junk";
    if (is_system_address(c->from) || is_system_address(srs_original(c->from, original)))
        return "the sender is a system address";
    if (is_list_mail(c))
        return "the message is from a mailing list";
    if (is_auto_submitted(c) || is_report(c))
        return "the message was sent automatically";
    if (has_token(c, "Precedence", "bulk list junk auto_reply"))
        return "the message is bulk mail";
    return NULL;
}

/* ---- actions ---- */

const char *sieve_vacation_refusal(const struct sieve_compose *c, const struct sieve_vacation *v)
{
    const char *refusal = response_refusal(c);
    char original[SRS_ADDRESS_MAX];
    const struct slice sender = srs_original(c->from, original);

    if (refusal)
        return refusal;
    if (has_token(c, "X-Auto-Response-Suppress", "All OOF"))
        return "the sender asked for no automatic replies";
    if (is_listed(v, sender) || sieve_is_own_address(c, sender))
        return "the message is from the user";
    if (sieve_addressed_as(c, v).n == 0)
        return "the message is not addressed to the user";
    return NULL;
}

const char *sieve_notify_refusal(const struct sieve_compose *c)
{
    return is_auto_submitted(c) ? "the message was sent automatically" : NULL;
}

const char *sieve_reject_refusal(const struct sieve_compose *c)
{
    const char *refusal = response_refusal(c);
    return refusal || c->sender_verified ? refusal : "the sender is not authenticated";
}

const char *sieve_redirect_refusal(const struct sieve_compose *c, struct slice target)
{
    struct sieve_fields fields = fields_of(c, SIEVE_REDIRECTED_FIELD);

    if (slice_ieq(target, c->user))
        return "the target is the user's own address";
    if (fields.n >= SIEVE_REDIRECT_HOPS_MAX)
        return "the message has been redirected too many times";
    for (size_t i = 0; i < fields.n; i++)
        if (slice_ieq(sieve_field_text(fields.v[i]), c->user))
            return "the user has redirected this message before (mail loop)";
    return NULL;
}
