/* Renames and domain aliases in the simulation (plan.rename): client_rename.c proposes, check_rename.c judges.
 *
 * They have their own domains "r0.test"… with the local parts "p0"…, whose users get no mail. The domain of all other sessions,
 * sim.test, is renamed to sim2.test and back, so those sessions keep working through a domain alias. */
#ifndef SIM_RENAME_H
#define SIM_RENAME_H

#include "tests/sim/check_model.h"

enum { RENAME_DOMAINS = 3, RENAME_LOCALS = 3, RENAME_PPM = 700000 };

/* With plan.removal. Relay senders keep their spelling in a rename. When it frees the old name, they go, or follow from format 6 on. */
#define RELAY_SETTING "relay.senders"
#define RELAY_SENDERS "scanner@r0.test scanner@r1.test scanner@r2.test"

struct client;
void client_rename(struct client *c);
/* The user who has this address at present, or 0. */
uint64_t model_rename_account(const char *address);
/* False: the command is for the other parts of the model. */
bool model_rename_run(const struct run *run);
void check_rename_same(struct store_view *v);

#endif
