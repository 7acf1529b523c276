/* A redemption checks its input, removes the link by compare-and-set, and only then runs the operations that the link stands for.
 * So a link works once, also through two nodes at a time. If an operation is refused, the link is put back.
 *
 *   read barrier ─► check ─► [existing user's password] ─► take the link ─► operations ─► [put it back] ─► respond */
#include "node/admin/api/link_redeem.h"

#include "base/clock.h"
#include "base/mem.h"
#include "node/admin/api/session.h"
#include "node/identity/access/link_record.h"
#include "node/identity/access/role_grant.h"
#include "node/admin/cluster/settings.h"
#include "node/admin/common/text_check.h"
#include "node/identity/auth/login.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/policy.h"
#include "node/core/cluster/debts.h"
#include "node/core/runtime/client.h"
#include "protocol/admin/invisible.h"
#include "store/domain_place.h"
#include "store/domains.h"

enum { OPERATIONS_MAX = 3, LIMIT_WRONG_LINKS = 0x6c696e6b };
/* For each client network: 20 at once, then one in 3 seconds. */
static const struct price wrong_link_price = {.kind = LIMIT_WRONG_LINKS, .ms = 3000, .free = 20, .most = 20};

struct redemption {
    struct api_coroutine *co;
    struct api_request *request;
    struct services *services;
    bool only_show;
    struct login_request login;
    struct arena *arena; /* of the slices and strings below */
    enum link_kind kind;
    uint64_t account;        /* the link's owner */
    struct slice link, role; /* as stored */
    const char *address;
    bool needs_login;
    struct admin_request operations[OPERATIONS_MAX];
    unsigned operation_n, operations_begun;
};

static int redemption_fail(struct redemption *x, int err, const char *text)
{
    return api_error_set(x->co, err, text, NULL);
}

static struct payment wrong_link_payment(const struct api_request *r)
{
    return (struct payment){.price = &wrong_link_price, .a = client_network(slice_str(r->call->client))};
}

static int link_refuse(struct redemption *x)
{
    struct payment payment = wrong_link_payment(x->request);
    debts_owe(x->services->limits, &payment, 1, clock_steady_ms());
    return api_error_set(x->co, ERR_NOTFOUND, "this link has expired, has been used, or is not valid",
                         "ask your administrator for a new link");
}

/* ---- taking the link, and putting it back ---- */

static int link_swap(struct redemption *x, struct slice before, struct slice after, const Merlion__Result **result_r)
{
    char key[ROLE_KEY_SIZE];
    Merlion__Command command;
    struct arena *a = x->arena;
    Merlion__AttributesSet *set = attributes_command(a, &command);
    attribute_change_expect(
        a, attributes_command_add(a, set, link_owner(x->account), SLICE_LITERAL(LINK_ATTRIBUTE), after), before);
    if (x->account) /* the user must not have gained a role meanwhile */
        attribute_change_expect(a, attributes_command_add(a, set, owner_cluster(), role_key(x->account, key), x->role),
                                x->role);
    return frame_propose(&x->co->frame, &command, 0, result_r);
}

static int link_take(struct redemption *x)
{
    const Merlion__Result *result;
    if (!admin_is_member(x->request->host))
        return redemption_fail(x, ERR_UNAVAILABLE, "this node is not a member of a cluster");
    int rc = link_swap(x, x->link, SLICE_LITERAL(""), &result);
    if (rc && !result)
        return redemption_fail(x, rc, "the server cannot make changes now: try again later");
    return rc ? link_refuse(x) : 0;
}

/* ---- the operations ---- */

/* Takes the reference to args. */
static void operation_add(struct redemption *x, const char *verb, json_t *args)
{
    ENSURE(x->operation_n < OPERATIONS_MAX && args);
    x->operations[x->operation_n++] = (struct admin_request){.verb = admin_verb_find(verb), .args = args};
}

static int operations_run(struct redemption *x)
{
    struct principal actor = {.role = ROLE_ADMINISTRATOR, .fresh = true};
    int rc = 0;
    snprintf(actor.name, sizeof actor.name, "link:%s", x->kind == LINK_ADMINISTRATOR ? "console" : x->address);
    while (rc == 0 && x->operations_begun < x->operation_n)
        rc = api_call_as(x->co, &actor, &x->operations[x->operations_begun++]);
    x->co->error.hint = NULL;                                         /* it is for users of mailctl */
    if (rc && rc != ERR_TIMEOUT && admin_is_member(x->request->host)) /* otherwise it may have taken effect */
        (void)link_swap(x, SLICE_LITERAL(""), x->link, NULL);
    return rc;
}

/* ---- checks ---- */

static void login_checked(struct login_request *login)
{
    frame_wake(&container_of(login, struct redemption, login)->co->frame);
}

static int login_verify(struct redemption *x)
{
    struct api_request *r = x->request;
    x->login = (struct login_request){.services = x->services,
                                      .loop = r->host->loop,
                                      .done = login_checked,
                                      .user = slice_str(x->address),
                                      .secret = slice_str(api_string(r, "password")),
                                      .client = slice_str(r->call->client)};
    login_check(&x->login);
    (void)frame_wait(&x->co->frame);
    int rc = x->login.status;
    if (rc == ERR_DENIED)
        return redemption_fail(x, rc, "this user exists: enter the user's present password");
    return rc ? redemption_fail(x, rc, "the password cannot be checked now: try again later") : 0;
}

/* Plans an operation that sets the request's password, if the policy allows it. */
static int password_plan(struct redemption *x, struct store_view *v, const char *verb, struct err_detail *e)
{
    const char *text = api_string(x->request, "password");
    struct slice password = slice_str(text);
    if (password.n == 0 || password.n > PASSWORD_MAX)
        return err_set(e, ERR_INVALID, "the password must be 1 to %d bytes long", PASSWORD_MAX);
    int rc = invisible_check(password, INVISIBLE_LINE, "the password", e);
    if (rc == 0)
        rc = policy_check(password, slice_str(x->address), setting_password_length(v), e);
    if (rc == 0)
        operation_add(x, verb, json_pack("{s:s, s:s}", "address", x->address, "password", text));
    return rc;
}

static int administrator_plan(struct redemption *x, struct store_view *v, struct err_detail *e)
{
    char ascii[ADDRESS_TEXT_MAX];
    struct store_account account;
    struct slice address;
    struct slice targets;
    struct slice given = slice_trim(slice_str(api_string(x->request, "address")));
    if (given.n >= sizeof ascii ||
        !store_address_form(x->arena, slice_str(address_to_store(v, given, ascii)), &address))
        return err_set(e, ERR_INVALID, "address: expected a mail address, such as ann@example.org");
    address = store_address_primary(v, x->arena, address);
    x->address = arena_str(x->arena, address);
    if (text_check_name(v, x->address, e))
        return ERR_INVALID;
    if (store_alias_find(v, address, &targets) == 0)
        return err_set(e, ERR_EXISTS, "%s is an alias: enter the address of a user", x->address);
    const char *domain = strrchr(x->address, '@') + 1;
    if (store_domain_place(v, slice_str(domain)) != DOMAIN_HERE)
        operation_add(x, "domain add", json_pack("{s:s}", "name", domain));
    x->needs_login = store_account_find(v, address, &account) == 0;
    int rc = x->needs_login ? 0 : password_plan(x, v, "user add", e);
    operation_add(x, "role grant",
                  json_pack("{s:s, s:s}", "address", x->address, "role", admin_role_name(ROLE_ADMINISTRATOR)));
    return rc;
}

/* ERR_NOTFOUND: the link is not valid. */
static int redemption_plan(struct redemption *x, struct store_view *v, struct err_detail *e)
{
    struct link link;
    struct slice secret = slice_str(api_string(x->request, "secret"));
    int rc = link_find(v, secret, slice_str(x->request->call->client), replication_clock_ms(x->services->replication),
                       &link);
    if (rc == ERR_DENIED)
        return err_set(e, rc, "your account cannot be used from this network: open the link from one that is allowed");
    if (rc || (link.kind == LINK_ADMINISTRATOR && !(x->request->call->surfaces & HTTP_SURFACE_ADMIN)))
        return ERR_NOTFOUND;
    x->kind = link.kind;
    x->account = link.account.id;
    x->link = arena_copy(x->arena, link.stored);
    if (x->account) {
        x->role = arena_copy(x->arena, role_stored(v, x->account));
        x->address = arena_str(x->arena, link.account.address);
    }
    if (x->only_show)
        return 0;
    return x->account ? password_plan(x, v, "user passwd", e) : administrator_plan(x, v, e);
}

static int redemption_run(struct redemption *x)
{
    struct store_view *v;
    struct err_detail e;
    if (!session_sync(x->co) || !admin_is_member(x->request->host) || store_view_open(x->services->store, &v))
        return redemption_fail(x, ERR_UNAVAILABLE, "the server cannot check the link now: try again later");
    int rc = redemption_plan(x, v, &e);
    store_view_close(&v);
    if (rc)
        return rc == ERR_NOTFOUND ? link_refuse(x) : redemption_fail(x, rc, e.text);
    if (x->only_show)
        return 0;
    if (x->needs_login)
        rc = login_verify(x);
    if (rc == 0)
        rc = link_take(x);
    return rc ? rc : operations_run(x);
}

/* What can be refused without the cluster. False: the request has ended. */
static bool request_check(struct api_request *r, bool only_show)
{
    struct payment payment = wrong_link_payment(r);
    int64_t wait_ms = 0;
    if (!api_string(r, "secret") || (!only_show && !api_string(r, "password"))) {
        api_operation_failed(r, ERR_INVALID, only_show ? "secret is missing" : "secret or password is missing", NULL);
    } else if (!admin_is_member(r->host)) {
        api_operation_failed(r, ERR_UNAVAILABLE, "this node is not a member of a cluster", NULL);
    } else if (debts_left(r->host->services->limits, &payment, clock_steady_ms(), &wait_ms) == 0) {
        http_call_add_header(r->call, "Retry-After", "%lld", (long long)wait_ms / 1000 + 1);
        api_problem(r, 429, "busy", "try again in a few seconds", "too many invalid links from your network");
    } else {
        return true;
    }
    return false;
}

static void redemption_serve(struct api_coroutine *co, bool only_show)
{
    struct api_request *r = co->request;
    struct redemption x = {
        .co = co, .request = r, .services = r->host->services, .only_show = only_show, .arena = &co->frame.arena};
    if (!request_check(r, only_show))
        return;
    int rc = redemption_run(&x);
    for (unsigned i = x.operations_begun; i < x.operation_n; i++)
        admin_request_close(&x.operations[i]);
    if (rc)
        api_operation_failed(r, rc, co->error.text, co->error.hint);
    else if (only_show)
        api_respond(r, 200, json_pack("{s:s, s:s?}", "kind", link_kind_name(x.kind), "address", x.address));
    else
        api_respond(r, 200, json_pack("{s:s}", "address", x.address));
}

void api_link_show(struct api_coroutine *co)
{
    redemption_serve(co, true);
}

void api_link_redeem(struct api_coroutine *co)
{
    redemption_serve(co, false);
}
