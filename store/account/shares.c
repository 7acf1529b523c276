/* Account part: the rights that the account has given and received, and each member's own \Seen. */
#include "store/account/part.h"
#include "store/apply/state.h"
#include "store/check/scrub.h"

static void check(struct scrub *c)
{
    scrub_shares(c);
    scrub_expect(c, c->count[TABLE_READER] == c->readers, "reader without share", 0);
    scrub_expect(c, c->count[TABLE_RIGHTS] == c->rights, "rights without mailbox", 0);
}

static void drop(struct store *s, struct account *a)
{
    members_end(s, a->id);
}

/* To its members, the account's mailboxes have other names now. */
static size_t members_notify(struct store *s, struct account *a, struct slice old_address)
{
    (void)old_address;
    struct key k;
    struct slice key;
    struct slice value;
    uint64_t members[STORE_SHARES_MAX];
    size_t n = 0;
    for (bool has = batch_seek(s, TABLE_SHARE, key_u64(&k, a->id), &key, &value);
         has && get_be64(key.p) == a->id && n < STORE_SHARES_MAX; has = batch_next(s, TABLE_SHARE, &key, &value))
        members[n++] = get_be64(key.p + 8);
    news_many(s, a->id, members, n);
    return n;
}

// clang-format off
ACCOUNT_PART(shares,
    .usage = NOTHING("shared mail counts for its owner"),
    .check = check,
    .drop = drop,
    .purge = account_shares_end,
    .hold = NOTHING("not mail"),
    .rename = members_notify,
    .stream = NULL);
