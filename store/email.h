/* The JMAP index of an account (RFC 8620, RFC 8621): Emails, threads, mailbox counts, a change log and small objects.
 * docs/internals/storage.md, "JMAP index", has the design. Reads work in any thread's view; node/mailbox/mailstore/email.h writes.
 *
 * Every read answers for the view's viewer (store_view_as). `account` is the JMAP account: the viewer's own, or one that
 * shares mailboxes with the viewer, who then sees only what lies in mailboxes with STORE_RIGHT_READ.
 *
 * Call store_email_ready in each view before any read of mailboxes, Emails or threads. Slices are valid until the view
 * closes, unless the function takes an arena. */
#ifndef STORE_EMAIL_H
#define STORE_EMAIL_H

#include "store/store.h"

enum {
    STORE_FORMAT_EMAIL = 4,
    EMAIL_ID_SIZE = 42,       /* of an EMAILID with its NUL */
    EMAIL_STATE_SIZE = 48,    /* of a state string with its NUL */
    EMAIL_MAILBOXES_MAX = 64, /* maxMailboxesPerEmail. An Email that IMAP copied into more is in the oldest ones */
    EMAIL_KEYWORDS_MAX = 100, /* that EmailSet gives an Email */
    EMAIL_PREVIEW_MAX = 1024, /* bytes */
    EMAIL_SET_MAX = 1000,     /* changes or previews in one EmailSet */
    EMAIL_CHANGES_MAX = 10000,
    EMAIL_LOG_DAYS = 30,
    EMAIL_YIELD_ROWS = 256,
};

/* What has a state. The numbers are stored, and travel in commands. */
enum email_type {
    EMAIL_TYPE_EMAIL,
    EMAIL_TYPE_THREAD,
    EMAIL_TYPE_MAILBOX,
    EMAIL_TYPE_TREE,     /* mailboxes without their counts: the guard for commands that name mailboxes by path */
    EMAIL_TYPE_DELIVERY, /* EmailDelivery: changes when an Email is created */
    EMAIL_TYPE_IDENTITY, /* from here on: objects, which only the account's own user sees */
    EMAIL_TYPE_SUBMISSION,
    EMAIL_TYPE_PUSH,
    EMAIL_TYPE_UPLOAD,
    EMAIL_TYPES
};

/* 0; ERR_BUSY: the index is not built yet, or is catching up with a large change (mailstore_write.index); ERR_VERSION:
 * format 4 is not active; ERR_NOTFOUND: no such account, or it shares nothing with the viewer. */
int store_email_ready(struct store_view *v, uint64_t account);

/* Until the view closes, the reads of changes, mailboxes, lists and threads call `yield` after every EMAIL_YIELD_ROWS rows. If it returns
 * false they stop, and their result must be discarded. */
void store_email_yield_set(struct store_view *v, bool (*yield)(void *arg), void *arg);

/* ---- states and changes (RFC 8620 5.2) ---- */

struct email_state {
    char text[EMAIL_STATE_SIZE]; /* for clients: equal on all nodes, of [0-9a-f-] */
    uint64_t guard;              /* for Guard.expected; never shown to a client */
};
/* One lookup for the owner; for a sharee it grows with the number of mailboxes. */
void store_email_state(struct store_view *v, uint64_t account, enum email_type type, struct email_state *state_r);

enum email_change_kind { EMAIL_CREATED, EMAIL_UPDATED, EMAIL_DESTROYED };
struct email_change {
    enum email_change_kind kind;
    uint64_t id;                  /* the mailbox, thread or object; of an Email, its handle */
    uint64_t thread;              /* of an Email, also of a destroyed one */
    uint64_t old_thread;          /* the one at the old state, which differs if it was destroyed and created again */
    char email_id[EMAIL_ID_SIZE]; /* of an Email */
};
struct email_changes {
    struct email_change *at; /* each id once; in the arena */
    size_t n;
    bool more;        /* hasMoreChanges */
    bool only_counts; /* of mailboxes: updatedProperties are the four counts */
    char state[EMAIL_STATE_SIZE];
};
/* For the types EMAIL, THREAD, MAILBOX, IDENTITY and SUBMISSION. max: 0 or more than EMAIL_CHANGES_MAX means that. The cost grows
 * with the changes since the state. ERR_STALE is cannotCalculateChanges: the state is malformed, too old or from before a restore or
 * forced recovery, or a sharee's rights have changed. */
int store_email_changes(struct store_view *v, struct arena *a, uint64_t account, enum email_type type,
                        struct slice since, size_t max, struct email_changes *changes_r);
/* The same for /changes. An Email that was destroyed and created again may have another receivedAt and thread, which clients do not
 * fetch for an update. The page therefore ends before its return. */
int store_email_changes_page(struct store_view *v, struct arena *a, uint64_t account, enum email_type type,
                             struct slice since, size_t max, struct email_changes *changes_r);

/* ---- mailboxes (RFC 8621 2) ---- */

struct email_counts {
    uint32_t emails, unread_emails, threads;
    uint32_t unread_threads; /* with an unread Email in this mailbox */
};
struct email_mailbox {
    uint64_t id;       /* as in MAILBOXID */
    uint64_t parent;   /* the nearest ancestor that the viewer sees; 0: none */
    struct slice name; /* the last level */
    struct slice path; /* the owner's IMAP name. A sharee's commands need store_shared_name of it */
    bool inbox;
    uint32_t use; /* enum special_use, unless an older mailbox has it too; with `inbox`, the role */
    uint32_t sort_order;
    uint32_t rights; /* STORE_RIGHT_* */
    bool subscribed;
    bool selectable; /* false: \Noselect, which holds no mail */
    /* 0 without STORE_RIGHT_READ. Both unread counts of a sharee are the unseen messages, limited to the totals. */
    struct email_counts counts;
};
/* 0 or ERR_NOTFOUND. */
int store_email_mailbox_get(struct store_view *v, uint64_t account, uint64_t id, struct email_mailbox *m_r);
/* Parents before their children. Like every `each` here, it stops when the callback returns false. */
void store_email_mailbox_each(struct store_view *v, uint64_t account,
                              bool (*each)(void *arg, const struct email_mailbox *m), void *arg);

/* ---- Emails and threads (RFC 8621 3, 4) ----
 *
 * An Email is all messages of an account that have one EMAILID, its *copies*; equal messages in one mailbox are one Email. Copies with
 * \Deleted do not count. A *handle* names an Email inside the server. It is the same on all nodes, and never 0. */

struct email_copy {
    uint64_t mailbox;
    uint32_t uid;
};
struct store_email {
    uint64_t handle, thread;
    char id[EMAIL_ID_SIZE];
    struct body_hash hash;
    uint64_t size;
    int64_t received_ms;
    uint64_t content;          /* for store_summary, which has the envelope and the MIME tree (hasAttachment) */
    struct email_copy *copies; /* one in each of its mailboxes, by mailbox id */
    unsigned copy_n;
    struct slice *keywords; /* lower case, sorted, with $seen, $draft, $flagged and $answered */
    unsigned keyword_n;
};
/* store_email.content, without a lookup. */
static inline uint64_t store_email_content(uint64_t handle)
{
    return handle >> 1;
}
/* The handle of an EMAILID, or 0. Says nothing about who may see it. */
uint64_t store_email_handle(struct store_view *v, uint64_t account, struct slice id);
/* 0 or ERR_NOTFOUND. $seen is set if all copies have it, any other keyword if one has. */
int store_email_get(struct store_view *v, struct arena *a, uint64_t account, uint64_t handle, struct store_email *e_r);
/* The id alone, of a handle that a listing in this view gave. */
void store_email_id(struct store_view *v, uint64_t account, uint64_t handle, char id_r[EMAIL_ID_SIZE]);
/* False: it is not stored yet. mailstore_previews computes and stores it. */
bool store_email_preview(struct store_view *v, uint64_t account, uint64_t handle, struct slice *preview_r);

struct email_entry {
    uint64_t handle, thread;
    int64_t received_ms;
};
int store_email_entry_order(const void *x, const void *y); /* for qsort: oldest first, as store_email_each */
/* The Emails of a mailbox (0: of the account) by receivedAt, then by handle; one row each. after: the last entry of an earlier call,
 * or NULL. */
void store_email_each(struct store_view *v, uint64_t account, uint64_t mailbox, bool newest_first,
                      const struct email_entry *after, bool (*each)(void *arg, const struct email_entry *e), void *arg);
/* The Emails of a thread, oldest first, in the arena. Returns their number; 0: no such thread. */
size_t store_thread_get(struct store_view *v, struct arena *a, uint64_t account, uint64_t thread,
                        struct email_entry **entries_r);
/* For THREADID, which is "T" and this number as "%llx". 0: the message is not indexed. Needs no store_email_ready. */
uint64_t store_message_thread(struct store_view *v, uint64_t mailbox, uint32_t uid);

/* ---- objects and blobs. These need no store_email_ready ---- */

enum {
    OBJECT_VALUE_MAX = 64 * 1024,
    OBJECT_BYTES_MAX = 16 << 20, /* of all values of one type in an account */
    OBJECT_IDENTITIES_MAX = 1000,
    OBJECT_SUBMISSIONS_MAX = 10000,
    OBJECT_PUSHES_MAX = 50,
    OBJECT_UPLOADS_MAX = 1000,
};
/* Set in the ids that nodes choose, and in none that the store gives. */
#define OBJECT_CHOSEN_BIT (UINT64_C(1) << 63)
struct store_object {
    uint64_t id;
    uint64_t version;   /* for ObjectSet.if_version */
    int64_t expires_ms; /* state time after which maintenance destroys it; 0: never */
    uint64_t link;      /* Result.id of the command that it was created with: a Deliver's queue item */
    struct slice value; /* opaque */
};
/* 0 or ERR_NOTFOUND. */
int store_object_get(struct store_view *v, uint64_t account, enum email_type type, uint64_t id,
                     struct store_object *o_r);
/* By id, from the first one above `after`. */
void store_object_each(struct store_view *v, uint64_t account, enum email_type type, uint64_t after,
                       bool (*each)(void *arg, const struct store_object *o), void *arg);
/* The next account above `after` that has objects of the type, or 0. Ignores the viewer; one lookup for each JMAP account. */
uint64_t store_object_account_next(struct store_view *v, enum email_type type, uint64_t after);

struct store_blob {
    uint64_t size, content;
    uint64_t handle; /* of the account's Email that has this body; 0: it is only an upload */
};
/* May the viewer read this body: as an Email of the account, or as an upload of the viewer's own? 0 or ERR_NOTFOUND. */
int store_blob_find(struct store_view *v, uint64_t account, const struct body_hash *hash, struct store_blob *blob_r);

/* Has Upkeep an index to bring up to date, or an object to expire? */
bool store_email_due(struct store_view *v, int64_t time_ms);

#endif
