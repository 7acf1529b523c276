/* mailctl domain add, list and remove. Main loop. */
#include "node/admin/common/commands.h"
#include "node/identity/access/access_walk.h"
#include "node/admin/common/mail.h"
#include "node/identity/references/referrers.h"
#include "node/admin/common/text_check.h"
#include "node/admin/domains/domain_claim.h"
#include "node/admin/domains/domain_removal.h"
#include "node/admin/steps.h"
#include "store/old_server.h"
#include "store/domains.h"
#include "store/safe_defaults.h"

#include <stdio.h>

static void domain_add_now(struct admin_call *c)
{
    const char *to = arg(c, "catch_all");
    if (!text_check_argument(c, "name") || !text_check_argument(c, "catch_all"))
        return;
    struct store_view *v = to[0] && strcmp(to, "none") != 0 ? admin_view_if_possible(c) : NULL;
    if (v && admin_address_is_unknown(v, to)) {
        admin_fail(c, ERR_NOTFOUND, "add it first, or see: mailctl user list, mailctl alias list",
                   "no such user or alias: %s", to);
        return;
    }
    COMMAND(DomainAdd, domain_add, DOMAIN_ADD);
    op.name = arg(c, "name");
    op.catch_all = arg(c, "catch_all");
    admin_propose(c, &command, "name", NULL);
}

static void name_claim(struct admin_call *c)
{
    domain_claim_check(c, "name", domain_add_now);
}

static json_t *referrers_scan(const struct admin_call *c)
{
    char pattern[ADMIN_ADDRESS_MAX];
    snprintf(pattern, sizeof pattern, "@%s", arg(c, "name"));
    return referrers_find(c->host->services->store, &c->principal, pattern);
}

ADMIN_COROUTINE(domain_remove_begin)
{
    COMMAND(DomainRemove, domain_remove, DOMAIN_REMOVE);
    op.name = arg(c, "name");
    if (!domain_removal_allowed(c, op.name))
        return;
    const bool sweeps = admin_format(c) >= STORE_FORMAT_SAFE_DEFAULTS;
    const char *fate = !sweeps ? "still points into this domain, which is now remote"
                       : store_domain_is_alias(admin_view(c), slice_str(op.name)) ? "now names the primary domain"
                                                                                  : "no longer points into this domain";
    const json_t *found = admin_scan(c, referrers_scan);
    if (!admin_commit(c, &command, "name",
                      "see: mailctl domain list, mailctl user list DOMAIN, mailctl alias list DOMAIN"))
        return;
    json_object_set_new(admin_result(c), "notes", referrers_notes(found, fate));
    domain_removal_wait(c, op.name, admin_result(c));
    admin_done(c);
}

static bool domain_row(void *arg, const struct store_domain *d)
{
    struct rows *r = arg;
    struct slice primary = store_domain_primary(r->view, d->name);
    struct slice old_server = store_old_server(r->view, d->name);
    json_t *row = json_pack("{s:o, s:o, s:o, s:o}", "name", admin_text(d->name), "catch_all", admin_text(d->catch_all),
                            "old_server", admin_text(old_server), "alias_of",
                            admin_text(slice_eq(primary, d->name) ? SLICE_LITERAL("") : primary));
    return admin_row_add(r, row, "name", d->name.n + d->catch_all.n + primary.n + old_server.n);
}

static void domain_fill(struct store_view *v, struct rows *rows)
{
    access_domain_each(v, rows->principal, rows->after, domain_row, rows);
}

static void domain_list(struct admin_call *c)
{
    admin_list_answer(c, "domains", domain_fill);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_add, 150, name_claim,
    .name = "domain add",
    .barrier = BARRIER_REQUIRED,
    .summary = "Accept mail for a domain",
    .about = "Mail to unknown users is delivered to the catch-all address, if the domain has one. To change that "
             "address, add the domain again with --catch-all; `none` removes it.",
    .examples = "mailctl domain add example.org\nmailctl domain add example.org --catch-all ann@example.org\n"
                "mailctl domain add example.org --catch-all none\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"},
             {"catch_all", ADMIN_STRING, .idn = true, .help = "address that gets mail for unknown users, or none"}},
    .destroys = NOTHING,
    .done = "Mail for %s is now accepted. Next: mailctl user add NAME@DOMAIN\n",
    .route = {"POST", "/domains", "{name}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(domain_list, 160, domain_list,
    .name = "domain list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the domains",
    .about = "",
    .examples = "mailctl domain list\n",
    .args = {AFTER},
    .rows = "domains",
    .columns = {{"name", "DOMAIN", ADMIN_TEXT}, {"catch_all", "CATCH-ALL", ADMIN_TEXT},
                {"alias_of", "ALIAS OF", ADMIN_TEXT}, {"old_server", "OLD SERVER", ADMIN_TEXT}},
    .route = {"GET", "/domains", "{domains:[{name, catch_all, old_server, alias_of}], after?}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, .free = "after"})

ADMIN_OPERATION(domain_remove, 170, domain_remove_begin,
    .name = "domain remove",
    .barrier = BARRIER_REQUIRED,
    .destroys = "the domain's settings, scripts and keys",
    .preview = PREVIEW(domain_removal),
    .summary = "Stop accepting mail for a domain",
    .about = "Refused while the domain has users, aliases, domain aliases or a route `@DOMAIN` in `queue.routes`.\n\n"
             "Its addresses are removed from aliases, catch-alls, forwards and settings, and Sieve scripts stop sending "
             "to them, so that the domain's next owner gets nothing. The output names the references. If the same "
             "people have moved to another provider, add them again.",
    .examples = "mailctl domain remove example.org\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the domain"}},
    .confirm = "Stop accepting mail for %s?",
    .done = "Removed domain %s.\n",
    .route = {"DELETE", "/domains/{name}", "{name}"},
    .access = {.flags = RULE_SENSITIVE})
