/* Block, allow and trust entries as attributes of the cluster, a domain or an account. Pure.
 *
 *   name   "sender." pattern          pattern: a canonical address, domain or network ("192.0.2.0/24")
 *   value  ( "block" / "allow" / "trust" ) [ " " comment ] */
#ifndef NODE_SENDERS_ENTRY_H
#define NODE_SENDERS_ENTRY_H

#include "base/buf.h"
#include "node/core/runtime/proxy.h"

#define SENDER_ENTRY_PREFIX "sender."
#define SENDER_COMMENT_RULE "a comment of at most 200 bytes, without control characters"

enum { SENDER_COMMENT_MAX = 200, NETWORK_IPV4_BITS = 96 /* of the prefix that maps IPv4 into IPv6 */ };

/* A trust entry is an allow entry that also lets a list or forwarder pass on mail that fails DMARC. */
enum sender_action { ENTRY_BLOCK, ENTRY_ALLOW, ENTRY_TRUST, ENTRY_ACTIONS };
extern const char *const sender_action_names[ENTRY_ACTIONS];
/* ENTRY_ACTIONS: it is none of the names. */
enum sender_action sender_action_parse(struct slice name);

struct sender_entry {
    enum sender_action action;
    struct slice comment;
};

/* Appends the canonical form of a pattern. Returns NULL, or what is expected instead. */
const char *sender_pattern_read(const char *given, struct buf *out);
/* Appends the canonical form of the network of that many bits, at most n->bits, which contains n. */
void sender_network_write(const struct network *n, unsigned bits, struct buf *out);
bool sender_network_is_ipv4(const struct network *n);

/* Appends the value. False: the comment breaks SENDER_COMMENT_RULE. */
bool sender_entry_write(struct sender_entry entry, struct buf *out);
struct sender_entry sender_entry_read(struct slice value);

static inline const char *sender_entry_action(struct sender_entry entry)
{
    return sender_action_names[entry.action];
}

#endif
