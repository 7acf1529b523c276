/* Drives one move (mover.h): reads both ownership records, does what ownership_move_next says, and repeats. */
#include "node/pairing/move/mover.h"

#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/pairing/move/check.h"
#include "node/pairing/move/copy.h"
#include "node/pairing/move/record.h"
#include "node/pairing/ownership/peer.h"
#include "node/pairing/routes.h"
#include "node/core/trace/trace.h"
#include "store/queue_handover.h"

enum {
    POLL_MS = 100,
    REPORT_MS = 1000,
    READY_REST_MS = 5000, /* between rounds, with no_switch */
    RETRY_MS = 250,
    STUCK_RETRY_MS = 10000,
    STUCK_MS = 60000,
    ROUNDS_MAX = 16,
    FULL_ROUNDS = 2,  /* that can follow a long copy (store/mirror/dirty.h) */
    FREEZE_MS = 4000, /* then writes resume; OWNERSHIP_FREEZE_MS after SHORT_FREEZES attempts */
    SHORT_FREEZES = 3,
    FREEZE_BACKOFF_MAX = 11, /* doublings of RETRY_MS */
    FROZEN_ROUNDS_MAX = 6,
};

#define TOO_SLOW "catching up takes longer than --max-pause allows"

struct mover {
    struct frame *job;
    struct services *services;
    const struct config *config;
    struct slice domain; /* ends with a NUL */
    json_t *record;      /* as last read */
    const char *phase;
    struct ownership_move move;
    struct ownership target;
    struct move_copy copy;
    bool is_over, is_unpaired;
    uint64_t messages, pause_ms;
    int64_t reported_ms, frozen_ms;
    struct err_detail why; /* of the step under way */
    struct trouble {       /* forgotten when the operator repeats the command */
        struct err_detail error;
        int64_t since_ms;
        bool is_stuck;
        bool is_of_switch; /* successful copying does not end it */
        uint64_t messages; /* a mirror that starts again has recovered once it gets further than this */
        unsigned freezes;
    } trouble;
    unsigned queue_waits;
};

/* ---- the record ---- */

static int record_read(struct mover *m)
{
    struct replication_now now;
    struct pair_peer peer;
    struct store_view *v;
    m->is_over |= frame_sleep(m->job, 0) != 0; /* the node is stopping */
    if (m->is_over || store_view_open(m->services->store, &v))
        return m->is_over ? ERR_CANCELED : ERR_UNAVAILABLE;
    json_t *record = move_record_get(v, MOVE_ACTIVE_ATTRIBUTE, (const char *)m->domain.p);
    m->is_unpaired = pair_peer_get(v, m->move.target_id, &peer) != 0;
    store_view_close(&v);
    if (json_get_u64(record, "serial") != json_get_u64(m->record, "serial"))
        m->trouble = (struct trouble){0};
    json_decref(m->record);
    m->record = record;
    replication_now(m->services->replication, &now);
    m->move.source_id = now.cluster_id;
    m->move.is_canceled = m->is_unpaired || json_get_bool(record, "canceled");
    m->move.is_caught_up &= !json_get_bool(record, "no_switch");
    m->is_over = !now.is_leader || json_get_u64(record, "id") != m->move.id;
    return m->is_over ? ERR_CANCELED : 0;
}

static int record_write(struct mover *m, int64_t ended_ms)
{
    AUTO_ARENA arena = {};
    Merlion__Command command = MERLION__COMMAND__INIT;
    json_t *after = json_copy(m->record), *error = json_string(m->trouble.error.text);
    json_object_set_new(after, "phase", json_string(m->phase));
    json_object_set_new(after, "error", error ? error : json_string("see the leader's log"));
    json_object_set_new(after, "stuck", json_boolean(m->trouble.is_stuck));
    move_number_set(after, "messages", m->messages);
    move_number_set(after, "sent_bytes", m->copy.sender.sent_bytes);
    move_number_set(after, "pause_ms", m->pause_ms);
    move_number_set(after, "ended_ms", (uint64_t)ended_ms);
    move_record_command(&arena, &command, m->record, after);
    const int rc = json_equal(m->record, after) ? 0 : frame_commit(m->job, &command, NULL, NULL);
    m->reported_ms = clock_steady_ms();
    json_decref(after);
    return rc;
}

/* Reports the progress now and then, except while writes are paused. */
static int record_exchange(struct mover *m)
{
    const int rc = record_read(m);
    if (rc || m->copy.sender.deadline_ms ||
        (clock_steady_ms() - m->reported_ms < REPORT_MS && strcmp(m->phase, json_get_text(m->record, "phase")) == 0))
        return rc;
    (void)record_write(m, 0);
    return record_read(m);
}

static int sender_poll(struct pair_sender *sender)
{
    struct mover *m = container_of(sender, struct mover, copy.sender);
    const int rc = record_exchange(m);
    sender->rate = sender->deadline_ms ? 0 : json_get_u64(m->record, "rate");
    return m->move.is_canceled ? ERR_CANCELED : rc;
}

/* An operator's command ends it early. */
static void rest(struct mover *m, int64_t ms)
{
    const uint64_t serial = json_get_u64(m->record, "serial");
    const int64_t until_ms = clock_steady_ms() + ms;
    do
        (void)frame_sleep(m->job, POLL_MS);
    while (record_exchange(m) == 0 && json_get_u64(m->record, "serial") == serial && clock_steady_ms() < until_ms);
}

/* ---- failures ---- */

static bool is_temporary(int rc)
{
    return rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_BUSY || rc == ERR_CONFLICT || rc == ERR_STALE ||
           rc == ERR_NOTLEADER || rc == ERR_CLOSED;
}

static void trouble_note(struct mover *m, int rc)
{
    struct trouble *t = &m->trouble;
    const char *text = m->why.text[0] ? m->why.text : err_text(rc);
    if (strcmp(text, t->error.text) != 0)
        log_event(LOG_WARN, "domain move delayed", LOG_B("domain", m->domain), LOG_S("why", text));
    err_set(&t->error, rc, "%s", text);
    if (!t->since_ms)
        t->since_ms = clock_steady_ms();
    t->is_stuck |= !is_temporary(rc) || clock_steady_ms() - t->since_ms > STUCK_MS;
    t->is_of_switch |= m->move.is_caught_up;
    t->messages = m->copy.mirror ? 0 : m->copy.progress.messages + 1;
}

/* ---- copying ---- */

static int round_finish(struct mover *m)
{
    do {
        const int rc = move_copy_step(&m->copy, &m->why);
        if (rc)
            return rc;
        if (m->copy.progress.messages > m->messages)
            m->messages = m->copy.progress.messages;
        if (!m->trouble.is_of_switch && (!m->copy.is_in_round || m->copy.progress.messages >= m->trouble.messages))
            m->trouble = (struct trouble){.freezes = m->trouble.freezes};
    } while (m->copy.is_in_round);
    return 0;
}

/* Days may have passed since the command checked. */
static int check_again(struct mover *m)
{
    json_auto_t *result = json_object();
    int rc = move_check(m->job, m->config, m->move.target_id, m->domain, result, &m->why);
    if (rc == 0)
        rc = move_findings_judge(json_object_get(result, "findings"), json_get_bool(m->record, "accept_losses"),
                                 &m->why);
    return rc;
}

static uint32_t freeze_limit_ms(const struct mover *m)
{
    const uint32_t ordered_ms = (uint32_t)json_get_u64(m->record, "max_pause") * 1000;
    return ordered_ms ? ordered_ms : m->trouble.freezes < SHORT_FREEZES ? FREEZE_MS : OWNERSHIP_FREEZE_MS;
}

/* The steady clock, without the pauses for the rate, which does not apply during a freeze. */
static int64_t working_ms(const struct mover *m)
{
    return (clock_steady_us() - m->copy.sender.slept_us) / 1000;
}

/* Until the rounds no longer get much shorter, and one takes a small part of the freeze limit. That part grows with each round. */
static int catch_up(struct mover *m)
{
    int64_t previous_ms = INT64_MAX;
    int64_t stalled_ms = 0;
    for (int64_t round = 1; round <= ROUNDS_MAX; round++) {
        const int64_t begun_ms = working_ms(m);
        const int rc = round_finish(m);
        const int64_t took_ms = working_ms(m) - begun_ms;
        const bool is_shorter = took_ms < previous_ms / 2 && round < ROUNDS_MAX;
        if (rc || (!is_shorter && took_ms < freeze_limit_ms(m) * round / ROUNDS_MAX))
            return rc;
        previous_ms = took_ms;
        stalled_ms += is_shorter || round <= FULL_ROUNDS ? 0 : took_ms;
        if (stalled_ms >= freeze_limit_ms(m)) { /* the remaining rounds can take many minutes */
            trouble_note(m, err_set(&m->why, ERR_BUSY, TOO_SLOW));
            m->trouble.is_of_switch = true;
            m->why.text[0] = '\0';
        }
    }
    return err_set(&m->why, ERR_BUSY, TOO_SLOW);
}

static int copy(struct mover *m)
{
    if (m->copy.rounds == 0)
        m->phase = "copying";
    if (m->copy.mirror) /* so that every freeze follows a recent comparison of all accounts */
        mirror_source_review(m->copy.mirror);
    int rc = round_finish(m);
    if (rc)
        return rc;
    if (json_get_bool(m->record, "no_switch")) {
        m->phase = "ready";
        rest(m, READY_REST_MS);
        return 0;
    }
    m->phase = "catching-up";
    rc = record_exchange(m);
    rc = rc ? rc : check_again(m);
    rc = rc ? rc : catch_up(m);
    m->trouble.is_of_switch |= rc != 0;
    m->move.is_caught_up = rc == 0;
    return rc;
}

static int blockers_check(struct mover *m)
{
    AUTO_VIEW v = nullptr;
    int rc = store_view_open(m->services->store, &v);
    if (rc)
        return rc;
    json_auto_t *findings = json_array();
    preflight_blockers(v, m->domain, findings);
    return move_findings_judge(findings, true, &m->why);
}

static int compare(struct mover *m)
{
    ENSURE(!m->copy.is_in_round); /* only a round that begins frozen proves anything */
    int rc = blockers_check(m);
    m->copy.sender.deadline_ms = m->frozen_ms + m->move.source.freeze_ms;
    for (unsigned round = 1; rc == 0; round++) {
        rc = round_finish(m);
        if (rc || m->copy.progress.differences == 0)
            break;
        if (round == FROZEN_ROUNDS_MAX)
            rc = err_set(&m->why, ERR_CORRUPT, "the target's copy does not become equal (section %s, account %llu)",
                         m->copy.progress.section ? m->copy.progress.section : "unknown",
                         (unsigned long long)m->copy.progress.account);
    }
    m->copy.sender.deadline_ms = 0;
    if (rc == 0)
        m->move.equal_version = m->move.source.version;
    return rc == ERR_TIMEOUT
               ? err_set(&m->why, rc, "the last changes took longer than --max-pause, so writes have resumed")
               : rc;
}

/* ---- the protocol ---- */

static int source_change(struct mover *m, struct ownership_change *change)
{
    if (change->action == OWNERSHIP_FREEZE)
        change->freeze_ms = freeze_limit_ms(m);
    const int64_t begun_ms = clock_steady_ms();
    const int rc = ownership_commit(m->job, m->domain, change, &m->why);
    if (rc == 0 && change->action == OWNERSHIP_FREEZE)
        m->frozen_ms = begun_ms;
    if (rc == 0 && change->action == OWNERSHIP_SWITCH)
        m->trouble = (struct trouble){0};
    if (rc == 0 && change->action == OWNERSHIP_SETTLE)
        pair_routes_refresh(m->services);
    return rc;
}

/* Users must not be paused again and again by a switch that keeps failing. */
static void thawed(struct mover *m)
{
    if (!m->trouble.since_ms)
        trouble_note(m, err_set(&m->why, ERR_TIMEOUT, "the switch was interrupted, so writes have resumed"));
    m->trouble.is_of_switch = true;
    m->trouble.is_stuck |= clock_steady_ms() - m->trouble.since_ms > STUCK_MS;
    m->trouble.freezes += m->trouble.freezes < FREEZE_BACKOFF_MAX;
    m->move.is_caught_up = false;
    m->frozen_ms = 0;
    rest(m, (int64_t)RETRY_MS << m->trouble.freezes);
}

static int end(struct mover *m, const char *phase, const char *error)
{
    struct note note;
    m->phase = phase;
    m->trouble = (struct trouble){0};
    err_set(&m->trouble.error, 0, "%s", error);
    const int rc = record_write(m, replication_clock_ms(m->services->replication));
    if (rc)
        return rc;
    m->is_over = true;
    log_event(error[0] ? LOG_WARN : LOG_INFO, "domain move ended", LOG_B("domain", m->domain),
              LOG_S("to", json_get_text(m->record, "to")), LOG_S("phase", phase), LOG_U("pause_ms", m->pause_ms),
              LOG_S("why", error));
    note_begin(&note, NOTE_ADMIN);
    note_text(&note, NOTE_BY, slice_str(json_get_text(m->record, "by")));
    note_text(&note, NOTE_COMMAND, SLICE_LITERAL("domain move: end"));
    note_text(&note, NOTE_DOMAIN, m->domain);
    note_text(&note, NOTE_WORD, m->domain);
    note_text(&note, NOTE_WORD, slice_str(json_get_text(m->record, "to")));
    note_text(&note, NOTE_WORD, slice_str(phase));
    note_text(&note, NOTE_REPLY, slice_str(error));
    trace_add(m->services->trace, &note);
    return 0;
}

static int wait_reason(struct mover *m)
{
    const struct err_detail why = m->why;
    if (!m->move.target)
        return err_set(&m->why, ERR_UNAVAILABLE, "cannot reach the target: %s", why.text);
    if (m->target.is_unconfirmed)
        return err_set(&m->why, ERR_BUSY,
                       "the target waits for its second zone, or was restored and has not yet confirmed its domains");
    if (m->move.source.is_unconfirmed)
        return err_set(&m->why, ERR_BUSY, "a restored cluster has not yet confirmed its domains");
    return err_set(&m->why, ERR_BUSY, "the target still has an earlier copy (%s)",
                   ownership_state_name(m->target.state));
}

static int finish(struct mover *m)
{
    struct store_view *v;
    int rc = frame_sync_view(m->job, &v);
    if (rc)
        return rc;
    const bool waits = !m->is_unpaired && store_handover_is_pending(v, m->move.target_id);
    store_view_close(&v);
    if (waits && m->queue_waits++ < STUCK_MS / RETRY_MS) {
        rest(m, RETRY_MS);
        return 0;
    }
    return waits ? err_set(&m->why, ERR_BUSY, "queued mail is still being handed over") : end(m, "done", "");
}

static int step_take(struct mover *m)
{
    struct ownership_change change;
    switch (ownership_move_next(&m->move, &change)) {
    case OWNERSHIP_STEP_SOURCE:
        return source_change(m, &change);
    case OWNERSHIP_STEP_TARGET:
        return ownership_peer_change(m->job, m->move.target_id, m->domain, &change, &m->why);
    case OWNERSHIP_STEP_COPY:
        return copy(m);
    case OWNERSHIP_STEP_COMPARE:
        return compare(m);
    case OWNERSHIP_STEP_WAIT:
        return wait_reason(m);
    case OWNERSHIP_STEP_DONE:
        return finish(m);
    case OWNERSHIP_STEP_CANCELED:
        if (json_get_bool(m->record, "canceled"))
            return end(m, "canceled", "");
        return end(m, "failed",
                   m->is_unpaired ? "the clusters are no longer paired"
                                  : "a cluster was restored, or the target has dropped its copy");
    case OWNERSHIP_STEP_REFUSED:
        return end(m, "failed", "the domain is no longer here, or the target has one of that name");
    default:
        return end(m, "failed", "the target was restored after the switch, and lacks the domain");
    }
}

static int step(struct mover *m)
{
    struct store_view *v;
    int rc = frame_sync_view(m->job, &v);
    if (rc)
        return rc;
    m->move.source = store_ownership(v, m->domain);
    store_view_close(&v);
    if (m->frozen_ms && m->move.source.state == OWNERSHIP_LEAVING && !m->move.is_canceled) {
        thawed(m);
        return 0;
    }
    /* A thaw must not wait for the target. */
    const bool thaws = m->move.source.state == OWNERSHIP_FROZEN && !m->move.is_caught_up;
    const bool is_known = !thaws && ownership_peer_get(m->job, m->move.target_id, m->domain, &m->target, &m->why) == 0;
    m->move.target = is_known ? &m->target : NULL;
    if (m->frozen_ms && !m->pause_ms && is_known && m->target.state == OWNERSHIP_HERE)
        m->pause_ms = (uint64_t)(clock_steady_ms() - m->frozen_ms);
    rc = record_read(m);
    return rc ? rc : step_take(m);
}

void mover_run(struct frame *job, const struct config *config, json_t *record)
{
    struct mover m = {.job = job, .services = job->services, .config = config, .phase = "copying"};
    m.domain = slice_str(json_get_text(record, "domain"));
    m.record = json_incref(record);
    m.move = (struct ownership_move){.id = json_get_u64(record, "id"), .target_id = json_get_u64(record, "cluster")};
    m.messages = json_get_u64(record, "messages");
    m.copy.move = m.move.id;
    m.copy.sender = (struct pair_sender){job, m.move.target_id, m.domain, .poll = sender_poll,
                                         .sent_bytes = json_get_u64(record, "sent_bytes")};
    while (!m.is_over) {
        m.why.text[0] = '\0';
        const int rc = step(&m);
        if (rc == 0)
            continue;
        if (rc != ERR_CANCELED)
            trouble_note(&m, rc);
        m.move.is_caught_up = false;
        const bool is_paused = m.move.source.state == OWNERSHIP_FROZEN || m.move.source.state == OWNERSHIP_SWITCHED;
        rest(&m, is_paused ? 0 : m.trouble.is_stuck ? STUCK_RETRY_MS : RETRY_MS);
    }
    move_copy_close(&m.copy);
    json_decref(m.record);
}
