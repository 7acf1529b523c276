#include "node/operations/readiness/read_only.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/runtime/local_attributes.h"
#include "node/core/settings/settings.h"
#include "node/identity/auth/web_login_write.h"
#include "replication/report.h"

enum {
    CONFIRM_MS = 1000, /* between read barriers */
    BEHIND_MS = 5000,  /* a node whose last barrier began so long before it lost contact was not up to date */
    REPLAY_MS = 2000,  /* between attempts to replicate logouts */
    RIVAL_MS = 2500,
};

struct read_only {
    struct services *services;
    struct read_barrier barrier;
    const char *directory;
    bool is_asking, is_lost;
    int64_t replay_ms; /* when to look for logouts that are not replicated yet; INT64_MAX: there are none */
    int64_t asked_ms, asked_cluster_ms, confirmed_cluster_ms;
    struct read_only_facts facts;
    uint64_t applied;
};

const char *read_only_hindrance(const struct read_only_facts *f)
{
    if (f->setting == READ_ONLY_OFF)
        return "the setting quorum_loss.read is off";
    if (f->is_turned_off)
        return "an operator has turned it off on this node";
    if (!f->confirmed_ms || f->contact_ms - f->confirmed_ms > BEHIND_MS)
        return "this node was not up to date when it lost the quorum, or has started since";
    if (!f->is_serving)
        return "this node serves no clients";
    if (f->now_ms - f->confirmed_ms > f->limit_ms)
        return "the time of quorum_loss.read_s has passed";
    return f->outranked_ms && f->now_ms - f->outranked_ms < RIVAL_MS ? "another surviving node serves" : NULL;
}

const char *read_only_why_not(const struct read_only *r)
{
    return r->is_lost || r->facts.setting == READ_ONLY_OFF || r->facts.is_turned_off ? read_only_hindrance(&r->facts)
                                                                                     : "the cluster has a quorum";
}

static void settings_read(struct read_only *r)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(r->services->store, &v))
        return;
    r->facts.setting = setting_equals(v, SETTING_QUORUM_LOSS_READ, "all")       ? READ_ONLY_ALL
                       : setting_equals(v, SETTING_QUORUM_LOSS_READ, "webmail") ? READ_ONLY_WEBMAIL
                                                                                : READ_ONLY_OFF;
    r->facts.limit_ms = 1000 * (int64_t)setting_number(v, SETTING_QUORUM_LOSS_READ_S, INT32_MAX);
}

/* ---- with a quorum ---- */

static void confirmed(struct task *t)
{
    struct read_only *r = container_of(t, struct read_only, barrier.task);
    r->is_asking = false;
    if (r->barrier.status)
        return;
    r->facts.confirmed_ms = r->asked_ms;
    r->confirmed_cluster_ms = r->asked_cluster_ms;
}

/* A follower's own log does not tell it how far it is behind. A read barrier does. */
static void confirm(struct read_only *r)
{
    if (r->is_asking || r->facts.setting == READ_ONLY_OFF || r->facts.now_ms - r->asked_ms < CONFIRM_MS)
        return;
    r->is_asking = true;
    r->asked_ms = r->facts.now_ms;
    r->asked_cluster_ms = replication_clock_ms(r->services->replication);
    r->barrier.deadline_ms = r->asked_ms + BEHIND_MS;
    replication_read(r->services->replication, &r->barrier);
}

/* ---- without one ---- */

/* Only one survivor serves, because each has its own web logins. PART_READ_ONLY is the applied index of one that could. */
static void rivals_compare(struct read_only *r, uint64_t id)
{
    struct report_part part = {};
    for (unsigned slot = 0; slot < REPLICATION_MEMBERS_MAX; slot++) {
        (void)replication_part_update(r->services->replication, slot, PART_READ_ONLY, &part);
        const uint64_t applied = read_u64(&(struct reader){.in = bytes_slice(part.bytes)});
        if ((applied > r->applied || (applied == r->applied && part.member < id)) &&
            part.heard_ms > r->facts.outranked_ms)
            r->facts.outranked_ms = part.heard_ms;
    }
    bytes_unref(&part.bytes);
}

static void candidacy_report(const struct read_only *r, bool is_writable)
{
    uint8_t bytes[sizeof(uint64_t)];
    struct read_only_facts alone = r->facts;
    alone.outranked_ms = 0;
    put_le64(bytes, r->applied);
    replication_part_set(r->services->replication, PART_READ_ONLY,
                         slice_make(bytes, is_writable || read_only_hindrance(&alone) ? 0 : sizeof bytes));
}

static void publish(struct read_only *r)
{
    const char *why_not = read_only_why_not(r);
    const enum read_only_level level = why_not ? READ_ONLY_OFF : r->facts.setting;
    if (level == r->services->read_only.level)
        return;
    if (why_not) {
        log_event(LOG_INFO, "read-only service ended", LOG_S("why", why_not));
    } else {
        log_event(LOG_WARN, "serving read-only without a quorum", LOG_U("applied", r->applied));
        r->services->read_only.as_of_ms = r->confirmed_cluster_ms;
        local_attributes_open();
        web_logouts_replay(r->services, r->barrier.home, r->directory, true); /* those of an earlier outage */
    }
    r->services->read_only.level = level;
}

void read_only_tick(struct read_only *r, const struct replication_now *now, bool is_serving)
{
    const bool has_returned = r->is_lost && !now->quorum_is_lost;
    settings_read(r);
    r->applied = now->applied;
    r->is_lost = now->quorum_is_lost;
    r->facts.now_ms = clock_steady_ms();
    r->facts.contact_ms = now->contact_ms;
    r->facts.is_serving = is_serving && !now->stuck && !now->syncing && !now->refused;
    if (now->writable)
        confirm(r);
    else
        rivals_compare(r, now->id);
    candidacy_report(r, now->writable);
    publish(r);
    if (has_returned) {
        local_attributes_close();
        r->facts.is_turned_off = false;
        r->replay_ms = 0;
    }
    if (now->writable && r->facts.now_ms >= r->replay_ms) {
        const bool has_any = web_logouts_replay(r->services, r->barrier.home, r->directory, false);
        r->replay_ms = has_any ? r->facts.now_ms + REPLAY_MS : INT64_MAX;
    }
}

void read_only_turn_off(struct read_only *r, bool is_off)
{
    r->facts.is_turned_off = is_off;
    publish(r);
}

static double is_active(void *services)
{
    return services_read_only(services) != READ_ONLY_OFF;
}

struct read_only *read_only_new(struct services *s, struct task_queue *home, struct metrics *m, const char *directory)
{
    struct read_only *r = mem_zalloc(sizeof *r);
    r->services = s;
    r->directory = directory;
    r->barrier = (struct read_barrier){.task.run = confirmed, .home = home};
    metrics_gauge(m, "merlion_read_only", "1 while this node lets users read their mail without a quorum", NULL,
                  is_active, s);
    return r;
}

void read_only_free(struct read_only **r)
{
    local_attributes_close();
    mem_free(PTR_TAKE(*r));
}
