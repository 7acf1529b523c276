/* Account part: the account's address, its aliases and its memberships of lists. */
#include "store/account/part.h"
#include "store/apply/address_release.h"
#include "store/apply/domain_limits.h"

static void drop(struct store *s, struct account *a)
{
    domain_users_remove(s, a->r.address);
    address_release(s, a->r.address);
}

static size_t address_move(struct store *s, struct account *a, struct slice old_address)
{
    struct key k;
    batch_del(s, TABLE_ADDRESS, key_address(&k, old_address));
    struct buf *b = batch_value(s);
    record_address_write(b, &(struct address_record){.kind = ADDRESS_USER, .account = a->id});
    batch_insert(s, TABLE_ADDRESS, key_address(&k, a->r.address), buf_slice(b));
    return 0;
}

// clang-format off
ACCOUNT_PART(addresses,
    .usage = NOTHING("small and bounded"),
    .check = NOTHING("checked with the account's mail"),
    .drop = drop,
    .purge = NOTHING("the sweep of store/removal.h does it"),
    .hold = NOTHING("not mail"),
    .rename = address_move,
    .stream = NULL);
