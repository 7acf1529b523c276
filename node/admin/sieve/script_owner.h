/* Owners, names and roles of Sieve scripts, as operators write them. Any thread, except where a call is passed. */
#ifndef NODE_ADMIN_SCRIPT_OWNER_H
#define NODE_ADMIN_SCRIPT_OWNER_H

#include "node/admin/admin.h"
#include "store/attributes.h"
#include "store/command.pb-c.h"
#include "store/sieve.h"

#define SCRIPT_OWNER_CLUSTER_NAME "cluster"

extern const char *const script_role_names[SCRIPT_AFTER + 1];

/* `id.domain` points into `name`, so the struct must not be copied. */
struct named_owner {
    struct script_owner id;
    char name[ADMIN_ADDRESS_MAX];
};
/* name: an address, a domain in ASCII, or "cluster". Returns 0 or ERR_NOTFOUND; sets the kind and the name either way. */
int script_owner_find(struct store_view *v, const char *name, struct named_owner *owner_r);
/* Valid while the view and *owner are. */
struct slice script_owner_name(struct store_view *v, const struct script_owner *owner);
/* The result points into *owner. */
Merlion__ScriptOwner script_owner_encode(const struct named_owner *owner);

/* The "after" of a paged list. Parsing returns owner_r, which points into the text, or NULL for the first page. */
json_t *script_owner_cursor(const struct script_owner *owner);
const struct script_owner *script_owner_cursor_parse(const char *text, struct script_owner *owner_r);

/* admin_view for a Sieve command, and in it the owner in the argument, if that is given (otherwise its kind is 0).
 * NULL: the call has failed. */
struct store_view *script_owner_view(struct admin_call *c, const char *argument, struct named_owner *owner_r);

/* Normalizes to NFC (RFC 5804 1.6). False: it is not a valid script name. */
bool script_name_normalize(const char *name, char out[STORE_SCRIPT_NAME_MAX + 1]);

/* For a domain or an account. */
static inline struct script_owner script_owner_of(struct attribute_owner owner)
{
    return owner.kind == OWNER_ACCOUNT ? (struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = owner.account}
                                       : (struct script_owner){.kind = SCRIPT_OWNER_DOMAIN, .domain = owner.name};
}

#endif
