#include "node/admin/accounts/old_login.h"

#include "base/json.h"
#include "base/utc.h"
#include "node/admin/steps.h"
#include "node/identity/access/access.h"
#include "node/admin/roles/roles.h"
#include "node/identity/directory/old_login.h"
#include "store/command.pb-c.h"
#include "store/domains.h"

enum { SHOWN_MAX = 100 };

void admin_old_login_follow(struct admin_call *c)
{
    struct store_account a;
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    if (old_login_find(v, arg_lower(c, "address"), admin_now_ms(c), &a, NULL) && a.id != c->principal.account &&
        access_manages(v, &c->principal, &a))
        json_object_set_new(c->request.args, "address", admin_text(a.address));
}

/* ---- user show ---- */

struct search {
    struct store_view *v;
    const struct principal *p;
    uint64_t account;
    int64_t now_ms;
    json_t *found;
};

static bool alias_visit(void *arg, struct attribute_owner alias)
{
    struct search *s = arg;
    struct store_account a;
    struct old_login login;
    if (old_login_find(s->v, alias.name, s->now_ms, &a, &login) && a.id == s->account &&
        (a.id == s->p->account || access_reaches(s->v, s->p, alias.name)))
        json_array_append_new(s->found, json_pack("{s:o, s:I}", "address", admin_text(alias.name), "until_ms",
                                                  (json_int_t)login.until_ms));
    return json_array_size(s->found) < SHOWN_MAX;
}

static json_t *old_logins_scan(const struct admin_call *c, struct store_view *v)
{
    struct search s = {v, &c->principal, json_get_u64(c->answer, "id"), admin_now_ms(c), json_array()};
    store_attribute_owner_each(v, OWNER_ALIAS, NULL, alias_visit, &s);
    return s.found;
}

ADMIN_COROUTINE(old_logins_add)
{
    json_t *found = admin_read(c, c->host->services->compute, old_logins_scan);
    for (size_t i = 0; i < json_array_size(found); i++) {
        char when[UTC_TEXT_SIZE];
        const json_t *login = json_array_get(found, i);
        utc_text(json_get_int(login, "until_ms"), UTC_MINUTE, when);
        admin_note(c->answer,
                   json_sprintf("The old address %s logs in until %s.", json_get_string(login, "address"), when));
    }
    if (found)
        json_object_set(c->answer, "old_logins", found);
    admin_ok(c, c->answer);
}

void admin_old_logins_answer(struct admin_call *c, json_t *user)
{
    c->answer = user;
    old_logins_add(c);
}

/* ---- user old-login ---- */

/* Tokens that name the alias count from now on, unless it has logged in so far. */
static void old_login_set(struct admin_call *c, struct store_view *v, struct slice alias, int64_t until_ms)
{
    struct arena *arena = admin_arena(c);
    struct store_account a;
    struct old_login login = {.since_s = replication_trusted_ms(c->host->services->replication) / 1000};
    Merlion__Command command;
    alias = store_address_primary(v, arena, alias);
    if (alias_user_find(v, alias, &a) && access_manages(v, &c->principal, &a)) {
        (void)old_login_find(v, alias, admin_now_ms(c), &a, &login);
        login.account = a.id;
        login.until_ms = until_ms;
        old_login_change(arena, attributes_command(arena, &command), alias, &login);
        json_object_update_new(admin_result(c), json_pack("{s:o, s:o}", "user", admin_text(a.address), "until_ms",
                                                          admin_time_or_null(until_ms)));
        admin_propose(c, &command, "address", NULL);
    } else {
        admin_fail(c, ERR_NOTFOUND, "see: mailctl alias list", "%s is not an alias whose only target is a user%s",
                   arg(c, "address"), access_is_confined(&c->principal) ? " whom you manage" : "");
    }
}

static void user_old_login(struct admin_call *c)
{
    int64_t until_ms = 0;
    bool off = admin_arg_bool(&c->request, "off");
    if (!admin_end_from_call(c, "until", admin_now_ms(c), &until_ms))
        return;
    if (off == (until_ms != 0)) {
        admin_fail(c, ERR_INVALID, "see: mailctl user old-login --help", "specify a time with --until, or --off");
        return;
    }
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    old_login_set(c, v, arg_lower(c, "address"), until_ms);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_old_login, 361, user_old_login,
    .name = "user old-login",
    .barrier = BARRIER_REQUIRED,
    .zones = ZONE_NEED_ONE,
    .summary = "Let a renamed user's old address log in for a time, or end that",
    .about = "The old address must be an alias whose only target is the user, as a rename leaves it. It logs in with "
             "all protocols and credentials, until the time has passed or the alias is changed or removed. Open sessions "
             "stay: to close them, use `mailctl session kick`.\n\n"
             "`mailctl user rename --keep-login` does the same. Use this command to change the time, or after a rename "
             "by the directory sync.",
    .manual = "guide/users-and-quotas.md",
    .examples = "mailctl user old-login ann@example.org --until 30d\nmailctl user old-login ann@example.org --off\n",
    .args = {{"address", ADMIN_STRING, REQUIRED, .idn = true, .help = "the old address"},
             {"until", ADMIN_STRING, .time = true, .last_day = true,
              .help = "a duration (30d), the end of a day (2027-01-31), or a time (\"2027-01-31 18:00\")"},
             {"off", ADMIN_BOOL, .help = "end logins with the old address now"}},
    .columns = {{"address", "OLD ADDRESS", ADMIN_TEXT}, {"user", "USER", ADMIN_TEXT},
                {"until_ms", "LOGS IN UNTIL", ADMIN_TIME}},
    .destroys = NOTHING,
    .route = {"PUT", "/aliases/{address}/login", "{address, user, until_ms:int|null}"},
    .access = {.roles = DOMAIN_ADMIN, .flags = RULE_SENSITIVE, BY_ADDRESS, .free = "until off"})
