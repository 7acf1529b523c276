/* The arguments that the operations on roles, API tokens and links share. Main loop. */
#include "base/hash.h"
#include "base/json.h"
#include "node/admin/common/attributes.h"
#include "node/admin/roles/roles.h"
#include "protocol/admin/duration.h"
#include "store/command.pb-c.h"
#include "store/domains.h"

static int domains_read(struct store_view *v, const struct admin_call *c, struct grant *g, struct err_detail *e)
{
    JSON_EACH(item, json_object_get(c->request.args, "domain")) {
        struct admin_scope scope;
        const char *text = json_string_value(item);
        int rc = admin_scope_parse(v, text, SCOPE_DOMAIN, &scope, e);
        if (rc == 0)
            grant_add_domain(g, v, store_domain_primary(v, scope.owner.name));
        /* Another customer's domain must look like one that does not exist. */
        if (c->principal.confined && (rc || !grant_is_within(g, &c->principal)))
            return err_set(e, ERR_DENIED, "%s is not one of your domains", text);
        if (rc)
            return rc;
    }
    return 0;
}

/* False: all domains have an id. */
static bool ids_propose(struct admin_call *c, const struct grant *g, admin_handler *again)
{
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(arena, &command);
    for (unsigned i = 0; i < g->domain_n; i++) {
        uint64_t id;
        random_bytes(&id, sizeof id);
        if (g->domains[i].id == 0)
            domain_id_propose(arena, set, slice_str(g->domains[i].name), id | 1);
    }
    bool missing = set->n_changes > 0 && !c->request.preview;
    if (missing && c->tries++ > 0)
        admin_fail(c, ERR_CONFLICT, "try again", "a domain was changed at the same time, or has too many attributes");
    else if (missing)
        admin_propose_first(c, &command, "role", again);
    return missing;
}

bool admin_grant_from_call(struct admin_call *c, struct grant *g_r, admin_handler *again)
{
    struct err_detail e;
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    size_t domain_n = json_array_size(json_object_get(c->request.args, "domain"));
    int rc = grant_init(g_r, admin_arg_string(&c->request, "role"), domain_n, &e);
    if (rc == 0)
        rc = domains_read(v, c, g_r, &e);
    if (rc == 0 && !grant_is_managed_by(g_r, &c->principal))
        rc = err_set(&e, ERR_DENIED, "you cannot grant more than your own role in your own domains");
    if (rc)
        admin_fail(c, rc, rc == ERR_NOTFOUND ? "see: mailctl domain list" : "see: mailctl role grant --help", "%s",
                   e.text);
    return rc == 0 && !ids_propose(c, g_r, again);
}

/* is_end: a day without a time stands for its end. */
static bool future_from_call(struct admin_call *c, const char *name, int64_t now_ms, bool is_end, int64_t *ms_r)
{
    const char *text = admin_arg_string(&c->request, name);
    char option[32];
    if (!text)
        return true;
    *ms_r = 0;
    if (strcmp(text, "never") == 0)
        return true;
    if (future_time_parse(text, now_ms, is_end, ms_r) == 0 && *ms_r > now_ms)
        return true;
    snprintf(option, sizeof option, "%s", name);
    for (char *p = option; (p = strchr(p, '_'));)
        *p = '-';
    return admin_refuse(
        c, ERR_INVALID, NULL,
        "--%s %s: expected a duration such as 12h or 90d, or a future time such as \"2030-06-30 18:00\"", option, text);
}

bool admin_expires_from_call(struct admin_call *c, int64_t now_ms, int64_t *ms_r)
{
    return future_from_call(c, "expires", now_ms, false, ms_r);
}

bool admin_end_from_call(struct admin_call *c, const char *name, int64_t now_ms, int64_t *ms_r)
{
    return future_from_call(c, name, now_ms, true, ms_r);
}
