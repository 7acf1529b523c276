/* mailctl user references, and the same list in the answer of user remove. Handlers run on the main loop. */
#include "node/admin/accounts/user_references.h"

#include "base/clock.h"
#include "node/admin/common/mail.h"
#include "node/admin/accounts/references.h"
#include "node/admin/common/referrers.h"
#include "node/admin/common/rename.h"
#include "node/admin/logins/session.h"
#include "store/removal.h"

enum { SWEEP_WAIT_MS = 10 * 1000, SWEEP_POLL_MS = 20, NOTES_MAX = 20 };

/* Kept with the arguments, which are freed however the call ends. */
#define KEPT "references"

/* JSON null: there is no such user. */
static json_t *scan_with(const struct admin_call *c,
                         json_t *(*find)(struct store_view *, const struct principal *, const struct store_account *))
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_view *v;
    struct store_account a;
    if (store_view_open(c->host->services->store, &v) != 0)
        return NULL;
    bool exists = store_account_find(v, admin_lower(rename_argument(c, "address"), address), &a) == 0;
    json_t *found = exists ? find(v, &c->principal, &a) : json_null();
    store_view_close(&v);
    return found;
}

static json_t *scan(const struct admin_call *c)
{
    return scan_with(c, references_find);
}

static void scanned(struct admin_call *c, json_t *found)
{
    if (!found) {
        admin_fail(c, ERR_UNAVAILABLE, "use another node", "this node cannot read its metadata store");
        return;
    }
    json_object_set_new(c->request.args, KEPT, found);
    c->then(c);
}

void user_references_keep(struct admin_call *c, admin_handler *then)
{
    c->then = then;
    rename_scan(c, scan, scanned);
}

/* ---- user references ---- */

static void references_answer(struct admin_call *c)
{
    json_t *found = json_object_get(c->request.args, KEPT);
    bool truncated = json_array_size(found) == REFERRERS_MAX;
    if (json_is_null(found)) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl user list", "no such user: %s", arg(c, "address"));
        return;
    }
    json_t *data = json_pack("{s:s, s:O, s:b}", "address", arg(c, "address"), KEPT, found, "truncated", truncated);
    if (truncated)
        admin_note(data, json_sprintf("Only the first %d references are shown.", REFERRERS_MAX));
    admin_ok(c, data);
}

static void references_now(struct admin_call *c)
{
    user_references_keep(c, references_answer);
}

static void references_begin(struct admin_call *c)
{
    admin_synced(c, references_now);
}

/* ---- user add ---- */

static json_t *options_scan(const struct admin_call *c)
{
    return scan_with(c, references_find_in_options);
}

static bool is_among(const json_t *array, const json_t *element)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (json_equal(json_array_get(array, i), element))
            return true;
    return false;
}

static void options_scanned(struct admin_call *c, json_t *found)
{
    json_t *inherits = json_object_get(c->answer, "inherits");
    json_t *added = json_array();
    for (size_t i = 0; i < json_array_size(found) && json_array_size(inherits) < REFERRERS_MAX; i++) {
        const json_t *r = json_array_get(found, i);
        const char *kind = json_string_value(json_object_get(r, "kind"));
        const char *name = json_string_value(json_object_get(r, "name"));
        const char *detail = json_string_value(json_object_get(r, "detail"));
        json_t *entry = json_pack("{s:s, s:o}", "kind", kind, "name",
                                  strcmp(kind, "script") ? json_string(name) : json_sprintf("%s of %s", detail, name));
        if (!is_among(inherits, entry)) {
            json_array_append(inherits, entry);
            json_array_append(added, entry);
        }
        json_decref(entry);
    }
    json_t *notes = referrers_notes(added, "already names this address, which now means the new user");
    json_array_extend(json_object_get(c->answer, "notes"), notes);
    if (!found)
        admin_note(c->answer, json_string("This node could not check the settings, lists and Sieve scripts for the "
                                          "address: see mailctl user references."));
    json_decref(notes);
    json_decref(added);
    json_decref(found);
    admin_ok(c, c->answer);
}

void user_references_inherited(struct admin_call *c)
{
    rename_scan_short(c, options_scan, options_scanned);
}

/* ---- user remove ---- */

static bool sweep_is_pending(struct admin_call *c)
{
    struct store_view *v;
    char address[ADMIN_ADDRESS_MAX];
    if (!admin_is_member(c->host) || store_view_open(c->host->services->store, &v) != 0)
        return false;
    bool pending = store_removal_pending(v, admin_lower(arg(c, "address"), address));
    const json_t *found = json_object_get(c->request.args, KEPT);
    for (size_t i = 0; i < json_array_size(found) && !pending; i++) {
        const json_t *r = json_array_get(found, i);
        pending = strcmp(json_string_value(json_object_get(r, "kind")), "alias") == 0 &&
                  store_removal_pending(v, slice_str(json_string_value(json_object_get(r, "name"))));
    }
    store_view_close(&v);
    return pending;
}

/* Only what needs the operator's attention. NULL: nothing does. */
static json_t *note_of(const json_t *reference)
{
    static const char *const notes[][4] = {
        {"alias", "emptied", "The alias ", " now has no target, and its mail is rejected."},
        {"list-sender", "emptied", "Nobody may send to ", " any more."},
        {"catch-all", "emptied", "The domain ", " no longer has a catch-all."},
        {"forward", "emptied", "The mail of ", " is no longer forwarded."},
        {"setting", "emptied", "The setting ", " named only this user: give it a new value."},
        {"script", "stays", "A Sieve script of ", " still has this address."},
    };
    const char *kind = json_string_value(json_object_get(reference, "kind"));
    const char *fate = json_string_value(json_object_get(reference, "on_removal"));
    if (reference_empties_postmaster(reference))
        return json_sprintf("The alias %s now has no target. Its mail goes to the setting postmaster or, without that, "
                            "to an ordinary user: run mailctl domain postmaster.",
                            json_string_value(json_object_get(reference, "name")));
    for (size_t i = 0; i < sizeof notes / sizeof *notes; i++)
        if (strcmp(kind, notes[i][0]) == 0 && strcmp(fate, notes[i][1]) == 0)
            return json_sprintf("%s%s%s", notes[i][2], json_string_value(json_object_get(reference, "name")),
                                notes[i][3]);
    return NULL;
}

static void sweep_wait(struct admin_call *c)
{
    bool pending = sweep_is_pending(c);
    if (pending && clock_steady_ms() < c->deadline_ms) {
        admin_later(c, SWEEP_POLL_MS, sweep_wait);
        return;
    }
    if (pending)
        admin_note(c->answer, json_string("References to the user are still being removed. Until that is complete, no "
                                          "user or alias can get the address."));
    admin_confirm_on_all(c);
}

void user_references_report(struct admin_call *c)
{
    json_t *found = json_object_get(c->request.args, KEPT);
    json_object_set_new(c->answer, KEPT, json_is_array(found) ? json_incref(found) : json_array());
    for (size_t i = 0, n = 0; i < json_array_size(found) && n < NOTES_MAX; i++) {
        json_t *note = note_of(json_array_get(found, i));
        if (note)
            admin_note(c->answer, note);
        n += note != NULL;
    }
    c->deadline_ms = clock_steady_ms() + SWEEP_WAIT_MS;
    sweep_wait(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_references, 425, references_begin,
    .name = "user references",
    .looks = true,
    .summary = "Show a user's lists, shares and rights, and all else that refers to them",
    .about = "Lists the aliases and lists that lead to the user, their shares in both directions, send-as rights, role "
             "and API tokens, and the forwards, catch-alls, allow lists, Sieve scripts and settings that name them. An "
             "alias that leads only to the user counts as the user. The last column says what `mailctl user "
             "remove` would do:\n\n"
             "  removed  the reference goes with the user\n"
             "  emptied  the same, and it is the last entry there\n"
             "  stays    it is not changed",
    .manual = "guide/aliases.md",
    .examples = "mailctl user references ann@example.org\n",
    .args = {ADDRESS_ARG},
    .rows = "references",
    .columns = {{"kind", "KIND", ADMIN_TEXT}, {"name", "NAME", ADMIN_TEXT}, {"detail", "DETAIL", ADMIN_TEXT},
                {"on_removal", "ON REMOVAL", ADMIN_TEXT}},
    .route = {"GET", "/users/{address}/references",
              "{address, references:[{kind, name, detail, on_removal}], truncated:bool}"},
    .access = {.roles = STAFF, BY_ADDRESS})
