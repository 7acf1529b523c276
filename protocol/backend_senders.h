/* Sender policy in the delivery backend: the senders of distribution lists, block and allow entries, and impostors. */
#ifndef PROTOCOL_BACKEND_SENDERS_H
#define PROTOCOL_BACKEND_SENDERS_H

#include "protocol/mime/verdict.h"

#include <stdint.h>

enum {
    SENDER_AUTHORS_MAX = 8, /* addresses in From that are compared with block entries */
    SENDER_NOTE_MAX = 256,
    SENDER_LIST_MAX = 640,
};

/* What a session knows about the sender. Texts are the session's. */
struct sender_identity {
    uint64_t account; /* who is logged in, or 0 */
    bool relayed;     /* by relay.networks */
    bool unverified;  /* the message will be checked, and has not been yet */
    const char *client, *envelope;
    const char *submitter; /* of mail that was submitted to a paired cluster (protocol/smtp/origin.h); else NULL */
    const char *authors[SENDER_AUTHORS_MAX];
    unsigned author_n;
    struct slice impostor_fields; /* From, Reply-To, To, List-Id and IMPOSTOR_FIELD of the header */
    enum verdict_result verdict;
    bool envelope_authenticated;
    bool author_authenticated; /* there is exactly one, and SPF or DKIM passed in alignment with it */
    bool author_logged_in;     /* or a paired cluster's user owns it */
    bool forged;               /* DMARC failed, or a local domain is spoofed: only a trust entry can allow it */
    bool objected;             /* a check objects that no entry overrides */
};

enum sender_outcome { SENDER_NEUTRAL, SENDER_ALLOWED, SENDER_BLOCKED, SENDER_RESTRICTED };

/* Impersonation of a colleague (node/transport/senders/impostor.h), and what follows for one account's copy. */
#define IMPOSTOR_FIELD "X-Merlion-Impostor"
enum impostor_reason { IMPOSTOR_NONE, IMPOSTOR_NAME, IMPOSTOR_DOMAIN, IMPOSTOR_REPLY_TO };
struct impostor_mark {
    uint8_t reason;    /* enum impostor_reason */
    bool edits_header; /* there is a reason, or the sender has written the field */
    bool tags_subject, is_junk;
};
struct marked_account {
    uint64_t account;
    struct impostor_mark mark;
};

/* An accepted recipient, and the targets that it was expanded to. */
struct screened_recipient {
    const char *address;
    const char *list; /* recipient.list, or NULL. The backend clears it */
    const uint64_t *accounts;
    size_t account_n;
    const struct slice *remote;
    size_t remote_n;
    uint8_t *outcomes; /* result, initially zero: enum sender_outcome for each account, then each remote target */
    char note[SENDER_NOTE_MAX]; /* result: the first list or entry that acted, for the trace */
};

/* Applies the policy to a complete message. */
struct sender_screening {
    struct sender_identity sender;
    struct screened_recipient *recipients;
    size_t recipient_n;
    size_t recipient_at, account_at; /* the backend's position, initially zero */
    int status;                      /* result */
    bool retains;                    /* result: the backend supports delivery_target.dropped */
    struct buf *marked;              /* result: a struct marked_account for each copy with edits_header */
};

#endif
