/* What the cluster remembers about directory backups, damage and drills: JSON in internal settings.
 * bucket_state.h has the records of the bucket's runs. Any thread; functions that record something block. */
#ifndef NODE_BACKUP_RECORDS_H
#define NODE_BACKUP_RECORDS_H

#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"
#include "store/backup.h"

#include <jansson.h>

/* [{node, folder, point, member, time_ms, series_ms, suspect}], the most recently written first. Since 0.6.0: member, the id of the
 * node; time_ms; and series_ms, since when backups to any directory had been made daily. suspect: the next run is to read everything.
 * From format 6 on: daily_ms, which is series_ms for this directory alone; and the last run's pairings, no_keys, encrypted, and
 * in_data: the directory is inside the node's data directory. Since 0.9.0: plain_chosen, the operator wants it unencrypted;
 * plain_left, it is encrypted but still has plain restore points. */
#define BACKUP_DIRECTORIES "backup.directories"
/* {time_ms, node, folder, text}: what a run has last found missing or corrupt. */
#define BACKUP_BUCKET_DAMAGE "backup.damage.bucket"
#define BACKUP_DIRECTORY_DAMAGE "backup.damage.directory"
/* {time_ms, node, folder, point, messages, lost, restore_ms, error, passed_ms}: the last drill, and when one last passed. */
#define BACKUP_DRILL "backup.drill"
/* {until_ms}: a restore, a drill or a verification is under way, so no restore point is removed. */
#define BACKUP_READING "backup.reading"

/* A directory of a node, or the bucket. */
struct backup_destination {
    const char *node;   /* this node's name */
    const char *folder; /* NULL: the bucket */
};

/* A new reference, or NULL if there is no such record. */
json_t *backup_record_get(const struct services *s, const char *name);
/* record: borrowed; NULL removes it. */
int backup_record_set(struct services *s, const char *name, const json_t *record, struct err_detail *e);

/* A new reference to the directory's entry in BACKUP_DIRECTORIES, or NULL. d->folder NULL: the node's most recent one. */
json_t *backup_directory_get(const struct services *s, const struct backup_destination *d);
/* Changes a boolean member of that entry. ERR_NOTFOUND, without a text: there is no entry. */
int backup_directory_flag_set(struct services *s, const struct backup_destination *d, const char *flag, bool value,
                              struct err_detail *e);
/* Is the node that an entry or another record names still in the cluster? */
bool backup_node_is_member(const struct services *s, const json_t *record);
/* Without a bucket, a backup.every_hours above 24 declares how often a directory is backed up. The hours after which such a backup
 * is overdue; 0: it is daily, or there is no such declaration. */
int64_t backup_directory_overdue_hours(const struct services *s);
/* A new array of the entries of all nodes' directories that get daily backups, or of all entries if none does. */
json_t *backup_directories_regular(const struct services *s);
/* A new reference to the entry of a directory that this node backs up to daily, and that lacks the cluster's pairings; or NULL. */
json_t *backup_directory_unpaired(const struct services *s, uint64_t member);

/* What a run has found missing or corrupt, for people. False, with an empty text: nothing. */
bool backup_damage_text(const struct backup_result *r, struct err_detail *text_r);
/* After a run: remembers a directory's newest point, and logs and records damage. A full run ends the report of damage instead.
 * details: NULL, or further members for the directory's entry; borrowed. */
void backup_run_record(struct services *s, const struct backup_destination *d, const struct backup_result *r, bool full,
                       json_t *details);
/* After a drill or a verification of the newest point. Damage makes the next run read everything. by_operator: no damage ends the
 * report of earlier damage. */
int backup_check_record(struct services *s, const struct backup_destination *d, bool damaged, bool by_operator,
                        struct err_detail *e);
/* The record of that name if it is still to be reported, as a new reference; else NULL. */
json_t *backup_damage_get(const struct services *s, const char *name);

/* Adds backup_age_ms, drill_age_ms, drill_error and backup_damage to a result. */
void backup_summary_add(const struct services *s, json_t *result);
/* Adds the problems of drills and of directory backups. */
void backup_records_problems(const struct services *s, bool has_bucket, struct conditions *out);
void backup_records_metrics(struct metrics *m, struct services *s);

#endif
