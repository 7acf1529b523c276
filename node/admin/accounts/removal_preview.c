/* The previews of `user remove`, `user erase` and `alias remove`: the user's mail, and what refers to the address. */
#include "base/json.h"
#include "node/admin/accounts/removed_users.h"
#include "node/admin/common/preview.h"
#include "node/admin/accounts/references.h"
#include "node/admin/preview/effects.h"
#include "node/identity/sharing/room.h"
#include "store/dav.h"
#include "store/hidden.h"
#include "store/safe_defaults.h"
#include "store/submission.h"

static const struct effect deleted = {"user-removed", "All mail is deleted now, which cannot be undone", "user",
                                      "users"};
static const struct effect kept = {
    "user-removed", "The account is kept for deleted.days, and can be reinstated until then", "user", "users"};
static const struct effect cut = {"retention-cut", "Erasure ignores the user's own retention period", "user", "users"};
static const struct effect items_deleted = {
    "calendars-removed", "Calendars and contacts are deleted, and only a room tells its organizers", "user", "users"};
static const struct effect meetings = {"meetings-orphaned",
                                       "Guests keep the user's future meetings, which nobody can then change or cancel",
                                       "meeting", "meetings"};
static const struct effect bookings = {"bookings-declined", "Future bookings are declined", "booking", "bookings"};
static const struct effect scheduled = {"scheduled-mail-canceled", "Scheduled mail is not sent", "user", "users"};
static const struct effect postmaster = {
    "postmaster-emptied", "Postmaster's mail goes to the setting postmaster, or else to an administrator", "alias",
    "aliases"};

/* The first row that matches a reference counts. */
static const struct {
    const char *kind, *on_removal; /* NULL: any */
    struct effect effect;
} effects[] = {
    {"share-given", NULL, {"share-given", "Others lose the user's shared mailboxes", "member", "members"}},
    {"calendar-group-share", NULL, {"calendar-group-share", "Groups lose the user's calendars", "group", "groups"}},
    {"share-received", NULL, {"share-received", "The user loses access to other mailboxes", "owner", "owners"}},
    {"send-as-given", NULL, {"send-as-given", "Others can no longer send as the user", "member", "members"}},
    {"send-as-received", NULL, {"send-as-received", "The right to send as others ends", "address", "addresses"}},
    {"role", NULL, {"role-revoked", "The user's role ends", "role", "roles"}},
    {"token", "removed", {"token-ended", "Personal API tokens end for good", "token", "tokens"}},
    {"token", NULL, {"token-stays", "API tokens that the user has made stay valid", "token", "tokens"}},
    {"script", NULL, {"script-stays", "Sieve scripts keep the address", "owner", "owners"}},
    {NULL, "stays", {"reference-stays", "The address stays, and passes to its next owner", "place", "places"}},
    {"alias", NULL, {"alias-emptied", "Aliases lose their only target, and reject mail", "alias", "aliases"}},
    {"list", NULL, {"list-left", "The address leaves lists", "list", "lists"}},
    {"indirect-list", NULL, {"list-left", "The address leaves lists", "list", "lists"}},
    {"list-sender", "emptied", {"list-closed", "Lists lose their only permitted sender", "list", "lists"}},
    {"list-sender", NULL, {"list-sender", "The right to send to lists ends", "list", "lists"}},
    {"list-send-as", NULL, {"send-as-received", "The right to send as others ends", "address", "addresses"}},
    {"catch-all", NULL, {"catch-all-removed", "The catch-all is removed", "domain", "domains"}},
    {"forward", NULL, {"forward-changed", "Forwards to the address end", "user", "users"}},
    {"allowed-sender", NULL, {"allow-entry-removed", "The address leaves allow lists", "owner", "owners"}},
    {"spoofing-exception",
     NULL,
     {"spoofing-exception-removed", "Spoofing exceptions for the address end", "owner", "owners"}},
    {"setting", NULL, {"setting-changed", "Settings no longer name the address", "setting", "settings"}},
};

static void reference_add(struct preview *p, const json_t *reference)
{
    if (reference_empties_postmaster(reference)) {
        preview_add(p, &postmaster, json_get_slice(reference, "name"), 0, 0);
        return;
    }
    for (size_t i = 0; i < sizeof effects / sizeof *effects; i++)
        if ((!effects[i].kind || strcmp(effects[i].kind, json_get_string(reference, "kind")) == 0) &&
            (!effects[i].on_removal || strcmp(effects[i].on_removal, json_get_string(reference, "on_removal")) == 0)) {
            preview_add(p, &effects[i].effect, json_get_slice(reference, "name"), 0, 0);
            return;
        }
}

/* Frees `found`. */
static void references_add(struct preview *p, json_t *found)
{
    for (size_t i = 0; i < json_array_size(found); i++)
        reference_add(p, json_array_get(found, i));
    json_decref(found);
}

static bool collection_count(void *bytes, const struct dav_collection *c)
{
    *(uint64_t *)bytes += c->kind == DAV_KIND_INBOX ? 0 : c->bytes;
    return true;
}

static void live_user_count(struct preview *p, bool is_final)
{
    struct store_account a;
    char address[ADMIN_ADDRESS_MAX];
    if (!preview_account(p, "address", &a) &&
        store_account_find_any(p->view, admin_lower(admin_arg_string(p->request, "address"), address), &a) != 0)
        return;
    is_final |= store_account_is_hidden(p->view, a.id);
    preview_add(p, is_final ? &deleted : &kept, a.address, a.messages, a.used_bytes);
    uint64_t item_bytes = 0;
    store_dav_collection_each(p->view, a.id, collection_count, &item_bytes);
    if (item_bytes) {
        if (is_final)
            preview_add(p, &items_deleted, a.address, 0, item_bytes);
        const struct effect *e = room_get(p->view, a.id, NULL) ? &bookings : &meetings;
        preview_meetings(p, &a, e, e);
    }
    char name[DELAYED_DESTINATION_SIZE];
    struct store_queue_destination d;
    if (store_queue_destination(p->view, delayed_destination(a.id, name), &d) == 0)
        preview_add(p, &scheduled, a.address, d.waiting + d.leased + d.held, d.local_bytes);
    references_add(p, references_find(p->view, p->principal, &a));
}

static bool removal_is_final(const struct preview *p)
{
    return store_view_format(p->view) < STORE_FORMAT_SAFE_DEFAULTS || store_keep_days(p->view) == 0;
}

bool removal_cuts_retention(struct store_view *v, const struct store_account *a)
{
    return a->keep_days > (store_view_format(v) < STORE_FORMAT_SAFE_DEFAULTS ? 0 : (int)store_keep_days(v));
}

void preview_pruned_user(struct preview *p, const struct store_account *a)
{
    if (removal_is_final(p))
        preview_add(p, &deleted, a->address, a->messages, a->used_bytes);
    if (removal_cuts_retention(p->view, a))
        preview_add(p, &cut, a->address, 0, 0);
}

static void removal_count(struct preview *p)
{
    struct store_account a;
    live_user_count(p, removal_is_final(p));
    if (preview_account(p, "address", &a) && removal_cuts_retention(p->view, &a))
        preview_add(p, &cut, a.address, 0, 0);
}
ADMIN_PREVIEW(user_removal, removal_count)

static void erasure_count(struct preview *p)
{
    json_auto_t *found = removed_users_find(p->view, p->principal, p->request);
    const json_t *user = json_array_size(found) == 1 ? json_array_get(found, 0) : NULL;
    if (json_get_bool(user, "live"))
        live_user_count(p, true);
    else if (user)
        preview_add(p, &deleted, json_get_slice(user, "address"), json_get_u64(user, "messages"),
                    json_get_u64(user, "used"));
}
ADMIN_PREVIEW(user_erasure, erasure_count)

static void alias_count(struct preview *p)
{
    static const struct effect removed = {"alias-removed", "Mail no longer reaches the targets", "alias", "aliases"};
    char address[ADMIN_ADDRESS_MAX];
    struct slice alias = admin_lower(admin_arg_string(p->request, "address"), address);
    struct slice targets;
    if (json_array_size(json_object_get(p->request->args, "targets")) > 0 ||
        store_alias_find(p->view, alias, &targets) != 0)
        return;
    preview_add(p, &removed, alias, 0, 0);
    if (!admin_arg_bool(p->request, "keep_references") && !slice_istarts(alias, SLICE_LITERAL("postmaster@")))
        references_add(p, references_find_for_alias(p->view, p->principal, alias));
}
ADMIN_PREVIEW(alias_removal, alias_count)
