/* The replicated state of a domain's migration (docs/internals/migration.md): the job, and each user's progress. Both are JSON in
 * attributes of the domain. Any thread.
 *
 *   migration.job              JSON: the source and its options, the encrypted credentials, and whether a cluster administrator gave them
 *   migration.user/ID          where the account's mail goes, its address at the source, and JSON with its phase, schedule and last results
 *   migration.report/ID/0      JSON: up to 200 entries of what the user's passes leave behind
 *   migration.report/ID/1..8   the user's last protocol log. These and the list are skipped if the domain has no room for more attributes
 *   migration.enroll           while it is set, UserAdd enrolls the new user in the same command, so the account never takes over delivery
 *   migration.left/LOCAL-PART  the user at this address joins only when named. "canceled": by `migration cancel`. "vacated": by UserRemove
 *                              or UserRename, so that the next owner does not get the previous one's mail
 *   migration.changed          of the cluster: random bytes that make the leader scan at once. A cluster without it never scans */
#ifndef NODE_MIGRATION_STATE_H
#define NODE_MIGRATION_STATE_H

#include "store/migration.h"

#include <jansson.h>

#define MIGRATION_CHANGED "migration.changed"     /* of the cluster: a new value makes the leader look for work */
#define MIGRATION_DIFFERENCES_ERROR "differences" /* the error_code if a pass has run to its end, but mail is missing */
#define MIGRATION_GROUPWARE_ERROR "groupware"     /* the error_code if only calendars or contacts have failed */
/* Followed by the account's id, a slash and a part: 0 for the list of what is left behind, 1 and up for a protocol log. */
#define MIGRATION_REPORT "migration.report/"

enum { MIGRATION_LOG_PARTS = 8 };

/* One run of the importer for one user. The numbers are stored. */
enum migration_pass { PASS_NONE, PASS_CHECK, PASS_COPY, PASS_COMPARE, PASS_LAST, PASS_LATE };
/* It only advances. The numbers are stored. */
enum migration_phase { PHASE_NEW, PHASE_CHECKED, PHASE_COPIED, PHASE_CUTTING_OVER, PHASE_CUT_OVER };

/* A new reference, or NULL if the domain has no migration. */
json_t *migration_job_read(struct store_view *v, struct slice domain);
/* A new reference, or NULL if the account is not in that domain and its migration. */
json_t *migration_user_read(struct store_view *v, struct slice domain, uint64_t account,
                            struct migration_entry *entry_r);
struct slice migration_report_name(uint64_t account, unsigned part, char out[MIGRATION_NAME_SIZE]);
/* What the user's passes leave behind: a new array of {id, kind, items, where, reason, accepted}. */
json_t *migration_behind_read(struct store_view *v, struct slice domain, uint64_t account, const json_t *user);
/* The values of their attributes. */
struct slice migration_job_value(struct arena *a, const json_t *job);
struct slice migration_user_value(struct arena *a, struct migration_entry entry, const json_t *user);

/* The pass to run at the user's "next_ms". */
enum migration_pass migration_pass_next(const json_t *job, const json_t *user);
/* Ends the running pass, and has this one run at once. PASS_NONE: the one that the schedule has next. */
void migration_pass_request(json_t *user, enum migration_pass pass);

struct migration_outcome {
    enum migration_pass pass;
    const json_t *result;     /* of mailctl import */
    int64_t begun_ms, now_ms; /* replication_trusted_ms */
    const json_t *behind;     /* migration_behind_read, before this pass */
};
/* Records a finished pass, and schedules the next one. */
void migration_pass_record(const json_t *job, json_t *user, const struct migration_outcome *o);
/* Records what that pass has left behind. False: the stored list stays. Otherwise *list_r replaces it. */
bool migration_behind_record(json_t *user, const struct migration_outcome *o, struct arena *a, struct slice *list_r);
/* Has the last pass failed? A pause at the provider's limit is no failure. */
bool migration_user_has_failed(const json_t *user);

#endif
