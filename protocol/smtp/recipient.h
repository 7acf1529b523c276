/* A recipient between RCPT and its reply: what envelope.c and verify.c share. The session's thread. */
#ifndef SMTP_RECIPIENT_H
#define SMTP_RECIPIENT_H

#include "protocol/smtp/internal.h"

/* A recipient as RCPT named it, and what is known of it. */
struct candidate {
    struct smtp_path path;
    struct smtp_rcpt_params params;
    const char *at_old_server; /* as in struct smtp_recipient */
};

/* A refusal that waited for the cluster's latest state, a long list, or a recipient that is verified at an old server. */
struct recheck {
    struct backend_sync sync;
    struct backend_list list;
    struct backend_verify verify;
    struct smtp *session;
    struct candidate candidate;
};

#define SMTP_OTHER_CLUSTER "Recipient is hosted on another cluster, send it separately"

/* ---- envelope.c ---- */
struct smtp_recipient *smtp_recipient_append(struct smtp_transaction *t, struct slice address); /* without targets */
void smtp_recipient_defer(struct smtp *m, struct slice address, const char *text);              /* 452 */
void smtp_recipient_refuse(struct smtp *m, const char *address, enum recipient_kind kind);
void smtp_count_unknown(struct smtp *m); /* after the reply; it may close the session */
/* In mode WAIT. Looks the recipient up after a read barrier, and replies. */
void smtp_recheck_begin(struct smtp *m, const struct candidate *candidate);
void smtp_recipient_resolve(struct smtp *m, struct slice address, struct recipient *r);
/* Replies to RCPT, and resumes the session. The caller frees c. */
void smtp_recheck_answer(struct recheck *c, struct recipient *r, int status);
/* Expands a long list, then replies and frees c. The address must live as long as c. */
void smtp_list_begin(struct recheck *c, struct slice address);

/* ---- proxy.c ---- */
/* In mode WAIT. True: the recipient may belong to a paired cluster, and the reply follows. */
bool smtp_proxy_rcpt(struct smtp *m, const struct candidate *c, enum recipient_kind kind);
void smtp_proxy_relay_rcpt(struct smtp *m, const struct candidate *c); /* after smtp_proxy_mail has succeeded */
bool smtp_has_other_owner(const struct smtp *m, struct slice address); /* of inbound mail, by the cached routes */
/* Of an address in no local domain: must the refusal be temporary? */
bool smtp_is_misrouted(const struct smtp *m, struct slice address);

/* ---- verify.c ---- */
bool smtp_needs_verification(const struct smtp *m, const struct recipient *r);
/* Asks the old server, then replies and frees c. */
void smtp_verify_begin(struct recheck *c, const struct recipient *r);

#endif
