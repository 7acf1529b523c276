#include "node/backup/shares.h"

#include "node/backup/account_identity.h"

struct walk {
    const struct shares_in *x;
    uint64_t member;  /* in the backup; 0: any */
    uint64_t mailbox; /* the living one */
    uint64_t living;  /* whose mailboxes they are */
    int rc;
};

/* Who is gone, or may not be given that any more, keeps nobody else's rights away. */
static int send(const struct shares_in *x, const Merlion__Command *c)
{
    int rc = write_command(x->services, x->waiter, c, NULL, NULL, x->e);
    return rc == ERR_NOTFOUND || rc == ERR_CONFLICT || rc == ERR_INVALID || rc == ERR_TOOBIG ? 0 : rc;
}

/* The id that an account of the backup has in the running cluster; 0 if it no longer exists. */
static uint64_t live_account(const struct shares_in *x, uint64_t account)
{
    struct store_account was;
    uint64_t id;
    if (store_account_get(x->was, account, &was) != 0)
        return 0;
    return account_identity_find(x->services->store, x->was, &was, &id) == 0 ? id : 0;
}

/* ---- in one mailbox ---- */

static bool rights_give(void *arg, const struct store_sharing *s)
{
    struct walk *w = arg;
    Merlion__SetRights op = MERLION__SET_RIGHTS__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    uint64_t member = s->apart && (!w->member || s->member_id == w->member) ? live_account(w->x, s->member_id) : 0;
    if (!member)
        return true;
    op.mailbox = w->mailbox;
    op.member = account_identity_address(w->x->services->store, member, s->member);
    op.mode = MERLION__STORE_FLAGS__MODE__REPLACE;
    op.rights = s->rights;
    c.op_case = MERLION__COMMAND__OP_SET_RIGHTS;
    c.set_rights = &op;
    w->rc = send(w->x, &c);
    mem_free(op.member);
    return w->rc == 0;
}

int shares_mailbox(const struct shares_in *x, const struct store_mailbox *was, uint64_t mailbox)
{
    struct walk w = {.x = x, .mailbox = mailbox};
    store_member_rights_each(x->was, was->account, was->id, rights_give, &w);
    return w.rc;
}

/* ---- in all ---- */

static bool mailbox_give(void *arg, const struct store_mailbox *m)
{
    struct walk *w = arg;
    struct store_view *v;
    struct store_mailbox now;
    if (m->id == 0 || store_view_open(w->x->services->store, &v))
        return true;
    w->mailbox = store_mailbox_find(v, w->living, m->name, &now) == 0 ? now.id : 0;
    store_view_close(&v);
    if (w->mailbox)
        store_member_rights_each(w->x->was, m->account, m->id, rights_give, w);
    return w->rc == 0;
}

static bool share_give(void *arg, struct slice address, const struct store_sharing *s)
{
    struct walk *w = arg;
    Merlion__Share op = MERLION__SHARE__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    w->living = live_account(w->x, s->account);
    uint64_t member_id = live_account(w->x, s->member_id);
    if (!w->living || !member_id)
        return true;
    char *member = account_identity_address(w->x->services->store, member_id, s->member);
    op.address = account_identity_address(w->x->services->store, w->living, address);
    op.members = &member;
    op.n_members = 1;
    op.rights = s->rights;
    op.send_as = s->send_as;
    op.common_seen = s->common_seen;
    c.op_case = MERLION__COMMAND__OP_SHARE;
    c.share = &op;
    w->rc = s->rights ? send(w->x, &c) : 0;
    mem_free(op.address);
    mem_free(member);
    if (w->rc == 0 && s->member_id == w->member) /* per-mailbox rights in the other account */
        store_mailbox_each(w->x->was, s->account, mailbox_give, w);
    return w->rc == 0;
}

int shares_user(const struct shares_in *x, uint64_t account)
{
    struct walk w = {.x = x, .member = account};
    store_share_each(x->was, account, NULL, share_give, &w);
    return w.rc;
}
