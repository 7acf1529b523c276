/* The built-in probe's account (plan.probe): its commands, and its part of the model. */
#ifndef SIM_PROBE_H
#define SIM_PROBE_H

#include "store/command.pb-c.h"
#include "store/store.h"

enum { PROBE_PPM = 600000 };

struct client;
void client_probe(struct client *c);
/* True: the command is the probe's, and the rest of the model must not see it. */
bool model_probe_run(const Merlion__Command *c, const Merlion__Result *r);
/* Compares its INBOX, and passes each of its bodies to `each`. */
void check_probe_same(struct store_view *v, void (*each)(void *arg, const struct body_hash *hash, uint64_t size),
                      void *arg);

#endif
