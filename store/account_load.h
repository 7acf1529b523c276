/* Loads the records of an account stream (store/account_stream.h) into an account, with commands as small as those of clients. It
 * adds only what is missing, so a load can be repeated after any interruption. node/transfer/stream creates and activates the account.
 * One thread, which may block. */
#ifndef STORE_ACCOUNT_LOAD_H
#define STORE_ACCOUNT_LOAD_H

#include "store/account_stream.h"
#include "store/command.pb-c.h"

enum { LOAD_BATCH_MAX = 32 };

/* The cluster into which the account goes. A function that fails leaves the reason in `e`. */
struct load_target {
    struct store *store;
    struct err_detail *e;
    /* Returns when `store` shows the effect. On success, the caller frees the result. */
    int (*commit)(struct load_target *t, const Merlion__Command *c, Merlion__Result **result_r);
    /* Adds a message's body to the batch, or only verifies it if the mailbox has the message. ERR_NOTFOUND: it is lost. */
    int (*body_take)(struct load_target *t, const struct stream_message *m, bool is_present);
    /* Makes the batch durable, and sets Body.until_ms of each. */
    int (*bodies_put)(struct load_target *t, Merlion__Body *bodies);
    /* Empties the batch. */
    int (*bodies_end)(struct load_target *t, bool committed);
    /* Checks a PUT into an existing room, and makes it conditional. Reports a conflict to the operator. */
    int (*booking_check)(struct load_target *t, Merlion__DavChange *put, bool *is_taken_r);
    /* Tells the operator what is left out because it has been revoked since (store/revocations.h). May be NULL. */
    void (*withheld)(struct load_target *t, const char *what, struct slice name);
};

/* Each load adds to it. */
struct load_totals {
    uint64_t added, present; /* messages */
    uint64_t purged;         /* those of `present` that the account has only as purged mail */
    uint64_t items;          /* events, tasks and contacts that were added */
    uint64_t older_items;    /* those that are missing, and were left out because of since_ms */
    unsigned lists_left;     /* lists that named the account in the source, and do not now */
    char list_names[400];    /* the first ones, separated by commas */
};

/* The caller sets the first group of members, and zeroes the rest. */
struct account_load {
    struct load_target *target;
    struct load_totals *totals;
    uint64_t account;
    /* The account is created from this stream. An existing one gets only mail, and the settings of the mailboxes that are created
     * for it: anything else may have been removed on purpose, for example after a break-in. */
    bool is_new;
    bool was_secured;   /* its credentials were revoked between the source and its removal */
    bool with_scripts;  /* an existing account also gets its missing Sieve scripts, inactive */
    bool with_dav;      /* and its missing calendars and contacts, without shares */
    bool some_messages; /* a mailbox is created only if it gets a message */
    bool relocated;     /* the mailboxes have other names than in the source, and get none of their settings */
    int64_t since_ms;   /* an identical message that was saved or deleted earlier is another copy */

    uint64_t mailbox;   /* after "mail.close": the mailbox whose settings follow. 0: they are to be ignored */
    struct arena arena; /* emptied after each record */
    struct store_view *view;
    int deferred; /* an error that does not stop the load, and is returned for "end" */
    struct err_detail deferred_why;
    struct attribute_batch *attributes;
    struct mail_load *mail;
    struct dav_load *dav;
};

/* Takes the records after "account". Returns 0, STREAM_SKIP, or an error. ERR_PROTOCOL: the record is unknown, malformed or misplaced. */
int account_load_record(struct account_load *l, struct stream_record record);
void account_load_close(struct account_load *l);

/* ---- for the parts and node/transfer/stream ---- */

/* The present state, valid until the next commit and at most for one record. NULL: return ERR_UNAVAILABLE. */
struct store_view *load_view(struct account_load *l);
void load_view_end(struct account_load *l);
/* id_r may be NULL. */
int load_commit(struct account_load *l, const Merlion__Command *c, uint64_t *id_r);
/* The same for a command that takes an address. If a removal still blocks that (store/removal.h), it completes the sweep. */
int load_commit_swept(struct account_load *l, const Merlion__Command *c, uint64_t *id_r);
#define LOAD_COMMAND(KIND, member, op)                                                                                 \
    (&(Merlion__Command){.base = PROTOBUF_C_MESSAGE_INIT(&merlion__command__descriptor),                               \
                         .op_case = MERLION__COMMAND__OP_##KIND,                                                       \
                         .member = (op)})
/* Reports something to load_target.withheld. name may be empty. */
void load_withhold(struct account_load *l, const char *what, struct slice name);
/* Whether the account `owner` has revoked this grant, which is then reported. The view must be open. */
bool load_is_revoked(struct account_load *l, uint64_t owner, uint64_t digest, const char *what, struct slice name);
/* Returns ERR_PROTOCOL. */
int load_reject(struct account_load *l, struct stream_record record);

#endif
