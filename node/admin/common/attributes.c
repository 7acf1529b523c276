#include "node/admin/common/attributes.h"

#include "node/core/runtime/address.h"
#include "store/command.pb-c.h"

static const char *addresses_text(unsigned kinds)
{
    if (!(kinds & SCOPE_ALIAS))
        return "user";
    return kinds & SCOPE_USER ? "user or alias" : "alias";
}

static int address_find(struct store_view *v, unsigned kinds, struct admin_scope *scope, struct err_detail *e)
{
    struct store_account account;
    struct slice targets;
    struct slice address = slice_str(scope->name);
    if ((kinds & SCOPE_USER) && store_account_find(v, address, &account) == 0)
        scope->owner = owner_account(account.id);
    else if ((kinds & SCOPE_ALIAS) && store_alias_find(v, address, &targets) == 0)
        scope->owner = owner_alias(address);
    else
        return err_set(e, ERR_NOTFOUND, "no such %s: %s", addresses_text(kinds), scope->name);
    return 0;
}

int admin_scope_parse(struct store_view *v, const char *text, unsigned kinds, struct admin_scope *scope_r,
                      struct err_detail *e)
{
    char ascii[ADDRESS_TEXT_MAX];
    struct store_domain domain;
    struct slice name = admin_lower(address_to_find(v, slice_str(text ? text : "cluster"), ascii), scope_r->name);
    if ((kinds & SCOPE_CLUSTER) && slice_eq(name, SLICE_LITERAL("cluster"))) {
        scope_r->owner = owner_cluster();
        return 0;
    }
    if (!text)
        return err_set(e, ERR_INVALID, "specify %s", kinds & SCOPE_DOMAIN ? "a domain" : "an address");
    if (strchr(text, '@'))
        return kinds & (SCOPE_USER | SCOPE_ALIAS) ? address_find(v, kinds, scope_r, e)
                                                  : err_set(e, ERR_INVALID, "not a domain name: %s", text);
    if (!(kinds & SCOPE_DOMAIN))
        return err_set(e, ERR_INVALID, "not a mail address: %s", text);
    scope_r->owner = owner_domain(name);
    return store_domain_find(v, name, &domain) ? err_set(e, ERR_NOTFOUND, "no such domain: %s", text) : 0;
}

struct store_view *admin_scope_find(struct admin_call *c, const char *argument, unsigned kinds,
                                    struct admin_scope *scope_r)
{
    struct err_detail why;
    const char *text = admin_arg_string(&c->request, argument);
    struct store_view *v = admin_view(c);
    if (!v)
        return NULL;
    int rc = admin_scope_parse(v, text, kinds, scope_r, &why);
    if (rc == 0)
        return v;
    const char *hint = kinds & SCOPE_USER ? "see: mailctl user list" : "see: mailctl alias list";
    bool address = (kinds & (SCOPE_USER | SCOPE_ALIAS)) && (!(kinds & SCOPE_DOMAIN) || (text && strchr(text, '@')));
    admin_fail(c, rc, address ? hint : "see: mailctl domain list", "%s", why.text);
    return NULL;
}

struct store_view *admin_scope_if_possible(struct admin_call *c, const char *argument, unsigned kinds,
                                           struct admin_scope *scope_r)
{
    struct store_view *v = admin_view_if_possible(c);
    return v && admin_scope_parse(v, arg(c, argument), kinds, scope_r, nullptr) == 0 ? v : NULL;
}

json_t *admin_words(struct slice stored)
{
    json_t *words = json_array();
    for (struct slice word = slice_word(&stored); word.n > 0; word = slice_word(&stored))
        json_array_append_new(words, admin_text(word));
    return words;
}

void admin_attribute_set(struct admin_call *c, struct attribute_owner owner, struct slice name, struct slice value,
                         const char *name_key)
{
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    attributes_command_add(arena, attributes_command(arena, &command), owner, name, value);
    admin_propose(c, &command, name_key, NULL);
}

void admin_attribute_replace(struct admin_call *c, const struct admin_attribute_replacement *r, const char *name_key)
{
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(arena, &command);
    set->notify = r->notify;
    attribute_change_expect(arena, attributes_command_add(arena, set, r->owner, r->name, r->after), r->before);
    admin_propose(c, &command, name_key, r->hint);
}

static void first_done(struct admin_call *c)
{
    json_decref(PTR_TAKE(c->answer));
    c->finish = NULL;
    c->then(c);
}

void admin_propose_first(struct admin_call *c, const admin_command *command, const char *name_key, admin_handler *then)
{
    c->then = then;
    c->finish = first_done;
    c->audit.more_follows = true;
    admin_propose(c, command, name_key, NULL);
}
