/* Both ends of ADDRESS_CHANGE_METHOD (address_changes.h). Main loop, unless noted. */
#include "node/pairing/move/address_changes.h"

#include "base/arena_take.h"
#include "base/json.h"
#include "base/log.h"
#include "node/identity/references/referrers.h"
#include "node/pairing/ownership/survey.h"
#include "replication/replication.h"
#include "store/address.h"
#include "store/attribute_value.h"
#include "store/command_of.h"
#include "store/domains.h"
#include "store/removal.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    RETRY_MS = 500,
    LATE_MS = 2000, /* less than a removal waits for the peers, so the address has no new owner before */
    LAG_SIZE = 16,
    LAGS_MAX = 32,
    NAME_SIZE = 64,
    NAMED_MAX = 20,
};

/* ---- what a peer has not followed. Any thread ---- */

/* The attribute that has the peer's latest lags, oldest first: for each, when a change was made and when the peer had it, as u64. */
static const char *lags_name(uint64_t cluster, char name[NAME_SIZE])
{
    (void)snprintf(name, NAME_SIZE, "pair.lag/%016" PRIx64, cluster);
    return name;
}

static struct slice lags_get(struct store_view *v, uint64_t cluster)
{
    char name[NAME_SIZE];
    const struct slice lags = attribute_value(v, owner_cluster(), lags_name(cluster, name));
    return slice_first(lags, lags.n - lags.n % LAG_SIZE);
}

static void lag_append(struct buf *out, struct slice lags, uint64_t from_ms, uint64_t until_ms)
{
    if (lags.n > 0 && get_le64(lags.p + lags.n - LAG_SIZE / 2) >= from_ms) {
        lags.n -= LAG_SIZE;
        from_ms = get_le64(lags.p + lags.n);
    }
    buf_append_slice(out, lags.n < (size_t)LAGS_MAX * LAG_SIZE ? lags : slice_from(lags, LAG_SIZE));
    buf_put_u64(out, from_ms);
    buf_put_u64(out, until_ms);
}

int64_t address_changes_known_until(struct store_view *v, uint64_t cluster, int64_t time_ms)
{
    struct address_change oldest;
    const struct address_change_row row = store_address_change_first(v, cluster);
    if (row.cluster == cluster && address_change_read(row.value, &oldest) && oldest.time_ms <= time_ms)
        time_ms = oldest.time_ms - 1;
    for (struct reader in = {.in = lags_get(v, cluster)}; in.in.n > 0;) {
        const int64_t from_ms = (int64_t)read_u64(&in), until_ms = (int64_t)read_u64(&in);
        if (from_ms <= time_ms && time_ms <= until_ms)
            return from_ms - 1;
    }
    return time_ms;
}

struct names {
    struct buf text;
    unsigned n;
};

static bool name_add(void *arg, struct slice, struct slice value)
{
    struct names *names = arg;
    struct address_change c;
    if (!address_change_read(value, &c) || c.kind == ADDRESS_RETURNED)
        return true;
    buf_append_str(&names->text, names->n ? ", " : "");
    buf_append_slice(&names->text, names->n < NAMED_MAX ? c.address : SLICE_LITERAL("and others"));
    return names->n++ < NAMED_MAX;
}

struct slice address_changes_pending(struct store_view *v, struct arena *a, uint64_t cluster)
{
    char prefix[NAME_SIZE];
    struct names names = {0};
    (void)snprintf(prefix, sizeof prefix, ADDRESS_CHANGE_PREFIX "%016" PRIx64 "/", cluster);
    store_attribute_each(v, owner_cluster(), slice_str(prefix), SLICE_LITERAL(""), name_add, &names);
    return arena_take(a, &names.text);
}

/* ---- sending ---- */

static int row_send(struct frame *job, uint64_t cluster, struct slice value)
{
    AUTO(pair_call) call = {.cluster = cluster, .method = ADDRESS_CHANGE_METHOD, .request = value};
    return pair_job_call(job, &call);
}

/* Sends the row unless the pairing is revoked, and removes it. Closes the view. */
static int row_pass(struct frame *job, struct store_view *v, const struct address_change_row *row)
{
    char name[NAME_SIZE];
    Merlion__Command command;
    AUTO_ARENA arena = {};
    struct address_change change;
    const struct slice value = arena_copy(&arena, row->value), lags = arena_copy(&arena, lags_get(v, row->cluster));
    const bool is_paired = pair_peer_get(v, row->cluster, &(struct pair_peer){0}) == 0;
    const struct pair_peer peer = ownership_cluster(v, row->cluster);
    store_view_close(&v);
    const bool is_valid = address_change_read(value, &change);
    if (!is_paired && is_valid)
        log_event(LOG_WARN, "paired cluster keeps its references", LOG_S("peer", peer.name),
                  LOG_B("address", change.address), LOG_S("why", "the pairing was revoked"));
    int rc = is_paired ? row_send(job, peer.cluster, value) : 0;
    const int64_t now_ms = replication_time_ms(job->services->replication);
    Merlion__AttributesSet *set = attributes_command(&arena, &command);
    attributes_command_add(&arena, set, owner_cluster(), slice_str(row->name), SLICE_LITERAL(""));
    if (is_paired && is_valid && now_ms - change.time_ms > LATE_MS) {
        struct buf longer = {0};
        lag_append(&longer, lags, (uint64_t)change.time_ms, (uint64_t)now_ms);
        attributes_command_add(&arena, set, owner_cluster(), slice_str(lags_name(row->cluster, name)),
                               arena_take(&arena, &longer));
        set->changes[1]->optional = true; /* the cluster may have too many attributes */
    }
    if (rc == 0)
        rc = frame_commit(job, &command, NULL, NULL);
    return rc;
}

static void send_run(struct frame *job, void *arg)
{
    struct background_job *owner = arg;
    struct store_view *v;
    int failure = 0;
    for (uint64_t from = 1;
         from && failure != ERR_CANCELED && background_may_continue(owner) && frame_sync_view(job, &v) == 0;) {
        const struct address_change_row row = store_address_change_first(v, from);
        if (!row.cluster) {
            store_view_close(&v);
            break;
        }
        const int rc = row_pass(job, v, &row);
        if (rc) {
            from = row.cluster + 1;
            failure = rc;
        }
    }
    if (failure)
        owner->rest_ms = RETRY_MS;
    background_finish(owner, failure);
}

int address_changes_run(struct background_job *job)
{
    struct store_view *v;
    int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    const bool has_work = store_address_change_first(v, 1).cluster != 0;
    store_view_close(&v);
    if (has_work)
        pair_job_start(job->services, send_run, job);
    return has_work ? BACKGROUND_PENDING : 0;
}

/* ---- receiving ---- */

struct follow {
    struct pair_request *request;
    struct arena arena;
    struct address_change change; /* in one spelling */
    json_t *referrers;
};

/* A referrer that has gone meanwhile is no error. */
static int commit(struct follow *f, const Merlion__Command *command)
{
    const int rc = frame_commit(f->request->job, command, NULL, &f->request->why);
    return rc == ERR_NOTFOUND ? 0 : rc;
}

static int owner_follow(struct follow *f, struct attribute_owner owner)
{
    Merlion__Command command;
    AUTO_BUF value = {};
    address_change_write(&value, &f->change);
    attributes_command_add(&f->arena, attributes_command(&f->arena, &command), owner,
                           SLICE_LITERAL(ADDRESS_CHANGE_APPLY), buf_slice(&value));
    return commit(f, &command);
}

static int referrer_follow(struct follow *f, const json_t *referrer)
{
    const char *kind = json_get_string(referrer, "kind");
    const struct slice name = json_get_slice(referrer, "name");
    if (strcmp(kind, "alias") == 0)
        return owner_follow(f, owner_alias(name));
    if (strcmp(kind, "catch-all") == 0)
        return owner_follow(f, owner_domain(name));
    Merlion__ForwardRetarget forward = MERLION__FORWARD_RETARGET__INIT;
    Merlion__Command command = COMMAND_OF(FORWARD_RETARGET, forward_retarget, &forward);
    forward.account = json_get_u64(referrer, "id");
    forward.from = arena_str(&f->arena, f->change.address);
    forward.to = arena_str(&f->arena, f->change.new_address);
    return strcmp(kind, "forward") == 0 ? commit(f, &command) : 0;
}

/* Another thread. */
static void referrers_search(void *arg)
{
    struct follow *f = arg;
    f->referrers = referrers_find_with_lists(f->request->services->store, arena_str(&f->arena, f->change.address));
}

static bool is_domain_name(struct slice name)
{
    return slice_find(name, '@') == name.n;
}

/* The route of a domain that is new, or whose copy has just been purged, is not known yet. The caller could claim it anyway. */
static bool is_callers(const struct follow *f, struct store_view *v, struct slice name)
{
    const struct pair_route route = pair_route_find(v, is_domain_name(name) ? name : address_domain(name));
    return route.place == PAIR_UNKNOWN || route.cluster == f->request->cluster;
}

/* A sweep that is still running would undo a return or a rename, so these wait for it. All changes wait for a domain's
 * rename, because references may still have its old name. */
static int spelling_follow(struct follow *f)
{
    struct pair_request *r = f->request;
    const struct address_change *c = &f->change;
    const bool is_rename = c->kind == ADDRESS_RENAMED, is_domain = address_change_is_of_domain(c->kind);
    struct store_domain_rename running;
    struct store_view *v;
    int rc = frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    const bool applies =
        is_callers(f, v, c->address) && (!(is_rename || is_domain) || is_callers(f, v, c->new_address));
    if (((is_rename || c->kind == ADDRESS_RETURNED) &&
         store_removal_pending(v, is_rename ? c->new_address : c->address)) ||
        (store_domain_rename_get(v, &running) &&
         slice_eq(running.to, is_domain_name(c->address) ? c->address : address_domain(c->address))))
        rc = ERR_BUSY;
    const bool lacks_route = is_domain && pair_route_find(v, c->new_address).place == PAIR_UNKNOWN;
    store_view_close(&v);
    if (rc == 0 && lacks_route && pair_peer_has_domain(r->job, r->cluster, c->new_address))
        rc = ERR_BUSY; /* until the next poll, mail for the new name would go to its MX */
    if (rc || !applies)
        return rc;
    rc = is_rename ? pair_job_work(r->job, 1, referrers_search, f) : 0;
    for (size_t i = 0; rc == 0 && i < json_array_size(f->referrers); i++)
        rc = referrer_follow(f, json_array_get(f->referrers, i));
    json_decref(PTR_TAKE(f->referrers));
    return rc ? rc : owner_follow(f, owner_cluster());
}

int address_change_serve(struct pair_request *r)
{
    struct address_change given;
    if (!address_change_read(r->payload, &given))
        return err_set(&r->why, ERR_VERSION, "the other cluster does not know this kind of change");
    const struct slice local = slice_first(given.address, slice_find(given.address, '@'));
    struct follow f = {.request = r,
                       .change = {.kind = given.kind, .number = given.number, .new_address = given.new_address}};
    int rc = 0;
    if (address_change_is_of_domain(given.kind) || is_domain_name(given.address)) {
        f.change.address = given.address;
        rc = spelling_follow(&f);
        arena_close(&f.arena);
        return rc;
    }
    for (struct slice domain = address_domain(given.address); rc == 0 && domain.n > 0;
         domain = slice_word(&given.domain_aliases)) {
        AUTO_BUF spelling = {};
        buf_printf(&spelling, "%.*s@%.*s", (int)local.n, local.p, (int)domain.n, domain.p);
        if (store_address_form(&f.arena, arena_copy(&f.arena, buf_slice(&spelling)), &f.change.address))
            rc = spelling_follow(&f);
    }
    arena_close(&f.arena);
    return rc;
}
