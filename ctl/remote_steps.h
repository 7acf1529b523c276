/* The commands that take several requests on the admin socket and one in the HTTP API: apply, user import, export, sieve put and
 * sieve get. Their steps are answered here as the socket would answer them, so that each command is written once. */
#ifndef CTL_REMOTE_STEPS_H
#define CTL_REMOTE_STEPS_H

#include "ctl/connection.h"

/* As connection_ask. */
typedef int remote_step(struct connection *c, const char *verb, json_t *args, struct admin_answer *answer_r,
                        struct err_detail *e);
/* NULL for all other commands. */
remote_step *remote_steps_find(const char *verb);

#endif
