/* Helpers for commands that read and write attributes (store/attributes.h). Main loop. A typical handler:
 *
 *     static void thing_set(struct admin_call *c)
 *     {
 *         struct admin_scope scope;
 *         if (admin_scope_find(c, "scope", SCOPE_ANY, &scope))
 *             admin_attribute_set(c, scope.owner, name, value, "scope");
 *     }
 */
#ifndef NODE_ADMIN_ATTRIBUTES_H
#define NODE_ADMIN_ATTRIBUTES_H

#include "node/admin/admin.h"
#include "store/attributes.h"

/* Sets of owner kinds. */
enum {
    SCOPE_CLUSTER = 1 << OWNER_CLUSTER,
    SCOPE_DOMAIN = 1 << OWNER_DOMAIN,
    SCOPE_USER = 1 << OWNER_ACCOUNT,
    SCOPE_ALIAS = 1 << OWNER_ALIAS,
    SCOPE_ANY = SCOPE_CLUSTER | SCOPE_DOMAIN | SCOPE_USER
};

/* Not to be copied: owner.name points into it. */
struct admin_scope {
    struct attribute_owner owner;
    char name[ADMIN_ADDRESS_MAX]; /* the canonical address or domain, or "cluster" */
};
/* Finds the owner that a text names, among the given kinds: an address, a domain, or the cluster as NULL or "cluster".
 * Returns 0, or ERR_INVALID or ERR_NOTFOUND with the reason in e. Any thread. */
int admin_scope_parse(struct store_view *v, const char *text, unsigned kinds, struct admin_scope *scope_r,
                      struct err_detail *e);
/* The same for an argument of the call. Returns admin_view. NULL: the call has failed. */
struct store_view *admin_scope_find(struct admin_call *c, const char *argument, unsigned kinds,
                                    struct admin_scope *scope_r);
/* The same where the call can do without, as in admin_call.after: NULL does not fail it. */
struct store_view *admin_scope_if_possible(struct admin_call *c, const char *argument, unsigned kinds,
                                           struct admin_scope *scope_r);

/* For a handler that serves both `user VERB ADDRESS` and `domain VERB NAME`. */
static inline bool admin_is_for_domain(const struct admin_call *c)
{
    return admin_arg_given(&c->request, "name");
}
static inline const char *admin_owner_argument(const struct admin_call *c)
{
    return admin_is_for_domain(c) ? "name" : "address";
}

/* A value of words with spaces between them, as a new JSON array. Any thread. */
json_t *admin_words(struct slice stored);

/* Sets one attribute, or removes it if the value is empty, and ends the call as admin_propose does. For several changes
 * or conditions, pass the result of attributes_command to admin_propose. */
void admin_attribute_set(struct admin_call *c, struct attribute_owner owner, struct slice name, struct slice value,
                         const char *name_key);
/* A change that depends on what the handler has read. */
struct admin_attribute_replacement {
    struct attribute_owner owner;
    struct slice name, before, after; /* empty: not set */
    bool notify;                      /* AttributesSet.notify: sessions may have to end */
    const char *hint;                 /* for a refusal; may be NULL */
};
/* As admin_attribute_set, but the call fails with ERR_CONFLICT if the value is no longer `before`. It is not retried, because the
 * operator's request may not fit the new value; node/core/runtime/attribute_update.h retries. */
void admin_attribute_replace(struct admin_call *c, const struct admin_attribute_replacement *r, const char *name_key);
/* Proposes a command that prepares for the call's main one. Then `then`, or the call fails. */
void admin_propose_first(struct admin_call *c, const admin_command *command, const char *name_key, admin_handler *then);

#endif
