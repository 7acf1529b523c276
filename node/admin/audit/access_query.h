/* Reads one account's part of the access record (node/core/trace/access_log.h) from all nodes, and groups it into sessions. A session
 * is what one user did with one credential, address and protocol, up to a pause of 30 minutes. One thread at a time. */
#ifndef NODE_ADMIN_ACCESS_QUERY_H
#define NODE_ADMIN_ACCESS_QUERY_H

#include "node/admin/admin.h"
#include "node/core/trace/access_log.h"

#define ACCESS_OUTSIDE "(outside your domains)"

struct access_session {
    struct slice user, credential, client, protocol;
    struct slice failure; /* not empty: it consists of logins that failed for this reason */
    uint64_t key;         /* a hash of those five */
    uint64_t actor;
    int64_t first_ms, last_ms;
};

struct access_note {
    struct note_view view;
    struct access_session by; /* with the note's own times */
    size_t session;
    enum access_act act;
};

/* A message that a session was given, with the most that it revealed. */
struct access_message {
    uint64_t mailbox, content;
    const struct access_note *note;
    uint32_t uid;
};

struct access_query {
    /* Set by the caller, in a zeroed struct. */
    struct slice networks;   /* a list of networks.h; empty: any client */
    struct slice credential; /* its name or its kind; empty: any */
    int64_t since_ms, until_ms;
    uint64_t account;
    uint64_t after_mailbox; /* with after_uid: messages up to this one are left out */
    uint32_t after_uid;
    bool with_failures, with_messages, only_messages;
    /* Results. */
    struct access_session *sessions; /* by key, then time */
    struct access_note *notes;       /* by session, then time */
    struct access_message *messages; /* by mailbox, UID and session */
    size_t session_n, note_n, message_n;
    json_t *result; /* the beginning of an answer: address, complete, gaps and notes */
    /* Private. */
    const struct principal *principal;
    struct buf found;
    struct keys seen;
    size_t message_cap;
    int64_t recorded_ms;
};

/* A step of a coroutine (steps.h), for the user in the argument "address". False: the call has failed. Close it in any case. */
bool access_query_run(struct admin_call *c, struct access_query *q);
/* Runs `piece` on the pool for such queries, as admin_pieces does. */
bool access_query_read(struct admin_call *c, bool (*piece)(void *arg, struct store_view *v), void *arg);
void access_query_close(struct access_query *q);

#endif
