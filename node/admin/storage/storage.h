/* The `storage` commands. Each does its work on a thread of its own, because the bucket may be slow. */
#ifndef NODE_ADMIN_STORAGE_H
#define NODE_ADMIN_STORAGE_H

#include "base/utc.h"
#include "node/admin/admin.h"
#include "node/mailbox/objectstore/storage.h"

/* For `mailctl status`: the bucket's endpoint, region and name, or null. Main loop. */
json_t *admin_storage_summary(const struct services *s);

/* ---- between storage*.c ---- */

struct storage_command;
/* On the command's thread. Adds to the answer, or returns an error whose text is in e. */
typedef int storage_work(struct storage_command *c, struct err_detail *e);

struct storage_command {
    struct storage_job job; /* canceled when the client disconnects or the node stops */
    struct services *services;
    const json_t *args;
    json_t *answer;
    bool may_be_outdated;                        /* as in struct admin_call */
    const char *hint;                            /* for an error */
    _Atomic uint64_t packs_checked, packs_total; /* progress */
};

/* Main loop. Runs `work`, and ends the call. Takes the reference to `answer`, an object. */
void storage_command_start(struct admin_call *call, storage_work *work, json_t *answer);
/* Defines the handler `name`, which runs `work` after a read barrier. `barrier` is admin_synced, or admin_synced_if_possible for
 * what an operator needs most after quorum loss. */
#define STORAGE_HANDLER(name, barrier, work)                                                                           \
    static void name##_synced(struct admin_call *call)                                                                 \
    {                                                                                                                  \
        storage_command_start(call, work, json_object());                                                              \
    }                                                                                                                  \
    static void name(struct admin_call *call)                                                                          \
    {                                                                                                                  \
        barrier(call, name##_synced);                                                                                  \
    }
void storage_command_note(struct storage_command *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* For messages: in UTC, rounded up to a second. Returns text_r. */
const char *storage_time_text(int64_t ms, char text_r[UTC_TEXT_SIZE]);
/* ERR_NOTFOUND with a hint. */
int storage_command_no_bucket(struct storage_command *c, struct err_detail *e);

/* storage_bucket.c. The stored configuration with the command's changes. *moved_r: it names other objects than before. */
int storage_command_config(struct storage_command *c, struct slice stored, struct storage_config *config_r,
                           bool *moved_r, struct err_detail *e);
struct bucket_probe;
void storage_quirks_note(struct storage_command *c, const struct storage_config *config, const struct bucket_probe *p);

/* storage_claim.c. Adds "claim" and "claim_ends_ms" to the answer. */
struct cold_claim;
void storage_claim_describe(struct storage_command *c, const struct cold_claim *claim);
/* Adds a note if the claim is pending or canceled. */
void storage_claim_explain(struct storage_command *c, const struct cold_claim *claim);

#endif
