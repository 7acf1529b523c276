/* Writes of a thread that may wait (waiter.h): commands, and bodies ahead of them. */
#ifndef NODE_CLUSTER_WRITES_H
#define NODE_CLUSTER_WRITES_H

#include "node/core/runtime/waiter.h"
#include "node/core/runtime/services.h"
#include "store/command.pb-c.h"

/* Blocks. 0 with the result, which the caller frees; or why it was refused, with its text in e. *voters_r: who votes by
 * then (replication.h). r_r and voters_r may be NULL. */
int write_command(struct services *s, struct waiter *w, const Merlion__Command *c, Merlion__Result **r_r,
                  uint64_t *voters_r, struct err_detail *e);
/* The same for a caller without a waiter. wait_ms is as in struct waiter. */
int write_command_within(struct services *s, unsigned wait_ms, const Merlion__Command *c, struct err_detail *e);
/* Sets one replicated setting. Blocks. */
int write_setting(struct services *s, struct waiter *w, const char *name, struct slice value, struct err_detail *e);

/* Blocks until this node has applied everything that was committed before the call. ERR_UNAVAILABLE after wait_ms. */
int read_barrier_wait(struct services *s, unsigned wait_ms, struct err_detail *e);
/* Blocks until what this node has applied is in as many zones as acknowledge.zones requires, or returns ERR_UNAVAILABLE. */
int zone_barrier_wait(struct services *s, struct waiter *w, struct err_detail *e);
/* Blocks until the members have reported their status, or for timeout_ms. The caller sets status_r->conditions. */
void status_wait(struct services *s, struct waiter *w, unsigned timeout_ms, struct replication_status *status_r);

struct write_body {
    struct bytes *record; /* the caller's, until it is back; write_body may replace it */
    struct body_put put;
};
/* To a majority of the voters, unless these have it already (0: nobody has). It is back after waiter_wait. */
void write_body(struct services *s, struct waiter *w, struct write_body *b, uint64_t voters);
/* Stores the bodies on a majority and commits the command, which may be NULL. Stores them again if the voters have
 * changed meanwhile. Blocks. */
int write_bodies_then_command(struct services *s, struct waiter *w, struct write_body *bodies, size_t n,
                              const Merlion__Command *c, struct err_detail *e);

#endif
