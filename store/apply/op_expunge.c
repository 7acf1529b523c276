#include "store/apply/state.h"
#include "store/safe_defaults.h"

/* EXPUNGE, UID EXPUNGE and CLOSE (RFC 9051 6.4.3, 6.4.9), and deletion by POP3. */

static void references_leave(struct store *s, const struct mailbox *m, const struct message_list *list, uint64_t purge)
{
    struct account *a = batch_account(s, m->r.account);
    const struct leaving from = {
        .mailbox = m->id, .modseq = s->modseq, .time_ms = s->st.time_ms, .r = &m->r, .purge = purge};
    bool kept = kept_wanted(s, a);
    for (size_t i = 0; i < list->n && !s->failed; i++)
        if (kept)
            kept_add(s, a, &from, &list->at[i]);
        else
            chore_release(s, list->at[i].email_id);
    if (kept)
        kept_trim(s, a);
}

static void messages_expunge(struct store *s, struct mailbox *m, const struct message_list *list, bool moved,
                             uint64_t purge)
{
    struct uid_set gone = {0};
    for (size_t i = 0; i < list->n && !s->failed; i++) {
        batch_message_remove(s, m, &list->at[i]);
        uid_set_add(&gone, list->at[i].uid, list->at[i].uid);
    }
    if (!moved)
        references_leave(s, m, list, purge);
    batch_expunged(s, m, &gone);
    origin_uidls_forget(s, m, &gone);
    if (list->n)
        account_move(s, m, list_bytes(list), list->n, false);
    uid_set_close(&gone);
}

void batch_messages_expunge(struct store *s, struct mailbox *m, const struct message_list *list, bool moved)
{
    messages_expunge(s, m, list, moved, 0);
}

static void expunge(struct store *s, const Merlion__Expunge *x, struct mailbox *m, const struct uid_set *uids,
                    Merlion__Result *r)
{
    struct message_list list = {0};
    struct uid_set gone = {0};
    batch_messages(s, m, uids, !x->even_undeleted, &list);
    messages_expunge(s, m, &list, false, s->st.format >= STORE_FORMAT_SAFE_DEFAULTS ? x->purge : 0);
    for (size_t i = 0; i < list.n; i++)
        uid_set_add(&gone, list.at[i].uid, list.at[i].uid);
    origin_change_end(s, m, x->origin);
    r->uidvalidity = m->r.uidvalidity;
    r->modseq = m->r.highest_modseq;
    r->next = list.next;
    s->unfinished += r->next != 0;
    op_ranges(s, &gone, &r->n_uids, &r->uids);
    uid_set_close(&gone);
    message_list_close(&list);
}

void op_expunge(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__Expunge *x = c->expunge;
    struct mailbox *m = batch_mailbox(s, x->mailbox);
    struct uid_set uids = {0};
    const char *why = "no such mailbox";
    int rc = m && m->r.selectable ? mailbox_may(s, m, STORE_RIGHT_EXPUNGE, &why) : ERR_NOTFOUND;
    if (rc)
        op_refuse(r, rc, why);
    else if (op_uids((const Merlion__UidRange *const *)x->uids, x->n_uids, &uids))
        op_refuse(r, ERR_INVALID, "not UID ranges, or too many");
    else if (origin_change_check(s, m, x->origin))
        op_refuse(r, ERR_CONFLICT, "the mailbox has been used here");
    else
        expunge(s, x, m, &uids, r);
    uid_set_close(&uids);
}
