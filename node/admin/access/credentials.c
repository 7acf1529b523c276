#include "node/admin/access/credentials.h"

#include "node/admin/access/role_grant.h"
#include "node/admin/access/token_record.h"

int principal_of_token(struct store_view *v, struct slice token, int64_t now_ms, struct principal *p_r)
{
    char text[TOKEN_KEY_SIZE];
    struct slice stored;
    struct token_record record;
    struct grant grant;
    struct slice key = token_key_of_text(token, text);
    *p_r = (struct principal){0};
    if (key.n == 0 || store_attribute_get(v, owner_cluster(), key, &stored) || !token_record_decode(stored, &record) ||
        !token_record_matches(&record, token) || token_record_expired(&record, now_ms) ||
        !grant_decode(v, record.grant, &grant))
        return ERR_DENIED;
    snprintf(p_r->name, sizeof p_r->name, "token:%s", text + strlen(TOKEN_PREFIX));
    p_r->fresh = true;
    grant_to_principal(&grant, p_r);
    return 0;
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
