/* mailctl share create: an account that nobody can log in to, with its members. Main loop. */
#include "node/admin/accounts/shared_mailbox.h"

#include "node/admin/accounts/share.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/mail.h"
#include "node/admin/common/text_check.h"
#include "node/admin/domains/hosted.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/sharing/room.h"
#include "protocol/admin/display_name.h"
#include "store/binary.h"

#define MARK "1"

const char *shared_mailbox_field_read(const json_t *given, struct buf *out)
{
    if (json_is_true(given))
        buf_append_str(out, MARK);
    return json_is_boolean(given) ? NULL : "true or false";
}

json_t *shared_mailbox_field_write(struct slice stored)
{
    return json_boolean(stored.n > 0);
}

/* ---- checks, so that a mistake leaves nothing behind ---- */

static int members_check(struct admin_call *c, struct store_view *v, struct err_detail *e)
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_account a;
    const json_t *members = json_object_get(c->request.args, "members");
    if (json_array_size(members) > SHARE_MEMBERS_AT_ONCE)
        return err_set(e, ERR_INVALID, "name at most %d members, and add the others afterwards", SHARE_MEMBERS_AT_ONCE);
    for (size_t i = 0; i < json_array_size(members); i++) {
        if (store_account_find(v, admin_lower(json_string_value(json_array_get(members, i)), address), &a) != 0)
            return err_set(e, ERR_NOTFOUND, "no such user to share with: %s", address);
        if (slice_ieq(a.address, slice_str(arg(c, "address"))))
            return err_set(e, ERR_INVALID, "%s cannot be its own member", address);
    }
    return 0;
}

static bool member_see(void *arg, const struct store_sharing *)
{
    *(bool *)arg = true;
    return false;
}

/* A shared mailbox without members is what an interrupted call leaves. */
static int existing_check(struct admin_call *c, struct store_view *v, const struct store_account *a,
                          struct err_detail *e)
{
    bool has_members = false;
    enum account_kind kind = account_kind_get(v, a->id);
    store_member_rights_each(v, a->id, 0, member_see, &has_members);
    if (!admin_arg_bool(&c->request, "convert") && (kind != KIND_SHARED || has_members))
        return err_set(e, ERR_EXISTS, "%s exists already", arg(c, "address"));
    if (kind == KIND_LEAVER)
        return err_set(e, ERR_CONFLICT, "%s is a leaver: reinstate the user first", arg(c, "address"));
    if (a->id == c->principal.account)
        return err_set(e, ERR_DENIED, "you cannot convert your own account");
    if (account_uses_directory(v, a, NULL))
        return err_set(e, ERR_CONFLICT, "%s is managed by its domain's directory", arg(c, "address"));
    return 0;
}

/* ---- the commands ---- */

static void lock(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (v)
        admin_propose_first(c, lock_command(admin_arena(c), v, arg_lower(c, "address"), ACCOUNT_NO_LOGIN), "address",
                            share_members_add);
}

static void account_convert(struct admin_call *c, uint64_t account, struct slice name)
{
    struct arena *arena = admin_arena(c);
    Merlion__Command command;
    Merlion__AttributesSet *set = attributes_command(arena, &command);
    set->notify = true;
    attributes_command_add(arena, set, owner_account(account), SLICE_LITERAL(SHARED_MAILBOX_ATTRIBUTE),
                           SLICE_LITERAL(MARK));
    if (name.n)
        attributes_command_add(arena, set, owner_account(account), SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), name);
    admin_propose_first(c, &command, "address", lock);
}

const admin_command *shared_mailbox_command(struct admin_call *c, struct arena *a, struct slice name, struct slice room)
{
    Merlion__Command *command = command_new(a, MERLION__COMMAND__OP_USER_ADD);
    Merlion__UserAdd *op = command->user_add = PROTO_NEW(a, UserAdd, user_add);
    if (!text_check_argument(c, "address") || !admin_new_user_quota(c, &op->quota_bytes))
        return NULL;
    password_hash_unknown(c->password);
    op->address = arg(c, "address");
    op->password = c->password;
    op->locked = op->keep_mail = true;
    op->attributes = (Merlion__Attribute **)arena_alloc(a, 3 * sizeof(Merlion__Attribute *));
    user_add_attribute(a, op, SHARED_MAILBOX_ATTRIBUTE, SLICE_LITERAL(MARK));
    user_add_attribute(a, op, DISPLAY_NAME_ATTRIBUTE, name);
    user_add_attribute(a, op, ROOM_ATTRIBUTE, room);
    return command;
}

static void account_add(struct admin_call *c, struct slice name)
{
    const admin_command *command = shared_mailbox_command(c, admin_arena(c), name, SLICE_LITERAL(""));
    if (command)
        admin_propose_first(c, command, "address", share_members_add);
}

static void share_create(struct admin_call *c)
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_account a = {0};
    struct err_detail e;
    struct slice name;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    bool exists = store_account_find(v, admin_lower(arg(c, "address"), address), &a) == 0;
    int rc = exists ? existing_check(c, v, &a, &e) : 0;
    if (!exists && admin_arg_bool(&c->request, "convert"))
        rc = err_set(&e, ERR_NOTFOUND, "no such user: %s", address);
    if (rc == 0 && admin_arg_bool(&c->request, "convert") && admin_arg_given(&c->request, "quota"))
        rc = err_set(&e, ERR_INVALID, "a converted user keeps the quota: change it with mailctl user quota");
    rc = rc ? rc : members_check(c, v, &e);
    if (rc == 0 && !display_name_parse(slice_str(arg(c, "name")), &name))
        rc = err_set(&e, ERR_INVALID, "the display name must be " DISPLAY_NAME_RULE);
    if (rc)
        admin_fail(c, rc, "see: mailctl share create --help", "%s", e.text);
    else if (exists)
        account_convert(c, a.id, name);
    else
        account_add(c, name);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(share_create, 925, share_create,
    .name = "share create",
    .barrier = BARRIER_REQUIRED,
    .summary = "Create a shared mailbox with its members",
    .about = "A shared mailbox is an account that receives mail and that nobody can log in to. Its members see it next "
             "to their own mailboxes, as `Shared/info@example.org/INBOX`. Change them with `mailctl share add` and "
             "`mailctl share remove`.\n\n"
             "The `mailctl user` commands work on it, such as `user quota`, `user rename` and `user remove`. It counts "
             "towards its domain's limit of users.",
    .manual = "guide/shared-mailboxes.md",
    .examples = "mailctl share create info@example.org ann@example.org bob@example.org --send-as\n"
                "mailctl share create sales@example.org ann@example.org --convert\n",
    .args = {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the address of the shared mailbox"},
             {"members", ADMIN_LIST, REQUIRED, .idn = true, .help = "users who get access"},
             SHARE_OPTIONS,
             {"name", ADMIN_STRING, .empty_ok = true, .help = "the display name"},
             {"quota", ADMIN_SIZE, .help = "storage quota, such as 10G; 0: no limit. Default: the domain's --user-quota"},
             {"convert", ADMIN_BOOL, .help = "turn an existing user into a shared mailbox: the mail stays, and logins end"}},
    .destroys = "the user's password",
    .destroys_with = "convert",
    .preview = PREVIEW(shared_conversion),
    .rows = "shares",
    .columns = SHARE_COLUMNS,
    .route = {"POST", "/shared-mailboxes", "{" USER_FIELDS ", send_as?:bool, " SHARES_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE,
               ARGS(ARG("address", ADDRESS), ARG("members", MEMBER), ARG("quota", QUOTA)),
               .free = "send_as read_only common_seen name convert"})
