#include "node/admin/sieve/script_owner.h"

#include <stdio.h>
#include <stdlib.h>
#include <utf8proc.h>

const char *const script_role_names[] = {"none", "active", "before", "after"};

int script_owner_find(struct store_view *v, const char *name, struct named_owner *owner_r)
{
    struct store_account account;
    struct store_domain domain;
    struct slice lower = admin_lower(name, owner_r->name);

    if (strcmp(owner_r->name, SCRIPT_OWNER_CLUSTER_NAME) == 0) {
        owner_r->id = (struct script_owner){.kind = SCRIPT_OWNER_CLUSTER};
        return 0;
    }
    if (!strchr(name, '@')) {
        owner_r->id = (struct script_owner){.kind = SCRIPT_OWNER_DOMAIN, .domain = lower};
        return store_domain_find(v, lower, &domain) == 0 ? 0 : ERR_NOTFOUND;
    }
    bool found = store_account_find(v, lower, &account) == 0;
    owner_r->id = (struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = found ? account.id : 0};
    return found ? 0 : ERR_NOTFOUND;
}

struct slice script_owner_name(struct store_view *v, const struct script_owner *owner)
{
    struct store_account account;
    if (owner->kind == SCRIPT_OWNER_ACCOUNT)
        return store_account_get(v, owner->account, &account) == 0 ? account.address : SLICE_LITERAL("");
    return owner->kind == SCRIPT_OWNER_DOMAIN ? owner->domain : SLICE_LITERAL(SCRIPT_OWNER_CLUSTER_NAME);
}

Merlion__ScriptOwner script_owner_encode(const struct named_owner *owner)
{
    Merlion__ScriptOwner encoded = MERLION__SCRIPT_OWNER__INIT;
    encoded.account = owner->id.account;
    encoded.cluster = owner->id.kind == SCRIPT_OWNER_CLUSTER;
    if (owner->id.kind == SCRIPT_OWNER_DOMAIN)
        encoded.domain = (char *)owner->name;
    return encoded;
}

json_t *script_owner_cursor(const struct script_owner *owner)
{
    if (owner->kind == SCRIPT_OWNER_ACCOUNT)
        return json_sprintf("a%llu", (unsigned long long)owner->account);
    if (owner->kind == SCRIPT_OWNER_DOMAIN)
        return json_sprintf("d%.*s", (int)owner->domain.n, (const char *)owner->domain.p);
    return json_string("c");
}

const struct script_owner *script_owner_cursor_parse(const char *text, struct script_owner *owner_r)
{
    enum { DOMAIN_MAX = 253 };
    if (!text)
        return NULL;
    struct slice rest = slice_from(slice_str(text), 1);
    *owner_r = (struct script_owner){.kind = SCRIPT_OWNER_CLUSTER};
    if (text[0] == 'd')
        *owner_r = (struct script_owner){.kind = SCRIPT_OWNER_DOMAIN, .domain = slice_first(rest, DOMAIN_MAX)};
    else if (text[0] == 'a' && slice_u64(rest, UINT64_MAX, &owner_r->account) == 0)
        owner_r->kind = SCRIPT_OWNER_ACCOUNT;
    return owner_r;
}

struct store_view *script_owner_view(struct admin_call *c, const char *argument, struct named_owner *owner_r)
{
    const char *name = admin_arg_string(&c->request, argument);
    bool users_only = strcmp(argument, "address") == 0;
    struct store_view *v = admin_view(c);

    *owner_r = (struct named_owner){0};
    if (!v)
        return NULL;
    if (!name || ((!users_only || strchr(name, '@')) && script_owner_find(v, name, owner_r) == 0))
        return v;
    if (owner_r->id.kind == SCRIPT_OWNER_DOMAIN)
        admin_fail(c, ERR_NOTFOUND,
                   "the owner is a user's address, a domain (mailctl domain list), or the word cluster",
                   "no such domain: %s", name);
    else
        admin_fail(c, ERR_NOTFOUND, "see: mailctl user list", "no such user: %s", name);
    return NULL;
}

bool script_name_normalize(const char *name, char out[STORE_SCRIPT_NAME_MAX + 1])
{
    bool plausible = strlen(name) <= (size_t)4 * STORE_SCRIPT_NAME_MAX;
    char *nfc = plausible ? (char *)utf8proc_NFC((const utf8proc_uint8_t *)name) : NULL;
    bool valid = nfc && store_script_name_valid(slice_str(nfc));
    snprintf(out, STORE_SCRIPT_NAME_MAX + 1, "%s", valid ? nfc : "");
    free(nfc);
    return valid;
}
