/* Makes the references in paired clusters follow the removal or rename of an address, from STORE_FORMAT_ADDRESS_CHANGE on. Any thread.
 *
 * Apply records each change for each peer, as an attribute of the cluster. The leader sends them in order, and removes those that
 * have arrived (node/pairing/move/address_changes.h). The peer applies one by setting ADDRESS_CHANGE_APPLY, which is not stored:
 *
 *   owner      effect
 *   cluster    a removal begins the sweep (store/removal.h), a return ends dormancy (store/dormant.h), a rename changes the settings,
 *              and a domain's rename begins the steps that rewrite all references (store/domains.h)
 *   alias      a rename changes its targets and permitted senders
 *   domain     a rename changes its catch-all
 *
 * It has no effect on an address in one of the cluster's own domains, and may be repeated. */
#ifndef STORE_ADDRESS_CHANGE_H
#define STORE_ADDRESS_CHANGE_H

#include "base/buf.h"
#include "store/store.h"

enum { STORE_FORMAT_ADDRESS_CHANGE = 6, STORE_FORMAT_DOMAIN_CHANGE = 7 };

#define ADDRESS_CHANGE_PREFIX                                                                                          \
    "pair.change/" /* the peer's ID, "/" and the change's number, each as 16 hexadecimal digits */
#define ADDRESS_CHANGE_APPLY "pair.change"

/* The numbers are stored and sent. */
enum address_change_kind {
    ADDRESS_REMOVED = 1,   /* or a whole domain, which a peer below STORE_FORMAT_SAFE_DEFAULTS ignores */
    ADDRESS_DORMANT,       /* an alias was removed or emptied, and its references may return */
    ADDRESS_STAYS_DORMANT, /* an empty alias was removed: what it has lost before may still return */
    ADDRESS_RETURNED,
    ADDRESS_RENAMED,
    ADDRESS_DOMAIN_RENAMED,  /* from STORE_FORMAT_DOMAIN_CHANGE on; both addresses are domain names */
    ADDRESS_DOMAIN_REPLACED, /* the same, but the old name does not stay, or was a domain alias that is removed */
};

static inline bool address_change_is_of_domain(uint8_t kind)
{
    return kind == ADDRESS_DOMAIN_RENAMED || kind == ADDRESS_DOMAIN_REPLACED;
}

/* Stored and sent in this order. A later release may append more. */
struct address_change {
    uint8_t kind;
    uint64_t number; /* tells a repeated change from a new one */
    int64_t time_ms;
    struct slice address, new_address;
    struct slice domain_aliases; /* of the address, separated by spaces */
};

void address_change_write(struct buf *b, const struct address_change *c);
/* False: it is malformed, or of an unknown kind. */
bool address_change_read(struct slice value, struct address_change *c_r);

struct address_change_row {
    char name[64];
    uint64_t cluster;   /* 0: there is no row */
    struct slice value; /* valid until the view closes */
};
/* The oldest unsent change for the first peer whose ID is at least `cluster`. */
struct address_change_row store_address_change_first(struct store_view *v, uint64_t cluster);

#endif
