/* A blocking HTTP client for mailctl --server. It loads libcurl when it is first used, because linking it would slow down every
 * start of mailctl. It verifies certificates, and follows no redirect. Main thread. */
#ifndef CTL_HTTP_CLIENT_H
#define CTL_HTTP_CLIENT_H

#include "base/buf.h"
#include "base/err.h"

struct http_client;

struct http_exchange {
    const char *method, *url;
    const char *token;   /* for "Authorization: Bearer" */
    const char *accept;  /* media types */
    const char *json;    /* the body; may be NULL */
    const char *ca_file; /* NULL: the system's authorities */
    bool direct;         /* ignore the proxy variables of the environment */
    unsigned timeout_s;  /* of silence */
    /* Called whenever `body` has grown; it may consume from it. */
    void (*received)(struct http_exchange *x);
    /* Results. The caller wipes the body, also after an error. */
    long status;
    char content_type[64];
    struct buf body;
};

/* 0, or ERR_IO if libcurl cannot be loaded. */
int http_client_new(struct http_client **client_r, struct err_detail *e);
void http_client_free(struct http_client **client); /* NULL is fine */
/* 0 for a response of any status. Otherwise ERR_UNAVAILABLE, ERR_TOOBIG, or ERR_IO for a TLS failure. */
int http_client_run(struct http_client *client, struct http_exchange *x, struct err_detail *e);

#endif
