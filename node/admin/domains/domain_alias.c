/* mailctl domain alias add, list and remove. Main loop. */
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/admin/domains/dkim.h"
#include "node/identity/access/access_walk.h"
#include "node/admin/common/mentions.h"
#include "node/admin/common/rename.h"
#include "node/admin/common/text_check.h"
#include "node/admin/domains/domain_claim.h"
#include "node/admin/domains/domain_removal.h"
#include "node/admin/steps.h"
#include "node/core/settings/dkim_keys.h"
#include "store/command.pb-c.h"
#include "store/domains.h"

enum { PAGE_DOMAINS = 400 }; /* read for one answer */

/* ---- add ---- */

static bool has_keys(struct store_view *v, const char *domain)
{
    char setting[300];
    struct slice text;
    return dkim_keys_setting(slice_str(domain), setting, sizeof setting) &&
           store_setting_get(v, slice_str(setting), &text) == 0;
}

static void added_describe(struct admin_call *c, json_t *data)
{
    json_object_set_new(data, "domain", json_string(arg(c, "domain")));
    admin_note(data, json_sprintf("Publish the records that mailctl domain dns %s prints.", arg(c, "name")));
}

static void added(struct admin_call *c)
{
    struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
    bool needs_keys = v && has_keys(v, arg(c, "domain")) && !has_keys(v, arg(c, "name"));
    if (!needs_keys) {
        admin_ok(c, c->answer);
        return;
    }
    /* The second command makes the same answer again. */
    json_decref(c->answer);
    c->finish = NULL;
    admin_dkim_generate(c);
}

static void add_now(struct admin_call *c)
{
    COMMAND(DomainAliasAdd, domain_alias_add, DOMAIN_ALIAS_ADD);
    if (!text_check_argument(c, "name"))
        return;
    op.name = arg(c, "name");
    op.domain = arg(c, "domain");
    c->after = added_describe;
    c->finish = added;
    admin_propose(c, &command, "name", "the alias comes first, then the domain; see: mailctl domain list");
}

static void name_claim(struct admin_call *c)
{
    domain_claim_check(c, "name", add_now);
}

static void domain_alias_add(struct admin_call *c)
{
    rename_begin(c, name_claim);
}

/* ---- list ---- */

struct page {
    struct store_view *v;
    json_t *data, *rows;
    unsigned read;
};

static void row_add(struct page *p, struct slice alias)
{
    struct store_domain_rename r;
    bool renaming = store_domain_rename_get(p->v, &r) && slice_eq(r.from, alias);
    json_array_append_new(p->rows, json_pack("{s:o, s:o, s:s}", "name", admin_text(alias), "domain",
                                             admin_text(store_domain_primary(p->v, alias)), "state",
                                             renaming ? "renaming" : "active"));
}

static bool domain_visit(void *arg, const struct store_domain *d)
{
    struct page *p = arg;
    if (store_domain_is_alias(p->v, d->name))
        row_add(p, d->name);
    if (++p->read == PAGE_DOMAINS)
        json_object_set_new(p->data, "after", admin_text(d->name));
    return p->read < PAGE_DOMAINS;
}

static void list_now(struct admin_call *c)
{
    struct slice domain = slice_str(arg(c, "domain"));
    struct page p = {.v = admin_list_view(c)};
    if (!p.v)
        return;
    p.rows = json_array();
    p.data = json_pack("{s:o}", "aliases", p.rows);
    struct slice rest = store_domain_aliases(p.v, store_domain_primary(p.v, domain));
    for (struct slice alias = slice_word(&rest); alias.n > 0; alias = slice_word(&rest))
        row_add(&p, alias);
    if (domain.n == 0)
        access_domain_each(p.v, &c->principal, slice_first(slice_str(arg(c, "after")), 253), domain_visit, &p);
    admin_ok(c, p.data);
}

static void domain_alias_list(struct admin_call *c)
{
    rename_begin(c, list_now);
}

/* ---- remove ---- */

static json_t *remaining_find(const struct admin_call *c)
{
    json_t *found = json_array();
    mentions_find(c->host->services->store, arg(c, "name"), found);
    return found;
}

ADMIN_COROUTINE(removed)
{
    domain_removal_wait(c, arg(c, "name"), c->answer);
    json_t *remaining = admin_scan(c, remaining_find);
    rename_remaining(c, json_incref(remaining), arg(c, "name"));
    admin_ok(c, c->answer);
}

static void identity_warn(struct admin_call *c, json_t *data)
{
    rename_identity_note(data, arg(c, "name"));
}

static void remove_now(struct admin_call *c)
{
    COMMAND(DomainAliasRemove, domain_alias_remove, DOMAIN_ALIAS_REMOVE);
    if (!domain_removal_allowed(c, arg(c, "name")))
        return;
    op.name = arg(c, "name");
    if (rename_has_identity_service(c, op.name))
        c->after = identity_warn;
    c->finish = removed;
    admin_propose(c, &command, "name", "see: mailctl domain alias list");
}

static void domain_alias_remove(struct admin_call *c)
{
    rename_begin(c, remove_now);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(domain_alias_add, 330, domain_alias_add,
    .name = "domain alias add",
    .summary = "Give a domain a second name",
    .about = "Every address of the domain also exists at the alias: it receives mail there, may send as it, and may log "
             "in with it. The alias has no users, aliases or catch-all of its own. If the domain has DKIM keys, keys "
             "are generated for the alias too.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain alias add example.net example.org\nmailctl domain dns example.net\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the alias"},
             {"domain", ADMIN_STRING, REQUIRED, .help = "the local domain that it stands for"}},
    .destroys = NOTHING,
    .done = "Mail for %s is now accepted.\n",
    .route = {"POST", "/domain-aliases", "{name, domain}"},
    .access = {ADMINISTRATORS_ONLY})

ADMIN_OPERATION(domain_alias_list, 340, domain_alias_list,
    .name = "domain alias list",
    .looks = true,
    .summary = "List the domain aliases",
    .about = "The state is `renaming` for the old name of a domain whose rename is not complete, and `active` otherwise.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain alias list\nmailctl domain alias list example.org\n",
    .args = {{"domain", ADMIN_STRING, .positional = true, .help = "only the aliases of this domain"}, AFTER},
    .rows = "aliases",
    .columns = {{"name", "ALIAS", ADMIN_TEXT}, {"domain", "DOMAIN", ADMIN_TEXT}, {"state", "STATE", ADMIN_TEXT}},
    .route = {"GET", "/domain-aliases", "{aliases:[{name, domain, state}], after?}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, BY_DOMAIN, .free = "after"})

ADMIN_OPERATION(domain_alias_remove, 350, domain_alias_remove,
    .name = "domain alias remove",
    .destroys = "the DKIM keys of the domain alias",
    .preview = PREVIEW(domain_alias_removal),
    .summary = "Remove a domain alias and its DKIM keys",
    .about = "Users and their mail are not affected. Aliases, catch-alls, forwards, settings and Sieve redirects that "
             "name an address in the alias keep reaching the same user. Allow entries, spoofing exceptions and relay "
             "senders for it are removed. The output names the places that still spell the name out.",
    .manual = "guide/domains.md",
    .examples = "mailctl domain alias remove example.net\n",
    .args = {{"name", ADMIN_STRING, REQUIRED, .idn = true, .help = "the alias"}},
    .confirm = "Stop accepting mail for %s?",
    .done = "Removed domain alias %s.\n",
    .route = {"DELETE", "/domain-aliases/{name}", "{name, " REMAINING_FIELDS "}"},
    .access = {.flags = RULE_SENSITIVE})
