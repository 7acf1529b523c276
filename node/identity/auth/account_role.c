#include "node/identity/auth/account_role.h"

enum { ROLE_NAME_MAX = 32 };

enum admin_role role_read(struct reader *r)
{
    char text[ROLE_NAME_MAX + 1] = "";
    if (read_u8(r) != GRANT_VERSION)
        return ROLE_NONE;
    struct slice name = read_bytes(r, ROLE_NAME_MAX);
    if (name.n)
        memcpy(text, name.p, name.n);
    return admin_role_parse(text);
}

enum admin_role account_role(struct store_view *v, uint64_t account)
{
    struct reader r = {.in = role_stored(v, account)};
    enum admin_role role = role_read(&r);
    return role == ROLE_NONE ? ROLE_USER : role;
}
