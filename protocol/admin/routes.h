/* The REST route of each administrative operation, for the HTTP API and its clients. Pure.
 *
 * An operation's arguments keep their names. Those that the path names are path parameters. The others are query parameters for
 * GET and DELETE (a list repeats its parameter), and otherwise the members of a JSON body. */
#ifndef PROTOCOL_ADMIN_ROUTES_H
#define PROTOCOL_ADMIN_ROUTES_H

#include "protocol/admin/codec.h"

#define ADMIN_ROUTE_PREFIX "/api/v1"

/* NULL if the operation has no route. */
const struct admin_route *admin_route_find(const char *verb);
/* False for GET and DELETE. */
bool admin_method_has_body(const char *method);
/* Is `name` a parameter of this path? */
bool admin_path_has_parameter(const char *path, const char *name);
/* Does the API accept this argument? Not the local ones, those that name a file on the client's side, nor the inner ones other than
 * `after` and the contents of such a file. */
bool admin_route_accepts(const struct admin_verb *verb, const struct admin_arg *arg);

/* The request for a call with these arguments (borrowed). Appends the percent-encoded path and query, from ADMIN_ROUTE_PREFIX on,
 * to `target`. *body_r: a new object, or NULL if the method has no body. Arguments that name a file are left out, because its
 * contents are sent. 0, or ERR_INVALID if a path parameter is missing or the API lacks an argument. */
int admin_route_request(const struct admin_verb *verb, const struct admin_route *route, json_t *args,
                        struct buf *target, json_t **body_r, struct err_detail *e);

#endif
