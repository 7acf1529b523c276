/* Accounts and their mailboxes in the model: ids, names, UIDVALIDITY. */
#include "store/safe_defaults.h"
#include "tests/sim/check_model.h"

#include "base/err.h"

struct model_mailbox *model_mailbox(uint64_t id)
{
    for (unsigned i = 0; i < model.mailbox_n; i++)
        if (model.mailboxes[i].id == id)
            return model.mailboxes[i].gone ? NULL : &model.mailboxes[i];
    return NULL;
}

struct model_account *model_account(uint64_t id)
{
    for (unsigned i = 0; i < model.account_n; i++)
        if (model.accounts[i].id == id)
            return &model.accounts[i];
    return NULL;
}

struct model_mailbox *model_mailbox_add(uint64_t id, uint64_t account, const char *name, uint32_t uidvalidity)
{
    for (unsigned i = 0; i < model.mailbox_n; i++)
        if (model.mailboxes[i].id == id)
            sim_fail(&sim_counts.uid_reuse, "mailbox id %llu is given again", (unsigned long long)id);
    if (model.mailbox_n == model.mailbox_cap) {
        model.mailbox_cap = model.mailbox_cap ? 2 * model.mailbox_cap : 64;
        model.mailboxes = mem_realloc(model.mailboxes, model.mailbox_cap * sizeof *model.mailboxes);
    }
    struct model_mailbox *m = &model.mailboxes[model.mailbox_n++];
    *m = (struct model_mailbox){.id = id, .account = account, .uidnext = 1, .touched = true};
    snprintf(m->name, sizeof m->name, "%s", name);
    model_uidvalidity_given(m, uidvalidity);
    return m;
}

void model_uidvalidity_given(struct model_mailbox *m, uint32_t uidvalidity)
{
    struct model_account *a = model_account(m->account);
    if (uidvalidity && a && uidvalidity <= a->uidvalidity)
        sim_fail(&sim_counts.uid_reuse, "mailbox %llu has UIDVALIDITY %u, %u was given before in its account",
                 (unsigned long long)m->id, uidvalidity, a->uidvalidity);
    if (uidvalidity && a)
        a->uidvalidity = uidvalidity;
    m->uidvalidity = uidvalidity;
}

/* ---- commands ---- */

struct model_mailbox *model_mailbox_named(uint64_t account, const char *name)
{
    for (unsigned i = 0; i < model.mailbox_n; i++) {
        struct model_mailbox *m = &model.mailboxes[i];
        if (m->account == account && !m->gone && strcmp(m->name, name) == 0)
            return m;
    }
    return NULL;
}

void model_mailbox_create(const struct run *run)
{
    const Merlion__MailboxCreate *c = run->c->mailbox_create;
    int status = model_name_too_long(c->name) ? ERR_INVALID : model_mailbox_named(c->account, c->name) ? ERR_EXISTS : 0;
    model_expect(run, status, "create");
    if (status == 0)
        model_touch(run, model_mailbox_add(run->r->id, c->account, c->name, run->r->uidvalidity));
}

void model_mailbox_delete(const struct run *run)
{
    const Merlion__MailboxDelete *d = run->c->mailbox_delete;
    struct model_mailbox *m = model_mailbox_named(d->account, d->name);
    model_expect(run, m ? 0 : ERR_NOTFOUND, "delete");
    if (!m)
        return;
    struct model_account *a = model_account(m->account);
    for (unsigned i = 0; i < m->n; i++) {
        model_kept_add(run, m, &m->at[i], true);
        a->used -= m->at[i].size;
        a->messages--;
    }
    m->n = 0;
    m->gone = true;
}

/* INBOX stays, and its messages go to a new mailbox of that name (RFC 9051 6.3.6), as they are. */
static void rename_inbox(const struct run *run, uint64_t from, const char *to)
{
    model_touch(run, model_mailbox_add(run->r->id, model_mailbox(from)->account, to, 0));
    struct model_mailbox *m = model_mailbox(from), *target = model_mailbox(run->r->id); /* the table may have moved */
    target->at = m->at;
    target->n = m->n;
    target->cap = m->cap;
    target->uidnext = m->uidnext;
    memcpy(target->acl, m->acl, sizeof m->acl);
    m->at = NULL;
    m->n = m->cap = 0;
    model_touch(run, m);
}

void model_mailbox_rename(const struct run *run)
{
    const Merlion__MailboxRename *r = run->c->mailbox_rename;
    struct model_mailbox *m = model_mailbox_named(r->account, r->from);
    int status = !m                                       ? ERR_NOTFOUND
                 : model_name_too_long(r->to)             ? ERR_INVALID
                 : model_mailbox_named(r->account, r->to) ? ERR_EXISTS
                                                          : 0;
    model_expect(run, status, "rename");
    if (status)
        return;
    if (m->id == model_account(m->account)->inbox) {
        rename_inbox(run, m->id, r->to);
    } else {
        snprintf(m->name, sizeof m->name, "%s", r->to);
        m->touched = true;
        enum { TRASH = 6, FORMAT_TRASH_ENDS_USE = 7 };
        const struct model_mailbox *trash = strchr(r->to, '/') ? model_mailbox_named(r->account, "Trash") : NULL;
        if (trash && (!trash->use_known || trash->use == TRASH) && check_format() >= FORMAT_TRASH_ENDS_USE)
            m->use = 0;
    }
}

void model_user_add(const struct run *run)
{
    if (run->r->status)
        return;
    if (model.account_n == model.account_cap) {
        model.account_cap = model.account_cap ? 2 * model.account_cap : 8;
        model.accounts = mem_realloc(model.accounts, model.account_cap * sizeof *model.accounts);
    }
    struct model_account *a = &model.accounts[model.account_n++];
    *a = (struct model_account){.id = run->r->id, .quota = run->c->user_add->quota_bytes};
    snprintf(a->address, sizeof a->address, "%s", run->c->user_add->address);
}

void model_user_set(const struct run *run)
{
    const Merlion__UserSet *u = run->c->user_set;
    for (unsigned i = 0; i < model.account_n; i++) {
        if (strcmp(model.accounts[i].address, u->address) != 0)
            continue;
        const bool is_refused = u->if_directory_lock[0] && check_format() >= STORE_FORMAT_SAFE_DEFAULTS;
        model_expect(run, is_refused ? ERR_CONFLICT : 0, "user set");
        if (is_refused)
            return;
        model.accounts[i].held |= u->has_held && u->held;
        if (u->has_locked)
            model.accounts[i].locked = u->locked;
        else if (check_format() >= STORE_FORMAT_SAFE_DEFAULTS)
            model.accounts[i].locked |= u->locked;
        if (u->has_quota)
            model.accounts[i].quota = u->quota_bytes;
        if (u->has_quota_messages)
            model.accounts[i].quota_messages = u->quota_messages;
        if (u->has_quota && u->quota_bytes)
            model_kept_may_go(model.accounts[i].id);
    }
}
