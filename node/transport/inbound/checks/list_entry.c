#include "node/transport/inbound/checks/list_entry.h"

#include "base/split.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>

enum {
    KEY_MIN = 5,            /* shorter labels, such as "zen" and "mail", are not removed from a list's text */
    KEY_WITH_DIGIT_MIN = 8, /* a label that looks like a key */
    KEY_OF_LETTERS_MIN = 12,
};

/* ---- return codes, in the syntax of Postfix's reject_rbl_client ---- */

/* "2" or "2..11". Like the next two functions, it returns whether the syntax is valid. */
static bool range_match(struct slice range, uint8_t byte, bool *matches_r)
{
    struct slice first = slice_first(range, slice_find(range, '.')), rest = slice_from(range, first.n);
    uint64_t low, high;

    if (rest.n > 0 && !slice_istarts(rest, SLICE_LITERAL("..")))
        return false;
    if (slice_u64(first, UINT8_MAX, &low) || slice_u64(rest.n ? slice_from(rest, 2) : first, UINT8_MAX, &high))
        return false;
    *matches_r |= byte >= low && byte <= high;
    return low <= high;
}

/* "2" or "[2;4..7]", which is taken off *rest. */
static bool field_match(struct slice *rest, uint8_t byte, bool *matches_r)
{
    bool bracketed = rest->n > 0 && rest->p[0] == '[';
    size_t end = slice_find(*rest, bracketed ? ']' : '.');
    struct slice field = slice_first(*rest, end);

    if (bracketed && end == rest->n)
        return false;
    *rest = slice_from(*rest, end + bracketed);
    if (!bracketed)
        return range_match(field, byte, matches_r);
    do {
        field = slice_from(field, 1); /* '[' or ';' */
        struct slice range = slice_first(field, slice_find(field, ';'));
        if (!range_match(range, byte, matches_r))
            return false;
        field = slice_from(field, range.n);
    } while (field.n > 0);
    return true;
}

static bool pattern_match(struct slice pattern, const uint8_t address[4], bool *matches_r)
{
    *matches_r = true;
    for (unsigned i = 0; i < 4; i++) {
        bool matches = false;
        if (i > 0 && !slice_istarts(pattern, SLICE_LITERAL(".")))
            return false;
        pattern = slice_from(pattern, i > 0);
        if (!field_match(&pattern, address[i], &matches))
            return false;
        *matches_r &= matches;
    }
    return pattern.n == 0;
}

/* An answer outside 127.0.0.0/8 is a fault of the list, so no other pattern could match. */
static bool codes_are_valid(struct slice codes)
{
    const uint8_t any[4] = {0};
    bool matches;

    return slice_istarts(codes, SLICE_LITERAL("127.")) && pattern_match(codes, any, &matches);
}

bool list_entry_selects(const struct list_entry *e, const char *address)
{
    uint8_t bytes[4];
    bool matches;

    return e->codes.n == 0 ||
           (inet_pton(AF_INET, address, bytes) == 1 && pattern_match(e->codes, bytes, &matches) && matches);
}

bool list_entry_query(const struct list_entry *e, const char *address, char name_r[LIST_QUERY_MAX])
{
    if (!dns_reverse(address, name_r))
        return false;
    snprintf(strstr(name_r, strchr(address, ':') ? "ip6.arpa" : "in-addr.arpa"), LIST_ZONE_MAX, "%.*s", (int)e->zone.n,
             (const char *)e->zone.p);
    return true;
}

const char *list_entry_judge(const struct list_entry *e, const struct dns_answer *a, bool *is_selected_r)
{
    const char *fault = NULL;

    *is_selected_r = false;
    for (unsigned i = 0; a->result == DNS_FOUND && i < a->n; i++) {
        if (strncmp(a->addresses[i], "127.255.255.", 12) == 0)
            return "the blocklist refuses queries from this resolver, or its query limit is exceeded: see its terms of "
                   "use and [queue] resolvers";
        if (strncmp(a->addresses[i], "127.", 4) != 0)
            fault = "invalid blocklist response: the address is outside 127.0.0.0/8";
        *is_selected_r |= list_entry_selects(e, a->addresses[i]);
    }
    return fault;
}

/* ---- the name ---- */

/* All labels but the last two, each with its dot. */
static struct slice subdomain(struct slice zone)
{
    unsigned dots = 0;

    for (size_t n = zone.n - (zone.p[zone.n - 1] == '.'); n > 0; n--) /* without the root */
        if (zone.p[n - 1] == '.' && ++dots == 2)
            return slice_first(zone, n);
    return slice_first(zone, 0);
}

static bool looks_like_key(struct slice label)
{
    bool has_digit = false;

    for (size_t i = 0; i < label.n; i++)
        has_digit |= isdigit(label.p[i]) != 0;
    return label.n >= (has_digit ? KEY_WITH_DIGIT_MIN : KEY_OF_LETTERS_MIN);
}

/* Providers put the key in different places, so only a zone as simple as zen.spamhaus.org is shown in full. */
static struct slice default_name(struct slice zone)
{
    struct slice labels = subdomain(zone), rest = labels, first = split_next(&rest, '.');

    return rest.n == 0 && !looks_like_key(first) ? zone : slice_from(zone, labels.n);
}

/* The length of the hidden label that `text` starts with, or 0. */
static size_t key_length(const struct list_entry *e, struct slice text)
{
    size_t longest = 0;

    for (struct slice rest = subdomain(e->zone); rest.n > 0;) {
        struct slice label = split_next(&rest, '.');
        if (label.n >= KEY_MIN && label.n > longest && slice_istarts(text, label))
            longest = label.n;
    }
    return longest;
}

void list_entry_redact(const struct list_entry *e, struct slice text, struct buf *out)
{
    bool is_public = slice_ieq(e->name, e->zone);

    while (text.n > 0) {
        size_t n = is_public ? 0 : key_length(e, text);
        buf_append_byte(out, n > 0 ? '*' : text.p[0]);
        text = slice_from(text, n > 0 ? n : 1);
    }
}

/* ---- the entry ---- */

static bool name_is_valid(struct slice name)
{
    return name.n > 0 && name.n < LIST_ZONE_MAX && name.p[0] != '.' && slice_is_alnum(name, "-_.");
}

/* A comma separates entries, so the second code in "zone=127.0.0.2,127.0.0.3" would otherwise be taken for a zone. */
static bool is_numeric(struct slice zone)
{
    return slice_span(zone, ASCII_DIGITS ".") == zone.n;
}

static bool action_parse(struct slice text, enum check_verdict *verdict_r)
{
    static const struct {
        const char *name;
        enum check_verdict verdict;
    } actions[] = {{"refuse", CHECK_REFUSE}, {"junk", CHECK_JUNK}, {"mark", CHECK_TAKE}};

    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++)
        if (slice_eq(text, slice_str(actions[i].name))) {
            *verdict_r = actions[i].verdict;
            return true;
        }
    return false;
}

bool list_entry_parse(struct slice text, struct list_entry *e_r)
{
    if (text.n == 0 || text.p[text.n - 1] == ':')
        return false;
    struct slice list = split_next(&text, ':'), options = text, action = split_next(&text, ':');
    struct slice zone = slice_first(list, slice_find(list, '='));

    if (!name_is_valid(zone) || is_numeric(zone) || slice_find(zone, '.') >= zone.n - 1)
        return false;
    *e_r = (struct list_entry){.zone = zone,
                               .name = text.n > 0 ? text : default_name(zone),
                               .codes = slice_from(list, zone.n + 1),
                               .verdict = CHECK_REFUSE};
    return (zone.n == list.n || codes_are_valid(e_r->codes)) &&
           (options.n == 0 || action_parse(action, &e_r->verdict)) && name_is_valid(e_r->name);
}
