/* A redemption checks its input, removes the link by compare-and-set, and only then runs the operations that the link stands for.
 * So a link works once, also through two nodes at a time. If an operation is refused, the link is put back.
 *
 *   read barrier ─► check ─► [existing user's password] ─► take the link ─► operations ─► [put it back] ─► respond */
#include "node/admin/api/link_redeem.h"

#include "base/clock.h"
#include "base/mem.h"
#include "node/identity/access/link_record.h"
#include "node/identity/access/role_grant.h"
#include "node/admin/cluster/settings.h"
#include "node/admin/common/text_check.h"
#include "node/admin/transport.h"
#include "node/identity/auth/login.h"
#include "node/identity/auth/password.h"
#include "node/identity/auth/policy.h"
#include "node/core/cluster/debts.h"
#include "node/core/runtime/client.h"
#include "node/core/runtime/proposal.h"
#include "protocol/admin/invisible.h"
#include "store/domain_place.h"
#include "store/domains.h"

enum { BARRIER_MS = 10000, OPERATIONS_MAX = 3, LIMIT_WRONG_LINKS = 0x6c696e6b };
/* For each client network: 20 at once, then one in 3 seconds. */
static const struct price wrong_link_price = {.kind = LIMIT_WRONG_LINKS, .ms = 3000, .free = 20, .most = 20};

struct redemption {
    struct api_request *request;
    struct services *services;
    bool only_show;
    union {
        struct read_barrier barrier;
        struct proposal proposal;
        struct login_request login;
    };
    struct arena arena; /* of the slices and strings below */
    enum link_kind kind;
    uint64_t account;        /* the link's owner */
    struct slice link, role; /* as stored */
    const char *address;
    bool needs_login;
    struct admin_client client;
    struct admin_request operations[OPERATIONS_MAX];
    unsigned operation_n, operations_begun;
    int error; /* of an operation, while the link is put back */
    const char *error_text;
};

/* Returns the request, for the caller to end. */
static struct api_request *redemption_free(struct redemption *x)
{
    struct api_request *r = x->request;
    for (unsigned i = x->operations_begun; i < x->operation_n; i++)
        admin_request_close(&x->operations[i]);
    admin_client_close(&x->client);
    arena_close(&x->arena);
    mem_free(x);
    return r;
}

static void redemption_fail(struct redemption *x, int err, const char *text)
{
    struct err_detail why;
    err_set(&why, err, "%s", text); /* it may be in the arena */
    api_operation_failed(redemption_free(x), err, why.text, NULL);
}

static struct payment wrong_link_payment(const struct api_request *r)
{
    return (struct payment){.price = &wrong_link_price, .a = client_network(slice_str(r->call->client))};
}

static void link_refuse(struct redemption *x)
{
    struct payment payment = wrong_link_payment(x->request);
    debts_owe(x->services->limits, &payment, 1, clock_steady_ms());
    api_operation_failed(redemption_free(x), ERR_NOTFOUND, "this link has expired, has been used, or is not valid",
                         "ask your administrator for a new link");
}

/* ---- taking the link, and putting it back ---- */

static void link_swap(struct redemption *x, struct slice before, struct slice after, proposal_callback *done)
{
    char key[ROLE_KEY_SIZE];
    Merlion__Command command;
    struct arena *a = &x->arena;
    Merlion__AttributesSet *set = attributes_command(a, &command);
    attribute_change_expect(
        a, attributes_command_add(a, set, link_owner(x->account), SLICE_LITERAL(LINK_ATTRIBUTE), after), before);
    if (x->account) /* the user must not have gained a role meanwhile */
        attribute_change_expect(a, attributes_command_add(a, set, owner_cluster(), role_key(x->account, key), x->role),
                                x->role);
    proposal_send(&x->proposal, x->services->replication, &x->request->host->loop->queue, &command, 0, done);
}

static void link_restored(struct proposal *p, int status, const Merlion__Result *result)
{
    struct redemption *x = container_of(p, struct redemption, proposal);
    (void)status;
    (void)result;
    redemption_fail(x, x->error, x->error_text);
}

/* ---- the operations ---- */

/* Takes the reference to args. */
static void operation_add(struct redemption *x, const char *verb, json_t *args)
{
    ENSURE(x->operation_n < OPERATIONS_MAX && args);
    x->operations[x->operation_n++] = (struct admin_request){.verb = admin_verb_find(verb), .args = args};
}

static void operation_next(struct redemption *x)
{
    if (x->operations_begun == x->operation_n) {
        json_t *data = json_pack("{s:s}", "address", x->address);
        api_respond(redemption_free(x), 200, data);
        return;
    }
    struct principal actor = {.role = ROLE_ADMINISTRATOR, .fresh = true};
    snprintf(actor.name, sizeof actor.name, "link:%s", x->kind == LINK_ADMINISTRATOR ? "console" : x->address);
    x->client.address = x->request->call->client;
    admin_run(x->request->host, &x->client, &actor, &x->operations[x->operations_begun++]);
}

static void operation_ok(struct admin_client *client, json_t *data)
{
    (void)data;
    operation_next(container_of(client, struct redemption, client));
}

static void operation_error(struct admin_client *client, int code, const char *text, const char *hint)
{
    struct redemption *x = container_of(client, struct redemption, client);
    (void)hint; /* it is for users of mailctl */
    x->error = code;
    x->error_text = arena_str(&x->arena, slice_str(text));
    if (code == ERR_TIMEOUT || !admin_is_member(x->request->host)) /* it may have taken effect */
        redemption_fail(x, code, text);
    else
        link_swap(x, SLICE_LITERAL(""), x->link, link_restored);
}

static void operation_progress(struct admin_client *client, json_t *progress)
{
    (void)client;
    (void)progress;
}

static const struct admin_transport transport = {
    .ok = operation_ok, .error = operation_error, .progress = operation_progress};

static void link_taken(struct proposal *p, int status, const Merlion__Result *result)
{
    struct redemption *x = container_of(p, struct redemption, proposal);
    (void)result;
    if (p->propose.status)
        redemption_fail(x, status, "the server cannot make changes now: try again later");
    else if (status)
        link_refuse(x);
    else
        operation_next(x);
}

static void link_take(struct redemption *x)
{
    if (admin_is_member(x->request->host))
        link_swap(x, x->link, SLICE_LITERAL(""), link_taken);
    else
        redemption_fail(x, ERR_UNAVAILABLE, "this node is not a member of a cluster");
}

/* ---- checks ---- */

static void login_checked(struct login_request *login)
{
    struct redemption *x = container_of(login, struct redemption, login);
    if (login->status == 0)
        link_take(x);
    else if (login->status == ERR_DENIED)
        redemption_fail(x, ERR_DENIED, "this user exists: enter the user's present password");
    else
        redemption_fail(x, login->status, "the password cannot be checked now: try again later");
}

static void login_begin(struct redemption *x)
{
    struct api_request *r = x->request;
    x->login = (struct login_request){.services = x->services,
                                      .loop = r->host->loop,
                                      .done = login_checked,
                                      .user = slice_str(x->address),
                                      .secret = slice_str(api_string(r, "password")),
                                      .client = slice_str(r->call->client)};
    login_check(&x->login);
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
        !store_address_form(&x->arena, slice_str(address_to_store(v, given, ascii)), &address))
        return err_set(e, ERR_INVALID, "address: expected a mail address, such as ann@example.org");
    address = store_address_primary(v, &x->arena, address);
    x->address = arena_str(&x->arena, address);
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
    if (link_find(v, secret, replication_clock_ms(x->services->replication), &link) ||
        (link.kind == LINK_ADMINISTRATOR && !(x->request->call->surfaces & HTTP_SURFACE_ADMIN)))
        return ERR_NOTFOUND;
    x->kind = link.kind;
    x->account = link.account.id;
    x->link = arena_copy(&x->arena, link.stored);
    if (x->account) {
        x->role = arena_copy(&x->arena, role_stored(v, x->account));
        x->address = arena_str(&x->arena, link.account.address);
    }
    if (x->only_show)
        return 0;
    return x->account ? password_plan(x, v, "user passwd", e) : administrator_plan(x, v, e);
}

static void state_read(struct task *t)
{
    struct redemption *x = container_of(t, struct redemption, barrier.task);
    struct store_view *v;
    struct err_detail e;
    if (x->barrier.status || !admin_is_member(x->request->host) || store_view_open(x->services->store, &v)) {
        redemption_fail(x, ERR_UNAVAILABLE, "the server cannot check the link now: try again later");
        return;
    }
    int rc = redemption_plan(x, v, &e);
    store_view_close(&v);
    if (rc == ERR_NOTFOUND) {
        link_refuse(x);
    } else if (rc) {
        redemption_fail(x, rc, e.text);
    } else if (x->only_show) {
        json_t *data = json_pack("{s:s, s:s?}", "kind", link_kind_name(x->kind), "address", x->address);
        api_respond(redemption_free(x), 200, data);
    } else if (x->needs_login) {
        login_begin(x);
    } else {
        link_take(x);
    }
}

static void redemption_begin(struct api_request *r, bool only_show)
{
    struct services *services = r->host->services;
    struct payment payment = wrong_link_payment(r);
    int64_t wait_ms = 0;
    if (!api_string(r, "secret") || (!only_show && !api_string(r, "password"))) {
        api_operation_failed(r, ERR_INVALID, only_show ? "secret is missing" : "secret or password is missing", NULL);
    } else if (!admin_is_member(r->host)) {
        api_operation_failed(r, ERR_UNAVAILABLE, "this node is not a member of a cluster", NULL);
    } else if (debts_left(services->limits, &payment, clock_steady_ms(), &wait_ms) == 0) {
        http_call_add_header(r->call, "Retry-After", "%lld", (long long)wait_ms / 1000 + 1);
        api_problem(r, 429, "busy", "try again in a few seconds", "too many invalid links from your network");
    } else {
        struct redemption *x = mem_zalloc(sizeof *x);
        *x = (struct redemption){
            .request = r, .services = services, .only_show = only_show, .client.transport = &transport};
        x->barrier = (struct read_barrier){
            .task.run = state_read, .home = &r->host->loop->queue, .deadline_ms = clock_steady_ms() + BARRIER_MS};
        replication_read(services->replication, &x->barrier);
    }
}

void api_link_show(struct api_request *r)
{
    redemption_begin(r, true);
}

void api_link_redeem(struct api_request *r)
{
    redemption_begin(r, false);
}
