/* The state of one user's import, shared by the hand_in*.c files. */
#ifndef CTL_HAND_IN_INTERNAL_H
#define CTL_HAND_IN_INTERNAL_H

#include "base/json.h"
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
    bool keeps;           /* messages keep their UIDs */
    bool sends;           /* false in a dry run, unless the node compares contents */
    bool late;            /* messages get UIDs of the mailbox's own */
    uint32_t skipped_uid; /* the first skipped message that no later one has passed; 0: none */
    uint32_t holding_uid; /* the messages after this one are held back; 0: none */
    json_int_t held;
    bool is_compared;    /* --compare downloads what is missing, to tell whether it could be copied */
    bool lacks_keywords; /* see handing_keywords_retry */

    /* For handing_reconcile. */
    bool is_gone; /* the source no longer has the folder */
    bool is_empty, is_incomplete;
    uint32_t cut_uid;    /* as in struct source */
    json_int_t mirrored; /* as the node answered */
};

struct handing {
    struct hand_in *h;
    struct connection c;
    struct source *source;
    struct mailbox_run run;
    bool dry, is_reading, is_sampling;
    struct mailbox_run *runs; /* by the source's mailboxes; without a box if the node has not got the whole listing */
    uint64_t listing_checksum;
    bool lacks_folders; /* the source could not list some, or is an older copy */
    bool node_ended;    /* the import connection is closed */
    int trouble;        /* the first quota error; other mailboxes are still tried */
    struct err_detail trouble_detail;

    /* Messages that go with the next line. */
    json_t *told;
    struct buf octets;
    struct pending pending[IMPORT_MESSAGES_MAX];
    struct arena origins;
    size_t bytes;      /* with those that the node copies */
    unsigned keywords; /* of all those messages */

    /* Messages, by their places in the source, that should have come in an earlier run, and did not. */
    size_t *late;
    size_t late_n, late_cap;
};

static inline bool handing_option(const struct handing *x, const char *name)
{
    return json_get_bool(x->h->o->args, name);
}

static inline json_int_t number_of(const struct admin_answer *a, const char *name)
{
    return json_get_int(a->data, name);
}

/* Takes line. octets may be empty. 0 with the answer's data, which is in a. */
int handing_ask(struct handing *x, json_t *line, struct slice octets, struct admin_answer *a);
/* Adds the entry to the report, the protocol log and the list of what is left behind. Returns whether it is another failure. */
bool handing_record(struct hand_in *h, const struct report_entry *e);
void handing_report(struct handing *x, struct report_entry e);
void handing_message_report(struct handing *x, enum report_kind kind, const struct source_message *m,
                            const struct source_text *text, const char *reason);
/* Reports "N messages reason", unless n is 0. */
void handing_count_report(struct handing *x, enum report_kind kind, json_int_t n, const char *reason);
/* Whether the other mailboxes can still be imported after this result. */
bool handing_can_continue(const struct handing *x, int rc);
/* ERR_CANCELED after a signal, else 0. */
int handing_interrupted(struct handing *x);

/* Sends the pending batch first if it is full. */
int handing_batch_add(struct handing *x, const struct source_message *m, const struct source_text *text,
                      int64_t time_ms);
int handing_batch_send(struct handing *x);
/* Sets is_copy in those of the n messages that the node has from another folder. */
int handing_copies_find(struct handing *x, struct source_message *m, size_t n);

/* Checks the selected mailbox against `target`, the node's answer to "mailbox", by which its first `known` messages were imported
 * before. Reports a mismatch, and clears run.uidvalidity or sets run.is_stale. */
int handing_verify(struct handing *x, const json_t *target, size_t known);
/* After all mailboxes: applies flag changes and deletions, and reports what still differs. */
int handing_reconcile(struct handing *x);
/* Instead, with --new-since: tries the keywords again that the mailbox under way has refused, and reports what it still refuses. */
int handing_keywords_retry(struct handing *x);

int handing_source_open(struct handing *x, source_reporter *report);
/* Tells the node the source's address. */
int handing_source_name(struct handing *x);
/* Counts the messages and bytes of the selected folder. */
int handing_measure(struct handing *x);
/* Of the selected folder's UIDs and flags. */
uint64_t handing_listing_checksum(const struct source *s);
/* Opens the source again, and reports it if the sum of these checksums has changed. */
int handing_source_recheck(struct handing *x);

/* --groupware, after the mail. A failure is only in h->groupware. */
void handing_groupware(struct handing *x);

#endif
