/* Shared mailboxes: an account whose mailboxes others have among theirs. */
#include "node/admin/accounts/share.h"

#include "node/admin/common/commands.h"
#include "node/identity/access/access_walk.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/identity/references/referrers.h"
#include "store/command.pb-c.h"
#include "store/hidden.h"

#include <stdio.h>

enum { MEMBERS_MAX = SHARE_MEMBERS_AT_ONCE + 1 }; /* more than one command takes: the state refuses them */

/* All but giving rights to others. Whose \Seen is everybody's may not change it by reading. */
uint32_t share_rights(bool read_only, bool common_seen)
{
    if (!read_only)
        return STORE_RIGHTS_ALL & ~(uint32_t)STORE_RIGHT_ADMIN;
    return STORE_RIGHT_LOOKUP | STORE_RIGHT_READ | (common_seen ? 0 : STORE_RIGHT_SEEN);
}

const char *share_rights_text(const struct store_sharing *s, char letters[16])
{
    static const char all[] = STORE_RIGHT_LETTERS;
    unsigned n = 0;
    if (s->rights == 0)
        return s->refused ? "nothing: refused" : "some mailboxes";
    if (s->rights == share_rights(false, false))
        return "all";
    if (s->rights == share_rights(true, s->common_seen))
        return "read";
    for (unsigned i = 0; all[i]; i++)
        if (s->rights >> i & 1)
            letters[n++] = all[i];
    letters[n] = 0;
    return letters;
}

static void share_propose(struct admin_call *c, bool end)
{
    const char *members[MEMBERS_MAX];
    COMMAND(Share, share, SHARE);
    op.address = arg(c, "address");
    op.n_members = admin_arg_list(&c->request, "members", members, MEMBERS_MAX);
    op.members = (char **)members;
    /* The refusal would quote it in the audit log, however long it is. */
    for (size_t i = 0; i < op.n_members; i++)
        if (strlen(members[i]) >= ADMIN_ADDRESS_MAX) {
            admin_fail(c, ERR_NOTFOUND, "specify users by their full addresses (mailctl user list)",
                       "no such user to share with: the address is too long");
            return;
        }
    op.end = end;
    op.send_as = admin_arg_bool(&c->request, "send_as");
    op.common_seen = admin_arg_bool(&c->request, "common_seen");
    op.rights = end ? 0 : share_rights(admin_arg_bool(&c->request, "read_only"), op.common_seen);
    admin_propose(c, &command, "address",
                  end ? "see: mailctl share list"
                      : "specify users by their full addresses (mailctl user list); create a new shared mailbox "
                        "with mailctl share create");
}

/* ---- lists ---- */

/* A piece of them, as mail.c has it of users. */
struct share_rows {
    struct store_view *view;
    const struct principal *principal;
    json_t *rows;
    size_t octets; /* about */
    bool whole;
    char after[ADMIN_ADDRESS_MAX];
    uint64_t only_of; /* not 0: only the members of this account */
    unsigned users;
};
enum { PIECE_OCTETS = 256 << 10, PIECE_USERS = 2000 };

static bool share_row(void *arg_, struct slice address, const struct store_sharing *s)
{
    struct share_rows *r = arg_;
    char letters[16];
    if ((r->only_of && s->account != r->only_of) || !access_reaches(r->view, r->principal, address) ||
        !access_reaches(r->view, r->principal, s->member))
        return true;
    json_array_append_new(r->rows, json_pack("{s:o, s:o, s:s, s:b, s:s}", "address", admin_text(address), "member",
                                             admin_text(s->member), "may", share_rights_text(s, letters), "send_as",
                                             s->send_as, "seen", s->common_seen ? "common" : "own"));
    r->octets += address.n + s->member.n + 200;
    if (r->whole || r->octets < PIECE_OCTETS)
        return true;
    snprintf(r->after, sizeof r->after, "%llu.%llu", (unsigned long long)s->account, (unsigned long long)s->member_id);
    return false;
}

/* Of one account all at once: twice STORE_SHARES_MAX find room in an answer. */
static json_t *rows_of(struct store_view *v, const struct principal *p, uint64_t account)
{
    struct share_rows r = {.view = v, .principal = p, .rows = json_array(), .whole = true};
    store_share_each(v, account, NULL, share_row, &r);
    return json_pack("{s:o}", "shares", r.rows);
}

static bool user_rows(void *arg_, struct attribute_owner owner, struct slice name)
{
    struct share_rows *r = arg_;
    if (owner.kind != OWNER_ACCOUNT)
        return true;
    r->only_of = owner.account;
    store_share_each(r->view, owner.account, NULL, share_row, r);
    if (++r->users < PIECE_USERS && r->octets < PIECE_OCTETS)
        return true;
    snprintf(r->after, sizeof r->after, "%.*s", (int)name.n, (const char *)name.p);
    return false;
}

static json_t *rows_of_all(struct store_view *v, const struct principal *p, const char *after)
{
    struct share_rows r = {.view = v, .principal = p, .rows = json_array(), .whole = access_is_confined(p)};
    unsigned long long account, member;
    bool more = sscanf(after, "%llu.%llu", &account, &member) == 2;
    struct store_sharing last = {.account = more ? account : 0, .member_id = more ? member : 0};
    if (access_is_confined(p))
        access_owner_each(v, p, slice_str(after), user_rows, &r);
    else
        store_share_each(v, 0, more ? &last : NULL, share_row, &r);
    json_t *data = json_pack("{s:o}", "shares", r.rows);
    if (r.after[0])
        json_object_set_new(data, "after", json_string(r.after));
    return data;
}

static void share_list(struct admin_call *c)
{
    struct store_account a;
    char address[ADMIN_ADDRESS_MAX];
    struct slice name = admin_lower(arg(c, "address"), address);
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    int r = name.n > 0 ? store_account_find(v, name, &a) : 0;
    json_t *data = r            ? NULL
                   : name.n > 0 ? rows_of(v, &c->principal, a.id)
                                : rows_of_all(v, &c->principal, arg(c, "after"));
    if (r)
        admin_fail(c, r, "see: mailctl user list", "no such user: %s", address);
    else
        admin_ok(c, data);
}

/* What it is now. */
static void share_changed(struct admin_call *c, json_t *data)
{
    struct store_account a;
    struct store_view *v = admin_view_if_possible(c);
    if (admin_account_find(v, arg(c, "address"), &a))
        json_object_update_new(data, rows_of(v, &c->principal, a.id));
}

static void share_created(struct admin_call *c, json_t *data)
{
    share_changed(c, data);
    referrers_dormant_report(c->host->services->store, &c->principal, arg(c, "address"), data);
}

void share_members_add(struct admin_call *c)
{
    c->audit.more_follows = false;
    c->after = share_created;
    share_propose(c, false);
}

/* The command also finds hidden accounts, because a restore needs that. False: the call has failed. */
static bool users_check(struct admin_call *c)
{
    const char *users[1 + MEMBERS_MAX] = {arg(c, "address")};
    size_t n = 1 + admin_arg_list(&c->request, "members", users + 1, MEMBERS_MAX);
    char address[ADMIN_ADDRESS_MAX];
    struct store_account a;
    struct store_view *v = admin_view(c);
    bool is_hidden = false;
    if (!v)
        return false;
    for (size_t i = 0; i < n && !is_hidden; i++)
        is_hidden =
            store_account_find_any(v, admin_lower(users[i], address), &a) == 0 && store_account_is_hidden(v, a.id);
    if (is_hidden)
        admin_fail(c, ERR_NOTFOUND, "let the restore finish, or run it again",
                   "no such user: the restore of %s is not complete", address);
    return !is_hidden;
}

static void share_add(struct admin_call *c)
{
    if (users_check(c))
        share_members_add(c);
}

/* The members of an account that the principal can see: as many as one command takes. */
struct visible_members {
    struct store_view *view;
    const struct principal *principal;
    uint64_t account;
    struct arena arena;
    const char *addresses[MEMBERS_MAX - 1];
    size_t n;
};

static bool visible_member_add(void *arg_, struct slice address, const struct store_sharing *s)
{
    struct visible_members *m = arg_;
    (void)address;
    if (s->account == m->account && access_reaches(m->view, m->principal, s->member))
        m->addresses[m->n++] = arena_str(&m->arena, s->member);
    return m->n < sizeof m->addresses / sizeof *m->addresses;
}

/* Runs again after each command, until none is left. */
static void visible_members_remove(struct admin_call *c)
{
    struct store_account a;
    struct visible_members m = {.principal = &c->principal};
    m.view = admin_account_view(c, "address", &a);
    if (!m.view)
        return;
    m.account = a.id;
    store_share_each(m.view, a.id, NULL, visible_member_add, &m);
    json_t *data = m.n ? NULL : rows_of(m.view, &c->principal, a.id);
    if (data) {
        json_object_update_new(data, json_pack("{s:s, s:I}", "address", arg(c, "address"), "id", (json_int_t)a.id));
        admin_ok(c, data);
        return;
    }
    COMMAND(Share, share, SHARE);
    op.address = arg(c, "address");
    op.n_members = m.n;
    op.members = (char **)m.addresses;
    op.end = true;
    admin_propose_first(c, &command, "address", visible_members_remove);
    arena_close(&m.arena);
}

static void share_remove(struct admin_call *c)
{
    if (!users_check(c))
        return;
    if (access_is_confined(&c->principal) && json_array_size(json_object_get(c->request.args, "members")) == 0) {
        visible_members_remove(c);
        return;
    }
    c->after = share_changed;
    share_propose(c, true);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(share_add, 930, share_add,
    .name = "share add",
    .barrier = BARRIER_REQUIRED,
    .summary = "Share a user's mailboxes with other users",
    .about = "Members see the mailboxes next to their own, as `Shared/info@example.org/INBOX`, including mailboxes "
             "that are created later. They can read, file and delete mail there. For an existing member, the command "
             "replaces their rights.\n\n"
             "Each member has their own read status, unless --common-seen is given. Mail that arrived earlier counts "
             "as read.\n\n"
             "With --send-as, members can send from the shared address, and a copy of each such message is saved in "
             "the shared Sent mailbox.\n\n"
             "The address is that of a user, or of a shared mailbox from `mailctl share create`.",
    .manual = "guide/shared-mailboxes.md",
    .examples = "mailctl share add info@example.org ann@example.org bob@example.org --send-as\n"
                "mailctl share add info@example.org eve@example.org --read-only\n",
    .args = {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user whose mailboxes are shared"},
             {"members", ADMIN_LIST, REQUIRED, .idn = true, .help = "users who get access"},
             SHARE_OPTIONS},
    .rows = "shares",
    .columns = SHARE_COLUMNS,
    .destroys = NOTHING,
    .route = {"POST", "/shares", "{" USER_FIELDS ", send_as?:bool, " SHARES_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("address", ADDRESS), ARG("members", MEMBER)),
               .free = "send_as read_only common_seen"})

ADMIN_OPERATION(share_list, 940, share_list,
    .name = "share list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List shared mailboxes and their members",
    .about = "MAY is `all`, `read`, or IMAP ACL rights (RFC 4314). `some mailboxes` means that the owner has shared "
             "single mailboxes from a mail client.\n\n"
             "A member who has removed their own rights on those is shown as `nothing: refused`. The owner cannot "
             "share mailboxes with that member again until you run `mailctl share remove`.",
    .manual = "guide/shared-mailboxes.md",
    .examples = "mailctl share list\nmailctl share list info@example.org\n",
    .args = {{"address", ADMIN_STRING, .positional = true,
              .idn = true, .help = "only shares that this user owns or is a member of"},
             AFTER},
    .rows = "shares",
    .columns = SHARE_COLUMNS,
    .route = {"GET", "/shares", "{" SHARES_FIELDS ", after?}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, BY_ADDRESS, .free = "after"})

ADMIN_OPERATION(share_remove, 950, share_remove,
    .name = "share remove",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .summary = "Stop sharing a user's mailboxes",
    .about = "Takes effect immediately, even if a member has one of the mailboxes open. If no members are named, all "
             "members lose access.",
    .manual = "guide/shared-mailboxes.md",
    .examples = "mailctl share remove info@example.org bob@example.org\nmailctl share remove info@example.org\n",
    .args = {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user whose mailboxes are shared"},
             {"members", ADMIN_LIST, .positional = true, .idn = true, .help = "members who lose access"}},
    .rows = "shares",
    .columns = SHARE_COLUMNS,
    .destroys = NOTHING,
    .confirm = "Stop sharing the mailboxes of %s with all members?",
    .unasked = "members",
    .route = {"DELETE", "/shares/{address}", "{" USER_FIELDS ", " SHARES_FIELDS "}"},
    .access = {.roles = DOMAIN_ADMIN, ARGS(ARG("address", ADDRESS), ARG("members", MEMBER))})
