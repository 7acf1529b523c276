/* The meetings in `user leave`: the order, and the steps that carry it out. Main loop. */
#include "node/admin/lifecycle/meetings.h"

#include "base/json.h"
#include "node/admin/common/mail.h"
#include "node/core/runtime/frame.h"
#include "node/identity/sharing/colleagues.h"

static int successor_check(const struct lifecycle *l, const struct store_account *a, struct err_detail *e)
{
    if (a && a->id != l->account.id && a->state == ACCOUNT_ACTIVE && colleague_is(l->view, l->account.id, a->id) &&
        account_kind_get(l->view, a->id) == KIND_USER)
        return 0;
    return err_set(e, ERR_INVALID, "meetings can be handed only to another user of the same domain who may send mail");
}

int meetings_order_take(struct admin_call *c, struct lifecycle *l, struct err_detail *e)
{
    struct store_account a;
    bool hands = admin_arg_given(&c->request, "hand_meetings_to");
    if (hands == admin_arg_bool(&c->request, "cancel_meetings"))
        return hands ? err_set(e, ERR_INVALID, "specify --hand-meetings-to or --cancel-meetings, not both") : 0;
    bool exists = hands && admin_account_find(l->view, arg(c, "hand_meetings_to"), &a);
    json_object_set_new(json_object_get(l->record, "todo"), "meetings",
                        exists ? leaver_user_make(l->view, a.address) : json_object());
    return hands ? successor_check(l, exists ? &a : NULL, e) : 0;
}

static void result_add(struct admin_call *c, const struct leaver_meetings *m)
{
    json_object_set_new(admin_result(c), "meetings",
                        json_pack("{s:i, s:i}", "handed_over", (int)m->handed, "canceled", (int)m->canceled));
    admin_note(admin_result(c), json_sprintf("Meetings handed over: %u. Canceled: %u.", m->handed, m->canceled));
}

int meetings_order_step(struct lifecycle *l, struct leaver_meetings *m, struct err_detail *e)
{
    struct admin_call *c = l->call;
    struct store_account a = {0};
    const json_t *successor = lifecycle_todo(l, "meetings");
    if (json_object_size(successor) > 0 && successor_check(l, leaver_user_find(l->view, successor, &a) ? &a : NULL, e))
        return ERR_INVALID;
    m->services = c->host->services;
    m->account = l->account.id;
    m->successor = a.id;
    m->since_ms = json_get_int(l->record, "since_ms");
    store_view_close(&c->view);
    int rc = frame_work(c->frame, m->services->behind, 1, leaver_meetings_step, m);
    if (rc == 0 && m->is_complete && (rc = m->error) == 0)
        result_add(c, m);
    return rc ? err_set(e, rc, "%u meetings are handed over and %u canceled, but others remain: %s", m->handed,
                        m->canceled, rc == ERR_QUOTA ? "the colleague's quota is exceeded" : err_text(rc))
              : 0;
}
