/* The directory that `mailctl user export` writes, laid out as a Dovecot home directory. Blocking; one thread.
 *
 *   DIR/Maildir or DIR/mail   the mailboxes (format.h)
 *   DIR/sieve/NAME.sieve      the scripts, and DIR/.dovecot.sieve, a link to the active one
 *   DIR/legal-hold            what a legal hold retains; each run writes it again
 *   DIR/.merlion-export       the checkpoint, in JSON: whose export it is, which paths are its own, and how far each mailbox is
 *
 * A path is recorded before it is created, and only if it does not exist. Nothing else is ever replaced, and no link is followed.
 * A checkpoint is written after the data that it counts has been synced. After a crash, what follows it is removed and written
 * again.
 *
 * Functions that return int return 0, or an error with its text in archive.error. */
#ifndef CTL_EXPORT_ARCHIVE_H
#define CTL_EXPORT_ARCHIVE_H

#include "base/err.h"
#include "ctl/export/mbox_quote.h"

#include <jansson.h>

struct archive_mailbox {
    char *name;
    char *path; /* relative to the format's directory */
    uint64_t id, uidvalidity, uidnext, use, subscribed;
    uint64_t last_uid;       /* that is exported */
    uint64_t length;         /* of the file that grows with each message: the mbox file, or dovecot-uidlist */
    uint64_t uidnext_at;     /* offset in that file of the ten digits that tell UIDNEXT */
    uint64_t messages, size; /* exported */
    uint64_t lost, altered, without_keywords; /* messages: left out, not byte for byte, or lacking a keyword */
    json_t *letters;                          /* Maildir: the keywords that "a", "b", ... stand for */
};

struct archive_message {
    uint32_t uid, flags;
    int64_t received_ms;
    uint64_t size;
    const char *uidl;            /* may be NULL */
    const json_t *keyword_names; /* of the mailbox */
    const json_t *keywords;      /* positions in keyword_names */
};

struct archive {
    const struct archive_format *format;
    const char *shown; /* DIR, for messages */
    int dir;
    json_t *owner, *own_paths;
    struct archive_mailbox *mailbox;
    size_t mailbox_n, mailbox_cap;
    struct err_detail error;

    /* While a mailbox is open. */
    struct archive_mailbox *current;
    int folder, file;
    uint64_t written; /* to `file` after current->length, for the message in progress */
    /* While a message is written. */
    uint32_t uid; /* 0: none is */
    uint64_t size;
    bool lacks_keyword;
    int message_file;
    int64_t received_ms;
    struct buf name, out;
    struct mbox_quoter quoter;
};

extern const struct archive_format archive_maildir, archive_mbox;

/* Creates DIR, or resumes the export in it if that has an equal `owner`, a JSON object. Call archive_close either way. */
int archive_open(struct archive *a, const char *dir, const struct archive_format *format, json_t *owner);
void archive_close(struct archive *a);
/* Between messages. is_last: nothing more will be written, so any later change of the files is someone else's. */
int archive_checkpoint(struct archive *a, bool is_last);

/* Adds a mailbox, or updates the one with that id, from the name, id, uidvalidity, uidnext, use and subscribed of `from`. No
 * mailbox may be open. */
int archive_mailbox_set(struct archive *a, const struct archive_mailbox *from);
/* After the last archive_mailbox_set. extra_subscriptions: names that are not mailboxes. */
int archive_mailboxes_save(struct archive *a, const json_t *extra_subscriptions);

int archive_mailbox_open(struct archive *a, struct archive_mailbox *m);
int archive_mailbox_close(struct archive *a); /* discards a message in progress */
int archive_message_begin(struct archive *a, const struct archive_message *m);
int archive_message_write(struct archive *a, struct slice bytes);
int archive_message_end(struct archive *a);
int archive_message_discard(struct archive *a); /* harmless if none is in progress */

/* *is_renamed_r: the name is not usable as a file name. */
int archive_script_write(struct archive *a, const char *name, struct slice text, bool is_active, bool *is_renamed_r);
/* Creates or replaces a file. path: "DIRECTORY/NAME". */
int archive_file_write(struct archive *a, const char *path, struct slice text);
/* The same for one of many files. All below the path's first directory is the export's own, and the next checkpoint syncs it. */
int archive_tree_file_write(struct archive *a, const char *path, struct slice text);

#endif
