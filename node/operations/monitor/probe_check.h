/* One protocol's part of a probe round: a client session, made by libcurl. It has a thread of its own, because libcurl's mail
 * protocols block even in the multi interface. The functions belong to one other thread. */
#ifndef NODE_MONITOR_PROBE_CHECK_H
#define NODE_MONITOR_PROBE_CHECK_H

#include "node/identity/auth/probe_login.h"
#include "node/operations/monitor/probe_passes.h"

#include <openssl/ssl.h>

/* What the checks of a round share. It must stay unchanged until they have ended. */
struct probe_client {
    struct probe_plan plan;
    struct probe_history history;
    struct probe_token password, mark, sender;
    char subject[20];   /* unique */
    int64_t timeout_ms; /* of each check */
    SSL_CTX *trust;
    bool accepts_self_signed; /* for any name */
    bool needs_each_family;   /* IPv4 and IPv6 are checked in turn, where this machine has a route */
    /* For the failover drill. */
    int64_t connect_timeout_ms; /* 0: only timeout_ms */
    unsigned first_address;     /* the index of the address to try first, modulo their number */
    bool names_inbound;         /* the message of PROBE_SMTP has the subject too */
};

enum probe_peer { PROBE_PEER_UNTAGGED, PROBE_PEER_OWN, PROBE_PEER_PAIRED, PROBE_PEER_FOREIGN };

/* Local: one of the server's addresses is on this machine. */
enum probe_path { PROBE_PATH_UNKNOWN, PROBE_PATH_LOCAL, PROBE_PATH_REMOTE };

struct probe_outcome {
    struct probe_result result;
    enum probe_peer peer;
    enum probe_path path;
    int64_t ms;
    bool is_missing; /* IMAP works, but the submitted message is not there, or differs */
    bool is_off;     /* the listener does not offer the protocol: it is not measured, and that is no failure */
};

struct probe_check;

/* submitted: the round's message has been accepted, so IMAP must find it. */
struct probe_check *probe_check_start(struct probe_client *client, enum probe_protocol protocol, bool submitted);
/* Has it ended? Call this regularly: it also enforces the timeout. */
bool probe_check_poll(struct probe_check *c);
/* Aborts the check if it still runs, and frees it. */
struct probe_outcome probe_check_end(struct probe_check **check);

#endif
