/* What lies in the replicated state's LMDB environment: one named database a table. Everything here lasts on disk and
 * travels in exports: from release 0.2.0 on it never changes meaning; a changed record gets a new version, and old
 * versions stay readable (docs/internals/formats.md). Keys are big-endian, so that they sort by number; values are a version byte, 1, and the fields
 * that record.c lists, little-endian ("bytes" is u32 length + bytes).
 *
 *   table     key                               value
 *   position  "p"                               where the state stands, with a checksum: no digest is over it
 *   state     "s"                               counters, totals, the state's time, the active format
 *   account   account                           an account
 *   usage     its INBOX                         what it holds: a table of its own, as it changes with the mail, beside
 *                                               the mailbox that changes most
 *   kept      its INBOX, ~modseq, ~UID          a message of the account that was expunged then, and can be had back
 *                                               (store/apply/kept.c)
 *   oldest    own u8, time ms, its INBOX        -  accounts that have such messages, by the time of the oldest one
 *   address   domain, NUL, local part           a user or an alias
 *   domain    name                              its catch-all, or whose alias it is (domain_schema.h)
 *   setting   name                              its value
 *   member    member                            a node of the cluster
 *   mailbox   mailbox                           a mailbox, its parts, its keywords
 *   name      account, name                     a mailbox's name, or only a subscription. See key_name
 *   message   part, number                      a message
 *   change    part, modseq, number              each message that changed since it came, at its MODSEQ: the u64 MODSEQ of its
 *                                               last change that is not one member's own \Seen alone
 *   mark      part, kind u8, number             -  kind 1: not \Seen, 2: \Deleted, 64 + n: keyword n
 *             part, 3, keyword slot             u32: messages of the part with that keyword, from KEYWORDS_NARROW on
 *   runs      part, first number                n × (first u32, last u32): numbers that exist, n in 1 … RUNS_MAX
 *   expunged  its INBOX, modseq, mailbox, first UID  last UID: expunged there by that command, in one of the account's
 *   content   email                             a body: hash, size, references
 *   summary   email                             the bytes of protocol/mime/summary.h
 *   hash      hash 32                           the email that has this body, if that is still there
 *   boot      node, boot                        u64: up to which request all are answered
 *   request   node, boot, sequence              packed merlion.Result
 *   chore     kind u8, id                       what is left to do in the background (store/apply/chore.c)
 *   recent    fingerprint 16                    a delivery whose answer may not have arrived, and whom it went to
 *   origin    mailbox                           where an import takes its mail from, and how far it is
 *   uidl      mailbox, uid                      by which POP3 clients know a message that was taken over
 *   share     account, member account           what the account's mailboxes are to that member
 *   shared    member account, account           -  the same, found from the other side
 *   reader    share, mailbox                    what the member has of his own in that mailbox: \Seen, whether it is hidden
 *   note      mailbox, kind u8                  its annotations (RFC 5464) of that kind, by name: enum annotation
 *   rights    account, mailbox                  members who have other rights there than their shares say
 *
 * Ids are u64, numbers and UIDs u32; times are ms since the epoch as two's complement. The queue's tables are in
 * queue_schema.h, those of Sieve in sieve_schema.h, those of attributes in attribute_schema.h.
 *
 * A mailbox's messages lie in parts, one behind the other (struct mailbox_part): mostly one, whose id is the mailbox's
 * and whose numbers are the UIDs. A copy of many messages is made as a part that no mailbox has, and then shown at once
 * by giving it to the target; a mailbox that goes away gives up its parts. Both cost the same at a million messages.
 *
 * A member's own \Seen (store/apply/seen.c) is three things: what came before he was a member is read, so is what came as
 * \Seen (runs under PART_READ + part), and runs of his own name the UIDs where he has it otherwise. */
#ifndef STORE_TABLES_SCHEMA_H
#define STORE_TABLES_SCHEMA_H

#include "base/buf.h"
#include "base/hash.h"
#include "store/store.h"

enum table {
    TABLE_POSITION,
    TABLE_STATE,
    TABLE_ACCOUNT,
    TABLE_ADDRESS,
    TABLE_DOMAIN,
    TABLE_SETTING,
    TABLE_MEMBER,
    TABLE_MAILBOX,
    TABLE_NAME,
    TABLE_MESSAGE,
    TABLE_CHANGE,
    TABLE_EXPUNGED,
    TABLE_MARK,
    TABLE_RUNS,
    TABLE_CONTENT,
    TABLE_SUMMARY,
    TABLE_BOOT,
    TABLE_REQUEST,
    /* store/tables/queue_schema.h. New tables go to the end: the numbers are in digests and exports. */
    TABLE_QUEUE,
    TABLE_QUEUE_LEG,
    TABLE_QUEUE_ATTEMPT,
    TABLE_QUEUE_DUE,
    TABLE_QUEUE_LEASE,
    TABLE_QUEUE_NEXT,
    TABLE_DESTINATION,
    TABLE_QUEUE_STATE,
    TABLE_QUEUE_RATE,
    TABLE_HASH,
    TABLE_CHORE,
    TABLE_RECENT,
    TABLE_USAGE,
    TABLE_ORIGIN,
    TABLE_UIDL,
    TABLE_KEPT,
    TABLE_OLDEST,
    TABLE_SHARE,
    TABLE_SHARED,
    TABLE_READER,
    TABLE_NOTE,
    TABLE_RIGHTS,
    /* store/tables/sieve_schema.h */
    TABLE_SIEVE,
    TABLE_SCRIPT,
    TABLE_SIEVE_KEY,
    TABLE_SIEVE_EXPIRY,
    TABLE_SIEVE_COUNT,
    TABLE_SIEVE_DUE,
    /* store/tables/attribute_schema.h */
    TABLE_HOLDER,
    TABLE_ATTRIBUTE,
    /* store/tables/tiering_schema.h */
    TABLE_TIERING,
    TABLE_PACK,
    TABLE_LOCATION,
    TABLE_LINGER,
    /* store/tables/audit_schema.h */
    TABLE_AUDIT,
    TABLE_AUDIT_ID,
    /* store/tables/email_schema.h */
    TABLE_EMAIL,
    TABLE_EMAIL_DUE,
    /* store/tables/dav_schema.h */
    TABLE_DAV,
    TABLE_SCHEDULE,
    /* store/tables/global_id_schema.h */
    TABLE_GLOBAL_ID,
    TABLE_OWNERSHIP, /* store/tables/ownership_schema.h */
    TABLE_N
};
const char *table_name(enum table t);

enum {
    KEY_MAX = 510, /* one less than LMDB's: place.h */
    RECORD_VERSION = 1,
    RUNS_MAX = 64, /* runs a record: small enough to rewrite for each append */
    MARK_UNSEEN = 1,
    MARK_DELETED = 2,
    MARK_KEYWORD_COUNT = 3,
    MARK_KEYWORD = 64,     /* and the keyword's place in its mailbox */
    KEYWORDS_NARROW = 64,  /* slots of a mailbox before STORE_FORMAT_WIDE */
    KEYWORD_OVERHEAD = 32, /* bytes that each further slot counts in addition to its name */
    NAME_VERBATIM = 255,   /* bytes of a mailbox name that its key has unchanged */
    ADDRESS_USER = 1,
    ADDRESS_ALIAS = 2,
    KEYWORD_BYTES_MAX = 100,
    MAILBOX_PARTS_MAX = 16,
    STAGED_KEEP_MS = 3600 * 1000, /* a copy that nobody goes on with */
    KEEP_DAYS = 14,               /* of expunged mail, where the setting "deleted.days" says nothing */
    KEEP_DAYS_MAX = 36500,
    KEEP_DAYS_ALL = KEEP_DAYS_MAX + 1, /* of an account: as long as all others' */
};

enum { ANNOTATION_NAME_MAX = 255 };

/* Beside a part's id: the numbers in it that came as \Seen, if the account was shared then. */
static const uint64_t PART_READ = (uint64_t)1 << 63;

/* What is left to do in small steps, drawn in store/apply/chore.c. The least kind is done first. */
enum chore {
    CHORE_PURGE = 1,
    CHORE_EXPUNGED,
    CHORE_ACCOUNT,
    CHORE_JOIN,
    CHORE_RELEASE,
    CHORE_SWEEP,
    CHORE_KEEP,
    CHORE_TRIM,
    CHORE_FORGET,
    CHORE_STAGED,
    CHORE_WARN, /* not for Upkeep: the leader's node tells a user that there is little room left (store/apply/quota.c) */
    CHORE_HIDDEN /* not for Upkeep: an account that waits for its activation (store/hidden.h) */
};

/* ---- keys: written into k, the slice points there ---- */

struct key {
    uint8_t b[KEY_MAX];
};
struct slice key_position(void);
struct slice key_state(void);
struct slice key_u64(struct key *k, uint64_t a);
struct slice key_pair(struct key *k, uint64_t a, uint64_t b);  /* share, shared, reader and rights */
struct slice key_address(struct key *k, struct slice address); /* a valid address: local@domain */
/* LMDB's keys are too short for a long name. After NAME_VERBATIM bytes, each level is replaced with a digest, and the record
 * has the whole name. Such names are in no useful order among their siblings. Accepts any text. */
struct slice key_name(struct key *k, uint64_t account, struct slice name);
/* The prefix of the keys of all names below that one. */
struct slice key_name_children(struct key *k, uint64_t account, struct slice name);
struct slice key_note(struct key *k, uint64_t mailbox, enum annotation kind);
struct slice key_uid(struct key *k, uint64_t part, uint32_t number);                     /* message and runs */
struct slice key_modseq(struct key *k, uint64_t part, uint64_t modseq, uint32_t number); /* change */
struct slice key_expunged(struct key *k, uint64_t inbox, uint64_t modseq, uint64_t mailbox, uint32_t uid);
struct slice key_mark(struct key *k, uint64_t part, unsigned kind, uint32_t number);
struct slice key_boot(struct key *k, uint64_t node, uint64_t boot);
struct slice key_request(struct key *k, const struct request_id *id);
struct slice key_chore(struct key *k, enum chore kind, uint64_t id);
/* Newer ones come first. Modseq and UID 0 lie behind all. */
struct slice key_kept(struct key *k, uint64_t inbox, uint64_t modseq, uint32_t uid);
struct slice key_oldest(struct key *k, bool own, int64_t time_ms, uint64_t inbox);
struct slice key_discarding(struct key *k, uint64_t inbox); /* oldest: an account that has discarded mail to evict */
static inline struct slice key_hash(const struct body_hash *h)
{
    return slice_make(h->b, BODY_HASH_SIZE);
}

/* ---- values. write: appends to b. read: false when v is no such record; slices point into v ---- */

struct position_record {
    uint64_t index, term;
    struct sum128 digest;
};
void record_position_write(struct buf *b, const struct position_record *r);
bool record_position_read(struct slice v, struct position_record *r);

struct state_record {
    uint64_t next_account, next_mailbox, next_email;
    int64_t time_ms;
    uint32_t format;
    uint64_t accounts, mailboxes, messages, bodies, body_bytes;
    uint64_t recent, hashes; /* records in tables recent and hash */
};
void record_state_write(struct buf *b, const struct state_record *r);
bool record_state_read(struct slice v, struct state_record *r);

struct recent_record {
    int64_t time_ms;
    struct slice targets; /* n × u64 */
};
void record_recent_write(struct buf *b, const struct recent_record *r);
bool record_recent_read(struct slice v, struct recent_record *r);

struct account_record {
    uint8_t state;
    uint64_t quota;
    uint64_t quota_messages; /* MESSAGES_AS_ALL: as the setting says; 0: no limit of its own */
    int64_t created_ms;
    uint32_t uidvalidity; /* the last one handed out */
    uint32_t names;       /* records in table name */
    uint64_t inbox;
    bool held;          /* nothing that it deletes goes */
    uint32_t keep_days; /* of what it deletes; KEEP_DAYS_ALL: the cluster's */
    uint64_t quota_was; /* before it was lowered, at quota_was_ms; 0, as in quota: none */
    int64_t quota_was_ms;
    struct slice address, password;
};
void record_account_write(struct buf *b, const struct account_record *r);
bool record_account_read(struct slice v, struct account_record *r);

struct usage_record {
    uint64_t bytes, messages;
    uint64_t kept_bytes, kept_messages; /* in table kept */
    int64_t kept_since_ms;              /* none of those was expunged before */
    uint32_t extra;                     /* octets of records in tables note and rights */
    uint32_t expunges;                  /* records in table expunged */
    uint64_t expunge_floor;             /* those at or before this MODSEQ are forgotten */
    uint8_t warned;                     /* how full it was last: store/apply/quota.c */
    uint32_t keyword_bytes;             /* record_mailbox_keyword_bytes of all its mailboxes. Stored only if not 0 */
    uint64_t dav_bytes;                 /* of calendars and contacts. Stored only if not 0 */
    /* The discarded part of kept_bytes and kept_messages, whose rows all follow this MODSEQ and UID. Stored only if there is any */
    uint64_t discarded_bytes, discarded_messages, discarded_modseq;
    uint32_t discarded_uid;
};
void record_usage_write(struct buf *b, const struct usage_record *r);
bool record_usage_read(struct slice v, struct usage_record *r);

struct address_record {
    uint8_t kind;
    uint64_t account;
    struct slice targets;
};
void record_address_write(struct buf *b, const struct address_record *r);
bool record_address_read(struct slice v, struct address_record *r);

/* Domains, settings and UIDLs: one string. */
void record_bytes_write(struct buf *b, struct slice value);
bool record_bytes_read(struct slice v, struct slice *value_r);

struct member_record {
    uint64_t instance;
    int64_t invited_until_ms;
    uint32_t format_max;
    struct slice name, address, version;
    int64_t pinned_ms;       /* the state's time when `pins` was set */
    struct slice pins;       /* of one certificate, or two: store.h */
    struct slice invitation; /* sealed; empty: none is open */
};
void record_member_write(struct buf *b, const struct member_record *r);
bool record_member_read(struct slice v, struct member_record *r);

/* Messages of a mailbox from UID `first` up to the next part's; each lies in the tables under part `id` with the number
 * UID - shift. What it was shown with counts as changed then: a message's MODSEQ is its record's or `modseq`, whichever
 * is later. */
struct mailbox_part {
    uint64_t id, modseq;
    uint32_t first, shift;
};
struct mailbox_record {
    uint64_t account;
    uint32_t uidvalidity, uidnext;
    uint64_t highest_modseq;
    uint32_t exists, unseen, deleted;
    uint64_t bytes, deleted_bytes; /* of all, and of those that are \\Deleted */
    uint64_t expunged;             /* MODSEQ of its last record in table expunged */
    uint8_t use;
    bool selectable;
    struct slice name;
    unsigned part_n;
    struct mailbox_part part[MAILBOX_PARTS_MAX];
    struct keyword_table keywords;
};
void record_mailbox_write(struct buf *b, const struct mailbox_record *r);
bool record_mailbox_read(struct slice v, struct mailbox_record *r);
/* What the keyword slots from KEYWORDS_NARROW on take: their names, and KEYWORD_OVERHEAD each for the counter. */
size_t record_mailbox_keyword_bytes(const struct mailbox_record *r);
enum { MAILBOX_MESSAGES_MAX = 1 << 24 }; /* bounds the UID ranges of a result */
/* For so many more. */
static inline bool record_mailbox_full(const struct mailbox_record *r, uint64_t n)
{
    return r->exists + n > MAILBOX_MESSAGES_MAX || n >= UINT32_MAX - r->uidnext;
}

struct share_record {
    uint64_t id;     /* never used again */
    uint32_t rights; /* in all mailboxes that say nothing else of him; STORE_RIGHT_* */
    uint64_t since;  /* what came up to this MODSEQ is read to him */
    bool send_as;
    bool common_seen; /* the mailboxes' \Seen is his, too */
    bool refused;     /* by the member: nobody but an operator shares anything with him there */
};
void record_share_write(struct buf *b, const struct share_record *r);
bool record_share_read(struct slice v, struct share_record *r);

struct reader_record {
    uint64_t seen;   /* its runs; 0: none */
    uint64_t turned; /* MODSEQ of the last change of those */
    bool hidden;     /* he has unsubscribed it */
};
void record_reader_write(struct buf *b, const struct reader_record *r);
bool record_reader_read(struct slice v, struct reader_record *r);

/* Rights in one mailbox, by member, ascending. */
struct mailbox_right {
    uint64_t member, share; /* of a share that is over it says nothing */
    uint64_t since;         /* instead of the share's */
    uint32_t rights;
};
enum { RIGHT_OCTETS = 28 };
void record_rights_write(struct buf *b);
void record_right_add(struct buf *b, const struct mailbox_right *r);
bool record_rights_read(struct slice v, struct slice *rights_r);
bool record_right_next(struct slice *rights, struct mailbox_right *r); /* false: there is none */
/* In a record's value; false: the mailbox says nothing of him. */
bool record_right_find(struct slice v, uint64_t member, uint64_t share, struct mailbox_right *r);

/* Annotations, one behind the other: name and value. */
void record_notes_write(struct buf *b);
void record_note_add(struct buf *b, struct slice name, struct slice value);
bool record_notes_read(struct slice v, struct slice *notes_r);
bool record_note_next(struct slice *notes, struct slice *name_r, struct slice *value_r); /* false: there is none */

struct name_record {
    uint64_t mailbox;
    bool subscribed;
    struct slice name; /* stored only if it is longer than NAME_VERBATIM */
};
void record_name_write(struct buf *b, const struct name_record *r);
bool record_name_read(struct slice v, struct name_record *r);
/* The same, and takes a short name from the key. */
bool record_name_read_row(struct slice key, struct slice v, struct name_record *r);

/* A message that was expunged. Keywords by name, as its mailbox may be gone; the hash is its content's. */
struct kept_record {
    int64_t time_ms;
    uint64_t mailbox;
    uint8_t use;
    uint32_t flags;
    int64_t internal_ms;
    uint64_t size, email_id;
    struct slice name;       /* the mailbox's, at that time */
    struct slice keywords;   /* n × (length u8, name) */
    bool numeric_id;         /* it had a numeric EMAILID; not recorded before format 3 */
    enum kept_reason reason; /* these two as in struct store_kept. Stored only if either is not 0 */
    uint64_t purge;
};
void record_kept_write(struct buf *b, const struct kept_record *r);
bool record_kept_read(struct slice v, struct kept_record *r);

/* Of CHORE_KEEP: a mailbox that is gone, whose messages become such ones. */
struct left_record {
    uint64_t mailbox, modseq;
    int64_t time_ms;
    struct slice record; /* struct mailbox_record: its first part is the one under way */
};
void record_left_write(struct buf *b, const struct left_record *r);
bool record_left_read(struct slice v, struct left_record *r);

/* struct store_message without its uid, which is in the key (read sets it to 0). */
void record_message_write(struct buf *b, const struct store_message *r);
bool record_message_read(struct slice v, struct store_message *r);

void record_origin_write(struct buf *b, const struct store_origin *r);
bool record_origin_read(struct slice v, struct store_origin *r);

void record_u32_write(struct buf *b, uint32_t value); /* expunged, keyword counters */
bool record_u32_read(struct slice v, uint32_t *value_r);
void record_u64_write(struct buf *b, uint64_t value); /* hash, boot, change */
bool record_u64_read(struct slice v, uint64_t *value_r);
void record_empty_write(struct buf *b); /* mark */

void record_runs_write(struct buf *b, const struct uid_range *ranges, size_t n);
/* Ranges ascending, disjoint and not adjacent; out has room for RUNS_MAX. */
bool record_runs_read(struct slice v, struct uid_range *out, size_t *n_r);

/* struct store_content without its email, which is in the key (read sets it to 0). */
void record_content_write(struct buf *b, const struct store_content *r);
bool record_content_read(struct slice v, struct store_content *r);

/* Of CHORE_STAGED, a copy under way: what the mailbox gains when it is shown. */
struct staged_record {
    uint64_t mailbox;
    int64_t touched_ms;
    uint32_t exists, unseen, deleted; /* numbers 1 … exists */
    uint64_t bytes, deleted_bytes;
};
void record_staged_write(struct buf *b, const struct staged_record *r);
bool record_staged_read(struct slice v, struct staged_record *r);

/* Summaries and results: opaque to the store. */
void record_opaque_write(struct buf *b, struct slice value);
bool record_opaque_read(struct slice v, struct slice *value_r);

/* Not an operator's: how many users may log in and not send. */
#define STOPPED_USERS "users.stopped"

#define RENEWED_TIME "renewed.time" /* a setting: the last recovery or restore, in seconds */

/* Days that expunged mail is kept. */
#define KEEP_SETTING "deleted.days"
#define SHARING_SETTING "sharing.users" /* "no": users share nothing by themselves */
static inline uint32_t keep_days_read(struct slice setting)
{
    uint64_t days;
    return setting.n == 0 || slice_u64(setting, KEEP_DAYS_MAX, &days) ? KEEP_DAYS : (uint32_t)days;
}
static inline int64_t days_ms(uint32_t days)
{
    return (int64_t)days * 24 * 3600 * 1000;
}

/* How many messages the accounts may have that say nothing else. */
#define MESSAGES_SETTING "quota.messages"
#define WARNINGS_SETTING "quota.warnings" /* "no": users are not told that they have little room left */
static const uint64_t MESSAGES_AS_ALL = UINT64_MAX;
enum { MESSAGES_LEAST = 100 * 1000 };
/* 0: no limit. A message takes some room in the state however short it is: who has a quota and nothing else has no more of them than it
 * has KiB, or `least`. */
static inline uint64_t messages_max(const struct account_record *r, struct slice setting, uint64_t least)
{
    uint64_t n = r->quota_messages, kib = r->quota / 1024;
    if (n == MESSAGES_AS_ALL && slice_u64(setting, UINT64_MAX, &n))
        n = 0;
    return n ? n : !r->quota ? 0 : kib > least ? kib : least;
}

/* Is this a whole record of that table, with a key of the right form? For what comes from elsewhere, and scrubs. */
bool record_valid(enum table t, struct slice key, struct slice value);

/* ---- digest: the sum, modulo 2^128, of this over all records ---- */
struct sum128 record_sum(struct buf *scratch, enum table t, struct slice key, struct slice value);
void sum128_add(struct sum128 *to, struct sum128 a);
void sum128_sub(struct sum128 *from, struct sum128 a);
static inline bool sum128_eq(struct sum128 a, struct sum128 b)
{
    return a.lo == b.lo && a.hi == b.hi;
}

#endif
