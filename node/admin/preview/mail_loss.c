/* Previews of retention periods, legal holds and expiry rules. Compute threads. */
#include "node/admin/common/attributes.h"
#include "node/admin/mail/expiry_rules.h"
#include "node/admin/preview/effects.h"
#include "store/dav_kept.h"
#include "store/removed_users.h"

static const int64_t DAY_MS = INT64_C(24) * 3600 * 1000;

static const struct effect released = {"hold-released", "The legal hold ends", "user", "users"};
static const struct effect shortened = {"retention-shortened", "Deleted mail can be restored for a shorter time",
                                        "user", "users"};
static const struct effect purged = {"purged", "Deleted mail is purged now, and cannot be restored", "user", "users"};
static const struct effect expiring = {"expiry-shortened", "Mail is deleted automatically, and sooner than before",
                                       "mailbox", "mailboxes"};
static const struct effect expired = {"expired", "Mail that is already too old is deleted", "mailbox", "mailboxes"};

/* Mail from before a time. Walks go from the oldest message on, and stop at the first that stays. */
struct tally {
    struct preview *preview;
    int64_t until_ms;
    uint64_t messages, bytes;
};

static bool tally_add(struct tally *t, int64_t time_ms, uint64_t size)
{
    if (time_ms > t->until_ms || !preview_step(t->preview))
        return false;
    t->messages++;
    t->bytes += size;
    return true;
}

/* ---- retention ---- */

static bool kept_count(void *arg, const struct store_kept *k)
{
    return tally_add(arg, k->deleted_ms, k->size);
}

static bool item_count(void *arg, const struct dav_kept *k)
{
    struct tally *t = arg;
    t->bytes += k->item.size;
    return preview_step(t->preview);
}

static void purge_count(struct preview *p, const struct store_account *a, unsigned days)
{
    struct tally t = {p, p->now_ms - days * DAY_MS, 0, 0};
    if (days == 0) {
        t.messages = a->kept_messages;
        t.bytes = a->kept_bytes;
    } else if (a->kept_messages) {
        store_kept_each(p->view, a, &(struct store_kept){0}, false, kept_count, &t);
    }
    const struct dav_kept first_retained = {.deleted_ms = days ? t.until_ms + 1 : INT64_MAX};
    if (first_retained.deleted_ms > 0)
        store_dav_kept_each(p->view, a->id, &first_retained, item_count, &t);
    if (t.messages || t.bytes)
        preview_add(p, &purged, a->address, t.messages, t.bytes);
}

static unsigned days_in_effect(const struct preview *p, int days)
{
    return days == STORE_KEEP_AS_ALL ? store_keep_days(p->view) : (unsigned)days;
}

void preview_retention(struct preview *p, const struct store_account *a, int days, bool held)
{
    bool is_shorter = days_in_effect(p, days) < days_in_effect(p, a->keep_days);
    if (a->held && !held)
        preview_add(p, &released, a->address, 0, 0);
    if (is_shorter)
        preview_add(p, &shortened, a->address, 0, 0);
    if (!held && (is_shorter || a->held))
        purge_count(p, a, days_in_effect(p, days));
}

static void default_retention_visit(struct preview *p, const struct store_account *a, const void *days)
{
    if (a->keep_days == STORE_KEEP_AS_ALL)
        preview_retention(p, a, *(const int *)days, a->held);
}

static bool removed_count(void *arg, const struct removed_user *user)
{
    static const struct effect erased = {"user-erased", "Removed users are erased now, and cannot be reinstated",
                                         "user", "users"};
    const struct tally *t = arg;
    struct store_account a;
    if (user->removed_ms > t->until_ms || store_account_get_stored(t->preview->view, user->id, &a) != 0)
        return false;
    preview_add(t->preview, &erased, user->address, a.messages, a.used_bytes);
    return preview_step(t->preview);
}

void preview_erased_users(struct preview *p, int64_t until_ms)
{
    store_removed_user_each(p->view, SLICE_LITERAL(""), removed_count, &(struct tally){p, until_ms, 0, 0});
}

void preview_default_retention(struct preview *p, unsigned days)
{
    preview_erased_users(p, days ? p->now_ms - days * DAY_MS : INT64_MAX);
    if (days < store_keep_days(p->view))
        preview_users(p, owner_cluster(), default_retention_visit, &(int){(int)days});
}

static void retention_count(struct preview *p)
{
    struct store_account a;
    struct slice days = preview_argument(p, "days");
    uint64_t n;
    if (!preview_account(p, "address", &a))
        return;
    if (slice_eq(days, SLICE_LITERAL("default")))
        preview_retention(p, &a, STORE_KEEP_AS_ALL, a.held);
    else if (slice_u64(days, STORE_KEEP_MAX, &n) == 0)
        preview_retention(p, &a, (int)n, a.held);
}
ADMIN_PREVIEW(retention, retention_count)

/* ---- expiry ---- */

struct expiry_walk {
    struct preview *preview;
    const struct store_account *account;
    const struct expiry_change *change; /* NULL: the present rules are applied */
};

static bool message_count(void *arg, const struct store_message *m)
{
    return tally_add(arg, m->save_ms, m->size);
}

static bool mailbox_count(void *arg, const struct store_mailbox *m)
{
    const struct expiry_walk *w = arg;
    struct preview *p = w->preview;
    unsigned before = w->change ? expiry_days(p->view, w->account, m) : 0;
    unsigned days = expiry_days_after(p->view, w->account, m, w->change);
    if (days == 0 || (before != 0 && before <= days))
        return preview_step(p);
    struct tally t = {p, p->now_ms - days * DAY_MS, 0, 0};
    AUTO_BUF name = {};
    buf_append_slice(&name, m->name);
    buf_append_str(&name, " of ");
    buf_append_slice(&name, w->account->address);
    if (w->change)
        preview_add(p, &expiring, buf_slice(&name), m->exists, m->bytes);
    store_message_each(p->view, m->id, 1, UINT32_MAX, message_count, &t);
    if (t.messages)
        preview_add(p, &expired, buf_slice(&name), t.messages, t.bytes);
    return preview_step(p);
}

static void expiry_visit(struct preview *p, const struct store_account *a, const void *change)
{
    store_mailbox_each(p->view, a->id, mailbox_count, &(struct expiry_walk){p, a, change});
}

void preview_expiry_rule(struct preview *p, const struct attribute_edit *edit)
{
    const struct expiry_change change = {edit->owner.kind, slice_from(edit->name, strlen(EXPIRY_PREFIX)), edit->value};
    if (!slice_eq(edit->value, SLICE_LITERAL("never")))
        preview_users(p, edit->owner, expiry_visit, &change);
}

static void rule_count(struct preview *p)
{
    struct admin_scope scope;
    AUTO_BUF name = {};
    AUTO_BUF value = {};
    const json_t *days = json_object_get(p->request->args, "days");
    buf_append_str(&name, EXPIRY_PREFIX);
    if (preview_scope(p, "scope", &scope) && !expiry_mailbox_read(admin_arg_string(p->request, "mailbox"), &name) &&
        (!days || !expiry_days_read(days, &value)))
        preview_expiry_rule(p, &(struct attribute_edit){scope.owner, buf_slice(&name), buf_slice(&value)});
}
ADMIN_PREVIEW(expiry_rule, rule_count)

static void run_count(struct preview *p)
{
    struct admin_scope scope;
    const json_t *users = json_object_get(p->request->args, "user");
    for (size_t i = 0; i < json_array_size(users); i++)
        if (admin_scope_parse(p->view, json_string_value(json_array_get(users, i)), SCOPE_USER, &scope, nullptr) == 0)
            preview_users(p, scope.owner, expiry_visit, NULL);
    if (!users && preview_scope(p, "domain", &scope))
        preview_users(p, scope.owner, expiry_visit, NULL);
}
ADMIN_PREVIEW(expiry_run, run_count)

/* The hold has also kept mail from expiring. */
static void release_count(struct preview *p)
{
    struct store_account a;
    if (!preview_account(p, "address", &a) || !a.held)
        return;
    preview_retention(p, &a, a.keep_days, false);
    a.held = false;
    expiry_visit(p, &a, NULL);
    preview_overdue_leaver(p, &a, false);
}
ADMIN_PREVIEW(hold_release, release_count)
