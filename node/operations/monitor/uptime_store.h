/* Uptime records in the replicated state: the cluster attribute "uptime.HOUR" for each hour. Any thread. */
#ifndef NODE_MONITOR_UPTIME_STORE_H
#define NODE_MONITOR_UPTIME_STORE_H

#include "node/operations/monitor/uptime_report.h"
#include "node/core/settings/settings.h"
#include "store/attributes.h"

/* Appends the stored records that uptime_report needs to an empty series. */
void uptime_store_read(struct store_view *v, const struct uptime_query *q, struct buf *series);
/* The same for only the hours of a short span. */
void uptime_store_read_span(struct store_view *v, int64_t since_s, int64_t until_s, struct buf *series);
/* The protocols that were ever up, through an internal or the public address: a bit for each. */
void uptime_store_passes(struct store_view *v, unsigned *internal_r, unsigned *public_r);
/* Adds the conditional changes that merge a first part of the series into the stored records, and returns that part. */
struct slice uptime_store_merge(struct store_view *v, struct slice series, struct arena *a,
                                struct Merlion__AttributesSet *set);
/* Adds the removal of some expired records. The first measurement ever stays, since gaps count from there. */
void uptime_store_prune(struct store_view *v, int64_t now_s, struct arena *a, struct Merlion__AttributesSet *set);

/* The setting uptime.target, as in uptime_query. */
int64_t uptime_target_get(struct store_view *v);
setting_validator uptime_target_check;

#endif
