#include "node/identity/auth/second_factor.h"

#include "node/identity/auth/account_role.h"
#include "node/identity/auth/totp_state.h"
#include "store/attribute_value.h"
#include "store/domains.h"
#include "store/safe_defaults.h"

#define ALL "all"

unsigned second_factor_word_parse(struct slice word)
{
    for (enum admin_role role = ROLE_USER + 1; role < ROLE_COUNT; role++)
        if (slice_eq(word, slice_str(admin_role_name(role))))
            return 1U << role;
    return slice_eq(word, SLICE_LITERAL(ALL)) ? SECOND_FACTOR_ALL : 0;
}

unsigned second_factor_roles_parse(struct store_view *v, struct slice words)
{
    unsigned roles = 0;
    for (struct slice word = slice_word(&words); word.n > 0; word = slice_word(&words)) {
        unsigned named = second_factor_word_parse(word);
        roles |= named ? named : SECOND_FACTOR_ALL;
    }
    return roles == SECOND_FACTOR_ALL || store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS ? roles : 0;
}

void second_factor_roles_format(unsigned roles, struct buf *out)
{
    const char *separator = "";
    if (roles == SECOND_FACTOR_ALL) {
        buf_append_str(out, ALL);
        return;
    }
    for (enum admin_role role = ROLE_COUNT - 1; role > ROLE_USER; role--)
        if (roles & 1U << role) {
            buf_printf(out, "%s%s", separator, admin_role_name(role));
            separator = " ";
        }
}

unsigned second_factor_roles_of(struct store_view *v, struct attribute_owner owner)
{
    return second_factor_roles_parse(v, attribute_value(v, owner, SECOND_FACTOR_ATTRIBUTE));
}

unsigned second_factor_roles_always(struct store_view *v)
{
    return store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS ? SECOND_FACTOR_ALL - (1U << ROLE_USER) : 0;
}

bool second_factor_required_by_policy(struct store_view *v, const struct store_account *a)
{
    struct slice domain = store_domain_primary(v, slice_from(a->address, slice_find(a->address, '@') + 1));
    unsigned roles = second_factor_roles_of(v, owner_cluster()) | second_factor_roles_of(v, owner_domain(domain));
    return roles != 0 && (roles & 1U << account_role(v, a->id)) != 0;
}

bool second_factor_required(struct store_view *v, const struct store_account *a)
{
    return (second_factor_roles_always(v) & 1U << account_role(v, a->id)) != 0 ||
           second_factor_required_by_policy(v, a);
}

bool second_factor_required_of_login(struct store_view *v, const struct store_account *a, const struct web_login *login)
{
    return login->privileged ? second_factor_required(v, a) : second_factor_required_by_policy(v, a);
}

bool second_factor_guards_password(struct store_view *v, const struct store_account *a)
{
    return (store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS && second_factor_enrolled(v, a->id)) ||
           second_factor_required_by_policy(v, a);
}

bool second_factor_enrolled(struct store_view *v, uint64_t account)
{
    struct totp_state state;
    struct slice value = attribute_value(v, owner_account(account), ATTRIBUTE_TOTP);
    return totp_state_decode(value, &state) != 0 || state.secret.n > 0;
}

enum second_factor_verdict second_factor_of_login(struct store_view *v, uint64_t account, const struct web_login *login)
{
    struct store_account a;
    if (store_account_get(v, account, &a) != 0)
        return SECOND_FACTOR_UNPROVEN;
    if (login->oidc)
        return SECOND_FACTOR_SATISFIED;
    if (!second_factor_enrolled(v, account))
        return second_factor_required_of_login(v, &a, login) ? SECOND_FACTOR_ENROLL : SECOND_FACTOR_SATISFIED;
    return login->second_factor || !second_factor_guards_password(v, &a) ? SECOND_FACTOR_SATISFIED
                                                                         : SECOND_FACTOR_UNPROVEN;
}
