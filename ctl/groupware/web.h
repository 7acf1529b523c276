/* A blocking HTTP client for the DAV or Graph server of a migration. It stays on one origin, so that no redirect or link takes the
 * credentials elsewhere. It renews an expired token, and waits while it is throttled. One thread. */
#ifndef CTL_GROUPWARE_WEB_H
#define CTL_GROUPWARE_WEB_H

#include "base/buf.h"
#include "base/libcurl.h"
#include "base/mem.h"

struct web_request {
    const char *method; /* NULL: GET */
    const char *link;   /* a path, or a URL of the origin */
    const char *header; /* may be NULL */
    struct slice xml;
};

struct web {
    /* Set by the caller. */
    const char *login, *password;
    int (*token_get)(void *arg, struct buf *token, struct err_detail *e); /* NULL: the password is used */
    void *arg;
    bool is_insecure, is_public_only;
    const _Atomic bool *stop;
    int64_t deadline_ms; /* on the steady clock; 0: none */
    struct err_detail *e;

    /* Of the last request. */
    long status;
    struct buf body;
    const char *path; /* after redirects */

    /* Private. */
    struct arena arena;
    const char *origin;
    struct libcurl_request curl;
    struct buf token;
    const char *refusal;
    struct web_request probe; /* the first request that succeeded */
};

/* Sets w->path. The caller closes it in any case. */
int web_open(struct web *w, const char *url);
void web_close(struct web *w);
/* The path of a link in the last response, valid until web_close. NULL, with an error text: it leads to another origin. */
const char *web_resolve(struct web *w, struct slice link);
/* A formatted link, valid until web_close. */
const char *web_link(struct web *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* In the error of a request that loses the connection while another one works. */
#define WEB_LOST "the connection keeps breaking"

/* 0 for a 2xx response. Otherwise ERR_NOTFOUND, ERR_DENIED, ERR_PROTOCOL, ERR_TOOBIG, ERR_UNAVAILABLE or ERR_CANCELED.
 * The first successful request is repeated to tell an outage from one broken item, so its texts must last until web_close. */
int web_run(struct web *w, struct web_request r);
/* Whether the error may concern only that one request. */
bool web_can_continue(const struct web *w, int rc);

#endif
