/* Keeps what `user secure` removes; mailctl user secured list and restore. Main loop. */
#include "node/admin/lifecycle/secured_items.h"

#include "base/auto.h"
#include "base/hash.h"
#include "base/json.h"
#include "node/admin/audit.h"
#include "node/admin/common/mail.h"
#include "node/transport/senders/entry.h"
#include "store/preferences.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    KEPT_DAYS = 90,
    /* For each kind, so that a thief cannot displace the others. All together fit into an answer, and into half of an account's
     * attributes. */
    KIND_BYTES_MAX = 80 * 1024,
    ITEM_BYTES_MIN = 200,
    SAVED_AT_ONCE = 100,
    NAME_SIZE = sizeof SECURED_ITEM_ATTRIBUTE + 12,
    RESTORED_MAX = 1000,
};

/* ---- user secure ---- */

/* False: the kind has no room for it. */
static bool room_take(struct lifecycle *l, const char *kind, size_t bytes)
{
    bytes = (size_t)json_get_int(l->item_bytes, kind) + (bytes < ITEM_BYTES_MIN ? ITEM_BYTES_MIN : bytes);
    return bytes <= KIND_BYTES_MAX && json_object_set_new(l->item_bytes, kind, json_integer((json_int_t)bytes)) == 0;
}

static bool stored_see(void *arg, struct slice name, struct slice value)
{
    struct lifecycle *l = arg;
    json_auto_t *item = json_parse(value, JSON_ALLOW_NUL);
    if (lifecycle_now_ms(l) - json_get_int(item, "time_ms") > (int64_t)KEPT_DAYS * 24 * 3600 * 1000) {
        json_object_set_new(l->unsaved_items, arena_str(&l->arena, name), json_string(""));
    } else {
        json_object_set_new(l->known_items, arena_str(&l->arena, name), json_true());
        (void)room_take(l, json_get_text(item, "kind"), value.n);
    }
    return true;
}

void secured_items_begin(struct lifecycle *l)
{
    l->known_items = admin_own(l->call, json_object());
    l->unsaved_items = admin_own(l->call, json_object());
    l->item_bytes = admin_own(l->call, json_object());
    store_attribute_each(l->view, owner_account(l->account.id), SLICE_LITERAL(SECURED_ITEM_ATTRIBUTE),
                         SLICE_LITERAL(""), stored_see, l);
}

static void item_add(struct lifecycle *l, json_t *item)
{
    char name[NAME_SIZE];
    char *text = json_dumps(item, JSON_COMPACT | JSON_SORT_KEYS);
    snprintf(name, sizeof name, SECURED_ITEM_ATTRIBUTE "%012" PRIx64,
             get_le64(body_hash_of(slice_str(text ? text : "")).b) >> 16);
    free(text);
    if (json_object_get(l->known_items, name))
        return;
    json_object_set_new(item, "time_ms", json_integer(lifecycle_now_ms(l)));
    text = json_dumps(item, JSON_COMPACT);
    if (text && strlen(text) <= ATTRIBUTE_VALUE_MAX && room_take(l, json_get_text(item, "kind"), strlen(text))) {
        json_object_set_new(l->known_items, name, json_true());
        json_object_set_new(l->unsaved_items, name, json_string(text));
    } else {
        l->has_lost_items = true;
    }
    free(text);
}

void secured_item_keep(struct lifecycle *l, const char *kind, struct slice name, struct slice value, json_t *more)
{
    json_auto_t *item =
        json_pack("{s:s, s:o, s:o}", "kind", kind, "name", admin_text(name), "value", admin_text(value));
    if (more)
        json_object_update_new(item, more);
    if (l->known_items)
        item_add(l, item);
}

bool secured_items_save(struct lifecycle *l, const char *hint)
{
    while (json_object_size(l->unsaved_items) > 0) {
        Merlion__Command *command = lifecycle_attributes(l);
        Merlion__AttributesSet *set = command->attributes_set;
        for (void *at; set->n_changes < SAVED_AT_ONCE && (at = json_object_iter(l->unsaved_items));) {
            const char *name = arena_str(&l->arena, slice_str(json_object_iter_key(at)));
            lifecycle_set(l, command, name, slice_str(json_string_value(json_object_iter_value(at))));
            set->changes[set->n_changes - 1]->optional = true; /* a full account must still be secured */
            json_object_del(l->unsaved_items, name);
        }
        if (!admin_commit_step(l->call, command, hint))
            return false;
    }
    return true;
}

void secured_items_report(struct lifecycle *l)
{
    json_t *report = admin_result(l->call);
    if (json_object_size(l->known_items) > 0)
        admin_note(report, json_sprintf("To put back what was the user's own, see: mailctl user secured list %s",
                                        json_get_text(report, "address")));
    if (l->has_lost_items)
        admin_note(report, json_string("Some of the removed settings were too many or too large to be kept."));
}

/* ---- the list ---- */

static json_t *row_of(struct slice id, const json_t *item)
{
    return json_pack("{s:o, s:s, s:s, s:s, s:I}", "id", admin_text(id), "kind", json_get_text(item, "kind"), "name",
                     json_get_text(item, "name"), "value", json_get_text(item, "value"), "time_ms",
                     (json_int_t)json_get_int(item, "time_ms"));
}

static bool row_add(void *rows, struct slice name, struct slice value)
{
    json_auto_t *item = json_parse(value, JSON_ALLOW_NUL);
    size_t at = json_array_size(rows);
    while (at > 0 && strcmp(json_get_text(json_array_get(rows, at - 1), "kind"), json_get_text(item, "kind")) > 0)
        at--;
    json_array_insert_new(rows, at, row_of(slice_from(name, strlen(SECURED_ITEM_ATTRIBUTE)), item));
    return true;
}

ADMIN_COROUTINE(secured_list)
{
    AUTO(lifecycle) l = {.call = c};
    if (lifecycle_read(&l)) {
        json_t *rows = json_array();
        store_attribute_each(l.view, owner_account(l.account.id), SLICE_LITERAL(SECURED_ITEM_ATTRIBUTE),
                             SLICE_LITERAL(""), row_add, rows);
        admin_ok(c, json_pack("{s:o, s:o}", "address", admin_text(l.account.address), "items", rows));
    }
}

/* ---- restoring ---- */

static int attribute_restore(struct lifecycle *l, const char *name, const json_t *item, Merlion__Command **command_r,
                             struct err_detail *e)
{
    struct slice value = slice_str(json_get_text(item, "value"));
    struct slice present = lifecycle_attribute(l, name);
    if (present.n > 0)
        return slice_eq(present, value) ? 0 : err_set(e, ERR_CONFLICT, "it has been set to something else since");
    *command_r = lifecycle_replace(l, lifecycle_attributes(l), name, value);
    (*command_r)->attributes_set->notify = true;
    return 0;
}

static int sender_rule_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r,
                               struct err_detail *e)
{
    char name[ATTRIBUTE_NAME_MAX + 1];
    snprintf(name, sizeof name, SENDER_ENTRY_PREFIX "%s", json_get_text(item, "name"));
    return attribute_restore(l, name, item, command_r, e);
}

static int senders_restore(struct lifecycle *l, const json_t *item, Merlion__Command **command_r, struct err_detail *e)
{
    const bool is_known = strcmp(json_get_text(item, "kind"), "known-senders") == 0;
    return attribute_restore(l, is_known ? KNOWN_SENDERS_ATTRIBUTE : IMAGE_SENDERS_ATTRIBUTE, item, command_r, e);
}

static const struct {
    const char *kind;
    secured_item_restore *restore;
} kinds[] = {
    {"active-script", secured_script_restore}, {"address-book-share", secured_grant_restore},
    {"bcc", secured_identity_restore},         {"calendar-share", secured_grant_restore},
    {"forward", secured_forward_restore},      {"image-senders", senders_restore},
    {"known-senders", senders_restore},        {"mailbox-rights", secured_rights_restore},
    {"reply-to", secured_identity_restore},    {"sender-rule", sender_rule_restore},
    {"signature", secured_identity_restore},   {"vacation", secured_vacation_restore},
};

static int item_plan(struct lifecycle *l, const json_t *item, Merlion__Command **command_r, struct err_detail *e)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(kinds[i].kind, json_get_text(item, "kind")) == 0)
            return kinds[i].restore(l, item, command_r, e);
    return err_set(e, ERR_VERSION, "this release cannot restore that kind");
}

static const char *attribute_of(struct lifecycle *l, const char *id)
{
    return json_string_value(admin_own(l->call, json_sprintf(SECURED_ITEM_ATTRIBUTE "%s", id)));
}

/* False: the call has failed. */
static bool item_check(struct lifecycle *l, const char *id, const json_t *item, Merlion__Command **command_r)
{
    struct err_detail e;
    int rc = item ? item_plan(l, item, command_r, &e) : err_set(&e, ERR_NOTFOUND, "there is no such item");
    if (rc)
        admin_fail(l->call, rc, "see: mailctl user secured list", "cannot restore %s: %s", id, e.text);
    return rc == 0;
}

/* The item goes last, so an interrupted command can be repeated. */
static bool item_restore(struct lifecycle *l, const char *id, const json_t *item)
{
    const char *hint = "see what is left: mailctl user secured list";
    const char *words[] = {arg(l->call, "address"), json_get_text(item, "kind"), json_get_text(item, "name")};
    struct note record;
    Merlion__Command *command = NULL;
    if (!lifecycle_read(l) || !item_check(l, id, item, &command) ||
        (command && !admin_commit_step(l->call, command, hint)))
        return false;
    audit_part_begin(l->call, "user secured restore: item", words, sizeof words / sizeof *words, &record);
    audit_part_end(l->call, &record, NULL);
    json_array_append_new(json_object_get(admin_result(l->call), "items"), row_of(slice_str(id), item));
    return admin_commit_step(l->call, lifecycle_unset(l, lifecycle_attributes(l), attribute_of(l, id)), hint);
}

/* All are checked before the first is restored. */
static bool items_restore(struct lifecycle *l)
{
    const json_t *ids = json_object_get(l->call->request.args, "items");
    json_t *items = admin_own(l->call, json_object());
    if (json_array_size(ids) > RESTORED_MAX)
        return admin_refuse(l->call, ERR_TOOBIG, NULL, "at most %d items can be restored at once", RESTORED_MAX);
    for (size_t i = 0; i < json_array_size(ids); i++) {
        const char *id = json_string_value(json_array_get(ids, i));
        json_t *item = admin_own(l->call, json_parse(lifecycle_attribute(l, attribute_of(l, id)), JSON_ALLOW_NUL));
        Merlion__Command *command = NULL;
        if (!item_check(l, id, item, &command))
            return false;
        json_object_set(items, id, item);
    }
    json_object_update_new(admin_result(l->call),
                           json_pack("{s:o, s:[]}", "address", admin_text(l->account.address), "items"));
    JSON_EACH_MEMBER(key, value, items)
        if (!item_restore(l, key, value))
            return false;
    return true;
}

ADMIN_COROUTINE(secured_restore)
{
    AUTO(lifecycle) l = {.call = c};
    if (lifecycle_read(&l) && items_restore(&l))
        admin_done(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define ITEM_COLUMNS \
    {{"id", "ITEM", ADMIN_TEXT}, {"time_ms", "REMOVED", ADMIN_TIME}, {"kind", "KIND", ADMIN_TEXT}, \
     {"name", "NAME", ADMIN_TEXT}, {"value", "VALUE", ADMIN_TEXT}}
#define ITEMS_RESULT "{address, items:[{id, kind, name, value, time_ms:int}]}"

ADMIN_OPERATION(user_secured_list, 476, secured_list,
    .name = "user secured list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the settings that `user secure` has removed and that can be put back",
    .about = "The kinds are `forward`, `active-script`, `vacation`, `sender-rule`, `bcc`, `reply-to`, `signature`, "
             "`image-senders`, `known-senders`, `mailbox-rights`, `calendar-share` and `address-book-share`. Credentials and push "
             "subscriptions are not kept.",
    .manual = "guide/security.md",
    .examples = "mailctl user secured list ann@example.org\n",
    .args = {ADDRESS_ARG},
    .rows = "items",
    .columns = ITEM_COLUMNS,
    .route = {"GET", "/users/{address}/secured-items", ITEMS_RESULT},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, .flags = RULE_CONTENT, BY_ADDRESS})

ADMIN_OPERATION(user_secured_restore, 477, secured_restore,
    .name = "user secured restore",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_AT_END,
    .summary = "Put back single settings that `user secure` has removed",
    .about = "Any of them may be the attacker's, so review each with the user first. An item is refused if it would "
             "replace what has been set since, or if the user, mailbox or script that it names is gone. All items are "
             "checked before the first is restored. The account's lock does not change.",
    .manual = "guide/security.md",
    .examples = "mailctl user secured restore ann@example.org 3fa91c07b2d4\n",
    .args = {ADDRESS_ARG, {"items", ADMIN_LIST, REQUIRED, .help = "items from `mailctl user secured list`"}},
    .rows = "items",
    .columns = ITEM_COLUMNS,
    .destroys = NOTHING,
    .route = {"POST", "/users/{address}/secured-items/restore", ITEMS_RESULT},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "items"})
