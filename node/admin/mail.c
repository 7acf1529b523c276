/* Domains, users, aliases, mailboxes. */
#include "base/clock.h"
#include "base/hash.h"
#include "node/admin/admin.h"
#include "node/directory/directory.h"
#include "node/admin/apply.h"
#include "node/auth/policy.h"
#include "node/admin/referrers.h"
#include "node/admin/settings.h"
#include "node/admin/sieve.h"
#include "node/admin/text_check.h"
#include "node/auth/foreign.h"
#include "node/auth/password.h"
#include "protocol/admin/invisible.h"
#include "store/command.pb-c.h"

#include <stdio.h>

#define COMMAND(type, field, case_name)                                                                                \
    Merlion__Command command = MERLION__COMMAND__INIT;                                                                 \
    Merlion__##type op;                                                                                                \
    merlion__##field##__init(&op);                                                                                     \
    command.field = &op;                                                                                               \
    command.op_case = MERLION__COMMAND__OP_##case_name

static char *arg(struct admin_call *c, const char *name)
{
    const char *value = admin_arg_string(&c->request, name);
    return (char *)(value ? value : "");
}

static json_t *number(uint64_t v)
{
    return json_integer((json_int_t)v);
}

/* ---- domains ---- */

static void domain_add_now(struct admin_call *c)
{
    struct store_view *v;
    uint64_t account;
    unsigned n;
    const char *to = arg(c, "catch_all");
    if (!text_check_argument(c, "name") || !text_check_argument(c, "catch_all"))
        return;
    if (to[0] && strcmp(to, "none") != 0 && store_view_open(c->host->services->store, &v) == 0) {
        struct resolve_foreign elsewhere;
        enum resolve found = directory_resolve(v, slice_str(to), &account, 1, &n, &elsewhere);
        store_view_close(&v);
        if (found == RESOLVE_UNKNOWN) {
            admin_fail(c, ERR_NOTFOUND, "add it first, or see: mailctl user list, mailctl alias list",
                       "no such user or alias: %s", to);
            return;
        }
    }
    COMMAND(DomainAdd, domain_add, DOMAIN_ADD);
    op.name = arg(c, "name");
    op.catch_all = arg(c, "catch_all");
    admin_propose(c, &command, "name", NULL);
}

static void domain_add(struct admin_call *c)
{
    admin_synced(c, domain_add_now);
}

static void domain_remove(struct admin_call *c)
{
    COMMAND(DomainRemove, domain_remove, DOMAIN_REMOVE);
    op.name = arg(c, "name");
    admin_propose(c, &command, "name", "see: mailctl domain list, mailctl user list DOMAIN, mailctl alias list DOMAIN");
}

/* A piece of a list, which goes on behind its last row: mailctl asks until there is no more. */
struct rows {
    json_t *rows;
    struct slice domain, after; /* as asked for */
    size_t octets;              /* about */
    const char *last;
};
enum { PIECE_OCTETS = 256 << 10 };

/* False: it is enough for one answer. Takes the reference. */
static bool row_add(struct rows *r, json_t *row, const char *name, size_t octets)
{
    json_array_append_new(r->rows, row);
    r->octets += octets + 200;
    if (r->octets < PIECE_OCTETS)
        return true;
    r->last = json_string_value(json_object_get(row, name));
    return false;
}

/* Runs after a read barrier: fill(view, rows) adds rows until one is refused. */
static void list_answer(struct admin_call *c, const char *key, void (*fill)(struct store_view *v, struct rows *rows))
{
    struct store_view *v;
    int r = store_view_open(c->host->services->store, &v);
    if (r) {
        admin_fail(c, r, NULL, "cannot read the metadata store: %s", err_text(r));
        return;
    }
    if (arg(c, "domain")[0] && !store_domain_is_ours(v, slice_str(arg(c, "domain")))) {
        store_view_close(&v);
        admin_fail(c, ERR_NOTFOUND, "see: mailctl domain list", "no such domain: %s", arg(c, "domain"));
        return;
    }
    struct rows rows = {
        .rows = json_array(), .domain = slice_str(arg(c, "domain")), .after = slice_str(arg(c, "after"))};
    fill(v, &rows);
    store_view_close(&v);
    json_t *data = json_pack("{s:o}", key, rows.rows);
    if (rows.last)
        json_object_set_new(data, "after", json_string(rows.last));
    admin_ok(c, data);
}

static bool domain_row(void *rows, const struct store_domain *d)
{
    json_t *row = json_pack("{s:o, s:o}", "name", admin_text(d->name), "catch_all", admin_text(d->catch_all));
    return row_add(rows, row, "name", d->name.n + d->catch_all.n);
}

static void domain_fill(struct store_view *v, struct rows *rows)
{
    store_domain_each(v, rows->after, domain_row, rows);
}

static void domain_list_now(struct admin_call *c)
{
    list_answer(c, "domains", domain_fill);
}

static void domain_list(struct admin_call *c)
{
    admin_synced(c, domain_list_now);
}

/* ---- users ---- */

static void password_work(struct compute_job *job)
{
    struct admin_call *c = container_of(job, struct admin_call, hashing.job);
    const char *plain = arg(c, "password");
    struct foreign_password taken;
    if (admin_arg_bool(&c->request, "password_hash") && foreign_take(plain, store_format_newest, &taken, NULL) == 0)
        plain = taken.text;
    c->password_status = password_hash(slice_str(plain), c->host->services->password_cost, c->password);
    mem_wipe(&taken, sizeof taken);
}

static void password_done(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, hashing.job.task);
    if (c->hashing.status)
        admin_fail(c, c->hashing.status, NULL, "too many passwords are waiting to be hashed: try again later");
    else if (c->password_status)
        admin_fail(c, c->password_status, NULL, "the password must be 1 to %d bytes long", PASSWORD_MAX);
    else
        c->then(c);
}

static unsigned length_wanted(struct admin_call *c)
{
    struct store_view *v;
    if (store_view_open(c->host->services->store, &v))
        return (unsigned)setting_default_number(SETTING_PASSWORD_LENGTH);
    unsigned length = setting_password_length(v);
    store_view_close(&v);
    return length;
}

static void hashed_then(struct admin_call *c, admin_handler *then)
{
    c->then = then;
    c->hashing =
        (struct hashing_job){.job = {.task.run = password_done, .home = &c->host->loop->queue, .work = password_work},
                             .account = checksum64(slice_str(arg(c, "address")))};
    hashing_submit(c->host->services->hashing, &c->hashing);
}

/* What comes from another server is not judged: its users log in as they did. */
static void hash_then(struct admin_call *c, admin_handler *then)
{
    struct err_detail why = {{0}};
    struct foreign_password taken;
    if (foreign_take(arg(c, "password"), admin_format(c), &taken, &why)) {
        admin_fail(c, ERR_INVALID, "see: mailctl user add --help", "%s", why.text);
    } else if (taken.plain) {
        mem_wipe(&taken, sizeof taken);
        hashed_then(c, then);
    } else {
        snprintf(c->password, sizeof c->password, "%.*s", PASSWORD_HASH_MAX - 1, taken.text);
        then(c);
    }
}

static void password_then(struct admin_call *c, admin_handler *then)
{
    struct err_detail why = {{0}};
    if (invisible_check(slice_str(arg(c, "password")), INVISIBLE_LINE, "the password", &why)) {
        admin_fail(c, ERR_INVALID, NULL, "%s", why.text);
        return;
    }
    if (admin_arg_bool(&c->request, "password_hash")) {
        hash_then(c, then);
        return;
    }
    if (policy_check(slice_str(arg(c, "password")), slice_str(arg(c, "address")), length_wanted(c), &why)) {
        admin_fail(c, ERR_DENIED, "see: mailctl settings get password.length", "%s", why.text);
        return;
    }
    hashed_then(c, then);
}

/* False: the call has failed. */
static bool messages_arg(struct admin_call *c, uint64_t *n_r)
{
    bool right = !admin_arg_given(&c->request, "messages") || apply_messages_parse(arg(c, "messages"), n_r);
    if (!right)
        admin_fail(c, ERR_INVALID, NULL, "%s: expected a number of messages, or \"default\"", arg(c, "messages"));
    return right;
}

static void inherited_find(struct admin_call *c, json_t *data)
{
    json_t *found = referrers_find(c->host->services->store, arg(c, "address"));
    json_object_set_new(data, "notes",
                        referrers_notes(found, "already points to this address: the new user receives its mail"));
    json_object_set_new(data, "inherits", found);
}

static void user_add_now(struct admin_call *c)
{
    uint64_t messages = STORE_AS_ALL;
    COMMAND(UserAdd, user_add, USER_ADD);
    if (!messages_arg(c, &messages))
        return;
    op.address = arg(c, "address");
    op.password = c->password;
    op.quota_bytes = admin_arg_size(&c->request, "quota");
    op.has_quota_messages = messages != STORE_AS_ALL;
    op.quota_messages = messages;
    c->after = inherited_find;
    admin_propose(c, &command, "address", "see: mailctl domain list, mailctl user list");
}

static void user_add(struct admin_call *c)
{
    if (text_check_argument(c, "address"))
        password_then(c, user_add_now);
}

static void user_passwd_now(struct admin_call *c)
{
    COMMAND(UserSet, user_set, USER_SET);
    op.address = arg(c, "address");
    op.password = c->password;
    c->finish = admin_confirm_on_all;
    admin_propose(c, &command, "address", "see: mailctl user list");
}

static void user_passwd(struct admin_call *c)
{
    password_then(c, user_passwd_now);
}

static void user_lock_set(struct admin_call *c, bool locked)
{
    COMMAND(UserSet, user_set, USER_SET);
    op.address = arg(c, "address");
    op.has_locked = true;
    op.locked = locked;
    op.keep_mail = locked && !admin_arg_bool(&c->request, "refuse_mail");
    op.keep_login = locked && admin_arg_bool(&c->request, "only_sending");
    c->finish = locked ? admin_confirm_on_all : NULL;
    admin_propose(c, &command, "address", "see: mailctl user list");
}

static void user_lock(struct admin_call *c)
{
    if (admin_arg_bool(&c->request, "refuse_mail") && admin_arg_bool(&c->request, "only_sending"))
        admin_fail(c, ERR_INVALID, "see: mailctl user lock --help",
                   "specify --refuse-mail or --only-sending, not both");
    else
        user_lock_set(c, true);
}

static void user_unlock(struct admin_call *c)
{
    user_lock_set(c, false);
}

/* What it is now: the command may say one of the two. */
static void quota_changed(struct admin_call *c, json_t *data)
{
    struct store_view *v;
    struct store_account a;
    char address[ADMIN_ADDRESS_MAX];
    if (store_view_open(c->host->services->store, &v))
        return;
    if (store_account_find(v, admin_lower(arg(c, "address"), address), &a) == 0)
        json_object_update_new(
            data, json_pack("{s:o, s:o}", "quota", number(a.quota_bytes), "quota_messages", number(a.quota_messages)));
    store_view_close(&v);
}

static void user_quota(struct admin_call *c)
{
    uint64_t messages = 0;
    COMMAND(UserSet, user_set, USER_SET);
    op.address = arg(c, "address");
    op.has_quota = admin_arg_given(&c->request, "quota");
    op.quota_bytes = admin_arg_size(&c->request, "quota");
    op.has_quota_messages = admin_arg_given(&c->request, "messages");
    if (!op.has_quota && !op.has_quota_messages) {
        admin_fail(c, ERR_INVALID, "see: mailctl user quota --help", "specify a size or --messages");
        return;
    }
    if (!messages_arg(c, &messages))
        return;
    op.quota_messages = messages;
    op.quota_messages_as_all = messages == STORE_AS_ALL;
    c->after = quota_changed;
    admin_propose(c, &command, "address", "see: mailctl user list");
}

/* Whoever gets the address next would get all that, too. */
static void orphans_find(struct admin_call *c, json_t *data)
{
    json_t *found = referrers_find(c->host->services->store, arg(c, "address"));
    json_object_set_new(data, "notes", referrers_notes(found, "still points to this address"));
    json_decref(found);
}

static void user_remove(struct admin_call *c)
{
    c->after = orphans_find;
    c->finish = admin_confirm_on_all;
    COMMAND(UserRemove, user_remove, USER_REMOVE);
    op.address = arg(c, "address");
    admin_propose(c, &command, "address", "see: mailctl user list; to release a legal hold: mailctl user release");
}

static json_t *user_json(const struct store_account *a)
{
    return json_pack("{s:o, s:o, s:s, s:o, s:o, s:o, s:o}", "address", admin_text(a->address), "id", number(a->id),
                     "state", apply_state_names[a->state], "messages", number(a->messages), "used",
                     number(a->used_bytes), "quota", number(a->quota_bytes), "created_ms", json_integer(a->created_ms));
}

static bool user_row(void *rows, const struct store_account *a)
{
    return row_add(rows, user_json(a), "address", a->address.n);
}

static void user_fill(struct store_view *v, struct rows *rows)
{
    store_account_each(v, rows->domain, rows->after, user_row, rows);
}

static void user_list_now(struct admin_call *c)
{
    list_answer(c, "users", user_fill);
}

static void user_list(struct admin_call *c)
{
    admin_synced(c, user_list_now);
}

/* Finds the account named by an argument, or fails the call. The view is open after 0. */
static int account_open(struct admin_call *c, const char *argument, struct store_view **v_r, struct store_account *a_r)
{
    char address[ADMIN_ADDRESS_MAX];
    struct slice lower = admin_lower(arg(c, argument), address);
    int r = store_view_open(c->host->services->store, v_r);
    if (r == 0) {
        r = store_account_find(*v_r, lower, a_r);
        if (r)
            store_view_close(v_r);
    }
    if (r)
        admin_fail(c, r, "see: mailctl user list",
                   r == ERR_NOTFOUND ? "no such user: %s" : "cannot read the metadata store to look up %s", address);
    return r;
}

/* Beside what counts in the quota. */
static void deleted_show(struct store_view *v, const struct store_account *a, json_t *data)
{
    char days[32];
    int n = a->keep_days == STORE_KEEP_AS_ALL ? (int)store_keep_days(v) : a->keep_days;
    snprintf(days, sizeof days, "%d%s", n, a->keep_days == STORE_KEEP_AS_ALL ? "" : " (own)");
    json_object_update(data, json_pack("{s:o, s:o, s:s, s:b}", "deleted_messages", number(a->kept_messages), "deleted",
                                       number(a->kept_bytes), "retention", days, "held", a->held));
}

static void user_show_now(struct admin_call *c)
{
    struct store_view *v;
    struct store_account a;
    if (account_open(c, "address", &v, &a))
        return;
    json_t *data = user_json(&a);
    json_object_set_new(data, "quota_messages", number(a.quota_messages));
    deleted_show(v, &a, data);
    admin_sieve_summarize(c, v, a.id, data);
    store_view_close(&v);
    admin_ok(c, data);
}

static void user_show(struct admin_call *c)
{
    admin_synced(c, user_show_now);
}

/* ---- aliases ---- */

enum { TARGETS_MAX = 1001 }; /* more than an alias may have: the state refuses them */

/* 0, or the call has failed: nobody is there to get the mail, or it would go round. */
static int target_check(struct admin_call *c, struct store_view *v, const char *target)
{
    uint64_t account;
    unsigned n;
    struct resolve_foreign elsewhere;
    struct slice address = slice_str(target);
    if (strpbrk(target, ", ") || !strchr(target, '@')) {
        admin_fail(c, ERR_INVALID, "separate targets with spaces", "%s is not a mail address", target);
        return ERR_INVALID;
    }
    if (directory_resolve(v, address, &account, 1, &n, &elsewhere) == RESOLVE_UNKNOWN) {
        admin_fail(c, ERR_NOTFOUND, "add it first, or see: mailctl user list, mailctl alias list",
                   "no such user or alias: %s", target);
        return ERR_NOTFOUND;
    }
    if (store_alias_loops(v, slice_str(arg(c, "address")), address)) {
        admin_fail(c, ERR_DENIED, "see: mailctl alias list", "alias loop: %s expands to %s", target, arg(c, "address"));
        return ERR_DENIED;
    }
    return 0;
}

/* What it is now: others may add and remove targets at the same time. */
static void alias_changed(struct admin_call *c, json_t *data)
{
    struct store_view *v;
    struct slice targets;
    char address[ADMIN_ADDRESS_MAX];
    struct slice lower = admin_lower(arg(c, "address"), address);
    if (store_view_open(c->host->services->store, &v))
        return;
    if (store_alias_find(v, lower, &targets) == 0)
        json_object_set_new(data, "targets", admin_texts(targets));
    store_view_close(&v);
}

static void alias_propose(struct admin_call *c, const char **targets, size_t n)
{
    COMMAND(AliasAdd, alias_add, ALIAS_ADD);
    c->after = alias_changed;
    op.keep = strcmp(c->request.verb->name, "alias add") == 0;
    op.address = arg(c, "address");
    op.n_targets = n;
    op.targets = (char **)targets;
    admin_propose(c, &command, "address", "see: mailctl domain list, mailctl user list, mailctl alias list");
}

static void alias_add_now(struct admin_call *c)
{
    const char *targets[TARGETS_MAX];
    size_t n = admin_arg_list(&c->request, "targets", targets, TARGETS_MAX);
    struct store_view *v;
    if (!text_check_argument(c, "address") || !text_check_argument(c, "targets"))
        return;
    int r = store_view_open(c->host->services->store, &v);
    if (r) {
        admin_fail(c, r, NULL, "cannot read the metadata store: %s", err_text(r));
        return;
    }
    for (size_t i = 0; i < n && r == 0; i++)
        r = target_check(c, v, targets[i]);
    store_view_close(&v);
    if (r == 0)
        alias_propose(c, targets, n);
}

static void alias_add(struct admin_call *c)
{
    if (strncmp(arg(c, "address"), "*@", 2) == 0) {
        admin_fail(c, ERR_INVALID, "see: mailctl domain add --help",
                   "an alias is a single address; use --catch-all for all unknown addresses of a domain");
        return;
    }
    admin_synced(c, alias_add_now);
}

static void alias_removed(struct admin_call *c, json_t *data)
{
    char note[ADMIN_ADDRESS_MAX + 20];
    orphans_find(c, data);
    snprintf(note, sizeof note, "Removed alias %s.", arg(c, "address"));
    json_array_insert_new(json_object_get(data, "notes"), 0, json_string(note));
}

static void alias_remove(struct admin_call *c)
{
    const char *targets[TARGETS_MAX];
    COMMAND(AliasRemove, alias_remove, ALIAS_REMOVE);
    op.address = arg(c, "address");
    op.n_targets = admin_arg_list(&c->request, "targets", targets, TARGETS_MAX);
    op.targets = (char **)targets;
    c->after = op.n_targets ? alias_changed : alias_removed;
    admin_propose(c, &command, "address", "see: mailctl alias list");
}

static bool alias_row(void *rows, struct slice address, struct slice targets)
{
    struct rows *r = rows;
    if (r->domain.n && !slice_ieq(slice_from(address, slice_find(address, '@') + 1), r->domain))
        return true;
    json_t *row = json_pack("{s:o, s:o}", "address", admin_text(address), "targets", admin_texts(targets));
    return row_add(r, row, "address", address.n + 2 * targets.n);
}

static void alias_fill(struct store_view *v, struct rows *rows)
{
    store_alias_each(v, rows->after, alias_row, rows);
}

static void alias_list_now(struct admin_call *c)
{
    list_answer(c, "aliases", alias_fill);
}

static void alias_list(struct admin_call *c)
{
    admin_synced(c, alias_list_now);
}

/* ---- mailboxes ---- */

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
    if (account_open(c, "user", &v, &a))
        return;
    json_t *rows = json_array();
    store_mailbox_each(v, a.id, mailbox_row, rows);
    store_view_close(&v);
    admin_ok(c, json_pack("{s:o}", "mailboxes", rows));
}

static void mailbox_list(struct admin_call *c)
{
    admin_synced(c, mailbox_list_now);
}

static void mailbox_status_now(struct admin_call *c)
{
    struct store_view *v;
    struct store_account a;
    struct store_mailbox m;
    if (account_open(c, "user", &v, &a))
        return;
    int r = store_mailbox_find(v, a.id, slice_str(arg(c, "mailbox")), &m);
    json_t *data = r ? NULL : mailbox_json(&m);
    store_view_close(&v);
    if (r)
        admin_fail(c, r, "see: mailctl mailbox list USER", "no such mailbox: %s", arg(c, "mailbox"));
    else
        admin_ok(c, data);
}

static void mailbox_status(struct admin_call *c)
{
    admin_synced(c, mailbox_status_now);
}

const struct admin_handler_entry admin_mail_handlers[] = {
    {"domain add", domain_add},     {"domain list", domain_list},       {"domain remove", domain_remove},
    {"user add", user_add},         {"user passwd", user_passwd},       {"user list", user_list},
    {"user show", user_show},       {"user remove", user_remove},       {"user lock", user_lock},
    {"user unlock", user_unlock},   {"user quota", user_quota},         {"alias add", alias_add},
    {"alias set", alias_add},       {"alias list", alias_list},         {"alias remove", alias_remove},
    {"mailbox list", mailbox_list}, {"mailbox status", mailbox_status}, {NULL, NULL},
};
