/* From format 8 on, `user lock --refuse-mail` holds the user's queued mail, as the other locks do. Compute threads. */
#include "node/admin/upgrade/affected.h"
#include "store/queue.h"

static bool item_visit(void *arg, const struct store_queue_item *item)
{
    static const struct effect held = {"queued-mail-held", "Queued mail of a locked user will be put on hold",
                                       "message", "messages"};
    struct preview *p = arg;
    struct store_account a;
    if (item->account && !item->held && !(item->flags & QUEUE_OPERATOR) &&
        store_account_get(p->view, item->account, &a) == 0 && a.state == ACCOUNT_LOCKED)
        preview_add(p, &held, a.address, 0, 0);
    return preview_step(p);
}

void upgrade_affected_locked_senders(struct preview *p)
{
    store_queue_item_each(p->view, 0, item_visit, p);
}
