/* From the parts of an HTTP request to the arguments of an operation: the server's side of routes.h. Pure.
 *
 * Functions that take an err_detail return 0 or ERR_INVALID. Its text may quote bytes of the request, but no value. */
#ifndef PROTOCOL_ADMIN_ROUTE_ARGS_H
#define PROTOCOL_ADMIN_ROUTE_ARGS_H

#include "protocol/admin/routes.h"

enum {
    ROUTE_FIELDS_MAX = 1000,  /* of a query or a form */
    ROUTE_LIST_MAX = 1000,    /* items of a list argument; an alias can have that many targets */
    ROUTE_VALUES_MAX = 10000, /* of a JSON body */
};

/* pattern: as admin_route.path. path: percent-encoded, without ADMIN_ROUTE_PREFIX. A parameter is never empty. */
bool route_path_matches(const char *pattern, struct slice path);
/* Adds the parameters of a path that matches to `args`, as strings. A member that is already there must have the same value. */
int route_path_decode(const char *pattern, struct slice path, json_t *args, struct err_detail *e);
/* Adds the fields of a query or of application/x-www-form-urlencoded to `args`, as strings. A repeated field becomes an array if
 * `lists`, and is an error otherwise. */
int route_form_decode(struct slice form, bool lists, json_t *args, struct err_detail *e);
/* Adds the members of a JSON object to `args`. */
int route_json_decode(struct slice body, json_t *args, struct err_detail *e);

/* Gives `args` the types that the verb declares, and checks them. from_query: all values are text, so that numbers and booleans
 * have to be parsed. */
int route_args_convert(const struct admin_verb *verb, bool from_query, json_t *args, struct err_detail *e);
/* Checks the names and JSON types of the members of `args` against the "properties" of a JSON Schema, if it has any. */
int route_args_check_members(json_t *schema, json_t *args, struct err_detail *e);

#endif
