/* Both ends of ADDRESS_CHANGE_METHOD (address_changes.h). Main loop, unless noted. */
#include "node/pairing/move/address_changes.h"

#include "base/json.h"
#include "base/log.h"
#include "node/identity/references/referrers.h"
#include "node/pairing/ownership/survey.h"
#include "store/address.h"
#include "store/removal.h"

enum { RETRY_MS = 500 };

/* ---- sending ---- */

/* A change is dropped if the peer cannot take it: applied after its upgrade, it would remove references to a later owner. */
static int row_send(struct frame *job, const struct pair_peer *peer, bool is_paired, struct slice value)
{
    struct address_change change;
    struct pair_call call = {.cluster = peer->cluster, .method = ADDRESS_CHANGE_METHOD, .request = value};
    const int rc = is_paired ? pair_job_call(job, &call) : err_set(&call.why, ERR_VERSION, "the pairing was revoked");
    buf_close(&call.reply);
    if (rc != ERR_VERSION)
        return rc;
    if (address_change_read(value, &change))
        log_event(LOG_WARN, "paired cluster keeps its references", LOG_S("peer", peer->name),
                  LOG_B("address", change.address), LOG_S("why", call.why.text));
    return 0;
}

static void send_run(struct frame *job, void *arg)
{
    struct background_job *owner = arg;
    struct arena arena = {0};
    struct store_view *v;
    int failure = 0;
    for (uint64_t from = 1;
         from && failure != ERR_CANCELED && background_may_continue(owner) && frame_sync_view(job, &v) == 0;) {
        Merlion__Command removal;
        const struct address_change_row row = store_address_change_first(v, from);
        const struct slice value = arena_copy(&arena, row.value);
        const bool is_paired = pair_peer_get(v, row.cluster, &(struct pair_peer){0}) == 0;
        const struct pair_peer peer = ownership_cluster(v, row.cluster);
        store_view_close(&v);
        if (!row.cluster)
            break;
        attributes_command_add(&arena, attributes_command(&arena, &removal), owner_cluster(), slice_str(row.name),
                               SLICE_LITERAL(""));
        int rc = row_send(job, &peer, is_paired, value);
        if (rc == 0)
            rc = frame_commit(job, &removal, NULL, NULL);
        if (rc) {
            failure = rc;
            from = row.cluster + 1;
        }
        arena_reset(&arena);
    }
    arena_close(&arena);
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
    struct buf value = {0};
    address_change_write(&value, &f->change);
    attributes_command_add(&f->arena, attributes_command(&f->arena, &command), owner,
                           SLICE_LITERAL(ADDRESS_CHANGE_APPLY), buf_slice(&value));
    buf_close(&value);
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
    Merlion__Command command = MERLION__COMMAND__INIT;
    command.op_case = MERLION__COMMAND__OP_FORWARD_RETARGET;
    command.forward_retarget = &forward;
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

/* The route of a domain that is new, or whose copy has just been purged, is not known yet. The caller could claim it anyway. */
static bool is_callers(const struct follow *f, struct store_view *v, struct slice address)
{
    const struct pair_route route = pair_route_find(v, address_domain(address));
    return route.place == PAIR_UNKNOWN || route.cluster == f->request->cluster;
}

/* A sweep that is still running would undo a return or a rename, so these wait for it. */
static int spelling_follow(struct follow *f)
{
    struct pair_request *r = f->request;
    const struct address_change *c = &f->change;
    const bool is_rename = c->kind == ADDRESS_RENAMED;
    struct store_view *v;
    int rc = frame_sync_view(r->job, &v);
    if (rc)
        return rc;
    const bool applies = is_callers(f, v, c->address) && (!is_rename || is_callers(f, v, c->new_address));
    if (store_view_format(v) < STORE_FORMAT_ADDRESS_CHANGE)
        rc = err_set(&r->why, ERR_VERSION, "the other cluster's upgrade is not finalized");
    else if ((is_rename || c->kind == ADDRESS_RETURNED) &&
             store_removal_pending(v, is_rename ? c->new_address : c->address))
        rc = ERR_BUSY;
    store_view_close(&v);
    if (rc || !applies)
        return rc;
    rc = is_rename ? pair_job_work(r->job, 1, referrers_search, f) : 0;
    for (size_t i = 0; rc == 0 && i < json_array_size(f->referrers); i++)
        rc = referrer_follow(f, json_array_get(f->referrers, i));
    json_decref(f->referrers);
    f->referrers = NULL;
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
    for (struct slice domain = address_domain(given.address); rc == 0 && domain.n > 0;
         domain = slice_word(&given.domain_aliases)) {
        struct buf spelling = {0};
        buf_printf(&spelling, "%.*s@%.*s", (int)local.n, local.p, (int)domain.n, domain.p);
        if (store_address_form(&f.arena, arena_copy(&f.arena, buf_slice(&spelling)), &f.change.address))
            rc = spelling_follow(&f);
        buf_close(&spelling);
    }
    arena_close(&f.arena);
    return rc;
}
