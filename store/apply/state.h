/* The state machine inside: one write batch, and the pieces that commands are made of. Applier thread only, except
 * what `lock` guards.
 *
 * Every change of a replicated record goes through batch_put, batch_insert or batch_del, which keep the digest. A
 * failure of LMDB is sticky (store.failed): calls after it do nothing, store_apply and store_batch_commit return it.
 * A command checks everything before it changes anything: a refused one leaves no trace but its result.
 *
 * Slices from batch_get and batch_seek lie in the map: valid only until the next put or del. */
#ifndef STORE_APPLY_STATE_H
#define STORE_APPLY_STATE_H

#include "base/keyword_lookup.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/task.h" /* container_of */
#include "base/utf8.h"
#include "store/command.pb-c.h"
#include "store/tables/env.h"
#include "store/tables/parts.h"
#include "store/tables/text.h"

enum {
    MAILBOX_NAMES_MAX = 10000,            /* an account, subscribed names that do not exist too */
    EXPUNGE_RECORDS_MAX = 100 * 1000,     /* an account; older ones are forgotten */
    ACCOUNT_EXTRA_MAX = 1 << 20,          /* octets of annotations and of rights in single mailboxes, an account */
    ACCOUNT_KEYWORD_BYTES_MAX = 16 << 20, /* usage_record.keyword_bytes */
    BODY_SUMMARY_MAX = 1 << 20,
    BODY_RECORD_MAX = 1 << 20,
    ALIAS_TARGETS_MAX = 1000,
    SETTING_NAME_MAX = 255,
    SETTING_VALUE_MAX = 1 << 20,
    REQUEST_BOOTS = 4,       /* boots kept per node */
    REQUEST_DROPS = 16,      /* results forgotten with a command: more than it adds */
    RANGES_MAX = 1024,       /* of UIDs in a command; the proposer sends more in steps */
    RENAMES_MAX = 1000,      /* names that change with one RENAME */
    RECENT_MAX = 200 * 1000, /* deliveries whose answer may not have arrived */
    RETRY_TOLD_MAX = 64,     /* answers that one command tells of */
};
static const uint64_t BODY_SIZE_MAX = (uint64_t)1 << 40;

/* Records that a batch changes over and over: decoded once, written at its commit. */
struct mailbox {
    uint64_t id;
    struct mailbox *next; /* same slot */
    struct list order;    /* in store.mailboxes, by first use */
    bool dirty, changed, gone, touched;
    uint64_t since; /* HIGHESTMODSEQ and UIDNEXT before the batch */
    uint32_t uidnext;
    struct request_id by;    /* who touched it; all 0: several commands */
    struct mailbox_record r; /* name and keywords in batch_arena */
    uint8_t *keyword_buffer; /* holds r.keywords once the batch has changed them */
    size_t keyword_capacity;
    uint64_t search_modseq; /* that command has found all keyword slots below search_slot in use */
    unsigned search_slot;
    uint64_t lookup_modseq;       /* of the command that `lookup` is valid for */
    struct keyword_lookup lookup; /* of r.keywords; in command_arena */
};
struct account {
    uint64_t id;
    struct account *next;
    struct list order;
    bool dirty, usage_dirty, gone;
    bool barred;  /* store_events.account_barred */
    bool weighed; /* in store.weighed */
    struct account *weighed_next;
    struct account_record r;
    struct usage_record usage;
    bool email_known;          /* `email` has been looked up */
    struct email_index *email; /* email_state.h; NULL: it has none */
};

enum { CACHE_SLOTS = 256, ROW_PLACES = TABLE_N + 12 };

struct batch_rows {
    MDB_cursor *cursor[ROW_PLACES];
    struct key found;      /* by batch_first */
    unsigned pages;        /* an estimate of the dirty ones; it differs between nodes */
    uint8_t touched[4096]; /* a bit for each of them */
};

struct destination;
struct queue_state_record;

struct store {
    char *dir;
    struct store_options options;
    struct store_events events;

    pthread_mutex_t lock;
    struct store_env *env;           /* lock */
    struct store_position committed; /* lock */
    struct checkpoints *checkpoints; /* applier thread; NULL: no_sync */
    struct tracker *tracker;
    struct repack *_Atomic repack; /* waits for the applier thread (store/copy/repack.c) */

    struct store_command_id skips[STORE_SKIPS_MAX];
    unsigned skip_n;
    struct store_trial *trial; /* during store_try */

    /* one batch */
    MDB_txn *txn; /* NULL: none */
    int failed;
    const char *rollback; /* the table for which the command under way has an impossible key; NULL: none */
    struct buf applied;   /* the commands so far, to roll that one back (apply.c) */
    struct table_cursor cursor[TABLE_N];
    struct batch_rows rows;
    unsigned commands, unfinished; /* all so far, and the steps among them that another one will follow */
    uint64_t index, term, modseq;
    uint64_t modseq_offset; /* store/modseq.h */
    uint64_t actor;         /* of the command under way: Command.actor */
    bool hides_removed;     /* from the command under way (store/removed_users.h) */
    struct request_id request;
    struct news *news, **news_last; /* news.c */
    struct sum128 digest;
    struct state_record st;
    struct arena batch_arena, command_arena;
    struct mailbox *mailbox_slot[CACHE_SLOTS];
    struct account *account_slot[CACHE_SLOTS];
    struct list mailboxes, accounts;
    struct destination *destination_slot[CACHE_SLOTS]; /* queue_state.h */
    struct list destinations;
    struct queue_state_record *queue; /* NULL: not asked for in this batch */
    bool queue_changed, queue_retry;  /* store_events.queue_changed */
    struct body_hash *freed;
    size_t freed_n, freed_cap;
    bool cluster_changed;
    _Atomic uint64_t arrived, arrived_bytes; /* store_arrivals */
    struct buf sum_scratch, value, result;

    uint32_t expunge_records_max; /* EXPUNGE_RECORDS_MAX; tests make it small */
    uint32_t recent_max;          /* RECENT_MAX; the same */
    uint32_t sieve_keys_max;      /* SIEVE_KEYS_MAX; the same */
    uint32_t messages_least;      /* MESSAGES_LEAST; the same */
    uint32_t email_log_rows;      /* EMAIL_LOG_ROWS; the same */
    uint64_t email_behind;        /* the account whose JMAP index the command under way has left behind; 0: none */
    struct slice next_summary;    /* of the content st.next_email, after batch_email_id in the same command */
    struct account *weighed;      /* those that have more or less by the command under way */
    unsigned step;                /* messages that a command touches at most */
};

/* ---- rows.c ---- */
bool batch_get(struct store *s, enum table t, struct slice key, struct slice *value_r);
/* The first row whose key has the prefix. It does not move the cursor of batch_next. */
bool batch_first(struct store *s, enum table t, struct slice prefix, struct slice *key_r, struct slice *value_r);
/* key and value must not lie in the map. put replaces; insert: the key is known to be new. */
void batch_put(struct store *s, enum table t, struct slice key, struct slice value);
void batch_insert(struct store *s, enum table t, struct slice key, struct slice value);
void batch_del(struct store *s, enum table t, struct slice key); /* must be there */
void batch_rows_close(struct batch_rows *rows);

/* ---- batch.c ---- */
void batch_fail(struct store *s, int code, const char *what, int mdb_rc);
/* Undoes all changes of the batch, and its failure. It is still open afterwards, but may have failed again. */
void batch_restart(struct store *s);
/* One shared cursor a table: nested walks over one table are not possible. */
struct table_cursor *batch_cursor(struct store *s, enum table t); /* NULL: the batch has failed */
bool batch_seek(struct store *s, enum table t, struct slice key, struct slice *key_r, struct slice *value_r);
bool batch_next(struct store *s, enum table t, struct slice *key_r, struct slice *value_r);
bool batch_before(struct store *s, enum table t, struct slice key, struct slice *key_r, struct slice *value_r);
/* The cleared scratch buffer for a value about to be put. */
struct buf *batch_value(struct store *s);
void batch_caches_flush(struct store *s);
void batch_caches_clear(struct store *s);

/* ---- mailbox.c: cached records, names ---- */
/* NULL: no such one, or its account is gone. Lives until the batch ends. */
struct mailbox *batch_mailbox(struct store *s, uint64_t id);
struct mailbox *batch_mailbox_any(struct store *s, uint64_t id); /* its account may be gone */
struct account *batch_account(struct store *s, uint64_t id);
struct account *batch_account_new(struct store *s, struct slice address);
struct account *batch_account_find(struct store *s, struct slice address);
struct account *batch_account_find_any(struct store *s, struct slice address); /* also a hidden one (store/hidden.h) */
bool account_hidden(struct store *s, uint64_t account);
/* Tells the account's members to list its mailboxes again. Returns their number. */
size_t members_notify(struct store *s, uint64_t account);
/* Without an address record. */
struct account *batch_account_new_unlisted(struct store *s, uint64_t id, struct slice address);
void batch_account_del(struct store *s, struct account *a);
/* Marks a mailbox as changed for those who watch it, and raises HIGHESTMODSEQ. */
void mailbox_touch(struct store *s, struct mailbox *m);
bool batch_name_get(struct store *s, uint64_t account, struct slice name, struct name_record *r);
void batch_name_set(struct store *s, struct account *a, struct slice name, struct name_record r);
/* A mailbox with its name record (which may be there, subscribed). The UIDVALIDITY must be available (mailbox_room). */
struct mailbox *batch_mailbox_new(struct store *s, struct account *a, struct slice name, uint8_t use, bool subscribe);
/* Drops the mailbox with its messages, which are purged later, and its name; the subscription stays. */
void batch_mailbox_del(struct store *s, struct account *a, struct mailbox *m);
/* The same without its name and the account's counts. */
void batch_mailbox_drop(struct store *s, struct mailbox *m);
/* Its messages are gone at once (and purged later); UIDs go on from where they were. */
void batch_mailbox_empty(struct store *s, struct mailbox *m);
/* A part without messages behind all others, for UIDs from UIDNEXT on. */
void mailbox_part_new(struct store *s, struct mailbox *m);
void batch_mailbox_name(struct store *s, struct mailbox *m, struct slice name);

/* ---- message.c ---- */
/* Gives it the next UID; flags, keywords, dates, size, email id and hash are set in msg. Runs, content and account: the
 * caller's, once a command. */
void batch_message_add(struct store *s, struct mailbox *m, struct store_message *msg);
/* With what it has already: only somebody's own \Seen has changed. */
void batch_message_flag(struct store *s, struct mailbox *m, struct store_message *msg, uint32_t flags,
                        const struct keyword_set *keywords);
/* Messages saved before this time have a numeric EMAILID, and pass it on as store_message.numeric_id. INT64_MIN if there are none,
 * for an account from another cluster, and before format 3, whose records are the first to have that field. */
int64_t batch_numeric_until(struct store *s, uint64_t account);
/* Adds or removes a row of table mark that has no value. */
void batch_mark_set(struct store *s, struct slice key, bool on);
/* After messages were added: the UIDs from `first` on are there. */
void batch_uids_given(struct store *s, const struct mailbox *m, uint32_t first);
void batch_uids_there(struct store *s, const struct mailbox *m, uint32_t first, uint32_t last);
/* Removes the record and its indexes. The reference to its content is the caller's to place. */
void batch_message_remove(struct store *s, struct mailbox *m, const struct store_message *msg);
/* A message as it is stored, with its indexes, in a part; no mailbox's counts. */
void part_message_add(struct store *s, uint64_t part, uint32_t number, const struct store_message *msg);
void part_message_del(struct store *s, uint64_t part, uint32_t number, const struct store_message *msg);
/* The UIDs, ascending, as expunged by this command: runs, expunge records and their pruning. */
void batch_expunged(struct store *s, struct mailbox *m, const struct uid_set *uids);
/* The record alone. */
void batch_expunge_note(struct store *s, struct mailbox *m, uint32_t first, uint32_t last);
/* A message with these keywords, and so many more, takes its share of what is left of a step: each keyword is a record of its own. */
void step_take(const struct store *s, unsigned *left, const struct keyword_set *keywords, size_t more);
/* Messages in uids, ascending, from the map or (deleted_only) by the index of \Deleted ones: as many as one step may
 * touch. next: the UID of the first one that is left out, 0: none is. */
struct message_list {
    struct store_message *at;
    size_t n, cap;
    uint32_t next;
    size_t gets;   /* the caller's: so many keywords each may get */
    unsigned left; /* of the step */
};
void batch_messages(struct store *s, struct mailbox *m, const struct uid_set *uids, bool deleted_only,
                    struct message_list *list);
static inline void message_list_close(struct message_list *list)
{
    mem_free(list->at);
    *list = (struct message_list){0};
}

/* ---- keywords.c ---- */
/* The slot of a name. KEYWORDS_MAX: the mailbox has no such name. */
unsigned batch_keyword_find(struct store *s, struct mailbox *m, struct slice name);
/* The slot of a name, which is added to the mailbox if it is new. KEYWORDS_MAX: no slot is left. taken: slots that the command
 * has given to messages that are not written yet; grows. */
unsigned batch_keyword(struct store *s, struct mailbox *m, struct slice name, struct keyword_set *taken);
/* The same for a list, whose slots are added to `slots`. 0 or ERR_TOOBIG. */
int batch_keywords(struct store *s, struct mailbox *m, char *const *names, size_t n, struct keyword_set *taken,
                   struct keyword_set *slots);
/* A message gains (on) or loses these keywords. */
void keyword_index_change(struct store *s, uint64_t part, uint32_t number, const struct keyword_set *slots, bool on);
/* The account's budget for keyword names. was, is: record_mailbox_keyword_bytes before and after a change. */
bool keyword_budget_has(const struct account *a, size_t bytes);
void keyword_budget_change(struct store *s, const struct mailbox *m, size_t was, size_t is);

/* ---- runs.c ---- */
void batch_runs_append(struct store *s, uint64_t part, uint32_t first, uint32_t last); /* above all there are */
void batch_runs_add(struct store *s, uint64_t part, uint32_t first, uint32_t last);    /* anywhere */
void batch_runs_remove(struct store *s, uint64_t part, uint32_t first, uint32_t last);
bool batch_runs_has(struct store *s, uint64_t part, uint32_t number);

/* ---- share.c ---- */
/* What an account may do with a mailbox, and what it has of its own there. */
struct access {
    uint32_t rights; /* STORE_RIGHT_* */
    bool own_seen;
    bool single;               /* the mailbox itself says them */
    uint64_t since;            /* with own_seen: what came up to this MODSEQ is read */
    struct share_record share; /* id 0: it is the owner, or has none */
    struct reader_record reader;
};
void access_read(struct store *s, uint64_t account, const struct mailbox *m, struct access *a); /* 0: may do all */
uint32_t mailbox_rights(struct store *s, const struct mailbox *m);                              /* the actor's */
/* 0: the actor has all of `need`. ERR_NOTFOUND: nothing tells him that it is there; ERR_DENIED. */
int mailbox_may(struct store *s, const struct mailbox *m, uint32_t need, const char **why_r);
/* What it takes to have a message leave (RFC 6851 4.2). */
enum { MOVE_RIGHTS = STORE_RIGHT_READ | STORE_RIGHT_DELETE | STORE_RIGHT_EXPUNGE };
uint32_t flags_allowed(uint32_t rights); /* those that may be changed; keywords go with \Flagged */
/* Whose mailbox a client of that account means by a name, and what it is called there. 0, ERR_NOTFOUND, ERR_INVALID. */
int name_place(struct store *s, uint64_t account, const char *given, struct account **a_r, struct slice *name_r);
bool create_allowed(struct store *s, const struct account *a, struct slice name);
bool share_get(struct store *s, uint64_t account, uint64_t member, struct share_record *r);
void share_put(struct store *s, uint64_t account, uint64_t member, const struct share_record *r);
void share_end(struct store *s, uint64_t account, uint64_t member);
/* What members had of their own under a share that is over. False: there is more than `left`. */
bool share_forget(struct store *s, uint64_t share, unsigned *left);
bool account_shared(struct store *s, uint64_t account);
void members_end(struct store *s, uint64_t account); /* of all: STORE_SHARES_MAX at most */
/* Has one of its mailboxes rights for that share? */
bool share_has_rights(struct store *s, uint64_t account, uint64_t member, uint64_t share);
/* As either side of them. False: the step is over, and there are more. */
bool account_shares_end(struct store *s, uint64_t account, unsigned *left);
void reader_put(struct store *s, uint64_t share, uint64_t mailbox, const struct reader_record *r);
void reader_clear(struct store *s, uint64_t share, uint64_t mailbox);
/* Of all members: a mailbox goes, its messages went to another one. */
void readers_drop(struct store *s, const struct mailbox *m);
void readers_move(struct store *s, const struct mailbox *from, const struct mailbox *to);
/* What the mailbox itself says of one member, instead of his share. r NULL: nothing any more. */
void right_put(struct store *s, const struct mailbox *m, uint64_t member, const struct mailbox_right *r);
void rights_drop(struct store *s, const struct mailbox *m);
void rights_inherit(struct store *s, const struct mailbox *m); /* those of its parent */
/* Octets that this takes for a name that is to be made, with the parents that it lacks. */
uint64_t rights_inherited(struct store *s, uint64_t account, struct slice name);
/* INBOX is renamed: its rights go before those that the new one has from its parent. */
void rights_copy(struct store *s, const struct mailbox *from, const struct mailbox *to);
uint64_t rights_octets(struct store *s, const struct mailbox *m);

/* ---- seen.c: with access.own_seen ---- */
bool seen_is(struct store *s, const struct mailbox *m, const struct access *a, const struct store_message *msg);
void seen_turn(struct store *s, const struct mailbox *m, struct access *a, const struct uid_set *uids);
void seen_came(struct store *s, const struct mailbox *m, uint32_t uid); /* the last one came as \Seen */
void seen_join(struct store *s, const struct mailbox_part *from, uint32_t number, const struct mailbox_part *to,
               uint32_t number_to);
void seen_forget(struct store *s, uint64_t part); /* no message is in it any more */

/* Who sees the mailbox in LIST, its owner first. to: room for VIEWERS_MAX. */
enum { VIEWERS_MAX = 1 + STORE_SHARES_MAX };
size_t mailbox_viewers(struct store *s, const struct mailbox *m, uint64_t *to);
bool share_has_readers(struct store *s, uint64_t share);

/* ---- news.c: what clients hear of names (store_events.changed) ---- */
struct news {
    struct news *next;
    struct store_change c;
};
/* To all who see the mailbox now; was: its name before, or empty. */
void news_name(struct store *s, const struct mailbox *m, struct slice was);
/* To those whose rights have changed. */
void news_rights(struct store *s, const struct mailbox *m, const uint64_t *to, size_t n);
void news_many(struct store *s, uint64_t account, const uint64_t *to, size_t n);
void news_subscription(struct store *s, const struct account *owner, uint64_t mailbox, struct slice name, uint64_t to,
                       bool on);
/* names: of the annotations. server: they are not the mailbox's, but what its owner has at the server. */
void news_notes(struct store *s, const struct mailbox *m, enum annotation kind, struct slice names);
void news_tell(struct store *s);

/* ---- content.c ---- */
/* 0, or why the body may not be used (a forged size, a bad hash, over a limit). */
int body_check(struct store *s, const Merlion__Body *body, const char **why_r);
void batch_content_add(struct store *s, const Merlion__Body *body, uint64_t refs);
/* The same, but store_arrivals does not count it as mail. */
void batch_content_add_uncounted(struct store *s, const Merlion__Body *body, uint64_t refs);
bool batch_content_get(struct store *s, uint64_t email_id, struct store_content *c);
/* What batch_content_add will know this body as. */
uint64_t batch_email_id(struct store *s, const Merlion__Body *body);
void batch_content_ref(struct store *s, uint64_t email_id);
void batch_content_refs(struct store *s, uint64_t email_id, uint64_t refs);
void batch_content_unref(struct store *s, uint64_t email_id, uint64_t refs);
void batch_body_unref(struct store *s, const struct body_hash *hash);
void batch_body_freed(struct store *s, const struct body_hash *hash); /* store_events.body_freed */

/* ---- hashes.c ---- */
/* 0: no message has this body. */
uint64_t batch_email_find(struct store *s, struct slice hash);
void hash_put(struct store *s, const struct body_hash *hash, uint64_t email_id);
/* After a body went: what it leaves is swept up now and then. */
void hash_leave(struct store *s);
/* A step from there on; returns where the next one begins, 0: it was the last. */
uint64_t hashes_sweep(struct store *s, uint64_t from);

/* ---- request.c ---- */
enum request_seen { REQUEST_NEW, REQUEST_REPEAT, REQUEST_STALE };
enum request_seen batch_request_find(struct store *s, const struct request_id *id, struct slice *result_r);
/* answered: up to there its node has all answers. */
void batch_request_put(struct store *s, const struct request_id *id, uint64_t answered, struct slice result);

/* ---- op_*.c: one function a command, in the table of apply.c ---- */
typedef void op_function(struct store *s, const Merlion__Command *c, Merlion__Result *r);
op_function op_settings, op_domain_add, op_domain_remove, op_user_add, op_user_set, op_user_remove, op_alias_add,
    op_alias_remove, op_member_set, op_member_remove, op_format_raise, op_deliver, op_append, op_store_flags, op_copy,
    op_expunge, op_mailbox_create, op_mailbox_delete, op_mailbox_rename, op_subscribe, op_mailbox_origin,
    op_queue_lease, op_queue_outcome, op_queue_void, op_queue_control, op_upkeep, op_told, op_undelete, op_share,
    op_set_rights, op_set_notes;
bool domain_known(struct store *s, struct slice domain); /* op_domain.c */
/* op_origin.c: mail taken over from another server. */
/* Before the mailbox gives a message a UID of its own. */
void origin_leave(struct store *s, struct mailbox *m);
void origin_forget(struct store *s, struct mailbox *m); /* the mailbox goes */
void origin_uidls_forget(struct store *s, const struct mailbox *m, const struct uid_set *uids);
/* An import's Append: check, then each message between begin and end, then end. */
int origin_append_check(struct store *s, const struct mailbox *m, const Merlion__Append *ap, struct store_origin *o,
                        const char **why_r);
void origin_uid_begin(struct mailbox *m, const struct store_origin *o, const Merlion__AppendMessage *am);
void origin_uid_end(struct store *s, const struct mailbox *m, struct store_origin *o, const Merlion__AppendMessage *am);
void origin_append_end(struct store *s, struct mailbox *m, struct store_origin *o, uint64_t modseq_was);
/* An import's StoreFlags or Expunge; origin 0: somebody else's. 0, or ERR_CONFLICT: the mailbox has been used. */
int origin_change_check(struct store *s, const struct mailbox *m, uint32_t origin);
void origin_change_end(struct store *s, struct mailbox *m, uint32_t origin);
/* extra.c: records that users attach to mailboxes. */
bool extra_room(const struct account *a, uint64_t octets);
/* value NULL: it goes, if it is there. */
void extra_put(struct store *s, uint64_t account, enum table t, struct slice key, const struct buf *value);
/* op_notes.c: a mailbox goes; INBOX is renamed, and keeps what the new one has, too. */
void notes_drop(struct store *s, const struct mailbox *m);
uint64_t notes_octets(struct store *s, const struct mailbox *m); /* of what notes_copy copies */
void notes_copy(struct store *s, const struct mailbox *from, const struct mailbox *to);
/* keywords.c: names that each follow their length in one byte. One for which the mailbox has no place is left out. */
struct keyword_set batch_keywords_packed(struct store *s, struct mailbox *m, struct slice names);
/* renew.c: did the account exist at a recovery or restore? */
bool account_renewed(struct store *s, const struct account *a);
/* skip.c */
int skips_load(struct store *s, struct err_detail *e);
bool skip_listed(const struct store *s, uint32_t place); /* of the entry under way; logs it if so */
/* quota.c */
bool batch_setting(struct store *s, const char *name, struct slice *value_r); /* false and empty: not set */
/* May it have so much more? 0, ERR_QUOTA or ERR_MESSAGES. */
int quota_check(struct store *s, const struct account *a, uint64_t bytes, uint64_t n, const char **why_r);
/* The same with the allowance for Trash, and whether one more message fits that for the postmaster (store/waiting.h). */
bool quota_trash_fits(struct store *s, const struct account *a, uint64_t bytes, uint64_t n);
bool quota_within_allowance(struct store *s, const struct account *a);
/* May a client save or copy mail into the account? A legal hold retains all that is deleted, so the account's own writes
 * stop once that exceeds twice its quota. Deliveries and operators are not affected. 0 or ERR_QUOTA. */
int quota_hold_check(struct store *s, const struct account *a, const char **why_r);
/* It has more or less than before, or may. */
void quota_weigh(struct store *s, struct account *a);
void quota_look(struct store *s); /* when the command is through */
/* The user is told now how little room is left. False: that was done already, or there is room again. */
bool quota_tell(struct store *s, uint64_t account);
/* op_copy.c */
uint64_t list_bytes(const struct message_list *list);
/* What an account holds, by the mailbox that gains (add) or loses it. */
void account_move(struct store *s, const struct mailbox *m, uint64_t bytes, uint64_t n, bool add);
/* op_expunge.c. moved: their references went elsewhere; else they are kept for a time. */
void batch_messages_expunge(struct store *s, struct mailbox *m, const struct message_list *list, bool moved);
/* retry.c. May it be a retry, and nobody has waited to see yet? Then *of_r is for Deliver.again_of. */
bool retry_unsure(struct store *s, const Merlion__Deliver *d, uint64_t *of_r);
/* The accounts of the delivery that have it already. */
const uint64_t *retry_served(struct store *s, const Merlion__Deliver *d, size_t *n_r);
/* Takes those elsewhere out of the delivery who have it already, and returns the accounts that do. */
const uint64_t *retry_reduce(struct store *s, Merlion__Deliver *d, size_t *n_r);
/* After that. An account whose status says that it was refused does not have it. */
void retry_remember(struct store *s, const Merlion__Deliver *d, const int32_t *status);
void retry_told(struct store *s, const ProtobufCBinaryData *told, size_t n);
/* kept.c: expunged mail that can be had back */
struct leaving { /* what messages leave, and when */
    uint64_t mailbox, modseq;
    int64_t time_ms;
    const struct mailbox_record *r;
    uint64_t purge; /* as in Expunge */
};
/* Is what the account (NULL: gone) expunges kept at all? */
bool kept_wanted(struct store *s, const struct account *a);
/* Has the retention period passed for what the account deleted at that time? Never under a legal hold. */
bool kept_has_expired(struct store *s, const struct account *a, int64_t deleted_ms);
/* Bytes of retained deleted mail, with a fixed overhead per message. Discarded mail does not count. */
uint64_t kept_weight(const struct account *a);
/* Takes over the message's reference to its content. */
void kept_add(struct store *s, struct account *a, const struct leaving *from, const struct store_message *msg);
/* Retains a message that was accepted for the account but is stored in none of its mailboxes. r has its reason, date, size and
 * content, and the mailbox into which it would be restored. If the result is true, the caller adds a reference to the content. */
bool kept_discard(struct store *s, struct account *a, struct kept_record r);
/* The row alone. */
void kept_del(struct store *s, struct account *a, struct slice key, const struct kept_record *r);
/* After it became more, or its limit less. */
void kept_trim(struct store *s, const struct account *a);
void kept_trim_step(struct store *s, uint64_t inbox);
void kept_forget_step(struct store *s, uint64_t inbox); /* of an account that is gone */
/* A step of purging what was kept long enough; early: and of the oldest else. False: there was nothing to do. */
bool kept_purge(struct store *s, bool early);
void kept_account_set(struct store *s, struct account *a, bool held, uint32_t days);
void kept_quota_set(struct store *s, struct account *a, uint64_t quota); /* does not trim */
void kept_account_gone(struct store *s, struct account *a);
/* judged.c: store_events.judged */
/* Messages went from one mailbox into another one. */
void judged_moved(struct store *s, const struct mailbox *from, const struct mailbox *to,
                  const struct message_list *list);
/* A message is about to have these keywords. */
void judged_marked(struct store *s, const struct mailbox *m, const struct store_message *msg,
                   const struct keyword_set *keywords);
/* chore.c */
void chore_add(struct store *s, enum chore kind, uint64_t id);
void chore_done(struct store *s, enum chore kind, uint64_t id);
/* An expunged message's reference to its body; the body goes later, with others. */
void chore_release(struct store *s, uint64_t email_id);
void chore_join_if_many(struct store *s, const struct mailbox *m);
void mailbox_parts_drop(struct store *s, struct mailbox *m); /* they are kept or purged later */
/* op_mailbox.c: the hierarchy of names. */
unsigned names_missing(struct store *s, uint64_t account, struct slice name);
bool names_room(const struct account *a, unsigned n);
void parents_make(struct store *s, struct account *a, struct slice name);
/* The selectable mailbox of a checked name, or NULL. create: it is made if it is missing and the actor may. */
struct mailbox *mailbox_open(struct store *s, struct account *a, struct slice name, bool create, uint32_t use,
                             bool subscribe);
/* Where a message for that place goes. The mailbox is made if it is not there; INBOX when it cannot be. */
struct mailbox *mailbox_place(struct store *s, struct account *a, const Merlion__Place *p);
void parents_drop(struct store *s, struct account *a, struct slice name);
/* text is static. */
void op_refuse(Merlion__Result *r, int status, const char *text);
/* 0, ERR_INVALID or ERR_TOOBIG. */
int op_uids(const Merlion__UidRange *const *ranges, size_t n, struct uid_set *set);
void op_ranges(struct store *s, const struct uid_set *set, size_t *n_r, Merlion__UidRange ***ranges_r);
bool mailbox_full(const struct mailbox *m, size_t n); /* for so many more */

/* store.c. After the folders were swapped: the new environment takes the old one's place; views keep theirs. */
int store_import_reopen(struct store *s, struct err_detail *e);

#endif
