/* Submits a message without a connection: it drives a submission session of a user who has logged in elsewhere (JMAP), so that every
 * rule of that session applies. The functions block by calling `wait`, and so belong on a coroutine of the backend's thread.
 *
 *   open ─► envelope ─► begin ─► feed … ─► close */
#ifndef SMTP_SUBMIT_H
#define SMTP_SUBMIT_H

#include "protocol/session.h"
#include "protocol/smtp/client.h"

/* What a refusal was about. */
enum smtp_submit_refusal {
    SUBMIT_ACCEPTED,
    SUBMIT_SUSPENDED, /* the user or the domain may not send */
    SUBMIT_SENDER,
    SUBMIT_AUTHOR,    /* From or Sender is not the user's */
    SUBMIT_MALFORMED, /* one of these cannot be read */
    SUBMIT_MESSAGE,
};

/* How the session has resolved an accepted recipient. */
struct smtp_submit_target {
    uint64_t account; /* the only one that it leads to, or 0 */
    bool is_remote;
};

struct smtp_submit {
    /* Set by the caller. */
    struct session_host host; /* `wake` and `released` end a wait, but not from inside the call */
    void (*wait)(struct smtp_submit *s);
    /* Does the write in place of the backend, and returns its status. */
    int (*write)(struct smtp_submit *s, struct write *w);
    struct smtp_client_mail *mail; /* the envelope; each recipient gets the outcome of its RCPT */
    /* On an operator's order: the user may be locked. It is queued without an account, as relayed mail is. */
    bool is_ordered;
    bool is_trial; /* ends before the content is filtered or stored */

    /* Results. */
    struct smtp_outcome outcome; /* of the last command */
    enum smtp_submit_refusal refusal;

    /* Private. */
    struct session *session;
    struct write *due;
};

void smtp_submit_open(struct smtp_submit *s, struct backend *b, const struct session_peer *peer,
                      const struct session_limits *limits, uint64_t account, const char *user, const char *helo);
/* Waits for what the session still does, such as a delivery receipt. An unfinished message is dropped. */
void smtp_submit_close(struct smtp_submit *s);

/* MAIL, and then RCPT for each recipient. False: it was refused. */
bool smtp_submit_sender(struct smtp_submit *s);
bool smtp_submit_recipient(struct smtp_submit *s, struct smtp_client_recipient *r);
/* The message has so many bytes, at least one. It is complete with the last of them, and s->outcome is then the result. */
void smtp_submit_begin(struct smtp_submit *s, uint64_t size);
/* False: the session wants no more. s: a struct smtp_submit. */
bool smtp_submit_feed(void *s, struct slice bytes);
/* During `write`: the n-th accepted recipient. */
struct smtp_submit_target smtp_submit_target(const struct smtp_submit *s, size_t n);

/* The addresses in all header fields of that name, as MAIL or RCPT would have them. is_valid is false if they could not. */
void smtp_header_address_each(struct slice header, const char *name,
                              void (*each)(void *arg, const char *address, bool is_valid), void *arg);

#endif
