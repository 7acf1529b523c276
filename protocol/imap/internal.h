/* An IMAP session (RFC 9051, RFC 3501): what its parts share. Private to protocol/imap.
 *
 *      NOT_AUTHENTICATED ──LOGIN, AUTHENTICATE──► AUTHENTICATED ◄──SELECT, CLOSE…──► SELECTED
 *              └──────────────────LOGOUT, BYE──────────┴───────────────────────────────┴──► LOGOUT
 *
 * One command at a time: imap_input collects it, the table of commands.c names its parser and its `run`, and
 * `run`, or the completion of what it started, calls imap_finish. Until then the session is blocked. What a parser
 * makes, and operations, live in the arena, which imap_finish (or free, after the last completion) empties.
 * Only STORE looks ahead: it writes the STOREs that follow it together with its own (store.h). */
#ifndef PROTOCOL_IMAP_INTERNAL_H
#define PROTOCOL_IMAP_INTERNAL_H

#include "base/auto.h"
#include "base/task.h"
#include "protocol/backend.h"
#include "protocol/imap/args.h"
#include "protocol/imap/changes.h"
#include "protocol/imap/input.h"
#include "protocol/imap/set.h"
#include "protocol/imap/text.h"
#include "protocol/session.h"

enum imap_state {
    IMAP_NOT_AUTHENTICATED = 1,
    IMAP_AUTHENTICATED = 2,
    IMAP_SELECTED = 4,
    IMAP_LOGOUT = 8,
};

/* EXPUNGE responses that are being told: where in gone and uids, from their ends. */
struct imap_descent {
    bool under_way;
    size_t i, j;     /* ranges of gone and uids from here on are done */
    uint32_t uid;    /* the next one of gone's range i; 0: none yet */
    uint64_t before; /* UIDs in ranges of uids before j */
};

/* The selected mailbox as the client was told it is. */
struct imap_box {
    uint64_t id;
    uint32_t rights; /* enum mailbox_right, as of the last look */
    bool read_only;
    bool dirty;             /* there may be something to tell */
    bool grown;             /* uids has more than was told */
    bool vanished;          /* VANISHED was told, and the telling has not ended yet */
    struct uid_set uids;    /* the sequence map: n-th UID in it is message n */
    struct uid_set gone;    /* of these, expunged, and the client was not told yet */
    struct uid_set earlier; /* to be told as VANISHED (EARLIER) (RFC 7162 3.2.10.1), from range earlier_at on */
    size_t earlier_at;
    struct uid_set known; /* of changes up to known_upto those of others are not told (RFC 7162 3.2.5) */
    uint64_t known_upto;
    struct uid_set saved; /* "$" (RFC 9051 6.4.4.1) */
    struct imap_descent descent;
    struct imap_sweep sweep; /* for flags */
    uint64_t members;        /* uids and gone are as of this MODSEQ */
    uint64_t modseq;         /* flags are told up to here, */
    uint64_t expunges;       /* and EXPUNGEs up to here */
    uint32_t top;        /* of the messages with higher UIDs no flags are told: they were new when the telling began */
    unsigned new_n;      /* while new ones are looked for */
    uint64_t keywords;   /* a checksum of those told in FLAGS */
    bool unlisted;       /* there may be new messages that uids lacks, as the client does not want to hear of them */
    uint32_t fetched;    /* NOTIFY: messages up to this UID were fetched, or need not be, */
    struct uid_set mine; /* and those that this session brought */
    struct search_update *updates; /* searches that are kept up to date (update.h) */
    struct backend_watch watch;
};
static inline uint32_t imap_last(const struct uid_set *s)
{
    return s->n > 0 ? s->ranges[s->n - 1].last : 0;
}

struct imap;
struct imap_command {
    const char *name;
    unsigned states; /* IMAP_* that allow it */
    unsigned options;
    bool (*parse)(struct imap *im, struct imap_args *a); /* false: a->error says why */
    void (*run)(struct imap *im);
};
enum imap_command_option {
    COMMAND_SYNC = 1,       /* linearizable: run after backend sync */
    COMMAND_NO_EXPUNGE = 2, /* RFC 9051 7.5.1: no EXPUNGE response while it runs */
    COMMAND_UID = 4,        /* the name follows "UID " */
    COMMAND_SECRET = 8,     /* its line is wiped */
    COMMAND_UIDS = 64,      /* is about UIDs without saying so */
    COMMAND_NUMBERS = 32,   /* has to do with sequence numbers: not after ENABLE UIDONLY */
    COMMAND_APPEND = 16,    /* its literals after the mailbox's name are messages */
};
const struct imap_command *imap_command_find(struct slice name, bool uid);

struct imap {
    struct session s; /* first */
    const struct session_limits *limits;
    enum imap_state state;
    bool rev2;           /* IMAP4rev2 enabled: utf8, ESEARCH always */
    bool utf8;           /* names and strings are in UTF-8 */
    bool inbox_prefix;   /* the layout of names (layout.h) */
    bool utf8_accept;    /* by ENABLE UTF8=ACCEPT (RFC 9755) */
    bool condstore;      /* a CONDSTORE enabling command was seen (RFC 7162 3.1) */
    bool condstore_told; /* and HIGHESTMODSEQ answered the first one */
    bool qresync;        /* QRESYNC is enabled: VANISHED in place of EXPUNGE (RFC 7162 3.2) */
    bool uidonly;        /* UIDONLY is enabled: no sequence numbers, either way (RFC 9586) */
    bool compressed;     /* from the answer to COMPRESS on */
    bool in_input;
    bool draining;
    bool watching;             /* IDLE: tell changes at once */
    bool numbered;             /* UID SEARCH by sequence numbers: no EXPUNGE either (RFC 7162 3.2.10.2) */
    bool expunged;             /* this command did, and says the MODSEQ after it (RFC 7162 3.2.7, RFC 6851 4.4) */
    bool synced;               /* a read barrier began after this command had arrived */
    bool amid;                 /* a response is begun and not ended: nothing may come between */
    struct incoming *incoming; /* messages of APPEND on their way in (incoming.h), or NULL */
    bool full;                 /* the backend has no room for more of a message */
    unsigned bad_n, auth_failed_n;
    uint64_t account;
    struct imap_box *box;
    struct notify *notify; /* notify.h; NULL: the client has not said what it wants to hear of */
    struct imap_input in;
    struct slice unread; /* during input(): what the host has offered after the current command */
    /* Offsets in the client's stream. The input before `covered` had arrived when a successful read barrier began, so a
     * command that ends there needs no barrier of its own (docs/internals/replication.md, "Pipelined commands"). */
    uint64_t consumed, received, covered;
    struct imap_store_batch *stores; /* pipelined STOREs (store.h), or NULL */
    struct arena arena;

    const struct imap_command *command; /* under way; NULL: none */
    const struct imap_command *under;   /* the IDLE amid which something is pushed (push.h) */
    char tag[IMAP_TAG_MAX + 1];
    const char *ending;                               /* of the command: updates come first */
    struct buf held;                                  /* a tagged response that waits for search updates (push.h) */
    void *data;                                       /* what its parser made */
    bool bad_name;                                    /* it names a mailbox that can't be */
    struct slice said;                                /* the name as the client wrote it, if it is stored otherwise */
    void (*line)(struct imap *im, struct slice line); /* takes lines: IDLE, AUTHENTICATE */
    void (*resume)(struct imap *im);                  /* waits for room in out, or for the next turn */
    void (*cleanup)(struct imap *im);                 /* frees what the command has outside the arena */
    struct slice own_modseqs; /* u64 each, of our STORE's steps: its flags are not news (with own_uids) */
    const struct uid_set *own_uids;
};

/* ---- session: answers ---- */

/* Ends the command: updates of the mailbox, then tag and text, "OK …" without CRLF. Everything in the arena is gone, now or
 * after some turns: touch nothing of the command any more. */
void imap_finish(struct imap *im, const char *format, ...) __attribute__((format(printf, 2, 3)));
void imap_end(struct imap *im, const char *text); /* the same, with a text that stays */
/* The same for a failed operation: an err.h code to NO and its response code. */
void imap_finish_error(struct imap *im, int status);
void imap_finish_bad(struct imap *im, const char *why); /* BAD, counted */
/* Has the command used all the processor time that it may? Its operations end first, then it does. */
static inline bool imap_is_spent(const struct imap *im)
{
    return im->s.client.used_us > im->limits->command_us;
}
void imap_finish_spent(struct imap *im);
const char *imap_spent_text(struct imap *im); /* what that says; in the arena */
/* A short text in the arena. */
const char *imap_limit_text(struct imap *im, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* head and IMAP_OVER, in the arena. */
const char *imap_over(struct imap *im, const char *head, size_t max, const char *what);
/* The response to a write that ended so, if a limit of what is stored is the reason; else NULL. In the arena. */
const char *imap_stored_limit(struct imap *im, int status);
/* imap_bye with "why: figure what", when a limit is reached. */
void imap_bye_at(struct imap *im, const char *why, size_t figure, const char *what);
void imap_held_send(struct imap *im);            /* sends im->held, and takes commands again */
void imap_command_clear(struct imap *im);        /* forgets the command; nothing of it may be under way */
const char *imap_error_text(int status);         /* a response after the tag; static */
void imap_bye(struct imap *im, const char *why); /* untagged BYE and close */
void imap_cut(struct imap *im);                  /* close amid a response, where nothing can be said */
void imap_wake(struct imap *im);                 /* after output from a completion */
/* Runs the command again after a sync when it had none yet; false: it had. For "not found" on a node that may lag. */
bool imap_rerun_synced(struct imap *im);
/* Takes n bytes off im->unread. */
void imap_consume(struct imap *im, size_t n);
/* Reads a command's tag and name. NULL: see a->error, or the command is unknown. tag_r is "*" if there is no valid tag. */
const struct imap_command *imap_command_take(struct imap_args *a, char tag_r[IMAP_TAG_MAX + 1]);
static inline struct imap *imap_of(struct session *s)
{
    return container_of(s, struct imap, s);
}
static inline struct backend_view *imap_view(struct imap *im)
{
    return im->s.backend->mailbox->view_open(im->s.backend, im->account);
}
static inline bool imap_out_full(const struct imap *im)
{
    return buf_len(&im->s.out) >= SESSION_OUT_HIGH;
}
/* Is it time to let go? Every loop over messages, mailboxes or sections asks this after each step, and then pauses. */
static inline bool imap_must_pause(struct imap *im)
{
    return imap_out_full(im) || session_turn_over(&im->s);
}
/* resume is called when there is room in out, at the next turn at the soonest. */
void imap_pause(struct imap *im, void (*resume)(struct imap *im));
/* For an operation's done: so it goes on, or the command has failed. */
void imap_op_resume(struct backend_op *op, void (*resume)(struct imap *im));

/* A write in the arena, with sets closed at cleanup; done is called unless the session was closed. */
struct imap_write {
    struct write w;
    struct imap *im;
    void (*done)(struct imap *im, struct imap_write *w);
};
struct imap_write *imap_write_new(struct imap *im, enum write_kind kind);
void imap_write_init(struct imap_write *w, struct imap *im,
                     enum write_kind kind); /* the same, in the caller's memory */
void imap_write_start(struct imap_write *w, void (*done)(struct imap *im, struct imap_write *w));
void imap_write_close(struct imap_write *w); /* its result sets */

/* ---- selected mailbox ---- */

void imap_box_close(struct imap *im);   /* to AUTHENTICATED, when one is selected */
void imap_box_unwatch(struct imap *im); /* it hears of no more changes */
/* Tells what changed, as much as the turn is long; EXPUNGE only when expunge. False: there is more, pause and call again.
 * May end the session (mailbox deleted). */
bool imap_updates_send(struct imap *im, bool expunge);
/* Which events of the selected mailbox the client wants to hear of (enum notify_event). */
unsigned imap_notify_selected(const struct imap *im);
void imap_notify_wrote(struct imap *im, const struct write *w);
void imap_notify_drop(struct imap *im); /* as if there had been no NOTIFY */
/* Tells that messages which are to be expunged are found no more. True: a portion. */
bool imap_updates_leave(struct imap *im);
void imap_updates_close(struct imap_box *box);
/* "FLAGS (\Seen …)" of a message; info gives the keyword names. */
void imap_flags_write(struct buf *out, const struct mailbox_info *info, uint32_t flags,
                      const struct keyword_set *keywords);
/* "* n FETCH (", by UID after ENABLE UIDONLY. */
void imap_fetch_begin(const struct imap *im, struct buf *out, uint32_t seq, uint32_t uid);
/* The untagged FLAGS and PERMANENTFLAGS. */
void imap_flags_announce(struct imap *im, const struct mailbox_info *info);
void imap_keywords_tell(struct imap *im,
                        const struct mailbox_info *info); /* the same, if keywords are others than told */
/* Resolves the set of the current command; answers BAD and returns false when it names what is not there. */
bool imap_resolve(struct imap *im, const struct imap_set *set, struct uid_set *out);
static inline bool imap_uid_command(const struct imap *im)
{
    return (im->command->options & (COMMAND_UID | COMMAND_UIDS)) != 0;
}
/* 0, or as if the mailbox were not there for whom it is none to see. */
static inline int imap_rights_check(const struct mailbox_info *info, uint32_t need)
{
    return (info->rights & need) == need ? 0 : info->rights & RIGHT_LOOKUP ? ERR_DENIED : ERR_NOTFOUND;
}
/* RFC 5464 3.3 */
static inline bool imap_rights_allow_metadata(uint32_t rights)
{
    return rights & RIGHT_LOOKUP && rights & (RIGHT_READ | RIGHT_SEEN | RIGHT_WRITE | RIGHT_INSERT | RIGHT_POST);
}
/* The "Shared/ADDRESS" with which the name of another user's mailbox begins. Empty: the mailbox is the user's own. */
struct slice imap_shared_root(struct slice name);
/* acl.c: as a string, with "c" and "d" for clients of RFC 2086. */
void imap_rights_write(struct buf *out, uint32_t rights);
/* "* MYRIGHTS …" */
void imap_myrights_write(struct imap *im, struct slice name, uint32_t rights);
/* The untagged LIST of one mailbox, with OLDNAME when the client called it otherwise (RFC 9051 6.3.2, 6.3.4). */
void imap_mailbox_tell(struct imap *im, const struct mailbox_info *info);
/* Answers NO and returns true when the mailbox was opened by EXAMINE. */
/* For a read-only client (struct backend_client) that presents a UID or MODSEQ which the selected mailbox has not reached: ends the
 * command and the session, and returns true. The client would take what is missing for deleted. */
bool imap_refuse_later(struct imap *im, uint32_t uid, uint64_t modseq);
bool imap_read_only(struct imap *im);
void imap_capability_write(const struct imap *im, struct buf *out);

/* Fetches messages in a push: atts is "(" fetch-att *(SP fetch-att) ")", which was read before. */
void imap_fetch_start(struct imap *im, const struct uid_set *uids, struct slice atts);
/* Finishes a FETCH-like answer to STORE: FLAGS (and MODSEQ) of all messages in uids, then the text (in the arena). */
void imap_fetch_flags_start(struct imap *im, const struct uid_set *uids, bool silent, const char *text);

/* ---- messages of APPEND, while they come ---- */

void imap_message_begin(struct imap *im);  /* the announced literal is (a piece of) one */
void imap_messages_drop(struct imap *im);  /* those that no write has taken */
void imap_messages_close(struct imap *im); /* the same, when nothing is under way any more */

/* ---- parsers and runners, for the table ---- */
bool imap_no_args(struct imap *im, struct imap_args *a);
bool imap_mailbox_parse(struct imap *im, struct imap_args *a); /* SP mailbox; data: struct slice */
/* Takes a mailbox name in the session's encoding. A malformed one sets bad_name: NO is its answer, and it is empty. */
bool imap_args_mailbox(struct imap *im, struct imap_args *a, struct slice *name_r);
#define IMAP_PARSER(name) bool name(struct imap *im, struct imap_args *a)
#define IMAP_RUNNER(name) void name(struct imap *im)
IMAP_PARSER(imap_id_parse);
IMAP_PARSER(imap_enable_parse);
IMAP_PARSER(imap_compress_parse);
IMAP_PARSER(imap_login_parse);
IMAP_PARSER(imap_authenticate_parse);
IMAP_PARSER(imap_select_parse);
IMAP_PARSER(imap_create_parse);
IMAP_PARSER(imap_rename_parse);
IMAP_PARSER(imap_status_parse);
IMAP_PARSER(imap_list_parse);
IMAP_PARSER(imap_lsub_parse);
IMAP_PARSER(imap_append_parse);
IMAP_PARSER(imap_replace_parse);
IMAP_PARSER(imap_fetch_parse);
IMAP_PARSER(imap_store_parse);
IMAP_PARSER(imap_search_parse);
IMAP_PARSER(imap_esearch_parse);
IMAP_PARSER(imap_sort_parse);
IMAP_PARSER(imap_thread_parse);
IMAP_PARSER(imap_copy_parse);
IMAP_PARSER(imap_uid_expunge_parse);
IMAP_PARSER(imap_quota_parse);
IMAP_PARSER(imap_setquota_parse);
IMAP_PARSER(imap_setacl_parse);
IMAP_PARSER(imap_identifier_parse);
IMAP_PARSER(imap_getmetadata_parse);
IMAP_PARSER(imap_setmetadata_parse);
IMAP_PARSER(imap_notify_parse);
IMAP_PARSER(imap_cancelupdate_parse);
IMAP_RUNNER(imap_capability_run);
IMAP_RUNNER(imap_noop_run);
IMAP_RUNNER(imap_logout_run);
IMAP_RUNNER(imap_id_run);
IMAP_RUNNER(imap_enable_run);
IMAP_RUNNER(imap_compress_run);
IMAP_RUNNER(imap_namespace_run);
IMAP_RUNNER(imap_starttls_run);
IMAP_RUNNER(imap_login_run);
IMAP_RUNNER(imap_unauthenticate_run);
IMAP_RUNNER(imap_authenticate_run);
IMAP_RUNNER(imap_select_run);
IMAP_RUNNER(imap_examine_run);
IMAP_RUNNER(imap_close_run);
IMAP_RUNNER(imap_unselect_run);
IMAP_RUNNER(imap_create_run);
IMAP_RUNNER(imap_delete_run);
IMAP_RUNNER(imap_rename_run);
IMAP_RUNNER(imap_subscribe_run);
IMAP_RUNNER(imap_unsubscribe_run);
IMAP_RUNNER(imap_status_run);
IMAP_RUNNER(imap_list_run);
IMAP_RUNNER(imap_append_run);
IMAP_RUNNER(imap_replace_run);
IMAP_RUNNER(imap_idle_run);
IMAP_RUNNER(imap_fetch_run);
IMAP_RUNNER(imap_store_run);
IMAP_RUNNER(imap_search_run);
IMAP_RUNNER(imap_esearch_run);
IMAP_RUNNER(imap_copy_run);
IMAP_RUNNER(imap_move_run);
IMAP_RUNNER(imap_expunge_run);
IMAP_RUNNER(imap_getquota_run);
IMAP_RUNNER(imap_getquotaroot_run);
IMAP_RUNNER(imap_setquota_run);
IMAP_RUNNER(imap_getacl_run);
IMAP_RUNNER(imap_setacl_run);
IMAP_RUNNER(imap_listrights_run);
IMAP_RUNNER(imap_myrights_run);
IMAP_RUNNER(imap_getmetadata_run);
IMAP_RUNNER(imap_setmetadata_run);
IMAP_RUNNER(imap_notify_run);
IMAP_RUNNER(imap_cancelupdate_run);

#endif
