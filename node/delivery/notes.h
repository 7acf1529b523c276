/* What sessions' writes come to, for mailctl trace (node/trace). Any thread. */
#ifndef NODE_DELIVERY_NOTES_H
#define NODE_DELIVERY_NOTES_H

#include "node/mailstore/command/command.h"
#include "node/trace/trace.h"
#include "protocol/backend_delivery.h"

/* Also logs it (reject_log.h). */
void notes_refusal(struct trace *t, const struct backend_refusal *r);

/* A message that came in, or a part of its accounts (parts.h). */
struct notes_delivery {
    const struct write *w;
    struct slice summary;
    uint64_t size;
};
/* o: the part's; first: nothing was said of this message yet. */
void notes_delivered(struct trace *t, const struct notes_delivery *d, const struct write *part, bool first,
                     const struct command_outcome *o);
void notes_undelivered(struct trace *t, const struct notes_delivery *d, int status);

/* A message that a client saved, the n-th of w->uids_r. */
void notes_saved(struct trace *t, const struct write *w, unsigned n, struct slice summary);
void notes_fetched(struct trace *t, const struct backend_client *client, uint64_t mailbox, const struct uid_set *uids);
/* One that came from another server. */
struct notes_import {
    uint64_t account, mailbox;
    uint32_t uid;
    struct slice summary;
};
void notes_imported(struct trace *t, const struct notes_import *i);
/* STORE, COPY, EXPUNGE and DELETE, when they have ended. */
void notes_changed(struct trace *t, const struct write *w, int status);

#endif
