#include "node/transport/senders/entry.h"

#include "base/mem.h"
#include "node/core/runtime/address.h"
#include "store/store.h"

#include <arpa/inet.h>

const char *const sender_action_names[ENTRY_ACTIONS] = {"block", "allow", "trust"};

enum sender_action sender_action_parse(struct slice name)
{
    enum sender_action action = ENTRY_BLOCK;
    while (action < ENTRY_ACTIONS && !slice_eq(name, slice_str(sender_action_names[action])))
        action++;
    return action;
}

bool sender_network_is_ipv4(const struct network *n)
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    return n->bits >= NETWORK_IPV4_BITS && memcmp(n->address, mapped, sizeof mapped) == 0;
}

void sender_network_write(const struct network *n, unsigned bits, struct buf *out)
{
    char text[INET6_ADDRSTRLEN];
    uint8_t address[16] = {0};
    bool ipv4 = sender_network_is_ipv4(n);
    memcpy(address, n->address, bits / 8);
    if (bits % 8)
        address[bits / 8] = n->address[bits / 8] & (uint8_t)(0xff00U >> (bits % 8));
    inet_ntop(ipv4 ? AF_INET : AF_INET6, ipv4 ? address + 12 : address, text, sizeof text);
    buf_printf(out, "%s/%u", text, ipv4 ? bits - NETWORK_IPV4_BITS : bits);
}

static const char *network_read(const char *given, struct buf *out)
{
    struct network n;
    if (network_parse(slice_str(given), &n) != 0)
        return "a network such as 192.0.2.0/24, without bits set beyond its prefix";
    sender_network_write(&n, n.bits, out);
    return NULL;
}

const char *sender_pattern_read(const char *given, struct buf *out)
{
    char ascii[ADDRESS_TEXT_MAX];
    AUTO_ARENA arena = {};
    struct slice canonical;
    if (!strchr(given, '@') && (strpbrk(given, ":/") || given[strspn(given, "0123456789.")] == 0))
        return network_read(given, out);
    if (strchr(given, '*'))
        return "no wildcard: a domain such as example.com covers all its addresses and subdomains";
    struct slice text = slice_str(address_ascii(slice_str(given + (given[0] == '@')), ascii));
    bool valid =
        strchr(ascii, '@') ? store_address_form(&arena, text, &canonical) : store_domain_form(&arena, text, &canonical);
    if (valid)
        buf_append_slice(out, canonical);
    return valid ? NULL : "a mail address, a domain or a network";
}

bool sender_entry_write(struct sender_entry entry, struct buf *out)
{
    for (size_t i = 0; i < entry.comment.n; i++)
        if (entry.comment.p[i] < ' ' || entry.comment.p[i] == 0x7f)
            return false;
    buf_append_str(out, sender_entry_action(entry));
    if (entry.comment.n > 0) {
        buf_append_byte(out, ' ');
        buf_append_slice(out, entry.comment);
    }
    return entry.comment.n <= SENDER_COMMENT_MAX;
}

struct sender_entry sender_entry_read(struct slice value)
{
    size_t space = slice_find(value, ' ');
    enum sender_action action = sender_action_parse(slice_first(value, space));
    return (struct sender_entry){action == ENTRY_ACTIONS ? ENTRY_BLOCK : action, slice_from(value, space + 1)};
}
