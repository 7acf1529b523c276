/*   method            request                                  reply
 *   ownership.get     domains                                  for each: unconfirmed u8, record
 *   ownership.backup  domain                                   u8: a backup has it, or it was removed
 *   ownership.change  domain, action u8, version, epoch, move  nothing */
#include "node/pairing/ownership/peer.h"

#include "base/clock.h"
#include "node/core/backup/age.h"
#include "node/pairing/routes.h"
#include "node/core/trace/trace.h"
#include "replication/zone_barrier.h"
#include "store/modseq.h"
#include "store/ownership_review.h"

#include <stdio.h>

#define METHOD_GET "ownership.get"
#define METHOD_BACKUP "ownership.backup"
#define METHOD_CHANGE "ownership.change"

enum { FIELD_MAX = 255, GET_TIMEOUT_MS = 4000, ZONE_WAIT_MS = 1000 };

int ownership_commit(struct frame *job, struct slice domain, const struct ownership_change *change,
                     struct err_detail *e)
{
    AUTO_ARENA arena = {};
    Merlion__Command command = MERLION__COMMAND__INIT;
    ownership_command(&arena, &command, domain, change);
    return frame_commit(job, &command, NULL, e);
}

/* A record that only one zone has (acknowledge.zones) can still be lost. It is sent as unconfirmed, so that no release
 * ends a move or purges a copy because of it. */
static int records_reply(struct pair_request *r, bool *is_in_one_zone_r)
{
    AUTO_VIEW v = nullptr;
    AUTO_BUF record = {};
    struct reader in = {.in = r->payload};
    const int rc = store_view_open(r->services->store, &v);
    if (rc)
        return err_set(&r->why, rc, "cannot read the metadata: %s", err_text(rc));
    const uint64_t index = replication_zone_index(r->services->replication);
    const uint64_t durable = index == UINT64_MAX ? UINT64_MAX : store_modseq_at(v, index);
    buf_clear(&r->reply);
    for (size_t n = 0; n < OWNERSHIP_PAGE && in.in.n > 0 && !in.failed; n++) {
        const struct ownership o = store_ownership(v, read_bytes(&in, FIELD_MAX));
        *is_in_one_zone_r |= o.version > durable;
        buf_clear(&record);
        ownership_write(&record, &o);
        buf_put_u8(&r->reply, o.is_unconfirmed || o.version > durable);
        buf_put_bytes(&r->reply, buf_slice(&record));
    }
    return in.failed || in.in.n > 0 ? err_set(&r->why, ERR_PROTOCOL, "malformed request") : 0;
}

struct zone_wait {
    struct zone_barrier barrier;
    struct frame *job;
};

static void zone_reached(struct task *t)
{
    frame_wake(container_of(t, struct zone_wait, barrier.task)->job);
}

static int get_serve(struct pair_request *r)
{
    struct zone_wait w = {{.task.run = zone_reached, .home = frame_home(r->job)}, r->job};
    bool is_in_one_zone = false;
    int rc = frame_sync(r->job);
    rc = rc ? err_set(&r->why, rc, "cannot read the metadata: %s", err_text(rc)) : records_reply(r, &is_in_one_zone);
    if (rc || !is_in_one_zone)
        return rc;
    w.barrier.deadline_ms = clock_steady_ms() + ZONE_WAIT_MS; /* the second zone is usually just a moment behind */
    replication_zone_wait(r->services->replication, &w.barrier);
    return frame_wait(r->job) ? ERR_CANCELED : records_reply(r, &is_in_one_zone);
}

static int backup_serve(struct pair_request *r)
{
    AUTO_VIEW v = nullptr;
    const int rc = r->payload.n > FIELD_MAX ? ERR_PROTOCOL : frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    const struct ownership o = store_ownership(v, r->payload);
    buf_put_u8(&r->reply,
               o.state == OWNERSHIP_ABSENT || (ownership_is_owner(&o) && backup_has_change(v, o.version, o.since_ms)));
    return 0;
}

static void change_audit(const struct pair_request *r, struct slice domain, enum ownership_action action)
{
    static const char *const commands[OWNERSHIP_ACTIONS] = {[OWNERSHIP_RECEIVE] = "domain move: receive",
                                                            [OWNERSHIP_ACTIVATE] = "domain move: activate",
                                                            [OWNERSHIP_DISCARD] = "domain move: discard"};
    char actor[sizeof "cluster " + PAIR_NAME_SIZE];
    struct pair_peer peer = {0};
    struct store_view *v;
    struct note note;
    if (store_view_open(r->services->store, &v) == 0) {
        (void)pair_peer_get(v, r->cluster, &peer);
        store_view_close(&v);
    }
    (void)snprintf(actor, sizeof actor, "cluster %s", peer.name);
    note_begin(&note, NOTE_ADMIN);
    note_text(&note, NOTE_BY, slice_str(actor));
    note_text(&note, NOTE_COMMAND, slice_str(commands[action]));
    note_text(&note, NOTE_DOMAIN, domain);
    note_text(&note, NOTE_WORD, domain);
    trace_add(r->services->trace, &note);
}

static int change_serve(struct pair_request *r)
{
    struct reader in = {.in = r->payload};
    struct ownership_change change = {.peer = r->cluster};
    struct slice domain = read_bytes(&in, FIELD_MAX);
    change.action = read_u8(&in);
    change.version = read_u64(&in);
    change.epoch = read_u64(&in);
    change.move = read_u64(&in);
    if (in.failed || in.in.n > 0)
        return err_set(&r->why, ERR_PROTOCOL, "malformed request");
    if (change.action != OWNERSHIP_RECEIVE && change.action != OWNERSHIP_ACTIVATE && change.action != OWNERSHIP_DISCARD)
        return err_set(&r->why, ERR_DENIED, "a paired cluster may not ask for this change");
    int rc = change.action == OWNERSHIP_RECEIVE ? pair_claim_check(r, domain) : 0;
    if (rc == 0)
        rc = ownership_commit(r->job, domain, &change, &r->why);
    if (rc == 0)
        change_audit(r, domain, change.action);
    if (rc == 0 && change.action == OWNERSHIP_ACTIVATE)
        pair_routes_refresh(r->services);
    return rc;
}

void ownership_methods_add(struct services *s)
{
    pair_method_add(s, METHOD_GET, get_serve, NULL);
    pair_method_add(s, METHOD_BACKUP, backup_serve, NULL);
    pair_method_add(s, METHOD_CHANGE, change_serve, NULL);
}

static int call_run(struct frame *job, struct pair_call *call, const struct buf *request, struct err_detail *e)
{
    call->request = buf_slice(request);
    int rc = pair_job_call(job, call);
    return rc ? err_set(e, rc, "%s", call->why.text) : 0;
}

int ownership_peer_get_many(struct frame *job, uint64_t cluster, const struct slice *domains, size_t n,
                            struct ownership *records_r, struct err_detail *e)
{
    AUTO_BUF request = {};
    AUTO(pair_call) call = {.cluster = cluster, .method = METHOD_GET, .timeout_ms = GET_TIMEOUT_MS};
    for (size_t i = 0; i < n; i++)
        buf_put_bytes(&request, domains[i]);
    int rc = call_run(job, &call, &request, e);
    struct reader in = {.in = buf_slice(&call.reply)};
    for (size_t i = 0; i < n && rc == 0; i++) {
        bool is_unconfirmed = read_u8(&in);
        if (!ownership_read(read_bytes(&in, FIELD_MAX), &records_r[i]))
            rc = err_set(e, ERR_PROTOCOL, "malformed reply from the paired cluster");
        records_r[i].is_unconfirmed = is_unconfirmed;
    }
    return rc;
}

int ownership_peer_get(struct frame *job, uint64_t cluster, struct slice domain, struct ownership *record_r,
                       struct err_detail *e)
{
    return ownership_peer_get_many(job, cluster, &domain, 1, record_r, e);
}

int ownership_peer_backup_check(struct frame *job, uint64_t cluster, struct slice domain)
{
    AUTO(pair_call)
    call = {.cluster = cluster, .method = METHOD_BACKUP, .request = domain, .timeout_ms = GET_TIMEOUT_MS};
    const int rc = pair_job_call(job, &call);
    const bool has_backup = read_u8(&(struct reader){.in = buf_slice(&call.reply)});
    return rc || has_backup ? rc : ERR_NOTFOUND;
}

int ownership_peer_change(struct frame *job, uint64_t cluster, struct slice domain,
                          const struct ownership_change *change, struct err_detail *e)
{
    AUTO_BUF request = {};
    AUTO(pair_call) call = {.cluster = cluster, .method = METHOD_CHANGE};
    buf_put_bytes(&request, domain);
    buf_put_u8(&request, (uint8_t)change->action);
    buf_put_u64(&request, change->version);
    buf_put_u64(&request, change->epoch);
    buf_put_u64(&request, change->move);
    return call_run(job, &call, &request, e);
}
