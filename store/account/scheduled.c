/* Account part: mail that waits in the queue to be sent later (store/submission.h). */
#include "store/account/part.h"

// clang-format off
ACCOUNT_PART(scheduled,
    .usage = NOTHING("limited by DELAYED_BYTES_MAX"),
    .check = NOTHING("checked with the queue"),
    .drop = NOTHING("it fails when it is due"),
    .purge = NOTHING("nothing is left"),
    .hold = NOTHING("the user's copy is in a mailbox"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = NULL);
