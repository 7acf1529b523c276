/* A notification in the form of each channel. Texts of problems may quote users and remote servers, so no form lets them act
 * as markup. Pure; each function returns a new reference. */
#ifndef NODE_MONITOR_ALERT_FORMAT_H
#define NODE_MONITOR_ALERT_FORMAT_H

#include "node/operations/monitor/alert_ledger.h"

/* One revision of an incident (alert_incidents.h). It is the body of a `json` webhook, and the input of the other forms. */
json_t *alert_notification(const json_t *incident, json_int_t rev, const char *cluster, const char *host);
json_t *alert_test_notification(const char *node, int64_t clock_ms, const char *cluster, const char *host);

/* The subject, and from the second line on the text. */
void alert_format_mail(const json_t *notification, struct buf *out);
json_t *alert_format_slack(const json_t *notification);
json_t *alert_format_teams(const json_t *notification);
/* For POST /api/v2/alerts. What is resolved ends at ended_ms, which must have passed by Alertmanager's clock. regraded: also
 * resolves the alert with the other severity, which is another one to Alertmanager. */
json_t *alert_format_alertmanager(const json_t *notification, bool regraded, int64_t ended_ms);

#endif
