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
static size_t renamed(struct store *s, struct account *a, struct slice old_address)
{
    (void)old_address;
    return members_notify(s, a->id);
}

// clang-format off
ACCOUNT_PART(shares,
    .usage = NOTHING("shared mail counts for its owner"),
    .check = check,
    .drop = drop,
    .purge = account_shares_end,
    .hold = NOTHING("not mail"),
    .rename = renamed,
    .stream = NULL);
