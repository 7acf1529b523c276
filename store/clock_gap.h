/* Clock gaps: the periods in which trusted time lagged behind the nodes' clocks, after they had jumped forward. If the clocks were
 * right, whatever was stamped in such a period happened later than its stamp says (docs/internals/replication.md, "Clock gaps").
 * Times are milliseconds since the epoch. Any thread. */
#ifndef STORE_CLOCK_GAP_H
#define STORE_CLOCK_GAP_H

#include "base/buf.h"
#include "base/slice.h"

struct store_view;

/* "FROM SEEN END JUMP" of each gap in decimal, the newest first. */
#define CLOCK_GAPS_SETTING "member.time_gaps"

enum { CLOCK_GAPS_MAX = 8 };

struct clock_gap {
    int64_t from_ms, seen_ms; /* trusted time when the jump was first and last recorded */
    int64_t end_ms;           /* trusted time after its confirmation or correction; 0: it lasts */
    int64_t jump_ms;
};
struct clock_gaps {
    unsigned n;
    struct clock_gap all[CLOCK_GAPS_MAX];
};

struct clock_gaps clock_gaps_get(struct store_view *v);
struct clock_gaps clock_gaps_parse(struct slice text);
void clock_gaps_write(const struct clock_gaps *g, struct buf *out);
/* Opens, refreshes or ends the newest gap. True: g has changed. */
bool clock_gaps_update(struct clock_gaps *g, int64_t trusted_ms, int64_t jump_ms);
/* False between a forward jump and its record: stamps cannot be compared with outside times then. */
bool clock_gaps_cover(const struct clock_gaps *g, int64_t jump_ms);

/* The latest time that an outside clock may have shown at this trusted time or state time. */
int64_t clock_gaps_latest_ms(const struct clock_gaps *g, int64_t stamp_ms);
/* How much older than now_ms suggests something with this stamp may be: the length of a later jump that now_ms ignores. */
int64_t clock_gaps_ignored_ms(const struct clock_gaps *g, int64_t stamp_ms, int64_t now_ms);
/* How much younger than trusted_ms suggests something with this stamp may be, because it is from a gap that has ended. */
int64_t clock_gaps_credit_ms(const struct clock_gaps *g, int64_t stamp_ms, int64_t trusted_ms);

/* clock_gaps_latest_ms with the stored gaps, and the same in seconds. */
int64_t store_latest_ms(struct store_view *v, int64_t stamp_ms);
int64_t store_latest_s(struct store_view *v, int64_t stamp_s);

#endif
