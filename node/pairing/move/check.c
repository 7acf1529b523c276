/* Whether a domain can move (check.h). Requests and replies are JSON. */
#include "node/pairing/move/check.h"

#include "base/json.h"
#include "base/numbers.h"
#include "node/core/backup/age.h"
#include "node/pairing/move/record.h"
#include "node/pairing/move/users_check.h"
#include "node/pairing/routes.h"
#include "store/domain_limits.h"
#include "store/ownership_review.h"
#include "store/tiering.h"

#include <inttypes.h>

enum { MIB = 1 << 20, USAGE_STEP = 1000, STATUS_MS = 2000, CHECK_MS = 25000, MESSAGE_STATE_MAX = 8192 };

struct check {
    struct frame *job;
    const struct config *config;
    uint64_t cluster;
    struct slice domain;
    json_t *offer, *findings;
    struct replication_status members; /* of the target */
};

static uint64_t excess(uint64_t a, uint64_t b)
{
    return a - u64_min(a, b);
}

/* With retained mail. */
static struct store_domain_usage usage_read(struct store_view *v, struct slice domain)
{
    struct store_domain_usage u = {0};
    while (store_domain_usage_step(v, domain, &u, USAGE_STEP))
        ;
    u.messages += u.kept_messages;
    u.bytes += u.kept_bytes;
    return u;
}

static bool member_count(void *count, const struct store_member *m)
{
    *(uint64_t *)count += m->pins.n > 0; /* not one that is only invited */
    return true;
}

static uint64_t nodes_count(struct store_view *v)
{
    uint64_t count = 0;
    store_member_each(v, member_count, &count);
    return count;
}

static void fit_finding(struct check *k, const char *kind, const char *other, const char *severity, json_t *effect)
{
    json_array_append_new(k->findings, json_pack("{s:s, s:s, s:s, s:o, s:s}", "kind", kind, "subject",
                                                 json_get_text(k->offer, "domain"), "other", other, "effect", effect,
                                                 "severity", severity));
}

/* ---- the source ---- */

/* The paired clusters other than the target. */
static json_t *peers_list(const struct check *k, struct store_view *v)
{
    struct pair_peer peers[PAIR_PEERS_MAX];
    json_t *list = json_array();
    for (unsigned i = 0, n = pair_peers(v, peers); i < n; i++) {
        if (peers[i].cluster == k->cluster)
            continue;
        json_t *peer = json_pack("{s:s}", "name", peers[i].name);
        move_number_set(peer, "cluster", peers[i].cluster);
        json_array_append_new(list, peer);
    }
    return list;
}

static int offer_make(void *arg, struct store_view *v)
{
    struct check *k = arg;
    const struct store_domain_usage u = usage_read(v, k->domain);
    struct store_stats stats;
    store_stats(k->job->services->store, &stats);
    k->offer = json_pack("{s:s%, s:o}", "domain", k->domain.p, k->domain.n, "preflight", preflight_offer(v, k->domain));
    json_object_set_new(k->offer, "peers", peers_list(k, v));
    move_number_set(k->offer, "format", store_view_format(v));
    move_number_set(k->offer, "nodes", nodes_count(v));
    move_number_set(k->offer, "users", u.users);
    move_number_set(k->offer, "messages", u.messages);
    move_number_set(k->offer, "bytes", u.bytes);
    move_number_set(k->offer, "distinct_bytes", stats.body_bytes);
    move_number_set(k->offer, "message_state", stats.used / (stats.messages + 1));
    move_number_set(k->offer, "message_max", k->config->message_size_max);
    preflight_blockers(v, k->domain, k->findings);
    preflight_ties(v, k->domain, k->findings);
    return 0;
}

static int target_ask(struct check *k, struct err_detail *e)
{
    AUTO_BUF request = {};
    json_append(&request, k->offer, JSON_COMPACT);
    AUTO(pair_call)
    call = {.cluster = k->cluster, .method = MOVE_METHOD_CHECK, .request = buf_slice(&request), .timeout_ms = CHECK_MS};
    int rc = pair_job_call(k->job, &call);
    json_auto_t *found = rc ? NULL : json_loadb((const char *)buf_slice(&call.reply).p, buf_len(&call.reply), 0, NULL);
    if (rc == 0 && json_array_extend(k->findings, found))
        rc = ERR_PROTOCOL;
    return rc ? err_set(e, rc, "cannot check the target: %s", call.why.text[0] ? call.why.text : err_text(rc)) : 0;
}

int move_check(struct frame *job, const struct config *config, uint64_t cluster, struct slice domain, json_t *result,
               struct err_detail *e)
{
    static const char *const sizes[] = {"users", "messages", "bytes"};
    struct check k = {job, config, cluster, domain, .findings = json_array()};
    int rc = frame_sync(job);
    rc = rc ? rc : pair_job_read(job, offer_make, &k);
    rc = rc ? err_set(e, rc, "cannot read the domain: %s", err_text(rc)) : target_ask(&k, e);
    rc = rc ? rc : move_users_check(job, cluster, domain, k.findings, e);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
        move_number_set(result, sizes[i], json_get_u64(k.offer, sizes[i]));
    json_object_set_new(result, "findings", k.findings);
    json_decref(k.offer);
    return rc;
}

int move_findings_judge(const json_t *findings, bool accept_losses, struct err_detail *e)
{
    const json_t *blocker = preflight_find(findings, FINDING_BLOCKS);
    const json_t *f = blocker || accept_losses ? blocker : preflight_find(findings, FINDING_LOSS);
    if (!f)
        return 0;
    const char *other = json_get_text(f, "other");
    return err_set(e, ERR_INVALID, "the move %s: %s (%s%s%s): %s", blocker ? "is blocked" : "needs --accept-losses",
                   json_get_text(f, "kind"), json_get_text(f, "subject"), other[0] ? ", " : "", other,
                   json_get_text(f, "effect"));
}

/* ---- the target ---- */

/* What a copy may use. The rest is for the mail of the domains that are here. */
static uint64_t disk_available(const struct config *config, uint64_t free_bytes)
{
    return excess(free_bytes, config->disk_reserve + config->disk_reserve / 2);
}

static uint64_t state_available(struct services *s, const struct config *config)
{
    struct store_stats stats;
    store_stats(s->store, &stats);
    return config->state_max ? excess(config->state_max - config->state_max / 10, stats.used) : UINT64_MAX;
}

int move_space_check(struct services *s, const struct config *config, struct err_detail *e)
{
    struct blob_stats stats;
    blob_stats(s->blobs, &stats);
    if (disk_available(config, stats.free_bytes) == 0)
        return err_set(e, ERR_NOSPACE, "its disk is nearly full");
    return state_available(s, config) ? 0 : err_set(e, ERR_NOSPACE, "its metadata is close to state_max_mb");
}

static json_t *shortage(uint64_t needed, uint64_t available)
{
    return json_sprintf("It needs up to %" PRIu64 " MiB, and the target can spare %" PRIu64 " MiB", needed / MIB + 1,
                        available / MIB);
}

/* present: what an earlier or partial copy already takes. */
static void space_judge(struct check *k, struct store_view *v, const struct store_domain_usage *present)
{
    struct store_tiering tiering;
    store_tiering_get(v, &tiering);
    const uint64_t state = excess(json_get_u64(k->offer, "messages"), present->messages) *
                           u64_min(json_get_u64(k->offer, "message_state"), MESSAGE_STATE_MAX);
    const uint64_t disk = state + u64_min(excess(json_get_u64(k->offer, "bytes"), present->bytes),
                                          json_get_u64(k->offer, "distinct_bytes"));
    const uint64_t state_free = state_available(k->job->services, k->config);
    if (state >= state_free)
        fit_finding(k, "metadata-limit", "state_max_mb", FINDING_BLOCKS, shortage(state, state_free));
    for (unsigned i = 0; i < k->members.n; i++) {
        const struct member_status *m = &k->members.members[i];
        const uint64_t disk_free = disk_available(k->config, m->load.disk_free);
        if (m->load.disk_size && disk >= disk_free) /* bodies can go on to the bucket while they arrive */
            fit_finding(k, "disk-space", m->name, tiering.enabled && state < disk_free ? FINDING_NOTE : FINDING_BLOCKS,
                        shortage(disk, disk_free));
    }
}

/* The comparison covers metadata only, so a body that the target's copy refers to is not sent again. */
static void lost_bodies_judge(struct check *k)
{
    bool has_lost = false;
    for (unsigned i = 0; i < k->members.n; i++)
        has_lost |= k->members.members[i].lost > 0;
    if (has_lost)
        fit_finding(
            k, "lost-bodies", "", FINDING_LOSS,
            json_string(
                "The target has lost message bodies. Any in its copy of the domain stay lost: repair them first"));
}

static void redundancy_judge(struct check *k, struct store_view *v)
{
    const uint64_t theirs = json_get_u64(k->offer, "nodes"), ours = nodes_count(v);
    if (ours < theirs)
        fit_finding(k, "fewer-nodes", "", FINDING_NOTE,
                    json_sprintf("Its mail will be on fewer nodes: %" PRIu64 " instead of %" PRIu64, ours, theirs));
    if (!backup_has_change(v, 0, 0))
        fit_finding(k, "no-backup", "", FINDING_NOTE, json_string("The target has never been backed up"));
}

static void peers_judge(struct check *k, struct store_view *v)
{
    const json_t *peers = json_object_get(k->offer, "peers");
    for (size_t i = 0; i < json_array_size(peers) && i < PAIR_PEERS_MAX; i++) {
        const json_t *peer = json_array_get(peers, i);
        if (pair_peer_get(v, json_get_u64(peer, "cluster"), &(struct pair_peer){0}) != 0)
            fit_finding(k, "unpaired", json_get_text(peer, "name"), FINDING_LOSS,
                        json_string("That cluster will reject the domain's mail and logins: pair it with the target"));
    }
}

static int offer_judge(void *arg, struct store_view *v)
{
    struct check *k = arg;
    const struct ownership o = store_ownership(v, k->domain);
    struct store_domain_usage present = {0};
    json_t *leaving = move_record_get(v, MOVE_ACTIVE_ATTRIBUTE, json_get_text(k->offer, "domain"));
    if (leaving)
        fit_finding(k, "earlier-move", "", FINDING_BLOCKS, json_string("The target has not finished moving it away"));
    json_decref(leaving);
    if (ownership_may_have_diverged(&o))
        fit_finding(k, "diverged-copy", "", FINDING_BLOCKS,
                    json_string("The target's old copy may have mail that this cluster lacks: merge it, and purge it"));
    if (json_get_u64(k->offer, "format") != store_view_format(v))
        fit_finding(k, "format", "", FINDING_BLOCKS, json_string("The data formats differ: upgrade the older cluster"));
    if (json_get_u64(k->offer, "message_max") > k->config->message_size_max)
        fit_finding(k, "message-size", "", FINDING_NOTE,
                    json_sprintf("New messages are limited to %" PRIu64 " MiB", k->config->message_size_max / MIB));
    redundancy_judge(k, v);
    peers_judge(k, v);
    preflight_target(v, k->domain, json_object_get(k->offer, "preflight"), k->findings);
    store_view_show_copies(v);
    if (o.peer == k->cluster && (o.state == OWNERSHIP_INCOMING || o.state == OWNERSHIP_RETAINED))
        present = usage_read(v, k->domain);
    space_judge(k, v, &present);
    lost_bodies_judge(k);
    return 0;
}

static void members_known(struct task *t)
{
    frame_wake(container_of(t, struct check, members.task)->job);
}

static int members_ask(struct check *k)
{
    k->members =
        (struct replication_status){.task.run = members_known, .home = frame_home(k->job), .timeout_ms = STATUS_MS};
    replication_status(k->job->services->replication, &k->members);
    return frame_wait(k->job) ? ERR_UNAVAILABLE : k->members.status;
}

int move_check_receive(struct pair_request *r)
{
    AUTO_ARENA arena = {};
    struct check k = {r->job, r->arg, r->cluster, .findings = json_array()};
    k.offer = json_loadb((const char *)r->payload.p, r->payload.n, 0, NULL);
    int rc = store_domain_form(&arena, slice_str(json_get_text(k.offer, "domain")), &k.domain) ? 0 : ERR_PROTOCOL;
    rc = rc ? rc : members_ask(&k);
    rc = rc ? rc : frame_sync(r->job);
    rc = rc ? rc : pair_job_read(r->job, offer_judge, &k);
    json_append(&r->reply, k.findings, JSON_COMPACT);
    json_decref(k.offer);
    json_decref(k.findings);
    return rc;
}
