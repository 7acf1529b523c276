#include "node/auth/account_role.h"

#include "base/hash.h"

#include <inttypes.h>
#include <stdio.h>

enum { ROLE_NAME_MAX = 32 };

struct slice role_key(uint64_t account, char key_r[ROLE_KEY_SIZE])
{
    snprintf(key_r, ROLE_KEY_SIZE, ROLE_PREFIX "%016" PRIx64, account);
    return slice_str(key_r);
}

uint64_t role_key_account(struct slice key)
{
    uint8_t id[sizeof(uint64_t)];
    bool valid = key.n == ROLE_KEY_SIZE - 1 && hex_decode(slice_from(key, strlen(ROLE_PREFIX)), id, sizeof id) == 0;
    return valid ? get_be64(id) : 0;
}

struct slice role_stored(struct store_view *v, uint64_t account)
{
    char key[ROLE_KEY_SIZE];
    struct slice stored;
    store_attribute_get(v, owner_cluster(), role_key(account, key), &stored);
    return stored;
}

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
