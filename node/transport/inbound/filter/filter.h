/* rspamd as a companion: it is asked about a message over HTTP, and never holds up mail for long.
 *
 * After some failures nothing is asked but /ping, once a second (breaker.h).
 *
 * A message goes there in pieces, as fast as it is taken. On a loop of somebody else's; every call and event is on that
 * thread. */
#ifndef NODE_INBOUND_FILTER_FILTER_H
#define NODE_INBOUND_FILTER_FILTER_H

#include "base/err.h"
#include "base/list.h"
#include "base/mem.h"
#include "io/loop.h"
#include "node/transport/inbound/filter/answer.h"
#include "node/transport/inbound/filter/breaker.h"
#include "node/transport/inbound/filter/request.h"
#include "node/core/runtime/fetch.h"
#include "node/core/runtime/metrics.h"

enum { FILTER_MS = 10000, FILTER_MAIL_MAX = 50 << 20 /* octets; what is larger is not asked about */ };

struct filter;

struct filter_call {
    /* Set by the caller, whose they stay until done, which may come inside of filter_ask. mail NULL: /ping */
    struct filter_mail mail;
    void (*next)(
        struct filter_call *c); /* asks for the next piece of the body: filter_piece, never inside of this call */
    void (*done)(struct filter_call *c);
    /* Results. 0; ERR_TOOBIG: it is no message for filters; ERR_DENIED: it does not want to learn that; ERR_UNAVAILABLE,
     * ERR_TIMEOUT, ERR_PROTOCOL: there is no answer */
    int status;
    struct filter_answer answer; /* the caller's to close, whatever the status */
    /* ours */
    struct filter *filter;
    struct list link;
    struct fetch fetch;
    struct bytes *piece; /* of the body, while it is being sent */
    struct slice unsent; /* the rest of the header, or of that piece */
    int64_t begun_ms;
    uint64_t left; /* octets of the body that have not been asked for */
    struct filter_parts parts;
    struct filter_response response;
    bool ping, reading, ended;
};

/* address: "127.0.0.1:11333". hint: what it means that it does not answer, for the log. m NULL: nobody counts. */
struct filter *filter_new(struct loop *loop, const char *address, const char *hint, struct metrics *m);
void filter_ask(struct filter *f, struct filter_call *c);
struct breaker *filter_breaker(struct filter *f);
bool filter_is_silent(const struct filter *f); /* any thread */
/* Takes over the reference. NULL: the body cannot be read. */
void filter_piece(struct filter_call *c, struct bytes *octets);
/* What is under way ends as if there were no answer, and so does what comes after. */
void filter_cut(struct filter *f);
void filter_free(struct filter **f); /* after filter_cut, when all are done. The memory goes when the loop has turned */

#endif
