/* The Unix socket to maild, or with --server its HTTP API (remote.h): one request, its answer. Blocking. */
#ifndef CTL_CONNECTION_H
#define CTL_CONNECTION_H

#include "ctl/options.h"
#include "protocol/admin/codec.h"

#define CTL_SOCKET_DEFAULT "/run/merlion/admin.sock"

struct connection {
    int fd; /* -1: none */
    struct buf in;
    unsigned timeout_s;                       /* of silence */
    void (*progress)(const json_t *progress); /* told before the answer; may be NULL */
    bool told;                                /* it was called */
    struct remote *remote;                    /* NULL: the socket */
    /* With --server, apply's generated passwords arrive during its run: an array of {"address", "password"}. */
    void (*passwords)(struct connection *c, const json_t *passwords);
};

/* 0, or ERR_UNAVAILABLE with what to do about it in detail. */
int connection_open(struct connection *c, const struct options *o, unsigned timeout_s, struct err_detail *detail);
void connection_close(struct connection *c);
/* Sends and waits. 0 and *answer_r (admin_answer_close), ERR_UNAVAILABLE or ERR_PROTOCOL with detail. */
int connection_ask(struct connection *c, const char *verb, json_t *args, struct admin_answer *answer_r,
                   struct err_detail *detail);
/* The same on a connection of its own. It can also fail as connection_open does. */
int connection_ask_once(const struct options *o, unsigned timeout_s, const char *verb, json_t *args,
                        struct admin_answer *answer_r, struct err_detail *detail);

/* For what is said behind a request (protocol/admin/import.h). */
int connection_send(struct connection *c, struct slice data); /* 0 or ERR_UNAVAILABLE */
int connection_answer(struct connection *c, struct admin_answer *answer_r, struct err_detail *detail);

#endif
