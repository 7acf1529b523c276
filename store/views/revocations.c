/* Reads revocation lists (store/revocations.h). Any thread. */
#include "store/revocations.h"

#include "store/account_identity.h"
#include "store/hidden.h"

static struct revocations list_get(struct store_view *v, struct slice name)
{
    char key[REVOCATIONS_KEY_SIZE];
    struct slice record = {};
    (void)store_setting_get(v, revocations_key(name, key), &record);
    return revocations_read(record);
}

struct revocations store_revocations(struct store_view *v, struct slice owner)
{
    char text[IDENTITY_TEXT_SIZE];
    struct store_account a;
    const bool is_user = slice_find(owner, '@') < owner.n && store_account_find_any(v, owner, &a) == 0;
    return list_get(v, is_user ? account_ref_make(v, &a, text).identity : owner);
}

bool store_is_revoked(struct store_view *v, struct slice owner, uint64_t digest)
{
    const struct revocations own = store_revocations(v, owner);
    const struct revocations earlier = list_get(v, owner);
    struct store_account a;
    const bool is_next_owner = !own.password && store_account_find(v, owner, &a) == 0;
    return revocations_have(&own, digest) || revocations_have(&earlier, digest) ||
           (is_next_owner && revocations_have(&earlier, grant_digest_left(digest)));
}
