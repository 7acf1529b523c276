/* Who is on a list that is too long to be looked through on the loop. */
#include "base/inside.h"
#include "base/unzeroed.h"
#include "node/transport/delivery/delivery.h"
#include "node/identity/directory/directory.h"
#include "node/transport/outbound/forward.h"
#include "node/core/runtime/address.h"
#include "node/transport/senders/policy.h"
#include "store/domain_limits.h"
#include "store/ownership.h"
#include "store/postmaster.h"
#include "store/subaddress.h"

#include <stdio.h>

struct list_job {
    struct compute_job job;
    struct backend_list *op;
    struct store *store;
    struct store_list *list;
    struct list_gate gate;
    struct arena arena;
    struct resolve_foreign elsewhere;
    char address[ADDRESS_TEXT_MAX];
    int status;
};

static const enum recipient_kind recipient_kinds[] = {
    [RESOLVE_LOCAL] = RECIPIENT_LOCAL,         [RESOLVE_UNKNOWN] = RECIPIENT_UNKNOWN,
    [RESOLVE_FOREIGN] = RECIPIENT_FOREIGN,     [RESOLVE_LOCKED] = RECIPIENT_LOCKED,
    [RESOLVE_OVERQUOTA] = RECIPIENT_OVERQUOTA, [RESOLVE_MANY] = RECIPIENT_MANY,
    [RESOLVE_HIDDEN] = RECIPIENT_UNSURE,
};

static void found(struct store_list **l, const struct resolve_foreign *elsewhere, struct recipient *r)
{
    _Static_assert(sizeof elsewhere->text <= RECIPIENT_FOREIGN_BYTES, "what the store finds fits");
    r->journaled = store_list_journaled(*l);
    const bool awaits_postmaster = store_list_awaits_postmaster(*l);
    r->kind = recipient_kinds[store_list_end(l, &r->accounts, &r->n)];
    if (awaits_postmaster && r->kind != RECIPIENT_MANY) /* RFC 5321 4.5.1: it must not bounce */
        r->kind = RECIPIENT_UNASSIGNED;
    memcpy(r->foreign, elsewhere->text, elsewhere->n);
    r->foreign_bytes = elsewhere->n;
    r->foreign_n = elsewhere->count;
    r->crossed = elsewhere->crossed;
    r->is_alias = r->n > 0;
}

/* What comes back for a sender whose mail was sent on: he is elsewhere, and gets it. */
static void sender_found(const char *sender, struct recipient *r)
{
    r->kind = RECIPIENT_LOCAL;
    r->foreign_n = 1;
    r->foreign_bytes = strlen(sender) + 1;
    memcpy(r->foreign, sender, r->foreign_bytes);
}

/* RFC 5321 4.5.1: postmaster at an address literal of this machine is plain "postmaster". Other addresses stay as they are. */
static struct slice own_literal_strip(struct slice address)
{
    struct slice prefix = SLICE_LITERAL("postmaster@["), tag = SLICE_LITERAL("IPv6:");
    char text[ADDRESS_TEXT_MAX];

    if (!slice_istarts(address, prefix))
        return address;
    struct slice literal = slice_from(address, prefix.n);
    literal = slice_from(literal, slice_istarts(literal, tag) ? tag.n : 0);
    snprintf(text, sizeof text, "%.*s", (int)slice_find(literal, ']'), (const char *)literal.p);
    return inside_machine(text) ? SLICE_LITERAL("postmaster") : address;
}

/* mailctl domain suspend --defer-mail. RFC 5321 4.5.1: the postmaster stays reachable, and so does abuse@. */
static bool is_deferred(struct store_view *v, struct slice address)
{
    AUTO_ARENA arena = {};
    struct slice canonical;
    bool deferred = false;
    if (store_attributes_in_use(v, OWNER_DOMAIN) && store_address_form(&arena, address, &canonical)) {
        size_t at = slice_find(canonical, '@');
        deferred = !slice_eq(slice_first(canonical, at), SLICE_LITERAL("postmaster")) &&
                   !slice_eq(slice_first(canonical, at), SLICE_LITERAL("abuse")) &&
                   store_domain_suspension(v, slice_from(canonical, at + 1)) == DOMAIN_SUSPENDED_DEFER;
    }
    return deferred;
}

bool backend_sender_suspended(struct backend *b, struct slice address)
{
    AUTO_VIEW v = nullptr;
    AUTO_ARENA arena = {};
    struct slice canonical;
    char text[ADDRESS_TEXT_MAX];
    if (store_view_open(worker_of(b)->services->store, &v))
        return false; /* without a view, no sender is allowed either */
    return store_attributes_in_use(v, OWNER_DOMAIN) &&
           store_address_form(&arena, slice_str(address_ascii(address, text)), &canonical) &&
           store_domain_suspension(v, slice_from(canonical, slice_find(canonical, '@') + 1)) != DOMAIN_ACTIVE;
}

static bool is_users_own(struct store_view *v, struct slice address)
{
    char text[ADDRESS_TEXT_MAX];
    uint8_t owner[SUBADDRESS_MAX];
    struct slice targets;
    address = store_address_owner(v, slice_str(address_to_find(v, address, text)), owner);
    return address.n > 0 && store_alias_find(v, address, &targets) != 0;
}

void backend_recipient(struct backend *b, struct slice address, struct recipient *r)
{
    AUTO_VIEW v = nullptr;
    char sender[SRS_ADDRESS_MAX];
    struct resolve_foreign elsewhere UNZEROED;
    r->kind = RECIPIENT_UNSURE; /* no view is no reason to send mail back */
    if (store_view_open(worker_of(b)->services->store, &v))
        return;
    if (store_ownership_in_use(v) && store_unconfirmed(v)) /* a paired cluster may know the recipient */
        return;
    enum srs back = forward_back(worker_of(b)->services->replication, v, address, sender);
    if (back == SRS_WRONG) {
        r->kind = RECIPIENT_UNKNOWN;
        return;
    }
    if (back == SRS_GOOD)
        address = slice_str(sender);
    if (is_deferred(v, address)) {
        r->kind = RECIPIENT_SUSPENDED;
        return;
    }
    struct store_list *l = directory_list_begin(v, own_literal_strip(address), RECIPIENT_ACCOUNTS_MAX, &elsewhere);
    struct list_gate gate;
    struct arena arena = {0};
    sender_gate_init(&gate, v, &arena, r->sender, GATE_LOOKUPS_LOOP);
    store_list_gate_set(l, &gate);
    bool more = store_list_go_on(l, v) || gate.exhausted;
    found(&l, &elsewhere, r);
    r->is_alias = r->is_alias && !is_users_own(v, address);
    if (!more)
        sender_recipient_check(v, &gate, own_literal_strip(address), r);
    if (r->kind == RECIPIENT_UNKNOWN && directory_is_outdated(v, address))
        r->kind = RECIPIENT_UNSURE;
    arena_close(&arena);
    store_view_close(&v);
    if (more) {
        mem_free(PTR_TAKE(r->accounts));
        r->n = 0;
        r->kind = RECIPIENT_MANY;
    } else if (back == SRS_GOOD && r->kind == RECIPIENT_FOREIGN) {
        sender_found(sender, r);
    }
}

static void list_work(struct compute_job *job)
{
    struct list_job *j = container_of(job, struct list_job, job);
    AUTO_VIEW v = nullptr;
    j->status = store_view_open(j->store, &v);
    job->more = false;
    if (j->status)
        return;
    if (!j->list) {
        j->list =
            directory_list_begin(v, own_literal_strip(slice_str(j->address)), MESSAGE_ACCOUNTS_MAX, &j->elsewhere);
        sender_gate_init(&j->gate, v, &j->arena, j->op->found.sender, GATE_LOOKUPS_POOL);
        store_list_gate_set(j->list, &j->gate);
    }
    job->more = store_list_go_on(j->list, v);
    if (!job->more) {
        found(&j->list, &j->elsewhere, &j->op->found);
        sender_recipient_check(v, &j->gate, own_literal_strip(slice_str(j->address)), &j->op->found);
    }
}

static void list_done(struct task *t)
{
    struct list_job *j = container_of(t, struct list_job, job.task);
    struct backend_list *op = j->op;
    if (j->list)
        found(&j->list, &j->elsewhere, &op->found);
    op->op.status = j->job.dropped ? ERR_CANCELED : j->status ? ERR_UNAVAILABLE : 0;
    op->op.client->used_us += j->job.used_us;
    arena_close(&j->arena);
    mem_free(j);
    op->op.done(&op->op);
}

bool backend_screen(struct backend *b, struct sender_screening *s)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(worker_of(b)->services->store, &v)) {
        s->status = ERR_UNAVAILABLE;
        return false;
    }
    return sender_screen_step(v, worker_of(b)->services->colleague_names, s);
}

void backend_list(struct backend *b, struct backend_list *op)
{
    struct worker_backend *w = worker_of(b);
    struct list_job *j = mem_zalloc(sizeof *j);
    char text[ADDRESS_TEXT_MAX];
    j->op = op;
    j->store = w->services->store;
    snprintf(j->address, sizeof j->address, "%s", address_ascii(op->address, text));
    backend_job_init(&j->job, w, &op->op);
    j->job.task.run = list_done;
    j->job.work = list_work;
    compute_submit(w->services->compute, &j->job);
}
