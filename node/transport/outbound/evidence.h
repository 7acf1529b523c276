/* What became of an account's submitted mail on all nodes, and whether that stops the account (docs/guide/outbound-abuse.md).
 * The record is an attribute of the account, from STORE_FORMAT_SAFE_DEFAULTS on. Any thread. */
#ifndef NODE_OUTBOUND_EVIDENCE_H
#define NODE_OUTBOUND_EVIDENCE_H

#include "base/buf.h"
#include "store/store.h"

#define EVIDENCE_ATTRIBUTE "sending"

constexpr unsigned EVIDENCE_DAYS = 7;          /* in UTC, today included */
constexpr unsigned EVIDENCE_SETTING_MAX = 250; /* of both thresholds */
constexpr size_t EVIDENCE_UNKNOWN_BYTES = 4;   /* a hash of the address */
constexpr size_t EVIDENCE_REASON_SIZE = 240;

/* Remote recipients with a final outcome, and different complainants. */
struct sender_counts {
    uint64_t delivered, failed, complaints;
};
/* The sum of the last `days` days. One lookup. */
struct sender_counts evidence_counts(struct store_view *v, uint64_t account, int64_t now_ms, unsigned days);

/* The record as of now_ms. All zero but for the times is an empty one. The slices belong to what it was read from. */
struct evidence {
    int64_t now_ms;
    int64_t since_ms; /* mail that was submitted until then counts only in `days` */
    /* Recent replies to recipients. Both counts are halved every hour, and when their sum is large. */
    int64_t halved_ms;
    uint64_t others;
    struct slice unknown;                     /* different recipients that do not exist, oldest first */
    struct slice complaints;                  /* for each complainant, a hash u32 and submitted_ms u64 */
    struct sender_counts days[EVIDENCE_DAYS]; /* today first */
};
/* since_ms: the last stop or `user secure`, which discards the replies before it. An unreadable record counts as empty. */
struct evidence evidence_decode(struct slice stored, int64_t since_ms, int64_t now_ms);
struct evidence evidence_get(struct store_view *v, uint64_t account, int64_t now_ms);

/* What one node has seen, and not written yet. The lists are as in the record, but may have duplicates. */
struct evidence_news {
    uint64_t delivered, failed, others;
    struct slice unknown, complaints;
};
void evidence_unknown_append(struct buf *list, struct slice recipient);
void evidence_complaint_append(struct buf *list, struct slice complainant, int64_t submitted_ms);
/* Appends the record to store. */
void evidence_merge(const struct evidence *e, const struct evidence_news *news, struct buf *out);

/* The settings abuse.unknown_recipients and abuse.complaints; 0 never stops. */
struct evidence_limits {
    uint64_t unknown, complaints;
};
/* Whether the account must be stopped, and then why. */
bool evidence_convicts(const struct evidence *e, struct evidence_limits limits, char reason_r[EVIDENCE_REASON_SIZE]);

#endif
