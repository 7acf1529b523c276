/* What the handlers for domains, users, aliases and mailboxes share. Main loop. */
#include "node/admin/common/mail.h"

#include "node/identity/access/access.h"
#include "node/identity/directory/directory.h"
#include "node/identity/references/referrers.h"
#include "node/identity/directory/old_login.h"
#include "store/domain_place.h"
#include "store/hidden.h"

enum { PIECE_OCTETS = 256 << 10 };

bool admin_row_add(struct rows *r, json_t *row, const char *name, size_t octets)
{
    json_array_append_new(r->rows, row);
    r->octets += octets + 200;
    if (r->octets < PIECE_OCTETS)
        return true;
    r->last = json_string_value(json_object_get(row, name));
    return false;
}

struct store_view *admin_list_view(struct admin_call *c)
{
    struct store_view *v = admin_view(c);
    if (v && arg(c, "domain")[0] && store_domain_place(v, slice_str(arg(c, "domain"))) != DOMAIN_HERE) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl domain list", "no such domain: %s", arg(c, "domain"));
        return NULL;
    }
    return v;
}

void admin_list_answer(struct admin_call *c, const char *key, void (*fill)(struct store_view *v, struct rows *rows))
{
    struct store_view *v = admin_list_view(c);
    if (!v)
        return;
    struct rows rows = {.rows = json_array(),
                        .view = v,
                        .principal = &c->principal,
                        .domain = slice_str(arg(c, "domain")),
                        .after = slice_str(arg(c, "after"))};
    fill(v, &rows);
    json_t *data = json_pack("{s:o}", key, rows.rows);
    if (rows.last)
        json_object_set_new(data, "after", json_string(rows.last));
    admin_ok(c, data);
}

bool admin_account_find(struct store_view *v, const char *address, struct store_account *a_r)
{
    char lower[ADMIN_ADDRESS_MAX];
    return v && store_account_find(v, admin_lower(address, lower), a_r) == 0;
}

bool admin_address_is_unknown(struct store_view *v, const char *address)
{
    struct resolve_foreign remote;
    uint64_t account;
    unsigned n;
    return directory_resolve(v, slice_str(address), &account, 1, &n, &remote) == RESOLVE_UNKNOWN;
}

/* The address may be the one from before a rename. */
static void unknown_user_fail(struct admin_call *c, struct store_view *v, const char *address)
{
    struct store_account a;
    if (alias_user_find(v, slice_str(address), &a) && access_reaches(v, &c->principal, a.address))
        admin_fail(c, ERR_NOTFOUND, "use that address", "no such user: %s is an alias of the user %.*s", address,
                   (int)a.address.n, (const char *)a.address.p);
    else if (store_account_find_any(v, slice_str(address), &a) == 0 && access_reaches(v, &c->principal, a.address))
        admin_fail(c, ERR_NOTFOUND, "let the restore finish, or run it again",
                   "no such user: the restore of %s is not complete", address);
    else
        admin_fail(c, ERR_NOTFOUND, "see: mailctl user list, or mailctl user removed list", "no such user: %s",
                   address);
}

struct store_view *admin_account_view(struct admin_call *c, const char *argument, struct store_account *a_r)
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_view *v = admin_view(c);
    if (!v)
        return NULL;
    int r = store_account_find(v, admin_lower(arg(c, argument), address), a_r);
    if (r == ERR_NOTFOUND)
        unknown_user_fail(c, v, address);
    else if (r)
        admin_fail(c, r, "see: mailctl user list", "cannot read the metadata store to look up %s", address);
    return r ? NULL : v;
}

void admin_referrers_note(json_t *data, const json_t *referrers, const char *predicate)
{
    json_auto_t *notes = referrers_notes(referrers, predicate);
    json_object_update_missing_new(data, json_pack("{s:[]}", "notes"));
    json_array_extend(json_object_get(data, "notes"), notes);
}

void admin_orphans_find(struct admin_call *c, json_t *data)
{
    json_auto_t *found = referrers_find(c->host->services->store, &c->principal, arg(c, "address"));
    json_auto_t *permissions = referrers_find_permissions(c->host->services->store, &c->principal, arg(c, "address"));
    admin_referrers_note(data, found, "still points to this address");
    admin_referrers_note(data, permissions, "still names this address, and its next owner gets that right");
}
