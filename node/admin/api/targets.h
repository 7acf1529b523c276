/* Everything that the API can be asked for, as one list: the routes of operations and the endpoints. Any thread. */
#ifndef NODE_HTTP_API_TARGETS_H
#define NODE_HTTP_API_TARGETS_H

#include "node/admin/api/endpoint.h"
#include "protocol/admin/routes.h"

/* An endpoint, or else a verb with its route. */
struct api_target {
    char name[64]; /* the operationId */
    const char *method, *path;
    const struct api_endpoint *endpoint;
    const struct admin_verb *verb;
    const struct admin_route *route;
    /* A verb that both shows and changes also answers GET, with no arguments but those of the path, as "VERB show". */
    bool show_only;
};

/* "health events" and "openapi". Each ends with name NULL. */
extern const struct api_endpoint api_health_endpoints[], api_openapi_endpoints[];

/* Calls `each` for all targets, or with `path` for those that match it, whatever their method. path: as in struct http_call. */
void api_targets_each(const struct slice *path, void (*each)(void *arg, const struct api_target *t), void *arg);
/* False if there is none. */
bool api_target_find(const char *method, struct slice path, struct api_target *t_r);
bool api_target_allowed(const struct api_target *t, const struct principal *p);

#endif
