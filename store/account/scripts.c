/* Account part: Sieve scripts, the forward, the vacation reply, and the keys that suppress repeated replies. */
#include "store/account/part.h"
#include "store/apply/sieve_state.h"
#include "store/check/scrub.h"

static void drop(struct store *s, struct account *a)
{
    scripts_drop(s, (struct script_owner){.kind = SCRIPT_OWNER_ACCOUNT, .account = a->id});
    sieve_keys_abandon(s, a->id);
}

// clang-format off
ACCOUNT_PART(scripts,
    .usage = NOTHING("small and bounded"),
    .check = scrub_sieve,
    .drop = drop,
    .purge = NOTHING("sieve_keys_purge does it"),
    .hold = NOTHING("not mail"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = NULL);
