/* Collects what sessions do, and turns it into the notes of the access record.
 *
 *   workers ──access_log_add──► entries in memory ──access_log_flush──► this node's trace files, and those of all other nodes
 *
 * An entry stands for one act of one user, credential, address and protocol in one mailbox. What is new in it is written within a
 * second. Repeated reads and logins are written once an hour, so that polling and noise take little room.
 *
 * Each user has a daily share of the files for each account and kind of act. Beyond it, messages are written as UID ranges without
 * their content ids; beyond twice that, a gap is written instead. Thus nobody pushes out earlier notes. */
#ifndef NODE_TRACE_ACCESS_LOG_H
#define NODE_TRACE_ACCESS_LOG_H

#include "node/core/runtime/services.h"
#include "node/core/trace/keys.h"
#include "node/core/trace/note.h"
#include "protocol/access_act.h"

/* NOTE_OUTCOME of the notes that are about the record itself. The numbers are stored. */
enum access_mark : uint8_t {
    MARK_NONE,
    MARK_SHARE_SPENT, /* acts of the kind in NOTE_CHANGE were not recorded from SINCE on, for DURATION */
    MARK_CRASH,       /* the node that has this note stopped unexpectedly after SINCE, within DURATION */
    MARK_RECORDING,   /* in an answer: that node's files reach back to SINCE */
};

struct access_event {
    uint64_t actor;   /* the account that is logged in; 0: a token, a link or an operator */
    uint64_t owner;   /* of the data; 0: the mailbox's owner, or without one the actor */
    uint64_t mailbox; /* of the messages */
    uint64_t credential;
    const char *credential_kind, *protocol; /* static strings */
    const char *client;
    const char *user;  /* NULL: the actor's address */
    struct slice text; /* the collection, the command, or the reason of a failure; empty: the mailbox's name */
    const struct given_message *messages;
    size_t message_n;
    enum access_act act;
};

/* Adds the fields of a new entry to its note, and returns the owner. */
typedef uint64_t access_describer(const struct services *s, const struct access_event *e, struct note *n);

struct access_log;
/* bytes: the size of the files. */
struct access_log *access_log_new(const struct services *s, uint64_t bytes);
void access_log_free(struct access_log **log);
/* Takes a lock, and waits for nothing else. Any thread. */
void access_log_add(struct access_log *log, const struct access_event *e, access_describer *describe);

/* Writes what is new, and the repeats of the accounts with these keys (NOTE_ACTOR; may be nullptr), or with is_last everything. On the
 * main loop, at least every second. */
void access_log_flush(struct access_log *log, const struct keys *accounts, bool is_last);

#endif
