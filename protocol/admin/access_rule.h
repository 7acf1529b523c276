/* Who may run an operation, and on what. node/identity/access/access.c interprets a rule. Pure. */
#ifndef PROTOCOL_ADMIN_ACCESS_RULE_H
#define PROTOCOL_ADMIN_ACCESS_RULE_H

#include <stdbool.h>

/* What the value of an argument, or each value of a list, may be for a role other than administrator. A "subordinate" is a user
 * whom the principal may manage (access_manages), or an address that is no user's. */
enum access_kind {
    ARG_DOMAIN, /* one of the principal's domains */
    /* An address in the principal's domains, and a subordinate unless the request only looks. For the user role: its own address. */
    ARG_ADDRESS,
    ARG_MEMBER,  /* any address in the principal's domains */
    ARG_SCOPE,   /* ARG_ADDRESS or ARG_DOMAIN; an unconfined role may also look at "cluster" */
    ARG_OWNER,   /* ARG_SCOPE, but a domain is only for looking: a change would reach users who are not subordinates */
    ARG_SESSION, /* ARG_ADDRESS, or a session ID, whose owner the handler checks */
    ARG_POSTMASTER, /* ARG_DOMAIN, and postmaster@ in it as ARG_ADDRESS */
    ARG_ROLE,       /* a role that is not above the principal's */
    ARG_QUOTA,      /* at most the default user quota of the domain of the argument "address" */
};

enum {
    RULE_LOCAL =
        1, /* only for local principals: it uses the node's files or the socket's stream, or mailctl does the work */
    RULE_SENSITIVE = 2, /* needs principal.fresh, except in the form that only shows the present value */
    /* The handler limits its result to the principal's domains. Without this flag, a confined principal must give an argument that
     * confines the operation, and cannot run one that has no such argument. */
    RULE_FILTERED = 4,
    RULE_CONTENT = 8,   /* reveals what users wrote: even a look needs a subordinate */
    RULE_METADATA = 16, /* changes nothing and reveals no content, although it is audited */
};

enum { RULE_ARGS_MAX = 4 };
struct access_arg {
    const char *name; /* NULL ends the list */
    enum access_kind kind;
    bool required; /* from a confined principal, because its absence means all domains */
};

/* All zero: only administrators. */
struct access_rule {
    /* Sets of 1 << role, besides the administrator. `lookers` may use only the form that shows the present value. */
    unsigned roles, lookers;
    unsigned flags;
    struct access_arg args[RULE_ARGS_MAX];
    const char *free; /* arguments that may have any value, separated by spaces. All others are for administrators */
};

#endif
