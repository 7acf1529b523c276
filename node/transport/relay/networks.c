#include "node/transport/relay/networks.h"

#include "base/bit_prefix.h"
#include "base/domain_part.h"
#include "node/core/runtime/address.h"
#include "protocol/mime/idn.h"
#include "store/removal.h"

enum {
    IPV4_PREFIX = 96, /* of IPv4 networks, which are kept as IPv4-mapped ones */
    PUBLIC_IPV4_BITS_MIN = 16,
    PUBLIC_IPV6_BITS_MIN = 32,
    QUOTED_MAX = 100, /* bytes of a word in an error message */
};
#define QUOTED(word) (int)slice_first(word, QUOTED_MAX).n, (const char *)(word).p

/* Takes the next word off *rest; empty at the end. */
static struct slice word_next(struct slice *rest, bool at_commas)
{
    size_t n = 0;
    while (rest->n > 0 && (rest->p[0] <= ' ' || rest->p[0] == ','))
        *rest = slice_from(*rest, 1);
    while (n < rest->n && rest->p[n] > ' ' && !(at_commas && rest->p[n] == ','))
        n++;
    struct slice word = slice_first(*rest, n);
    *rest = slice_from(*rest, n);
    return word;
}

/* ---- senders ---- */

static bool is_keyword(struct slice word)
{
    return slice_eq(word, SLICE_LITERAL("local")) || slice_eq(word, SLICE_LITERAL("any")) ||
           slice_eq(word, SLICE_LITERAL("<>")) || slice_eq(word, SLICE_LITERAL(NOBODY));
}

static bool names_address(struct slice word)
{
    return word.n - domain_part_or_all(word).n > 1;
}

static bool sender_is_valid(struct slice word)
{
    char text[ADDRESS_TEXT_MAX];
    AUTO_ARENA arena = {};
    struct slice ascii = slice_str(address_ascii(word, text)), domain = domain_part_or_all(ascii), form;
    return slice_find(word, '*') == word.n && slice_find(domain, '.') < domain.n &&
           (names_address(ascii) ? store_address_form(&arena, ascii, &form) : store_domain_form(&arena, domain, &form));
}

int relay_senders_validate(struct slice senders, struct err_detail *e)
{
    struct slice word = word_next(&senders, true);
    do {
        if (!is_keyword(word) && (word.n == 0 || !sender_is_valid(word)))
            return err_set(e, ERR_INVALID,
                           "expected senders (addresses, domains, local, any, none or <>), but got \"%.*s\"",
                           QUOTED(word));
    } while ((word = word_next(&senders, true)).n > 0);
    return 0;
}

static bool sender_matches(struct slice word, struct slice sender, bool is_local)
{
    char text[ADDRESS_TEXT_MAX];
    if (is_keyword(word))
        return word.p[0] == 'a' || (word.p[0] == 'l' ? is_local : word.p[0] == '<' && sender.n == 0);
    word = slice_str(address_ascii(word, text));
    if (names_address(word))
        return idn_is_same(word, sender);
    return names_address(sender) && slice_ieq(domain_part_or_all(word), domain_part_or_all(sender));
}

bool relay_senders_match(struct slice senders, struct slice sender, bool is_local)
{
    for (struct slice word; (word = word_next(&senders, true)).n > 0;)
        if (sender_matches(word, sender, is_local))
            return true;
    return false;
}

bool relay_senders_name(struct slice senders, struct slice sender)
{
    for (struct slice word; (word = word_next(&senders, true)).n > 0;)
        if ((is_keyword(word) || names_address(word)) && sender_matches(word, sender, false))
            return true;
    return false;
}

/* ---- networks ---- */

static bool contains(const struct network *outer, const struct network *inner)
{
    return outer->bits <= inner->bits && bit_prefix_eq(outer->address, inner->address, outer->bits);
}

static struct network network_of(const char *text)
{
    struct network n;
    ENSURE(network_parse(slice_str(text), &n) == 0);
    return n;
}

static bool is_too_wide(const struct network *n)
{
    static const char *const private[] = {"10.0.0.0/8", "172.16.0.0/12", "100.64.0.0/10", "127.0.0.0/8", "fc00::/7"};
    /* Each has an address for every IPv4 host: IPv4-mapped, NAT64 (RFC 6052, RFC 8215) and Teredo (RFC 4380). */
    static const char *const embedding[] = {"::ffff:0:0/96", "64:ff9b::/96", "64:ff9b:1::/48", "2001::/32"};
    for (size_t i = 0; i < sizeof private / sizeof private[0]; i++) {
        struct network p = network_of(private[i]);
        if (contains(&p, n))
            return false;
    }
    for (size_t i = 0; i < sizeof embedding / sizeof embedding[0]; i++) {
        struct network p = network_of(embedding[i]);
        if (contains(n, &p) || (contains(&p, n) && n->bits < IPV4_PREFIX + PUBLIC_IPV4_BITS_MIN))
            return true;
    }
    return n->bits < PUBLIC_IPV6_BITS_MIN;
}

static bool is_option(struct slice word)
{
    return slice_find(word, '=') < word.n;
}

static int option_parse(struct slice word, struct relay_rule *r, struct err_detail *e)
{
    struct slice key = slice_first(word, slice_find(word, '=')), value = slice_from(word, key.n + 1);
    if (r->excluded)
        return err_set(e, ERR_INVALID, "%.*s: an excluded network takes no options", QUOTED(word));
    if (slice_eq(key, SLICE_LITERAL("senders")) && value.n > 0 && r->senders.n == 0)
        r->senders = value;
    else if (slice_eq(key, SLICE_LITERAL("rate")) && !r->has_rate && slice_u64(value, RELAY_RATE_MAX, &r->rate) == 0)
        r->has_rate = true;
    else if (slice_eq(word, SLICE_LITERAL("direct=yes")))
        r->direct = true;
    else
        return err_set(e, ERR_INVALID, "%.*s: expected senders=LIST, rate=NUMBER (up to %d) or direct=yes, each once",
                       QUOTED(word), RELAY_RATE_MAX);
    return 0;
}

/* Takes a network and its options off *rest. Returns 1, 0 at the end, or ERR_INVALID. */
static int rule_next(struct slice *rest, struct relay_rule *r, struct err_detail *e)
{
    struct slice word = word_next(rest, true);
    if (word.n == 0)
        return 0;
    *r = (struct relay_rule){.text = word, .excluded = word.p[0] == '!'};
    if (network_parse(slice_from(word, r->excluded), &r->network) != 0)
        return err_set(e, ERR_INVALID,
                       "expected an IP address or a network without host bits, such as 192.168.5.0/24, but got %.*s",
                       QUOTED(word));
    for (struct slice ahead = *rest; is_option(word = word_next(&ahead, false)); *rest = ahead)
        if (option_parse(word, r, e) != 0)
            return ERR_INVALID;
    return 1;
}

static bool is_repeated(struct slice later, const struct network *n)
{
    struct relay_rule r;
    struct err_detail ignored;
    while (rule_next(&later, &r, &ignored) > 0)
        if (r.network.bits == n->bits && contains(&r.network, n))
            return true;
    return false;
}

int relay_networks_validate(struct slice networks, struct err_detail *e)
{
    struct relay_rule r;
    struct slice rest = networks;
    unsigned count = 0;
    int rc;
    while ((rc = rule_next(&rest, &r, e)) > 0)
        if (++count > RELAY_NETWORKS_MAX)
            return err_set(e, ERR_INVALID, "more than %d networks", RELAY_NETWORKS_MAX);
    while (rc == 0 && rule_next(&networks, &r, e) > 0) {
        if (!r.excluded && is_too_wide(&r.network))
            return err_set(e, ERR_INVALID,
                           "%.*s would make the cluster an open relay: a public network must be /%d or smaller in "
                           "IPv4, and /%d or smaller in IPv6",
                           QUOTED(r.text), PUBLIC_IPV4_BITS_MIN, PUBLIC_IPV6_BITS_MIN);
        if (is_repeated(networks, &r.network))
            return err_set(e, ERR_INVALID, "%.*s is listed twice", QUOTED(r.text));
        if (r.senders.n > 0)
            rc = relay_senders_validate(r.senders, e);
    }
    return rc;
}

/* Only IPv4-mapped addresses count as IPv4. Anybody can choose the IPv4 address in a 6to4 or NAT64 one. */
bool relay_rule_find(struct slice networks, const char *client, struct relay_rule *rule_r)
{
    struct network address;
    struct relay_rule r;
    struct err_detail ignored;
    bool found = false;
    int rc;
    if (networks.n == 0 || network_parse(slice_str(client), &address) != 0)
        return false;
    while ((rc = rule_next(&networks, &r, &ignored)) > 0)
        if (contains(&r.network, &address) && (!found || r.network.bits > rule_r->network.bits)) {
            *rule_r = r;
            found = true;
        }
    return rc == 0 && found && !rule_r->excluded;
}

/* ---- validators ---- */

int relay_networks_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    struct err_detail why = {{0}};
    if (relay_networks_validate(value, &why) != 0)
        return err_set(e, ERR_INVALID, "%s: %s", name, why.text);
    return 0;
}

int relay_senders_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    struct err_detail why = {{0}};
    return relay_senders_validate(value, &why) == 0 ? 0 : err_set(e, ERR_INVALID, "%s: %s", name, why.text);
}
