/* mailctl user references, and the same list in the answer of user add. Handlers run on the main loop. */
#include "node/admin/accounts/user_references.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/utc.h"
#include "node/admin/common/mail.h"
#include "node/admin/accounts/references.h"
#include "node/identity/references/referrers.h"
#include "node/admin/steps.h"
#include "node/groupware/scheduling/leavers.h"
#include "node/pairing/routes.h"
#include "protocol/admin/result.h"
#include "store/address_change.h"
#include "store/dormant.h"
#include "store/removal.h"

/* JSON null: there is no such user. */
static json_t *scan_with(const struct admin_call *c, struct store_view *v,
                         json_t *(*find)(struct store_view *, const struct principal *, const struct store_account *))
{
    struct store_account a;
    bool exists = admin_account_find(v, arg(c, "address"), &a);
    return exists ? find(v, &c->principal, &a) : json_null();
}

static json_t *scan(const struct admin_call *c, struct store_view *v)
{
    return scan_with(c, v, references_find);
}

json_t *user_references_find(struct admin_call *c)
{
    if (!admin_sync(c))
        return NULL;
    json_t *found = admin_read(c, c->host->services->behind, scan);
    if (!found)
        admin_fail(c, ERR_UNAVAILABLE, "use another node", "this node cannot read its metadata store");
    return found;
}

static json_t *meetings_scan(const struct admin_call *c)
{
    struct store_view *v;
    struct store_account a;
    if (store_view_open(c->host->services->store, &v) != 0)
        return NULL;
    const bool exists = admin_account_find(v, arg(c, "address"), &a);
    store_view_close(&v);
    return exists ? leaver_meetings_list(c->host->services, a.id, false) : NULL;
}

json_t *user_meetings_find(struct admin_call *c)
{
    return admin_scan(c, meetings_scan);
}

/* ---- user references ---- */

/* They are no rows of "references", which scripts expect to be the places that a removal changes. */
static void meetings_add(json_t *data, const json_t *found)
{
    enum { NOTES_MAX = 20 };
    char when[UTC_TEXT_SIZE];
    json_t *rows = json_array();
    size_t n = json_array_size(found);
    if (!found)
        admin_incomplete(data, json_string("This node cannot read the user's meetings: ask another node."));
    else if (n > 0)
        admin_note(data, json_sprintf("Future meetings that the user organizes: %zu", n));
    for (size_t i = 0; i < n && i < REFERRERS_MAX; i++) {
        json_t *m = json_array_get(found, i);
        json_array_append(rows, m);
        if (i < NOTES_MAX)
            admin_note(data, json_sprintf(
                                 "  %s, %d invited%s%s", utc_text(json_get_int(m, "next_ms"), UTC_MINUTE, when),
                                 (int)json_get_int(m, "attendees"), json_get_bool(m, "recurring") ? ", recurring" : "",
                                 json_get_bool(m, "private") ? ", private" : ""));
    }
    json_object_update_new(data, json_pack("{s:o, s:o}", "meetings", rows, "meeting_count",
                                           found ? json_integer((json_int_t)n) : json_null()));
}

ADMIN_COROUTINE(references_begin)
{
    json_t *found = user_references_find(c);
    if (!found)
        return;
    bool truncated = json_array_size(found) == REFERRERS_MAX;
    if (json_is_null(found)) {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl user list", "no such user: %s", arg(c, "address"));
        return;
    }
    json_t *data =
        json_pack("{s:s, s:O, s:b}", "address", arg(c, "address"), "references", found, "truncated", truncated);
    if (truncated)
        admin_note(data, json_sprintf("Only the first %d references are shown.", REFERRERS_MAX));
    meetings_add(data, user_meetings_find(c));
    admin_ok(c, data);
}

/* ---- user add ---- */

static json_t *options_scan(const struct admin_call *c, struct store_view *v)
{
    return scan_with(c, v, references_find_in_options);
}

ADMIN_COROUTINE(inherited_add)
{
    const json_t *found = admin_read(c, c->host->services->compute, options_scan);
    json_t *inherits = json_object_get(c->answer, "inherits");
    json_auto_t *added = json_array(), *scripts = json_array();
    for (size_t i = 0; i < json_array_size(found) && json_array_size(inherits) < REFERRERS_MAX; i++) {
        const json_t *r = json_array_get(found, i);
        const char *kind = json_get_string(r, "kind");
        const char *name = json_get_string(r, "name");
        const char *detail = json_get_string(r, "detail");
        json_auto_t *entry =
            json_pack("{s:s, s:o}", "kind", kind, "name",
                      strcmp(kind, "script") ? json_string(name) : json_sprintf("%s of %s", detail, name));
        if (!json_array_has(inherits, entry)) {
            json_array_append(inherits, entry);
            json_array_append(strcmp(kind, "script") ? added : scripts, entry);
        }
    }
    admin_referrers_note(c->answer, added, "already names this address, which now means the new user");
    admin_referrers_note(c->answer, scripts,
                         "names this address. A redirect that was written for a previous owner does not "
                         "reach the new user");
    if (!found)
        admin_note(c->answer, json_string("This node could not check the settings, lists and Sieve scripts for the "
                                          "address: see mailctl user references."));
    admin_ok(c, c->answer);
}

void user_references_inherited(struct admin_call *c)
{
    inherited_add(c);
}

/* ---- user remove and alias remove ---- */

enum { SWEEP_WAIT_MS = 10 * 1000, SWEEP_POLL_MS = 20, PEERS_WAIT_MS = 3000 };

/* True: one is about to take a change. If one is long overdue, waiting for it would only slow a script down. */
static bool peers_are_following(struct admin_call *c, bool may_wait)
{
    struct pair_peer peers[PAIR_PEERS_MAX];
    int64_t since_ms[PAIR_PEERS_MAX];
    bool waits = false;
    struct store_view *v = pair_any(c->host->services) && admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
    if (!v)
        return false;
    const unsigned n = pair_peers(v, peers);
    const int64_t overdue_ms = admin_now_ms(c) - PEERS_WAIT_MS;
    for (unsigned i = 0; i < n; i++) {
        struct address_change oldest;
        const struct address_change_row row = store_address_change_first(v, peers[i].cluster);
        since_ms[i] = row.cluster == peers[i].cluster && address_change_read(row.value, &oldest) ? oldest.time_ms : 0;
        waits |= may_wait && since_ms[i] > overdue_ms;
    }
    for (unsigned i = 0; i < n && !waits; i++)
        if (since_ms[i])
            admin_note(admin_result(c), json_sprintf("The paired cluster %s has not yet changed its references to the "
                                                     "address: see mailctl pair list. Until it has, what it forwards "
                                                     "to a new owner of the address bounces.",
                                                     peers[i].name));
    return waits;
}

void user_references_peers_wait(struct admin_call *c)
{
    const int64_t deadline_ms = clock_steady_ms() + PEERS_WAIT_MS;
    while (peers_are_following(c, clock_steady_ms() < deadline_ms))
        if (admin_sleep(c, SWEEP_POLL_MS) != 0)
            return;
}

static bool sweep_is_pending(struct admin_call *c, const char *removed, const json_t *found)
{
    char address[ADMIN_ADDRESS_MAX];
    struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
    if (!v)
        return false;
    bool pending = store_removal_pending(v, admin_lower(removed, address));
    for (size_t i = 0; i < json_array_size(found) && !pending; i++) {
        const json_t *r = json_array_get(found, i);
        pending =
            strcmp(json_get_string(r, "kind"), "alias") == 0 && store_removal_pending(v, json_get_slice(r, "name"));
    }
    return pending;
}

bool user_references_sweep_wait(struct admin_call *c, const char *address, const json_t *found)
{
    int64_t deadline_ms = clock_steady_ms() + SWEEP_WAIT_MS;
    while (sweep_is_pending(c, address, found))
        if (clock_steady_ms() >= deadline_ms || admin_sleep(c, SWEEP_POLL_MS) != 0) {
            admin_note(admin_result(c), json_string("References to the address are still being removed. Until that is "
                                                    "complete, no user or alias can get it."));
            return false;
        }
    user_references_peers_wait(c);
    return true;
}

static bool is_returning(struct admin_call *c)
{
    struct dormant d;
    struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : NULL;
    if (!v)
        return true;
    return store_dormant_get(v, arg_lower(c, "address"), clock_wall_ms(), &d) && d.state == DORMANT_RETURNING;
}

bool user_references_return_wait(struct admin_call *c)
{
    int64_t deadline_ms = clock_steady_ms() + SWEEP_WAIT_MS;
    while (is_returning(c))
        if (clock_steady_ms() >= deadline_ms || admin_sleep(c, SWEEP_POLL_MS) != 0)
            return false;
    user_references_peers_wait(c);
    return true;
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
             "  stays    it is not changed\n\n"
             "The future meetings that the user organizes follow, without their titles: up to 20, and in JSON up to "
             "1,000 (`meetings`). `mailctl user leave` can hand them over or cancel them.",
    .manual = "guide/aliases.md",
    .examples = "mailctl user references ann@example.org\n",
    .args = {ADDRESS_ARG},
    .rows = "references",
    .columns = {{"kind", "KIND", ADMIN_TEXT}, {"name", "NAME", ADMIN_TEXT}, {"detail", "DETAIL", ADMIN_TEXT},
                {"on_removal", "ON REMOVAL", ADMIN_TEXT}},
    .route = {"GET", "/users/{address}/references",
              "{address, references:[{kind, name, detail, on_removal}], truncated:bool, "
              "meetings:[{next_ms:int, recurring:bool, private:bool, attendees:int}], meeting_count:int|null}"},
    .access = {.roles = STAFF, BY_ADDRESS})
