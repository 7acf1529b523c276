/* Where uptime records are stored: in the replicated state, as the cluster attribute "uptime.HOUR" for each hour, and until then in
 * the file DIR/uptime of the node that has measured them. Any thread.
 *
 *   file = u8 version (1), u64 cluster id, u64 measured_s, u8 is_gap_explained, u32 length, release, series, u32 CRC-32 of all that */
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

enum { UPTIME_PENDING_MAX = 400 * 1024 }; /* bytes of the series */

struct uptime_file {
    uint64_t cluster_id;
    int64_t measured_s;    /* the latest end of a sample, by the cluster's time; 0: none yet */
    bool is_gap_explained; /* it is on record why no sample followed */
    char release[32];      /* that the node ran */
    struct buf series;     /* uptime_record.h */
};
void uptime_file_encode(const struct uptime_file *f, struct buf *out);
/* Replaces the file durably. It blocks, as does the next. */
int uptime_file_save(const char *data_dir, struct slice encoded);
/* After an error, such as ERR_NOTFOUND or ERR_CORRUPT, *f_r is unchanged. */
int uptime_file_load(const char *data_dir, struct uptime_file *f_r);

#endif
