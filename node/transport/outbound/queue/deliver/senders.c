#include "node/transport/outbound/queue/deliver/senders.h"

#include "base/clock.h"
#include "base/numbers.h"
#include "node/core/settings/settings.h"
#include "node/transport/outbound/evidence.h"
#include "node/transport/outbound/queue/deliver/refusal.h"
#include "node/transport/outbound/queue/deliver/stop.h"
#include "store/address.h"
#include "store/attribute_value.h"
#include "store/ownership.h"
#include "store/safe_defaults.h"

/* Recipients, for all nodes together. A thief gets at most this many beyond those that stop the account. */
constexpr int64_t WINDOW_FIRST = 30;
constexpr int64_t LEAD_TRUSTED = 200; /* more other replies than unknown recipients: there is no window */
constexpr int64_t TRICKLE_MS =
    2000; /* one recipient passes a full window this often, so a slow host cannot block an account */
constexpr int64_t STALLED_MS = 500; /* then waiting deliveries give up their connections, which other senders need */
constexpr int64_t GATHER_MS = 2000; /* for news that cannot stop anybody */
constexpr int64_t WRITE_WAIT_MS = 3000;
constexpr int64_t RETRY_MS = 500;
constexpr uint64_t TICK_MS = 25;
constexpr size_t WRITE_BYTES_MAX = (size_t)128 * 1024;

struct sender {
    struct senders *all;
    uint64_t account;
    uint64_t delivered, failed, others; /* the news, */
    struct buf unknown, complaints;
    struct evidence_news
        written;     /* and the part of it that is being written; only the lengths of its lists are valid */
    size_t position; /* in that command, from 1; 0: it is not in it */
    size_t unanswered, shares;
    int64_t admitted_ms, due_ms, paused_until_ms; /* steady */
    bool is_stopping;
};

static struct slice key_of(const uint64_t *account)
{
    return slice_make(account, sizeof *account);
}

static void timer_fired(uv_timer_t *t)
{
    senders_tick(t->data);
}

static struct sender *sender_get(struct senders *all, uint64_t account)
{
    struct sender *s = hash_table_get(&all->accounts, key_of(&account));
    if (s)
        return s;
    s = mem_alloc(sizeof *s);
    const int64_t now_ms = clock_steady_ms();
    *s = (struct sender){.all = all, .account = account, .admitted_ms = now_ms, .due_ms = now_ms + GATHER_MS};
    hash_table_put(&all->accounts, key_of(&account), s);
    if (!uv_is_active((uv_handle_t *)&all->timer))
        uv_timer_start(&all->timer, timer_fired, TICK_MS, TICK_MS);
    return s;
}

static void sender_free(void *sender)
{
    struct sender *s = sender;
    buf_close(&s->unknown);
    buf_close(&s->complaints);
    mem_free(s);
}

static bool is_urgent(const struct sender *s)
{
    return buf_len(&s->unknown) > 0 || buf_len(&s->complaints) > 0;
}

static bool has_news(const struct sender *s)
{
    return is_urgent(s) || s->delivered || s->failed || s->others;
}

/* ---- stopping ---- */

/* The request's `done` must end the ground's job. */
static struct stop_request stop_request_begin(struct ground *g, void (*done)(void *arg), void *arg)
{
    ground_job_begin(g);
    return (struct stop_request){
        .services = g->services, .home = ground_home(g), .hostname = g->hostname, .done = done, .arg = arg};
}

static void upkeep_done(void *arg)
{
    struct senders *all = arg;
    all->is_in_upkeep = false;
    ground_job_end(all->ground);
}

bool senders_upkeep(struct senders *all)
{
    if (all->is_in_upkeep)
        return false;
    const struct stop_request request = stop_request_begin(all->ground, upkeep_done, all);
    all->is_in_upkeep = true;
    const bool has_work = stop_upkeep(&request);
    if (!has_work)
        upkeep_done(all);
    return has_work;
}

static void stop_done(void *arg)
{
    struct sender *s = arg;
    s->is_stopping = false;
    ground_job_end(s->all->ground);
}

/* What the replicated state says about an account. */
struct standing {
    int64_t since_ms, lead;
    enum account_state state;
    bool has_window, is_convicted;
};

/* Begins the stop of an account that is convicted. */
static struct standing sender_judge(struct sender *s)
{
    char reason[EVIDENCE_REASON_SIZE];
    struct ground *g = s->all->ground;
    struct standing standing = {.state = ACCOUNT_ACTIVE};
    struct store_view *v;
    struct store_account a;
    if (store_view_open(g->services->store, &v) != 0)
        return standing;
    if (store_account_get(v, s->account, &a) == 0) {
        const struct evidence e = evidence_get(v, s->account, ground_time_ms(g));
        const struct evidence_limits limits = {
            setting_number(v, SETTING_ABUSE_UNKNOWN_RECIPIENTS, EVIDENCE_SETTING_MAX),
            setting_number(v, SETTING_ABUSE_COMPLAINTS, EVIDENCE_SETTING_MAX)};
        standing =
            (struct standing){.since_ms = e.since_ms,
                              .lead = (int64_t)e.others - (int64_t)(e.unknown.n / EVIDENCE_UNKNOWN_BYTES),
                              .state = a.state,
                              .has_window = limits.unknown > 0,
                              .is_convicted = a.state == ACCOUNT_ACTIVE && evidence_convicts(&e, limits, reason)};
    }
    store_view_close(&v);
    if (standing.is_convicted && !s->is_stopping) {
        struct stop_request request = stop_request_begin(g, stop_done, s);
        request.account = s->account;
        request.reason = slice_str(reason);
        s->is_stopping = true;
        stop_sending(&request);
    }
    return standing;
}

/* ---- deliveries ---- */

bool senders_is_submitted(const struct attempt *a)
{
    return a->i.account != 0 && !a->cluster && !attempt_is_redirect(a) &&
           !(a->i.flags & (QUEUE_NOTICE | QUEUE_OPERATOR | QUEUE_LOCAL | QUEUE_DELAYED | QUEUE_JOURNAL)) &&
           store_format(a->ground->services->store) >= STORE_FORMAT_SAFE_DEFAULTS;
}

/* How many of the wanted recipients may be asked for now. A nearly full window admits none, to avoid tiny transactions. */
static size_t window_admits(const struct sender *s, const struct standing *standing, size_t wanted)
{
    const int64_t unwritten = (int64_t)(buf_len(&s->unknown) / EVIDENCE_UNKNOWN_BYTES);
    const int64_t lead = standing->lead + (int64_t)s->others - unwritten;
    if (!standing->has_window || lead >= LEAD_TRUSTED)
        return wanted;
    const int64_t window = i64_max((WINDOW_FIRST + i64_max(lead, 0)) / s->all->ground->plan.nodes, 1);
    const int64_t room = i64_min(window - (int64_t)s->unanswered - unwritten, (int64_t)wanted);
    if (room >= i64_min((int64_t)wanted, (window + 1) / 2))
        return (size_t)room;
    return clock_steady_ms() - s->admitted_ms >= TRICKLE_MS ? 1 : 0;
}

bool senders_is_paused(const struct senders *all, const struct attempt *a)
{
    const struct sender *s = hash_table_get(&all->accounts, key_of(&a->i.account));
    return s && clock_steady_ms() < s->paused_until_ms && senders_is_submitted(a);
}

static enum share_verdict sender_pause(struct sender *s)
{
    s->paused_until_ms = clock_steady_ms() + STALLED_MS;
    return SENDER_PAUSED;
}

enum share_verdict senders_admit(struct senders *all, struct sender_share *share, struct rcpt_batch *b)
{
    if (!senders_is_submitted(b->attempt))
        return SENDER_MAY_SEND;
    struct sender *s = sender_get(all, b->attempt->i.account);
    const struct standing standing = sender_judge(s);
    const bool is_older =
        b->attempt->i.received_ms <= standing.since_ms; /* than the last stop: it is held, or was released */
    if (standing.is_convicted || standing.state == ACCOUNT_NO_SENDING || (is_older && standing.state != ACCOUNT_ACTIVE))
        return sender_pause(s);
    if (is_older)
        return SENDER_MAY_SEND;
    if (share->mostly_failed &&
        standing.has_window) /* one quick host with many stale addresses must not decide alone */
        return SENDER_PAUSED;
    share->recipients = window_admits(s, &standing, b->mail.n);
    if (share->recipients == 0 && clock_steady_ms() - s->admitted_ms >= STALLED_MS)
        return sender_pause(s);
    share->sender = s;
    s->shares++;
    if (share->recipients == 0) {
        list_append(&all->waiting, &share->link);
        return SENDER_WAITS;
    }
    rcpt_batch_sample(b, share->recipients);
    s->unanswered += share->recipients;
    s->admitted_ms = clock_steady_ms();
    return SENDER_MAY_SEND;
}

void sender_share_end(struct sender_share *share)
{
    list_remove(&share->link);
    if (!share->sender)
        return;
    share->sender->unanswered -= share->recipients;
    share->sender->shares--;
    share->sender = nullptr;
}

/* Deferrals count for the sender: a server that greylists may still reject stale addresses at once. Replies that only end a
 * transaction do not, because a server that has seen many errors gives them to a thief too. */
void senders_answered(struct sender_share *share, const struct rcpt_batch *b)
{
    struct sender *s = share->sender;
    if (!s)
        return;
    const size_t before = buf_len(&s->unknown);
    for (size_t i = 0; i < b->mail.n; i++) {
        const struct smtp_client_recipient *r = &b->recipients[i];
        if (r->at_rcpt && refusal_is_unknown_recipient(&r->outcome) && !b->attempt->masks[b->members[i]].is_forwarded)
            evidence_unknown_append(&s->unknown, r->address);
        else if (r->outcome.code != 0 && r->outcome.code != 421 && refusal_classify(&r->outcome) != REFUSAL_TOO_MANY &&
                 refusal_classify(&r->outcome) != REFUSAL_MAYBE_TOO_MANY)
            s->others++;
    }
    if (b->mail.n == 1 &&
        b->recipients[0].outcome.kind == SMTP_DELIVERED) /* the next need not wait to pass a full window */
        s->admitted_ms = clock_steady_ms() - TRICKLE_MS;
    const size_t unknown = (buf_len(&s->unknown) - before) / EVIDENCE_UNKNOWN_BYTES;
    share->mostly_failed = unknown > 2 && 2 * unknown > b->mail.n;
    s->paused_until_ms = 0;
    sender_share_end(share);
}

void senders_settled(struct senders *all, const struct attempt *a)
{
    struct sender *s = senders_is_submitted(a) ? sender_get(all, a->i.account) : nullptr;
    for (size_t i = 0; s && i < a->mail.n; i++) {
        s->delivered += !a->masks[i].is_forwarded && a->mail.recipients[i].outcome.kind == SMTP_DELIVERED;
        s->failed += !a->masks[i].is_forwarded && a->mail.recipients[i].outcome.kind == SMTP_FAILED;
    }
}

/* ---- complaints ---- */

struct complaint {
    struct task task;
    struct senders *all;
    uint64_t account;
    struct buf entry;
};

static void complaint_take(struct task *t)
{
    struct complaint *c = container_of(t, struct complaint, task);
    struct ground *g = c->all->ground;
    if (!g->stopped && store_format(g->services->store) >= STORE_FORMAT_SAFE_DEFAULTS)
        buf_append_slice(&sender_get(c->all, c->account)->complaints, buf_slice(&c->entry));
    buf_close(&c->entry);
    mem_free(c);
}

void senders_complaint(struct senders *all, uint64_t account, struct slice complainant, int64_t submitted_ms)
{
    struct complaint *c = mem_alloc(sizeof *c);
    *c = (struct complaint){.task.run = complaint_take, .all = all, .account = account};
    evidence_complaint_append(&c->entry, complainant, submitted_ms);
    task_post(ground_home(all->ground), &c->task);
}

/* ---- writing, by compare-and-set ---- */

static void news_forget(struct sender *s)
{
    s->delivered -= s->written.delivered;
    s->failed -= s->written.failed;
    s->others -= s->written.others;
    buf_consume(&s->unknown, s->written.unknown.n);
    buf_consume(&s->complaints, s->written.complaints.n);
    s->due_ms = clock_steady_ms() + GATHER_MS;
}

/* A write with an unknown outcome is repeated. That may count its replies twice, but no recipient or complainant. */
static void write_done(struct proposal *p, int status, const Merlion__Result *r)
{
    struct senders *all = container_of(p, struct senders, proposal);
    struct hash_table_cursor cursor = hash_table_begin(&all->accounts);
    for (struct sender *s; (s = hash_table_next(&cursor)); s->position = 0) {
        if (s->position == 0)
            continue;
        const int own = status == 0 && s->position <= r->n_account_status ? r->account_status[s->position - 1] : status;
        if (status == 0 ? own != ERR_CONFLICT : all->ground->draining)
            news_forget(s);
        if (own == 0 && (s->written.unknown.n > 0 || s->written.complaints.n > 0))
            sender_judge(s);
    }
    all->retry_ms = status ? clock_steady_ms() + RETRY_MS : 0;
    all->is_writing = false;
    ground_job_end(all->ground);
}

/* Returns the size of the change. */
static size_t change_add(struct sender *s, struct store_view *v, struct arena *arena, Merlion__AttributesSet *set)
{
    struct store_account a;
    AUTO_BUF value = {};
    s->written =
        (struct evidence_news){s->delivered, s->failed, s->others, buf_slice(&s->unknown), buf_slice(&s->complaints)};
    if (store_account_get(v, s->account, &a) != 0 || !store_domain_is_writable(v, address_domain(a.address))) {
        news_forget(s);
        return 0;
    }
    struct evidence e = evidence_get(v, s->account, ground_time_ms(s->all->ground));
    struct evidence_news news = s->written;
    if (a.state != ACCOUNT_ACTIVE) { /* what is learned during a lock must not stop the account when it ends */
        news.others = news.unknown.n = 0;
        e.since_ms = news.complaints.n > 0 ? e.now_ms : e.since_ms;
    }
    evidence_merge(&e, &news, &value);
    Merlion__AttributeChange *change = attributes_command_add(arena, set, owner_account(s->account),
                                                              SLICE_LITERAL(EVIDENCE_ATTRIBUTE), buf_slice(&value));
    attribute_change_expect(arena, change, attribute_value(v, owner_account(s->account), EVIDENCE_ATTRIBUTE));
    change->optional = true;
    s->position = set->n_changes;
    return 2 * change->value.len;
}

static bool is_due(const struct sender *s, int64_t now_ms)
{
    const struct ground *g = s->all->ground;
    return is_urgent(s) || (has_news(s) && !g->services->maintenance_off && (now_ms >= s->due_ms || g->draining));
}

/* Also frees the senders that have nothing left. */
static void news_write(struct senders *all)
{
    struct ground *g = all->ground;
    AUTO_ARENA arena = {};
    struct store_view *v;
    Merlion__Command command = MERLION__COMMAND__INIT;
    const int64_t now_ms = clock_steady_ms();
    size_t bytes = 0;
    if (all->is_writing || now_ms < all->retry_ms || store_view_open(g->services->store, &v) != 0)
        return;
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    struct hash_table_cursor cursor = hash_table_begin(&all->accounts);
    for (struct sender *s;
         set->n_changes < ATTRIBUTE_CHANGES_MAX && bytes < WRITE_BYTES_MAX && (s = hash_table_next(&cursor));) {
        if (is_due(s, now_ms)) {
            bytes += change_add(s, v, &arena, set);
        } else if (!has_news(s) && s->shares == 0 && !s->is_stopping && now_ms >= s->due_ms) {
            hash_table_remove(&all->accounts, key_of(&s->account));
            sender_free(s);
        }
    }
    store_view_close(&v);
    if (set->n_changes > 0) {
        all->is_writing = true;
        ground_job_begin(g);
        proposal_send(&all->proposal, g->services->replication, ground_home(g), &command, now_ms + WRITE_WAIT_MS,
                      write_done);
    }
}

/* ---- life ---- */

void senders_tick(struct senders *all)
{
    size_t waiting = 0;
    if (!all->accounts.entries) {
        uv_timer_stop(&all->timer);
        return;
    }
    news_write(all);
    LIST_EACH(it, next, &all->waiting)
        waiting++;
    for (; waiting > 0 && !list_empty(&all->waiting); waiting--) { /* those that must wait on come back at the end */
        struct sender_share *share = container_of(all->waiting.next, struct sender_share, link);
        sender_share_end(share);
        share->resume(share);
    }
}

void senders_open(struct senders *all, struct ground *g)
{
    *all = (struct senders){.ground = g};
    list_init(&all->waiting);
    loop_timer_init(&g->loop.uv, &all->timer, all);
}

void senders_close(struct senders *all)
{
    hash_table_close(&all->accounts, sender_free);
    uv_close((uv_handle_t *)&all->timer, nullptr);
}
