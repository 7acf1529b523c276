/* Checks on both clusters whether a domain can move: space and limits, and the findings of preflight.h. Main loop. */
#ifndef NODE_MOVE_CHECK_H
#define NODE_MOVE_CHECK_H

#include "node/core/config/config.h"
#include "node/pairing/move/preflight.h"
#include "node/pairing/link.h"

/* A step on the source. Adds users, messages, bytes and findings to the object `result`. */
int move_check(struct frame *job, const struct config *config, uint64_t cluster, struct slice domain, json_t *result,
               struct err_detail *e);
/* 0, or ERR_INVALID with the first finding that stands in the way. */
int move_findings_judge(const json_t *findings, bool accept_losses, struct err_detail *e);

/* On the target. The argument is the node's struct config. */
pair_handler move_check_receive;
/* ERR_NOSPACE if more of a copy would soon make this node refuse its own users' mail. Any thread. */
int move_space_check(struct services *s, const struct config *config, struct err_detail *e);

#endif
