/* What the nodes know about alerts. It cannot be replicated state, because it changes without a quorum. It is a JSON object of
 * records, which the nodes exchange and merge: of two records with one key, that with the higher "rev" wins. Pure.
 *
 *   incident/GROUP       the group's last incident (alert_incidents.h)
 *   sent/GROUP/CHANNEL   rev is that of the last notification that the channel has accepted
 *   channel/CHANNEL      {failures, error, node}: failures in a row, and the node that sends next
 *   test/CHANNEL/NODE    {error}: why `alert test` failed there; no error once it has worked again. The heartbeat has one too
 *   drain/NODE           {on}: the operator has drained the node
 *   silence              {from_ms, until_ms, all}
 *
 * A record is never changed in place. Unknown keys and members are kept, and missing members read as "" or 0. */
#ifndef NODE_MONITOR_ALERT_LEDGER_H
#define NODE_MONITOR_ALERT_LEDGER_H

#include "base/buf.h"

#include <jansson.h>

struct alert_ledger {
    json_t *records;
    bool unsaved, unannounced; /* set by any change, and by a local one; the owner clears them */
};

/* The key is the kind, with "/" and the name unless that is NULL. Borrowed; NULL: there is none. */
json_t *alert_ledger_get(const struct alert_ledger *l, const char *kind, const char *name);
/* Takes the reference. A record without "rev" gets the next one. One that loses to the present record is dropped. */
void alert_ledger_put(struct alert_ledger *l, const char *kind, const char *name, json_t *record);
/* A new object of the records of one kind, by name. */
json_t *alert_ledger_list(const struct alert_ledger *l, const char *kind);

/* The form for disk and wire: {"version": 1, "records": {…}}. */
json_t *alert_ledger_pack(const struct alert_ledger *l);
/* Ignores anything else, including NULL. */
void alert_ledger_merge(struct alert_ledger *l, const json_t *packed);

#endif
