/* mailctl calendar list, share and unshare. Main loop. */
#include "node/admin/common/mail.h"
#include "node/admin/steps.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/grants.h"
#include "node/identity/sharing/group_shares.h"
#include "protocol/dav/xml.h"

struct selection {
    struct admin_call *call;
    struct store_view *view;
    struct store_account owner, member;
    enum dav_level level;
    Merlion__Command *command;
    struct group_edit group; /* in place of `member` and `command`, if it has commands */
    json_t *rows;
};

/* False: the call has failed. */
static bool selection_open(struct admin_call *c, struct selection *s_r)
{
    *s_r = (struct selection){.call = c};
    s_r->view = admin_account_view(c, "user", &s_r->owner);
    return s_r->view != NULL;
}

/* ---- list ---- */

static bool group_add(void *shares, const struct group_share *s)
{
    if (s->level)
        json_array_append_new(json_object_get(shares, grant_level_name(s->level)), admin_text(s->group));
    return true;
}

static json_t *shares_of(const struct selection *s, uint64_t collection)
{
    struct store_account member;
    struct grant_list grants = grants_given(s->view, admin_arena(s->call), s->owner.id, collection);
    json_t *shares = json_pack("{s:[], s:[], s:[]}", "busy", "read", "write");
    for (size_t i = 0; i < grants.n; i++)
        if (store_account_get(s->view, grants.all[i].grantee, &member) == 0)
            json_array_append_new(json_object_get(shares, grant_level_name(grants.all[i].level)),
                                  admin_text(member.address));
    group_share_each(s->view, s->owner.id, collection, group_add, shares);
    return shares;
}

/* It is stored as XML content. */
static json_t *display_name_of(const struct selection *s, const struct dav_collection *c)
{
    struct slice stored;
    AUTO_BUF document = {};
    const struct xml_node *root;
    if (!dav_properties_find(store_dav_properties(s->view, c), SLICE_LITERAL("{DAV:}displayname"), &stored))
        return json_string("");
    buf_printf(&document, "<name>%.*s</name>", (int)stored.n, (const char *)stored.p);
    return admin_text(xml_parse(buf_slice(&document), admin_arena(s->call), &root) ? stored : xml_value(root));
}

static bool row_add(void *arg, const struct dav_collection *c)
{
    const struct selection *s = arg;
    if (c->kind == DAV_KIND_INBOX)
        return true;
    json_t *row =
        json_pack("{s:s, s:o, s:o, s:o, s:o}", "kind", c->kind == DAV_KIND_CALENDAR ? "calendar" : "address-book",
                  "name", admin_text(c->name), "display_name", display_name_of(s, c), "items", number(c->items),
                  "bytes", number(c->bytes));
    json_object_update_new(row, shares_of(s, c->id));
    json_array_append_new(s->rows, row);
    return true;
}

ADMIN_COROUTINE(calendar_list)
{
    struct selection s;
    if (!selection_open(c, &s))
        return;
    const json_t *delegates = admin_own(c, shares_of(&s, DAV_ID_HOME));
    s.rows = json_array();
    store_dav_collection_each(s.view, s.owner.id, row_add, &s);
    admin_ok(c, json_pack("{s:o, s:O, s:O}", "collections", s.rows, "read_delegates",
                          json_object_get(delegates, "read"), "write_delegates", json_object_get(delegates, "write")));
}

/* ---- share and unshare ---- */

static bool is_selected(const struct selection *s, const struct dav_collection *c)
{
    struct slice calendar = slice_str(arg(s->call, "calendar"));
    struct slice book = slice_str(arg(s->call, "address_book"));
    bool delegates = admin_arg_bool(&s->call->request, "delegate");
    if (!calendar.n && !book.n && !delegates)
        return c->kind == DAV_KIND_CALENDAR || s->level == DAV_LEVEL_NONE;
    return (c->kind == DAV_KIND_HOME && delegates) || (c->kind == DAV_KIND_CALENDAR && slice_eq(c->name, calendar)) ||
           (c->kind == DAV_KIND_ADDRESSBOOK && slice_eq(c->name, book));
}

static bool change_add(void *arg, const struct dav_collection *c)
{
    struct selection *s = arg;
    struct dav_grant g;
    if (!is_selected(s, c))
        return true;
    if (s->group.shares)
        group_edit_add(&s->group, c);
    else if (s->level || (store_dav_grant_get(s->view, c, s->member.id, &g) == 0 && g.level))
        grant_change_add(admin_arena(s->call), s->command->dav_write, c, s->member.id, s->level);
    return true;
}

static int member_find(struct selection *s, struct err_detail *e)
{
    const char *member = arg(s->call, "member");
    s->group = (struct group_edit){s->view, admin_arena(s->call), s->owner, .level = s->level};
    if (!admin_arg_bool(&s->call->request, "delegate") && group_edit_find(&s->group, slice_str(member)))
        return group_edit_begin(&s->group, e);
    if (!colleague_find(s->view, s->owner.id, slice_str(member), &s->member) || s->member.id == s->owner.id)
        return err_set(e, ERR_NOTFOUND, "%s is not another user of the same domain%s", member,
                       admin_arg_bool(&s->call->request, "delegate") ? "; a group cannot be a delegate" : "");
    return 0;
}

static int changes_plan(struct selection *s, struct err_detail *e)
{
    struct admin_call *c = s->call;
    struct dav_collection home;
    int others = admin_arg_given(&c->request, "address_book") + admin_arg_bool(&c->request, "delegate");
    if (others + admin_arg_given(&c->request, "calendar") > 1)
        return err_set(e, ERR_INVALID, "give only one of --calendar, --address-book and --delegate");
    if (others && s->level == DAV_LEVEL_BUSY)
        return err_set(e, ERR_INVALID, "an address book or a delegate needs --access read or write");
    int rc = member_find(s, e);
    if (rc)
        return rc;
    s->command = dav_command_new(admin_arena(c), 0);
    if (store_dav_collection_get(s->view, s->owner.id, DAV_ID_HOME, &home) == 0)
        (void)change_add(s, &home);
    store_dav_collection_each(s->view, s->owner.id, change_add, s);
    if (s->command->dav_write->n_changes == 0 && s->group.collections == 0)
        return err_set(e, ERR_NOTFOUND, "no such %s", s->level ? "calendar or address book" : "share");
    return 0;
}

static void level_set(struct admin_call *c, enum dav_level level)
{
    static const char hint[] = "see: mailctl calendar list USER";
    struct selection s;
    struct err_detail e;
    if (!selection_open(c, &s))
        return;
    s.level = level;
    int rc = changes_plan(&s, &e);
    if (rc) {
        admin_fail(c, rc, hint, "%s", e.text);
        return;
    }
    if (s.group.marks && s.group.marks->dav_write->n_changes && !admin_commit_step(c, s.group.marks, hint))
        return;
    if (admin_commit(c, s.group.shares ? s.group.shares : s.command, "user", hint))
        admin_done(c);
}

ADMIN_COROUTINE(calendar_share)
{
    const char *access = arg(c, "access");
    if (strcmp(access, "busy") == 0)
        level_set(c, DAV_LEVEL_BUSY);
    else
        level_set(c, strcmp(access, "write") == 0 ? DAV_LEVEL_WRITE : DAV_LEVEL_READ);
}

ADMIN_COROUTINE(calendar_unshare)
{
    level_set(c, DAV_LEVEL_NONE);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define CALENDAR_OWNER_ARG {"user", ADMIN_STRING, REQUIRED, .idn = true, .help = "the owner's email address"}
#define CALENDAR_SHARE_ARGS \
    CALENDAR_OWNER_ARG, \
    {"member", ADMIN_STRING, REQUIRED, .idn = true, \
     .help = "a user or list of the same domain, `*@DOMAIN` for everybody, or a shared mailbox's own address for its members"}, \
    {"calendar", ADMIN_STRING, .help = "only this calendar: a NAME from `mailctl calendar list`"}, \
    {"address_book", ADMIN_STRING, .help = "only this address book"}, \
    {"delegate", ADMIN_BOOL, .help = "the role of a delegate, which covers later calendars and the owner's invitations"}

ADMIN_OPERATION(calendar_list, 956, calendar_list,
    .name = "calendar list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List a user's calendars and address books, and who has access",
    .about = "",
    .manual = "guide/calendars.md",
    .examples = "mailctl calendar list ann@example.org\n",
    .args = {CALENDAR_OWNER_ARG},
    .head = {{"read_delegates", "Read-only delegates", ADMIN_JOINED}, {"write_delegates", "Delegates", ADMIN_JOINED}},
    .rows = "collections",
    .columns = {{"kind", "KIND", ADMIN_TEXT}, {"name", "NAME", ADMIN_TEXT}, {"display_name", "DISPLAY NAME", ADMIN_TEXT},
                {"items", "ITEMS", ADMIN_NUMBER}, {"bytes", "SIZE", ADMIN_BYTES}, {"busy", "BUSY TIMES", ADMIN_JOINED},
                {"read", "READ", ADMIN_JOINED}, {"write", "WRITE", ADMIN_JOINED}},
    .route = {"GET", "/users/{user}/calendars",
              "{collections:[{kind, name, display_name, items:int, bytes:int, busy:[string], read:[string], write:[string]}], "
              "read_delegates:[string], write_delegates:[string]}"},
    .access = {.roles = STAFF | USER, BY_USER})

ADMIN_OPERATION(calendar_share, 957, calendar_share,
    .name = "calendar share",
    .barrier = BARRIER_REQUIRED,
    .summary = "Give a colleague or a group access to a user's calendars or contacts",
    .about = "By default, this shares all the calendars that the user has now. They appear next to the member's own. "
             "Private events show only their times. A share with a group follows its membership. An alias that leads to only "
             "one user stands for that user.",
    .manual = "guide/calendars.md",
    .examples = "mailctl calendar share ann@example.org bob@example.org\n"
                "mailctl calendar share hr@example.org '*@example.org' --calendar default\n"
                "mailctl calendar share ann@example.org bob@example.org --address-book default --access write\n",
    .args = {CALENDAR_SHARE_ARGS,
             {"access", ADMIN_STRING, .choices = "busy read write", .help = "what the member may do (default: read)"}},
    .destroys = NOTHING,
    .done = "Changed the shares of %s.\n",
    .route = {"POST", "/users/{user}/calendar-shares", "{user}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, ARGS(ARG("user", ADDRESS), ARG("member", MEMBER)),
               .free = "calendar address_book delegate access"})

ADMIN_OPERATION(calendar_unshare, 958, calendar_unshare,
    .name = "calendar unshare",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .summary = "End a colleague's or a group's access to a user's calendars or contacts",
    .about = "By default, the member loses all calendars and address books, and the role of a delegate.",
    .manual = "guide/calendars.md",
    .examples = "mailctl calendar unshare ann@example.org bob@example.org\n",
    .args = {CALENDAR_SHARE_ARGS},
    .destroys = NOTHING,
    .done = "Changed the shares of %s.\n",
    .route = {"DELETE", "/users/{user}/calendar-shares/{member}", "{user}"},
    .access = {.roles = DOMAIN_ADMIN, ARGS(ARG("user", ADDRESS), ARG("member", MEMBER)),
               .free = "calendar address_book delegate"})
