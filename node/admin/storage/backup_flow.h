/* Runs a command that reads or writes a backup as a job (node/transfer/backup/job.h), which ends with its mailctl. */
#ifndef NODE_ADMIN_STORAGE_BACKUP_FLOW_H
#define NODE_ADMIN_STORAGE_BACKUP_FLOW_H

#include "node/admin/admin.h"
#include "node/transfer/backup/place.h"
#include "node/transfer/backup/records.h"
#include "node/transfer/backup/scratch.h"

struct flow;
/* On the job's thread, with the place open. Sets `status`, and `answer` or `e`. */
typedef void flow_work(struct flow *f);
/* Main loop, before the call ends. answer: NULL after a failure. */
typedef void flow_report(struct admin_call *c, const json_t *answer);

struct flow {
    struct job job;
    struct admin_call *call;
    struct services *services;
    struct backup_destination destination;
    struct scratch_order scratch;
    struct node_place place;
    int64_t since_ms, until_ms, as_of_ms; /* the arguments */

    int status;
    struct err_detail e;
    const char *hint; /* NULL: the usual one for the status */
    json_t *answer;

    flow_work *work;
    flow_report *report;
};

bool flow_has_bucket(const struct services *s);

/* Main loop. Works on the directory in the argument `folder`, or without one on the bucket. If there is no bucket either, it works on
 * the directory that this node backs up to regularly. Ends the call. report may be NULL. */
void flow_begin(struct admin_call *c, flow_work *work, flow_report *report);
/* The same for a directory, or with NULL the bucket. `folder` must outlive the call. */
void flow_begin_in(struct admin_call *c, const char *folder, flow_work *work, flow_report *report);

const char *flow_arg(const struct flow *f, const char *name);
bool flow_flag(const struct flow *f, const char *name);
/* Takes the reference. The answer must exist. */
void flow_note(struct flow *f, json_t *note);

#endif
