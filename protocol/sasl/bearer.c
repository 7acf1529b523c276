/* Parsers for OAUTHBEARER and XOAUTH2.
 *
 *   oauthbearer = ("n" / "y") "," ["a=" saslname] "," kvsep *kvpair kvsep     ; RFC 7628 3.1, RFC 5801 4
 *   xoauth2     = *kvpair kvsep                                               ; with the key "user"
 *   kvpair      = key "=" value kvsep
 *   kvsep       = %x01
 *
 * Unknown keys are ignored. Missing separators at the end are tolerated. */
#include "protocol/sasl/bearer.h"

#include "base/err.h"
#include "base/split.h"
#include "protocol/sasl/sasl.h"

enum { KVSEP = 0x01 };

/* Returns how often the key occurs. */
static unsigned value_find(struct slice pairs, const char *key, struct slice *value_r)
{
    unsigned count = 0;

    while (pairs.n > 0) {
        struct slice pair = split_next(&pairs, KVSEP);
        if (slice_cmp(split_next(&pair, '='), slice_str(key)) == 0) {
            *value_r = pair;
            count++;
        }
    }
    return count;
}

static bool user_valid(struct slice user)
{
    return user.n <= SASL_USER_MAX && !slice_has_control(user);
}

/* Wider than b64token (RFC 6750 2.1): RFC 6749 A.12 lets a provider issue any printable ASCII. */
static bool token_valid(struct slice token)
{
    return token.n <= SASL_TOKEN_MAX && slice_is_visible(token, "");
}

/* auth = "" / "Bearer" 1*SP token */
static int bearer_read(struct slice user, struct slice pairs, struct sasl_bearer *bearer_r)
{
    struct slice auth = {0};

    if (value_find(pairs, "auth", &auth) != 1)
        return ERR_INVALID;
    if (auth.n > 0 && !slice_ieq(split_next(&auth, ' '), SLICE_LITERAL("Bearer")))
        return ERR_INVALID;
    struct slice token = slice_trim(auth);
    if (!user_valid(user) || !token_valid(token))
        return ERR_INVALID;
    *bearer_r = (struct sasl_bearer){.user = user, .token = token};
    return 0;
}

/* "=2C" is a comma and "=3D" an equals sign. Any other "=" stays, because most clients do not escape the name. */
static struct slice saslname_unescape(uint8_t *name, size_t n)
{
    size_t length = 0;

    for (size_t i = 0; i < n; i++) {
        struct slice next = slice_first(slice_make(name + i, n - i), 3);
        bool comma = slice_eq(next, SLICE_LITERAL("=2C"));
        bool escaped = comma || slice_eq(next, SLICE_LITERAL("=3D"));
        name[length++] = comma ? ',' : name[i];
        if (escaped)
            i += 2;
    }
    return slice_make(name, length);
}

int sasl_oauthbearer_parse(uint8_t *message, size_t n, struct sasl_bearer *bearer_r)
{
    struct slice rest = slice_make(message, n);
    struct slice binding = split_next(&rest, ',');
    struct slice authzid = split_next(&rest, ',');
    struct slice user = {0};

    if (!slice_eq(binding, SLICE_LITERAL("n")) && !slice_eq(binding, SLICE_LITERAL("y")))
        return ERR_INVALID;
    if (rest.n == 0 || rest.p[0] != KVSEP)
        return ERR_INVALID;
    if (authzid.n > 0) {
        if (!slice_eq(slice_first(authzid, 2), SLICE_LITERAL("a=")))
            return ERR_INVALID;
        user = saslname_unescape(message + (authzid.p - message) + 2, authzid.n - 2);
    }
    return bearer_read(user, rest, bearer_r);
}

int sasl_xoauth2_parse(struct slice message, struct sasl_bearer *bearer_r)
{
    struct slice user = {0};

    if (value_find(message, "user", &user) != 1)
        return ERR_INVALID;
    return bearer_read(user, message, bearer_r);
}
