/* Account part: the JMAP index, and JMAP's own objects such as identities and submissions (store/email.h). */
#include "store/account/part.h"
#include "store/apply/email_state.h"
#include "store/check/scrub.h"

static void drop(struct store *s, struct account *a)
{
    email_account_gone(s, a->id);
}

// clang-format off
ACCOUNT_PART(jmap,
    .usage = NOTHING("derived from the mail, or bounded"),
    .check = scrub_email,
    .drop = drop,
    .purge = NOTHING("email_upkeep does it"),
    .hold = NOTHING("not mail"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = NULL);
