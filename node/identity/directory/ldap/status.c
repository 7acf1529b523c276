#include "node/identity/directory/ldap/status.h"

#include "base/text.h"

#include <time.h>

enum { ACCOUNT_DISABLE = 2 }; /* a bit of userAccountControl */
#define SECONDS_1601_TO_1970 INT64_C(11644473600)

const char *const ldap_status_names[LDAP_STATUSES] = {"enabled", "disabled", "expired", "not-yet-valid"};

const char *const ldap_status_attributes[LDAP_STATUS_ATTRIBUTES] = {
    "accountExpires",         /* Active Directory */
    "pwdStartTime",           /* OpenLDAP's ppolicy */
    "pwdEndTime",             /* the same */
    "nsAccountLock",          /* FreeIPA and 389 Directory Server */
    "krbPrincipalExpiration", /* FreeIPA */
    "ak-active",              /* Authentik */
};

/* Takes so many digits off the text. Without them it takes nothing, and returns 0. */
static int digits_take(struct slice *text, size_t n)
{
    uint64_t number;
    if (text->n < n || slice_u64(slice_first(*text, n), INT16_MAX, &number) != 0)
        return 0;
    *text = slice_from(*text, n);
    return (int)number;
}

/* RFC 4517 3.3.13: century year month day hour [minute [second]] [fraction] ("Z" / ("+" / "-") hour [minute]) */
static bool generalized_time_parse(struct slice text, int64_t *seconds_r)
{
    struct tm t = {0};
    t.tm_year = digits_take(&text, 4) - 1900;
    t.tm_mon = digits_take(&text, 2) - 1;
    t.tm_mday = digits_take(&text, 2);
    t.tm_hour = digits_take(&text, 2);
    t.tm_min = digits_take(&text, 2);
    t.tm_sec = digits_take(&text, 2);
    while (text.n && text.p[0] != 'Z' && text.p[0] != '+' && text.p[0] != '-')
        text = slice_from(text, 1);
    if (text.n == 0 || t.tm_mon < 0 || t.tm_mday == 0)
        return false;
    int64_t sign = text.p[0] == '-' ? -1 : 1;
    text = slice_from(text, 1);
    int offset_minutes = 60 * digits_take(&text, 2);
    offset_minutes += digits_take(&text, 2);
    *seconds_r = timegm(&t) - sign * offset_minutes * 60;
    return true;
}

static enum ldap_status disabled_if(bool condition)
{
    return condition ? LDAP_DISABLED : LDAP_ENABLED;
}

static enum ldap_status expired_if(bool condition)
{
    return condition ? LDAP_EXPIRED : LDAP_ENABLED;
}

enum ldap_status ldap_status_read(const char *attribute, struct slice value, int64_t now_ms)
{
    const struct slice name = slice_str(attribute);
    const int64_t now = now_ms / 1000;
    uint64_t number;
    int64_t at;
    if (words_have("userAccountControl", slice_trim(name)))
        return disabled_if(slice_u64(value, UINT32_MAX, &number) == 0 && (number & ACCOUNT_DISABLE));
    if (words_have("accountExpires", slice_trim(name))) /* 100 ns since 1601; 0 and INT64_MAX mean never */
        return expired_if(slice_u64(value, INT64_MAX, &number) == 0 && number > 0 &&
                          (int64_t)(number / 10000000) - SECONDS_1601_TO_1970 <= now);
    if (words_have("pwdAccountLockedTime", slice_trim(name))) /* slapo-ppolicy(5): any other time is a lockout */
        return disabled_if(slice_istarts(value, SLICE_LITERAL("00000101")));
    if (words_have("pwdStartTime", slice_trim(name)))
        return generalized_time_parse(value, &at) && at > now ? LDAP_NOT_YET_VALID : LDAP_ENABLED;
    if (words_have("pwdEndTime", slice_trim(name)))
        return expired_if(generalized_time_parse(value, &at) && at <= now);
    if (words_have("krbPrincipalExpiration", slice_trim(name))) /* the epoch means never */
        return expired_if(generalized_time_parse(value, &at) && at > 0 && at <= now);
    if (words_have("ak-active", slice_trim(name)))
        return ldap_status_read_enabled(value);
    return disabled_if(words_have("true yes on 1 disabled inactive locked suspended", slice_trim(value)));
}

enum ldap_status ldap_status_read_enabled(struct slice value)
{
    return disabled_if(!words_have("true yes on 1 enabled active", slice_trim(value)));
}
