/* Sessions of all nodes: seen, and ended. */
#include "base/clock.h"
#include "base/json.h"
#include "node/admin/logins/session.h"
#include "node/identity/access/access.h"
#include "node/admin/logins/web_logins.h"
#include "node/admin/steps.h"
#include "protocol/admin/result.h"
#include "store/domains.h"

#include <stdio.h>

enum { WAIT_MS = 2000, CONFIRM_POLL_MS = 10 };

struct sessions_flow {
    struct session_choice choice;
    struct admin_call *call;
    int64_t asked_ms;
};

static bool is_visible(struct store_view *v, const struct principal *p, struct slice user)
{
    struct store_account a;
    return access_reaches(v, p, user) || (store_account_find(v, user, &a) == 0 && a.id == p->account);
}

/* Returns how many there are. */
static uint32_t rows_add(json_t *rows, struct store_view *v, const struct sessions_flow *f,
                         const struct question_answer *a)
{
    struct reader in = {.in = buf_slice(&a->bytes)};
    uint32_t n = read_u32(&in);
    while (in.in.n > 0) {
        struct session_row r;
        session_row_read(&in, &r);
        if (in.failed)
            break;
        if (!is_visible(v, &f->call->principal, r.user)) {
            n--;
            continue;
        }
        json_array_append_new(rows, json_pack("{s:o, s:o, s:o, s:o, s:o, s:I, s:o}", "user", admin_text(r.user),
                                              "protocol", admin_text(r.protocol), "address", admin_text(r.client),
                                              "tls", admin_text(r.tls), "node", admin_node_name(v, a->node), "since_ms",
                                              (json_int_t)(f->asked_ms - (int64_t)r.age_ms), "id", admin_text(r.id)));
    }
    return n;
}

/* Narrows the choice to the owner of the listed session. False: the principal may not end it. */
static bool owner_take(struct sessions_flow *f, const json_t *rows)
{
    struct store_view *v = admin_view_if_possible(f->call);
    struct store_account a;
    const char *user = json_string_value(json_object_get(json_array_get(rows, 0), "user"));
    if (!v || !user || store_account_find(v, slice_str(user), &a) || !access_manages(v, &f->call->principal, &a))
        return false;
    f->choice.account = a.id;
    return true;
}

/* Asks all nodes for the chosen sessions, and to end them if `ends`. The result is as from admin_own. */
static json_t *sessions_collect(const struct sessions_flow *f, bool ends)
{
    AUTO(question) q = {.kind = QUESTION_SESSIONS, .wait_ms = WAIT_MS, .about_users = true};
    buf_put_u8(&q.ask, ends);
    session_choice_write(&q.ask, &f->choice);
    (void)admin_ask(f->call, &q);
    struct store_view *v = admin_view_if_possible(f->call);
    json_t *rows = json_array(), *silent = json_array();
    json_t *data = admin_own(f->call, json_pack("{s:o, s:o}", "silent", silent, "sessions", rows));
    json_int_t n = 0;
    for (unsigned i = 0; v && i < q.answer_n; i++) {
        if (q.answers[i].heard)
            n += rows_add(rows, v, f, &q.answers[i]);
        else
            json_array_append_new(silent, admin_node_name(v, q.answers[i].node));
        if (!q.answers[i].heard && !q.answers[i].optional && !admin_is_incomplete(data))
            admin_incomplete(data,
                             json_sprintf("Sessions on nodes that did not respond %s.",
                                          ends ? "may still be open: try again, or lock the user" : "are not listed"));
    }
    json_object_set_new(data, "total", json_integer(n));
    return data;
}

/* An address of a user, or a session's id. False when the call has failed. */
static bool choose(struct admin_call *c, const char *who, struct session_choice *choice)
{
    struct store_account a;
    char address[ADMIN_ADDRESS_MAX];
    if (!who || !who[0])
        return true;
    if (!strchr(who, '@')) {
        snprintf(choice->id, sizeof choice->id, "%s", who);
        return true;
    }
    struct store_view *v = admin_view(c);
    if (!v)
        return false;
    int r = store_account_find(v, admin_lower(who, address), &a);
    choice->account = r ? 0 : a.id;
    if (r)
        admin_fail(c, r, "see: mailctl user list, mailctl session list", "no such user: %s", who);
    return r == 0;
}

static void domain_choose(struct session_choice *choice, struct slice name)
{
    size_t used = strlen(choice->domains);
    snprintf(choice->domains + used, sizeof choice->domains - used, "%.*s ", (int)name.n, (const char *)name.p);
}

/* The nodes filter, because they count all sessions but send only the first ones. */
static void domains_choose(struct admin_call *c, struct session_choice *choice)
{
    struct store_domain_rename rename;
    domain_choose(choice, SLICE_LITERAL(".")); /* matches nothing; an empty list would match all */
    for (unsigned i = 0; i < c->principal.domain_n; i++)
        domain_choose(choice, slice_str(c->principal.domains[i]));
    struct store_view *v = admin_view_if_possible(c);
    if (!v)
        return;
    if (store_domain_rename_get(v, &rename) && access_covers(&c->principal, rename.to))
        domain_choose(choice, rename.from);
}

ADMIN_COROUTINE(sessions_ask)
{
    struct sessions_flow f = {.call = c, .asked_ms = admin_now_ms(c)};
    bool is_kick = strcmp(c->request.verb->name, "session kick") == 0;
    bool is_allowed = true;
    if (!choose(c, admin_arg_string(&c->request, "who"), &f.choice))
        return;
    if (access_is_confined(&c->principal) && !f.choice.account && !f.choice.id[0])
        domains_choose(c, &f.choice);
    if (is_kick && f.choice.id[0] && c->principal.role != ROLE_ADMINISTRATOR) { /* first learn whose session it is */
        const json_t *listed = sessions_collect(&f, false);
        is_allowed = json_get_int(listed, "total") > 0 && owner_take(&f, json_object_get(listed, "sessions"));
    }
    json_t *data = is_allowed ? sessions_collect(&f, is_kick) : NULL;
    if (!data || (json_get_int(data, "total") == 0 && f.choice.id[0]))
        admin_fail(c, ERR_NOTFOUND, "for a user, specify the full address; see: mailctl session list",
                   "no such session: %s", f.choice.id);
    else
        admin_ok(c, json_incref(data));
}

static void kick(struct admin_call *c)
{
    admin_web_logins_end(c, "who", sessions_ask);
}

/* ---- commands that end a user's sessions: each node does so when it applies them ---- */

static void confirm_ask(struct admin_call *c);

static bool is_unconfirmed(const struct admin_call *c, const struct member_status *m)
{
    bool has_replica = m->role == 0 || m->role == 1;
    return has_replica && !m->self && m->name[0] && m->applied < c->index;
}

static void confirm_end(struct admin_call *c)
{
    json_t *unreached = json_array();
    for (unsigned i = 0; i < c->status.n; i++) {
        const struct member_status *m = &c->status.members[i];
        if (!is_unconfirmed(c, m))
            continue;
        json_array_append_new(unreached, json_string(m->name));
        admin_note(c->answer,
                   json_sprintf("%s %s: its sessions are closed when it applies the change, or "
                                "after quorum_timeout_s without a leader.",
                                m->cached ? "Did not wait for the distant standby" : "Could not reach", m->name));
    }
    json_object_set_new(c->answer, "unreached", unreached);
    admin_ok(c, c->answer);
}

static bool is_worth_waiting_for(const struct member_status *m)
{
    return m->reachable && !(m->cached && m->load.connections == 0);
}

/* Followers learn of a commit a moment after the leader. */
static void confirm_got(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, status.task);
    bool lags = false;
    for (unsigned i = 0; i < c->status.n; i++)
        lags = lags || (is_unconfirmed(c, &c->status.members[i]) && is_worth_waiting_for(&c->status.members[i]));
    if (lags && admin_is_member(c->host) && clock_steady_ms() < c->deadline_ms)
        admin_later(c, CONFIRM_POLL_MS, confirm_ask);
    else
        confirm_end(c);
}

static void confirm_ask(struct admin_call *c)
{
    if (admin_is_member(c->host))
        admin_status(c, false, WAIT_MS, confirm_got);
    else /* the node is stopping; the command has taken effect */
        confirm_end(c);
}

void admin_confirm_on_all(struct admin_call *c)
{
    c->deadline_ms = clock_steady_ms() + WAIT_MS;
    c->status.n = 0;
    confirm_ask(c);
}

void admin_done_on_all(struct admin_call *c)
{
    c->answer = json_incref(admin_result(c));
    admin_confirm_on_all(c);
}

/* ---- declarations (node/admin/operation.h) ---- */
// clang-format off

#define SESSION_COLUMNS \
    {{"user", "USER", ADMIN_TEXT}, {"protocol", "PROTOCOL", ADMIN_TEXT}, {"address", "ADDRESS", ADMIN_TEXT}, \
     {"since_ms", "SINCE", ADMIN_TIME}, {"node", "NODE", ADMIN_TEXT}, {"tls", "TLS", ADMIN_TEXT}, \
     {"id", "ID", ADMIN_TEXT}}
#define SESSIONS_RESULT "{total:int, silent:[string], sessions:[{id, user, protocol, address, tls, node, since_ms:int}]}"

ADMIN_OPERATION(session_list, 960, sessions_ask,
    .name = "session list",
    .barrier = BARRIER_REQUIRED,
    .looks = true,
    .summary = "List client sessions on all nodes",
    .about = "Lists at most 1000 sessions per node, regardless of their age. Name a user to see all of that user's "
             "sessions.",
    .examples = "mailctl session list\nmailctl session list ann@example.org\nmailctl session list --json\n",
    .args = {{"who", ADMIN_STRING, .positional = true,
              .idn = true, .help = "only this user's sessions, or the session with this ID"}},
    .head = {{"total", "SESSIONS", ADMIN_NUMBER}, {"silent", "NO ANSWER FROM", ADMIN_JOINED}},
    .rows = "sessions",
    .columns = SESSION_COLUMNS,
    .route = {"GET", "/client-sessions", SESSIONS_RESULT},
    .access = {.roles = STAFF | USER, .flags = RULE_FILTERED, ARGS(ARG("who", SESSION))})

/* The result lists the sessions that were ended. */
ADMIN_OPERATION(session_kick, 970, kick,
    .name = "session kick",
    .barrier = BARRIER_REQUIRED,
    .audit = AUDIT_FIRST | AUDIT_EMERGENCY,
    .zones = ZONE_NEED_NONE,
    .summary = "Disconnect client sessions on all nodes",
    .about = "Naming a user also ends their web logins.\n\n"
             "A client that has the password can reconnect immediately. To keep it out, use `mailctl user lock` or "
             "`mailctl user passwd`.",
    .examples = "mailctl session kick ann@example.org\nmailctl session kick 694431a2-1f\n",
    .args = {{"who", ADMIN_STRING, REQUIRED, .idn = true, .help = "the user to disconnect, or the ID of one session"}},
    .head = {{"total", "ENDED", ADMIN_NUMBER}, {"silent", "NO ANSWER FROM", ADMIN_JOINED}},
    .rows = "sessions",
    .columns = SESSION_COLUMNS,
    .destroys = NOTHING,
    .route = {"DELETE", "/client-sessions/{who}", SESSIONS_RESULT},
    .access = {.roles = DOMAIN_ADMIN | HELPDESK | USER, ARGS(ARG("who", SESSION))})
