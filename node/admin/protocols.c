/* mailctl user protocols and domain protocols. Main loop. */
#include "node/auth/protocols.h"
#include "node/admin/attributes.h"
#include "node/admin/mail.h"
#include "store/domains.h"

static bool is_for_domain(struct admin_call *c)
{
    return admin_arg_given(&c->request, "name");
}

static const char *owner_argument(struct admin_call *c)
{
    return is_for_domain(c) ? "name" : "address";
}

static void states_show(struct admin_call *c, json_t *data)
{
    struct store_view *v;
    struct store_account a;
    char lower[ADMIN_ADDRESS_MAX];
    struct slice name = admin_lower(arg(c, owner_argument(c)), lower);
    json_t *rows = json_array();
    json_object_set_new(data, "protocols", rows);
    if (store_view_open(c->host->services->store, &v))
        return;
    bool exists = is_for_domain(c) || store_account_find(v, name, &a) == 0;
    for (const struct login_protocol *p = login_protocols; exists && p->name; p++) {
        struct protocol_state state =
            is_for_domain(c) ? protocol_state_of_domain(v, name, p) : protocol_state_of_user(v, &a, p);
        json_array_append_new(rows, json_pack("{s:s, s:s, s:s}", "protocol", p->name, "state", state.off ? "off" : "on",
                                              "set_by", state.set_by));
    }
    store_view_close(&v);
}

/* Only an administrator makes an exception to what is off for a domain. False: the call has failed. */
static bool exceptions_check(struct admin_call *c, uint64_t account)
{
    struct store_account a;
    const char *refused = NULL;
    if (c->principal.role == ROLE_ADMINISTRATOR || is_for_domain(c))
        return true;
    struct store_view *v = admin_view_open(c);
    if (!v)
        return false;
    bool exists = store_account_get(v, account, &a) == 0;
    for (const struct login_protocol *p = login_protocols; exists && p->name; p++) {
        const char *value = admin_arg_string(&c->request, p->name);
        struct slice domain = store_domain_primary(v, slice_from(a.address, slice_find(a.address, '@') + 1));
        if (value && strcmp(value, "on") == 0 && protocol_state_of_user(v, &a, p).off &&
            protocol_state_of_domain(v, domain, p).off)
            refused = p->name;
    }
    store_view_close(&v);
    if (refused)
        admin_fail(c, ERR_DENIED, NULL, "%s is off for the domain: only an administrator can turn it on for a user",
                   refused);
    return !refused;
}

static void protocols_now(struct admin_call *c)
{
    struct admin_scope scope;
    struct arena arena = {0};
    Merlion__Command command;
    if (!admin_scope_find(c, owner_argument(c), is_for_domain(c) ? SCOPE_DOMAIN : SCOPE_USER, &scope) ||
        !exceptions_check(c, scope.owner.account))
        return;
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    set->notify = true;
    for (const struct login_protocol *p = login_protocols; p->name; p++) {
        const char *value = admin_arg_string(&c->request, p->name);
        if (value)
            attributes_command_add(&arena, set, scope.owner, slice_str(p->attribute),
                                   slice_str(strcmp(value, "default") == 0 ? "" : value));
    }
    if (set->n_changes == 0) {
        json_t *data = json_pack("{s:s}", owner_argument(c), arg(c, owner_argument(c)));
        states_show(c, data);
        admin_ok(c, data);
    } else if (admin_attributes_available(c)) {
        c->after = states_show;
        c->finish = admin_confirm_on_all;
        admin_propose(c, &command, owner_argument(c), NULL);
    }
    arena_close(&arena);
}

void admin_protocols(struct admin_call *c)
{
    admin_synced(c, protocols_now);
}
