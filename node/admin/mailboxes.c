/* mailctl mailbox. Main loop. */
#include "node/admin/mail.h"

static json_t *mailbox_json(const struct store_mailbox *m)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "name", admin_text(m->name), "messages", number(m->exists),
                     "unseen", number(m->unseen), "bytes", number(m->bytes), "uidvalidity", number(m->uidvalidity),
                     "uidnext", number(m->uidnext), "modseq", number(m->highest_modseq));
}

static bool mailbox_row(void *rows, const struct store_mailbox *m)
{
    if (m->selectable)
        json_array_append_new(rows, mailbox_json(m));
    return true;
}

static void mailbox_list_now(struct admin_call *c)
{
    struct store_view *v;
    struct store_account a;
    if (admin_account_open(c, "user", &v, &a))
        return;
    json_t *rows = json_array();
    store_mailbox_each(v, a.id, mailbox_row, rows);
    store_view_close(&v);
    admin_ok(c, json_pack("{s:o}", "mailboxes", rows));
}

void admin_mailbox_list(struct admin_call *c)
{
    admin_synced(c, mailbox_list_now);
}

static void mailbox_status_now(struct admin_call *c)
{
    struct store_view *v;
    struct store_account a;
    struct store_mailbox m;
    if (admin_account_open(c, "user", &v, &a))
        return;
    int r = store_mailbox_find(v, a.id, slice_str(arg(c, "mailbox")), &m);
    json_t *data = r ? NULL : mailbox_json(&m);
    store_view_close(&v);
    if (r)
        admin_fail(c, r, "see: mailctl mailbox list USER", "no such mailbox: %s", arg(c, "mailbox"));
    else
        admin_ok(c, data);
}

void admin_mailbox_status(struct admin_call *c)
{
    admin_synced(c, mailbox_status_now);
}
