/* Which messages keep the numeric EMAILID of releases before 0.4.0 (protocol/imap/emailid.h): those saved before a time
 * that finalizing records just before it leaves format 1 or 2 (EMAILID_NUMERIC_UNTIL), and their copies.
 * Any thread. */
#ifndef NODE_CLUSTER_EMAILID_H
#define NODE_CLUSTER_EMAILID_H

#include "store/store.h"

/* The time to record now. It lies ahead, so that no message changes its EMAILID when the format becomes active. */
int64_t emailid_numeric_until_propose(struct store *s);
/* The time in effect. */
int64_t emailid_numeric_until(struct store_view *v);

#endif
