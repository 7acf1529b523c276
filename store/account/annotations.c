/* Account part: annotations of mailboxes and of the server (RFC 5464). */
#include "store/account/part.h"
#include "store/check/scrub.h"

static void check(struct scrub *c)
{
    scrub_expect(c, c->count[TABLE_NOTE] == c->notes, "annotation without mailbox", 0);
}

// clang-format off
ACCOUNT_PART(annotations,
    .usage = NOTHING("limited by ACCOUNT_EXTRA_MAX"),
    .check = check,
    .drop = NOTHING("deleted with each mailbox"),
    .purge = NOTHING("nothing is left"),
    .hold = NOTHING("not mail"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = NULL);
