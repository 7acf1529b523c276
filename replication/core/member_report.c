/* Makes, sends and keeps the members' reports (member_report.h). */
#include "replication/core/core.h"

#include "base/clock.h"
#include "replication/condition.h"
#include "replication/core/report_0_8.h"

constexpr int64_t EVERY_MS = 1000;
constexpr size_t QUEUED_MAX = 1 << 20; /* a slow peer misses reports, so that they do not delay Raft's messages */

/* ---- this node's ---- */

void member_conditions_derive(const struct member_status *m, struct conditions *out)
{
    const enum condition_code state = condition_code_find(slice_str(m->state));
    if (state != CONDITION_UNKNOWN && condition_kinds[state].severity != SEVERITY_STATE)
        condition_add(out, state, "%s", m->state);
    if (m->lost)
        condition_add(out, CONDITION_BODIES_LOST, "mail is lost: no reachable node has the message bodies");
}

struct member_report member_report_own(struct replication *r)
{
    struct member_report own = {.syncing = r->syncing,
                                .draining = atomic_load(&r->draining),
                                .disk_full = r->disk_full,
                                .disk_near = r->disk_near,
                                .disk_short = r->disk_level == DISK_SHORT,
                                .clock_guard = r->clock_guard};
    struct member_links *links = &own.status.links;
    status_self_fill(r, &own.status);
    for (unsigned i = 0; i < r->n_peers && links->n < REPLICATION_MEMBERS_MAX; i++)
        if (r->peers[i]->in_config && core_link(r, r->peers[i]->id))
            links->to[links->n++] = r->peers[i]->id;
    member_conditions_derive(&own.status, &own.conditions);
    pthread_mutex_lock(&r->now_lock);
    conditions_append(&own.conditions, &r->exchange.found, "");
    pthread_mutex_unlock(&r->now_lock);
    problems_write(r, &own.conditions);
    conditions_date(&own.conditions, &r->own_conditions, replication_clock_ms(r));
    conditions_close(&r->own_conditions);
    r->own_conditions = own.conditions;
    return own;
}

static void report_send(struct task *task)
{
    struct replication *r = container_of(task, struct replication, exchange.sending);
    struct bytes *parts[PART_KINDS];
    AUTO_BUF message = {};
    if (r->life == CORE_CLOSING)
        return;
    pthread_mutex_lock(&r->now_lock);
    r->exchange.sending.run = nullptr;
    for (unsigned kind = 0; kind < PART_KINDS; kind++)
        parts[kind] = r->exchange.own[kind] ? bytes_ref(r->exchange.own[kind]) : nullptr;
    pthread_mutex_unlock(&r->now_lock);
    struct member_report own = member_report_own(r);
    for (unsigned kind = 0; kind < PART_KINDS; kind++)
        own.parts[kind] = bytes_slice(parts[kind]);
    member_report_write(&own, clock_steady_ms(), &message);
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct link *l = r->peers[i]->in_config ? core_link(r, r->peers[i]->id) : nullptr;
        if (l && link_queued(l) <= QUEUED_MAX && !report_0_8_tell(l, &own))
            link_send(l, LINK_MEMBER_REPORT, buf_slice(&message), (struct slice){});
    }
    for (unsigned kind = 0; kind < PART_KINDS; kind++)
        bytes_unref(&parts[kind]);
}

/* Returns whether they have changed. */
static bool bytes_replace(struct bytes **kept, struct slice bytes)
{
    if (*kept && slice_eq(bytes_slice(*kept), bytes))
        return false;
    bytes_unref(kept);
    *kept = bytes_copy(bytes);
    return true;
}

void replication_part_set(struct replication *r, enum part_kind kind, struct slice bytes)
{
    pthread_mutex_lock(&r->now_lock);
    if (bytes_replace(&r->exchange.own[kind], bytes))
        r->exchange.due_ms = 0;
    pthread_mutex_unlock(&r->now_lock);
}

void replication_offer_set(struct replication *r, const struct offer *offer, bool is_balanced)
{
    AUTO_BUF part = {};
    offer_write(offer, &part);
    r->exchange.is_balanced = is_balanced;
    replication_part_set(r, PART_OFFER, buf_slice(&part));
}

void replication_report(struct replication *r, struct conditions *found)
{
    struct report_exchange *x = &r->exchange;
    const int64_t now_ms = clock_steady_ms();
    pthread_mutex_lock(&r->now_lock);
    const struct condition_set before = conditions_set(&x->found), after = conditions_set(found);
    conditions_close(&x->found);
    x->found = *found;
    *found = (struct conditions){};
    const bool is_due =
        r->member && !x->sending.run && (now_ms >= x->due_ms || memcmp(&before, &after, sizeof after) != 0);
    if (is_due) {
        x->due_ms = clock_beat_ms(now_ms, EVERY_MS);
        x->sending.run = report_send;
    }
    pthread_mutex_unlock(&r->now_lock);
    if (is_due)
        task_post(&r->loop.queue, &x->sending);
}

/* ---- the others' ---- */

/* Under now_lock. Returns the member's parts, or nullptr. */
static struct report_part *slot_find(struct replication *r, uint64_t member)
{
    for (unsigned slot = 0; slot < REPLICATION_MEMBERS_MAX; slot++)
        if (r->exchange.others[slot][0].member == member)
            return r->exchange.others[slot];
    return nullptr;
}

void member_part_keep(struct replication *r, uint64_t member, enum part_kind kind, struct slice bytes)
{
    pthread_mutex_lock(&r->now_lock);
    struct report_part *parts = slot_find(r, member);
    parts = parts ? parts : slot_find(r, 0);
    if (parts) {
        parts[0].member = parts[kind].member = member;
        parts[kind].heard_ms = clock_steady_ms();
        (void)bytes_replace(&parts[kind].bytes, bytes);
    }
    pthread_mutex_unlock(&r->now_lock);
}

void member_parts_forget(struct replication *r, uint64_t member)
{
    pthread_mutex_lock(&r->now_lock);
    struct report_part *parts = slot_find(r, member);
    for (unsigned kind = 0; parts && kind < PART_KINDS; kind++) {
        bytes_unref(&parts[kind].bytes);
        parts[kind] = (struct report_part){};
    }
    pthread_mutex_unlock(&r->now_lock);
}

void member_report_keep(struct peer *p, struct member_report *report)
{
    conditions_close(&p->conditions);
    p->conditions = report->conditions;
    report->conditions = (struct conditions){};
    p->last_status = report->status;
    p->last_status_ms = clock_steady_ms();
}

void member_report_heard(struct replication *r, uint64_t member, struct slice payload)
{
    struct peer *p = core_peer(r, member);
    struct member_report report;
    if (member_report_read(payload, clock_steady_ms(), &report) == 0 && report.status.id == member) {
        for (unsigned kind = 0; kind < PART_KINDS; kind++)
            if (report.parts[kind].p)
                member_part_keep(r, member, (enum part_kind)kind, report.parts[kind]);
        if (p)
            member_report_keep(p, &report);
    }
    conditions_close(&report.conditions);
}

bool replication_part_update(struct replication *r, unsigned slot, enum part_kind kind, struct report_part *held)
{
    if (!r)
        return false;
    pthread_mutex_lock(&r->now_lock);
    const struct report_part part = r->exchange.others[slot][kind];
    const bool has_changed = part.bytes != held->bytes || part.member != held->member;
    if (part.bytes)
        bytes_ref(part.bytes);
    pthread_mutex_unlock(&r->now_lock);
    bytes_unref(&held->bytes);
    *held = part;
    return has_changed;
}

bool report_part_is_fresh(const struct report_part *part)
{
    return part->bytes && clock_steady_ms() - part->heard_ms < MEMBER_REPORT_FRESH_MS;
}

void member_reports_close(struct replication *r)
{
    conditions_close(&r->own_conditions);
    conditions_close(&r->exchange.found);
    for (unsigned kind = 0; kind < PART_KINDS; kind++) {
        bytes_unref(&r->exchange.own[kind]);
        for (unsigned slot = 0; slot < REPLICATION_MEMBERS_MAX; slot++)
            bytes_unref(&r->exchange.others[slot][kind].bytes);
    }
}
