/* Impersonation: mail from outside a user's domain that seems to come from a colleague, by its display name, a look-alike domain or
 * its Reply-To. Delivery and JMAP both use this. Any thread, within one view.
 *
 *   "impostors"                "off" / "warn" / "subject" / "junk", of a domain or the cluster
 *   "impostors-except"         addresses and domains, separated by spaces, of a domain or the cluster
 *   "preference.knownSenders"  a JSON array of addresses, of an account */
#ifndef NODE_SENDERS_IMPOSTOR_H
#define NODE_SENDERS_IMPOSTOR_H

#include "base/buf.h"
#include "base/mem.h"
#include "node/transport/senders/colleague_names.h"
#include "protocol/backend_senders.h"

#define IMPOSTORS_ATTRIBUTE "impostors"
#define IMPOSTORS_EXCEPT_ATTRIBUTE "impostors-except"
#define IMPOSTOR_KEPT "keep, marked as a possible impostor"      /* in the trace, where no script acts */
#define FORGERY_KEPT "stays in Junk, because From may be forged" /* in the trace, after a user's fileinto */

enum { IMPOSTOR_EXCEPTIONS_MAX = 1000, IMPOSTOR_ADDRESSES_MAX = 4 /* of each field */ };

extern const char *const impostor_reason_names[];
const char *impostor_action_parse(struct slice name); /* the static name; NULL if there is no such action */
/* The action of a domain, or else the cluster's. Empty domain: the cluster's. */
const char *impostor_action_name(struct store_view *v, struct slice domain);

/* An address in From or Reply-To. The slices are valid until the check is closed. */
struct impostor {
    struct slice name; /* with encoded words */
    struct slice address;
    bool is_reply_to;
    enum impostor_reason reason;
    struct slice imitated; /* the colleague's address, or the domain */
};

/* One message. Set the first four members, and zero the rest. */
struct impostor_check {
    struct colleague_names *names;
    struct store_view *view;
    struct slice header; /* at least the fields of sender_identity.impostor_fields */
    enum verdict_result verdict;

    struct arena arena;
    bool is_parsed, is_list, has_field;
    struct slice to;
    struct impostor addresses[2 * IMPOSTOR_ADDRESSES_MAX];
    unsigned address_n;
    struct slice domain, aliases; /* for which their reasons hold */
};

/* Judges the message for one reader. *found_r is NULL if there is no warning. ERR_BUSY: as colleague_names_find. */
int impostor_find(struct impostor_check *c, uint64_t account, const struct impostor **found_r,
                  struct impostor_mark *mark_r);
void impostor_check_close(struct impostor_check *c);

/* Appends the header with that mark, and without any that it came with. */
void impostor_header_write(struct store_view *v, uint64_t account, struct impostor_mark mark, struct slice header,
                           struct buf *out);

#endif
