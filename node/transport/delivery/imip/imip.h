/* Finds the scheduling message (RFC 6047) of a delivery from a verified sender. It commits with the mail as a job, which
 * node/groupware/scheduling runs afterwards, so no calendar can hold up mail. On the worker's loop. */
#ifndef NODE_DELIVERY_IMIP_IMIP_H
#define NODE_DELIVERY_IMIP_IMIP_H

#include "node/transport/delivery/body_in.h"
#include "node/core/runtime/worker_backend.h"
#include "protocol/mime/record.h"
#include "store/command.pb-c.h"

/* services->scheduling. */
struct imip_handler {
    /* Starts the jobs of a meeting. Posts `done` when they have run, or after a moment; the key stays valid until then. */
    void (*delivered)(struct worker_backend *worker, uint64_t *key, struct task *done);
};
uint64_t imip_key(struct slice uid);

/* The calendar part that counts, in a valid summary; and its text in UTF-8. Any thread. */
bool imip_part_find(struct slice summary, struct mime_record *part_r);
struct slice imip_part_decode(struct arena *a, const struct mime_record *part, struct slice encoded);

struct imip;
/* NULL for ordinary mail. Otherwise it reads the calendar part, and then calls `done`. The arguments must outlive the result. */
struct imip *imip_begin(struct worker_backend *worker, const struct write *w, const struct body_ending *message,
                        void (*done)(void *arg), void *arg);
/* Adds the job to a Deliver, for the accounts that keep the message outside Junk and Trash. */
void imip_pack(struct imip *m, struct arena *a, Merlion__Command *command);
/* After the delivery: runs its jobs, and then calls `done`. False: there are none. */
bool imip_apply(struct imip *m, void (*done)(void *arg));
void imip_free(struct imip **m); /* NULL is fine */

#endif
