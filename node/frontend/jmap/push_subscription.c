/* The PushSubscription data type (RFC 8620 section 7.2). On the request's coroutine. */
#include "base/clock.h"
#include "base/json.h"
#include "node/core/cluster/debts.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/jmap/push.h"
#include "node/core/settings/settings.h"
#include "protocol/jmap/webpush.h"

#include <openssl/crypto.h>

enum {
    HOUR_MS = 3600 * 1000,
    LIFETIME_MS = 7 * 24 * HOUR_MS,
    UNVERIFIED_MS = HOUR_MS, /* after which a subscription without its code is destroyed */
    CREATES_PER_HOUR = 40,   /* of a user: each causes a request to a host that has not agreed to it */
    CODE_BYTES = 16,
    VALUE_BYTES_MAX = 8 * 1024,
};

static const struct jmap_field properties[] = {
    {"id", JMAP_ID, JMAP_SERVER_SET, NULL},
    {"deviceClientId", JMAP_STRING, JMAP_REQUIRED | JMAP_IMMUTABLE, NULL},
    {"url", JMAP_STRING, JMAP_REQUIRED | JMAP_IMMUTABLE | JMAP_ON_REQUEST, NULL},
    {"keys", JMAP_OBJECT, JMAP_NULLABLE | JMAP_IMMUTABLE | JMAP_ON_REQUEST, NULL},
    {"verificationCode", JMAP_STRING, JMAP_NULLABLE, NULL},
    {"expires", JMAP_UTC_DATE, JMAP_NULLABLE, NULL},
    {"types", JMAP_STRINGS, JMAP_NULLABLE, NULL},
    {0},
};

static int64_t now_ms(const struct jmap_call *c)
{
    return replication_clock_ms(jmap_services(c)->replication);
}

/* ---- credentials ---- */

struct credential jmap_push_credential(const json_t *subscription, uint64_t account)
{
    const json_t *fields = json_object_get(subscription, "credential");
    return (struct credential){.kind = (enum credential_kind)json_integer_value(json_array_get(fields, 0)),
                               .account = account,
                               .version = (uint64_t)json_integer_value(json_array_get(fields, 1)),
                               .issued_ms = json_integer_value(json_array_get(fields, 2))};
}

/* A session with a local password has no version, as it is closed when the password changes. All access tokens of a user count as
 * one credential, since the refresh token is not known here. */
static struct credential own_credential(const struct jmap_call *c)
{
    struct credential own = jmap_request_of(c)->credential;
    struct store_account a;
    if (own.kind == CREDENTIAL_LOCAL_PASSWORD && store_account_get(jmap_view(c), own.account, &a) == 0)
        own.version = credential_version(jmap_view(c), &a, own.kind);
    return own;
}

/* The web login that changes the password keeps its id. A subscription that was made with a copy of its old cookie must end. */
static json_int_t generation_of(const struct services *s, struct store_view *v, struct credential credential)
{
    uint64_t generation = push_vapid_key_id(s);
    struct store_account a;
    if (credential.kind == CREDENTIAL_WEB_LOGIN && store_account_get(v, credential.account, &a) == 0)
        generation ^= credential_version(v, &a, credential.kind);
    return (json_int_t)generation;
}

bool jmap_push_is_superseded(const struct services *s, struct store_view *v, const json_t *subscription,
                             uint64_t account)
{
    const json_t *generation = json_object_get(subscription, "generation");
    return generation &&
           json_integer_value(generation) != generation_of(s, v, jmap_push_credential(subscription, account));
}

/* ---- reading ---- */

static int64_t expires_ms(const json_t *subscription)
{
    int64_t ms = INT64_MAX;
    return jmap_date_parse(json_slice(json_object_get(subscription, "expires")), &ms, NULL) ? ms : INT64_MAX;
}

/* NULL also if it has ended, or belongs to another credential. */
static json_t *subscription_find(struct jmap_call *c, const char *id, uint64_t *version_r)
{
    json_t *subscription = jmap_object_get(c, EMAIL_TYPE_PUSH, jmap_id_parse(JMAP_ID_PUSH, id), version_r);
    struct credential own = own_credential(c), its = jmap_push_credential(subscription, own.account);
    if (subscription && its.kind == own.kind && its.version == own.version && expires_ms(subscription) > now_ms(c) &&
        !jmap_push_is_superseded(jmap_services(c), jmap_view(c), subscription, own.account))
        return subscription;
    json_decref(subscription);
    return NULL;
}

static json_t *subscription_get(struct jmap_call *c, const char *id, const json_t *)
{
    json_t *record = subscription_find(c, id, NULL);
    bool is_verified = json_get_bool(record, "isVerified");
    if (record)
        json_object_set(record, "verificationCode", is_verified ? json_object_get(record, "code") : json_null());
    return record;
}

static bool wanted_check(struct jmap_call *c, const json_t *wanted)
{
    return (!jmap_wants(wanted, "url") && !jmap_wants(wanted, "keys")) ||
           jmap_fail(c, "forbidden", "url and keys are never returned");
}

static bool id_append(void *ids, const struct store_object *o)
{
    json_array_append_new(ids, jmap_id_json(JMAP_ID_PUSH, o->id));
    return true;
}

static void subscription_all(struct jmap_call *c, json_t *ids)
{
    store_object_each(jmap_view(c), jmap_user(c), EMAIL_TYPE_PUSH, 0, id_append, ids);
}

static const char *no_state(struct jmap_call *)
{
    return "";
}

/* ---- writing ---- */

/* Shortens `expires` if need be, and tells the client. */
static bool subscription_put(struct jmap_call *c, struct jmap_change *change, struct jmap_object *o)
{
    int64_t now = now_ms(c);
    if (expires_ms(o->value) <= now)
        return jmap_refuse_property(change, "expires", "this time has passed");
    if (jmap_json_size(o->value, VALUE_BYTES_MAX) > VALUE_BYTES_MAX)
        return jmap_refuse(change, "tooLarge", "the subscription is too large");
    if (expires_ms(o->value) > now + LIFETIME_MS) {
        json_object_set_new(o->value, "expires", jmap_utc_date(now + LIFETIME_MS));
        json_object_set(change->result, "expires", json_object_get(o->value, "expires"));
    }
    o->type = EMAIL_TYPE_PUSH;
    o->expires_ms = expires_ms(o->value);
    if (!json_get_bool(o->value, "isVerified") && o->expires_ms > now + UNVERIFIED_MS)
        o->expires_ms = now + UNVERIFIED_MS;
    json_object_del(o->value, "verificationCode");
    int status = jmap_object_put(c, o);
    if (status == ERR_QUOTA)
        return jmap_refuse(change, "overQuota", "the user has too many push subscriptions");
    return jmap_refuse_status(c, change, status);
}

static bool creation_check(struct jmap_call *c, struct jmap_change *change)
{
    const json_t *keys = json_object_get(change->values, "keys");
    const char *why = jmap_push_url_check(json_slice(json_object_get(change->values, "url")));
    struct price price = price_limit(LIMIT_PUSH, CREATES_PER_HOUR, HOUR_MS);
    struct webpush_keys parsed;
    if (!setting_equals(jmap_view(c), SETTING_JMAP_PUSH, "yes"))
        return jmap_refuse(change, "forbidden", "the operator has not enabled push subscriptions (jmap.push)");
    if (why)
        return jmap_refuse_property(change, "url", why);
    if (json_is_object(keys) &&
        (json_object_size(keys) != 2 || !webpush_keys_parse(json_slice(json_object_get(keys, "p256dh")),
                                                            json_slice(json_object_get(keys, "auth")), &parsed)))
        return jmap_refuse_property(change, "keys", "p256dh must be a P-256 public key, and auth have 16 bytes");
    if (json_is_string(json_object_get(change->values, "verificationCode")))
        return jmap_refuse_property(change, "verificationCode", "the server sends the code to the URL");
    return debts_pay(jmap_services(c)->limits, &(struct payment){.price = &price, .a = jmap_user(c)}, 1,
                     clock_steady_ms()) ||
           jmap_refuse(change, "rateLimit", "too many push subscriptions were created in the last hour");
}

static void subscription_create(struct jmap_call *c, struct jmap_change *change)
{
    struct jmap_object o = {.value = change->values};
    struct credential own = own_credential(c);
    uint8_t random[CODE_BYTES];
    char code[2 * CODE_BYTES + 1];
    if (!creation_check(c, change))
        return;
    if (!json_object_get(o.value, "keys"))
        json_object_set_new(change->result, "keys", json_null());
    random_bytes(random, sizeof random);
    hex_encode(slice_make(random, sizeof random), code);
    json_object_update_new(o.value, json_pack("{s:s, s:[i, I, I]}", "code", code, "credential", (int)own.kind,
                                              (json_int_t)own.version, (json_int_t)now_ms(c)));
    if (push_vapid_is_offered(jmap_view(c)))
        json_object_set_new(o.value, "generation", json_integer(generation_of(jmap_services(c), jmap_view(c), own)));
    if (!subscription_put(c, change, &o))
        return;
    json_object_set_new(change->result, "id", jmap_id_json(JMAP_ID_PUSH, o.id));
    push_sender_verify(jmap_context_of(c)->server->push, own.account, o.id);
}

static bool code_check(struct jmap_change *change, json_t *subscription)
{
    const json_t *given = json_object_get(change->values, "verificationCode");
    struct slice code = json_slice(json_object_get(subscription, "code"));
    if (given && (json_slice(given).n != code.n || CRYPTO_memcmp(json_slice(given).p, code.p, code.n) != 0))
        return jmap_refuse_property(change, "verificationCode", "this is not the code that was sent");
    if (given)
        json_object_set_new(subscription, "isVerified", json_true());
    return true;
}

static void subscription_update(struct jmap_call *c, struct jmap_change *change)
{
    struct jmap_object o = {.id = jmap_id_parse(JMAP_ID_PUSH, change->id)};
    o.value = subscription_find(c, change->id, &o.version);
    json_object_update(o.value, change->values);
    if (jmap_refuse_status(c, change, o.value ? 0 : ERR_NOTFOUND) && code_check(change, o.value))
        (void)subscription_put(c, change, &o);
    json_decref(o.value);
}

static void subscription_destroy(struct jmap_call *c, struct jmap_change *change)
{
    jmap_refuse_status(c, change, jmap_object_destroy(c, EMAIL_TYPE_PUSH, jmap_id_parse(JMAP_ID_PUSH, change->id)));
}

/* ---- the methods, which have neither an account nor states ---- */

void jmap_push_get(struct jmap_call *c)
{
    json_object_del(c->args, "accountId");
    jmap_get(c);
    json_object_del(c->result, "state");
}

void jmap_push_set(struct jmap_call *c)
{
    json_object_del(c->args, "accountId");
    if (jmap_arg(c, "ifInState"))
        jmap_fail(c, "invalidArguments", "push subscriptions have no state");
    else
        jmap_set(c);
    json_object_del(c->result, "oldState");
    json_object_del(c->result, "newState");
}

const struct jmap_type jmap_push_type = {
    .properties = properties,
    .state = no_state,
    .get_check = wanted_check,
    .all = subscription_all,
    .get = subscription_get,
    .create = subscription_create,
    .update = subscription_update,
    .destroy = subscription_destroy,
};
