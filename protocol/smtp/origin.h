/* The MAIL parameter XORIGIN, with which a cluster's queue tells a paired cluster who sent a message (link.h). Pure.
 *
 * The value is hexadecimal: u8 kind, u8 verdict, and then the submitter and the DKIM signers, each after its length as u32.
 * Then u8 is_forward and u64 age_ms follow. A later release may append more. */
#ifndef SMTP_ORIGIN_H
#define SMTP_ORIGIN_H

#include "protocol/mime/verdict.h"
#include "protocol/smtp/path.h"

#define SMTP_ORIGIN "XORIGIN"

/* The numbers are sent. */
enum smtp_origin_kind {
    SMTP_ORIGIN_UNKNOWN,  /* there is no such parameter, or it has a kind of a later release */
    SMTP_ORIGIN_USER,     /* submitted with a login */
    SMTP_ORIGIN_RELAY,    /* by a client in relay.networks */
    SMTP_ORIGIN_REDIRECT, /* by a Sieve script or a user's forward */
    SMTP_ORIGIN_OTHER,    /* forwarded by an alias, or written by the cluster */
    SMTP_ORIGIN_KINDS
};

struct smtp_origin {
    enum smtp_origin_kind kind;
    /* The login address, or the relay client's envelope sender unless that is a user's. Else empty. */
    char submitter[SMTP_ADDRESS_MAX + 1];
    struct sender_verdict verdict;
    bool is_forward; /* an alias, a forward or a setting has named a recipient, rather than the sender */
    int64_t age_ms;  /* how long the message has been in the peer's queue */
};

/* Appends the parameter, after a space. */
void smtp_origin_write(const struct smtp_origin *o, struct buf *out);
/* False: the value is malformed. A kind or verdict of a later release is read as unknown. */
bool smtp_origin_parse(struct slice value, struct smtp_origin *o_r);

#endif
