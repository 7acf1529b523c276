#include "node/admin/common/leaver_record.h"

#include "base/json.h"
#include "base/utc.h"
#include "node/admin/common/mail.h"
#include "node/identity/access/access.h"
#include "node/admin/common/leaver_export.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/directory/sync/attributes.h"
#include "node/identity/sharing/grants.h"
#include "protocol/admin/text.h"
#include "store/account_identity.h"
#include "store/clock_gap.h"
#include "store/address_release.h"
#include "store/domain_place.h"
#include "store/domains.h"
#include "store/global_id.h"
#include "store/removed_users.h"
#include "store/subaddress.h"

enum { RESTORE_MS = 60 * 1000 }; /* within which a restored account has its forward back */

bool leaver_state_is(const json_t *record, const char *state)
{
    return strcmp(json_get_text(record, "state"), state) == 0;
}

/* ---- the stored record has the leaver's public ids, which stay when the domain moves ---- */

struct translation {
    struct store_view *view;
    uint64_t account;
    uint64_t (*convert)(struct store_view *v, enum id_kind kind, uint64_t account, uint64_t id);
};

static void id_translate(const struct translation *t, enum id_kind kind, json_t *id)
{
    json_integer_set(id, (json_int_t)t->convert(t->view, kind, t->account, (uint64_t)json_integer_value(id)));
}

static void users_translate(const struct translation *t, const json_t *users)
{
    for (size_t i = 0; i < json_array_size(users); i++) {
        const json_t *acl = json_object_get(json_array_get(users, i), "acl");
        id_translate(t, ID_ACCOUNT, json_object_get(json_array_get(users, i), "id"));
        for (size_t k = 0; k < json_array_size(acl); k++)
            id_translate(t, ID_MAILBOX, json_array_get(json_array_get(acl, k), 0));
    }
}

static json_t *record_translate(struct translation t, json_t *record)
{
    const json_t *todo = json_object_get(record, "todo");
    store_view_as(t.view, t.account);
    id_translate(&t, ID_ACCOUNT, json_object_get(json_object_get(todo, "hand_to"), "id"));
    users_translate(&t, json_object_get(json_object_get(todo, "forward"), "targets"));
    users_translate(&t, json_object_get(json_object_get(json_object_get(record, "was"), "forward"), "targets"));
    users_translate(&t, json_object_get(record, "handed"));
    store_view_as(t.view, 0);
    return record;
}

json_t *leaver_record_get(struct store_view *v, uint64_t account)
{
    struct slice stored = attribute_value(v, owner_account(account), LEAVER_ATTRIBUTE);
    json_t *record = json_parse(stored, 0);
    return record ? record_translate((struct translation){v, account, store_id_local}, record) : NULL;
}

char *leaver_record_text(struct store_view *v, uint64_t account, const json_t *record)
{
    json_auto_t *stored = record_translate((struct translation){v, account, store_id_public}, json_deep_copy(record));
    return json_dumps(stored, JSON_COMPACT);
}

/* ---- other users ---- */

/* The latest of the times with and without a detail. -1: the address is remote. */
static int64_t released_s(struct store_view *v, const json_t *user)
{
    char lower[ADMIN_ADDRESS_MAX];
    AUTO_ARENA arena = {};
    struct slice address = admin_lower(json_get_text(user, "address"), lower);
    size_t at = slice_find(address, '@');
    if (store_domain_place(v, slice_from(address, at + 1)) != DOMAIN_HERE)
        return -1;
    uint8_t base[SUBADDRESS_MAX];
    const size_t owner_n = store_address_owner(v, address, base).n;
    int64_t latest = 0;
    for (; address.n > 0 && address.n >= owner_n; address = store_address_strip(v, address, base)) {
        int64_t released = store_address_released(v, store_address_primary(v, &arena, address));
        latest = released > latest ? released : latest;
    }
    return latest;
}

bool leaver_user_is_released(struct store_view *v, const json_t *user)
{
    return json_object_get(user, "released_s") && json_get_int(user, "released_s") != released_s(v, user);
}

json_t *leaver_user_make(struct store_view *v, struct slice address)
{
    struct store_account a;
    json_t *user = json_pack("{s:o}", "address", admin_text(address));
    if (admin_account_find(v, json_get_text(user, "address"), &a))
        json_object_update_new(user,
                               json_pack("{s:I, s:I}", "id", (json_int_t)a.id, "created_ms", (json_int_t)a.created_ms));
    else if (released_s(v, user) >= 0)
        json_object_set_new(user, "released_s", json_integer(released_s(v, user)));
    return user;
}

/* The record may have been restored into another cluster, where the id is another user's. */
bool leaver_user_find(struct store_view *v, const json_t *user, struct store_account *account_r)
{
    char identity[IDENTITY_TEXT_SIZE];
    char lower[ADMIN_ADDRESS_MAX];
    uint64_t id = json_get_u64(user, "id");
    int64_t created_ms = json_get_int(user, "created_ms");
    if (store_account_get(v, id, account_r) == 0 && account_r->created_ms == created_ms)
        return true;
    snprintf(identity, sizeof identity, "%llu %lld", (unsigned long long)id, (long long)created_ms);
    const struct account_ref restored = {id, admin_lower(json_get_text(user, "address"), lower), slice_str(identity)};
    return id && account_ref_find(v, &restored, account_r) == 0 && !account_is_loading(account_r);
}

/* ---- what is due ---- */

static int64_t stored_number(struct slice stored)
{
    return (int64_t)slice_u64_or(stored, INT64_MAX / 1000, 0);
}

static const char *export_obstacle(struct leaver_exports e)
{
    if (e.exported_ms)
        return NULL;
    if (e.downloaded_ms)
        return "confirmation";
    return e.outdated ? "new-mail" : "export";
}

/* Mail that is restored after its deletion was due is wanted again. */
static bool is_restored_late(struct store_view *v, const struct store_account *a, int64_t delete_ms)
{
    struct slice renewed = {0};
    (void)store_setting_get(v, SLICE_LITERAL(SETTING_RENEWED), &renewed);
    const struct clock_gaps gaps = clock_gaps_get(v);
    const int64_t restored_ms = a->created_ms + clock_gaps_credit_ms(&gaps, a->created_ms, INT64_MAX);
    const int64_t reinstated_s = stored_number(attribute_value(v, owner_account(a->id), REINSTATED_ATTRIBUTE));
    return restored_ms >= delete_ms || (reinstated_s + 1) * 1000 > delete_ms ||
           (stored_number(renewed) + 1) * 1000 > delete_ms;
}

const char *leaver_deletion_obstacle(struct store_view *v, const struct store_account *a, const json_t *record)
{
    if (a->held)
        return "hold";
    const char *export = json_get_bool(record, "export") ? export_obstacle(leaver_exports_get(v, a->id)) : NULL;
    if (export)
        return export;
    /* The sync would add the user again, and let them log in. */
    if (account_uses_directory(v, a, NULL) &&
        attribute_value(v, owner_account(a->id), ATTRIBUTE_DIRECTORY_STATE).n == 0)
        return "directory";
    return is_restored_late(v, a, json_get_int(record, "delete_ms")) ? "restore" : NULL;
}

static bool has_come(const json_t *record, const char *key, int64_t now_ms)
{
    return json_get_int(record, key) != 0 && now_ms >= json_get_int(record, key);
}

enum leaver_duty leaver_duty(struct store_view *v, const struct store_account *a, const json_t *record, int64_t now_ms)
{
    bool is_being_restored = a->created_ms > json_get_int(record, "since_ms") && now_ms < a->created_ms + RESTORE_MS;
    if (now_ms < json_get_int(record, "lease_ms") || is_being_restored)
        return LEAVER_NOTHING;
    if (leaver_state_is(record, LEAVER_LEAVING) || leaver_state_is(record, LEAVER_RETURNING))
        return now_ms < json_get_int(record, "retry_ms") ? LEAVER_NOTHING : LEAVER_RESUME;
    if (has_come(record, "until_ms", now_ms) && (json_get_bool(record, "forwards") || json_get_bool(record, "replies")))
        return LEAVER_END_FORWARD;
    return has_come(record, "delete_ms", now_ms) && !leaver_deletion_obstacle(v, a, record) ? LEAVER_DELETE
                                                                                            : LEAVER_NOTHING;
}

/* ---- for people ---- */

static json_t *lists_show(struct store_view *v, const struct principal *p, const json_t *record)
{
    json_t *names = json_array();
    JSON_EACH(list, json_object_get(record, "lists")) {
        json_t *alias = json_object_get(list, "alias");
        bool repeats = json_equal(alias, json_array_get(names, json_array_size(names) - 1));
        if (!repeats && access_reaches(v, p, slice_str(json_string_value(alias))))
            json_array_append(names, alias);
    }
    return names;
}

static json_t *colleagues_show(struct store_view *v, const struct principal *p, const json_t *record)
{
    json_t *names = json_array();
    struct store_account colleague;
    JSON_EACH(item, json_object_get(record, "handed"))
        if (leaver_user_find(v, item, &colleague) && access_reaches(v, p, colleague.address))
            json_array_append_new(names, admin_text(colleague.address));
    return names;
}

static void time_note(json_t *answer, const char *what, int64_t ms)
{
    char when[UTC_TEXT_SIZE];
    admin_note(answer, json_sprintf("%s %s.", what, utc_text(ms, UTC_MINUTE, when)));
}

static void deletion_note(json_t *answer, const json_t *leaver)
{
    static const char *const texts[][2] = {
        {"hold", "The deletion waits until the legal hold is released."},
        {"export", "The deletion waits for a complete export: mailctl user export ADDRESS DIR"},
        {"confirmation", "The deletion waits until you confirm that the downloaded archive is saved: "
                         "mailctl user leave ADDRESS --export-saved"},
        {"new-mail", "The deletion waits for another export, because mail has arrived or moved since the last one "
                     "began. To stop new mail first: mailctl user lock ADDRESS --refuse-mail"},
        {"directory", "The deletion waits until the user's directory entry is disabled or removed."},
        {"restore", "The account was restored after its deletion was due. To delete it, give a new --delete-after."},
    };
    if (json_get_int(leaver, "delete_ms"))
        time_note(answer, "The account and its mail are deleted after", json_get_int(leaver, "delete_ms"));
    else
        admin_note(answer, json_string("No deletion is scheduled."));
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (strcmp(texts[i][0], json_get_text(leaver, "deletion_waits_for")) == 0)
            admin_note(answer, json_string(texts[i][1]));
}

static void handover_note(struct store_view *v, uint64_t account, const char *address, json_t *answer)
{
    struct store_account colleague;
    struct dav_collection calendar;
    admin_note(answer, json_sprintf("The mail was handed to %s.", address));
    if (store_account_find(v, slice_str(address), &colleague) ||
        store_dav_collection_get(v, account, DAV_ID_CALENDAR, &calendar))
        return;
    if (grant_level(v, &calendar, colleague.id) >= DAV_LEVEL_READ)
        admin_note(answer,
                   json_sprintf("Calendars and contacts were shared with %s; see: mailctl calendar list", address));
    else
        admin_note(
            answer,
            json_sprintf("%s cannot read the calendar; see: mailctl calendar share, mailctl calendar export", address));
}

void leaver_show(struct store_view *v, const struct principal *p, const struct store_account *a, json_t *answer)
{
    json_auto_t *record = leaver_record_get(v, a->id);
    if (!record)
        return;
    int64_t until_ms = json_get_int(record, "until_ms");
    int64_t delete_ms = json_get_int(record, "delete_ms");
    bool forwards = json_get_bool(record, "forwards");
    bool replies = json_get_bool(record, "replies");
    struct leaver_exports exports = leaver_exports_get(v, a->id);
    json_t *leaver = json_pack(
        "{s:s, s:I, s:b, s:b, s:o, s:o, s:s?, s:b, s:o, s:o, s:b, s:o, s:o}", "state", json_get_text(record, "state"),
        "since_ms", (json_int_t)json_get_int(record, "since_ms"), "forwards", forwards, "replies", replies, "until_ms",
        admin_time_or_null(until_ms), "delete_ms", admin_time_or_null(delete_ms), "deletion_waits_for",
        delete_ms ? leaver_deletion_obstacle(v, a, record) : NULL, "export", json_get_bool(record, "export"),
        "exported_ms", admin_time_or_null(exports.exported_ms), "downloaded_ms",
        admin_time_or_null(exports.downloaded_ms), "delete_handed", json_get_bool(record, "delete_handed"), "handed_to",
        colleagues_show(v, p, record), "lists", lists_show(v, p, record));
    json_object_set_new(answer, "leaver", leaver);
    if (until_ms && (forwards || replies))
        time_note(answer, forwards ? "Mail is forwarded until" : "Senders get the automatic reply until", until_ms);
    JSON_EACH(colleague, json_object_get(leaver, "handed_to"))
        handover_note(v, a->id, json_string_value(colleague), answer);
    deletion_note(answer, leaver);
}
