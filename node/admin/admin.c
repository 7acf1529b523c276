#include "base/format.h"
#include "node/admin/admin.h"
#include "node/admin/dry_run.h"
#include "node/core/cluster/upgrade.h"
#include "node/identity/access/access.h"
#include "node/admin/audit.h"

#include "base/clock.h"
#include "node/admin/dates.h"
#include "node/admin/elsewhere.h"
#include "node/admin/refusal.h"
#include "node/admin/steps.h"
#include "node/admin/transport.h"
#include "node/admin/zone_rules.h"
#include "node/core/runtime/address.h"
#include "node/core/runtime/frame.h"
#include "protocol/admin/result.h"
#include "replication/health.h"
#include "replication/zone_barrier.h"
#include "store/audit.h"

#include <stdio.h>

/* ---- calls ---- */

static void call_free(struct admin_call *c)
{
    arena_close(&c->arena);
    conditions_close(&c->conditions);
    json_decref(c->result);
    json_decref(c->audit.words);
    admin_request_close(&c->request);
    mem_wipe(c->password, sizeof c->password);
    mem_free(c);
}

static void unused_view_close(struct admin_call *c)
{
    if (c->turns == 0 && !(c->frame && c->frame->is_running))
        store_view_close(&c->view);
}

void admin_turn_begin(struct admin_call *c)
{
    unused_view_close(c);
    c->turns++;
}

void admin_turn_end(struct admin_call *c)
{
    c->turns--;
    unused_view_close(c);
    if (c->has_ended && c->turns == 0 && !c->frame)
        call_free(c);
}

void admin_continue(struct admin_call *c, admin_handler *handler)
{
    admin_turn_begin(c);
    handler(c);
    admin_turn_end(c);
}

/* The call is freed once no handler uses it. A coroutine is woken, so that it returns. */
static void call_end(struct admin_call *c)
{
    ENSURE(!c->has_ended);
    admin_turn_begin(c);
    c->has_ended = true;
    if (c->frame)
        admin_wake(c);
    admin_turn_end(c);
}

/* Makes the call's client idle and returns it; NULL if it has disconnected. */
static struct admin_client *call_detach(struct admin_call *c)
{
    struct admin_client *client = c->client;
    if (client)
        client->call = NULL;
    c->client = NULL;
    return client;
}

int admin_take(struct admin_call *c, struct buf *read_r)
{
    *read_r = (struct buf){0};
    if (c->client && !c->client->transport->take_stream) {
        admin_fail(c, ERR_INVALID, "use mailctl", "%s is not available through this interface", c->request.verb->name);
        return -1;
    }
    audit_call_end(c, AUDIT_STARTED, NULL);
    struct admin_client *client = call_detach(c);
    call_end(c);
    return client ? client->transport->take_stream(client, read_r) : -1;
}

static void call_succeed(struct admin_call *c, json_t *data)
{
    if (!c->request.preview)
        admin_result_judge(c->request.verb, data);
    audit_call_end(c, NULL, data);
    struct admin_client *client = call_detach(c);
    if (client)
        client->transport->ok(client, data);
    json_decref(data);
    call_end(c);
}

/* A result that waits for a second zone. */
struct held_result {
    struct zone_barrier barrier;
    struct admin_call *call;
    json_t *data;
    enum zone_need need;
};

enum { ONE_ZONE_WAIT_MS = 3000 };

static void call_succeed_in_one_zone(struct admin_call *c, json_t *data)
{
    json_object_set_new(data, "one_zone", json_true());
    admin_note(data,
               json_string("This change is in effect, but in one zone only. If that zone is lost before a second one "
                           "has caught up, make the change again."));
    log_event(LOG_WARN, "change is in one zone only", LOG_S("verb", c->request.verb->name),
              LOG_S("actor", c->principal.name));
    call_succeed(c, data);
}

static void result_release(struct task *t)
{
    struct held_result *h = container_of(t, struct held_result, barrier.task);
    if (h->barrier.status == 0) {
        call_succeed(h->call, h->data);
    } else if (h->need == ZONE_NEED_FLAG) {
        json_object_set_new(h->data, "one_zone", json_true());
        call_succeed(h->call, h->data);
    } else if (h->need == ZONE_NEED_ONE) {
        call_succeed_in_one_zone(h->call, h->data ? h->data : json_object());
    } else {
        json_decref(h->data);
        admin_fail(h->call, ERR_TIMEOUT, "see: mailctl status", ZONE_UNCONFIRMED_TEXT);
    }
    mem_free(h);
}

/* If the call's last command was applied and is not in two zones, that command is exempt from the rule. */
void admin_ok(struct admin_call *c, json_t *data)
{
    struct replication *r = c->host->services->replication;
    bool applied = c->audit.state == AUDIT_APPLIED;
    bool confirmed = replication_zone_index(r) >= (applied ? c->index : UINT64_MAX);
    enum zone_need need = confirmed ? ZONE_NEED_NONE : zone_need_of_result(&c->request, data);
    if (need == ZONE_NEED_NONE) {
        call_succeed(c, data);
        return;
    }
    struct held_result *h = mem_alloc(sizeof *h);
    *h = (struct held_result){.call = c, .data = data, .need = applied ? ZONE_NEED_ONE : need};
    h->barrier =
        (struct zone_barrier){.task.run = result_release,
                              .home = &c->host->loop->queue,
                              .index = applied ? c->index : 0,
                              .deadline_ms = h->need != ZONE_NEED_TWO ? clock_steady_ms() + ONE_ZONE_WAIT_MS : 0};
    replication_zone_wait(r, &h->barrier);
}

json_t *admin_result(struct admin_call *c)
{
    if (!c->result)
        c->result = json_object();
    return c->result;
}

void admin_done(struct admin_call *c)
{
    admin_ok(c, json_incref(admin_result(c)));
}

bool admin_progress(struct admin_call *c, json_t *progress)
{
    if (c->client)
        c->client->transport->progress(c->client, progress);
    json_decref(progress);
    return c->client != NULL;
}

void admin_fail(struct admin_call *c, int code, const char *hint, const char *format, ...)
{
    char text[1024];
    FORMAT_ARGUMENTS(text, format);
    if ((code == ERR_UNAVAILABLE || code == ERR_TIMEOUT) && replication_zone_refuses(c->host->services->replication))
        hint = "changes need two zones (acknowledge.zones), and the second one is away; see: mailctl status";
    struct err_detail elsewhere;
    if ((code == ERR_NOTFOUND || code == ERR_UNAVAILABLE) && admin_elsewhere_hint(c, &elsewhere))
        hint = elsewhere.text;
    const char *recorded = code == ERR_INVALID && audit_may_have_mistyped_secret(&c->request) ? "invalid value" : text;
    audit_call_end(c, recorded, NULL);
    if (!c->request.preview || c->denied)
        log_event(LOG_INFO, "admin refused", LOG_S("verb", c->request.verb->name), LOG_E("code", code),
                  LOG_S("error", recorded), LOG_S("actor", c->principal.name), LOG_S("client", c->address));
    struct admin_client *client = call_detach(c);
    if (client)
        client->transport->error(client, code, text, hint);
    call_end(c);
}

void admin_keep(struct admin_call *c, void *kept, void (*free)(void *kept))
{
    if (c->client && c->client->kept)
        c->client->kept_free(c->client->kept);
    if (!c->client) {
        free(kept);
        return;
    }
    c->client->kept = kept;
    c->client->kept_free = free;
}

void *admin_kept_take(struct admin_call *c, void (*free)(void *kept))
{
    void *kept = c->client && c->client->kept_free == free ? c->client->kept : NULL;
    if (kept)
        c->client->kept = NULL;
    return kept;
}

void admin_client_close(struct admin_client *client)
{
    if (client->call)
        call_detach(client->call);
    if (client->kept)
        client->kept_free(client->kept);
    client->kept = NULL;
}

json_t *admin_node_name(struct store_view *v, uint64_t id)
{
    struct store_member m;
    return store_member_get(v, id, &m) == 0 ? admin_text(m.name) : json_string("?");
}

json_t *admin_ascii(json_t *value)
{
    char text[ADDRESS_TEXT_MAX];
    const char *in = json_string_value(value);
    bool fits = in && strlen(in) < ADDRESS_TEXT_MAX;
    return fits ? json_string(address_ascii(slice_str(in), text)) : json_incref(value);
}

/* Arguments that are addresses and domains, in the form that the store knows. (settings set: see settings.c) */
static void args_ascii(const struct admin_request *r)
{
    for (const struct admin_arg *a = r->verb->args; a < r->verb->args + ADMIN_ARGS_MAX && a->name; a++) {
        json_t *value = a->idn ? json_object_get(r->args, a->name) : NULL;
        for (size_t k = 0; k < json_array_size(value); k++)
            json_array_set_new(value, k, admin_ascii(json_array_get(value, k)));
        if (json_is_string(value)) /* last, because this frees the value */
            json_object_set_new(r->args, a->name, admin_ascii(value));
    }
}

/* The admin socket has no client address, so its commands are never blocked. */
static void call_enter(const struct admin_call *c)
{
    struct crash_context context = {.request = {.protocol = "admin", .command = c->request.verb->name}};
    if (!c->principal.local) {
        context.request.account = c->principal.account;
        crash_text(context.request.client, sizeof context.request.client, c->address);
    }
    crash_context_set(&context);
}

/* False: the call has failed. */
static bool call_authorize(struct admin_call *c)
{
    struct err_detail why;
    if (!c->principal.local)
        c->request.by[0] = '\0';
    if (c->principal.role != ROLE_ADMINISTRATOR && !admin_needs_member(c))
        return false;
    int rc = access_check(c->host->services->store, &c->principal, &c->request, &why);
    if (rc == ERR_STALE && c->request.preview) /* it changes nothing */
        rc = 0;
    c->client->needs_login = rc == ERR_STALE;
    if (rc == ERR_STALE)
        rc = ERR_DENIED;
    c->client->retry_after_s = rc == 0 ? audit_share_wait_s(c) : 0;
    if (c->client->retry_after_s > 0)
        rc = err_set(&why, ERR_BUSY, "too many changes for the audit log: try again in %u minutes",
                     c->client->retry_after_s / 60 + 1);
    c->denied = rc != 0;
    if (rc)
        admin_fail(c, rc, NULL, "%s", why.text);
    return rc == 0;
}

static void handler_run(struct admin_call *c)
{
    if (admin_dates_localize(c))
        admin_handler_of(c->request.verb)(c);
}

static void preview_run(struct admin_call *c)
{
    if (strcmp(c->request.verb->preview, "drain") == 0) /* only the node in question could refuse it */
        admin_preview_of(c->request.verb)(c);
    else if (admin_dates_localize(c))
        admin_dry_run(c, handler_run);
}

/* Self-service is a part of webmail, so quorum_loss.read serves it. */
static bool is_read_only(const struct admin_call *c)
{
    return c->principal.login && c->principal.role == ROLE_USER && services_read_only(c->host->services);
}

/* Every preview follows a barrier. */
static void call_dispatch(struct admin_call *c)
{
    enum admin_barrier barrier = c->request.verb->barrier;
    if (is_read_only(c) && !admin_request_only_looks(&c->request) &&
        !slice_eq(slice_str(c->request.verb->route.method), SLICE_LITERAL("GET")))
        admin_fail(c, ERR_UNAVAILABLE, "try again later", "this server has no quorum, and is read-only");
    else if (c->request.preview)
        admin_synced(c, preview_run);
    else if (barrier == BARRIER_REQUIRED)
        admin_synced(c, handler_run);
    else if (barrier == BARRIER_IF_POSSIBLE)
        admin_synced_if_possible(c, handler_run);
    else
        admin_continue(c, handler_run);
}

static bool passes_gate(const struct admin_call *c)
{
    static const char *const verbs[] = {"status",    "cluster health", "upgrade",      "upgrade finalize",
                                        "node list", "node remove",    "cluster init", "cluster join"};
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
        if (strcmp(c->request.verb->name, verbs[i]) == 0)
            return true;
    return !c->host->gate || !c->host->gate->is_closed || !admin_is_member(c->host);
}

/* A node that has just joined, or that only lags, is given some time to catch up. */
static void call_begin(struct admin_call *c)
{
    enum { POLL_MS = 20, POLLS_MAX = 500 };
    call_enter(c);
    if (!passes_gate(c)) {
        const char *waits = c->host->gate->waits;
        if (!waits[0] && c->tries++ < POLLS_MAX)
            admin_later(c, POLL_MS, call_begin);
        else
            admin_fail(c, ERR_UNAVAILABLE, "see: mailctl upgrade", "this node is not in service yet, because %s",
                       waits[0] ? waits : "it has not caught up with the cluster");
        return;
    }
    c->tries = 0;
    if (crash_request_is_blocked())
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl crash list", CRASH_REFUSAL);
    else if (c->request.preview)
        call_dispatch(c);
    else
        audit_call_run(c, call_dispatch);
}

void admin_run(const struct admin_host *host, struct admin_client *client, const struct principal *actor,
               struct admin_request *request)
{
    struct err_detail detail = {0};
    ENSURE(!client->call);
    client->needs_login = false;
    client->retry_after_s = 0;
    int r = admin_args_check(request->verb, request->args, &detail);
    if (r) {
        admin_request_close(request);
        client->transport->error(client, r, detail.text, ADMIN_USAGE_HINT);
        return;
    }
    struct admin_call *call = mem_zalloc(sizeof *call);
    call->request = *request;
    *request = (struct admin_request){0};
    if (access_may_run(actor, call->request.verb)) /* the conversion is slow for a long list */
        args_ascii(&call->request);
    call->principal = *actor;
    call->host = host;
    call->client = client;
    call->audit.self_service = client->self_service;
    (void)snprintf(call->address, sizeof call->address, "%s", client->address ? client->address : "local");
    client->call = call;
    CRASH_SCOPE;
    call_enter(call);
    if (call_authorize(call))
        call_begin(call);
}

/* ---- what handlers go through ---- */

static void call_synced(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, barrier.task);
    call_enter(c);
    if (c->barrier.status || !admin_is_member(c->host))
        admin_fail(c, ERR_UNAVAILABLE, "see: mailctl status", "no quorum: a majority of nodes is not responding");
    else
        admin_continue(c, c->then);
}

bool admin_needs_member(struct admin_call *c)
{
    if (admin_is_member(c->host))
        return true;
    if (c->host->services->given_up)
        admin_fail(c, ERR_UNAVAILABLE, ADMIN_GIVEN_UP_HINT, REPLICATION_FENCED);
    else
        admin_fail(c, ERR_UNAVAILABLE,
                   "to join one, run mailctl node add on a member, then the command that it prints here; "
                   "only for a new cluster, run mailctl cluster init on this node",
                   "this node is not a member of a cluster yet");
    return false;
}

struct store_view *admin_view(struct admin_call *c)
{
    if (!admin_needs_member(c))
        return NULL;
    int rc = c->view ? 0 : store_view_open(c->host->services->store, &c->view);
    if (rc)
        admin_fail(c, rc, NULL, "cannot read the metadata store: %s", err_text(rc));
    return rc ? NULL : c->view;
}

struct store_view *admin_view_if_possible(struct admin_call *c)
{
    return c->view || store_view_open(c->host->services->store, &c->view) == 0 ? c->view : NULL;
}

struct arena *admin_arena(struct admin_call *c)
{
    return &c->arena;
}

static void barrier_begin(struct admin_call *c, admin_handler *then, void (*run)(struct task *t), int64_t wait_ms)
{
    if (!admin_needs_member(c))
        return;
    c->then = then;
    c->barrier = (struct read_barrier){.task.run = run, .home = &c->host->loop->queue};
    c->barrier.deadline_ms = clock_steady_ms() + wait_ms;
    if (is_read_only(c))
        task_post(c->barrier.home, &c->barrier.task);
    else
        replication_read(c->host->services->replication, &c->barrier);
}

uint32_t admin_format(const struct admin_call *c)
{
    AUTO_VIEW v = nullptr;
    if (!admin_is_member(c->host) || store_view_open(c->host->services->store, &v))
        return store_format_newest;
    return store_view_format(v);
}

int64_t admin_now_ms(const struct admin_call *c)
{
    return replication_clock_ms(c->host->services->replication);
}

void admin_synced(struct admin_call *c, admin_handler *then)
{
    barrier_begin(c, then, call_synced, 10000);
}

static void call_goes_on(struct task *t)
{
    struct admin_call *c = container_of(t, struct admin_call, barrier.task);
    c->may_be_outdated = c->barrier.status != 0;
    admin_continue(c, c->then);
}

void admin_synced_within(struct admin_call *c, int64_t wait_ms, admin_handler *then)
{
    barrier_begin(c, then, call_goes_on, wait_ms);
}

void admin_synced_if_possible(struct admin_call *c, admin_handler *then)
{
    admin_synced_within(c, 250, then);
}

void admin_status(struct admin_call *c, bool digests, int64_t timeout_ms, void (*run)(struct task *t))
{
    if (!admin_needs_member(c))
        return;
    c->status = (struct replication_status){.task.run = run,
                                            .home = &c->host->loop->queue,
                                            .timeout_ms = timeout_ms,
                                            .digests = digests,
                                            .conditions = &c->conditions};
    replication_status(c->host->services->replication, &c->status);
}

struct pause {
    uv_timer_t timer;
    struct admin_call *call;
    admin_handler *then;
};

static void pause_closed(uv_handle_t *h)
{
    struct pause p = *(struct pause *)h->data;
    mem_free(h->data);
    admin_continue(p.call, p.then);
}

static void pause_over(uv_timer_t *t)
{
    uv_close((uv_handle_t *)t, pause_closed);
}

void admin_later(struct admin_call *c, unsigned ms, admin_handler *then)
{
    struct pause *p = mem_zalloc(sizeof *p);
    *p = (struct pause){.call = c, .then = then};
    loop_timer_init(&c->host->loop->uv, &p->timer, p);
    uv_timer_start(&p->timer, pause_over, ms, 0);
}

/* What a command's table shows and the answer of the state does not say: it is as it was asked for. */
static void arguments_show(const struct admin_call *c, json_t *data)
{
    for (const struct admin_column *column = c->request.verb->columns; column->key; column++) {
        json_t *value = json_object_get(c->request.args, column->key);
        if (value && !json_object_get(data, column->key))
            json_object_set(data, column->key, value);
    }
}

struct proposed {
    struct proposal proposal;
    struct admin_call *call;
    char name_key[32];
    const char *hint;
    admin_handler *again; /* may be NULL */
};

enum { CONFLICTS_MAX = 100 };

static void call_proposed(struct proposal *proposal, int status, const Merlion__Result *r)
{
    struct proposed *p = container_of(proposal, struct proposed, proposal);
    struct admin_call *c = p->call;
    admin_turn_begin(c);
    if (!r && status == ERR_TIMEOUT) {
        admin_fail(c, status, "see: mailctl status", "the command timed out, and may or may not have taken effect");
    } else if (!r) {
        admin_fail(c, status, "see: mailctl status", "the command failed: %s", err_text(status));
    } else if ((r->status == ERR_CONFLICT || r->status == ERR_EXISTS) && p->again && c->tries++ < CONFLICTS_MAX) {
        c->audit.more_follows = true; /* one more record, at the end */
        admin_synced(c, p->again);
    } else if (r->status) {
        admin_fail(c, r->status, p->hint, "%s",
                   r->text && r->text[0] ? admin_refusal_text(r->text) : err_text(r->status));
    } else if (c->request.preview && !proposal->propose.one_zone && c->request.verb->zones == ZONE_NEED_TWO &&
               replication_zone_refuses(c->host->services->replication)) {
        admin_fail(c, ERR_UNAVAILABLE, NULL, "the cluster takes no changes now");
    } else if (!admin_dry_run_ends(c)) {
        const char *name = admin_arg_string(&c->request, p->name_key);
        json_t *data = json_pack("{s:s}", p->name_key, name ? name : "");
        audit_call_applied(c);
        if (r->id)
            json_object_set_new(data, "id", json_integer((json_int_t)r->id));
        arguments_show(c, data);
        json_object_update(data, c->result);
        if (c->after)
            c->after(c, data);
        log_event(LOG_INFO, "admin", LOG_S("verb", c->request.verb->name), LOG_S("object", name),
                  LOG_S("actor", c->principal.name), LOG_S("client", c->address));
        c->answer = data;
        c->index = proposal->propose.index;
        if (c->finish)
            c->finish(c);
        else
            admin_ok(c, data);
    }
    admin_turn_end(c);
    mem_free(p);
}

static void propose(struct admin_call *c, const admin_command *command, const char *name_key, const char *hint,
                    admin_handler *again)
{
    if (!admin_needs_member(c))
        return;
    struct proposed *p = mem_zalloc(sizeof *p);
    p->call = c;
    p->hint = hint;
    p->again = again;
    snprintf(p->name_key, sizeof p->name_key, "%s", name_key);
    audit_call_propose(c, &p->proposal, command, call_proposed);
}

void admin_propose(struct admin_call *c, const admin_command *command, const char *name_key, const char *hint)
{
    propose(c, command, name_key, hint, NULL);
}

void admin_propose_or_retry(struct admin_call *c, const admin_command *command, const char *name_key,
                            admin_handler *again)
{
    propose(c, command, name_key, NULL, again);
}
