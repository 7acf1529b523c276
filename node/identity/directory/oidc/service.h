/* The OpenID Connect service of a node. It checks access tokens (node/identity/directory/credential.h) on a thread of its own, which
 * verifies the signatures and makes all requests to providers. */
#ifndef NODE_DIRECTORY_OIDC_SERVICE_H
#define NODE_DIRECTORY_OIDC_SERVICE_H

#include "node/identity/directory/credential.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

#include <jansson.h>

/* Main thread, once the store is open. resolvers: as dns_config.servers. */
int oidc_service_start(struct services *services, const char *resolvers, struct metrics *metrics,
                       struct oidc_service **service_r, struct err_detail *e);
/* Any thread: a domain's configuration may have changed. */
void oidc_service_changed(struct oidc_service *service);
/* Main thread, before replication stops. Checks in progress, and later ones, end with ERR_UNAVAILABLE. */
void oidc_service_stop(struct oidc_service *service);
void oidc_service_free(struct oidc_service **service);

/* A trial of a domain's configuration that uses nothing cached. The caller's until check.task runs. */
struct oidc_probe {
    struct credential_check check; /* secret may be empty, and account 0. status: of the first step that has failed */
    const char *domain;            /* a primary domain */
    json_t *steps;                 /* result, a new reference: [{"step", "result", "detail"}] */
};
/* Any thread. */
void oidc_probe_run(struct oidc_service *service, struct oidc_probe *probe);

/* Adds a problem while a provider fails. Any thread. */
void oidc_service_problems(struct oidc_service *s, struct conditions *out);

#endif
