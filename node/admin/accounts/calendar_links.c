/* mailctl calendar link add, list and remove, which webmail uses too. Main loop. */
#include "node/admin/common/link_url.h"
#include "node/admin/common/mail.h"
#include "node/admin/steps.h"
#include "node/core/settings/settings.h"
#include "node/identity/sharing/calendar_link.h"
#include "node/identity/sharing/grants.h"
#include "node/pairing/routes.h"

static const char hint[] = "see: mailctl calendar link list USER";

static const char *obstacle_of(const struct admin_call *c, struct store_view *v, const struct store_account *owner)
{
    bool is_operator = c->principal.role == ROLE_ADMINISTRATOR || c->principal.role == ROLE_DOMAIN_ADMINISTRATOR;
    if (!is_operator && !setting_equals(v, SETTING_SHARING_USERS, "yes"))
        return "only an administrator can share calendars on this server";
    return calendar_link_obstacle(v, owner);
}

static bool row_add(void *rows, const struct calendar_link *link)
{
    if (link->level)
        json_array_append_new(rows,
                              json_pack("{s:o, s:s, s:I}", "calendar", admin_text(link->calendar.name), "access",
                                        grant_level_name(link->level), "created_ms", (json_int_t)link->created_ms));
    return true;
}

static void link_list(struct admin_call *c)
{
    struct store_account owner;
    struct store_view *v = admin_account_view(c, "user", &owner);
    if (!v)
        return;
    json_t *rows = json_array();
    calendar_link_each(v, &owner, row_add, rows);
    json_t *result = json_pack("{s:o, s:b}", "links", rows, "may_add", !obstacle_of(c, v, &owner));
    if (json_array_size(rows) && calendar_link_obstacle(v, &owner))
        admin_note(result, json_sprintf("These do not work now: %s.", calendar_link_obstacle(v, &owner)));
    admin_ok(c, result);
}

struct edit {
    struct admin_call *call;
    struct store_account owner;
    Merlion__Command command;
    struct calendar_link added; /* without a level for a removal */
};

static bool is_selected(const struct edit *e, const struct calendar_link *link)
{
    const char *calendar = arg(e->call, "calendar");
    const char *access = arg(e->call, "access");
    if (e->added.level) /* those that have ended, except in the place of the new one */
        return !link->level && !slice_eq(link->name, e->added.name);
    return link->level && (!calendar[0] || slice_eq(link->calendar.name, slice_str(calendar))) &&
           (!access[0] || strcmp(access, grant_level_name(link->level)) == 0);
}

static bool removal_add(void *arg, const struct calendar_link *link)
{
    struct edit *e = arg;
    if (is_selected(e, link))
        attributes_command_add(admin_arena(e->call), e->command.attributes_set, owner_account(e->owner.id), link->name,
                               SLICE_LITERAL(""));
    return e->command.attributes_set->n_changes < ATTRIBUTE_CHANGES_MAX;
}

static void url_report(struct admin_call *c, struct store_view *v, struct slice owner, const char *path)
{
    char origin[LINK_ORIGIN_SIZE];
    const struct routed_suffix domain = routed_secret_suffix(pair_any(c->host->services), owner);
    if (domain.text[0])
        path = json_string_value(admin_own(c, json_sprintf("%s?%s", path, domain.text + 1)));
    const char *unknown = link_account_origin(c->host->config, c->host->services, v, origin);
    json_object_update_new(admin_result(c), json_pack("{s:s, s:o}", "path", path, "url",
                                                      unknown ? json_null() : json_sprintf("%s%s", origin, path)));
    if (unknown) {
        admin_note(admin_result(c), json_string(unknown));
        admin_note(admin_result(c), json_string(path));
    }
}

ADMIN_COROUTINE(link_add)
{
    struct edit e = {.call = c};
    const char *name = arg(c, "calendar")[0] ? arg(c, "calendar") : "default";
    struct store_view *v = admin_account_view(c, "user", &e.owner);
    if (!v)
        return;
    if (obstacle_of(c, v, &e.owner)) {
        admin_fail(c, ERR_INVALID, NULL, "%s", obstacle_of(c, v, &e.owner));
        return;
    }
    if (store_dav_collection_find(v, e.owner.id, DAV_KIND_CALENDAR, slice_str(name), &e.added.calendar) != 0 ||
        e.added.calendar.kind != DAV_KIND_CALENDAR) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl calendar list USER", "no such calendar: %s", name);
        return;
    }
    e.added.level = strcmp(arg(c, "access"), "busy") == 0 ? DAV_LEVEL_BUSY : DAV_LEVEL_READ;
    e.added.created_ms = admin_now_ms(c);
    Merlion__AttributesSet *set = attributes_command(admin_arena(c), &e.command);
    url_report(c, v, e.owner.address, calendar_link_make(v, admin_arena(c), set, &e.owner, &e.added));
    e.added.name = slice_make(set->changes[0]->name.data, set->changes[0]->name.len);
    calendar_link_each(v, &e.owner, removal_add, &e);
    if (admin_commit(c, &e.command, "user", hint))
        admin_done(c);
}

ADMIN_COROUTINE(link_remove)
{
    struct edit e = {.call = c};
    struct store_view *v = admin_account_view(c, "user", &e.owner);
    if (!v)
        return;
    const Merlion__AttributesSet *set = attributes_command(admin_arena(c), &e.command);
    calendar_link_each(v, &e.owner, removal_add, &e);
    if (set->n_changes == 0)
        admin_fail(c, ERR_NOTFOUND, hint, "no such link");
    else if (admin_commit(c, &e.command, "user", hint))
        admin_done(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define CALENDAR_LINK_OWNER_ARG {"user", ADMIN_STRING, REQUIRED, .idn = true, .help = "the owner's email address"}

ADMIN_OPERATION(calendar_link_add, 959, link_add,
    .name = "calendar link add",
    .barrier = BARRIER_REQUIRED,
    .summary = "Publish a calendar at a secret link",
    .about = "Anybody who has the link can subscribe to the calendar, for example in Outlook. Private events show only their "
             "times. The link is shown once, and replaces the calendar's earlier link with the same access. The setting "
             "`sharing.links` must be `yes`.",
    .manual = "guide/calendars.md",
    .examples = "mailctl calendar link add ann@example.org --access busy\n",
    .args = {CALENDAR_LINK_OWNER_ARG,
             {"calendar", ADMIN_STRING, .help = "a NAME from `mailctl calendar list` (default: default)"},
             {"access", ADMIN_STRING, .choices = "busy read", .help = "`busy` shows only the times (default: read)"}},
    .head = {{"url", "Link", ADMIN_TEXT}},
    .destroys = NOTHING,
    .route = {"POST", "/users/{user}/calendar-links", "{user, url:string|null, path}"},
    .access = {.roles = DOMAIN_ADMIN | USER, .flags = RULE_SENSITIVE, BY_USER, .free = "calendar access"})

ADMIN_OPERATION(calendar_link_list, 959, link_list,
    .name = "calendar link list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the secret links to a user's calendars",
    .about = "The links themselves are not stored, and cannot be shown again.",
    .manual = "guide/calendars.md",
    .examples = "mailctl calendar link list ann@example.org\n",
    .args = {CALENDAR_LINK_OWNER_ARG},
    .rows = "links",
    .columns = {{"calendar", "CALENDAR", ADMIN_TEXT}, {"access", "ACCESS", ADMIN_TEXT}, {"created_ms", "CREATED", ADMIN_TIME}},
    .route = {"GET", "/users/{user}/calendar-links", "{links:[{calendar, access, created_ms:int}], may_add:bool}"},
    .access = {.roles = STAFF | USER, BY_USER})

ADMIN_OPERATION(calendar_link_remove, 959, link_remove,
    .name = "calendar link remove",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .summary = "Revoke the secret links to a user's calendars",
    .about = "By default, this revokes all the user's links.",
    .manual = "guide/calendars.md",
    .examples = "mailctl calendar link remove ann@example.org --calendar default\n",
    .args = {CALENDAR_LINK_OWNER_ARG,
             {"calendar", ADMIN_STRING, .help = "only those of this calendar"},
             {"access", ADMIN_STRING, .choices = "busy read", .help = "only those with this access"}},
    .destroys = "the secret of each link",
    .done = "Revoked the links of %s.\n",
    .route = {"DELETE", "/users/{user}/calendar-links", "{user}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, BY_USER, .free = "calendar access"})
