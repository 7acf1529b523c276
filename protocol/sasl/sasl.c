#include "protocol/sasl/sasl.h"

#include "base/base64.h"
#include "base/err.h"
#include "protocol/sasl/bearer.h"

const char *sasl_mechanisms(bool tokens)
{
    return tokens ? "PLAIN LOGIN OAUTHBEARER XOAUTH2" : "PLAIN LOGIN";
}

void sasl_mechanisms_write(bool tokens, const char *prefix, const char *suffix, struct buf *out)
{
    for (struct slice rest = slice_str(sasl_mechanisms(tokens)); rest.n > 0; rest = slice_trim(rest)) {
        buf_append_str(out, prefix);
        buf_append_slice(out, slice_word(&rest));
        buf_append_str(out, suffix);
    }
}

int sasl_plain_parse(struct slice message, struct sasl_credentials *c_r)
{
    size_t first = slice_find(message, 0);
    if (first == message.n)
        return ERR_INVALID;
    struct slice rest = slice_from(message, first + 1);
    size_t second = slice_find(rest, 0);
    if (second == rest.n)
        return ERR_INVALID;

    struct sasl_credentials c = {slice_first(message, first), slice_first(rest, second), slice_from(rest, second + 1)};
    if (c.authcid.n == 0 || c.authcid.n > SASL_USER_MAX || c.password.n == 0 || c.password.n > SASL_PASSWORD_MAX ||
        slice_find(c.password, 0) != c.password.n)
        return ERR_INVALID;
    if (c.authzid.n > 0 && !slice_eq(c.authzid, c.authcid))
        return ERR_DENIED;
    *c_r = c;
    return 0;
}

void sasl_wipe(struct sasl *s)
{
    buf_wipe(&s->message);
    *s = (struct sasl){.mechanism = s->mechanism};
}

void sasl_close(struct sasl *s)
{
    buf_wipe(&s->message);
    *s = (struct sasl){0};
}

/* The error challenge is the same for every cause, so that it does not reveal which users exist. */
const char *sasl_challenge(const struct sasl *s)
{
    if (s->step == SASL_STEP_LOGIN_USER)
        return "VXNlcm5hbWU6"; /* Username: */
    if (s->step == SASL_STEP_LOGIN_PASSWORD)
        return "UGFzc3dvcmQ6"; /* Password: */
    if (s->step != SASL_STEP_REJECTED)
        return "";
    if (s->mechanism == SASL_XOAUTH2)
        return "eyJzdGF0dXMiOiI0MDEiLCJzY2hlbWVzIjoiYmVhcmVyIn0="; /* {"status":"401","schemes":"bearer"} */
    return "eyJzdGF0dXMiOiJpbnZhbGlkX3Rva2VuIn0=";                 /* {"status":"invalid_token"} */
}

enum sasl_result sasl_token_reject(struct sasl *s)
{
    ENSURE(sasl_has_token(s));
    sasl_wipe(s);
    s->step = SASL_STEP_REJECTED;
    return SASL_MORE;
}

static enum sasl_result token_take(struct sasl *s)
{
    struct sasl_bearer bearer;
    int rv = s->mechanism == SASL_XOAUTH2 ? sasl_xoauth2_parse(buf_slice(&s->message), &bearer)
                                          : sasl_oauthbearer_parse(s->message.base, buf_len(&s->message), &bearer);

    if (rv != 0)
        return SASL_MALFORMED;
    if (bearer.token.n == 0)
        return sasl_token_reject(s);
    s->user = bearer.user;
    s->password = bearer.token;
    s->step = SASL_STEP_READY;
    return SASL_READY;
}

static enum sasl_result plain_take(struct sasl *s)
{
    struct sasl_credentials c;
    int rv = sasl_plain_parse(buf_slice(&s->message), &c);

    if (rv != 0)
        return rv == ERR_DENIED ? SASL_REFUSED : SASL_MALFORMED;
    s->user = c.authcid;
    s->password = c.password;
    s->step = SASL_STEP_READY;
    return SASL_READY;
}

/* `message` holds the user name, and after it the password once user.n is known. */
static enum sasl_result login_user_take(struct sasl *s)
{
    struct slice user = buf_slice(&s->message);

    if (user.n == 0 || user.n > SASL_USER_MAX || slice_find(user, 0) != user.n)
        return SASL_MALFORMED;
    s->user = user;
    s->step = SASL_STEP_LOGIN_PASSWORD;
    return SASL_MORE;
}

static enum sasl_result login_password_take(struct sasl *s, size_t user_n)
{
    struct slice all = buf_slice(&s->message);
    struct slice password = slice_from(all, user_n);

    if (password.n == 0 || password.n > SASL_PASSWORD_MAX || slice_find(password, 0) != password.n)
        return SASL_MALFORMED;
    s->user = slice_first(all, user_n);
    s->password = password;
    s->step = SASL_STEP_READY;
    return SASL_READY;
}

static enum sasl_result response_take(struct sasl *s, struct slice base64)
{
    size_t before = buf_len(&s->message);

    /* The dummy response is %x01 in OAUTHBEARER and empty in XOAUTH2. The login fails whatever the client sent. */
    if (s->step == SASL_STEP_REJECTED)
        return SASL_REJECTED;
    /* One allocation for the whole exchange: growing would leave an unwiped copy of a secret behind. */
    buf_reserve(&s->message, SASL_RESPONSE_MAX + SASL_USER_MAX + 8 - before);
    if (base64_decode(base64, SASL_RESPONSE_MAX - before, &s->message) != 0)
        return SASL_MALFORMED;
    switch (s->step) {
    case SASL_STEP_PLAIN:
        return plain_take(s);
    case SASL_STEP_LOGIN_USER:
        return login_user_take(s);
    case SASL_STEP_LOGIN_PASSWORD:
        return login_password_take(s, before);
    case SASL_STEP_TOKEN:
        return token_take(s);
    case SASL_STEP_IDLE:
    case SASL_STEP_REJECTED:
    case SASL_STEP_READY:
        break;
    }
    return SASL_MALFORMED;
}

static enum sasl_result ended(struct sasl *s, enum sasl_result result)
{
    if (result != SASL_MORE && result != SASL_READY)
        sasl_close(s);
    return result;
}

enum sasl_result sasl_start(struct sasl *s, bool tokens, struct slice name, bool has_initial, struct slice initial)
{
    sasl_close(s);
    if (slice_ieq(name, SLICE_LITERAL("PLAIN")))
        *s = (struct sasl){.mechanism = SASL_PLAIN, .step = SASL_STEP_PLAIN};
    else if (slice_ieq(name, SLICE_LITERAL("LOGIN")))
        *s = (struct sasl){.mechanism = SASL_LOGIN, .step = SASL_STEP_LOGIN_USER};
    else if (tokens && slice_ieq(name, SLICE_LITERAL("OAUTHBEARER")))
        *s = (struct sasl){.mechanism = SASL_OAUTHBEARER, .step = SASL_STEP_TOKEN};
    else if (tokens && slice_ieq(name, SLICE_LITERAL("XOAUTH2")))
        *s = (struct sasl){.mechanism = SASL_XOAUTH2, .step = SASL_STEP_TOKEN};
    else
        return SASL_UNKNOWN;

    if (has_initial) {
        if (slice_eq(initial, SLICE_LITERAL("=")))
            initial = (struct slice){NULL, 0};
        return ended(s, response_take(s, initial));
    }
    return SASL_MORE;
}

enum sasl_result sasl_respond(struct sasl *s, struct slice line)
{
    if (slice_eq(line, SLICE_LITERAL("*")))
        return ended(s, SASL_CANCELED);
    return ended(s, response_take(s, line));
}
