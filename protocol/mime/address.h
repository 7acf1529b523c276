/* Address lists (RFC 5322 3.4, 4.4, RFC 6532): what an unfolded From:, To: ... says. Anything is taken: what is wrong
 * is read as well as can be, in time linear in the input. */
#ifndef MIME_ADDRESS_H
#define MIME_ADDRESS_H

#include "base/buf.h"

enum mime_address_kind { MIME_ADDRESS_MAILBOX, MIME_ADDRESS_GROUP, MIME_ADDRESS_GROUP_END };

/* Slices live during the call of each. Empty stands for absent. Quoting and comments are removed, RFC 2047 words kept.
 * A missing local part or domain leaves mailbox or host empty. */
struct mime_address {
    enum mime_address_kind kind;
    struct slice name;  /* of the person (or its comment, "a@b (Name)"), or of the group */
    struct slice route; /* obsolete "@a,@b" */
    struct slice mailbox, host;
};

/* Stops when each returns false. Groups do not nest and are always ended, unless each stopped. Returns whether all readers
 * will find the same addresses: no text is left over after one, quotes, comments and brackets end, and what stands before
 * "<a@b>" is no other address. The name before a field's only address may lack its quotes (loose_name.h). */
bool mime_address_each(struct slice value, bool (*each)(void *arg, const struct mime_address *a), void *arg);
/* The same for display (ENVELOPE), never for authorization. Also finds the address behind a display name that lacks its
 * quotes or leaves one open: `Doe, Jo <a@b>`, `Jo @ Home Office <a@b>`, `"Jo <a@b>`, `Jo (Sales <a@b>`. Where
 * mime_address_each returns true, both find the same addresses with a domain. */
void mime_address_each_repaired(struct slice value, bool (*each)(void *arg, const struct mime_address *a), void *arg);
/* Whether that finds a mailbox without a domain, which may be quoted text that looks like an address. */
bool mime_address_has_bare(struct slice value);

#endif
