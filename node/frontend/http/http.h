/* The operator port: health checks, metrics and the status page. It hosts HTTP sessions (protocol/http/session.h) on the main
 * loop, so it answers while the listeners are closed, and has connections of its own when theirs are used up. */
#ifndef NODE_HTTP_HTTP_H
#define NODE_HTTP_HTTP_H

#include "base/buf.h"
#include "base/err.h"
#include "io/loop.h"

struct http;
struct http_server;

struct http_reply {
    int status;               /* 200 when the handler is called */
    const char *content_type; /* "text/plain; charset=utf-8"; static */
    const char *fields;       /* more header fields, each with its CRLF; static; "": none */
    const char *client;       /* its IP address, for the handler to read */
    struct buf body;
};

struct http_route {
    const char *path; /* "/healthz"; exact */
    void (*handle)(void *arg, struct http_reply *reply);
    void *arg;
};

/* Listens on "ADDRESS:PORT" (port 0: any). The routes and what they point to stay the caller's and must live on.
 * At most 64 connections: beyond, the address that has most loses its oldest one; a request head of at most 8 KiB; 10 s for a head, 60 s between requests. */
int http_open(struct loop *loop, const char *address, const struct http_route *routes, unsigned route_n,
              struct http **h_r, struct err_detail *e);
/* Also serves the status page, and with `admin` the console and the server's mounts. The server must outlive the port. */
void http_serve(struct http *h, struct http_server *server, bool admin);
uint16_t http_port(const struct http *h);
/* On its loop. Cuts connections; memory goes when the loop has turned. Nulls the pointer. */
void http_close(struct http **h);

#endif
