#include "node/identity/directory/old_login.h"

#include "store/attribute_value.h"
#include "store/domains.h"

#include <inttypes.h>
#include <stdio.h>

bool alias_user_find(struct store_view *v, struct slice address, struct store_account *account_r)
{
    struct slice targets;
    return store_alias_find(v, address, &targets) == 0 && slice_find(targets, 0) == targets.n &&
           store_account_find(v, targets, account_r) == 0;
}

static int64_t number_take(struct slice *text)
{
    return (int64_t)slice_u64_or(slice_word(text), INT64_MAX, 0);
}

bool old_login_find(struct store_view *v, struct slice address, int64_t now_ms, struct store_account *account_r,
                    struct old_login *login_r)
{
    struct arena a = {0};
    struct old_login login;
    if (!alias_user_find(v, address, account_r))
        return false;
    struct slice stored = attribute_value(v, owner_alias(store_address_primary(v, &a, address)), OLD_LOGIN_ATTRIBUTE);
    arena_close(&a);
    login.account = (uint64_t)number_take(&stored);
    login.until_ms = number_take(&stored);
    login.since_s = number_take(&stored);
    if (login.account != account_r->id || now_ms >= login.until_ms)
        return false;
    if (login_r)
        *login_r = login;
    return true;
}

void old_login_change(struct arena *a, struct Merlion__AttributesSet *set, struct slice alias,
                      const struct old_login *login)
{
    char text[72] = "";
    if (login->until_ms)
        snprintf(text, sizeof text, "%" PRIu64 " %" PRId64 " %" PRId64, login->account, login->until_ms,
                 login->since_s);
    attributes_command_add(a, set, owner_alias(alias), SLICE_LITERAL(OLD_LOGIN_ATTRIBUTE), slice_str(text));
}
