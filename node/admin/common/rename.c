/* The common parts of the operations that rename. Main loop. */
#include "node/admin/common/rename.h"

#include "node/admin/common/mail.h"
#include "node/identity/directory/sync/attributes.h"
#include "store/domains.h"

#include <stdio.h>

void rename_begin(struct admin_call *c, admin_handler *then)
{
    static const char *const names[] = {"old", "new", "name", "domain"};
    char lower[ADMIN_ADDRESS_MAX];
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        json_auto_t *ascii = admin_ascii(json_object_get(c->request.args, names[i]));
        if (ascii && json_string_length(ascii) < sizeof lower)
            json_object_set_new(c->request.args, names[i], admin_text(admin_lower(json_string_value(ascii), lower)));
    }
    admin_synced(c, then);
}

void rename_remaining(struct admin_call *c, json_t *found, const char *name)
{
    char predicate[ADMIN_ADDRESS_MAX];
    snprintf(predicate, sizeof predicate, "still refers to %s", name);
    admin_referrers_note(c->answer, found, predicate);
    if (!found)
        admin_note(c->answer, json_sprintf("The node is stopping and did not check what still refers to %s.", name));
    json_object_set_new(c->answer, "remaining", found ? found : json_null());
}

bool rename_has_identity_service(const struct admin_call *c, const char *domain)
{
    AUTO_VIEW v = nullptr;
    if (!admin_is_member(c->host) || store_view_open(c->host->services->store, &v))
        return false;
    struct attribute_owner owner = owner_domain(store_domain_primary(v, slice_str(domain)));
    return attribute_value(v, owner, ATTRIBUTE_LDAP).n > 0 || attribute_value(v, owner, ATTRIBUTE_OIDC).n > 0;
}

void rename_identity_note(json_t *answer, const char *gone)
{
    admin_note(answer, json_sprintf("The domain has a directory or an OIDC provider. Change any addresses in %s there: "
                                    "the sync treats such users as gone, and their tokens are refused.",
                                    gone));
}
