#include "protocol/smtp/srs.h"

#include "base/domain_part.h"
#include "base/err.h"
#include "protocol/mime/compose.h"

#include <ctype.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>

enum { HASH = 6, DAY = 2, DAY_MS = 24 * 3600 * 1000, DAYS = 1024 /* then they begin anew */ };
enum { MAILBOX_MAX = 254 }; /* a path without its brackets (RFC 5321 4.5.3.1.3) */

/* Neither case nor its loss on the way matters. */
static const char digits[] = "abcdefghijklmnopqrstuvwxyz234567";

static void digits_put(uint64_t v, unsigned n, char *out)
{
    for (unsigned i = n; i-- > 0; v >>= 5)
        out[i] = digits[v & 31];
}

/* rest: "5d=example.com=ann" */
static void hash_make(struct slice rest, struct slice secret, char out[HASH])
{
    uint8_t text[SRS_LOCAL_MAX], mac[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    slice_lower(text, rest);
    ENSURE(HMAC(EVP_sha256(), secret.p, (int)secret.n, text, rest.n, mac, &n) && n == 32);
    digits_put((uint64_t)mac[0] << 24 | (uint64_t)mac[1] << 16 | (uint64_t)mac[2] << 8 | mac[3], HASH, out);
}

/* A dot-string (RFC 5321 4.1.2), which needs no quotes here either. */
static bool is_plain(struct slice local)
{
    return local.n > 0 && slice_is_visible(local, "\"(),:;<>@[\\]");
}

static struct slice local_part(struct slice address)
{
    size_t at = address.n - domain_part_or_all(address).n;
    return slice_first(address, at ? at - 1 : 0);
}

bool srs_write(struct slice sender, struct slice domain, struct slice secret, int64_t now_ms, char out[SRS_ADDRESS_MAX])
{
    char rest[SRS_LOCAL_MAX + 1], day[DAY + 1] = "", hash[HASH + 1] = "";
    struct slice from = domain_part_or_all(sender), local = local_part(sender);
    if (!is_plain(local) || !is_plain(from) || domain.n > 255)
        return false;
    digits_put((uint64_t)(now_ms / DAY_MS) % DAYS, DAY, day);
    int n = snprintf(rest, sizeof rest, "%s=%.*s=%.*s", day, (int)slice_first(from, 255).n, (const char *)from.p,
                     (int)slice_first(local, 255).n, (const char *)local.p);
    size_t local_n = strlen("SRS0=") + HASH + 1 + (size_t)n;
    if (n < 0 || local_n > SRS_LOCAL_MAX || local_n + 1 + domain.n > MAILBOX_MAX)
        return false;
    hash_make(slice_str(rest), secret, hash);
    snprintf(out, SRS_ADDRESS_MAX, "SRS0=%s=%s@%.*s", hash, rest, (int)domain.n, (const char *)domain.p);
    return true;
}

static bool is_young(struct slice day, int64_t now_ms)
{
    uint64_t today = (uint64_t)(now_ms / DAY_MS) % DAYS, made = 0;
    for (size_t i = 0; i < day.n; i++) {
        const char *d = strchr(digits, tolower(day.p[i]));
        if (!d || !*d)
            return false;
        made = made << 5 | (uint64_t)(d - digits);
    }
    uint64_t age = (today + DAYS - made) % DAYS;
    return day.n == DAY && (age <= SRS_DAYS || age == DAYS - 1); /* another node's clock may be ahead */
}

enum srs srs_read(struct slice address, struct slice domain, struct slice secret, int64_t now_ms,
                  char out[SRS_ADDRESS_MAX])
{
    char hash[HASH], given[HASH];
    struct slice local = local_part(address);
    if (!slice_istarts(local, SLICE_LITERAL("SRS0=")) || !slice_ieq(domain_part_or_all(address), domain))
        return SRS_NONE;
    struct slice left = slice_from(local, 5), rest = slice_from(left, HASH + 1);
    if (local.n > SRS_LOCAL_MAX || slice_find(left, '=') != HASH || rest.n == 0)
        return SRS_WRONG;
    slice_lower(given, slice_first(left, HASH));
    hash_make(rest, secret, hash);
    struct slice day = slice_first(rest, slice_find(rest, '=')), sender = slice_from(rest, day.n + 1);
    struct slice from = slice_first(sender, slice_find(sender, '='));
    local = slice_from(sender, from.n + 1);
    if (CRYPTO_memcmp(hash, given, HASH) != 0 || !is_young(day, now_ms) || from.n == 0 || local.n == 0)
        return SRS_WRONG;
    snprintf(out, SRS_ADDRESS_MAX, "%.*s@%.*s", (int)local.n, (const char *)local.p, (int)from.n, (const char *)from.p);
    return SRS_GOOD;
}

/* ---- addresses of other servers ---- */

static struct slice fields_skip(struct slice s, unsigned n)
{
    while (n-- > 0)
        s = slice_from(s, slice_find(s, '=') + 1);
    return s;
}

/* What follows the hash and the time in an SRS address: "domain=local". Empty for other addresses. */
static struct slice srs_payload(struct slice local)
{
    const struct slice detail = slice_from(local, slice_find(local, '+'));
    const bool has_separator = local.n > 4 && (local.p[4] == '=' || local.p[4] == '+' || local.p[4] == '-');
    if (has_separator && slice_istarts(local, SLICE_LITERAL("SRS0")))
        return fields_skip(slice_from(local, 5), 2);
    if (has_separator && slice_istarts(local, SLICE_LITERAL("SRS1"))) /* SRS1=hash=forwarder==hash=time=… */
        return fields_skip(slice_from(fields_skip(slice_from(local, 5), 2), 1), 2);
    return slice_istarts(detail, SLICE_LITERAL("+SRS=")) ? fields_skip(detail, 3)
                                                         : SLICE_LITERAL(""); /* Microsoft 365 */
}

/* Removes one layer. False: there is none. */
static bool unwrap(struct slice *local, struct slice *domain)
{
    const struct slice payload = srs_payload(*local);
    struct slice inner = fields_skip(payload, 1), from = slice_first(payload, slice_find(payload, '='));
    if (slice_istarts(*local, SLICE_LITERAL("prvs=")) || slice_istarts(*local, SLICE_LITERAL("msprvs1=")) ||
        slice_istarts(*local, SLICE_LITERAL("btv1=="))) {
        inner = fields_skip(*local, tolower(local->p[0]) == 'b' ? 4 : 2);
        from = *domain;
    }
    if (!mime_is_dot_atom(inner) || !mime_is_dot_atom(from) || slice_find(from, '.') == from.n)
        return false;
    *local = inner;
    *domain = from;
    return true;
}

struct slice srs_original(struct slice sender, char out[SRS_ADDRESS_MAX])
{
    struct slice local = local_part(sender), domain = domain_part_or_all(sender);
    if (sender.n >= SRS_ADDRESS_MAX || !unwrap(&local, &domain))
        return sender;
    while (unwrap(&local, &domain))
        ;
    snprintf(out, SRS_ADDRESS_MAX, "%.*s@%.*s", (int)local.n, (const char *)local.p, (int)domain.n,
             (const char *)domain.p);
    return slice_str(out);
}
