/* The options of mailctl --server. */
#ifndef CTL_REMOTE_OPTIONS_H
#define CTL_REMOTE_OPTIONS_H

#include "ctl/options.h"

struct server_url {
    struct slice base; /* without a trailing slash or ADMIN_ROUTE_PREFIX; it points into the text */
    bool loopback;
};
/* Accepts https://HOST[:PORT][/PATH], and http:// for a loopback host. 0 or ERR_INVALID. It loads libcurl. */
int server_url_parse(const char *text, struct server_url *url_r, struct err_detail *e);

/* Decides between the socket and a server, from the options and the environment. 0, or ERR_INVALID if they contradict each other. */
int remote_options_choose(struct options *o, struct err_detail *e);
/* With a server: checks its URL and that the command can run there, and reads the token. */
int remote_options_prepare(struct options *o, struct err_detail *e);

#endif
