/* JSON Schema (2020-12) for the arguments and results of administrative operations. Pure.
 *
 * Results are written in a short notation, in which spaces mean nothing:
 *
 *   type    = single *("|" single)
 *   single  = "string" / "int" / "number" / "bool" / "null" / "any" / "[" type "]" / "{" [member *("," member)] "}"
 *   member  = name ["?"] [":" type]     ; "?": may be absent. The default type is string. The name "*" stands for any other.
 *
 * For example: {users:[{address, quota:int}], after?:string|null} */
#ifndef PROTOCOL_ADMIN_ROUTE_SCHEMA_H
#define PROTOCOL_ADMIN_ROUTE_SCHEMA_H

#include "protocol/admin/verbs.h"

#include <jansson.h>

/* Each returns a new reference. NULL if the text is malformed. */
json_t *route_schema_parse(const char *notation);
/* JSON with ' in place of ". */
json_t *route_schema_load(const char *text);
json_t *route_schema_of_arg(const struct admin_arg *arg);

#endif
