/* The preview of `user remove`: the user's mail, and what refers to the user. */
#include "node/admin/common/preview.h"
#include "node/admin/accounts/references.h"
#include "store/submission.h"

static const struct effect deleted = {"user-removed", "All mail is deleted", "user", "users"};
static const struct effect scheduled = {"scheduled-mail-canceled", "Scheduled mail is not sent", "user", "users"};
static const struct effect postmaster = {
    "postmaster-emptied", "Postmaster's mail goes to the setting postmaster, or else to an ordinary user", "alias",
    "aliases"};

/* The first row that matches a reference counts. */
static const struct {
    const char *kind, *on_removal; /* NULL: any */
    struct effect effect;
} effects[] = {
    {"share-given", NULL, {"share-given", "Others lose the user's shared mailboxes", "member", "members"}},
    {"share-received", NULL, {"share-received", "The user loses access to other mailboxes", "owner", "owners"}},
    {"send-as-given", NULL, {"send-as-given", "Others can no longer send as the user", "member", "members"}},
    {"send-as-received", NULL, {"send-as-received", "The user's right to send as others ends", "address", "addresses"}},
    {"role", NULL, {"role-revoked", "The user's role ends", "role", "roles"}},
    {"token", NULL, {"token-stays", "API tokens that the user has made stay valid", "token", "tokens"}},
    {"script", NULL, {"script-stays", "Sieve scripts keep the address", "owner", "owners"}},
    {NULL, "stays", {"reference-stays", "The address stays, and passes to its next owner", "place", "places"}},
    {"alias", NULL, {"alias-emptied", "Aliases lose their only target, and reject mail", "alias", "aliases"}},
    {"list", NULL, {"list-left", "The user leaves lists", "list", "lists"}},
    {"indirect-list", NULL, {"list-left", "The user leaves lists", "list", "lists"}},
    {"list-sender", "emptied", {"list-closed", "Lists lose their only permitted sender", "list", "lists"}},
    {"list-sender", NULL, {"list-sender", "The user's right to send to lists ends", "list", "lists"}},
    {"list-send-as", NULL, {"send-as-received", "The user's right to send as others ends", "address", "addresses"}},
    {"catch-all", NULL, {"catch-all-removed", "The catch-all is removed", "domain", "domains"}},
    {"forward", NULL, {"forward-changed", "Forwards to the user end", "user", "users"}},
    {"allowed-sender", NULL, {"allow-entry-removed", "The user leaves allow lists", "owner", "owners"}},
    {"spoofing-exception",
     NULL,
     {"spoofing-exception-removed", "Spoofing exceptions for the address end", "owner", "owners"}},
    {"setting", NULL, {"setting-changed", "Settings no longer name the user", "setting", "settings"}},
};

static const char *member(const json_t *reference, const char *key)
{
    return json_string_value(json_object_get(reference, key));
}

static void reference_add(struct preview *p, const json_t *reference)
{
    if (reference_empties_postmaster(reference)) {
        preview_add(p, &postmaster, slice_str(member(reference, "name")), 0, 0);
        return;
    }
    for (size_t i = 0; i < sizeof effects / sizeof *effects; i++)
        if ((!effects[i].kind || strcmp(effects[i].kind, member(reference, "kind")) == 0) &&
            (!effects[i].on_removal || strcmp(effects[i].on_removal, member(reference, "on_removal")) == 0)) {
            preview_add(p, &effects[i].effect, slice_str(member(reference, "name")), 0, 0);
            return;
        }
}

static void removal_count(struct preview *p)
{
    struct store_account a;
    if (!preview_account(p, "address", &a))
        return;
    preview_add(p, &deleted, a.address, a.messages, a.used_bytes);
    char name[DELAYED_DESTINATION_SIZE];
    struct store_queue_destination d;
    if (store_queue_destination(p->view, delayed_destination(a.id, name), &d) == 0)
        preview_add(p, &scheduled, a.address, d.waiting + d.leased + d.held, d.local_bytes);
    json_t *found = references_find(p->view, p->principal, &a);
    for (size_t i = 0; i < json_array_size(found); i++)
        reference_add(p, json_array_get(found, i));
    json_decref(found);
}
ADMIN_PREVIEW(user_removal, removal_count)
