/* Push by EventSource (RFC 8620 section 7.3). A stream outlives its request's coroutine, and holds only a checksum of each state.
 * On the connection's worker. */
#include "base/clock.h"
#include "base/mem.h"
#include "node/identity/auth/session_credential.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/jmap/states.h"

#include <stdio.h>

enum {
    PING_MAX_S = 3600,
    WEB_CHECK_MS = 5000, /* the end of a web login causes no recheck of sessions (node/frontend/listener/recheck.h) */
    CHECK_MS = 60000,
    RETRY_MS = 100,
    EVENT_ID_SIZE = 17,
};

struct watch {
    struct backend_listener listener; /* of one account */
    struct list link;
    uint64_t states[JMAP_PUSHED_TYPES]; /* checksums of those that the client has */
    bool has_changed;
};

struct stream {
    struct http_call *http;
    struct jmap_server *server;
    struct worker_backend *worker;
    struct credential credential;
    struct list watches;
    uv_timer_t timer;
    unsigned types; /* by jmap_pushed_bit */
    unsigned ping_s;
    int64_t sent_ms;
    bool closes_after_state, has_changed, names_changed;
};

static void stream_step(uv_timer_t *timer);

/* ---- the accounts ---- */

static void account_changed(struct backend_listener *listener, const struct backend_change *change)
{
    struct stream *s = listener->owner;
    container_of(listener, struct watch, listener)->has_changed = true;
    s->has_changed = true;
    s->names_changed |= change->kind != CHANGE_MESSAGES;
    uv_timer_start(&s->timer, stream_step, 0, 0);
}

static void watches_free(struct stream *s, struct list *watches)
{
    LIST_EACH_OF(struct watch, w, watches, link) {
        backend_unlisten(&s->worker->backend, &w->listener);
        mem_free(w);
    }
}

/* Takes the account's watch out of the stream's list, or makes one. */
static struct watch *watch_take(struct stream *s, uint64_t account)
{
    LIST_EACH(it, next, &s->watches) {
        struct watch *w = container_of(it, struct watch, link);
        // NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): it misses that list_remove changes the list
        if (w->listener.account == account) {
            list_remove(it);
            return w;
        }
    }
    struct watch *w = mem_zalloc(sizeof *w);
    w->listener = (struct backend_listener){
        .account = account, .viewer = s->credential.account, .changed = account_changed, .owner = s};
    backend_listen(&s->worker->backend, &w->listener);
    return w;
}

/* Only the user's own listener hears of names and rights, also of those in shared accounts. */
static void watches_update(struct stream *s, struct store_view *v)
{
    AUTO_BUF accounts = {};
    struct list kept;
    list_init(&kept);
    jmap_accounts_list(v, s->credential.account, &accounts);
    for (struct reader r = {.in = buf_slice(&accounts)}; r.in.n > 0;) {
        struct watch *w = watch_take(s, read_u64(&r));
        w->has_changed = true;
        list_append(&kept, &w->link);
    }
    watches_free(s, &s->watches);
    list_append(&kept, &s->watches); /* the stream's head takes the place of `kept` */
    list_remove(&kept);
}

/* ---- the states ---- */

/* While an index is being built its states mean nothing; its end is announced like a change. */
static void watch_compare(struct stream *s, struct store_view *v, struct watch *w, json_t *changed)
{
    uint64_t account = w->listener.account;
    char id[JMAP_ID_SIZE];
    w->has_changed = false;
    if (store_email_ready(v, account) != 0)
        return;
    json_auto_t *states = json_object();
    for (unsigned i = 0; i < JMAP_PUSHED_TYPES; i++) {
        char state[JMAP_STATE_SIZE];
        if (!(s->types & 1U << i) || !jmap_pushed_state(v, s->credential.account, account, i, state))
            continue;
        uint64_t sum = checksum64(slice_str(state));
        if (sum != w->states[i])
            json_object_set_new(states, jmap_pushed_name(i), json_string(state));
        w->states[i] = sum;
    }
    if (json_object_size(states))
        json_object_set(changed, jmap_account_id(v, account, id), states);
}

/* Adds the states that the client lacks. False: the store cannot be read now. */
static bool states_compare(struct stream *s, json_t *changed)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->worker->services->store, &v) != 0)
        return false;
    store_view_as(v, s->credential.account);
    bool is_relisted = s->names_changed;
    if (is_relisted)
        watches_update(s, v);
    LIST_EACH_OF(struct watch, w, &s->watches, link) {
        if (w->has_changed)
            watch_compare(s, v, w, changed);
        w->has_changed = is_relisted; /* a new listener misses what was committed since the view opened */
    }
    s->has_changed = is_relisted;
    s->names_changed = false;
    return true;
}

/* A digest of all states: the same on every node. */
static const char *event_id(const struct stream *s, char text_r[EVENT_ID_SIZE])
{
    uint64_t sum = 0;
    LIST_EACH_OF(const struct watch, w, &s->watches, link)
        sum += checksum64(slice_make(w->states, sizeof w->states)) * (w->listener.account | 1);
    snprintf(text_r, EVENT_ID_SIZE, "%llx", (unsigned long long)sum);
    return text_r;
}

/* ---- the stream ---- */

static void text_send(struct stream *s, struct buf *text)
{
    (void)http_call_stream_write(s->http, buf_slice(text)); /* on_gone follows a failure */
    s->sent_ms = clock_steady_ms();
    buf_close(text);
}

static void state_send(struct stream *s, json_t *changed)
{
    struct buf text = {0};
    char id[EVENT_ID_SIZE];
    json_auto_t *data = json_pack("{s:s, s:O}", "@type", "StateChange", "changed", changed);
    buf_printf(&text, "event: state\nid: %s\ndata: ", event_id(s, id));
    jmap_json_write(data, &text);
    buf_append_str(&text, "\n\n");
    text_send(s, &text);
    counter_add(s->server->events, 1);
}

static void stream_end(struct http_call *http)
{
    struct stream *s = http->owner;
    watches_free(s, &s->watches);
    http_call_stream_end(http);
    atomic_fetch_sub(&s->server->streams, 1);
    uv_close((uv_handle_t *)&s->timer, loop_free_data);
}

static bool credential_has_ended(struct stream *s, int64_t cluster_ms)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(s->worker->services->store, &v) != 0)
        return false;
    enum admission verdict = session_credential_admit(v, &s->credential, JMAP_PROTOCOL, cluster_ms);
    return verdict != ADMITTED;
}

/* Sends a ping if one is due, and returns the time until the next step. */
static int64_t idle_step(struct stream *s, int64_t cluster_ms)
{
    int64_t wait_ms = s->credential.kind == CREDENTIAL_WEB_LOGIN ? WEB_CHECK_MS : CHECK_MS;
    int64_t ping_ms = s->ping_s * (int64_t)1000, silent_ms = clock_steady_ms() - s->sent_ms;
    if (ping_ms && silent_ms >= ping_ms) {
        struct buf text = {0};
        buf_printf(&text, "event: ping\ndata: {\"interval\":%u}\n\n", s->ping_s);
        text_send(s, &text);
        silent_ms = 0;
    }
    if (ping_ms && ping_ms - silent_ms < wait_ms)
        wait_ms = ping_ms - silent_ms;
    if (s->credential.expires_ms && s->credential.expires_ms - cluster_ms < wait_ms)
        wait_ms = s->credential.expires_ms - cluster_ms;
    return s->has_changed || wait_ms < 0 ? 0 : wait_ms;
}

static void stream_step(uv_timer_t *timer)
{
    struct stream *s = timer->data;
    int64_t cluster_ms = replication_clock_ms(s->worker->services->replication);
    if (credential_has_ended(s, cluster_ms)) {
        stream_end(s->http);
        return;
    }
    json_t *changed = json_object();
    bool is_read = !s->has_changed || states_compare(s, changed), has_news = json_object_size(changed) > 0;
    if (has_news)
        state_send(s, changed);
    json_decref(changed);
    if (has_news && s->closes_after_state)
        stream_end(s->http);
    else
        uv_timer_start(timer, stream_step, is_read ? (uint64_t)idle_step(s, cluster_ms) : RETRY_MS, 0);
}

/* A client that comes back with another id than the present one has missed something, and gets all states. Any other gets only the
 * id, so that it has one to come back with even if nothing ever changes. */
static void stream_begin(struct stream *s)
{
    struct slice last = http_call_header(s->http, "Last-Event-ID");
    struct buf text = {0};
    char id[EVENT_ID_SIZE];
    json_t *states = json_object();
    (void)states_compare(s, states);
    json_decref(states);
    http_call_stream_begin(s->http, 200, "text/event-stream");
    http_call_uncount(s->http);
    if (last.n && !slice_eq(last, slice_str(event_id(s, id)))) {
        LIST_EACH(it, next, &s->watches)
            memset(container_of(it, struct watch, link)->states, 0, JMAP_PUSHED_TYPES * sizeof(uint64_t));
    } else {
        buf_printf(&text, "id: %s\n\n", event_id(s, id));
        text_send(s, &text);
    }
    uv_timer_start(&s->timer, stream_step, 0, 0);
}

/* ---- the request ---- */

/* Unknown names are ignored: they never change. */
static unsigned types_parse(const char *text)
{
    unsigned types = 0;
    if (!text || strcmp(text, "*") == 0)
        return (1U << JMAP_PUSHED_TYPES) - 1;
    for (struct slice rest = slice_str(text); rest.n; rest = slice_from(rest, slice_find(rest, ',') + 1))
        types |= jmap_pushed_bit(slice_first(rest, slice_find(rest, ',')));
    return types;
}

static struct stream *stream_new(struct jmap_context *x)
{
    struct stream *s = mem_alloc(sizeof *s);
    *s = (struct stream){.http = x->request.http,
                         .server = x->server,
                         .worker = x->request.worker,
                         .credential = x->request.credential,
                         .sent_ms = clock_steady_ms(),
                         .has_changed = true,
                         .names_changed = true};
    list_init(&s->watches);
    loop_timer_init(&x->request.worker->loop->uv, &s->timer, s);
    s->http->owner = s;
    s->http->on_gone = stream_end;
    atomic_fetch_add(&x->server->streams, 1);
    x->request.http = NULL;
    return s;
}

void jmap_events_serve(struct jmap_context *x)
{
    const char *close_after = jmap_parameter(x, "closeafter"), *ping = jmap_parameter(x, "ping");
    unsigned types = types_parse(jmap_parameter(x, "types"));
    bool closes = close_after && strcmp(close_after, "state") == 0;
    uint64_t ping_s = 0;
    if ((close_after && !closes && strcmp(close_after, "no") != 0) ||
        (ping && slice_u64(slice_str(ping), UINT64_MAX, &ping_s) != 0)) {
        jmap_reply_error(x, 400, "closeafter must be state or no, and ping a number of seconds");
        return;
    }
    x->needs_index = true;
    if (!request_view_renew(&x->request) || !jmap_yield(&x->call)) {
        jmap_reply_error(x, 503, "the account's index is being built; try again soon");
        return;
    }
    struct stream *s = stream_new(x);
    s->types = types;
    s->ping_s = ping_s < PING_MAX_S ? (unsigned)ping_s : PING_MAX_S;
    s->closes_after_state = closes;
    stream_begin(s);
}
