#include "node/backup/retained.h"

static bool copy_add(void *arg, const struct store_kept *k)
{
    struct retained *r = arg;
    if (k->deleted_ms >= r->since_ms)
        message_index_add(
            &r->index, (struct message_entry){
                           .email_id = k->email_id, .tag = checksum64(k->mailbox), .modseq = k->modseq, .uid = k->uid});
    return true;
}

/* Indexes nothing while the messages of a deleted mailbox are not all listed as retained: *pending_r is that mailbox then. */
static int scan(struct retained *r, uint64_t *pending_r)
{
    struct store_view *v;
    struct store_account a;
    int rc = store_view_open(r->services->store, &v);
    if (rc)
        return rc;
    rc = store_account_get(v, r->account, &a);
    *pending_r = rc ? 0 : store_kept_left(v, &a);
    if (rc == 0 && *pending_r == 0)
        store_kept_each(v, &a, &(struct store_kept){0}, false, copy_add, r);
    store_view_close(&v);
    return rc;
}

static int pending_step(struct retained *r, uint64_t mailbox)
{
    Merlion__Upkeep op = MERLION__UPKEEP__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    op.keep = mailbox;
    c.op_case = MERLION__COMMAND__OP_UPKEEP;
    c.upkeep = &op;
    return write_command(r->services, r->waiter, &c, NULL, NULL, r->e);
}

int retained_load(struct retained *r)
{
    uint64_t pending;
    int rc;
    while ((rc = scan(r, &pending)) == 0 && pending)
        if ((rc = pending_step(r, pending)) != 0)
            return rc;
    message_index_sort(&r->index);
    return rc ? err_set(r->e, rc, "cannot read the deleted mail: %s", err_text(rc)) : 0;
}

const struct message_entry *retained_take(struct retained *r, const char *mailbox, uint64_t email_id)
{
    return message_index_take(&r->index, email_id, checksum64(slice_str(mailbox)));
}

int retained_undelete(struct retained *r, const char *mailbox, const struct message_entry **copies, unsigned n,
                      uint64_t *voters_r)
{
    Merlion__Kept kept[STORE_STEP], *list[STORE_STEP];
    Merlion__Undelete op = MERLION__UNDELETE__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__Result *result;
    ENSURE(n <= STORE_STEP);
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
    op.account = r->account;
    op.kept = list;
    op.mailbox = (char *)(uintptr_t)mailbox;
    c.op_case = MERLION__COMMAND__OP_UNDELETE;
    c.undelete = &op;
    int rc = write_command(r->services, r->waiter, &c, &result, voters_r, r->e);
    if (rc)
        return rc;
    for (unsigned i = 0, sent = 0; i < n; i++) {
        if (!copies[i])
            continue;
        if (sent >= result->n_account_status || result->account_status[sent] != 0)
            copies[i] = NULL;
        sent++;
    }
    merlion__result__free_unpacked(result, NULL);
    return 0;
}
