/* Users who delay messages and are then removed (plan.removal). They have their own domain and get no mail. Their messages are
 * due long after the history ends, so only an erasure takes them out of the queue. */
#ifndef SIM_LEAVER_H
#define SIM_LEAVER_H

#include "tests/sim/check_model.h"

enum { LEAVER_PPM = 150000 };

struct client;
void client_leaver(struct client *c);
/* False: the command is for the other parts of the model. */
bool model_leaver_run(const struct run *run);
/* Each address has the user that the log gave it, and a removed user is kept but not found. */
void check_leavers_kept(struct store_view *v);

/* ---- check_queue.c ---- */
void model_submitter_remove(uint64_t account);
/* Learns which messages of removed accounts Upkeep has canceled. None may outlast the purge of its account. */
void check_leavers_canceled(struct store_view *v);

#endif
