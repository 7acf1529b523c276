#include "node/identity/access/credentials.h"

#include "node/identity/access/role_grant.h"
#include "node/identity/auth/admission.h"
#include "node/identity/directory/address_tenure.h"
#include "store/safe_defaults.h"

#define TOKEN_ACTOR "token:" /* followed by the token's name */

static bool token_is_admitted(struct store_view *v, const struct token_record *record, const struct grant *grant,
                              struct slice client, int64_t now_ms)
{
    struct slice domains[PRINCIPAL_DOMAINS_MAX];
    for (unsigned i = 0; i < grant->domain_n; i++)
        domains[i] = slice_str(grant->domains[i].name);
    struct credential c = {.kind = CREDENTIAL_API_TOKEN,
                           .account = token_follows_maker(v, record) ? token_maker(v, record) : 0,
                           .client = client,
                           .issued_ms = record->created_ms,
                           .expires_ms = record->expires_ms,
                           .domains = domains,
                           .domain_n = grant->domain_n,
                           .read_only = grant->role == ROLE_AUDITOR};
    return token_standing(v, record) == TOKEN_ACTIVE && credential_admit(v, &c, NULL, now_ms) == ADMITTED;
}

int principal_of_token(struct store_view *v, struct slice token, struct slice client, int64_t now_ms,
                       struct principal *p_r)
{
    char text[TOKEN_KEY_SIZE];
    struct slice stored;
    struct token_record record;
    struct grant grant;
    struct slice key = token_key_of_text(token, text);
    *p_r = (struct principal){0};
    if (key.n == 0 || store_attribute_get(v, owner_cluster(), key, &stored) || !token_record_decode(stored, &record) ||
        !token_record_matches(&record, token) || !grant_decode(v, record.grant, &grant) ||
        !token_is_admitted(v, &record, &grant, client, now_ms))
        return ERR_DENIED;
    snprintf(p_r->name, sizeof p_r->name, TOKEN_ACTOR "%s", text + strlen(TOKEN_PREFIX));
    p_r->fresh = true;
    grant_to_principal(&grant, p_r);
    return 0;
}

uint64_t token_maker(struct store_view *v, const struct token_record *t)
{
    struct store_account a;
    if (t->maker)
        return t->maker;
    bool named = slice_find(t->created_by, '@') < t->created_by.n && store_account_find(v, t->created_by, &a) == 0;
    return named && a.created_ms <= t->created_ms && address_tenure_start(v, &a) <= t->created_ms / 1000 ? a.id : 0;
}

bool token_is_personal(const struct token_record *t)
{
    /* A record without a maker may still name one: it is from before format 4, or from another cluster. */
    bool names_user =
        slice_find(t->created_by, '@') < t->created_by.n && !slice_istarts(t->created_by, SLICE_LITERAL(TOKEN_ACTOR));
    return (t->maker || names_user) && !token_has_program_mark(t);
}

bool token_follows_maker(struct store_view *v, const struct token_record *t)
{
    return store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS && token_is_personal(t);
}

enum token_standing token_maker_standing(struct store_view *v, const struct token_record *t)
{
    struct store_account maker;
    if (store_account_get(v, token_maker(v, t), &maker) != 0 || account_role(v, maker.id) != ROLE_ADMINISTRATOR)
        return TOKEN_ENDED;
    return account_admit(v, &maker, NULL) == ADMITTED ? TOKEN_ACTIVE : TOKEN_PAUSED;
}

enum token_standing token_standing(struct store_view *v, const struct token_record *t)
{
    return token_follows_maker(v, t) ? token_maker_standing(v, t) : TOKEN_ACTIVE;
}

struct slice principal_token(const struct principal *p)
{
    bool is_token = !p->account && strncmp(p->name, TOKEN_ACTOR, strlen(TOKEN_ACTOR)) == 0;
    return slice_str(is_token ? p->name + strlen(TOKEN_ACTOR) : "");
}

bool token_get(struct store_view *v, struct slice name, struct token_record *t_r)
{
    char text[TOKEN_KEY_SIZE];
    struct slice stored;
    struct slice key = token_key(name, text);
    return key.n > 0 && store_attribute_get(v, owner_cluster(), key, &stored) == 0 && token_record_decode(stored, t_r);
}

uint64_t principal_maker(struct store_view *v, const struct principal *p)
{
    struct token_record record;
    return token_get(v, principal_token(p), &record) ? token_maker(v, &record) : p->account;
}

int principal_of_account(struct store_view *v, uint64_t account, struct principal *p_r)
{
    struct store_account a;
    struct grant grant;
    *p_r = (struct principal){0};
    if (store_account_get(v, account, &a))
        return ERR_NOTFOUND;
    snprintf(p_r->name, sizeof p_r->name, "%.*s", (int)a.address.n, (const char *)a.address.p);
    p_r->account = account;
    p_r->role = ROLE_USER;
    if (grant_decode(v, role_stored(v, account), &grant))
        grant_to_principal(&grant, p_r);
    return 0;
}
