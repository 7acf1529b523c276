/* One client session with a listener of this node, on the main loop: greeting, TLS, login and a delivery, as far as the protocol
 * has them. The listener neither logs nor counts it. libcurl, which the probe uses, lacks ManageSieve and LMTP, and would need a thread. */
#ifndef NODE_READINESS_DIALOG_H
#define NODE_READINESS_DIALOG_H

#include "node/identity/auth/probe_login.h"
#include "node/frontend/listener/listener.h"

enum dialog_outcome {
    DIALOG_RUNNING,
    DIALOG_PASSED,
    DIALOG_FAILED,
    DIALOG_INCONCLUSIVE, /* the node is busy or slow, which clients can cause */
};

struct dialog {
    /* Set by the caller. */
    const struct listener_config *listener;
    SSL_CTX *tls;                /* it must not verify */
    char name[256];              /* for SNI */
    struct probe_token password; /* empty: no login */
    bool has_account;            /* the probe's mailbox exists */

    enum dialog_outcome outcome;
    char why[120];          /* of a failure; printable ASCII */
    STACK_OF(X509) * chain; /* that the listener showed, or NULL */

    struct stream *stream;
    const struct dialog_step *step;
    int fd;
    int64_t began_ms;
};

void dialog_start(struct dialog *d, uv_loop_t *loop);
/* Has it ended? Call this regularly: it also enforces the timeout. */
bool dialog_poll(struct dialog *d);
/* Aborts it if it still runs, and frees the chain. */
void dialog_close(struct dialog *d);

#endif
