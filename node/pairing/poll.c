/* Every node polls every peer, to know whether it answers. The leader also stores the peer's addresses and routes. Addresses are
 * only ever learned from a known address, so a copy of the peer that is restored elsewhere attracts no traffic. Main loop.
 *
 * METHOD_STATUS returns u64 cluster, u64 generation, u8 it accepts OAuth tokens, u32 length and addresses, u32 active format. */
#include "base/auto.h"
#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/pairing/internal.h"
#include "replication/condition.h"
#include "store/address_release.h"
#include "store/ownership.h"

enum {
    POLL_MS = 1000,
    POLL_TIMEOUT_MS = 6000,
    PROBLEM_AFTER_MS = 5000,
    REJECTIONS_MIN = 5, /* a node that starts rejects a valid key too */
    IDLE_MS = 30000,
    FORMAT_RETRY_MS = 5000,
    DOMAINS_PER_MS = 10, /* a long list is fetched less often */
};

int pair_status_serve(struct pair_request *r)
{
    const struct pairing *p = r->services->pairing;
    AUTO_VIEW v = nullptr;
    struct pair_record caller;
    AUTO_ARENA arena = {};
    int rc = frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    rc = pair_caller_record(r, v, &caller);
    if (rc == 0) {
        buf_put_u64(&r->reply, p->cluster);
        buf_put_u64(&r->reply, p->generation);
        buf_put_u8(&r->reply, p->accepts_tokens);
        buf_put_bytes(&r->reply, pair_own_addresses(&arena, v, caller.advertised, SIZE_MAX));
        buf_put_u32(&r->reply, store_view_format(v));
    }
    return rc;
}

int pair_status_get(struct frame *job, struct peer *peer, struct arena *a, struct peer_status *status_r,
                    struct err_detail *e)
{
    AUTO(pair_call) call = {.method = METHOD_STATUS, .timeout_ms = peer->id.cluster ? POLL_TIMEOUT_MS : 0};
    int rc = pair_peer_call(job, peer, &call);
    struct reader in = {.in = buf_slice(&call.reply)};
    status_r->cluster = read_u64(&in);
    status_r->generation = read_u64(&in);
    status_r->accepts_tokens = read_u8(&in);
    status_r->addresses = arena_copy(a, read_bytes(&in, in.in.n));
    status_r->format = read_u32(&in);
    if (rc)
        return err_set(e, rc, "%s", call.why.text);
    bool is_valid = status_r->cluster && pair_addresses_valid(status_r->addresses);
    return is_valid ? 0 : err_set(e, ERR_PROTOCOL, "the other cluster reports no usable address");
}

/* After a failure, the next poll tries again. */
static void addresses_store(struct frame *job, const struct peer *peer, struct arena *a, struct slice addresses)
{
    struct store_view *v;
    struct pair_record record;
    Merlion__Command command;
    if (store_view_open(job->services->store, &v) != 0)
        return;
    bool differs = pair_record_get(v, &peer->id, &record) && !slice_eq(record.addresses, addresses);
    record.addresses = addresses;
    if (differs)
        pair_record_put(a, attributes_command(a, &command), &record);
    store_view_close(&v);
    if (differs)
        frame_commit(job, &command, NULL, NULL);
}

/* Trouble is reported when it occurs twice in a row: a list that was fetched just before a switch looks like a conflict. */
static void routes_update(struct frame *job, struct pairing *p, struct peer *peer, uint64_t theirs)
{
    uint64_t ours = p->generation;
    struct err_detail trouble = {{0}};
    if ((theirs == peer->synced_theirs && ours == peer->synced_ours && peer->trouble_n != 1) ||
        clock_steady_ms() < peer->sync_due_ms)
        return;
    int rc = pair_routes_sync(job, peer, &trouble);
    if (rc == 0) {
        peer->synced_theirs = theirs;
        peer->synced_ours = ours;
    } else if (!trouble.text[0]) {
        err_set(&trouble, rc, "%s", err_text(rc));
    }
    peer->trouble = trouble;
    peer->trouble_n = trouble.text[0] ? peer->trouble_n + 1 : 0;
    peer->sync_due_ms = clock_steady_ms() + (int64_t)(peer->domain_n / DOMAINS_PER_MS);
}

/* A peer that sends its format is recent enough. Release 0.8.0 reveals it only in the check of a move, which changes nothing. A peer that
 * has not answered yet is trusted, so that no restart interrupts the mail between healthy clusters. */
static void format_check(struct frame *job, struct peer *peer, uint32_t format)
{
    bool is_too_old = false;
    if (!format) {
        if (clock_steady_ms() < peer->format_due_ms)
            return;
        AUTO(pair_call)
        call = {.method = MOVE_METHOD_CHECK,
                .request = SLICE_LITERAL("{\"domain\":\"format.invalid\",\"format\":7}"),
                .timeout_ms = POLL_TIMEOUT_MS};
        const int rc = pair_peer_call(job, peer, &call);
        json_auto_t *findings = json_loadb((const char *)buf_slice(&call.reply).p, buf_len(&call.reply), 0, NULL);
        for (size_t i = 0; i < json_array_size(findings); i++)
            is_too_old |= strcmp(json_get_text(json_array_get(findings, i), "kind"), "format") == 0;
        peer->format_due_ms = rc || is_too_old ? clock_steady_ms() + FORMAT_RETRY_MS : INT64_MAX;
        if (rc)
            return;
    }
    AUTO_LOCK(&job->services->pairing->lock);
    peer->is_too_old = is_too_old;
}

static void outcome_note(struct pairing *p, struct peer *peer, int status)
{
    if (status && !peer->poll_status) {
        peer->failing_since_ms = clock_steady_ms();
        log_event(LOG_WARN, "paired cluster unreachable", LOG_S("peer", peer->id.name), LOG_S("why", peer->why.text));
    } else if (!status && peer->poll_status) {
        log_event(LOG_INFO, "paired cluster reachable", LOG_S("peer", peer->id.name));
    }
    AUTO_LOCK(&p->lock);
    peer->poll_status = status;
    bool is_rejected = false;
    for (unsigned i = 0; status && i < peer->endpoint_n; i++)
        is_rejected |= peer->endpoints[i].status == ERR_PROTOCOL;
    peer->rejection_n = is_rejected ? peer->rejection_n + 1 : 0;
}

static void poll_run(struct frame *job, void *arg)
{
    struct pairing *p = job->services->pairing;
    struct peer *peer = arg;
    struct peer_status status;
    AUTO_ARENA arena = {};
    peer->refs++;
    peer->is_polling = true;
    peer->poll_due_ms = clock_steady_ms() + POLL_MS;
    int rc = pair_status_get(job, peer, &arena, &status, &peer->why);
    if (!p->stopping && !peer->is_revoked)
        outcome_note(p, peer, rc);
    if (rc == 0) {
        peer->accepts_tokens = status.accepts_tokens;
        format_check(job, peer, status.format);
    } else {
        peer->format_due_ms = 0; /* it may return from a backup */
    }
    if (rc == 0 && p->is_leader && !peer->is_revoked) {
        addresses_store(job, peer, &arena, status.addresses);
        routes_update(job, p, peer, status.generation);
    }
    peer->is_polling = false;
    pair_peer_unref(peer);
}

/* ---- a pairing that a restore has erased on one side ---- */

static bool state_test(const struct pairing *p, bool (*test)(struct store_view *v))
{
    AUTO_VIEW v = nullptr;
    return store_view_open(p->services->store, &v) == 0 && test(v);
}

static bool serves_after_restore(struct store_view *v)
{
    return store_was_renewed(v) && !store_unconfirmed(v);
}

static bool stranger_is_calling(const struct pairing *p)
{
    return p->stranger_last_ms && clock_steady_ms() - p->stranger_last_ms < PAIR_TIMEOUT_MS;
}

void pair_stranger_note(struct pairing *p)
{
    if (!stranger_is_calling(p))
        p->stranger_first_ms = clock_steady_ms();
    p->stranger_last_ms = clock_steady_ms();
}

void pair_stranger_report(const struct pairing *p, struct conditions *problems)
{
    if (stranger_is_calling(p) && p->stranger_last_ms - p->stranger_first_ms > PROBLEM_AFTER_MS &&
        state_test(p, serves_after_restore))
        condition_add(
            problems, CONDITION_PAIR_UNREACHABLE,
            "an unknown cluster claims a pairing: if the restore has erased it, moved domains are served twice");
}

void pair_poll_tick(struct pairing *p, struct peer *peer, struct conditions *problems)
{
    int64_t now_ms = clock_steady_ms();
    pair_idle_close(peer, now_ms - IDLE_MS);
    if (peer->rejection_n >= REJECTIONS_MIN && state_test(p, store_ownership_in_use))
        condition_add(problems, CONDITION_PAIR_REJECTED,
                      "cluster %s rejects the pairing: if it was restored, moved domains may be served twice",
                      peer->id.name);
    if (peer->poll_status && now_ms - peer->failing_since_ms > PROBLEM_AFTER_MS)
        condition_add(problems, CONDITION_PAIR_UNREACHABLE, "cannot reach the paired cluster %s", peer->id.name);
    else if (peer->is_too_old)
        condition_add(problems, CONDITION_PAIR_TOO_OLD,
                      "the paired cluster %s is too old: it needs release 0.8.0 or later, finalized", peer->id.name);
    else if (p->is_leader && peer->trouble_n > 1)
        condition_add(problems, CONDITION_PAIR_ROUTES, "cannot route all domains of the paired cluster %s: %.300s",
                      peer->id.name, peer->trouble.text);
    if (!peer->is_polling && now_ms >= peer->poll_due_ms)
        pair_job_start(p->services, poll_run, peer);
}
