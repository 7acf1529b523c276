#include "node/pairing/ownership/survey.h"

#include "base/log.h"
#include "node/core/backup/age.h"
#include "node/pairing/ownership/peer.h"
#include "store/domains.h"

#include <inttypes.h>
#include <stdio.h>

enum { PAGE_PAUSE_MS = 1000, HOUR_MS = 3600 * 1000 };

/* One pass through the domains, a page at a time. */
struct round {
    struct frame *job;
    struct store_view *view; /* never open during a step */
    struct pair_peer peers[PAIR_PEERS_MAX];
    bool is_unreachable[PAIR_PEERS_MAX];
    unsigned peer_count;
    bool ignores_unreachable, has_changed;
    uint64_t digest; /* of the answers */
    struct ownership_survey result;

    size_t count;
    char names[OWNERSHIP_PAGE][256];
    struct slice domains[OWNERSHIP_PAGE];
    struct ownership local[OWNERSHIP_PAGE];
    struct ownership (*remote)[OWNERSHIP_PAGE]; /* for each peer */
};

/* Even without a retention period, delivery attempts that began before the switch get time to end. */
int64_t ownership_purge_ms(struct store_view *v, const struct ownership *o)
{
    const int64_t hours = (int64_t)store_keep_days(v) * 24;
    return o->since_ms + (hours ? hours : 1) * HOUR_MS;
}

struct pair_peer ownership_cluster(struct store_view *v, uint64_t cluster)
{
    struct pair_peer peer = {.cluster = cluster};
    if (pair_peer_get(v, cluster, &peer))
        (void)snprintf(peer.name, sizeof peer.name, "%016" PRIx64, cluster);
    return peer;
}

static int view_open(struct round *r)
{
    return store_view_open(r->job->services->store, &r->view);
}

static void round_free(struct round *r)
{
    store_view_close(&r->view);
    mem_free(r->remote);
    mem_free(r);
}

/* The caller frees the round after an error too. */
static int round_new(struct frame *job, struct round **round_r)
{
    struct round *r = *round_r = mem_zalloc(sizeof *r);
    r->job = job;
    int rc = frame_sync_view(job, &r->view);
    if (rc)
        return rc;
    r->peer_count = pair_peers(r->view, r->peers);
    r->remote = mem_zalloc((r->peer_count + 1) * sizeof *r->remote);
    r->result.unconfirmed = store_unconfirmed(r->view);
    r->result.lacks_pairing = r->result.unconfirmed && r->result.unconfirmed != store_pairings_checksum(r->view);
    return 0;
}

static bool record_add(void *arg, struct slice domain, const struct ownership *o)
{
    struct round *r = arg;
    (void)snprintf(r->names[r->count], sizeof r->names[0], "%.*s", (int)domain.n, (const char *)domain.p);
    r->domains[r->count] = slice_str(r->names[r->count]);
    r->local[r->count] = *o;
    return ++r->count < OWNERSHIP_PAGE;
}

static bool domain_add(void *arg, const struct store_domain *d)
{
    struct round *r = arg;
    const struct ownership o = store_ownership(r->view, d->name);
    return store_domain_is_alias(r->view, d->name) || record_add(r, d->name, &o);
}

static void page_next(struct round *r)
{
    char after[sizeof r->names[0]] = "";
    if (r->count > 0)
        memcpy(after, r->names[r->count - 1], sizeof after);
    r->count = 0;
    store_view_show_copies(r->view);
    if (r->result.unconfirmed)
        store_domain_each(r->view, slice_str(after), domain_add, r);
    else
        store_ownership_each(r->view, slice_str(after), record_add, r);
}

static int page_ask(struct round *r)
{
    struct err_detail ignored; /* the pairing service reports an unreachable peer */
    store_view_close(&r->view);
    for (unsigned p = 0; p < r->peer_count && (r->count > 0 || r->result.unconfirmed); p++)
        if (!r->is_unreachable[p])
            r->is_unreachable[p] =
                ownership_peer_get_many(r->job, r->peers[p].cluster, r->domains, r->count, r->remote[p], &ignored) != 0;
    return frame_sync_view(r->job, &r->view);
}

static struct ownership_review review_of(struct round *r, size_t i, struct ownership_answer *answers)
{
    struct replication *replication = r->job->services->replication;
    struct replication_now now;
    replication_now(replication, &now);
    struct ownership_review review = {.cluster = now.cluster_id, .local = r->local[i], .answers = answers};
    review.is_expired =
        now.clock_known && replication_trusted_ms(replication) >= ownership_purge_ms(r->view, &review.local);
    review.is_partial = r->ignores_unreachable;
    for (unsigned p = 0; p < r->peer_count; p++) {
        const struct ownership *o = &r->remote[p][i];
        const uint64_t seen[] = {r->digest, r->peers[p].cluster, o->version, o->state, o->is_unconfirmed};
        r->digest = checksum64(slice_make(seen, sizeof seen));
        if (!r->is_unreachable[p] || !r->ignores_unreachable)
            answers[review.answer_count++] = (struct ownership_answer){r->peers[p].cluster, !r->is_unreachable[p], *o};
    }
    return review;
}

static void finding_add(struct round *r, struct ownership_finding *f, size_t i, uint64_t cluster)
{
    const struct pair_peer peer = ownership_cluster(r->view, cluster);
    if (f->count++ > 0)
        return;
    memcpy(f->domain, r->names[i], sizeof f->domain);
    memcpy(f->cluster, peer.name, sizeof f->cluster);
}

static int change_commit(struct round *r, size_t i, const struct ownership_change *change)
{
    r->has_changed = true;
    store_view_close(&r->view);
    int status = ownership_commit(r->job, r->domains[i], change, nullptr);
    int rc = status && status != ERR_CONFLICT && status != ERR_BUSY ? status : frame_sync(r->job);
    if (rc || (rc = view_open(r)) != 0 || status)
        return rc;
    const struct pair_peer peer = ownership_cluster(r->view, change->peer);
    log_event(LOG_INFO, "domain ownership changed", LOG_S("domain", r->names[i]), LOG_S("owner", peer.name),
              LOG_S("state", ownership_state_name(store_ownership(r->view, r->domains[i]).state)));
    return 0;
}

/* A cluster that makes backups keeps its copy, and so keeps the domain in them, until the owner has one. */
static int copy_expire(struct round *r, size_t i, const struct ownership_change *change)
{
    store_view_close(&r->view);
    const int status = ownership_peer_backup_check(r->job, change->peer, r->domains[i]);
    const int rc = status == ERR_CANCELED ? status : view_open(r);
    if (rc == 0 && status == ERR_NOTFOUND)
        finding_add(r, &r->result.unbacked, i, change->peer);
    return rc || status ? rc : change_commit(r, i, change);
}

static int domain_review(struct round *r, size_t i)
{
    struct ownership_answer answers[PAIR_PEERS_MAX];
    struct ownership_change change;
    const struct ownership_review review = review_of(r, i, answers);
    if (store_ownership(r->view, r->domains[i]).version != review.local.version) {
        r->has_changed = true;
        return 0;
    }
    const enum ownership_verdict verdict = ownership_review(&review, &change);
    struct ownership_finding *findings[] = {[OWNERSHIP_UNDECIDED] = &r->result.undecided,
                                            [OWNERSHIP_LOST] = &r->result.lost,
                                            [OWNERSHIP_DOUBLED] = &r->result.doubled,
                                            [OWNERSHIP_KEPT] = &r->result.kept};
    if (findings[verdict])
        finding_add(r, findings[verdict], i, change.peer);
    if (verdict != OWNERSHIP_CHANGE)
        return 0;
    return change.action == OWNERSHIP_PURGE && backup_is_in_use(r->view) ? copy_expire(r, i, &change)
                                                                         : change_commit(r, i, &change);
}

static int round_run(struct round *r)
{
    for (;;) {
        page_next(r);
        int rc = page_ask(r);
        for (size_t i = 0; i < r->count && rc == 0; i++)
            rc = domain_review(r, i);
        if (rc || r->count < OWNERSHIP_PAGE)
            return rc;
        store_view_close(&r->view);
        if ((rc = frame_sleep(r->job, r->result.unconfirmed ? 0 : PAGE_PAUSE_MS)) != 0 || (rc = view_open(r)) != 0)
            return rc;
    }
}

/* Even a restored cluster without domains waits for every peer: it may have received some since the backup. */
static void unreachable_await(struct round *r)
{
    for (unsigned p = 0; p < r->peer_count; p++)
        if (r->is_unreachable[p])
            finding_add(r, &r->result.undecided, 0, r->peers[p].cluster);
}

int ownership_survey(struct frame *job, bool ignores_unreachable, struct ownership_survey *survey_r)
{
    enum { ROUNDS_MAX = 4 };
    uint64_t previous = 0;
    for (unsigned n = 1;; n++) {
        struct round *r;
        int rc = round_new(job, &r);
        r->ignores_unreachable = ignores_unreachable && r->result.unconfirmed;
        rc = rc ? rc : round_run(r);
        if (rc == 0 && r->result.unconfirmed && !r->ignores_unreachable)
            unreachable_await(r);
        *survey_r = r->result;
        const bool may_confirm = rc == 0 && r->result.unconfirmed && r->result.undecided.count == 0;
        survey_r->is_agreed = may_confirm && n > 1 && r->digest == previous && !r->has_changed;
        previous = r->digest;
        round_free(r);
        if (!may_confirm || survey_r->is_agreed || n == ROUNDS_MAX)
            return rc;
    }
}

int ownership_ask(struct frame *job, struct slice domain, struct ownership_answer answers[PAIR_PEERS_MAX],
                  struct ownership_review *review_r)
{
    struct round *r;
    int rc = round_new(job, &r);
    if (rc == 0) {
        const struct ownership o = store_ownership(r->view, domain);
        record_add(r, domain, &o);
        rc = page_ask(r);
    }
    if (rc == 0)
        *review_r = review_of(r, 0, answers);
    round_free(r);
    return rc;
}
