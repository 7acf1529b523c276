/* Which requests the audit log records, and when. Pure. */
#ifndef NODE_ADMIN_AUDIT_RULES_H
#define NODE_ADMIN_AUDIT_RULES_H

#include "protocol/admin/codec.h"

/* Does it get a record, even if it is not denied? */
bool audit_is_wanted(const struct admin_request *r);
/* Must its start be recorded before it runs? */
bool audit_comes_first(const struct admin_request *r);
/* Does it make several proposals, none of which is known to be the last? Then only its end is recorded as done. */
bool audit_has_steps(const struct admin_request *r);
/* The name of the share in which its record counts; NULL if it needs none. */
const char *audit_share_name(const struct admin_request *r);

/* A transfer is one operation that takes several calls of one client. */
bool audit_is_transfer(const struct admin_request *r);
bool audit_transfer_continues(const struct admin_request *r);                    /* it is not the first call */
bool audit_transfer_has_more(const struct admin_request *r, const json_t *data); /* it was not the last one */

#endif
