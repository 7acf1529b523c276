/* What sessions' writes come to, for mailctl trace (node/core/trace). Any thread. */
#ifndef NODE_DELIVERY_NOTES_H
#define NODE_DELIVERY_NOTES_H

#include "node/core/command/command.h"
#include "node/core/trace/trace.h"
#include "protocol/backend_delivery.h"

/* Also logs it (reject_log.h). */
void notes_refusal(struct trace *t, const struct backend_refusal *r);
/* The same for any reply of the paired cluster with that name. */
void notes_proxied(struct trace *t, const char *cluster, const struct backend_refusal *r);

/* What Sieve did for an account: an action, or a copy that was stored. The account may have got the message by a redirect. */
struct notes_sieve_event {
    unsigned target; /* the recipient that it began with: an index into the part's accounts */
    uint64_t account;
    struct slice text; /* empty for a copy */
    uint64_t mailbox;  /* 0: INBOX */
    uint32_t uid;
    bool plain; /* the recipient's copy was stored as without scripts, and has no event */
};
struct notes_sieve {
    const struct notes_sieve_event *events; /* ordered by target */
    size_t count;
};

/* A message that came in, or a part of its accounts (parts.h). */
struct notes_delivery {
    const struct write *w;
    struct slice summary;
    uint64_t size;
    struct notes_sieve sieve; /* of the part */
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
