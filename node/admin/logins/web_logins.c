#include "node/admin/logins/web_logins.h"

#include "node/admin/audit/access_query.h"
#include "node/admin/common/attributes.h"
#include "node/admin/common/mail.h"
#include "node/admin/steps.h"
#include "node/identity/auth/protocols.h"
#include "node/identity/auth/web_login_write.h"
#include "store/attribute_value.h"

#include <stdlib.h>

struct removal {
    struct web_login_write write;
    struct admin_call *call;
    admin_handler *then; /* NULL: the call ends with the result */
};

static void rows_answer(struct admin_call *c, const struct admin_scope *user, json_t *rows)
{
    admin_ok(c, json_pack("{s:o, s:o}", "address", admin_text(slice_str(user->name)), "logins", rows));
}

/* ---- user web-login list ---- */

static json_t *login_describe(const struct web_login *l)
{
    char id[WEB_LOGIN_ID_TEXT_SIZE];
    web_login_id_format(l->id, id);
    return json_pack("{s:s, s:I, s:I, s:I, s:s, s:s, s:s, s:b}", "id", id, "created_ms", (json_int_t)l->created_ms,
                     "seen_ms", (json_int_t)l->seen_ms, "expires_ms", (json_int_t)web_login_expires_ms(l), "client",
                     l->client, "agent", l->agent, "method", l->oidc ? "oidc" : "password", "privileged",
                     l->privileged);
}

static void web_login_list(struct admin_call *c)
{
    struct admin_scope user;
    struct web_logins list;
    struct store_view *v = admin_scope_find(c, "address", SCOPE_USER, &user);
    if (!v)
        return;
    web_logins_get(v, user.owner.account, admin_now_ms(c), &list);
    json_t *rows = json_array();
    for (unsigned i = list.n; i > 0; i--)
        json_array_append_new(rows, login_describe(&list.all[i - 1]));
    rows_answer(c, &user, rows);
}

/* ---- user web-login remove ---- */

static void removed(struct task *t)
{
    struct removal *r = container_of(t, struct removal, write.task);
    struct admin_call *c = r->call;
    int status = r->write.status;
    if (r->then && (status == 0 || status == ERR_NOTFOUND))
        admin_continue(c, r->then);
    else if (status == 0)
        admin_ok(c, json_pack("{s:s, s:I}", "address", admin_arg_string(&c->request, "address"), "removed",
                              (json_int_t)r->write.removed));
    else if (status == ERR_NOTFOUND)
        admin_fail(c, status, "see: mailctl user web-login list", "no such web login");
    else
        admin_fail(c, status, "see: mailctl status", "cannot end the web logins: %s", err_text(status));
    mem_free(r);
}

static void removal_start(struct admin_call *c, uint64_t account, uint64_t id, admin_handler *then)
{
    struct removal *r = mem_alloc(sizeof *r);
    *r = (struct removal){.write = {.task.run = removed,
                                    .home = &c->host->loop->queue,
                                    .action = WEB_LOGIN_REMOVE,
                                    .account = account,
                                    .login.id = id},
                          .call = c,
                          .then = then};
    web_login_write_start(c->host->services, &r->write);
}

static void web_login_remove(struct admin_call *c)
{
    struct admin_scope user;
    const char *text = admin_arg_string(&c->request, "id");
    uint64_t id = web_login_id_parse(slice_str(text));
    if (text && id == 0)
        admin_fail(c, ERR_INVALID, "see: mailctl user web-login list", "not the ID of a web login: %s", text);
    else if (admin_scope_find(c, "address", SCOPE_USER, &user))
        removal_start(c, user.owner.account, id, NULL);
}

/* The command itself reports a user who does not exist. */
static void end_then(struct admin_call *c, const char *argument, bool only_if_locked, admin_handler *then)
{
    struct store_account a;
    struct store_view *v = admin_view(c);
    if (!v)
        return;
    bool found = admin_account_find(v, admin_arg_string(&c->request, argument), &a);
    if (found && (only_if_locked ? !account_logs_in(a.state) : a.id != c->principal.account))
        removal_start(c, a.id, 0, then);
    else
        then(c);
}

void admin_web_logins_end(struct admin_call *c, const char *argument, admin_handler *then)
{
    end_then(c, argument, false, then);
}

void admin_web_logins_end_if_locked(struct admin_call *c, admin_handler *then)
{
    end_then(c, "address", true, then);
}

/* ---- user logins ---- */

enum { PROTOCOL_WEB = ACTIVITY_PROTOCOLS, LOGINS_MAX = 100, RECENT_DAYS = 7 };

static int newer_first(const void *left, const void *right)
{
    const struct activity_login *a = left;
    const struct activity_login *b = right;
    return (a->time < b->time) - (a->time > b->time);
}

static unsigned recent_read(struct store_view *v, uint64_t account,
                            struct activity_login logins_r[WEB_HISTORY_MAX + ACTIVITY_PROTOCOLS])
{
    struct activity activity;
    struct slice history = attribute_value(v, owner_account(account), WEB_HISTORY_ATTRIBUTE);
    unsigned n = web_history_decode(history, logins_r);
    for (unsigned i = 0; i < n; i++)
        logins_r[i].protocol = PROTOCOL_WEB;
    activity_get(v, account, &activity);
    for (unsigned i = 0; i < ACTIVITY_PROTOCOLS; i++)
        if (activity.logins[i].time)
            logins_r[n++] = activity.logins[i];
    qsort(logins_r, n, sizeof *logins_r, newer_first);
    return n;
}

/* Adds the user's own mail sessions, so that each protocol and address has its newest login. */
static unsigned sessions_add(const struct access_query *q, struct activity_login logins[LOGINS_MAX + 1], unsigned n)
{
    for (const struct access_session *s = q->sessions; s < q->sessions + q->session_n; s++)
        for (unsigned protocol = 0; protocol < ACTIVITY_PROTOCOLS && s->actor == q->account; protocol++) {
            if (!slice_eq(s->protocol, slice_str(login_protocols[protocol].session)) ||
                slice_istarts(s->credential, SLICE_LITERAL("web-login")))
                continue;
            struct activity_login login = activity_login_make((uint32_t)(s->first_ms / 1000), protocol, s->client);
            unsigned at = 0;
            while (at < n && (logins[at].protocol != protocol ||
                              memcmp(logins[at].address, login.address, sizeof login.address) != 0))
                at++;
            if (at == n || logins[at].time < login.time)
                logins[at] = login;
            n += at == n;
            qsort(logins, n, sizeof *logins, newer_first);
            n -= n > LOGINS_MAX;
        }
    return n;
}

ADMIN_COROUTINE(user_logins)
{
    struct access_query q = {.since_ms = admin_now_ms(c) - INT64_C(1000) * RECENT_DAYS * ACTIVITY_DAY_S,
                             .until_ms = INT64_MAX};
    struct activity_login logins[LOGINS_MAX + 1];
    char client[ACTIVITY_ADDRESS_TEXT];
    struct admin_scope user;
    struct store_view *v = access_query_run(c, &q) ? admin_scope_find(c, "address", SCOPE_USER, &user) : NULL;
    unsigned n = v ? sessions_add(&q, logins, recent_read(v, q.account, logins)) : 0;
    access_query_close(&q);
    if (!v)
        return;
    json_t *rows = json_array();
    for (const struct activity_login *l = logins; l < logins + n; l++)
        json_array_append_new(rows, json_pack("{s:I, s:s, s:s}", "time_ms", (json_int_t)l->time * 1000, "protocol",
                                              l->protocol == PROTOCOL_WEB ? "web" : login_protocols[l->protocol].name,
                                              "client", activity_login_address(l, client)));
    rows_answer(c, &user, rows);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

ADMIN_OPERATION(user_web_login_list, 630, web_login_list,
    .name = "user web-login list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List the browsers in which a user is logged in",
    .about = "Lists the valid logins to the admin console and to self-service, newest first. SEEN is updated every "
             "five minutes. ROLE says whether the login carries the user's role.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user web-login list ann@example.org\n",
    .args = {ADDRESS_ARG},
    .rows = "logins",
    .columns = {{"id", "ID", ADMIN_TEXT}, {"created_ms", "CREATED", ADMIN_TIME}, {"seen_ms", "SEEN", ADMIN_TIME},
                {"method", "METHOD", ADMIN_TEXT}, {"privileged", "ROLE", ADMIN_TEXT}, {"client", "CLIENT", ADMIN_TEXT},
                {"agent", "BROWSER", ADMIN_TEXT}},
    .route = {"GET", "/users/{address}/web-logins",
              "{address, logins:[{id, created_ms:int, seen_ms:int, expires_ms:int, client, agent, method, "
              "privileged:bool}]}"},
    .access = {.roles = STAFF | USER, BY_ADDRESS})

ADMIN_OPERATION(user_web_login_remove, 640, web_login_remove,
    .name = "user web-login remove",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST,
    .zones = ZONE_NEED_ONE,
    .summary = "End one or all of a user's web logins",
    .about = "It takes effect on all nodes at once. Mail sessions stay connected; `mailctl session kick` ends both.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user web-login remove ann@example.org 5f0c2a9be41d7733\n"
                "mailctl user web-login remove ann@example.org\n",
    .args = {ADDRESS_ARG,
             {"id", ADMIN_STRING, .positional = true, .help = "the login to end (default: all)"}},
    .columns = {{"address", "USER", ADMIN_TEXT}, {"removed", "ENDED", ADMIN_NUMBER}},
    .destroys = NOTHING,
    .route = {"DELETE", "/users/{address}/web-logins", "{address, removed:int}"},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, BY_ADDRESS, .free = "id"})

ADMIN_OPERATION(user_logins, 650, user_logins,
    .name = "user logins",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List a user's recent logins",
    .about = "Lists the last ten web logins, the last login with each mail protocol, and each address from which one was used "
             "in the last 7 days, newest first and at most 100. `mailctl user access` has all sessions, what they read, and failed logins.",
    .manual = "guide/web-logins.md",
    .examples = "mailctl user logins ann@example.org\n",
    .args = {ADDRESS_ARG},
    .rows = "logins",
    .columns = {{"time_ms", "TIME", ADMIN_TIME}, {"protocol", "PROTOCOL", ADMIN_TEXT}, {"client", "CLIENT", ADMIN_TEXT}},
    .route = {"GET", "/users/{address}/logins", "{address, logins:[{time_ms:int, protocol, client}]}"},
    .access = {.roles = STAFF | USER, BY_ADDRESS})
