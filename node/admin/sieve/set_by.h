/* Who set a vacation reply or a forward. What the account's own user set runs with the privileges of the user's Sieve script. */
#ifndef NODE_ADMIN_SET_BY_H
#define NODE_ADMIN_SET_BY_H

#include "base/err.h"
#include "base/json.h"
#include "node/identity/access/principal.h"

#include <jansson.h>
#include <string.h>

static inline bool set_by_user(const struct principal *p, uint64_t account)
{
    return p->account == account && p->role != ROLE_ADMINISTRATOR;
}

static inline const char *set_by_name(bool by_user)
{
    return by_user ? "user" : "operator";
}

/* Reads the field "set_by" of a line of an accounts file; without it, the line is the operator's. Returns 0 or ERR_INVALID. */
static inline int set_by_parse(const json_t *line, bool *by_user_r, struct err_detail *e)
{
    const char *name = json_get_string(line, "set_by");
    *by_user_r = name && strcmp(name, set_by_name(true)) == 0;
    if (name && strcmp(name, set_by_name(*by_user_r)) != 0)
        return err_set(e, ERR_INVALID, "set_by: expected \"user\" or \"operator\"");
    return 0;
}

#endif
