/* Relaying without login for the clients in relay.networks: who may, as which senders, and how much. The backend operations run on
 * the session's worker; the rest on any thread. */
#ifndef NODE_RELAY_RELAY_H
#define NODE_RELAY_RELAY_H

#include "node/core/runtime/proxy.h"
#include "node/core/runtime/metrics.h"
#include "protocol/backend_delivery.h"

struct relay;
struct conditions;

struct relay *relay_new(struct metrics *m);
void relay_free(struct relay **r); /* NULL is fine */
/* A listener's proxy_trusted. Before the listeners open. */
void relay_exclude_proxies(struct relay *r, const struct network *networks, unsigned n);
/* This address requested /readyz. */
void relay_note_health_check(struct relay *r, const char *address);
/* Adds a problem for mailctl status if a client in relay.networks was recently refused as a load balancer. */
void relay_problem(struct relay *r, struct conditions *out);

/* See struct backend_delivery_ops. */
bool backend_relay_client(struct backend *b, const char *client);
enum relay_permission backend_relay_begin(struct backend *b, const char *client, const char *helo, struct slice sender);
bool backend_relay_sender(struct backend *b, const char *client, struct slice sender);
bool backend_relay_recipient(struct backend *b, const char *client);

#endif
