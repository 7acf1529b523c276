/* One protocol's part of a probe round: a client session, made by libcurl. It has a thread of its own, because libcurl's mail
 * protocols block even in the multi interface. The functions belong to one other thread. */
#ifndef NODE_MONITOR_PROBE_CHECK_H
#define NODE_MONITOR_PROBE_CHECK_H

#include "node/auth/probe_login.h"
#include "node/monitor/probe_plan.h"

#include <openssl/ssl.h>

/* What the checks of a round share. It must stay unchanged until they have ended. */
struct probe_client {
    struct probe_plan plan;
    struct probe_token password, mark;
    char subject[20];   /* unique */
    int64_t timeout_ms; /* of each check */
    SSL_CTX *trust;
    bool accepts_self_signed; /* for any name */
};

struct probe_check;

/* submitted: the round's message has been accepted, so IMAP must find it. */
struct probe_check *probe_check_start(struct probe_client *client, enum probe_protocol protocol, bool submitted);
/* Has it ended? Call this regularly: it also enforces the timeout. */
bool probe_check_poll(struct probe_check *c);
/* Aborts the check if it still runs, and frees it. Returns the milliseconds that it took. */
int64_t probe_check_end(struct probe_check **check, struct probe_result *result_r);

#endif
