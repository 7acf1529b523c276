/* The disruption lock: one replicated setting that lets a rolling restart, a failover drill, a maintenance turn or a repack run, one at
 * a time. It changes by compare-and-set, in the same command as the record of the restart or drill. Any thread.
 *
 *   {kind, id, name, state, started_ms, deadline_ms}   held; id and name are those of the node that took it
 *   {ended_ms}                                         free
 *
 *   kind          when the deadline passes     when the holder is removed    after a restore or recovery
 *   restart       any node ends the run        the run continues             any node ends the run
 *   drill         any node ends the run        the run continues             any node ends the run
 *   maintenance   maintenance-overdue          free                          free, unless the holder is still a member
 *   repack        free                         free                          likewise
 *
 * A repack gives way: the other kinds take the lock from it. */
#ifndef NODE_CLUSTER_DISRUPTION_H
#define NODE_CLUSTER_DISRUPTION_H

#include "base/json_string.h"
#include "node/core/background/job.h"
#include "node/core/cluster/setting.h"
#include "node/core/runtime/waiter.h"

#define DISRUPTION_DRILL_SETTING "member.drill"

constexpr int64_t DISRUPTION_LEASE_MS = 60000; /* of a repack */

enum disruption_kind : uint8_t {
    DISRUPTION_NONE,
    DISRUPTION_REPACK,
    DISRUPTION_MAINTENANCE,
    DISRUPTION_RESTART,
    DISRUPTION_DRILL,
    DISRUPTION_KINDS
};

/* One look at the lock. */
struct disruption {
    enum disruption_kind kind;
    json_t *held; /* as above; nullptr: it is free */
    bool is_own;
    struct err_detail why; /* such as "a rolling restart is running" */

    /* For the command that replaces it. */
    struct arena arena;
    int64_t now_ms;
    uint32_t format;
    json_t *taker; /* {id, name, renewed}: this node, and the setting renewed.time */
    struct slice stored, records[DISRUPTION_KINDS];
};

/* Declares one that is closed at the end of its block. */
#define DISRUPTION(name) __attribute__((cleanup(disruption_close))) struct disruption name = {}

/* Replaces *d. It takes no read barrier. */
[[nodiscard]] int disruption_read(const struct services *s, struct disruption *d);
void disruption_close(struct disruption *d);
/* The holder does not give way. */
static inline bool disruption_is_busy(const struct disruption *d)
{
    return d->kind != DISRUPTION_NONE && d->kind != DISRUPTION_REPACK;
}
/* The latest record of a restart or drill, as a new reference; nullptr if there is none. */
json_t *disruption_record(const struct disruption *d, enum disruption_kind kind);
/* Adds maintenance-overdue. */
void disruption_conditions(const struct services *s, struct conditions *out);

/* Completes the record of a run that has just ended, and may add settings to its command. */
typedef void disruption_ending(json_t *run, struct arena *a, struct setting_command *command);

/* The command that takes, renews or releases the lock, and stores the record of a restart or drill. It fails with ERR_CONFLICT
 * unless both are still as in *d, into which it points. A record has state, started_ms and deadline_ms; when the lock is taken, it
 * gets the members of d->taker. One that is nullptr or has ended releases the lock. `ending` may be nullptr. */
void disruption_command(struct disruption *d, enum disruption_kind kind, json_t *record, disruption_ending *ending,
                        struct setting_command *command_r);

/* ---- runs: restarts and drills have no coordinator; a job on each node advances the record ---- */

static inline bool disruption_is_running(const json_t *run)
{
    return json_member_is(run, "state", "running");
}

/* Takes the reference to `error`, which may be nullptr. */
void disruption_end(json_t *run, const char *state, json_t *error, int64_t now_ms);

/* Removes the members of `taker` from a record that is to be shown. */
void disruption_holder_remove(json_t *run);

/* Belongs to the job's thread. The caller sets the first five members, and calls waiter_init and waiter_close. */
struct disruption_follower {
    enum disruption_kind kind;
    void (*advance)(void *state, json_t *run);     /* does this node's part, and changes the record */
    void (*ended)(void *state, const json_t *run); /* once, if this process has seen it running */
    disruption_ending *ending;
    unsigned write_tries;

    struct background_job *job;
    struct waiter waiter;
    struct replication_now now; /* of this round */
    bool is_following;          /* the last round saw a run */
    bool has_advanced;          /* and it had a quorum */
    struct err_detail failure;
};

/* Follows the run, if there is one, until it ends or the node stops. The callbacks get job->state. */
void disruption_follow(struct disruption_follower *f, struct background_job *job);

#endif
