/* The replicated state: an LMDB environment changed only by applying committed entries in order. A pure function of the
 * log: no clock, no randomness, no order of hashing; all that is in the commands.
 *
 *   applier thread: store_batch_begin → store_apply × n → store_batch_commit (one LMDB transaction)
 *   any thread:     store_view_open → reads → store_view_close (short; one a command)
 *
 * Durability: what is applied is in the Raft log already, so a commit syncs nothing. A checkpoint each second does, on its
 * own thread (store/tables/checkpoint.h): every start takes the state back to the last one, and the log is applied from
 * there. Replication cuts the log only up to store_durable.
 *
 * Tables, keys (big-endian) and record versions are drawn in store/tables/schema.h. */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/keywords.h"
#include "base/mem.h"
#include "base/name_range.h"
#include "base/slice.h"
#include "base/uidset.h"
#include "store/watch.h"

struct store;
struct store_view;

/* One number stands for the form of everything that lasts or travels (docs/internals/formats.md). The state has the one that is in
 * force: all nodes write that, and none a newer one, until an operator says so (mailctl upgrade finalize). A build reads
 * all of them, from that of release 0.2.0 on. */
enum {
    STORE_FORMAT_FIRST = 1,
    STORE_FORMAT_WEIGHED = 2,     /* keywords count in a step */
    STORE_FORMAT_EQUAL_MAILS = 2, /* retries are told from equal mails and from refused ones (store/apply/retry.c) */
    STORE_FORMAT_DURABLE = 3,     /* the durability rules that docs/internals/formats.md lists for format 3 */
    STORE_FORMAT_WIDE = 3,        /* more keywords in a mailbox, and longer mailbox names */
    STORE_FORMAT_SIEVE = 3,       /* store/sieve.h */
    STORE_FORMAT_LIVE = 7,        /* with an older one, a node only replicates (node/node_upgrade.c) */
};
extern const uint32_t store_format_newest;
/* DIR/format has the highest one that anything in the folder may be of, so that an earlier build touches nothing which it
 * would take for damaged. Before all else is read there; a folder that is new, or not there, is fine. ERR_VERSION, with
 * what to do about it in e. */
int store_format_check(const char *dir, struct err_detail *e);

enum { STORE_STEP = 256 };
enum { STORE_STEP_KEYWORDS = 3 }; /* from STORE_FORMAT_WEIGHED on so many count as another message of a step */

struct store_options {
    size_t map_size;      /* address space, LMDB's limit; 0: more than the disk has (tests want less) */
    bool no_sync;         /* tests only */
    unsigned readers_max; /* 0: 512 */
    unsigned step;        /* messages that one command touches; 0: STORE_STEP. All replicas alike: for tests only */
    /* A read met what cannot have been written: the process must end, as it would lie by leaving it out. Any thread;
     * may be called more than once. NULL: it is logged, and every later commit fails. */
    void (*damaged)(void *arg, const char *what);
    void *arg;
};
/* Opens or makes DIR/state. */
int store_open(const char *dir, const struct store_options *o, struct store **s_r, struct err_detail *e);
void store_close(struct store **s);

enum { STORE_FORMAT_OVERWRITTEN = 4, OVERWRITTEN_MAX = 32 }; /* Result.overwritten */

/* ---- entries: many commands in one Raft entry ---- */

enum {
    ENTRY_MAX = 64 * 1024, /* bytes of an entry that holds more than one command */
    COMMAND_MAX = 4 * 1024 * 1024,
    ENTRY_COMMANDS_MAX = 4096
}; /* MODSEQ = index × this + place in the entry: unique, ascending, below 2^63 */
/* Entry: u32 magic+version, u32 count, then per command u32 length + packed merlion.Command, zero padded to 8.
 * begin clears b; the entry is all of b. At least 22 bytes a command with a request id, so ENTRY_MAX keeps to
 * ENTRY_COMMANDS_MAX. */
void entry_begin(struct buf *b);
void entry_add(struct buf *b, struct slice command);
void entry_end(struct buf *b);
/* Calls each for every command; ERR_PROTOCOL for bytes that are no entry (nothing is called then). */
int entry_each(struct slice entry, int (*each)(void *arg, struct slice command), void *arg);
/* Every body that an unpacked command brings, in its order: the one list of them (store/command.pb-c.h has the types).
 */
struct Merlion__Command;
struct Merlion__Body;
void command_bodies_each(const struct Merlion__Command *c, void (*each)(void *arg, const struct Merlion__Body *body),
                         void *arg);
/* Does this packed command of a user's bring messages, mailboxes, or what is attached to them? Those wait while space is short;
 * all others are small, or make some. */
bool store_command_grows(struct slice command);

struct request_id {
    uint64_t node, boot, seq;
};

/* ---- applying: applier thread ---- */

/* What became of a mailbox, for clients that watch it. */
enum store_change_kind {
    STORE_CHANGE_MESSAGES, /* something in it: messages, flags, who may do what */
    STORE_CHANGE_NAME,     /* it was made, deleted or renamed, or somebody sees it from now on, or not any more */
    STORE_CHANGE_SUBSCRIPTION,
    STORE_CHANGE_NOTES, /* annotations */
    STORE_CHANGE_MANY,  /* more names of the account than are told one by one */
};
struct store_change {
    enum store_change_kind kind;
    uint64_t account, mailbox; /* whose it is; mailbox 0: the server's annotations, or many */
    struct request_id by;      /* all 0: several commands */
    /* MESSAGES: HIGHESTMODSEQ and UIDNEXT before. */
    uint64_t since;
    uint32_t uidnext;
    /* All others: the accounts that hear of it. */
    const uint64_t *to;
    size_t to_n;
    struct slice address, name; /* the owner's; as the owner calls it */
    struct slice more; /* NAME: what it was called before, or empty; NOTES: which ones, with spaces between them */
    uint32_t use;
    bool subscribed; /* by the owner */
    bool rights;     /* NAME: only who sees it has changed */
};

struct store_events {
    void *arg;
    /* A command was applied (or answered from the table of recent ids); result is a packed merlion.Result, valid
     * during the call. The state shows it only after store_batch_commit. modseq: of the command's place in the log. */
    void (*result)(void *arg, struct request_id id, uint64_t modseq, struct slice result);
    /* After the commit: names, in the order of the commands, then once each mailbox that changed in the batch. Valid during the
     * call. */
    void (*changed)(void *arg, const struct store_change *c);
    /* After the commit: the account was locked or removed, or has another password. Who is logged in is not any more. */
    void (*account_barred)(void *arg, uint64_t account);
    /* A body is referenced by the state from now on, its time being time_ms: record is empty, or (small bodies in the
     * command) its blob record, unchecked and valid during the call. During store_apply, each time a command that takes
     * effect brings the body. */
    void (*body_referenced)(void *arg, const struct body_hash *hash, int64_t time_ms, struct slice record);
    /* A user says what a message is: it was moved or copied into Junk or marked $Junk (junk), or out of there, but not to
     * Trash, or marked $NotJunk. During store_apply; once more when the batch had to be repeated. */
    void (*judged)(void *arg, uint64_t account, const struct body_hash *hash, bool junk);
    /* A body is no longer referenced. After the commit, once, and only if nothing in the batch referred to it again. */
    void (*body_freed)(void *arg, const struct body_hash *hash);
    /* Members, settings or domains changed (after the commit). */
    void (*cluster_changed)(void *arg);
    /* The queue may have work: a leg began to wait or is due earlier, a lease was voided, or an operator changed
     * something. After the commit, once. retry: an operator wants mail tried at once, as its hosts may be well again.
     */
    void (*queue_changed)(void *arg, bool retry);
};
void store_set_events(struct store *s, const struct store_events *e);

int store_batch_begin(struct store *s);
/* Applies a command entry. Mailbox names in commands are NFC (that is the proposer's, so that no Unicode table decides
 * what a replica does); all else is checked here. index must be > the applied one (less or equal: ignored, 0). A
 * malformed entry is an error: the process must end. ERR_NOSPACE, and ERR_IO on a full disk: abort the batch, and apply
 * it again when there is space. */
int store_apply(struct store *s, uint64_t index, uint64_t term, struct slice entry);
/* An index that carries no command (barrier, configuration change). */
int store_apply_nothing(struct store *s, uint64_t index, uint64_t term);
int store_batch_commit(struct store *s);
void store_batch_abort(struct store *s);
/* The index that the state has after a power cut, at least: a second behind the last commit. Applier thread. */
uint64_t store_durable(const struct store *s);

/* ---- commands that fail in apply (maild skip) ---- */

enum { STORE_SKIPS_MAX = 100 };
struct store_command_id {
    uint64_t index, term;
    uint32_t place; /* in the entry, from 0 */
};
struct store_trial {
    struct store_command_id command; /* under way, or the last one */
    char operation[32];
    bool running;
};
/* As store_apply, in a batch that the caller aborts. *t follows each command. */
int store_try(struct store *s, uint64_t index, uint64_t term, struct slice entry, struct store_trial *t);
/* Durably lists a command that this replica leaves out from now on: it has no effect and gets no result. Replicas stay equal
 * only if the command fails on all of them. Not while entries are applied. ERR_TOOBIG: STORE_SKIPS_MAX are listed. */
int store_skip_add(struct store *s, const struct store_command_id *c, struct err_detail *e);

/* ---- state as a whole ---- */

/* For a state that continues from an earlier point, after a recovery or a restore: gives every mailbox a new UIDVALIDITY and
 * moves ids, MODSEQs and the log index beyond all that clients may have seen (store/apply/renew.c). now_s: the wall clock,
 * later at each call. One transaction, on the only replica, outside a batch. */
int store_renew(struct store *s, int64_t now_s, uint32_t random);
/* Offline, on the only replica. ERR_NOTFOUND: it is not set. */
int store_setting_remove(struct store *s, const char *name);

struct store_position {
    uint64_t index, term;
    struct sum128 digest; /* maintained incrementally over all replicated records */
    uint32_t format;      /* in force */
    int64_t time_ms;      /* the state machine's time */
};
void store_position(struct store *s, struct store_position *p_r); /* of the last commit; any thread */
uint32_t store_format(struct store *s);                           /* the same */
/* Running totals of the messages that commands have brought since the store was opened. Any thread. */
void store_arrivals(const struct store *s, uint64_t *messages_r, uint64_t *bytes_r);
/* Whether the open batch will cause store_events.cluster_changed. */
bool store_batch_changes_cluster(const struct store *s);
/* Reads everything and compares with the incremental digest: ERR_CORRUPT when they differ. Slow; any thread. */
int store_scrub(struct store *s, struct sum128 *digest_r);

/* ---- damage: flipped bits, lost pages ---- */

/* Is it on disk what was applied: every page in its place (store/check/pages.h), and the records those of the incremental
 * digest. ERR_CORRUPT, with where in e: the node has to copy the state from a peer. ERR_CANCELED; else it cannot be
 * told. Reads all, a hundred megabytes and more a second; any thread. watch may be NULL. */
int store_check(struct store *s, const struct store_watch *watch, struct err_detail *e);
/* Before store_open. live: another process may have it open; else the state goes back to its last checkpoint
 * first. 0 too when there is no state yet. */
int store_check_files(const char *dir, bool live, const struct store_watch *watch, struct err_detail *e);
/* Moves a damaged state to DIR/state.damaged (what lies there is removed), so that store_open makes an empty one: the
 * replicated log and a peer's copy fill it. */
int store_set_aside(const char *dir, struct err_detail *e);
bool store_is_aside(const char *dir);
/* When the state is whole again. */
void store_aside_remove(const char *dir);

/* A consistent copy of the whole state, for a node that fell behind. Any thread (holds one LMDB read transaction:
 * do not dawdle). The stream is versioned and checksummed by itself. */
struct store_export;
int store_export_begin(struct store *s, struct store_export **x_r, struct store_position *p_r, uint64_t *bytes_total_r);
/* Up to max bytes appended to out; 0 and *done_r when all is out. */
int store_export_next(struct store_export *x, size_t max, struct buf *out, bool *done_r);
void store_export_end(struct store_export **x);
/* What it shows; until store_export_end. */
struct store_view *store_export_view(struct store_export *x);
/* Takes such a stream in any portions into a fresh environment DIR/state.incoming; nothing changes until import_swap.
 */
struct store_import;
int store_import_begin(const char *dir, struct store_import **i_r, struct err_detail *e);
int store_import_feed(struct store_import *i, struct slice in, struct err_detail *e);
/* One that keeps nothing: is the stream whole? After store_import_finish abort it. */
struct store_import *store_import_check(void);
/* Checks completeness, digest; syncs. */
int store_import_finish(struct store_import *i, struct store_position *p_r, struct err_detail *e);
void store_import_abort(struct store_import **i);
/* Swaps the finished copy in, atomically over crashes. Applier thread, outside a batch; readers that are under way
 * finish on the old one, new views see the new one. Frees i. */
int store_import_swap(struct store *s, struct store_import **i, struct err_detail *e);

/* ---- views ---- */

int store_view_open(struct store *s, struct store_view **v_r);
void store_view_close(struct store_view **v);
/* The type of a local view that is closed when its scope ends: `AUTO_VIEW v = nullptr;`. */
#define AUTO_VIEW __attribute__((cleanup(store_view_close))) struct store_view *

uint64_t store_view_index(const struct store_view *v); /* applied index it shows */
uint32_t store_view_format(struct store_view *v);      /* the active format at that index */
/* For caches: the index of the last command that changed a user's address, name or state, which can be later than the view's. It is
 * not stored, so it is 0 after a start or a snapshot. */
uint64_t store_users_changed_index(const struct store_view *v);

enum account_state {
    ACCOUNT_ACTIVE,
    ACCOUNT_LOCKED,     /* no login, no mail */
    ACCOUNT_NO_LOGIN,   /* mail is taken, and what waits in the queue is held */
    ACCOUNT_NO_SENDING, /* the same, and the user may log in */
    ACCOUNT_STATES
};
static inline bool account_logs_in(enum account_state s)
{
    return s == ACCOUNT_ACTIVE || s == ACCOUNT_NO_SENDING;
}
struct store_account {
    uint64_t id;
    struct slice address;  /* canonical, lower case */
    struct slice password; /* encoded hash */
    enum account_state state;
    uint64_t quota_bytes, used_bytes, messages;
    uint64_t quota_messages; /* 0: no limit */
    uint64_t
        own_messages; /* as that was set for this one: 0: no limit of its own, STORE_AS_ALL: as the setting quota.messages says */
    int64_t created_ms;
    uint64_t kept_bytes, kept_messages;           /* deleted mail that can be had back */
    uint64_t discarded_bytes, discarded_messages; /* the part of it that was never in a mailbox (kept_is_discarded) */
    uint64_t inbox;
    bool held;     /* nothing of it goes */
    int keep_days; /* that deleted mail stays, or STORE_KEEP_AS_ALL */
};
enum { STORE_KEEP_AS_ALL = -1, STORE_KEEP_MAX = 36500 };
static const uint64_t STORE_AS_ALL = UINT64_MAX;
/* Can it take one more? Of INBOX, which has an end of its own, this says nothing. */
static inline bool store_account_full(const struct store_account *a)
{
    return (a->quota_bytes && a->used_bytes >= a->quota_bytes) ||
           (a->quota_messages && a->messages >= a->quota_messages);
}
int store_account_get(struct store_view *v, uint64_t id, struct store_account *a_r);
int store_account_find(struct store_view *v, struct slice address,
                       struct store_account *a_r); /* exact canonical address */
/* The next one by id; 0: there is none. For whoever goes through all in many short views. */
uint64_t store_account_next(struct store_view *v, uint64_t after);
/* The lists of accounts, domains and aliases go in one order; after: the last one that was seen, empty for all. */
void store_account_each(struct store_view *v, struct slice domain, struct slice after,
                        bool (*each)(void *arg, const struct store_account *a), void *arg);

/* Recipient resolution: aliases (of aliases, at any depth; circles are cut), subaddress (user+detail), catch-all, postmaster@
 * any domain of ours and bare postmaster (the setting "postmaster", or else an administrator). */
enum resolve {
    RESOLVE_LOCAL,
    RESOLVE_UNKNOWN,
    RESOLVE_FOREIGN,
    RESOLVE_LOCKED,
    RESOLVE_OVERQUOTA,
    RESOLVE_MANY,
    RESOLVE_HIDDEN /* temporary: a recipient is still being loaded (store/hidden.h) */
};
/* Targets of aliases in domains that are not ours: each address with a NUL after it. */
struct resolve_foreign {
    char text[96 * 1024];
    size_t n;
    unsigned count;
    bool crossed; /* the lookup passed an alias or catch-all of another domain than the address's */
};
/* RESOLVE_LOCAL: there are accounts or foreign targets, or both; RESOLVE_FOREIGN: the address itself is elsewhere. More
 * than there is room for is RESOLVE_MANY. foreign may be NULL: there is room for none. */
enum resolve store_resolve(struct store_view *v, struct slice address, uint64_t *accounts, unsigned max, unsigned *n_r,
                           struct resolve_foreign *foreign);
/* The same for a list of any size, in pieces of some milliseconds; the view may be another one at each. */
struct store_list;
struct store_list *store_list_begin(struct store_view *v, struct slice address, unsigned max,
                                    struct resolve_foreign *foreign);
bool store_list_go_on(struct store_list *l, struct store_view *v); /* true: there is more to look up */
/* Is mail of some of them copied for the journal (settings journal.to, journal.of)? Before the end. */
bool store_list_journaled(const struct store_list *l);
/* And what an account sends, as that address. */
bool store_journal_has(struct store_view *v, uint64_t account, struct slice sender);
/* accounts_r: in order, the caller's to free; NULL: none. */
enum resolve store_list_end(struct store_list **l, uint64_t **accounts_r, unsigned *n_r);
/* Would mail for `target` come back to `alias`, by way of other aliases? The alias need not exist yet. */
bool store_alias_loops(struct store_view *v, struct slice alias, struct slice target);
/* May the account send as that address: its own, with a detail, or an alias (of an alias …) that leads to it. A
 * catch-all gives nobody the right to its addresses. */
bool store_address_belongs(struct store_view *v, uint64_t account, struct slice address);
/* And as whom, when it is another account that lends its address to this one; else 0. */
uint64_t store_address_lent(struct store_view *v, uint64_t account, struct slice address);

struct store_domain {
    struct slice name, catch_all;
};
void store_domain_each(struct store_view *v, struct slice after, bool (*each)(void *arg, const struct store_domain *d),
                       void *arg);
int store_domain_find(struct store_view *v, struct slice name, struct store_domain *d_r); /* exact canonical name */
/* The one form in which the state has an address or a domain, in the arena; false: it is none. Pure. */
bool store_address_form(struct arena *a, struct slice in, struct slice *out_r);
bool store_domain_form(struct arena *a, struct slice in, struct slice *out_r);
/* targets: addresses separated by NUL bytes. */
void store_alias_each(struct store_view *v, struct slice after,
                      bool (*each)(void *arg, struct slice address, struct slice targets), void *arg);
/* address: canonical. ERR_NOTFOUND: none, or a user's. */
int store_alias_find(struct store_view *v, struct slice address, struct slice *targets_r);
int store_setting_get(struct store_view *v, struct slice name, struct slice *value_r);
/* Those whose names begin so, in their order; each() returns false to stop. */
void store_setting_each(struct store_view *v, struct slice prefix,
                        bool (*each)(void *arg, struct slice name, struct slice value), void *arg);

enum { STORE_PIN_N = 32, STORE_PINS_MAX = 2 };
struct store_member {
    uint64_t id, instance;
    struct slice name, address, version;
    struct slice pins; /* SHA-256 of the certificates by which it is known, STORE_PIN_N each; empty: has not joined */
    int64_t pinned_ms; /* the state's time when they were set */
    struct slice invitation; /* the secret of its join token, sealed (replication.h); empty: none is open */
    uint32_t format_max;
    int64_t invited_until_ms;
};
int store_member_get(struct store_view *v, uint64_t id, struct store_member *m_r);
void store_member_each(struct store_view *v, bool (*each)(void *arg, const struct store_member *m), void *arg);

/* What somebody else may do with a mailbox (RFC 4314 2.1), in the order of the letters. */
enum store_right {
    STORE_RIGHT_LOOKUP = 1,
    STORE_RIGHT_READ = 2,
    STORE_RIGHT_SEEN = 4,
    STORE_RIGHT_WRITE = 8,
    STORE_RIGHT_INSERT = 16,
    STORE_RIGHT_POST = 32,
    STORE_RIGHT_CREATE = 64,
    STORE_RIGHT_REMOVE = 128,
    STORE_RIGHT_DELETE = 256,
    STORE_RIGHT_EXPUNGE = 512,
    STORE_RIGHT_ADMIN = 1024,
    STORE_RIGHTS_ALL = 2047
};
#define STORE_RIGHT_LETTERS "lrswipkxtea"
enum { STORE_SHARES_MAX = 500 }; /* members of an account, and accounts that one is a member of */

/* Mailboxes and messages: the meaning of the fields is protocol/backend.h's (node/mailbox/mailstore copies them over). */
struct store_mailbox {
    uint64_t id, account;
    struct slice name;
    uint32_t uidvalidity, uidnext;
    uint64_t highest_modseq;
    uint32_t exists, unseen, deleted, first_unseen_uid;
    uint64_t bytes, deleted_bytes;
    uint32_t use;
    uint32_t rights; /* of store_visible_*: the viewer's */
    bool subscribed, has_children, selectable;
    struct keyword_table keywords;
};
/* An internal setting: messages saved before this time, in milliseconds since the epoch, have the numeric EMAILID of releases
 * before 0.4.0. Clusters that began with format 3 do not have it. */
#define EMAILID_NUMERIC_UNTIL "emailid.numeric_until"
struct store_message {
    uint32_t uid, flags;
    struct keyword_set keywords;
    uint64_t modseq;
    uint64_t added; /* MODSEQ at which it came; the same as modseq: it never changed */
    int64_t internal_ms, save_ms;
    uint64_t size, email_id;
    struct body_hash hash;
    bool numeric_id; /* inherited by a copy, move or undelete: its EMAILID is numeric whatever save_ms is */
    bool aside;      /* store_changes: it has changed for somebody else alone; only uid and modseq are there */
};
/* Where an import takes a mailbox's mail from (store/apply/op_origin.c). */
struct store_origin {
    uint32_t uidvalidity; /* over there */
    uint32_t next;        /* UIDs over there from that on have not been taken over */
    uint64_t modseq;      /* the mailbox's as the import left it: as long as it is that, nobody else has changed it */
    bool keeps;           /* messages have the UIDs that they have there */
    bool uidls;           /* some have a UIDL */
};
/* 0, or ERR_NOTFOUND: its mail is its own. */
int store_origin_get(struct store_view *v, uint64_t mailbox, struct store_origin *o_r);
/* By which POP3 clients know messages that were taken over, ascending. Stops when each returns false. */
void store_uidl_each(struct store_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                     bool (*each)(void *arg, uint32_t uid, struct slice uidl), void *arg);

int store_mailbox_find(struct store_view *v, uint64_t account, struct slice name, struct store_mailbox *m_r);
int store_mailbox_get(struct store_view *v, uint64_t id, struct store_mailbox *m_r);
void store_mailbox_each(struct store_view *v, uint64_t account, bool (*each)(void *arg, const struct store_mailbox *m),
                        void *arg);
void store_message_each(struct store_view *v, uint64_t mailbox, uint32_t first, uint32_t last,
                        bool (*each)(void *arg, const struct store_message *m), void *arg);
int store_message_get(struct store_view *v, uint64_t mailbox, uint32_t uid, struct store_message *m_r);
void store_uids(struct store_view *v, uint64_t mailbox, struct uid_set *set);
/* Of those with \Deleted; takes as long as they are many. */
void store_uids_deleted(struct store_view *v, uint64_t mailbox, struct uid_set *set);
int store_changes(struct store_view *v, uint64_t mailbox, uint64_t since,
                  bool (*changed)(void *arg, const struct store_message *m), void *arg, struct uid_set *expunged);
int store_summary(struct store_view *v, uint64_t email_id, struct slice *summary_r);

/* From here on the view is that account's: messages in others' mailboxes have the \Seen that is its own, and those that it
 * may not read are not there. 0: all, as it is stored. */
void store_view_as(struct store_view *v, uint64_t account);
/* What a mailbox of that address is called by those who share it, in the arena; inner empty: all of them. */
struct slice store_shared_name(struct arena *a, struct slice address, struct slice inner);
/* Its own mailboxes, and those that are shared with it, as "Shared/info@example.org/Sent", which do not say unseen and
 * first_unseen_uid. a: for names. */
int store_visible_find(struct store_view *v, struct arena *a, struct slice name, struct store_mailbox *m_r);
/* One that it may read. */
int store_visible_get(struct store_view *v, struct arena *a, uint64_t mailbox, struct store_mailbox *m_r);
/* The names in the range. Each row that is read, listed or not, is subtracted from *rows_left (NULL: no limit). If that is 0
 * afterwards, the listing may be incomplete or inexact, and must be discarded. */
void store_visible_each(struct store_view *v, struct arena *a, struct name_range range, size_t *rows_left,
                        bool (*each)(void *arg, const struct store_mailbox *m), void *arg);

/* How many messages are not \Seen for the viewer, in steps that are small however many there are: *from and *n begin with 0, and
 * *n is whole when it returns false. */
bool store_unseen_count(struct store_view *v, uint64_t mailbox, uint32_t *from, uint32_t *n);

struct store_sharing {
    uint64_t account, member_id;
    struct slice member; /* address */
    uint32_t rights;     /* in one mailbox, or (mailbox 0) in all those that say nothing else */
    bool apart;          /* of one mailbox: it says something else */
    bool send_as, common_seen;
    bool refused; /* the member wants none of what the account's user shares */
};
void store_member_rights_each(struct store_view *v, uint64_t account, uint64_t mailbox,
                              bool (*each)(void *arg, const struct store_sharing *s), void *arg);
/* Who shares with whom: where the account is either side, or (account 0) of all, from the one behind *after on (NULL: the
 * first). rights 0: only in some mailboxes. */
void store_share_each(struct store_view *v, uint64_t account, const struct store_sharing *after,
                      bool (*each)(void *arg, struct slice address, const struct store_sharing *s), void *arg);
/* May the member send as that account's address? */
bool store_sends_as(struct store_view *v, uint64_t account, uint64_t member);

/* Annotations of a mailbox (RFC 5464): for all who have it, for its owner alone, and (of INBOX) the owner's that are about the
 * server. Names are lower case. */
enum annotation { ANNOTATION_SHARED, ANNOTATION_PRIVATE, ANNOTATION_SERVER };
enum {
    STORE_NOTE_MAX = 8 * 1024 /* octets of one */,
    STORE_NOTES_MAX = 16 * 1024 /* of all of a kind, with their names */
};
void store_note_each(struct store_view *v, uint64_t mailbox, enum annotation kind,
                     bool (*each)(void *arg, struct slice name, struct slice value), void *arg);

/* Why a message is retained. Earlier formats than 8 have only the first. */
enum kept_reason : uint8_t {
    KEPT_DELETED,
    KEPT_PURGED,    /* a purge removed it from its mailbox */
    KEPT_FILTERED,  /* the user's script discarded it, or rejected it after it was accepted */
    KEPT_BLOCKED,   /* its sender is blocked, and other recipients took it */
    KEPT_POLICY,    /* an administrator's script dropped it, or a list did not admit its sender */
    KEPT_FORWARDED, /* only under legal hold: it was passed on without a copy */
    KEPT_BOUNCED,   /* only under legal hold: it expired while the account was full */
    KEPT_REASONS
};
/* Discarded mail was never in a mailbox. It is evicted before deleted mail, and restored only by choice. */
static inline bool kept_is_discarded(enum kept_reason reason)
{
    return reason >= KEPT_FILTERED;
}

/* Deleted mail that can be had back. */
struct store_kept {
    uint64_t modseq; /* with uid what merlion.Kept names it by */
    uint32_t uid;
    int64_t deleted_ms;
    uint64_t mailbox_id;  /* where it was */
    struct slice mailbox; /* its name then, or what it is called now */
    uint32_t flags;
    int64_t internal_ms;
    uint64_t size, email_id;
    enum kept_reason reason;
    uint64_t purge; /* not 0: the purge that removed or marked it. Only an Undelete of that purge changes it */
};
/* From the one behind *after on (0: from the first), the oldest first, or the newest. */
void store_kept_each(struct store_view *v, const struct store_account *a, const struct store_kept *after, bool newest,
                     bool (*each)(void *arg, const struct store_kept *k), void *arg);
/* Users that are ACCOUNT_NO_SENDING. */
uint64_t store_stopped_users(struct store_view *v);
/* How long the accounts without days of their own keep it. */
unsigned store_keep_days(struct store_view *v);
/* A deleted mailbox of the account whose messages are not there yet, for Upkeep.keep; 0: none. */
uint64_t store_kept_left(struct store_view *v, const struct store_account *a);

/* Content records: every body that the state refers to. */
struct store_content {
    uint64_t email_id;
    struct body_hash hash;
    uint64_t refs, size;
    uint64_t pack;           /* 0: hot, in the blob log of every node. Otherwise cold (store/tiering.h) */
    uint32_t offset, length; /* in the pack */
};
int store_content_get(struct store_view *v, const struct body_hash *hash, struct store_content *c_r);
/* In the order of arrival, from the first one after email id `after`. */
void store_content_each(struct store_view *v, uint64_t after, bool (*each)(void *arg, const struct store_content *c),
                        void *arg);

/* The next account behind that one whose user is to be told how little room is left, for Deliver.warns; 0: there is none. */
uint64_t store_warning_due(struct store_view *v, uint64_t after);
/* Is there anything for Upkeep to do now? early: as for Upkeep.early. */
bool store_has_chores(struct store_view *v, bool early);

struct store_stats {
    uint64_t accounts, mailboxes, messages, bodies, body_bytes, used,
        map;                /* used, map: bytes of the state, and of the address space it lies in */
    uint64_t stopped_users; /* as store_stopped_users */
    uint64_t allocated;     /* bytes of the state's file, including free pages */
};
void store_stats(struct store *s, struct store_stats *st_r);

#endif
