/* mailctl mailbox. Main loop. */
#include "node/admin/common/mail.h"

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

static void mailbox_list(struct admin_call *c)
{
    struct store_account a;
    struct store_view *v = admin_account_view(c, "user", &a);
    if (!v)
        return;
    json_t *rows = json_array();
    store_mailbox_each(v, a.id, mailbox_row, rows);
    admin_ok(c, json_pack("{s:o}", "mailboxes", rows));
}

static void mailbox_status(struct admin_call *c)
{
    struct store_account a;
    struct store_mailbox m;
    struct store_view *v = admin_account_view(c, "user", &a);
    if (!v)
        return;
    int r = store_mailbox_find(v, a.id, slice_str(arg(c, "mailbox")), &m);
    if (r)
        admin_fail(c, r, "see: mailctl mailbox list USER", "no such mailbox: %s", arg(c, "mailbox"));
    else
        admin_ok(c, mailbox_json(&m));
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define MAILBOX_COLUMNS \
    {{"name", "MAILBOX", ADMIN_TEXT}, {"messages", "MESSAGES", ADMIN_NUMBER}, {"unseen", "UNSEEN", ADMIN_NUMBER}, \
     {"bytes", "SIZE", ADMIN_BYTES}, {"uidvalidity", "UIDVALIDITY", ADMIN_NUMBER}, \
     {"uidnext", "UIDNEXT", ADMIN_NUMBER}, {"modseq", "MODSEQ", ADMIN_NUMBER}}
#define MAILBOX_RESULT "{name, messages:int, unseen:int, bytes:int, uidvalidity:int, uidnext:int, modseq:int}"

ADMIN_OPERATION(mailbox_list, 1090, mailbox_list,
    .name = "mailbox list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List a user's mailboxes",
    .about = "",
    .examples = "mailctl mailbox list ann@example.org\n",
    .args = {{"user", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user's email address"}},
    .rows = "mailboxes",
    .columns = MAILBOX_COLUMNS,
    .route = {"GET", "/users/{user}/mailboxes", "{mailboxes:[" MAILBOX_RESULT "]}"},
    .access = {.roles = STAFF | USER, BY_USER})

ADMIN_OPERATION(mailbox_status, 1100, mailbox_status,
    .name = "mailbox status",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "Show a mailbox's message counts, size and UIDs",
    .about = "",
    .examples = "mailctl mailbox status ann@example.org INBOX\n",
    .args = {{"user", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user's email address"},
             {"mailbox", ADMIN_STRING, REQUIRED, .help = "the mailbox's name"}},
    .columns = MAILBOX_COLUMNS,
    .route = {"GET", "/users/{user}/mailboxes/{mailbox}", MAILBOX_RESULT},
    .access = {.roles = STAFF | USER, BY_USER, .free = "mailbox"})
