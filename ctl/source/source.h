/* Mail to import: a directory tree (Maildirs, client exports), an IMAP server, an mbox file or one message file. Blocking; one
 * thread a source.
 *
 *   source_open ─► mailbox[] ─► source_select ─► message[], by ascending UID ─► source_read ─► each message's octets
 *
 * All strings are the source's: a mailbox's until source_close, a message's until the next select. What comes from there is
 * believed in nothing: names are checked, files are opened without following links, and lengths have limits. */
#ifndef CTL_SOURCE_SOURCE_H
#define CTL_SOURCE_SOURCE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/keywords.h"
#include "base/mem.h"

enum { SOURCE_MAILBOXES_MAX = 10000 };

struct source_mailbox {
    const char *name;  /* UTF-8, '/' between levels */
    const char *where; /* over there */
    unsigned use;      /* enum special_use */
    bool subscribed;
    bool was_selected; /* set by source_select */
    bool is_left_out;
    bool has_non_mail; /* besides mail, it lists items that turn out SOURCE_DELETED or is_discarded when read */
    bool is_groupware; /* meant for appointments, contacts or tasks */
    bool is_view;      /* it only repeats messages of other folders */
    bool is_remainder; /* it lists what no other folder has, so messages appear in it with old UIDs */
};
struct source_message {
    uint32_t uid; /* 0: messages have none there */
    uint32_t flags;
    struct keyword_set *keywords; /* slots of source.keyword; NULL: none */
    const char *uidl;             /* "": its UID says it */
    const char *where;

    /* IMAP only. */
    uint64_t id;           /* the same in all folders; 0: none */
    int64_t time_ms;       /* with source_config.lists_details */
    uint32_t size;         /* with that too, where it may be an estimate; or set with is_copy */
    bool is_copy;          /* set by the caller: source_read passes the message on without fetching its text */
    bool follows_filtered; /* source_messages_filter has dropped the message before it */
};
/* A message as it is stored: CRLF ends lines. error: why it cannot be read; octets are at most its beginning then. */
struct source_text {
    int64_t time_ms;
    struct slice octets;
    const char *error;
    const char *origin; /* where an operator finds it: a file name, or "FILE, line N". NULL if its UID says that */
    bool needs_imap;    /* with error: only the old server can read it, so an import over IMAP is to follow */
    bool is_doubtful;   /* with error: a short outage would look the same */
    bool is_discarded;  /* with error: it was deleted, and may be no mail at all, so it blocks nothing */
    const struct body_hash *earlier; /* of the text that releases before 0.4.0 made of it; may be NULL */
};
/* 0, or what ends the reading. */
typedef int source_each(void *arg, const struct source_message *m, const struct source_text *text);

enum source_event {
    SOURCE_NOTE,    /* nothing is lost, but the operator should know */
    SOURCE_DELETED, /* a message that the user had deleted is left out, as intended */
    SOURCE_SKIPPED, /* a file or folder that may hold mail is left behind: the import exits non-zero */
    SOURCE_DEGRADED /* mail is imported without a part, such as keywords or its end: the import exits non-zero */
};
/* what names a file, folder or message, and may hold any bytes. Both strings are valid during the call. */
typedef void source_reporter(void *arg, enum source_event event, const char *what, const char *why);

/* Appends an OAuth access token. ERR_UNAVAILABLE: a retry may help. ERR_DENIED: refused. WIRE_PRIVATE: see wire.h. */
typedef int source_token_getter(void *arg, const char *login, struct buf *token, struct err_detail *e);

/* What an IMAP source tells besides its errors. */
struct source_status {
    _Atomic bool is_waiting; /* for the end of throttling */
    int64_t paused_until_ms; /* with ERR_BUSY */
    bool is_login_refused, is_private;
};

struct source_config {
    const char *from;             /* a folder, a file, imap://HOST[:PORT] or imaps://… */
    const char *account;          /* whose it is going to be; NULL: anybody's */
    const char *login, *password; /* IMAP */
    const char *uidl_format;      /* Dovecot's pop3_uidl_format; NULL: its default, or what the Maildir says */
    bool last;                    /* the old server has stopped: mail that it has not numbered comes, too */
    bool insecure;                /* IMAP: whoever answers is believed */
    uint64_t message_max;         /* octets */
    unsigned lock_wait_s;         /* how long to wait for a writer of an mbox file */
    source_reporter *report;      /* called on the source's thread, from source_open on; may be NULL */
    void *report_arg;
    _Atomic uint64_t *scanned; /* bytes read while listing, for progress; may be NULL */

    /* IMAP only. */
    source_token_getter *token_get; /* instead of the password; may be NULL */
    void *token_arg;
    bool is_public_only;          /* no connection to a private address */
    bool lists_details;           /* source_select also gets sizes and dates */
    bool excludes_all;            /* no folder will be imported, so none is read to find out what it holds */
    bool searches_groupware;      /* mail is also looked for in folders that are not meant for it */
    int64_t wait_max_ms;          /* a longer backoff pauses the import */
    const _Atomic bool *stop;     /* ends a backoff; may be NULL */
    struct source_status *status; /* may be NULL */
    struct json_t *non_mail; /* an object that source_non_mail_set fills, possibly from an earlier run; may be NULL */
};

struct source;
struct source_ops {
    int (*select)(struct source *s, const struct source_mailbox *m, struct err_detail *e);
    int (*read)(struct source *s, size_t first, size_t n, source_each *each, void *arg, struct err_detail *e);
    void (*close)(struct source *s); /* and frees it */
};
struct source {
    const struct source_ops *ops;
    struct source_config config;
    struct arena names;
    const char *address; /* of a server; NULL for files */
    struct source_mailbox *mailbox;
    size_t mailbox_n, mailbox_cap;

    /* Of the selected one. */
    const struct source_mailbox *selected;
    bool is_repeat;        /* it was selected before, so its problems have been reported */
    bool is_doubtful;      /* the last failure could be that of a short outage */
    bool has_lost_keyword; /* reported by source_keyword */
    struct arena texts;
    bool pop3;                     /* it is INBOX: POP3 clients know its messages */
    uint32_t uidvalidity, uidnext; /* 0: it has none */
    struct source_message *message;
    size_t message_n, message_cap;
    const char *keyword[KEYWORDS_MAX];
    unsigned keyword_n;
    bool is_incomplete; /* message[] is known to lack messages, which has been reported */
    uint32_t
        cut_uid;    /* a message from this UID on that message[] lacks may have been lost by a partial copy; 0: none */
    size_t waiting; /* messages that the old server has not numbered: they are left out */
};

int source_open(const struct source_config *c, struct source **s_r, struct err_detail *e);
void source_close(struct source **s);
int source_select(struct source *s, const struct source_mailbox *m, struct err_detail *e);
/* Messages first … first + n - 1, in order; one that is gone meanwhile is left out. */
int source_read(struct source *s, size_t first, size_t n, source_each *each, void *arg, struct err_detail *e);
/* Drops messages from the listing of an IMAP source. */
void source_messages_filter(struct source *s, bool (*keeps)(void *arg, const struct source_message *m), void *arg);
/* The UID below which all items of the selected folder have been read, and are imported or no mail. 0: not known. */
uint32_t source_non_mail_get(const struct source *s);
/* Records that for its present UIDNEXT. */
void source_non_mail_set(struct source *s);
/* Appends the absolute path, or the server and login, in one spelling. */
void source_address_write(const struct source *s, struct buf *out);

/* ---- for the kinds ---- */

int tree_open(const struct source_config *c, struct source **s_r, struct err_detail *e);
int message_file_open(const struct source_config *c, struct source **s_r, struct err_detail *e);
int mbox_open(const struct source_config *c, struct source **s_r, struct err_detail *e);
int imap_open(const struct source_config *c, struct source **s_r, struct err_detail *e);
/* path_open stopped at a link. Returns ERR_DENIED. */
int source_link_refuse(const struct source_config *c, struct err_detail *e);
/* For what source_text.error cannot carry. Report each thing once, however often its mailbox is selected. */
void source_report(const struct source_config *c, enum source_event event, const char *what, const char *why);
/* where and name are copied. NULL: there are too many. Valid until the next one. */
struct source_mailbox *source_mailbox_add(struct source *s, const char *where, struct slice name);
struct source_message *source_message_add(struct source *s, uint32_t uid); /* the same */
/* Sorts by UID, and reports and drops repeated UIDs. source_select calls it after ops->select. */
void source_messages_sort(struct source *s);
/* Adds a keyword to a message. The first one of a mailbox that exceeds KEYWORDS_MAX or is not UTF-8 is reported instead. */
void source_keyword(struct source *s, struct source_message *m, struct slice name);

#endif
