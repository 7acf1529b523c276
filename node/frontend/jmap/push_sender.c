/* Sends what push subscriptions are due (RFC 8620 section 7.2), on a thread of its own. The node that creates a subscription sends
 * its verification, once. The leader sends all state changes.
 *
 * What was sent last is in memory only, so a new leader sends every subscription all its states. */
#include "base/clock.h"
#include "base/json.h"
#include "node/identity/auth/session_credential.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/jmap/push.h"
#include "node/frontend/jmap/states.h"
#include "node/core/runtime/proposal.h"
#include "node/core/settings/settings.h"
#include "protocol/jmap/webpush.h"
#include "store/address.h"

#include <pthread.h>

enum {
    TICK_MS = 200,
    TICK_OFF_MS = 1000,
    BUCKETS = 4096,
    POSTS_MAX = 64,
    USER_POSTS_MAX = 4,
    SWEEP_ACCOUNTS = 500,                       /* in a tick */
    SWEEP_MS = 3600 * 1000,                     /* finds credentials that have ended */
    INTERVAL_MS = 1000,                         /* between two pushes to a subscription; doubled by each failure, */
    FAILURES_MAX = 12,                          /* up to about an hour */
    CHANGED_MAX = 1 << 20,                      /* bytes of push_sender.changed; beyond that, a sweep follows */
    STATES_BYTES_MAX = WEBPUSH_PLAIN_MAX - 160, /* leaves room for the envelope and InboxDelivery */
    TAKEOVER_MS = 2 * 60 * 1000, /* a new leader announces unread mail of this age, which the old one may have missed */
    DESTROY_MS = 2000,
};

/* A verified subscription, or one whose verification is to be sent. */
struct target {
    struct push_sender *sender;
    struct list link; /* in its bucket */
    struct list due;  /* in push_sender.due, if it may have something to send */
    uint64_t account, id;
    bool is_verification;
    json_t *sent, *sending; /* states by account id and type */
    struct push_post *post;
    unsigned failures;
    int64_t next_ms;  /* steady */
    int64_t found_ms; /* by the cluster's clock */
};

struct push_sender {
    pthread_mutex_t lock;          /* the next three */
    struct buf changed, verifying; /* account ids; pairs of account and subscription ids */
    bool has_overflowed;
    _Atomic bool is_pushing;
    struct task stop;

    /* The thread's. */
    struct loop loop;
    struct services *services; /* NULL: it does not run */
    uv_timer_t tick;
    struct push_poster poster;
    json_t *tokens;       /* of push_vapid_authorization */
    struct list *buckets; /* by account; made when first needed */
    struct list due;
    bool is_sweeping, is_stopping;
    uint64_t swept;   /* the last account */
    int64_t sweep_ms; /* steady: of the next one */
    unsigned proposals;
    struct counter *delivered, *failed;
};

/* ---- targets ---- */

static struct list *bucket_of(struct push_sender *s, uint64_t account)
{
    if (!s->buckets) {
        s->buckets = mem_alloc(BUCKETS * sizeof *s->buckets);
        for (unsigned i = 0; i < BUCKETS; i++)
            list_init(&s->buckets[i]);
    }
    return &s->buckets[account % BUCKETS];
}

static void target_make_due(struct target *t)
{
    if (list_empty(&t->due))
        list_append(&t->sender->due, &t->due);
}

static void target_want(struct push_sender *s, uint64_t account, uint64_t id, bool is_verification)
{
    LIST_EACH_OF(const struct target, t, bucket_of(s, account), link)
        if (t->account == account && t->id == id && t->is_verification == is_verification)
            return;
    struct target *t = mem_alloc(sizeof *t);
    *t = (struct target){
        .sender = s, .account = account, .id = id, .is_verification = is_verification, .sent = json_object()};
    t->found_ms = replication_clock_ms(s->services->replication);
    list_init(&t->due);
    list_append(bucket_of(s, account), &t->link);
    target_make_due(t);
}

static void target_free(struct target *t)
{
    push_post_cancel(&t->post);
    list_remove(&t->link);
    list_remove(&t->due);
    json_decref(t->sent);
    json_decref(t->sending);
    mem_free(t);
}

static void targets_free(struct push_sender *s, bool with_verifications)
{
    for (unsigned i = 0; s->buckets && i < BUCKETS; i++)
        LIST_EACH(it, next, &s->buckets[i])
            if (with_verifications || !container_of(it, struct target, link)->is_verification)
                target_free(container_of(it, struct target, link));
}

struct destruction {
    struct proposal proposal;
    struct push_sender *sender;
};

/* After a failure, the next change or sweep finds the subscription again. */
static void destroyed(struct proposal *p, int, const Merlion__Result *)
{
    struct destruction *d = container_of(p, struct destruction, proposal);
    d->sender->proposals--;
    mem_free(d);
}

/* Also frees the target. */
static void subscription_destroy(struct target *t)
{
    struct push_sender *s = t->sender;
    struct destruction *d = mem_alloc(sizeof *d);
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__ObjectOnly only = MERLION__OBJECT_ONLY__INIT;
    Merlion__ObjectSet object = MERLION__OBJECT_SET__INIT;
    object.account = t->account;
    object.type = EMAIL_TYPE_PUSH;
    object.id = t->id;
    object.destroy = true;
    command.op_case = MERLION__COMMAND__OP_OBJECT_ONLY;
    command.object_only = &only;
    command.object = &object;
    d->sender = s;
    s->proposals++;
    proposal_send(&d->proposal, s->services->replication, &s->loop.queue, &command, clock_steady_ms() + DESTROY_MS,
                  destroyed);
    target_free(t);
}

/* ---- finding them ---- */

struct finding {
    struct push_sender *sender;
    struct store_view *view;
    uint64_t account, user;
};

static bool subscription_note(void *arg, const struct store_object *o)
{
    const struct finding *f = arg;
    json_auto_t *subscription = jmap_object_parse(o);
    if (json_get_bool(subscription, "isVerified"))
        target_want(f->sender, f->user, o->id, false);
    return true;
}

static void user_note(struct finding *f, uint64_t user)
{
    f->user = user;
    store_object_each(f->view, user, EMAIL_TYPE_PUSH, 0, subscription_note, f);
    LIST_EACH_OF(struct target, t, bucket_of(f->sender, user), link)
        if (t->account == user && !t->is_verification)
            target_make_due(t);
}

static bool member_note(void *arg, struct slice, const struct store_sharing *share)
{
    struct finding *f = arg;
    if (share->account == f->account)
        user_note(f, share->member_id);
    return true;
}

static void sweep_step(struct push_sender *s, struct store_view *v)
{
    if (!s->is_sweeping && clock_steady_ms() >= s->sweep_ms) {
        s->is_sweeping = true;
        s->swept = 0;
        s->sweep_ms = clock_steady_ms() + SWEEP_MS;
    }
    for (unsigned i = 0; i < SWEEP_ACCOUNTS && s->is_sweeping; i++) {
        s->swept = store_object_account_next(v, EMAIL_TYPE_PUSH, s->swept);
        s->is_sweeping = s->swept != 0;
        if (s->is_sweeping)
            user_note(&(struct finding){.sender = s, .view = v}, s->swept);
    }
}

/* ---- sending ---- */

static void target_posted(void *arg, int status, unsigned retry_s)
{
    struct target *t = arg;
    bool is_delivered = status / 100 == 2;
    t->post = NULL;
    counter_add(is_delivered ? t->sender->delivered : t->sender->failed, 1);
    if (t->is_verification) {
        target_free(t);
        return;
    }
    if (status == 404 || status == 410) { /* RFC 8030 7.3 */
        subscription_destroy(t);
        return;
    }
    if (is_delivered)
        json_object_update_recursive(t->sent, t->sending);
    t->failures = is_delivered ? 0 : t->failures + (t->failures < FAILURES_MAX);
    int64_t wait_ms = (int64_t)INTERVAL_MS << t->failures, asked_ms = retry_s * (int64_t)1000;
    t->next_ms = clock_steady_ms() + (asked_ms > wait_ms ? asked_ms : wait_ms);
    target_make_due(t);
}

static unsigned types_of(const json_t *subscription)
{
    const json_t *names = json_object_get(subscription, "types");
    unsigned types = json_is_array(names) ? 0 : ~0U;
    for (size_t i = 0; i < json_array_size(names); i++)
        types |= jmap_pushed_bit(json_slice(json_array_get(names, i)));
    return types;
}

/* The states that the device lacks, as far as they fit into one message. */
static json_t *changes_find(const struct target *t, struct store_view *v, unsigned types)
{
    AUTO_BUF accounts = {}, text = {};
    char id[JMAP_ID_SIZE], state[JMAP_STATE_SIZE];
    json_t *changed = json_object();
    jmap_accounts_list(v, t->account, &accounts);
    for (struct reader r = {.in = buf_slice(&accounts)}; r.in.n > 0 && buf_len(&text) < STATES_BYTES_MAX;) {
        uint64_t account = read_u64(&r);
        const json_t *sent = json_object_get(t->sent, jmap_account_id(v, account, id));
        json_auto_t *states = json_object();
        bool is_ready = store_email_ready(v, account) == 0;
        for (unsigned i = 0; is_ready && i < JMAP_PUSHED_TYPES; i++)
            if (types >> i & 1 && jmap_pushed_state(v, t->account, account, i, state) &&
                !slice_eq(json_slice(json_object_get(sent, jmap_pushed_name(i))), slice_str(state)))
                json_object_set_new(states, jmap_pushed_name(i), json_string(state));
        if (json_object_size(states)) {
            buf_printf(&text, "\"%s\":,", id);
            jmap_json_write(states, &text);
        }
        if (json_object_size(states) && buf_len(&text) < STATES_BYTES_MAX)
            json_object_set(changed, id, states);
    }
    return changed;
}

static void inbox_add(struct target *t, struct store_view *v, const json_t *subscription, int64_t now_ms)
{
    char id[JMAP_ID_SIZE];
    const json_t *names = json_object_get(subscription, "types");
    if (!jmap_strings_have(names, PUSH_INBOX_TYPE) || store_email_ready(v, t->account) != 0)
        return;
    const json_t *sent = json_object_get(t->sent, jmap_account_id(v, t->account, id));
    int64_t since_ms = jmap_push_credential(subscription, t->account).issued_ms;
    if (since_ms < t->found_ms - TAKEOVER_MS)
        since_ms = t->found_ms - TAKEOVER_MS;
    json_t *state = push_inbox_state(v, t->account, json_object_get(sent, PUSH_INBOX_TYPE), since_ms, now_ms);
    if (!state)
        return;
    json_auto_t *changed = json_pack("{s:{s:o}}", id, PUSH_INBOX_TYPE, state);
    json_object_update_recursive(t->sending, changed);
}

/* NULL: there is nothing to say. */
static json_t *message_make(struct target *t, struct store_view *v, const json_t *subscription, int64_t now_ms)
{
    if (t->is_verification)
        return json_pack("{s:s, s:o, s:O}", "@type", "PushVerification", "pushSubscriptionId",
                         jmap_id_json(JMAP_ID_PUSH, t->id), "verificationCode", json_object_get(subscription, "code"));
    json_decref(t->sending);
    store_view_as(v, t->account);
    t->sending = changes_find(t, v, types_of(subscription));
    inbox_add(t, v, subscription, now_ms);
    store_view_as(v, 0);
    return json_object_size(t->sending) ? json_pack("{s:s, s:O}", "@type", "StateChange", "changed", t->sending) : NULL;
}

/* A lock, a suspension or a switch only pauses the subscription. */
static bool is_final(enum admission verdict)
{
    return verdict != ADMITTED && verdict != DENIED_LOCKED && verdict != DENIED_SUSPENDED &&
           verdict != DENIED_PROTOCOL_OFF;
}

static const char *authorization_of(const struct target *t, struct store_view *v, const json_t *subscription)
{
    struct store_account user;
    if (!json_object_get(subscription, "generation") || store_account_get(v, t->account, &user) != 0)
        return NULL;
    return push_vapid_authorization(t->sender->services, t->sender->tokens,
                                    json_slice(json_object_get(subscription, "url")), address_domain(user.address));
}

static void target_send(struct target *t, struct store_view *v, int64_t now_ms)
{
    struct store_object o;
    list_remove(&t->due);
    if (store_object_get(v, t->account, EMAIL_TYPE_PUSH, t->id, &o) != 0 || o.expires_ms <= now_ms) {
        target_free(t);
        return;
    }
    json_auto_t *subscription = jmap_object_parse(&o);
    struct credential credential = jmap_push_credential(subscription, t->account);
    enum admission verdict = session_credential_admit(v, &credential, JMAP_PROTOCOL, now_ms);
    if (jmap_push_is_superseded(t->sender->services, v, subscription, t->account))
        verdict = DENIED_SUPERSEDED;
    json_auto_t *message = verdict == ADMITTED ? message_make(t, v, subscription, now_ms) : NULL;
    if (message)
        t->post = push_post_begin(&t->sender->poster, t->account, subscription, message,
                                  authorization_of(t, v, subscription), target_posted, t);
    if (is_final(verdict))
        subscription_destroy(t);
    else if (!t->post && (message || t->is_verification))
        target_posted(t, 0, 0);
}

/* One user's slow endpoints must not take all requests. */
static bool user_may_post(struct push_sender *s, uint64_t account)
{
    unsigned posts = 0;
    LIST_EACH_OF(const struct target, t, bucket_of(s, account), link)
        posts += t->account == account && t->post;
    return posts < USER_POSTS_MAX;
}

static void due_send(struct push_sender *s, struct store_view *v)
{
    int64_t steady_ms = clock_steady_ms(), now_ms = replication_clock_ms(s->services->replication);
    LIST_EACH_OF(struct target, t, &s->due, due) {
        if (s->poster.posting >= POSTS_MAX)
            break;
        if (!t->post && t->next_ms <= steady_ms && user_may_post(s, t->account))
            target_send(t, v, now_ms);
    }
}

/* ---- the thread ---- */

/* Returns whether the setting is on. The view is newer than all that was reported. */
static bool work(struct push_sender *s, struct store_view *v, struct slice changed)
{
    struct replication_now now;
    replication_now(s->services->replication, &now);
    bool is_on = setting_equals(v, SETTING_JMAP_PUSH, "yes"), is_pushing = is_on && now.is_leader;
    if (atomic_exchange(&s->is_pushing, is_pushing) != is_pushing) {
        targets_free(s, false);
        s->is_sweeping = false;
        s->sweep_ms = 0; /* in the next tick, whose view has what was not reported until now */
        return is_on;
    }
    for (struct reader r = {.in = changed}; is_pushing && r.in.n > 0;) {
        struct finding f = {.sender = s, .view = v, .account = read_u64(&r)};
        user_note(&f, f.account);
        store_share_each(v, f.account, NULL, member_note, &f);
    }
    if (is_pushing)
        sweep_step(s, v);
    if (is_on && !now.quorum_is_lost)
        due_send(s, v);
    return is_on;
}

static void thread_stop(struct push_sender *s)
{
    targets_free(s, true);
    push_poster_close(&s->poster);
    if (s->proposals > 0)
        return;
    uv_close((uv_handle_t *)&s->tick, NULL);
    loop_stop(&s->loop);
}

static void tick(uv_timer_t *timer)
{
    struct push_sender *s = timer->data;
    struct store_view *v = NULL;
    bool is_on = true;
    pthread_mutex_lock(&s->lock);
    struct buf changed = s->changed, verifying = s->verifying;
    s->changed = s->verifying = (struct buf){0};
    s->sweep_ms = s->has_overflowed ? 0 : s->sweep_ms;
    s->has_overflowed = false;
    pthread_mutex_unlock(&s->lock);
    for (struct reader r = {.in = buf_slice(&verifying)}; r.in.n > 0;) {
        uint64_t account = read_u64(&r);
        target_want(s, account, read_u64(&r), true);
    }
    if (s->is_stopping)
        thread_stop(s);
    else if (store_view_open(s->services->store, &v) == 0)
        is_on = work(s, v, buf_slice(&changed));
    else
        s->sweep_ms = 0;
    store_view_close(&v);
    buf_close(&changed);
    buf_close(&verifying);
    if (!uv_is_closing((uv_handle_t *)timer))
        loop_timer_beat(timer, tick, is_on ? TICK_MS : TICK_OFF_MS);
}

void push_sender_changed(struct push_sender *s, uint64_t account)
{
    if (!atomic_load(&s->is_pushing))
        return;
    AUTO_LOCK(&s->lock);
    struct slice all = buf_slice(&s->changed);
    if (all.n >= CHANGED_MAX)
        s->has_overflowed = true;
    else if (all.n == 0 || get_le64(all.p + all.n - sizeof account) != account)
        buf_put_u64(&s->changed, account);
}

void push_sender_verify(struct push_sender *s, uint64_t account, uint64_t id)
{
    AUTO_LOCK(&s->lock);
    buf_put_u64(&s->verifying, account);
    buf_put_u64(&s->verifying, id);
}

/* ---- life ---- */

struct push_sender *push_sender_new(struct metrics *m)
{
    static const char name[] = "merlion_jmap_pushes_total", help[] = "Requests to the URLs of JMAP push subscriptions";
    struct push_sender *s = mem_zalloc(sizeof *s);
    pthread_mutex_init(&s->lock, NULL);
    list_init(&s->due);
    s->tokens = json_object();
    s->delivered = metrics_counter(m, name, help, "result=\"ok\"");
    s->failed = metrics_counter(m, name, help, "result=\"error\"");
    return s;
}

static void stop_run(struct task *t)
{
    struct push_sender *s = container_of(t, struct push_sender, stop);
    s->is_stopping = true;
    tick(&s->tick);
}

int push_sender_start(struct push_sender *s, struct services *services, const char *resolvers, const char *ca_file)
{
    int rc = loop_init(&s->loop, "push");
    if (rc)
        return rc;
    s->services = services;
    s->poster = (struct push_poster){.loop = &s->loop.uv, .resolvers = resolvers, .ca_file = ca_file};
    loop_timer_init(&s->loop.uv, &s->tick, s);
    loop_timer_beat(&s->tick, tick, TICK_OFF_MS);
    rc = loop_start(&s->loop);
    if (rc)
        s->services = NULL;
    return rc;
}

void push_sender_stop(struct push_sender *s)
{
    if (!s->services)
        return;
    s->stop.run = stop_run;
    task_post(&s->loop.queue, &s->stop);
    loop_join(&s->loop);
    loop_close(&s->loop);
    atomic_store(&s->is_pushing, false);
    s->services = NULL;
}

void push_sender_free(struct push_sender **sender)
{
    struct push_sender *s = PTR_TAKE(*sender);
    pthread_mutex_destroy(&s->lock);
    buf_close(&s->changed);
    buf_close(&s->verifying);
    json_decref(s->tokens);
    mem_free(s->buckets);
    mem_free(s);
}
