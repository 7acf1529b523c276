/* mailctl room: shared mailboxes that answer invitations by themselves. Main loop. */
#include "node/admin/accounts/rooms.h"

#include "base/json.h"
#include "base/utc.h"
#include "node/admin/accounts/removed_users.h"
#include "node/admin/common/commands.h"
#include "node/identity/access/access.h"
#include "node/admin/accounts/shared_mailbox.h"
#include "node/admin/common/mail.h"
#include "node/identity/references/referrers.h"
#include "node/admin/steps.h"
#include "node/core/runtime/frame.h"
#include "node/groupware/scheduling/leavers.h"
#include "protocol/admin/display_name.h"
#include "protocol/admin/result.h"
#include "store/attribute_value.h"
#include "store/removed_users.h"
#include "store/safe_defaults.h"
#include "store/user_addresses.h"

#define VACATED_ATTRIBUTE "room.vacated" /* when its latest removal began, as an argument of --since */
#define POLICY_RULE "booking (auto, manual or closed), and capacity and max_minutes (0 to 1000000)"

enum { MAIL_WAIT_MS = 200, MAIL_WAITS_MAX = 100 };

static bool number_update(const json_t *given, uint32_t *n)
{
    json_int_t value = json_integer_value(given);
    if (!given)
        return true;
    *n = (uint32_t)value;
    return json_is_integer(given) && value >= 0 && value <= ROOM_NUMBER_MAX;
}

/* Appends the stored form of the room with the given members. */
static bool policy_update(struct room room, const json_t *given, struct buf *out)
{
    const json_t *booking = json_object_get(given, "booking");
    if ((booking && !room_booking_parse(slice_str(json_string_value(booking)), &room.booking)) ||
        !number_update(json_object_get(given, "capacity"), &room.capacity) ||
        !number_update(json_object_get(given, "max_minutes"), &room.max_minutes))
        return false;
    room_encode(&room, out);
    return true;
}

const char *room_field_read(const json_t *given, struct buf *out)
{
    bool is_known = json_unpack_ex((json_t *)given, NULL, JSON_VALIDATE_ONLY, "{s?o, s?o, s?o !}", "booking",
                                   "capacity", "max_minutes") == 0;
    return is_known && policy_update((struct room){0}, given, out) ? NULL : "an object with " POLICY_RULE;
}

json_t *room_field_write(struct slice stored)
{
    struct room room = room_decode(stored);
    return json_pack("{s:s, s:o, s:o}", "booking", room_booking_name(room.booking), "capacity", number(room.capacity),
                     "max_minutes", number(room.max_minutes));
}

static struct slice policy_get(struct store_view *v, uint64_t account)
{
    return attribute_value(v, owner_account(account), ROOM_ATTRIBUTE);
}

/* ---- changes. A function that returns false has failed the call ---- */

static bool options_read(struct admin_call *c, struct room before, struct slice *name_r, struct slice *policy_r)
{
    AUTO_BUF policy = {};
    if (!display_name_parse(slice_str(arg(c, "name")), name_r))
        return admin_refuse(c, ERR_INVALID, NULL, "the display name must be " DISPLAY_NAME_RULE);
    if (!policy_update(before, c->request.args, &policy))
        return admin_refuse(c, ERR_INVALID, NULL, "--capacity and --max-minutes must be at most %d", ROOM_NUMBER_MAX);
    *policy_r = arena_copy(admin_arena(c), buf_slice(&policy));
    return true;
}

static bool room_find(struct admin_call *c, struct store_account *room_r, struct slice *policy_r)
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    if (store_account_find(v, admin_lower(arg(c, "address"), address), room_r) != 0 || !room_get(v, room_r->id, NULL))
        return admin_refuse(c, ERR_NOTFOUND, "see: mailctl room list", "no such room: %s", address);
    *policy_r = policy_get(v, room_r->id);
    return true;
}

ADMIN_COROUTINE(room_add)
{
    struct slice name;
    struct slice policy;
    if (!options_read(c, (struct room){0}, &name, &policy))
        return;
    const admin_command *command = shared_mailbox_command(c, admin_arena(c), name, policy);
    if (!command || !admin_commit(c, command, "address", "see: mailctl room list"))
        return;
    referrers_dormant_report(c->host->services->store, &c->principal, arg(c, "address"), admin_result(c));
    admin_done(c);
}

ADMIN_COROUTINE(room_set)
{
    struct store_account room;
    struct slice before;
    struct slice name;
    struct slice policy;
    Merlion__Command command;
    struct arena *a = admin_arena(c);
    if (!room_find(c, &room, &before) || !options_read(c, room_decode(before), &name, &policy))
        return;
    const struct admin_request *r = &c->request;
    if (!admin_arg_given(r, "name") && !admin_arg_given(r, "booking") && !admin_arg_given(r, "capacity") &&
        !admin_arg_given(r, "max_minutes")) {
        admin_fail(c, ERR_INVALID, NULL, "give --name, --booking, --capacity or --max-minutes");
        return;
    }
    Merlion__AttributesSet *set = attributes_command(a, &command);
    attribute_change_expect(
        a, attributes_command_add(a, set, owner_account(room.id), SLICE_LITERAL(ROOM_ATTRIBUTE), policy), before);
    attributes_command_add(a, set, owner_account(room.id), SLICE_LITERAL(REMOVED_ROOM_ATTRIBUTE), SLICE_LITERAL(""));
    if (admin_arg_given(&c->request, "name"))
        attributes_command_add(a, set, owner_account(room.id), SLICE_LITERAL(DISPLAY_NAME_ATTRIBUTE), name);
    if (admin_commit(c, &command, "address", "run the command again"))
        admin_done(c);
}

/* The room's mail must have left, too, before its account goes. */
static int bookings_decline(struct admin_call *c, uint64_t room, unsigned *declined)
{
    for (unsigned waits = 0;; waits++) {
        struct leaver_meetings m = {.services = c->host->services, .account = room, .is_room = true};
        int rc = 0;
        while (rc == 0 && !m.is_complete)
            rc = frame_work(c->frame, m.services->behind, 1, leaver_meetings_step, &m);
        *declined += m.canceled;
        if (rc || m.error != ERR_BUSY || waits == MAIL_WAITS_MAX || admin_sleep(c, MAIL_WAIT_MS) != 0)
            return rc ? rc : m.error;
    }
}

bool room_vacate(struct admin_call *c, const char *name)
{
    char text[ADMIN_ADDRESS_MAX];
    struct slice address = admin_lower(name, text);
    struct store_account a;
    json_t *closed;
    struct store_view *v = admin_view(c);
    if (!v || store_account_find(v, address, &a) != 0 || !room_get(v, a.id, NULL) || a.held ||
        !slice_eq(a.address, address))
        return v != NULL; /* it is no room, or its removal will be refused */
    struct slice policy;
    Merlion__Command save;
    unsigned declined = 0;
    Merlion__AttributesSet *set = attributes_command(admin_arena(c), &save);
    if (store_attribute_get(v, owner_account(a.id), SLICE_LITERAL(REMOVED_ROOM_ATTRIBUTE), &policy) != 0) {
        char now[UTC_TEXT_SIZE];
        utc_text(admin_now_ms(c) - 1000, UTC_RFC3339, now);
        attributes_command_add(admin_arena(c), set, owner_account(a.id), SLICE_LITERAL(VACATED_ATTRIBUTE),
                               arena_copy(admin_arena(c), slice_str(now)));
        policy = policy_get(v, a.id);
    }
    attributes_command_add(admin_arena(c), set, owner_account(a.id), SLICE_LITERAL(REMOVED_ROOM_ATTRIBUTE), policy);
    json_t *args = json_pack("{s:o, s:s}", "address", admin_text(address), "booking", "closed");
    int rc = admin_invoke(c, &c->principal, "room set", args, &closed, &(struct err_detail){0});
    if (rc == 0 && admin_format(c) >= STORE_FORMAT_SAFE_DEFAULTS)
        rc = admin_try(c, &save, &(struct admin_outcome){0});
    rc = rc ? rc : bookings_decline(c, a.id, &declined);
    if (declined)
        admin_note(admin_result(c), json_sprintf("Future bookings that were declined: %u.", declined));
    if (rc)
        admin_fail(c, rc, "run the command again", "the room %s stays, because not all organizers have been told: %s",
                   name, err_text(rc));
    return rc == 0;
}

void room_bookings_restore(struct admin_call *c, uint64_t account, const char *address)
{
    struct slice stored;
    json_t *done = NULL;
    struct store_view *v = admin_view_if_possible(c);
    if (!v || store_attribute_get(v, owner_account(account), SLICE_LITERAL(VACATED_ATTRIBUTE), &stored) != 0 ||
        !room_get(v, account, NULL))
        return;
    const char *since = arena_str(admin_arena(c), stored);
    json_t *args = json_pack("{s:s, s:s, s:s}", "user", address, "only", "calendars", "since", since);
    if (admin_invoke(c, &c->principal, "undelete", args, &done, &(struct err_detail){0}) != 0 ||
        json_get_int(done, "booking_conflicts"))
        admin_incomplete(admin_result(c), json_sprintf("Some of the room's bookings were not restored. Run: mailctl "
                                                       "undelete %s --only calendars --since %s",
                                                       address, since));
    else
        admin_note(admin_result(c),
                   json_sprintf("Bookings that were restored: %lld.", json_get_int(done, "item_count")));
}

ADMIN_COROUTINE(room_remove)
{
    struct store_account room;
    struct slice policy;
    COMMAND(UserRemove, user_remove, USER_REMOVE);
    op.address = arg(c, "address");
    if (!room_find(c, &room, &policy) || !room_vacate(c, op.address) ||
        !admin_commit(c, &command, "address", "to release a legal hold: mailctl user release"))
        return;
    removed_user_report(c);
    admin_done(c);
}

/* ---- the list ---- */

static bool row_add(void *arg, struct slice address, uint64_t account)
{
    struct rows *rows = arg;
    if (!access_covers(rows->principal, address) || !room_get(rows->view, account, NULL))
        return true;
    struct slice name = attribute_value(rows->view, owner_account(account), DISPLAY_NAME_ATTRIBUTE);
    json_t *row = json_pack("{s:o, s:o}", "address", admin_text(address), "name", admin_text(name));
    json_object_update_new(row, room_field_write(policy_get(rows->view, account)));
    return admin_row_add(rows, row, "address", address.n + name.n);
}

/* Not on the main loop, because it reads all users. */
static json_t *rooms_scan(const struct admin_call *c, struct store_view *v)
{
    struct rows rows = {.rows = json_array(), .view = v, .principal = &c->principal};
    store_user_address_each(v, slice_str(arg(c, "domain")), slice_str(arg(c, "after")), row_add, &rows);
    return json_pack("{s:o, s:s*}", "rooms", rows.rows, "after", rows.last);
}

ADMIN_COROUTINE(room_list)
{
    if (!admin_list_view(c))
        return;
    json_t *found = admin_read(c, c->host->services->behind, rooms_scan);
    if (found)
        admin_ok(c, json_incref(found));
    else
        admin_fail(c, ERR_UNAVAILABLE, "try again", "cannot read the metadata store");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define ROOM_ARG {"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the room's email address"}
#define ROOM_OPTIONS \
    {"name", ADMIN_STRING, .empty_ok = true, .help = "the display name"}, \
    {"booking", ADMIN_STRING, .choices = "auto manual closed", .help = "how the room answers invitations"}, \
    {"capacity", ADMIN_COUNT, .help = "the number of seats, for information"}, \
    {"max_minutes", ADMIN_COUNT, .unit_s = 60, .help = "decline longer meetings; 0: no limit"}
#define ROOM_ACCESS .roles = DOMAIN_ADMIN, BY_ADDRESS, .free = "name booking capacity max_minutes"

ADMIN_OPERATION(room_add, 952, room_add,
    .name = "room add",
    .barrier = BARRIER_REQUIRED,
    .summary = "Create a room that users can book",
    .about = "Users of the same domain book a room by inviting it. --booking decides how it answers:\n\n"
             "  auto    it accepts if it is free (the default)\n"
             "  manual  a user who may write to its calendar answers; see `mailctl calendar share`\n"
             "  closed  it declines\n\n"
             "A room is a shared mailbox, and counts towards its domain's limit of users.",
    .manual = "guide/calendars.md",
    .examples = "mailctl room add orchid@example.org --name \"Orchid Room\" --capacity 12\n",
    .args = {ROOM_ARG, ROOM_OPTIONS},
    .destroys = NOTHING,
    .done = "Added room %s.\n",
    .route = {"POST", "/rooms", "{" USER_FIELDS "}"},
    .access = {ROOM_ACCESS})

ADMIN_OPERATION(room_set, 953, room_set,
    .name = "room set",
    .barrier = BARRIER_REQUIRED,
    .summary = "Change a room's name or booking policy",
    .about = "Existing bookings stay. `mailctl room add --help` explains the policies.",
    .manual = "guide/calendars.md",
    .examples = "mailctl room set orchid@example.org --booking manual --max-minutes 240\n",
    .args = {ROOM_ARG, ROOM_OPTIONS},
    .destroys = NOTHING,
    .done = "Changed room %s.\n",
    .route = {"PATCH", "/rooms/{address}", "{address}"},
    .access = {ROOM_ACCESS})

ADMIN_OPERATION(room_list, 954, room_list,
    .name = "room list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List rooms",
    .about = "",
    .manual = "guide/calendars.md",
    .examples = "mailctl room list\nmailctl room list example.org\n",
    .args = {{"domain", ADMIN_STRING, .positional = true, .idn = true, .help = "only this domain's rooms"}, AFTER},
    .rows = "rooms",
    .columns = {{"address", "ROOM", ADMIN_TEXT}, {"name", "NAME", ADMIN_TEXT}, {"booking", "BOOKING", ADMIN_TEXT},
                {"capacity", "SEATS", ADMIN_LIMIT}, {"max_minutes", "MAX MINUTES", ADMIN_LIMIT}},
    .route = {"GET", "/rooms", "{rooms:[{address, name, booking, capacity:int, max_minutes:int}], after?}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, BY_DOMAIN, .free = "after"})

ADMIN_OPERATION(room_remove, 955, room_remove,
    .name = "room remove",
    .barrier = BARRIER_REQUIRED,
    .preview = PREVIEW(user_removal),
    .summary = "Remove a room with its bookings",
    .about = "The room first declines its future bookings, so their organizers are told. It is then kept for "
             "`deleted.days`, and `mailctl user reinstate` brings it back with those bookings. "
             "To keep the bookings and take no new ones, use `mailctl room set --booking closed`.",
    .manual = "guide/calendars.md",
    .examples = "mailctl room remove orchid@example.org\n",
    .args = {ROOM_ARG},
    .destroys = "the room with its bookings and mail",
    .undo = "user reinstate",
    .confirm = "Remove %s with its bookings and mail?",
    .done = "Removed room %s.\n",
    .route = {"DELETE", "/rooms/{address}", "{" USER_FIELDS ", kept_until_ms:int|null}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, BY_ADDRESS})
