/* Restore of JMAP identities and sort orders, on the restore job's thread. */
#include "node/backup/jmap_settings.h"

#include "store/email.h"

/* A cluster whose upgrade is not finalized has no JMAP, and still gets the mail. */
static int command_send(const struct scripts_restore *x, const Merlion__Command *c)
{
    int rc = write_command(x->services, x->waiter, c, NULL, NULL, x->e);
    return rc == ERR_VERSION ? 0 : rc;
}

struct identities {
    const struct scripts_restore *x;
    uint64_t account;
    int rc;
};

/* An id that the store gave is not kept, because another cluster may give it again. */
static bool identity_restore(void *arg, const struct store_object *o)
{
    struct identities *all = arg;
    Merlion__ObjectSet object = MERLION__OBJECT_SET__INIT;
    Merlion__ObjectOnly only = MERLION__OBJECT_ONLY__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    object.account = all->account;
    object.type = EMAIL_TYPE_IDENTITY;
    object.id = o->id & OBJECT_CHOSEN_BIT ? o->id : 0;
    object.value = (ProtobufCBinaryData){o->value.n, (uint8_t *)(uintptr_t)o->value.p};
    c.op_case = MERLION__COMMAND__OP_OBJECT_ONLY;
    c.object_only = &only;
    c.object = &object;
    all->rc = command_send(all->x, &c);
    return all->rc == 0;
}

int jmap_identities_restore(const struct scripts_restore *x, uint64_t was, uint64_t account)
{
    struct identities all = {.x = x, .account = account};
    store_object_each(x->backup, was, EMAIL_TYPE_IDENTITY, 0, identity_restore, &all);
    return all.rc;
}

int jmap_sort_order_restore(const struct scripts_restore *x, const struct store_mailbox *was, uint64_t mailbox)
{
    Merlion__MailboxOrder order = MERLION__MAILBOX_ORDER__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    struct email_mailbox m;
    if (store_email_mailbox_get(x->backup, was->account, was->id, &m) != 0 || m.sort_order == 0)
        return 0;
    order.mailbox = mailbox;
    order.sort_order = m.sort_order;
    c.op_case = MERLION__COMMAND__OP_MAILBOX_ORDER;
    c.mailbox_order = &order;
    return command_send(x, &c);
}
