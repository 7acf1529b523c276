/* One user's mail, from its source to the node. */
#ifndef CTL_HAND_IN_H
#define CTL_HAND_IN_H

#include "ctl/accounts.h"
#include "ctl/groupware_command.h"
#include "ctl/import_report.h"
#include "ctl/import_token.h"
#include "ctl/left_behind.h"
#include "ctl/options.h"
#include "ctl/source/source.h"

#include <jansson.h>

/* Of all users together. */
struct import_progress {
    _Atomic uint64_t messages, bytes; /* that were read */
    _Atomic uint64_t items;           /* calendar items and contacts that were read */
    _Atomic uint64_t scanned;         /* bytes that were read to list messages */
    _Atomic uint64_t listed, earlier; /* messages that were found, and those of them that earlier runs have passed */
};

struct hand_in {
    const struct options *o;
    const struct moving *who;
    const _Atomic bool *stop; /* when it is true, no more begins */
    struct import_progress *progress;
    struct import_report *report;
    struct import_tokens *tokens; /* NULL: passwords are used */
    int64_t new_since_ms;         /* --new-since; 0: not given */
    json_t *non_mail;             /* see source_config; the caller creates and frees it */
    struct source_status source_status;

    /* What became of it. found is the sum of the six counts that follow it. */
    json_int_t found;
    json_int_t added;
    json_int_t present;   /* recognized by their content */
    json_int_t earlier;   /* recognized by their UID */
    json_int_t skipped;   /* left behind */
    json_int_t waiting;   /* for --last */
    json_int_t discarded; /* deleted at the source */

    json_int_t mailboxes, added_bytes, changed, removed;
    json_int_t not_removed;               /* messages that stay although the source lacks them */
    json_int_t differences;               /* those, and messages that lack the source's flags */
    json_int_t changed_here;              /* messages whose change on the cluster is kept */
    json_int_t source_bytes, quota_bytes; /* for --check */
    json_int_t scripts;                   /* Sieve scripts that were added */
    json_int_t unnumbered;                /* waiting messages that the old server has not assigned a UID */
    json_int_t skipped_folders;           /* folders and files that were left behind, wholly or partly */
    json_int_t refused;           /* entries of the report for skipped messages, folders, keywords and scripts */
    bool has_no_uids;             /* some folder with mail has no UIDs */
    bool keeps_password;          /* the user exists, so the hash of the table is not used */
    bool has_begun, is_partial;   /* is_partial: the report names a failure that is not in `left` */
    struct report_list list;      /* the caller creates and frees it */
    struct left_behind left;      /* the caller closes it */
    struct left_behind stand_ins; /* the same, for a job: discarded items that may be mail */
    struct groupware_result groupware;
    int status;
    struct err_detail e;
};
/* Blocks. status, e and the counts say the rest. */
void hand_in(struct hand_in *h);
/* The same for `calendar import` and `contacts import`. */
void hand_in_groupware(struct hand_in *h);
bool hand_in_is_imap(const struct moving *who);
/* Whether mailctl is the child of a migration job: with --socket fd:3, it has inherited a connection on which the import has begun. */
bool hand_in_is_job(const struct options *o);
/* Whether the options forbid any change. */
bool hand_in_is_dry(const struct options *o);

#endif
