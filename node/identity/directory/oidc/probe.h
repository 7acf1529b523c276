/* The steps of mailctl oidc test, each with its explanation. OIDC thread. */
#ifndef NODE_DIRECTORY_OIDC_PROBE_H
#define NODE_DIRECTORY_OIDC_PROBE_H

#include "node/identity/directory/oidc/provider.h"
#include "node/identity/directory/oidc/service.h"

/* Runs the steps against a provider of its own, and posts the probe's task. It is a member of `running` until then. */
void probe_begin(struct provider_context *context, struct oidc_probe *probe, struct list *running);
void probes_cancel(struct list *running);

#endif
