/* mailctl user removed list, and user reinstate for a removed user. Main loop; the scans run on the thread for bulk work. */
#include "node/admin/accounts/removed_users.h"

#include "base/domain_part.h"
#include "base/json.h"
#include "node/admin/accounts/rooms.h"
#include "node/admin/accounts/user_references.h"
#include "node/admin/common/commands.h"
#include "node/admin/common/leaver_record.h"
#include "node/admin/common/mail.h"
#include "node/admin/mail/purge_list.h"
#include "node/admin/steps.h"
#include "node/identity/access/access.h"
#include "protocol/admin/result.h"
#include "store/domains.h"
#include "store/dormant.h"
#include "store/hidden.h"
#include "store/reference.h"
#include "store/removal.h"
#include "store/removed_users.h"

constexpr unsigned POLL_MS = 50;
constexpr unsigned POLLS_MAX = 400;

struct search {
    struct rows rows;
    struct slice address; /* empty: all */
    uint64_t id;          /* 0: any */
    struct arena arena;
};

static struct slice local_part(struct slice address)
{
    return slice_first(address, slice_find(address, '@'));
}

/* The domain's present name. Empty: it was removed, and one of its name now may be another customer's. */
static struct slice domain_follow(struct search *s, const struct removed_user *user)
{
    char text[ADMIN_ADDRESS_MAX];
    const struct slice domain = domain_part(user->address);
    (void)snprintf(text, sizeof text, "postmaster@%.*s", (int)domain.n, (const char *)domain.p);
    struct slice address = arena_copy(&s->arena, slice_str(text));
    return store_reference_follow(s->rows.view, &s->arena, user->removed_ms - 1, &address)
               ? store_domain_primary(s->rows.view, domain_part(address))
               : SLICE_LITERAL("");
}

static json_t *row_new(const struct store_account *a, json_t *address)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:o}", "address", address, "id", number(a->id), "messages",
                     number(a->messages), "used", number(a->used_bytes), "created_ms", number((uint64_t)a->created_ms));
}

static bool row_add(void *arg, const struct removed_user *user)
{
    struct search *s = arg;
    struct store_view *v = s->rows.view;
    struct store_account a;
    const struct slice local = local_part(user->address);
    if ((s->id && user->id != s->id) || (s->address.n > 0 && !slice_eq(local, local_part(s->address))))
        return true;
    arena_reset(&s->arena);
    const struct slice present = domain_follow(s, user);
    const struct slice domain = present.n > 0 ? present : domain_part(user->address);
    const bool is_permitted = s->rows.principal->role == ROLE_ADMINISTRATOR ||
                              (present.n > 0 && !user->had_role && access_covers(s->rows.principal, present));
    const bool is_named = s->rows.domain.n == 0 || slice_eq(domain, store_domain_primary(v, s->rows.domain));
    if (!is_permitted || !is_named || store_account_get_stored(v, user->id, &a) != 0)
        return true;
    json_t *row = row_new(
        &a, json_sprintf("%.*s@%.*s", (int)local.n, (const char *)local.p, (int)domain.n, (const char *)domain.p));
    json_object_update_new(row, json_pack("{s:I, s:I, s:b, s:b, s:o}", "removed_ms", (json_int_t)user->removed_ms,
                                          "kept_until_ms", (json_int_t)store_removed_user_expiry(v, user->removed_ms),
                                          "had_role", user->had_role, "domain_removed", present.n == 0, "cursor",
                                          admin_text(user->key)));
    return admin_row_add(&s->rows, row, "cursor", user->address.n + user->key.n);
}

static json_t *search_run(struct search *s)
{
    s->rows.rows = json_array();
    store_removed_user_each(s->rows.view, s->rows.after, row_add, s);
    arena_close(&s->arena);
    return s->rows.rows;
}

json_t *removed_users_find(struct store_view *v, const struct principal *p, const struct admin_request *request)
{
    char text[ADMIN_ADDRESS_MAX];
    struct store_account a;
    const struct slice address = admin_lower(admin_arg_string(request, "address"), text);
    struct search s = {.rows = {.view = v, .principal = p, .domain = domain_part(address)},
                       .address = address,
                       .id = json_get_u64(request->args, "id")};
    json_t *rows = s.rows.domain.n > 0 ? search_run(&s) : json_array();
    if (store_account_find_any(v, address, &a) == 0 && (s.id == 0 || s.id == a.id)) {
        json_t *row = row_new(&a, admin_text(a.address));
        json_object_set_new(row, "live", json_true());
        json_array_append_new(rows, row);
    }
    return rows;
}

json_t *removed_user_note(struct store_view *v, const struct principal *p, struct slice address)
{
    static const struct principal administrator = {.role = ROLE_ADMINISTRATOR};
    struct search s = {.rows = {.view = v, .principal = p ? p : &administrator, .domain = domain_part(address)},
                       .address = address};
    json_auto_t *rows = search_run(&s);
    json_t *note = nullptr;
    for (size_t i = json_array_size(rows); i > 0 && !note; i--) {
        const json_t *row = json_array_get(rows, i - 1);
        if (json_get_int(row, "messages") > 0)
            note =
                json_sprintf("A removed account had this address, and its mail does not pass to the new user. To get "
                             "it back while the address is free: mailctl user reinstate %s --id %lld",
                             json_get_text(row, "address"), json_get_int(row, "id"));
    }
    return note;
}

static json_t *candidates_scan(const struct admin_call *c, struct store_view *v)
{
    return removed_users_find(v, &c->principal, &c->request);
}

json_t *removed_user_choose(struct admin_call *c, bool may_be_live)
{
    json_t *rows = admin_read(c, c->host->services->behind, candidates_scan);
    const size_t all = json_array_size(rows);
    const bool has_live = json_get_bool(json_array_get(rows, all - 1), "live");
    const size_t n = all - (has_live && !may_be_live);
    if (!rows)
        admin_fail(c, ERR_UNAVAILABLE, "use another node", "this node cannot read its metadata store");
    else if (n == 0 && has_live)
        admin_fail(c, ERR_CONFLICT, "see: mailctl user unlock", "%s is not a leaver, and was not removed",
                   arg(c, "address"));
    else if (n == 0 && admin_arg_given(&c->request, "id"))
        admin_fail(c, ERR_NOTFOUND, "see: mailctl user removed list, mailctl user show",
                   "no account with that ID has or had the address %s", arg(c, "address"));
    else if (n == 0)
        admin_fail(c, ERR_NOTFOUND, "see: mailctl user removed list; an erased user returns only from a backup",
                   "no such user: %s", arg(c, "address"));
    else if (n > 1)
        admin_fail(c, ERR_CONFLICT, "choose one with --id; see: mailctl user removed list, mailctl user show",
                   "%zu accounts have or had the address %s", n, arg(c, "address"));
    return n == 1 ? json_array_get(rows, 0) : nullptr;
}

/* ---- user remove ---- */

void removed_user_report(struct admin_call *c)
{
    json_t *result = admin_result(c);
    struct store_view *v = admin_view_if_possible(c);
    const bool is_kept = v && store_account_is_removed(v, json_get_u64(result, "id"));
    json_object_set_new(result, "kept_until_ms",
                        admin_time_or_null(is_kept ? store_removed_user_expiry(v, admin_now_ms(c)) : 0));
    if (is_kept)
        admin_note(result,
                   json_sprintf("The account is kept for deleted.days (%u). To undo this: mailctl user reinstate %s "
                                "--id %lld",
                                store_keep_days(v), arg(c, "address"), json_get_int(result, "id")));
}

/* ---- user reinstate ---- */

/* A step. False: references are still being removed, or returning. */
static bool sweep_wait(struct admin_call *c)
{
    for (unsigned i = 0; i < POLLS_MAX; i++) {
        struct store_view *v = admin_is_member(c->host) ? admin_view_if_possible(c) : nullptr;
        if (v && !store_removal_running(v))
            return true;
        if (admin_sleep(c, POLL_MS) != 0)
            break;
    }
    return false;
}

static bool references_are_truncated(struct store_view *v, uint64_t account)
{
    struct slice value;
    struct dormant d;
    return store_attribute_get(v, owner_account(account), SLICE_LITERAL(DORMANT_USER_ATTRIBUTE), &value) == 0 &&
           dormant_read(value, &d) && d.truncated;
}

void removed_user_reinstate(struct admin_call *c)
{
    struct slice leaver;
    COMMAND(UserReinstate, user_reinstate, USER_REINSTATE);
    const json_t *user = removed_user_choose(c, false);
    if (!user)
        return;
    (void)sweep_wait(c);
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    const bool has_as = admin_arg_given(&c->request, "as");
    op.account = json_get_u64(user, "id");
    op.address = has_as ? arg(c, "as") : arena_str(admin_arena(c), json_get_slice(user, "address"));
    const bool is_truncated = references_are_truncated(v, op.account);
    const bool is_leaver =
        store_attribute_get(v, owner_account(op.account), SLICE_LITERAL(LEAVER_ATTRIBUTE), &leaver) == 0;
    if (!admin_commit(c, &command, has_as ? "as" : "address",
                      has_as ? "check the address after --as" : "to give the user another address, add --as ADDRESS"))
        return;
    json_t *result = admin_result(c);
    json_object_del(result, "as");
    json_object_update_new(result,
                           json_pack("{s:o, s:[]}", "address", admin_ascii(json_string(op.address)), "unreached"));
    if (has_as)
        admin_note(result, json_sprintf("The user's address is now %s.", op.address));
    if (is_leaver)
        admin_note(result,
                   json_string("The user is still a leaver, without access. Reinstate them again to undo that."));
    if (json_get_bool(user, "had_role"))
        admin_note(result, json_string("The user's role has ended, and must be granted again."));
    if (is_truncated)
        admin_incomplete(result,
                         json_string("The user was in too many lists and other places to record them all. Check "
                                     "mailctl user references, and add those that are missing."));
    if ((v = admin_view_if_possible(c)))
        purges_missed_report(c, v, json_get_int(user, "removed_ms"));
    room_bookings_restore(c, op.account, op.address);
    if (sweep_wait(c))
        user_references_peers_wait(c);
    else
        admin_note(result, json_string("The user's aliases and memberships are still returning in the background."));
    admin_done(c);
}

/* ---- user removed list ---- */

static json_t *list_scan(const struct admin_call *c, struct store_view *v)
{
    struct search s = {.rows = {.view = v,
                                .principal = &c->principal,
                                .domain = slice_str(arg(c, "domain")),
                                .after = slice_str(arg(c, "after"))}};
    json_t *rows = search_run(&s);
    return json_pack("{s:o, s:s*}", "users", rows, "after", s.rows.last);
}

ADMIN_COROUTINE(user_removed_list)
{
    json_t *found = admin_read(c, c->host->services->behind, list_scan);
    if (found)
        admin_ok(c, json_incref(found));
    else
        admin_fail(c, ERR_UNAVAILABLE, "use another node", "this node cannot read its metadata store");
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_removed_list, 431, user_removed_list,
    .name = "user removed list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the removed users, shared mailboxes and rooms that can be reinstated",
    .about = "The oldest removal comes first. Only administrators see users who had a role, or whose domain was removed.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user removed list\nmailctl user removed list example.org\n",
    .args = {{"domain", ADMIN_STRING, .positional = true, .idn = true, .help = "only this domain's users"}, AFTER},
    .rows = "users",
    .columns = {{"address", "ADDRESS", ADMIN_TEXT}, {"id", "ID", ADMIN_NUMBER}, {"messages", "MESSAGES", ADMIN_NUMBER},
                {"used", "SIZE", ADMIN_BYTES}, {"removed_ms", "REMOVED", ADMIN_TIME}, {"kept_until_ms", "KEPT UNTIL", ADMIN_TIME}},
    .route = {"GET", "/removed-users", "{users:[{" USER_FIELDS ", messages:int, used:int, created_ms:int, removed_ms:int, "
              "kept_until_ms:int, had_role:bool, domain_removed:bool, cursor}], after?}"},
    .access = {.roles = STAFF, .flags = RULE_FILTERED, BY_DOMAIN, .free = "after"})
