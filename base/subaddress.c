#include "base/subaddress.h"

#include "base/text.h"

/* As with Postfix's owner_request_special: mail for a list's manager must not go to the list. */
static bool is_reserved(struct slice local)
{
    const struct slice request = SLICE_LITERAL("-request");
    return slice_istarts(local, SLICE_LITERAL("owner-")) || slice_ieq(local, SLICE_LITERAL("mailer-daemon")) ||
           (local.n > request.n && slice_ieq(slice_from(local, local.n - request.n), request));
}

static size_t last_detail(struct slice delimiters, struct slice local)
{
    size_t plus = slice_find(local, '+');
    if (plus < local.n && slice_has(delimiters, '+'))
        return plus;
    for (size_t i = local.n; i-- > 0;)
        if (slice_has(delimiters, local.p[i]))
            return local.p[i] == '-' && is_reserved(local) ? 0 : i;
    return 0;
}

struct slice subaddress_strip(struct slice delimiters, struct slice address, uint8_t out[SUBADDRESS_MAX])
{
    size_t at = slice_find(address, '@');
    size_t n = at < address.n && address.n <= SUBADDRESS_MAX ? last_detail(delimiters, slice_first(address, at)) : 0;
    if (n == 0)
        return SLICE_LITERAL("");
    memmove(out, address.p, n);
    memmove(out + n, address.p + at, address.n - at);
    return slice_make(out, n + address.n - at);
}

size_t subaddress_split(struct slice delimiters, struct slice local, struct slice user)
{
    user = slice_first(user, slice_find(user, '@'));
    bool is_own = slice_istarts(local, user) && (local.n == user.n || slice_has(delimiters, local.p[user.n]));
    size_t at = local.n;
    for (size_t i = 0; i < delimiters.n; i++) {
        size_t from = is_own && delimiters.p[i] != '+' ? user.n : 0;
        size_t found = from + slice_find(slice_from(local, from), delimiters.p[i]);
        at = found < at ? found : at;
    }
    return at;
}
