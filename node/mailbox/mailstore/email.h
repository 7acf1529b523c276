/* What JMAP writes, beside backend_write; store/email.h has the reads. On the worker's loop. */
#ifndef NODE_MAILSTORE_EMAIL_H
#define NODE_MAILSTORE_EMAIL_H

#include "node/mailbox/mailstore/mailstore.h"
#include "store/command.pb-c.h"
#include "store/email.h"

/* A write with a guard or an object, or with a command that only JMAP has (store/command.proto describes them). It goes the way
 * of backend_write, and ends with w.op.done, never before the call returns. Everything is the caller's until then. */
struct mailstore_write {
    /* w.op and w.account (the logged-in user) are always set. With WRITE_COMMAND, w.messages is empty or has one body: that of
     * emails->changes[0], which is then created, or of an upload. */
    struct write w;

    /* WRITE_COMMAND: one of these four, or only `object` */
    uint64_t index; /* builds this account's index, or catches up: ends when store_email_ready would return 0, */
    int64_t index_until_ms; /* or with ERR_BUSY at this steady time. The build then continues in the background */
    const Merlion__EmailSet *emails; /* sent in as many steps as it takes */
    const Merlion__MailboxOrder *order;
    const Merlion__Command *command; /* its operation, if that takes one command. w.mailbox_r gets Result.id */

    const Merlion__Submitted *submitted;   /* WRITE_DELIVER */
    const Merlion__ScheduleStep *schedule; /* the same: each part checks it, and the last one takes the step */

    /* With any kind; both go with the first command of the write */
    const Merlion__Guard *guard;
    const Merlion__ObjectSet *object;

    /* Results. They are also set for the steps before a failure. */
    int *statuses;         /* the caller's array, one for each of emails->changes */
    size_t done;           /* so many of them are set */
    uint64_t object_id;    /* of `object` */
    struct body_hash hash; /* of the first of w.messages */
    bool mismatch;         /* ERR_CONFLICT came from the guard, or from object->if_version */
    bool needs_parts;      /* ERR_TOOBIG: `submitted` has no item, and the delivery would take several commands */
    unsigned commands;     /* that took effect */
    /* With a guard: email_state.guard before the first command and after the last. */
    uint64_t before, after;
    bool interleaved; /* another write changed the state between two steps */
};
void mailstore_write(struct backend *b, struct mailstore_write *w);

/* Computes the previews that store_email_preview lacks, from the bodies, and stores them without waiting for that. Ends with
 * op.done, never before the call returns. A body that cannot be read gives an empty preview, which is not stored. */
struct mailstore_previews {
    struct backend_op op;
    uint64_t viewer, account;
    const uint64_t *handles;
    size_t n;
    bool no_store; /* only compute them */
    struct arena *arena;
    struct slice *previews; /* the caller's array of n; the texts are in the arena */
};
void mailstore_previews(struct backend *b, struct mailstore_previews *p);

#endif
