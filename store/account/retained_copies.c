/* Undeletes retained mail during a load. */
#include "store/account/retained_copies.h"

struct scan {
    struct message_index *index;
    int64_t since_ms;
};

static bool copy_add(void *arg, const struct store_kept *k)
{
    struct scan *s = arg;
    if (k->purge)
        message_index_add(s->index, (struct message_entry){.email_id = k->email_id});
    else if (k->deleted_ms >= s->since_ms && !kept_is_discarded(k->reason))
        message_index_add(
            s->index, (struct message_entry){
                          .email_id = k->email_id, .tag = checksum64(k->mailbox), .modseq = k->modseq, .uid = k->uid});
    return true;
}

int retained_copies_index(struct account_load *l, struct message_index *index)
{
    Merlion__Upkeep op = MERLION__UPKEEP__INIT;
    struct store_account a;
    for (;;) { /* until the messages of deleted mailboxes are all listed as retained */
        if (!load_view(l))
            return ERR_UNAVAILABLE;
        if (store_account_get(l->view, l->account, &a) != 0)
            return 0; /* a hidden account has none */
        op.keep = store_kept_left(l->view, &a);
        if (op.keep == 0)
            break;
        int rc = load_commit(l, LOAD_COMMAND(UPKEEP, upkeep, &op), NULL);
        if (rc)
            return rc;
    }
    store_kept_each(l->view, &a, &(struct store_kept){0}, false, copy_add, &(struct scan){index, l->since_ms});
    message_index_sort(index);
    return 0;
}

const struct message_entry *retained_copies_take(struct message_index *index, const char *mailbox, uint64_t email_id)
{
    return message_index_take(index, email_id, checksum64(slice_str(mailbox)));
}

bool retained_copies_take_purged(struct message_index *index, uint64_t email_id)
{
    return message_index_take(index, email_id, 0) != NULL;
}

int retained_copies_undelete(struct account_load *l, char *mailbox, const struct message_entry **copies, unsigned n)
{
    Merlion__Kept kept[LOAD_BATCH_MAX];
    Merlion__Kept *list[LOAD_BATCH_MAX];
    Merlion__Undelete op = MERLION__UNDELETE__INIT;
    Merlion__Result *result;
    for (unsigned i = 0; i < n; i++) {
        if (!copies[i])
            continue;
        merlion__kept__init(&kept[i]);
        kept[i].modseq = copies[i]->modseq;
        kept[i].uid = copies[i]->uid;
        list[op.n_kept++] = &kept[i];
    }
    if (op.n_kept == 0)
        return 0;
    op.account = l->account;
    op.kept = list;
    op.mailbox = mailbox;
    int rc = l->target->commit(l->target, LOAD_COMMAND(UNDELETE, undelete, &op), &result);
    if (rc)
        return rc;
    for (size_t i = 0; i < op.n_kept; i++)
        if (i >= result->n_account_status || result->account_status[i] != 0)
            copies[list[i] - kept] = NULL;
    merlion__result__free_unpacked(result, NULL);
    return 0;
}
