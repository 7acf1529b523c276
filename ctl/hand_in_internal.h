/* The state of one user's import, shared by the hand_in*.c files. */
#ifndef CTL_HAND_IN_INTERNAL_H
#define CTL_HAND_IN_INTERNAL_H

#include "ctl/connection.h"
#include "ctl/hand_in.h"
#include "ctl/source/source.h"
#include "protocol/admin/import.h"

/* A message of the next request, for the report if the node refuses it. */
struct pending {
    uint32_t uid;
    const char *origin; /* in handing.origins */
    int64_t time_ms;
    size_t size;
};

/* Of the mailbox under way. */
struct mailbox_run {
    const struct source_mailbox *box;
    uint32_t uidvalidity; /* the source's; 0: messages are recognized by content */
    bool is_stale;        /* the source is an older copy: its flags and deletions are not applied */
    bool must_recheck;    /* messages that were imported with new UIDs are looked up by content */
    bool keeps;           /* messages keep their UIDs */
    bool sends;           /* false in a dry run, unless the node compares contents */
    bool late;            /* messages get UIDs of the mailbox's own */
    bool must_retry;      /* the next run has to start at a message that was skipped */
    uint32_t skipped_uid; /* the first skipped message that no later one has passed; 0: none */
    uint32_t holding_uid; /* the messages after this one are held back; 0: none */
    json_int_t held;
};

struct handing {
    struct hand_in *h;
    struct connection c;
    struct source *source;
    struct mailbox_run run;
    bool dry, is_reading, is_sampling;
    bool has_uids;   /* some mailbox of the source has UIDs */
    bool unknown;    /* a dry run for a user who is not there yet, on a node before 0.4.0 */
    bool node_ended; /* the import connection is closed */
    int trouble;     /* the first quota error; other mailboxes are still tried */
    struct err_detail trouble_detail;

    /* Messages that go with the next line. */
    json_t *told;
    struct buf octets;
    struct pending pending[IMPORT_MESSAGES_MAX];
    struct arena origins;
    unsigned keywords; /* of all those messages */

    /* Messages, by their places in the source, that should have come in an earlier run, and did not. */
    size_t *late;
    size_t late_n, late_cap;
};

/* Takes line. octets may be empty. 0 with the answer's data, which is in a. */
int handing_ask(struct handing *x, json_t *line, struct slice octets, struct admin_answer *a);
void handing_report(struct handing *x, struct report_entry e);
/* ERR_CANCELED after a signal, else 0. */
int handing_interrupted(struct handing *x);

/* Checks the selected mailbox against `target`, the node's answer to "mailbox", by which its first `known` messages were imported
 * before. Reports a mismatch, and clears run.uidvalidity or sets run.is_stale or run.must_recheck. */
int handing_verify(struct handing *x, const json_t *target, size_t known);
/* Calls handing_late_add for each message at the positions first…end - 1 that the account does not have. */
int handing_recheck(struct handing *x, size_t first, size_t end);
/* The message at this position, which is after all that were added before, counts as imported earlier but was not. */
void handing_late_add(struct handing *x, size_t position);
/* After handing_verify: whether the source's deletions and flag changes are applied. Reports the messages that stay if not. */
int handing_deletions_check(struct handing *x, const json_t *target, size_t known, bool *follows_r);
/* Reports the messages that stay although the selected folder is empty. */
void handing_empty_report(struct handing *x, const json_t *target);
/* Notes the mailboxes that an earlier run imported with UIDs and that the source does not have. */
void handing_unvisited_report(struct handing *x);

#endif
