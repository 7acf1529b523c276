/* The mailctl user commands that add, change and remove a user. Main loop. */
#include "base/hash.h"
#include "node/admin/apply.h"
#include "node/admin/attributes.h"
#include "node/admin/directory_sync.h"
#include "node/admin/hosted.h"
#include "node/admin/mail.h"
#include "node/admin/referrers.h"
#include "node/admin/settings.h"
#include "node/admin/text_check.h"
#include "node/admin/web_logins.h"
#include "node/auth/foreign.h"
#include "node/auth/password.h"
#include "node/auth/policy.h"
#include "node/auth/session_credential.h"
#include "protocol/admin/display_name.h"
#include "protocol/admin/invisible.h"

#include <stdio.h>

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
    json_t *found = referrers_find(c->host->services->store, &c->principal, arg(c, "address"));
    json_object_set_new(data, "notes",
                        referrers_notes(found, "already points to this address: the new user receives its mail"));
    json_object_set_new(data, "inherits", found);
}

/* False: the call has failed. */
static bool name_arg(struct admin_call *c, struct slice *name_r)
{
    bool valid = display_name_parse(slice_str(arg(c, "name")), name_r);
    if (!valid)
        admin_fail(c, ERR_INVALID, "see: mailctl user name --help", "the display name must be " DISPLAY_NAME_RULE);
    return valid;
}

static void user_add_now(struct admin_call *c)
{
    uint64_t messages = STORE_AS_ALL;
    struct slice name;
    Merlion__Attribute attribute = MERLION__ATTRIBUTE__INIT;
    Merlion__Attribute *attributes = &attribute;
    COMMAND(UserAdd, user_add, USER_ADD);
    if (!messages_arg(c, &messages) || !name_arg(c, &name) || (name.n && !admin_attributes_available(c)))
        return;
    attribute.name = (ProtobufCBinaryData){strlen(DISPLAY_NAME_ATTRIBUTE), (uint8_t *)DISPLAY_NAME_ATTRIBUTE};
    attribute.value = (ProtobufCBinaryData){name.n, (uint8_t *)(uintptr_t)name.p};
    op.attributes = &attributes;
    op.n_attributes = name.n > 0;
    op.address = arg(c, "address");
    op.password = c->password;
    if (!admin_new_user_quota(c, &op.quota_bytes))
        return;
    op.has_quota_messages = messages != STORE_AS_ALL;
    op.quota_messages = messages;
    c->after = inherited_find;
    admin_propose(c, &command, "address", "see: mailctl domain list, mailctl user list");
}

/* The domain's default quota may have been set on another node a moment ago. */
static void user_add_sync(struct admin_call *c)
{
    admin_synced(c, user_add_now);
}

void admin_user_add(struct admin_call *c)
{
    if (text_check_argument(c, "address"))
        password_then(c, user_add_sync);
}

static void name_changed(struct admin_call *c, json_t *data)
{
    json_object_set_new(data, "name", admin_text(invisible_trim(slice_str(arg(c, "name")))));
}

static void user_name_now(struct admin_call *c)
{
    struct admin_scope user;
    struct slice name;
    c->after = name_changed;
    if (name_arg(c, &name) && admin_attributes_available(c) && admin_scope_find(c, "address", SCOPE_USER, &user))
        admin_attribute_set(c, user.owner, SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), name, "address");
}

void admin_user_name(struct admin_call *c)
{
    admin_synced(c, user_name_now);
}

/* False: the call has failed. */
static bool password_is_local(struct admin_call *c)
{
    struct store_view *v;
    struct store_account a;
    char address[ADMIN_ADDRESS_MAX];
    if (store_view_open(c->host->services->store, &v))
        return true;
    bool external =
        store_account_find(v, admin_lower(arg(c, "address"), address), &a) == 0 && account_uses_directory(v, &a, NULL);
    store_view_close(&v);
    if (external)
        admin_fail(c, ERR_DENIED, "change it in the directory, or run: mailctl user app-password add ADDRESS NAME",
                   "the password of %s is kept in the domain's LDAP directory", arg(c, "address"));
    return !external;
}

static void user_passwd_now(struct admin_call *c)
{
    COMMAND(UserSet, user_set, USER_SET);
    op.address = arg(c, "address");
    op.password = c->password;
    c->finish = admin_confirm_on_all;
    admin_propose(c, &command, "address", "see: mailctl user list");
}

void admin_user_passwd(struct admin_call *c)
{
    if (!admin_is_member(c->host) || password_is_local(c))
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

static void user_lock_now(struct admin_call *c)
{
    user_lock_set(c, true);
}

static void user_lock_relax(struct admin_call *c)
{
    admin_web_logins_end_if_locked(c, user_lock_now);
}

static void user_lock_begin(struct admin_call *c)
{
    if (admin_arg_bool(&c->request, "only_sending"))
        admin_synced(c, user_lock_relax);
    else
        user_lock_now(c);
}

void admin_user_lock(struct admin_call *c)
{
    if (admin_arg_bool(&c->request, "refuse_mail") && admin_arg_bool(&c->request, "only_sending"))
        admin_fail(c, ERR_INVALID, "see: mailctl user lock --help",
                   "specify --refuse-mail or --only-sending, not both");
    else
        admin_directory_lock_take(c, user_lock_begin);
}

static void user_unlock_now(struct admin_call *c)
{
    user_lock_set(c, false);
}

static void user_unlock_synced(struct admin_call *c)
{
    admin_web_logins_end_if_locked(c, user_unlock_now);
}

static void user_unlock_begin(struct admin_call *c)
{
    admin_synced(c, user_unlock_synced);
}

void admin_user_unlock(struct admin_call *c)
{
    admin_directory_lockout_clear(c, user_unlock_begin);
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

void admin_user_quota(struct admin_call *c)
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

void admin_user_remove(struct admin_call *c)
{
    c->after = admin_orphans_find;
    c->finish = admin_confirm_on_all;
    COMMAND(UserRemove, user_remove, USER_REMOVE);
    op.address = arg(c, "address");
    admin_propose(c, &command, "address", "see: mailctl user list; to release a legal hold: mailctl user release");
}
