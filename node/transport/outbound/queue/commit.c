#include "node/transport/outbound/queue/commit.h"

#include "base/clock.h"
#include "base/log.h"
#include "store/command_of.h"

enum {
    RETRY_MS = 200,
    /* Outcomes gather for so long, so that a node that delivers one mail after another does not make an entry of the
     * log for each. A crash in this time sends them again, so it is short. */
    GATHER_MS = 10,
    GATHER_MAX = 64, /* as many do not wait */
    BYTES_MAX = 60 * 1024,
};

static void flush(struct commits *all);

static void gathered(uv_timer_t *t)
{
    flush(t->data);
}

static void flush_soon(struct commits *all)
{
    if (all->command.busy || all->ground->stopped || list_empty(&all->gathering))
        return;
    int64_t age = clock_steady_ms() - container_of(all->gathering.next, struct commit, place)->since_ms;
    if (all->ground->draining || age >= GATHER_MS || all->gathering_n >= GATHER_MAX)
        flush(all);
    else if (!uv_is_active((uv_handle_t *)&all->timer)) /* active: gathering, or a retry waits */
        uv_timer_start(&all->timer, gathered, (uint64_t)(GATHER_MS - age), 0);
}

static void gather(struct commits *all, struct commit *c)
{
    list_remove(&c->place);
    list_append(&all->gathering, &c->place);
    all->gathering_n++;
}

void commit_add(struct commits *all, struct commit *c, Merlion__QueueLegOutcome *o)
{
    *c = (struct commit){.outcome = o, .since_ms = clock_steady_ms()};
    c->bytes = merlion__queue_leg_outcome__get_packed_size(o) + 8;
    list_init(&c->place);
    gather(all, c);
    flush_soon(all);
}

bool commits_pending(const struct commits *all)
{
    return !list_empty(&all->gathering) || !list_empty(&all->sent);
}

/* ---- answers ---- */

/* now_ms: a lease that is over is lost, too; 0: as long as nobody took it, an outcome still counts. */
static bool lease_is_lost(const struct commits *all, struct store_view *v, const struct commit *c, int64_t now_ms)
{
    struct store_queue_leg l;
    return store_queue_leg(v, c->outcome->item, c->outcome->leg, &l) || !ground_holds(all->ground, &l) ||
           l.attempts != c->outcome->attempt || l.until_ms < now_ms;
}

/* Nobody took them: again, unless the leases are known to be gone (or the first try came through after all). */
static void sent_return(struct commits *all, int status)
{
    AUTO_VIEW v = nullptr;
    unsigned n = 0;
    (void)store_view_open(all->ground->services->store, &v);
    LIST_EACH_OF(struct commit, c, &all->sent, place) {
        list_remove(&c->place);
        if (v && lease_is_lost(all, v, c, 0)) {
            all->events->lost(c);
        } else if (status != ERR_STALE || !all->events->late(c)) {
            gather(all, c);
            n++;
        }
    }
    log_event(LOG_WARN, "outcomes are not committed yet", LOG_E("code", status), LOG_U("legs", n));
    uv_timer_start(&all->timer, gathered, RETRY_MS, 0);
}

/* The state machine does not want them, which is a fault of ours. It may be that of one: each goes by itself, then
 * without its notice. What is refused then, too, stays with us until its lease is over, so that its mail is not sent
 * again at once. */
static void sent_refused(struct commits *all, int status, const char *why)
{
    LIST_EACH_OF(struct commit, c, &all->sent, place) {
        bool more = !c->alone || c->outcome->n_notices > 0;
        log_event(LOG_ERROR, "outcome is refused", LOG_U("item", c->outcome->item), LOG_U("leg", c->outcome->leg),
                  LOG_E("code", status), LOG_S("why", why), LOG_S("alone", c->alone ? "yes" : "no"),
                  LOG_U("notices", c->outcome->n_notices));
        if (c->alone)
            c->outcome->n_notices = 0;
        c->alone = true;
        if (more) {
            gather(all, c);
        } else {
            list_remove(&c->place);
            list_append(&all->refused, &c->place);
        }
    }
    uv_timer_start(&all->timer, gathered, RETRY_MS, 0);
}

void commits_tick(struct commits *all)
{
    AUTO_VIEW v = nullptr;
    if (list_empty(&all->refused) || store_view_open(all->ground->services->store, &v))
        return;
    LIST_EACH_OF(struct commit, c, &all->refused, place) {
        if (lease_is_lost(all, v, c, ground_time_ms(all->ground))) {
            list_remove(&c->place);
            all->events->lost(c);
        }
    }
}

static void sent_committed(struct commits *all, uint64_t voters, const Merlion__Result *r)
{
    size_t i = 0;
    LIST_EACH_OF(struct commit, c, &all->sent, place) {
        if (i < r->n_account_status && r->account_status[i])
            log_event(LOG_WARN, "outcome came too late", LOG_U("item", c->outcome->item), LOG_U("leg", c->outcome->leg),
                      LOG_E("code", r->account_status[i]));
        i++;
        list_remove(&c->place);
        all->events->committed(c, voters);
    }
}

static void answered(struct queue_command *command, int status, const Merlion__Result *r)
{
    struct commits *all = container_of(command, struct commits, command);
    if (!r || status == ERR_STALE) { /* stale: it came so late that it was not looked at */
        sent_return(all, status);
    } else if (status) {
        sent_refused(all, status, r->text);
    } else {
        sent_committed(all, command->proposal.propose.voters, r);
        flush_soon(all);
        all->events->room(all);
    }
}

/* ---- the command ---- */

/* As many as one command may carry; they are `sent` then. Returns how many. */
static size_t take(struct commits *all, Merlion__QueueLegOutcome *legs[QUEUE_GRANTS_MAX])
{
    size_t n = 0, bytes = 0;
    LIST_EACH_OF(struct commit, c, &all->gathering, place) {
        bytes += c->bytes;
        if (n == QUEUE_GRANTS_MAX || (n > 0 && (c->alone || bytes > BYTES_MAX)))
            break;
        legs[n++] = c->outcome;
        list_remove(&c->place);
        list_append(&all->sent, &c->place);
        all->gathering_n--;
        if (c->alone)
            break;
    }
    return n;
}

static void flush(struct commits *all)
{
    if (all->command.busy || all->ground->stopped || list_empty(&all->gathering))
        return;
    Merlion__QueueOutcome o = MERLION__QUEUE_OUTCOME__INIT;
    Merlion__QueueHolder holder = queue_command_holder(all->ground);
    Merlion__QueueLegOutcome *legs[QUEUE_GRANTS_MAX];
    o.holder = &holder;
    o.legs = legs;
    o.n_legs = take(all, legs);
    Merlion__Command m = COMMAND_OF(QUEUE_OUTCOME, queue_outcome, &o);
    queue_command_send(&all->command, all->ground, &m, answered);
}

/* ---- life ---- */

void commits_open(struct commits *all, struct ground *g, const struct commit_events *events)
{
    *all = (struct commits){.ground = g, .events = events};
    list_init(&all->gathering);
    list_init(&all->sent);
    list_init(&all->refused);
    loop_timer_init(&g->loop.uv, &all->timer, all);
}

void commits_close(struct commits *all)
{
    uv_close((uv_handle_t *)&all->timer, NULL);
}
