/* Account part: mail that waits in the queue to be sent later (store/submission.h). */
#include "store/account/part.h"
#include "store/apply/submission_state.h"

/* The queue keeps the message whether or not the user keeps a copy. */
static void usage(const struct usage_source *source, struct account_usage *sum)
{
    char name[DELAYED_DESTINATION_SIZE];
    struct store *s = source->batch;
    uint64_t bytes = s ? batch_destination(s, delayed_destination(source->account, name))->r.local_bytes
                       : store_delayed_bytes(source->view, source->account);
    if (bytes > 0 && (s ? s->st.format : store_view_format(source->view)) >= STORE_FORMAT_SCHEDULED)
        sum->bytes += bytes;
}

// clang-format off
ACCOUNT_PART(scheduled,
    .usage = usage,
    .check = NOTHING("checked with the queue"),
    .drop = NOTHING("it fails when it is due"),
    .purge = NOTHING("nothing is left"),
    .hold = NOTHING("the user's copy is in a mailbox"),
    .rename = NOTHING("keyed by the account's id"),
    .stream = NOTHING("it may have been sent or canceled since the dump"));
