/* One small text by HTTPS, from a server that proves its name: no redirects, whoever asks (RFC 8461 3.3). On a loop of the
 * caller's, and its thread. */
#ifndef NODE_RUNTIME_FETCH_H
#define NODE_RUNTIME_FETCH_H

#include "io/stream.h"
#include "protocol/http/http_answer.h"

enum { FETCH_MS = 10000 }; /* all of it, unless said otherwise */

struct fetch {
    struct stream *stream; /* NULL: nothing is under way */
    uv_timer_t *timer;
    struct http_answer answer;
    /* The caller's until `done`, from here on. */
    const char *host, *path;
    unsigned port;     /* said beside the name; 0: it is the usual one */
    struct slice post; /* sent as `type`; type NULL: it is a GET */
    const char *type;
    unsigned ms;     /* instead of FETCH_MS; 0: that */
    bool any_status; /* else 200 alone is an answer; its fields are kept */
    /* From the loop, once. a: what came, or NULL and why not; both valid during the call. */
    void (*done)(struct fetch *f, const struct http_answer *a, const char *why);
};
/* A context that verifies by the authorities in ca_file; NULL: the system's. ERR_NOMEM, or ERR_INVALID when they cannot be
 * read. The caller frees *ctx, either way. */
int fetch_trust(SSL_CTX **ctx, const char *ca_file);
/* address: "ADDRESS:PORT". ctx verifies. most: octets of the answer's body. */
void fetch_begin(struct fetch *f, uv_loop_t *loop, SSL_CTX *ctx, const char *address, size_t most);
void fetch_cancel(struct fetch *f); /* `done` does not come; harmless when nothing is under way */

#endif
