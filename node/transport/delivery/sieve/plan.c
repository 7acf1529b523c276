/* Builds a plan: goes through the accounts, and for each one through its visits and the messages that they create, until the
 * command is full. On the compute pool or the session's worker. */
#include "node/transport/delivery/sieve/internal.h"

#include "node/transport/senders/impostor.h"
#include "protocol/backend_delivery.h"
#include "protocol/mime/from_rewrite.h"
#include "protocol/mime/text.h"

enum {
    /* The rest of COMMAND_MAX is for the summaries of the message and its journal report, and for its remote recipients. */
    COMMAND_BYTES_MAX = 1 << 20,
    /* These two limit a plan unless it is all for one recipient. */
    BODY_BYTES_MAX = 8 << 20, /* of new messages */
    WEIGHT_MAX = 250, /* other writes wait while the command is applied, which takes some 10 ms at this weight */
};

void *plan_array_grow(struct sieve_delivery *d, const void *items, size_t n, size_t more, size_t size)
{
    void *grown = arena_array(&d->arena, n + more, size);
    return n ? memcpy(grown, items, n * size) : grown;
}

/* ---- visits and bodies ---- */

struct visit *plan_visit_add(struct sieve_delivery *d, struct visit *parent)
{
    if (parent && (parent->depth == VISIT_DEPTH_MAX || d->visit_n - d->root_visit == VISITS_MAX))
        return NULL;
    struct visit *v = arena_alloc(&d->arena, sizeof *v);
    *v = (struct visit){.target = d->next, .parent = parent, .depth = parent ? parent->depth + 1 : 0};
    v->fate = &v->own_fate;
    ARRAY_GROW(d->visits, d->visit_n, d->visit_cap, 4);
    d->visits[d->visit_n++] = v;
    return v;
}

struct plan_body *plan_body_add(struct sieve_delivery *d)
{
    struct plan_body *b = arena_alloc(&d->arena, sizeof *b);
    ARRAY_GROW(d->bodies, d->body_n, d->body_cap, 4);
    d->bodies[d->body_n++] = b;
    b->number = (unsigned)d->body_n;
    b->delivery = d;
    return b;
}

/* Takes over the header. */
static struct plan_body *body_with_header(struct sieve_delivery *d, struct sieve_blob *source, struct buf *header)
{
    struct body_hash hash = body_hash_of(buf_slice(header));
    for (size_t i = 0; i < d->body_n; i++)
        if (d->bodies[i]->blob.source == source && body_hash_eq(&d->bodies[i]->header, &hash)) {
            buf_close(header);
            return d->bodies[i];
        }
    struct plan_body *b = plan_body_add(d);
    b->header = hash;
    sieve_blob_init_edited(&b->blob, source, header);
    return b;
}

/* Return-Path stays the first field. */
static void from_rewrite(struct buf *header, struct slice user)
{
    struct buf out = {0};
    struct header_field first;
    size_t at = 0;
    if (header_next(buf_slice(header), &at, &first) && slice_ieq(first.name, SLICE_LITERAL("Return-Path")))
        buf_append_slice(&out, first.line);
    header_from_rewrite(buf_slice(header), user, FROM_VIA, &out);
    buf_close(header);
    *header = out;
}

static struct plan_body *body_edited(struct sieve_delivery *d, const struct visit *v, uint32_t edits, bool names_user)
{
    struct buf header = {0};
    size_t before = d->body_n;
    if (d->edited_n > EDITED_COPIES_MAX) /* the recipient's effects are going to be dropped */
        return v->body;
    sieve_view_header_write(d->evaluation.view, edits, &header);
    if (names_user)
        from_rewrite(&header, v->user);
    struct plan_body *b = body_with_header(d, &v->body->blob, &header);
    d->edited_n += d->body_n > before;
    return b;
}

struct plan_body *plan_body_edited(struct sieve_delivery *d, const struct visit *v, uint32_t edits)
{
    return body_edited(d, v, edits, false);
}

struct plan_body *plan_body_rewritten(struct sieve_delivery *d, const struct visit *v, uint32_t edits)
{
    return body_edited(d, v, edits, true);
}

static void bodies_truncate(struct sieve_delivery *d, size_t n)
{
    while (d->body_n > n) {
        struct plan_body *b = d->bodies[--d->body_n];
        if (b->inline_bytes)
            rides_end(&d->services->rides, b->inline_bytes);
        sieve_blob_close(&b->blob);
    }
    d->built = n;
}

void plan_clear(struct sieve_delivery *d)
{
    evaluation_close(&d->evaluation);
    bodies_truncate(d, 0);
    arena_reset(&d->arena);
    d->visit_n = d->visited = 0;
    d->size = (struct plan_size){0};
    d->in_root = false;
    d->status = 0;
}

static void visit_end(struct sieve_delivery *d, struct visit *v)
{
    d->visited++;
    if (!v->effects)
        overlap_accept(v);
    if (!v->parent || !v->effects)
        return;
    Merlion__Deliver *deliver = v->parent->effects->sends[v->send]->deliver;
    v->position = deliver->n_sieve;
    deliver->sieve[deliver->n_sieve++] = v->effects;
}

/* ---- one recipient ---- */

bool sieve_target_applies(struct store_view *v, const struct write *w, unsigned target)
{
    const struct delivery_target *t = &w->envelope->targets[target];
    if (t->dropped)
        return true;
    return t->address && (store_sieve_applies(v, w->accounts[target]) || t->needs_original || t->impostor.edits_header);
}

static void root_begin(struct sieve_delivery *d)
{
    const struct write *w = d->config.write;
    d->in_root = true;
    d->needs_original = w->envelope->targets[d->next].needs_original;
    d->needs_mark = w->envelope->targets[d->next].impostor.edits_header;
    d->root_visit = d->visit_n;
    d->root_body = d->body_n;
    d->edited_n = 0;
    struct visit *v = plan_visit_add(d, NULL);
    v->account = w->accounts[d->next];
    v->body = &d->original;
    v->from = w->sender;
    v->to = slice_str(w->envelope->targets[d->next].address);
    v->junk = w->envelope->junk || w->envelope->targets[d->next].junk;
    v->sender_verified = w->envelope->sender_verified;
    overlap_root_begin(d, v);
}

static void root_fail(struct sieve_delivery *d, const char *error)
{
    overlap_root_drop(d);
    struct visit *v = d->visits[d->root_visit];
    bodies_truncate(d, v->body->number > d->root_body ? v->body->number : d->root_body);
    d->visit_n = d->visited = d->root_visit + 1;
    d->edited_n = 0;
    effects_fail(d, v, error);
}

/* Where the effects name no version of the message, they mean the one that arrived, not the marked one. */
static void root_mark_keep(struct sieve_delivery *d)
{
    struct visit *v = d->visits[d->root_visit];
    if (v->body != &d->original)
        effects_body_set(d, v, v->body);
}

static struct plan_size root_size(const struct sieve_delivery *d)
{
    const Merlion__SieveEffects *effects = d->visits[d->root_visit]->effects;
    struct plan_size size = {0};
    if (!effects)
        return size;
    size.weight = store_sieve_weight(effects);
    size.command_bytes = merlion__sieve_effects__get_packed_size(effects);
    for (size_t i = d->root_visit; i < d->visit_n; i++) {
        const Merlion__SieveEffects *e = d->visits[i]->effects;
        if (e && e->n_relies_on) /* overlap_plan_end may add a keep */
            size.weight += 1 + (e->fallback ? e->fallback->n_keywords : 0);
    }
    for (size_t i = d->root_body; i < d->body_n; i++) {
        size.command_bytes += d->bodies[i]->blob.summary.n;
        size.body_bytes += d->bodies[i]->blob.size;
    }
    return size;
}

static bool fits_command(const struct plan_size *size)
{
    return size->weight <= SIEVE_WEIGHT_MAX && size->command_bytes <= COMMAND_BYTES_MAX;
}

/* A recipient that does not fit ends the plan, and is evaluated again for the next one. */
static void root_end(struct sieve_delivery *d)
{
    root_mark_keep(d);
    struct plan_size own = root_size(d);
    if (!fits_command(&own)) {
        root_fail(d, "the actions are too many or too large for one delivery");
        root_mark_keep(d);
        own = root_size(d);
    }
    const struct plan_size sum = {d->size.weight + own.weight, d->size.command_bytes + own.command_bytes,
                                  d->size.body_bytes + own.body_bytes};
    bool fits_memory = own.body_bytes == 0 || d->size.body_bytes == 0 || sum.body_bytes <= BODY_BYTES_MAX;
    bool fits_time = own.weight == 0 || d->size.weight == 0 || sum.weight <= WEIGHT_MAX;
    d->in_root = false;
    if (fits_command(&sum) && fits_memory && fits_time) {
        d->size = sum;
        d->next++;
        return;
    }
    overlap_root_drop(d);
    bodies_truncate(d, d->root_body);
    d->visit_n = d->visited = d->root_visit;
    d->end = d->next;
}

/* Gives the recipient's copies a version of the message that names its addresses. Members of one list share it. */
static void root_original_add(struct sieve_delivery *d)
{
    const struct delivery_target *t = &d->config.write->envelope->targets[d->next];
    struct visit *v = d->visits[d->root_visit];
    struct buf header = {0};
    d->needs_original = false;
    if (v->effects && v->effects->n_stores == 0)
        return;
    d->status = sieve_blob_parse(&v->body->blob);
    if (d->status)
        return;
    buf_printf(&header, ORIGINAL_TO_FORMAT, t->address);
    for (unsigned i = 1; i < t->address_n; i++)
        buf_printf(&header, ORIGINAL_TO_FORMAT, t->addresses[i].text);
    buf_append_slice(&header, sieve_message_header(v->body->blob.message));
    effects_body_set(d, v, body_with_header(d, &v->body->blob, &header));
    d->needs_pool = d->on_loop && d->built < d->body_n;
}

/* Replaces the message for this recipient before any script sees it. Recipients with the same mark share the version. */
static void root_mark_add(struct sieve_delivery *d)
{
    struct visit *v = d->visits[d->root_visit];
    struct buf header = {0};
    d->needs_mark = false;
    d->status = sieve_blob_parse(&v->body->blob);
    if (d->status)
        return;
    impostor_header_write(d->store, v->account, d->config.write->envelope->targets[d->next].impostor,
                          sieve_message_header(v->body->blob.message), &header);
    v->body = body_with_header(d, &v->body->blob, &header);
    d->needs_pool = d->on_loop && d->built < d->body_n;
}

static void root_step(struct sieve_delivery *d)
{
    if (d->needs_mark) {
        root_mark_add(d);
    } else if (d->edited_n > EDITED_COPIES_MAX) {
        root_fail(d, "header edits create more than 4 versions of the message");
    } else if (d->built < d->body_n) {
        struct sieve_blob *blob = &d->bodies[d->built]->blob;
        d->status = sieve_blob_build(blob, d->services->blobs);
        d->built += blob->stage == NULL;
    } else if (d->visited < d->visit_n) {
        struct visit *v = d->visits[d->visited];
        if (evaluate_step(d, v))
            visit_end(d, v);
    } else if (d->needs_original) {
        root_original_add(d);
    } else {
        root_end(d);
    }
}

bool plan_step(struct sieve_delivery *d)
{
    const struct write *w = d->config.write;
    if (d->in_root)
        root_step(d);
    else if (!sieve_target_applies(d->store, w, d->next))
        d->next++;
    else if (d->on_loop || d->job.account == w->accounts[d->next])
        root_begin(d);
    else
        return false;
    if (d->status == 0 && d->next == d->end)
        overlap_plan_end(d);
    return d->status == 0 && !d->needs_pool && d->next < d->end;
}
