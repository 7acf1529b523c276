/* Finds the secrets in the values of a mirror. On the link, each is CLEAR and its base64url form. */
#include "node/pairing/move/secrets.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/json.h"
#include "node/identity/auth/totp_state.h"
#include "node/core/cluster/sealed.h"
#include "node/identity/directory/ldap/config.h"
#include "node/identity/directory/oidc/config.h"
#include "node/core/settings/dkim_keys.h"
#include "store/email.h"
#include "node/core/cluster/vapid_key.h"

#define CLEAR "clear:"
/* Replaces what cannot be decrypted, and any ciphertext from a peer, which could be another domain's. */
#define UNUSABLE "sealed:"

struct conversion {
    struct replication *replication;
    bool seals;
    int status;
};

/* Returns the contents of `out`. */
static struct slice secret_convert(struct conversion *c, const char *name, struct slice given, struct buf *out)
{
    AUTO_SECRET plain = {};
    int rc = ERR_CORRUPT;
    if (given.n == 0)
        return given;
    if (!c->seals)
        rc = secret_open(c->replication, name, given, &plain);
    else if (slice_istarts(given, SLICE_LITERAL(CLEAR)))
        rc = base64url_decode(slice_from(given, strlen(CLEAR)), given.n, &plain);
    if (rc == ERR_UNAVAILABLE)
        c->status = rc;
    if (rc || secret_is_sealed(buf_slice(&plain))) {
        buf_append_str(out, UNUSABLE);
    } else if (c->seals) {
        secret_seal(c->replication, name, buf_slice(&plain), out);
    } else {
        buf_append_str(out, CLEAR);
        base64url_encode(buf_slice(&plain), out);
    }
    return buf_slice(out);
}

static void dkim_convert(struct conversion *c, struct slice setting, struct slice value, struct buf *out)
{
    struct dkim_keys keys;
    AUTO_FREE char *name = mem_strndup(setting);
    dkim_keys_read(value, &keys);
    for (unsigned i = 0; i < keys.n; i++) {
        AUTO_SECRET secret = {};
        keys.key[i].sealed = secret_convert(c, name, keys.key[i].sealed, &secret);
        dkim_key_write(&keys.key[i], out);
    }
}

static void totp_convert(struct conversion *c, struct slice value, struct buf *out)
{
    struct totp_state state;
    AUTO_SECRET secret = {};
    AUTO_SECRET pending = {};
    if (totp_state_decode(value, &state))
        return;
    state.secret = secret_convert(c, ATTRIBUTE_TOTP, state.secret, &secret);
    state.pending = secret_convert(c, ATTRIBUTE_TOTP, state.pending, &pending);
    totp_state_encode(&state, out);
}

static void member_convert(struct conversion *c, json_t *config, const char *member, const char *name)
{
    AUTO_SECRET secret = {};
    json_t *string = json_object_get(config, member);
    if (json_is_string(string)) {
        struct slice text = secret_convert(c, name, slice_str(json_string_value(string)), &secret);
        json_string_setn(string, (const char *)text.p, text.n);
    }
}

static void directory_convert(struct conversion *c, struct slice value, struct buf *out)
{
    char name[OIDC_SEAL_NAME_MAX];
    json_auto_t *config = json_loadb((const char *)value.p, value.n, 0, NULL);
    const char *issuer = json_get_string(config, "issuer");
    member_convert(c, config, "bind_password", LDAP_SEAL_NAME);
    member_convert(c, config, "client_key", LDAP_KEY_SEAL_NAME);
    member_convert(c, config, "client_secret", oidc_seal_name(issuer ? issuer : "", name));
    json_append(out, config, JSON_COMPACT);
}

/* A push subscription follows its expiry. Its generation is XORed with the id of the VAPID key, so it travels without that. */
static void push_convert(struct conversion *c, struct slice value, struct buf *out)
{
    struct slice text = slice_from(value, 8);
    uint64_t key_id = vapid_key_id(c->replication);
    json_auto_t *subscription = json_loadb((const char *)text.p, text.n, 0, NULL);
    json_t *generation = json_object_get(subscription, "generation");
    if (json_integer_set(generation, (json_int_t)((uint64_t)json_integer_value(generation) ^ key_id)) == 0) {
        c->status = key_id ? 0 : ERR_UNAVAILABLE;
        buf_append(out, value.p, 8);
        json_append(out, subscription, JSON_COMPACT);
    }
}

static int value_convert(struct conversion c, struct slice key, struct slice value, struct buf *out)
{
    size_t start = buf_len(out);
    if (slice_istarts(key, SLICE_LITERAL("dkim.")))
        dkim_convert(&c, key, value, out);
    else if (slice_eq(key, SLICE_LITERAL(ATTRIBUTE_TOTP)))
        totp_convert(&c, value, out);
    else if (slice_eq(key, SLICE_LITERAL(ATTRIBUTE_LDAP)) || slice_eq(key, SLICE_LITERAL(ATTRIBUTE_OIDC)))
        directory_convert(&c, value, out);
    else if (key.n == 16 && get_be64(key.p) == EMAIL_TYPE_PUSH)
        push_convert(&c, value, out);
    if (buf_len(out) == start) /* it has no secret, or is unreadable on both sides */
        buf_append_slice(out, value);
    return c.status;
}

static int value_open(void *arg, struct slice key, struct slice value, struct buf *out)
{
    return value_convert((struct conversion){.replication = arg}, key, value, out);
}

static int value_seal(void *arg, struct slice key, struct slice value, struct buf *out)
{
    return value_convert((struct conversion){.replication = arg, .seals = true}, key, value, out);
}

struct mirror_secrets move_secrets_open(struct replication *r)
{
    return (struct mirror_secrets){value_open, r};
}

struct mirror_secrets move_secrets_seal(struct replication *r)
{
    return (struct mirror_secrets){value_seal, r};
}
