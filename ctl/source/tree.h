/* A directory tree as a source (docs/guide/import-files.md): what its files share. One thread per tree.
 *
 *   tree.c           finds the root, and passes select and read on to the reader of each folder
 *   tree_walk.c      finds the folders, and reports everything else
 *   tree_names.c     turns folders into mailboxes with distinct names
 *   maildir_detect.c tells a Maildir from folders named like its parts
 *   maildir.c        reads a Maildir
 *   message_files.c  reads .eml, .emlx and MH files
 *
 * Paths are relative to the root, and "" is the root itself. */
#ifndef CTL_SOURCE_TREE_H
#define CTL_SOURCE_TREE_H

#include "ctl/source/files.h"
#include "ctl/source/source.h"
#include "ctl/source/status_fields.h"

enum folder_kind { FOLDER_EMPTY, FOLDER_MAILDIR, FOLDER_MBOX, FOLDER_MESSAGES };

/* Strings are in source.names. */
struct folder {
    enum folder_kind kind;
    const char *path;
    const char *name;   /* of its mailbox */
    const char *label;  /* FOLDER_MBOX: which of a Takeout file's mailboxes it is. NULL for other files */
    const char *stem;   /* with a label: the name that the file was opened with */
    const char **files; /* FOLDER_MESSAGES: their paths */
    size_t file_n;
    unsigned use;
    bool has_uidlist; /* a server's Maildir */
    bool subscribed;
};

struct maildir_index;

struct tree {
    struct source s; /* first */
    int root;
    const char *shown;     /* the root's path for the operator */
    struct folder *folder; /* after tree_names_finish, folder[i] is s.mailbox[i] */
    size_t folder_n, folder_cap;
    bool is_maildir;      /* the root is one, and so it is INBOX */
    bool has_dot_folders; /* Maildir++ */
    struct err_detail first_skipped;
    bool has_date_note;

    struct source *mbox; /* the mbox file that was used last, or NULL */
    const char *mbox_path;
    struct maildir_index *index; /* of the selected Maildir, once a file was renamed; else NULL */
};

/* ---- tree.c ---- */

/* Does nothing while a mailbox is selected for the second time. */
void tree_report(struct tree *t, enum source_event event, const char *path, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* "a/b", in the arena. Either part may be empty. */
const char *path_join(struct arena *a, const char *first, const char *second);
/* Opens an mbox file as a source of its own. */
int tree_mbox_open(struct tree *t, const char *path, const char *name, struct source **s_r, struct err_detail *e);

/* ---- tree_walk.c ---- */

/* Fills t->folder. own_name: the last level of the root's real path. */
void tree_walk(struct tree *t, const char *own_name);
/* NULL, after a report, if the tree has too many folders or the name too many levels. Valid until the next call. */
struct folder *tree_folder_add(struct tree *t, enum folder_kind kind, const char *path, const char *name);

/* ---- tree_names.c ---- */

/* Appends the levels of a file name to a mailbox name. Each is modified UTF-7, or else UTF-8, or else windows-1252. Returns
 * false if the result is a guess or has replacement characters. */
bool name_levels_append(struct buf *name, struct slice levels, uint8_t separator);
/* Whether a client's top-level folders include one of this name: the inbox or the folder of sent mail. */
bool name_marks_top(struct slice level);
void tree_names_finish(struct tree *t);

/* ---- maildir_detect.c ---- */

/* Whether the directory with this listing is a Maildir. */
bool maildir_detect(int root, const char *path, const struct listing *l);
bool maildir_has_messages(int root, const char *path, const struct listing *l); /* or cannot be read */
bool maildir_has_uidlist(const struct listing *l);
bool maildir_is_part(const char *name); /* "cur", "new" or "tmp" */

/* ---- maildir.c ---- */

int maildir_select(struct tree *t, const struct folder *f, struct err_detail *e);
int maildir_read(struct tree *t, const struct source_message *m, source_each *each, void *arg);
void maildir_index_free(struct maildir_index **index); /* NULL is allowed */

/* ---- message_files.c ---- */

enum message_format {
    MESSAGE_PLAIN,   /* nothing is removed */
    MESSAGE_MOZILLA, /* in Thunderbird's Maildir */
    MESSAGE_SAVED,   /* saved or exported by a client */
};
struct message_file {
    struct buf text;   /* with CRLF, and without what the client added */
    const char *error; /* static; then text is empty */
    bool needs_imap;   /* see source_text */
    bool has_earlier;
    struct body_hash earlier; /* see source_text */
    struct file_times times;
    struct status_fields status;
    int64_t received_ms; /* as the client recorded it; 0: it did not */
};
/* Reads and decompresses a message. Returns false if the file does not exist. The caller closes the result either way. */
bool message_file_read(struct tree *t, const char *path, enum message_format format, struct message_file *file_r);
void message_file_close(struct message_file *f);
/* Calls `each` for a message that was read. */
int message_file_pass(struct tree *t, const struct source_message *m, const struct message_file *f, int64_t time_ms,
                      source_each *each, void *arg);
/* Adds a message with the flags that are in its file, unless the client had deleted it. */
void message_file_add(struct tree *t, const char *path, enum message_format format);

void message_files_select(struct tree *t, const struct folder *f);
int message_files_read(struct tree *t, const struct source_message *m, source_each *each, void *arg);

#endif
