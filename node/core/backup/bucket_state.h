/* What the cluster records about its backups to a bucket, in internal settings. Any thread. */
#ifndef NODE_BACKUP_BUCKET_STATE_H
#define NODE_BACKUP_BUCKET_STATE_H

#include "node/core/runtime/services.h"
#include "store/backup.h"

#include <jansson.h>

#define BACKUP_BUCKET "backup.bucket"     /* the stored form of a storage_config */
#define BACKUP_RENEWAL "backup.renewal"   /* `renewed.time` when the operator last confirmed the bucket */
#define BACKUP_WRITERS "backup.writers"   /* u64 each: recent runs of this cluster. Unset: any catalog is accepted */
#define BACKUP_RIVAL "backup.rival"       /* set when another cluster has written the catalog */
#define BACKUP_RUN "backup.run"           /* the random token of the only run that may write */
#define BACKUP_ALIVE "backup.alive"       /* JSON: node and time_ms of that run's last heartbeat, and its progress */
#define BACKUP_RESULT "backup.result"     /* JSON: the last restore point */
#define BACKUP_PAIRINGS "backup.pairings" /* backup_start.pairings of that point, in decimal; unset: 0 */
#define BACKUP_FAILURE "backup.failure"   /* JSON: time_ms and error, if the last run failed */
#define BACKUP_DAMAGED                                                                                                 \
    "backup.damaged" /* set when a drill or verify has found damage, until a run has read everything */
#define BACKUP_KEY_EXPORTED "backup.key_exported" /* the id of the newest storage key at the last export, as %08x */

#define BACKUP_DAMAGE_ADVICE                                                                                           \
    "WARNING: the backup is damaged. The next one writes again what is missing: mailctl backup run"

enum { BACKUP_HEARTBEAT_MS = 20 * 1000 };

struct bucket_state {
    struct buf bucket; /* empty: none is configured */
    struct buf writers, run, renewal;
    const char *paused; /* the reason, or NULL */
    json_t *alive;      /* NULL unless a run is under way */
    json_t *result, *failure;
    int64_t next_ms; /* when the schedule starts the next run, by the cluster's clock; 0: never */
    struct backup_retention retention;
    int64_t lock_ms; /* 0: no Object Lock */
    bool lock_compliance;
    bool refer_to_cold, holds_packs, damaged;
};
/* Call bucket_state_close also after a failure. */
int bucket_state_read(const struct services *s, struct bucket_state *st_r, struct err_detail *e);
void bucket_state_close(struct bucket_state *st);
/* `off`, `idle`, `running`, `failing` or `paused`. */
const char *bucket_state_name(const struct bucket_state *st);

struct bucket_change {
    const char *name;
    struct slice value; /* empty: the setting is removed */
};
/* All changes, of which there is at least one, in one command. Blocks. */
int bucket_state_write(struct services *s, const struct bucket_change *changes, size_t n, struct err_detail *e);

#endif
