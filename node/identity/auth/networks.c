/* Login limits by client network. Any thread. */
#include "node/identity/auth/networks.h"

#include "base/bit_prefix.h"
#include "base/split.h"
#include "node/core/runtime/proxy.h"
#include "node/identity/auth/protocols.h"
#include "store/address.h"
#include "store/attribute_value.h"

#define ANY SLICE_LITERAL("any")
#define NONE SLICE_LITERAL("none")
enum { IPV4_PREFIX = 96 };

const char *const network_scopes[NETWORK_SCOPES + 1] = {"all",  "imap", "pop3",       "submission", "managesieve",
                                                        "jmap", "dav",  NETWORKS_WEB, NULL};

const char *network_scope_of(const char *session)
{
    for (const struct login_protocol *p = login_protocols; session && p->name; p++)
        if (strcmp(p->session, session) == 0)
            return p->name;
    return NETWORKS_WEB;
}

/* Like Dovecot, and unlike network_parse, it accepts host bits and an address in brackets. */
static bool network_read(struct slice word, struct network *n_r)
{
    struct slice address = slice_first(word, slice_find(word, '/'));
    const uint64_t width = slice_find(address, ':') < address.n ? 128 : 32;
    uint64_t bits = width;
    if (address.n < word.n && slice_u64(slice_from(word, address.n + 1), width, &bits) != 0)
        return false;
    if (address.n > 2 && address.p[0] == '[' && address.p[address.n - 1] == ']')
        address = slice_make(address.p + 1, address.n - 2);
    if (network_parse(address, n_r) != 0)
        return false;
    n_r->bits = (unsigned)(128 - width + bits);
    return true;
}

bool networks_parse(struct slice text, struct buf *out)
{
    struct network n;
    unsigned count = 0;
    text = slice_trim(text);
    if (slice_eq(text, ANY) || slice_eq(text, NONE)) {
        buf_append_slice(out, text);
        return true;
    }
    bool has_local = false; /* Dovecot's word for connections without an address, which cannot log in here */
    while (text.n > 0)
        for (struct slice word, words = split_next(&text, ','); (word = slice_word(&words)).n > 0;)
            if (slice_eq(word, SLICE_LITERAL("local")))
                has_local = true;
            else if (network_read(word, &n) && count < NETWORKS_MAX)
                buf_printf(out, "%s%.*s", count++ ? " " : "", (int)word.n, (const char *)word.p);
            else
                return false;
    if (count == 0 && has_local)
        buf_append_slice(out, NONE);
    return count > 0 || has_local;
}

/* IPv4 is kept as IPv4-mapped, but ::/0 does not stand for it. */
static bool network_covers(const struct network *outer, const struct network *inner)
{
    static const uint8_t mapped[IPV4_PREFIX / 8] = {[10] = 0xff, [11] = 0xff};
    if (outer->bits < IPV4_PREFIX && inner->bits >= IPV4_PREFIX && memcmp(inner->address, mapped, sizeof mapped) == 0)
        return false;
    return outer->bits <= inner->bits && bit_prefix_eq(outer->address, inner->address, outer->bits);
}

bool networks_cover(struct slice outer, struct slice inner)
{
    if (slice_eq(outer, ANY) || slice_eq(inner, NONE))
        return true;
    struct network all[NETWORKS_MAX];
    size_t count = 0;
    while (count < NETWORKS_MAX && network_read(slice_word(&outer), &all[count]))
        count++;
    do {
        struct network n;
        size_t i = 0;
        if (!network_read(slice_word(&inner), &n))
            return false;
        while (i < count && !network_covers(&all[i], &n))
            i++;
        if (i == count)
            return false;
    } while (inner.n > 0);
    return true;
}

bool networks_overlap(struct slice a, struct slice b)
{
    if (slice_eq(b, ANY))
        return !slice_eq(a, NONE);
    for (struct network x, y; network_read(slice_word(&a), &x);)
        for (struct slice rest = b; network_read(slice_word(&rest), &y);)
            if (network_covers(&x, &y) || network_covers(&y, &x))
                return true;
    return false;
}

struct slice network_limits_line(struct slice limits, const char *scope)
{
    while (limits.n > 0) {
        struct slice line = split_next(&limits, '\n');
        if (slice_eq(slice_word(&line), slice_str(scope)))
            return slice_trim(line);
    }
    return limits;
}

static struct slice owner_list(struct slice limits, const char *scope)
{
    struct slice list = network_limits_line(limits, scope);
    for (const struct login_protocol *p = login_protocols; limits.n > 0 && list.n == 0 && p->name; p++)
        if (p->follows && strcmp(p->name, scope) == 0)
            list = network_limits_line(limits, p->follows->name);
    return list.n > 0 ? list : network_limits_line(limits, network_scopes[0]);
}

struct slice network_limits_find(struct network_limits limits, const char *scope, const char **set_by_r)
{
    const struct slice own = owner_list(limits.user, scope);
    const struct slice list = own.n > 0 ? own : owner_list(limits.domain, scope);
    if (set_by_r)
        *set_by_r = own.n > 0 ? "user" : list.n > 0 ? "domain" : "default";
    return list.n > 0 ? list : ANY;
}

struct network_limits network_limits_of_user(struct store_view *v, const struct store_account *a)
{
    return (struct network_limits){
        .user = attribute_value(v, owner_account(a->id), NETWORKS_ATTRIBUTE),
        .domain = attribute_value(v, owner_domain(address_domain(a->address)), NETWORKS_ATTRIBUTE)};
}

struct network_limits network_limits_of_owner(struct store_view *v, struct attribute_owner owner)
{
    struct store_account a;
    if (owner.kind == OWNER_ACCOUNT && store_account_get(v, owner.account, &a) == 0)
        return network_limits_of_user(v, &a);
    return (struct network_limits){.domain = attribute_value(v, owner, NETWORKS_ATTRIBUTE)};
}

bool account_allows_client(struct store_view *v, const struct store_account *a, const char *scope, struct slice client)
{
    return networks_cover(network_limits_find(network_limits_of_user(v, a), scope, NULL), client);
}
