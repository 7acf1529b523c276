/* Sends a Sieve script to a node, or fetches one, in the chunks that node/admin/sieve/sieve.c describes. Blocking; the
 * thread that owns the connection.
 *
 * Both return 0 with the node's last answer, which may be a refusal, or an error of connection_ask. */
#ifndef CTL_SCRIPT_TRANSFER_H
#define CTL_SCRIPT_TRANSFER_H

#include "ctl/connection.h"

/* args: those of `sieve put`; borrowed. */
int script_send(struct connection *c, json_t *args, struct slice text, struct admin_answer *answer_r,
                struct err_detail *e);
/* args: those of `sieve get`; borrowed. `text` is empty. Also returns ERR_BUSY if the script is replaced meanwhile. */
int script_fetch(struct connection *c, json_t *args, struct buf *text, struct admin_answer *answer_r,
                 struct err_detail *e);

#endif
