/* The time zone in which mailctl prints and takes times: that of --time-zone, or else that of the setting time_zone. It is the TZ
 * of the process. Main thread. */
#ifndef CTL_TIME_ZONE_H
#define CTL_TIME_ZONE_H

#include "ctl/options.h"

/* Chooses the zone, and adds its offset to the dates among the arguments that have none. The node is asked for the setting when
 * that is first needed, so `o` must stay valid until time_zone_end. If it does not tell, the dates stay as they are.
 * Returns 0, or ERR_INVALID with the reason in e. */
int time_zone_begin(struct options *o, struct err_detail *e);
void time_zone_end(void);
int time_zone_offset(void *unused, int64_t unix_s); /* in minutes; a local_zone for struct sieve_env */

/* "2026-12-22 23:30 +08:00", or "2026-12-22 15:30 UTC". */
void time_zone_write(int64_t ms, bool with_seconds, struct buf *out);
/* A date as the node sends it, in UTC. A day stays a day if it begins at midnight in the zone. */
void time_zone_write_date(const char *text, bool is_last_day, struct buf *out);
/* Appends a message of the node, with times of the form "2026-12-22 15:30 UTC" converted. */
void time_zone_write_text(struct slice text, struct buf *out);

#endif
