/* The web part of the backend: mail client autoconfiguration, MTA-STS policies and ACME HTTP-01 challenges.
 * Threads and operations follow the conventions of protocol/backend.h. */
#ifndef PROTOCOL_BACKEND_WEB_H
#define PROTOCOL_BACKEND_WEB_H

#include "protocol/backend.h"

/* ---- how mail programs reach the cluster ---- */

enum mail_service {
    MAIL_IMAPS,
    MAIL_IMAP, /* the second one of each: STARTTLS */
    MAIL_POP3S,
    MAIL_POP3,
    MAIL_SUBMISSIONS,
    MAIL_SUBMISSION,
    MAIL_HTTPS, /* where programs are told of the others */
    MAIL_HTTP,
    MAIL_SERVICES
};
struct mail_access {
    char host[254];
    uint16_t port[MAIL_SERVICES]; /* 0: not offered */
};

struct backend_web_ops {
    /* For users of that domain. Immediate. ERR_NOTFOUND: it is none of ours; ERR_UNAVAILABLE: the operator has not said by which
     * name clients come. */
    int (*access)(struct backend *b, struct slice domain, struct mail_access *a_r);
    /* Appends what other servers are told of that domain's mail hosts (MTA-STS). Immediate. ERR_NOTFOUND: nothing. */
    int (*sts_policy)(struct backend *b, struct slice domain, struct buf *out);
    /* Appends what a certificate authority is told that asks whether a host name leads here (RFC 8555 8.3). Immediate.
     * ERR_NOTFOUND: nobody has asked one for certificates, or that is no token. */
    int (*certificate_proof)(struct backend *b, struct slice host, struct slice token, struct buf *out);
};

#endif
