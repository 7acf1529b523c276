/* The interface between administrative operations and the transports that carry them, such as the admin socket. A transport
 * authenticates its client, decodes requests and encodes results. Everything else, from the argument check to the audit
 * log, is admin_run's job. Main thread. */
#ifndef NODE_ADMIN_TRANSPORT_H
#define NODE_ADMIN_TRANSPORT_H

#include "node/admin/admin.h"

#define ADMIN_USAGE_HINT "see: mailctl --help"

/* Each call ends with exactly one of ok, error and take_stream, possibly before admin_run returns. The client is idle by
 * then, so these three may start its next call or close it. Arguments are borrowed until the callback returns. */
struct admin_transport {
    void (*ok)(struct admin_client *client, json_t *data);                                    /* data may be NULL */
    void (*error)(struct admin_client *client, int code, const char *text, const char *hint); /* hint may be NULL */
    /* Any number of times before the end of a long call. */
    void (*progress)(struct admin_client *client, json_t *progress);
    /* Gives the client's connection to an import (protocol/admin/import.h), which sends the result itself. Returns a blocking
     * descriptor or -1, and in read_r the bytes already read after the request; the caller owns both. NULL if the
     * transport has no such stream: imports then fail. */
    int (*take_stream)(struct admin_client *client, struct buf *read_r);
};

/* A sequence of calls, one at a time. `apply` and `export` take several calls and keep their state here in between.
 * The transport embeds this struct, zeroes it and sets the first three fields; it only reads the others. */
struct admin_client {
    const struct admin_transport *transport;
    const char *address; /* the network address, valid during admin_run; NULL on the admin socket */
    bool
        self_service; /* a user's own change, although it runs with more rights: it has a user's share of the audit log */
    struct admin_call *call; /* in progress; NULL while the client is idle */
    void *kept;              /* admin_keep */
    void (*kept_free)(void *kept);
    bool needs_login;       /* the last call failed with ERR_DENIED only because principal.fresh is not set */
    unsigned retry_after_s; /* the last call failed with ERR_BUSY, and would fail again for so long; or 0 */
    const struct admin_verb
        *transfer; /* an operation of several calls that is under way (audit_rules.h), and its record */
    uint64_t transfer_id;
};

/* Starts an operation for an idle client. Consumes *request, whose verb is one of admin_verbs and whose args are an
 * object. `actor` is copied, and decides what is allowed (access.h). `host` must outlive the call. */
void admin_run(const struct admin_host *host, struct admin_client *client, const struct principal *actor,
               struct admin_request *request);

/* The client has disconnected: frees its kept state. No callback follows, so the struct may be freed at once. A call in
 * progress runs to its end, or stops early if it is a long one, and is still audited. */
void admin_client_close(struct admin_client *client);

#endif
