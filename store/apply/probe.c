#include "store/apply/probe.h"

void probe_account_ensure(struct store *s)
{
    struct slice value;
    if (s->st.format < STORE_FORMAT_PROBE || !batch_setting(s, "probe", &value) ||
        !slice_eq(value, SLICE_LITERAL("yes")) || batch_account(s, PROBE_ACCOUNT))
        return;
    /* With a record of zeros, the cluster's message quota and retention of deleted mail do not apply. */
    struct account *a = batch_account_new_unlisted(s, PROBE_ACCOUNT, SLICE_LITERAL(PROBE_ADDRESS));
    a->r.inbox = batch_mailbox_new(s, a, SLICE_LITERAL("INBOX"), 0, true)->id;
}

void probe_inbox_trim(struct store *s, struct mailbox *inbox)
{
    if (inbox->r.uidnext - 1 <= PROBE_MESSAGES_MAX)
        return;
    struct uid_range old = {1, inbox->r.uidnext - 1 - PROBE_MESSAGES_MAX};
    struct message_list list = {0};
    batch_messages(s, inbox, &(struct uid_set){.ranges = &old, .n = 1}, false, &list);
    batch_messages_expunge(s, inbox, &list, false);
    message_list_close(&list);
}
