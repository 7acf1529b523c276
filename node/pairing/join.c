/* Pairing with a token, on both sides. The accepting cluster checks everything first, and then sends METHOD_JOIN: u64 its ID, the
 * new secret, its addresses. The inviting cluster replaces the invitation with the pairing in one command. Main loop. */
#include "base/json.h"
#include "base/log.h"
#include "node/core/cluster/setting.h"
#include "node/pairing/internal.h"
#include "node/core/trace/trace.h"
#include "store/global_id.h"

#include <inttypes.h>
#include <stdio.h>

static int origin_set(struct frame *job, struct err_detail *e)
{
    struct setting_command setting;
    char origin[24];
    snprintf(origin, sizeof origin, "%" PRIu64, job->services->pairing->cluster);
    setting_command(&setting, ID_ORIGIN_SETTING, slice_str(origin));
    setting.op.only_if_absent = true;
    struct err_detail why;
    int rc = frame_commit(job, &setting.command, NULL, &why);
    return rc == 0 || rc == ERR_EXISTS ? 0 : err_set(e, rc, "%s", why.text);
}

/* A name and a cluster stay together, so a token for one name cannot replace another cluster's key. Sets record->stored. */
static int record_admit(const struct pairing *p, struct store_view *v, struct pair_record *record, struct err_detail *e)
{
    struct pair_record known[PAIR_PEERS_MAX];
    unsigned n = pair_records(v, PAIR_PEER_PREFIX, known);
    record->stored = (struct slice){0};
    if (record->peer.cluster == p->cluster)
        return err_set(e, ERR_INVALID, "a cluster cannot pair with itself or with a restored copy of itself");
    for (unsigned i = 0; i < n; i++) {
        bool same_name = strcmp(known[i].peer.name, record->peer.name) == 0;
        if (known[i].peer.cluster == record->peer.cluster && same_name)
            record->stored = known[i].stored;
        else if (known[i].peer.cluster == record->peer.cluster)
            return err_set(e, ERR_EXISTS, "the clusters are already paired, under the name %s", known[i].peer.name);
        else if (same_name)
            return err_set(e, ERR_EXISTS, "another paired cluster is named %s", known[i].peer.name);
    }
    if (n == PAIR_PEERS_MAX && !record->stored.n)
        return err_set(e, ERR_TOOBIG, "a cluster can have %d pairings", PAIR_PEERS_MAX);
    return 0;
}

static int record_commit(struct frame *job, const Merlion__Command *command, const struct pair_peer *peer,
                         struct err_detail *e)
{
    int rc = origin_set(job, e);
    if (rc == 0)
        rc = frame_commit(job, command, NULL, e);
    if (rc == 0) {
        log_event(LOG_INFO, "cluster paired", LOG_S("peer", peer->name));
        pair_peers_reload(job->services->pairing);
    }
    return rc;
}

/* ---- the inviting side ---- */

static int join_plan(struct pair_request *r, struct store_view *v, struct arena *a, struct pair_record *record,
                     Merlion__Command *command_r)
{
    struct reader in = {.in = r->payload};
    uint64_t cluster = read_u64(&in);
    const char *secret = arena_str(a, read_exact(&in, TOKEN_SECRET_N));
    if (!cluster || strlen(secret) != TOKEN_SECRET_N || !pair_addresses_valid(in.in))
        return ERR_PROTOCOL;
    int rc = pair_caller_record(r, v, record);
    if (rc)
        return rc;
    Merlion__AttributesSet *set = attributes_command(a, command_r);
    pair_record_remove(a, set, record);
    record->peer.cluster = cluster;
    record->expires_ms = 0;
    record->addresses = in.in;
    record->sealed = pair_secret_seal(a, r->services->replication, secret);
    rc = record_admit(r->services->pairing, v, record, &r->why);
    pair_record_put(a, set, record);
    return rc;
}

static void join_audit(struct trace *trace, const struct pair_peer *peer)
{
    char actor[32];
    struct note n;
    snprintf(actor, sizeof actor, "cluster:%016" PRIx64, peer->cluster);
    note_begin(&n, NOTE_ADMIN);
    note_text(&n, NOTE_BY, slice_str(actor));
    note_text(&n, NOTE_COMMAND, SLICE_LITERAL("pair accept"));
    note_text(&n, NOTE_WORD, slice_str(peer->name));
    trace_add(trace, &n);
}

int pair_join_serve(struct pair_request *r)
{
    struct store_view *v;
    AUTO_ARENA arena = {};
    struct pair_record record;
    Merlion__Command command;
    int rc = frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    rc = join_plan(r, v, &arena, &record, &command);
    store_view_close(&v);
    if (rc == 0)
        rc = record_commit(r->job, &command, &record.peer, &r->why);
    if (rc == 0)
        join_audit(r->services->trace, &record.peer);
    return rc == ERR_CONFLICT ? ERR_DENIED : rc;
}

/* ---- the accepting side ---- */

struct acceptance {
    struct frame *job;
    struct pairing *pairing;
    struct peer *inviter;
    struct arena arena;
    json_t *domains; /* the inviter's */
    struct pair_record record;
    Merlion__Command command;
    struct buf request;
    struct err_detail *why;
};

static int overlap_check(const struct acceptance *a, struct store_view *v)
{
    struct pair_peer third;
    JSON_EACH_MEMBER(name, value, a->domains) {
        struct pair_route route = pair_route_find(v, slice_str(name));
        if (route.place == PAIR_HERE)
            return err_set(a->why, ERR_EXISTS, "both clusters have the domain %s: remove it from one of them", name);
        if (pair_peer_get(v, route.cluster, &third) == 0)
            return err_set(a->why, ERR_EXISTS,
                           "both that cluster and the paired cluster %s have the domain %s: remove it from one of them",
                           third.name, name);
    }
    return 0;
}

/* Clusters that are or were paired may overlap: after a restore, they need the link to find the owner. */
static int accept_plan(struct acceptance *a)
{
    AUTO_VIEW v = nullptr;
    char secret[TOKEN_SECRET_N + 1];
    int rc = frame_sync_view(a->job, &v);
    if (rc)
        return err_set(a->why, rc, "this cluster has no quorum");
    rc = record_admit(a->pairing, v, &a->record, a->why);
    if (rc == 0 && !a->record.stored.n && !store_unconfirmed(v))
        rc = overlap_check(a, v);
    identity_secret_make(secret);
    a->record.sealed = pair_secret_seal(&a->arena, a->pairing->services->replication, secret);
    pair_record_put(&a->arena, attributes_command(&a->arena, &a->command), &a->record);
    buf_put_u64(&a->request, a->pairing->cluster);
    buf_append_str(&a->request, secret);
    buf_append_slice(&a->request, pair_own_addresses(&a->arena, v, a->record.advertised, SIZE_MAX));
    mem_wipe(secret, sizeof secret);
    return rc;
}

static int accept_run(struct acceptance *a)
{
    struct peer_status status;
    int rc = pair_status_get(a->job, a->inviter, &a->arena, &status, a->why);
    a->record.peer.cluster = status.cluster;
    a->record.addresses = status.addresses;
    if (rc == 0)
        rc = pair_domains_fetch(a->job, a->inviter, a->domains, a->why);
    if (rc == 0)
        rc = accept_plan(a);
    if (rc)
        return rc;
    AUTO(pair_call) call = {.method = METHOD_JOIN, .request = buf_slice(&a->request)};
    rc = pair_peer_call(a->job, a->inviter, &call);
    if (rc)
        return err_set(a->why, rc, "at the inviting cluster: %.400s", call.why.text);
    return record_commit(a->job, &a->command, &a->record.peer, a->why);
}

int pair_accept(struct frame *job, const struct identity_token *token, struct slice advertised, struct pair_peer *peer,
                struct err_detail *e)
{
    struct acceptance a = {.job = job,
                           .pairing = job->services->pairing,
                           .inviter = pair_peer_new(token->secret, slice_str(token->addresses)),
                           .domains = json_object(),
                           .record = {.peer = *peer, .advertised = advertised},
                           .why = e};
    int rc = accept_run(&a);
    *peer = a.record.peer;
    pair_peer_unref(a.inviter);
    json_decref(a.domains);
    buf_wipe(&a.request);
    arena_close(&a.arena);
    return rc == ERR_DENIED ? err_set(e, rc, "the token is wrong, has expired or has been used") : rc;
}
