/* A note: what happened to a message, or what an operator did, in some hundred octets.
 *
 *   u16 length of the rest, u32 its checksum │ u8 kind, u48 time │ fields: u8 tag, varint length, text
 *                                                                         u8 tag + 128, varint number
 *
 * By some fields a note is found: each gives a *key*, a hash of what it is and of its text. Texts are as they came from
 * outside, cut, and may hold any octets. Pure. */
#ifndef NODE_TRACE_NOTE_H
#define NODE_TRACE_NOTE_H

#include "base/slice.h"
#include "base/uidset.h"

enum {
    NOTE_HEAD = 6,
    NOTE_MAX = 4096,      /* octets of one, its head included */
    NOTE_TEXT_MAX = 512,  /* of a text: what is behind is cut */
    NOTE_UIDS_MAX = 1500, /* of a set of UIDs */
};

/* Numbers are on disk and go between nodes: they keep their meaning. */
enum note_kind {
    NOTE_MAIL =
        1, /* a message came in whole: ID, FROM, MESSAGE_ID, where from; TO…; STATUS if it is not stored; ITEM. For each
                      account that has it ACCOUNT, MAILBOX unless it is INBOX, UID */
    NOTE_MORE,    /* of the same, what did not fit: ID, FROM, MESSAGE_ID; TO…, accounts */
    NOTE_REFUSED, /* ID, FROM, TO…, REPLY, where from */
    NOTE_SENT,    /* an attempt to deliver elsewhere: ID, FROM, TO, OUTCOME, HOST, TLS, REPLY, ITEM */
    NOTE_NOTICE,  /* its sender is told: ID, NOTICE, TO */
    NOTE_SAVED,   /* a client put a message into a mailbox: MESSAGE_ID, MAILBOX, UID, who */
    NOTE_CHANGED, /* a client's command: CHANGE, MAILBOX, UIDS, who; COPIED, MOVED and UNDELETED: TARGET, UIDS_TO */
    NOTE_ADMIN,   /* an operator's command: BY, USER, COMMAND, WORD…, STATUS and REPLY */
    NOTE_IMPORTED, /* `mailctl import` put a message there: FROM, as its header says, MESSAGE_ID, ACCOUNT, MAILBOX, UID */
    NOTE_GAP,      /* notes found no room on the disk, from SINCE until then */
    /* Of the access record (access_log.h): ACTOR, OWNER, who, CREDENTIAL, CHANGE (enum access_act), OBJECT, SINCE, DURATION; for messages
     * TARGET (their mailbox), UIDS and CONTENTS, otherwise SIZE (a count). One with OUTCOME (enum access_mark) is about the record. */
    NOTE_ACCESS,
    NOTE_FAILED_LOGIN, /* the same */
};
enum note_tag {
    NOTE_ID = 1, /* the transaction's, as in Received and in the log */
    NOTE_FROM,
    NOTE_TO,
    NOTE_MESSAGE_ID,
    NOTE_CLIENT, /* network address */
    NOTE_HELO,
    NOTE_PROTOCOL,
    NOTE_SESSION,
    NOTE_USER,    /* who is logged in */
    NOTE_CHECKED, /* what SPF, DKIM, DMARC and the filter said */
    NOTE_REPLY,
    NOTE_HOST,
    NOTE_SIZE,
    NOTE_STATUS, /* err.h, negated */
    NOTE_ACCOUNT,
    NOTE_MAILBOX,
    NOTE_UID,
    NOTE_ITEM,    /* of the queue */
    NOTE_OUTCOME, /* enum smtp_outcome_kind */
    NOTE_NEXT,    /* ms until the next attempt */
    NOTE_NOTICED, /* the notice's own ID */
    NOTE_CHANGE,  /* enum note_change */
    NOTE_TARGET,
    NOTE_UIDS,
    NOTE_UIDS_TO, /* in the order of UIDS */
    NOTE_BEYOND,  /* UIDS was too long: from this UID to the end of the mailbox it may be about any */
    NOTE_BY,
    NOTE_COMMAND,
    NOTE_WORD,    /* what the command names; found by it */
    NOTE_OPTION,  /* what the next WORD is */
    NOTE_TLS,     /* of the connection: version, cipher, by what the host is known */
    NOTE_SINCE,   /* ms */
    NOTE_SIEVE,   /* in MAIL and MORE, after ACCOUNT: an action of that account's scripts, or their error */
    NOTE_DOMAIN,  /* in ADMIN: a domain that the command concerns; found by it */
    NOTE_EVENT,   /* in ADMIN: its id in the replicated audit log (audit_event.h) */
    NOTE_MINOR,   /* in ADMIN: a record that may be dropped (audit_event.h) */
    NOTE_IF_DONE, /* in ADMIN, before DOMAIN: the command concerns these domains only if its outcome is "done" */
    NOTE_AUTHOR,  /* the address in the From header, if it differs from FROM, which is the envelope sender */
    NOTE_ACTOR,   /* the account that was logged in, or NOTE_NO_ACTOR; found by it. 0: the note concerns all accounts */
    NOTE_OWNER,   /* the account whose data it is; found like ACTOR */
    NOTE_CREDENTIAL,
    NOTE_OBJECT,   /* a mailbox's or a collection's name, a command, or why a login failed */
    NOTE_DURATION, /* ms */
    NOTE_CONTENTS, /* content ids in the order of UIDS, as zigzag varints of their differences */
    NOTE_TAGS,
};
constexpr uint64_t NOTE_NO_ACTOR = UINT64_MAX;
/* The STATUS of an account whose copy waits in the queue until it has room. No delivery fails with this code. */
#define NOTE_STATUS_WAITS ERR_BUSY
enum note_change {
    CHANGE_READ = 1,
    CHANGE_UNREAD,
    CHANGE_MARKED, /* \Deleted */
    CHANGE_UNMARKED,
    CHANGE_COPIED,
    CHANGE_MOVED,
    CHANGE_EXPUNGED,
    CHANGE_DROPPED,   /* the mailbox was deleted with all that was in it */
    CHANGE_FETCHED,   /* by POP3 */
    CHANGE_UNDELETED, /* by an operator */
    CHANGES,
};

struct note {
    uint64_t source; /* who caused it, for his share (files.h); 0: nobody has one */
    enum note_kind kind;
    size_t n;
    uint8_t b[NOTE_MAX];
};

void note_begin(struct note *n, enum note_kind kind);
/* Nothing for an empty text. What finds no room is left out. */
void note_text(struct note *n, enum note_tag tag, struct slice text);
void note_octets(struct note *n, enum note_tag tag, struct slice text); /* the same, unchanged and uncut */
void note_number(struct note *n, enum note_tag tag, uint64_t number);
/* UIDS or UIDS_TO; the ranges that fit. */
void note_uids(struct note *n, enum note_tag tag, const struct uid_set *set);
bool note_has_room(const struct note *n, size_t octets);
/* The whole note as it is kept; valid as long as n. */
struct slice note_end(struct note *n, int64_t time_ms);

struct note_field {
    enum note_tag tag;
    struct slice text; /* of the tags that are texts */
    uint64_t number;
};
/* Takes the first note off `in`. False: what is there is none, whole and undamaged. */
struct note_view {
    enum note_kind kind;
    int64_t time_ms;
    struct slice fields, whole;
};
bool note_read(struct slice *in, struct note_view *v_r);
bool note_field_next(struct slice *fields, struct note_field *f_r);
/* The first one with that tag; empty or 0 when there is none. */
struct note_field note_field_find(const struct note_view *v, enum note_tag tag);
/* Adds to set. */
void note_uids_read(struct slice text, struct uid_set *set);

/* ---- keys ---- */

enum { NOTE_KEYS_MAX = 3 /* of one field */ };
/* An address has two if it has a detail (ann+news@example.org): without that it is ann's, too. A sender or recipient
 * also has the key of its domain. */
unsigned note_field_keys(const struct note_field *f, uint64_t keys_r[NOTE_KEYS_MAX]);
uint64_t note_key_text(enum note_tag tag, struct slice text); /* FROM, AUTHOR, TO and WORD are alike */
uint64_t note_key_number(enum note_tag tag, uint64_t number);
uint64_t note_key_domain(struct slice domain);
/* A key that no note has. It marks a search term with domain keys, which older filters lack (filter.h). */
uint64_t note_key_by_domain(void);
/* The same for a term with the keys of commands. Every filter says yes to it, since older ones lack those keys. */
uint64_t note_key_by_command(void);

#endif
