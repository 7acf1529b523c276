#include "node/transport/delivery/body_in.h"

#include "node/transport/delivery/blocks.h"
#include "node/core/runtime/worker_backend.h"
#include "protocol/mime/binary.h"

enum {
    FULL_BLOCKS = 2,
    JOB_BLOCKS = 16,
    /* Packed octets from which on a message goes to the disk while it comes in: one that is shorter is quicker as a whole. */
    DRAFT_FROM = 2 << 20,
    DRAFT_FROM_SCARCE = BLOB_BLOCK, /* when memory is */
    PACKED_MAX = 128 << 10,         /* waiting for the disk; then the client waits, too */
    SCARCE_DRAFTS = 32,             /* it is, with more than such a part of the budget in use, */
    SCARCE_ALL = 10,
    SECOND_READINGS_MAX = 4, /* at a time for each worker: no client sets their pace, and more would only take memory */
};

struct body_in {
    struct compute_job job;
    struct worker_backend *worker;
    struct body_in_config c;
    struct crash_context crash; /* the work also resumes after a disk write, or when another message ends */
    struct budget_claim claim;
    struct task revoked; /* posted home when the claim is */
    uint64_t size;       /* octets fed */
    struct block *block; /* is being filled */
    struct blocks queue; /* full ones */
    struct blocks taken; /* the job's while it runs, as is the stage */
    struct stage *stage;
    struct blob_draft *draft; /* of what is large */
    struct body_sending *sending;
    struct task write; /* to the log's thread and back, with these: */
    struct blob_encoder blocks;
    int write_status;
    uint64_t writing;                /* octets; 0: it is not under way */
    struct dkim_bodies *signed_body; /* of mail to be checked */
    struct blocks read;              /* they saw these, which wait for what comes before them, */
    struct blob_draft *spool;        /* or lie here, of what is large: */
    uint64_t spool_at;               /* octets that were read back */
    int spool_status;
    struct list second; /* in the worker's, while it waits to be read back */
    bool reads_again;
    struct buf front; /* that, and later what was cut off a job's last block */
    bool has_front;
    struct mime_binary_encoder *encoder; /* NULL: it is stored as it was fed */
    struct fingerprint came;             /* saw the header that the client sent, then the stage's */
    struct body_reading *reading;
    int status; /* it failed: holds nothing, takes no more */
    bool running, full;
    bool last;              /* the job's octets are the message's last */
    _Atomic bool gone;      /* abandoned: freed when the job and what is written come home, */
    bool revoke_came, dead; /* and when `revoked` does */
    struct body_ending *ending;
};

/* ---- the budget ---- */

static uint64_t held(const struct body_in *in)
{
    const struct bytes *record = in->ending ? in->ending->result.record : NULL;
    uint64_t blocks = (uint64_t)(in->queue.n + in->taken.n + in->read.n) * BLOB_BLOCK + (in->block ? in->block->n : 0);
    return blocks + in->writing + buf_len(&in->front) + (in->stage ? stage_held(in->stage) : 0) +
           (record ? record->n : 0);
}

static struct budget *budget_of(struct body_in *in)
{
    return in->worker->services->budget;
}

/* What is on its way to the disk anyway gives way first: the rest would be written twice for it. */
static bool is_scarce(const struct body_in *in)
{
    return budget_used_over(in->worker->services->budget, in->draft || in->spool ? SCARCE_DRAFTS : SCARCE_ALL);
}

/* Packed blocks are smaller than those that came. Not while the job runs. */
static void charge_settle(struct body_in *in)
{
    budget_shrink(budget_of(in), &in->claim, held(in));
}

/* Lets go of all but what the job has, and what is being written. */
static void drop(struct body_in *in)
{
    blocks_free(&in->queue);
    mem_free(PTR_TAKE(in->block));
    replication_body_drop(&in->sending);
    if (!in->writing)
        blob_draft_unref(&in->draft);
    if (in->running)
        return;
    blocks_free(&in->taken);
    blocks_free(&in->read);
    buf_close(&in->front);
    stage_free(&in->stage);
    mime_binary_encoder_free(&in->encoder);
    blob_draft_unref(&in->spool);
    charge_settle(in);
}

static void fail(struct body_in *in, int status)
{
    in->status = status;
    drop(in);
}

static void destroy(struct body_in *in)
{
    drop(in);
    if (in->signed_body)
        dkim_bodies_end(in->signed_body);
    mem_free(in->signed_body);
    fingerprint_close(&in->came);
    budget_leave(budget_of(in), &in->claim);
    in->dead = in->claim.revoked && !in->revoke_came;
    if (!in->dead)
        mem_free(in);
}

static void revoke_came(struct task *t)
{
    struct body_in *in = container_of(t, struct body_in, revoked);
    in->revoke_came = true;
    if (in->dead)
        mem_free(in);
    else
        fail(in, ERR_NOSPACE);
}

/* Any thread. */
static void claim_revoked(struct budget_claim *c)
{
    struct body_in *in = container_of(c, struct body_in, claim);
    task_post(in->job.home, &in->revoked);
}

/* ---- to the disk ---- */

static void go_on(struct body_in *in);

static void write_came(struct task *t)
{
    struct body_in *in = container_of(t, struct body_in, write);
    in->writing = 0;
    if (in->write_status && in->status == 0)
        in->status = in->write_status;
    if (atomic_load(&in->gone)) {
        if (!in->running)
            destroy(in);
        return;
    }
    if (in->status)
        drop(in);
    else if (in->sending)
        replication_body_grew(in->sending);
    if (in->running)
        return;
    charge_settle(in);
    go_on(in);
}

/* The log's thread. */
static void write_run(struct task *t)
{
    struct body_in *in = container_of(t, struct body_in, write);
    in->write_status = blob_draft_write(in->draft, &in->blocks);
    t->run = write_came;
    task_post(in->job.home, t);
}

/* Mail to be checked is read twice: by its signatures as it comes, and by the stage once its first octets are known. */
static bool only_read(const struct body_in *in)
{
    return in->signed_body && !in->has_front;
}

/* The stage has seen the message unconverted: its output is only good as the spool for a second reading. */
static bool awaits_conversion(const struct body_in *in)
{
    return in->encoder && !in->has_front;
}

/* What was kept or written so far becomes the input of a new stage. Not while the job runs or a write is under way. */
static void rewind_input(struct body_in *in)
{
    blocks_join(&in->queue, &in->read);
    stage_free(&in->stage);
    replication_body_drop(&in->sending);
    in->spool = PTR_TAKE(in->draft);
    in->has_front = true;
}

/* It goes to the disk while it comes in, as it has so many octets. */
static bool is_large(const struct body_in *in, uint64_t octets)
{
    return octets >= DRAFT_FROM || (octets >= DRAFT_FROM_SCARCE && is_scarce(in));
}

/* For one write. */
static bool is_packed_enough(const struct body_in *in)
{
    return stage_held(in->stage) >= PACKED_MAX || is_scarce(in);
}

/* Is it time for what is packed? Not while the job runs. */
static bool write_due(const struct body_in *in)
{
    uint64_t packed = in->stage ? stage_held(in->stage) : 0;
    if (in->writing || packed == 0)
        return false;
    return in->draft || in->spool || only_read(in) || awaits_conversion(in) || packed >= DRAFT_FROM ||
           (!in->last && is_large(in, packed));
}

static void write_begin(struct body_in *in)
{
    struct services *s = in->worker->services;
    if (!in->draft) {
        in->draft = blob_draft_new(s->blobs);
        bool is_spool = only_read(in) || awaits_conversion(in);
        in->sending = s->replication && !is_spool ? replication_body_ahead(s->replication, in->draft) : NULL;
    }
    in->writing = stage_held(in->stage);
    stage_blocks_take(in->stage, &in->blocks);
    in->write.run = write_run;
    blob_draft_post(s->blobs, &in->write);
}

/* ---- the job ---- */

/* Appends the converted bytes to `front`. */
static void convert(struct body_in *in, struct slice bytes)
{
    size_t before = buf_len(&in->front);
    mime_binary_encoder_feed(in->encoder, bytes, &in->front);
    in->size = in->size - bytes.n + (buf_len(&in->front) - before);
}

/* Converts until `front` holds a block, or all that the job has. */
static void convert_blocks(struct body_in *in)
{
    while (buf_len(&in->front) < BLOB_BLOCK && in->taken.n > 0) {
        struct block *b = blocks_take(&in->taken);
        convert(in, block_slice(b));
        mem_free(b);
    }
    if (in->size > BLOB_BODY_MAX)
        in->spool_status = ERR_TOOBIG;
}

/* The next block, cut anew behind what was put before the message. */
static struct block *block_cut(struct body_in *in)
{
    struct block *cut = block_new();
    buf_consume(&in->front, block_fill(cut, buf_slice(&in->front)));
    while (cut->n < BLOB_BLOCK && in->taken.n > 0) {
        struct block *b = in->taken.first;
        b->from += block_fill(cut, block_slice(b));
        if (b->from == b->n)
            mem_free(blocks_take(&in->taken));
    }
    if (cut->n == BLOB_BLOCK || in->last)
        return cut;
    buf_append(&in->front, cut->octets, cut->n); /* more comes */
    mem_free(cut);
    return NULL;
}

/* Its signatures see it, and it is kept. */
static void keep(struct body_in *in)
{
    struct block *b = in->stage ? blocks_take(&in->read) : NULL; /* from now on on the disk */
    if (!b && (b = blocks_take(&in->taken)))
        dkim_bodies_feed(in->signed_body, block_slice(b));
    if (!in->stage) {
        blocks_add(&in->read, b);
        return;
    }
    stage_feed(in->stage, block_slice(b));
    mem_free(b);
}

/* The next piece of what was kept on the disk. */
static void spool_read(struct body_in *in)
{
    struct bytes *piece, *octets = NULL;
    in->spool_status = blob_draft_read(in->spool, in->spool_at, &piece, &in->spool_at);
    if (in->spool_status == 0) {
        in->spool_status = blob_piece_unpack(bytes_slice(piece), &octets);
        bytes_unref(&piece);
    }
    for (struct slice left = bytes_slice(octets); left.n > 0;) {
        struct block *b = block_new();
        left = slice_from(left, block_fill(b, left));
        blocks_add(&in->taken, b);
    }
    bytes_unref(&octets);
    if (in->spool_status || in->spool_at == blob_draft_size(in->spool))
        blob_draft_unref(&in->spool);
    in->last = !in->spool;
}

/* Blocks that a job has begun with, and left for the next one. */
static bool has_left(const struct body_in *in)
{
    return in->taken.n > 0 || (in->stage && in->read.n > 0);
}

static void work(struct compute_job *job)
{
    struct body_in *in = container_of(job, struct body_in, job);
    if (only_read(in)) {
        keep(in);
        job->more = has_left(in) && !(in->stage && is_packed_enough(in));
        return;
    }
    if (in->spool && in->taken.n == 0)
        spool_read(in);
    if (in->has_front && in->encoder)
        convert_blocks(in);
    job->more = false;
    if (in->spool_status)
        return;
    struct block *b = in->has_front ? block_cut(in) : blocks_take(&in->taken);
    if (b)
        stage_feed(in->stage, block_slice(b));
    mem_free(b);
    job->more = in->taken.n > 0 || (in->last && buf_len(&in->front) > 0);
    if (!job->more && in->last)
        stage_end(in->stage, &in->ending->result);
}

/* Unless it has begun. A stage that is given up for a second reading takes its fingerprint along. */
static void fingerprint_begin(struct body_in *in)
{
    struct body_hash key = {}; /* only a member of a cluster has a key, and only a member can deliver */
    if (!in->c.delivery || fingerprint_has_begun(&in->came))
        return;
    (void)replication_key_derive(in->worker->services->replication, "delivery fingerprint", &key);
    fingerprint_key_set(&in->came, key.b);
    mem_wipe(&key, sizeof key);
}

static struct stage *stage_begin(struct body_in *in)
{
    fingerprint_begin(in);
    return stage_new(in->c.ours, in->c.delivery ? &in->came : NULL);
}

static void submit(struct body_in *in)
{
    CRASH_SCOPE;
    crash_context_set(&in->crash);
    if (!in->stage && !only_read(in))
        in->stage = stage_begin(in);
    else if (!in->stage && is_large(in, (uint64_t)in->read.n * BLOB_BLOCK))
        in->stage = stage_new_packer();
    unsigned most = is_scarce(in) ? 1 : JOB_BLOCKS;
    while (in->queue.n > 0 && in->taken.n < most) /* of checked mail all is there: it goes to the disk by and by, too */
        blocks_add(&in->taken, blocks_take(&in->queue));
    in->running = true;
    in->last = in->ending != NULL && in->queue.n == 0 && !in->spool && !awaits_conversion(in);
    in->job.gone = in->last ? &in->c.client->gone : &in->gone;
    in->job.used_us = 0;
    compute_submit(in->worker->services->compute, &in->job);
}

/* From the disk, in turns. */
static void second_reading_begin(struct body_in *in)
{
    struct worker_backend *w = in->worker;
    if (w->second_readings_n == SECOND_READINGS_MAX) {
        list_append(&w->second_readings, &in->second);
        return;
    }
    w->second_readings_n++;
    in->reads_again = true;
    submit(in);
}

static void second_reading_end(struct body_in *in)
{
    struct worker_backend *w = in->worker;
    list_remove(&in->second);
    if (!in->reads_again)
        return;
    in->reads_again = false;
    w->second_readings_n--;
    if (list_empty(&w->second_readings))
        return;
    struct body_in *next = container_of(w->second_readings.next, struct body_in, second);
    list_remove(&next->second);
    second_reading_begin(next);
}

static void ended(struct body_in *in)
{
    struct body_ending *e = in->ending;
    second_reading_end(in);
    e->status = in->status;
    if (in->draft) {
        blob_draft_end(in->draft, &e->result.name);
        e->draft = in->draft;
        e->sending = PTR_TAKE(in->sending);
    }
    e->done(e);
}

/* The disk: more is packed when it has taken what there is. */
static bool is_behind(const struct body_in *in)
{
    return in->writing && in->stage && is_packed_enough(in);
}

/* The client waits. */
static bool is_full(const struct body_in *in)
{
    if (is_scarce(in))
        return in->queue.n > 0 || in->running || in->writing;
    /* Until it has a draft, all of it is in memory anyway, and longer jobs mean fewer switches between threads. */
    return in->queue.n >= (in->draft ? FULL_BLOCKS : JOB_BLOCKS);
}

/* Neither runs the job, nor is its end in sight before this. */
static void go_on(struct body_in *in)
{
    CRASH_SCOPE;
    crash_context_set(&in->crash);
    if (in->status == 0 && write_due(in))
        write_begin(in);
    if (in->queue.n > 0 || in->spool || has_left(in)) {
        if (!is_behind(in))
            submit(in);
    } else if (in->ending && !in->writing && in->status == 0 && awaits_conversion(in)) {
        rewind_input(in);
        second_reading_begin(in);
        return;
    } else if (in->ending && !in->writing) {
        ended(in);
        return;
    } else if (in->reading && !in->writing) {
        struct body_reading *r = PTR_TAKE(in->reading);
        r->status = in->status;
        r->done(r);
        return;
    }
    if (in->full && !in->ending && !in->reading && !is_full(in)) {
        in->full = false;
        in->c.room(in->c.arg);
    }
}

static void came_home(struct task *t)
{
    struct body_in *in = container_of(t, struct body_in, job.task);
    in->running = false;
    if (atomic_load(&in->gone)) {
        if (!in->writing)
            destroy(in);
        return;
    }
    in->c.client->used_us += in->job.used_us;
    if (in->job.dropped)
        in->status = ERR_CANCELED;
    else if (in->spool_status && in->status == 0)
        in->status = in->spool_status;
    if (in->status)
        drop(in);
    charge_settle(in);
    go_on(in);
}

/* ---- the session's side ---- */

static void signatures_begin(struct body_in *in)
{
    struct dkim_signature s[DKIM_SIGNATURES_MAX];
    AUTO_ARENA a = {};
    in->signed_body = mem_zalloc(sizeof *in->signed_body);
    dkim_bodies_begin(in->signed_body, s, dkim_read(in->c.checked_header, &a, s));
}

struct body_in *backend_body_begin(struct backend *b, const struct body_in_config *c)
{
    struct body_in *in = mem_zalloc(sizeof *in);
    in->worker = worker_of(b);
    list_init(&in->second);
    in->c = *c;
    in->crash = crash_context;
    in->job = (struct compute_job){
        .task.run = came_home, .home = home_of(in->worker), .work = work, .account = c->client->account};
    in->revoked.run = revoke_came;
    if (c->checked_header.p)
        signatures_begin(in);
    budget_join(budget_of(in), &in->claim, c->client->account, claim_revoked);
    return in;
}

/* A full block waits for more octets: the last one is never empty. That of a small message is only as large as needed, because a
 * MULTIAPPEND holds many, and the budget counts only their octets. */
static struct block *block_with_room(struct body_in *in, size_t coming)
{
    if (in->block && in->block->n == BLOB_BLOCK) {
        blocks_add(&in->queue, in->block);
        in->block = NULL;
    }
    size_t n = in->block ? in->block->n : 0;
    in->block = mem_realloc(in->block, sizeof *in->block + (in->size < BLOB_BLOCK ? n + coming : BLOB_BLOCK));
    *in->block = (struct block){.n = n};
    return in->block;
}

bool backend_body_feed(struct body_in *in, struct slice octets)
{
    in->size += octets.n;
    while (octets.n > 0 && in->status == 0) {
        struct block *b = block_with_room(in, octets.n);
        struct slice part = slice_first(octets, BLOB_BLOCK - b->n);
        if (in->size > BLOB_BODY_MAX || !budget_take(budget_of(in), &in->claim, part.n)) {
            fail(in, in->size > BLOB_BODY_MAX ? ERR_TOOBIG : ERR_NOSPACE);
            return true;
        }
        memcpy(b->octets + b->n, part.p, part.n);
        b->n += part.n;
        octets = slice_from(octets, part.n);
    }
    bool stays = in->size <= BODY_IN_SMALL && !in->signed_body && !is_full(in); /* on the loop, if no more comes */
    if (in->queue.n > 0 && !stays && !in->running && !is_behind(in))
        submit(in);
    in->full = !stays && is_full(in);
    return !in->full;
}

void backend_body_abandon(struct body_in **inp)
{
    struct body_in *in = PTR_TAKE(*inp);
    if (!in)
        return;
    drop(in);
    atomic_store(&in->gone, true);
    if (!in->running && !in->writing)
        destroy(in);
}

/* ---- the write's ---- */

uint64_t body_in_size(const struct body_in *in)
{
    return in->size;
}

/* Nothing more comes. */
static void whole_now(struct body_in *in)
{
    if (in->block)
        blocks_add(&in->queue, in->block);
    in->block = NULL;
}

/* While it is checked, for which a stranger's DNS may take its time, others may still take its room. */
void body_in_read(struct body_in *in, struct body_reading *r)
{
    in->reading = r;
    whole_now(in);
    if (in->running || in->writing)
        return;
    if (in->status == 0 && (in->read.n > 0 || in->stage)) {
        submit(in);
        return;
    }
    in->taken = in->queue; /* small, or nothing is left of it */
    in->queue = (struct blocks){0};
    while (in->status == 0 && in->taken.n > 0)
        work(&in->job);
    in->running = true;
    task_post(in->job.home, &in->job.task);
}

struct dkim_bodies *body_in_signed(struct body_in *in)
{
    dkim_bodies_end(in->signed_body);
    return in->signed_body;
}

/* The log's thread. */
static void look_read(struct task *t)
{
    struct body_look *l = container_of(t, struct body_look, read);
    struct bytes *piece, *octets = NULL;
    if (blob_draft_read(l->draft, l->at, &piece, &l->at) == 0) {
        (void)blob_piece_unpack(bytes_slice(piece), &octets);
        bytes_unref(&piece);
    }
    blob_draft_unref(&l->draft);
    l->done(l, octets);
}

void body_in_look(struct body_in *in, struct body_look *l)
{
    uint64_t at = 0;
    struct block *b = in->read.first;
    if (in->status == 0 && in->draft && l->at < blob_draft_size(in->draft)) {
        l->draft = blob_draft_ref(in->draft);
        l->read.run = look_read;
        blob_draft_post(in->worker->services->blobs, &l->read);
        return;
    }
    for (; b && at < l->at; b = b->next)
        at += b->n;
    if (b)
        l->at += b->n;
    l->done(l, b ? bytes_copy(block_slice(b)) : NULL);
}

void backend_body_front(struct body_in *in, struct slice octets, struct slice came)
{
    buf_append_slice(&in->front, octets);
    rewind_input(in);
    in->size += octets.n;
    in->c.ours = (unsigned)octets.n;
    fingerprint_begin(in);
    fingerprint_feed(&in->came, came);
    (void)budget_take(budget_of(in), &in->claim, octets.n); /* a header more is no reason to refuse it now */
}

void backend_body_convert(struct body_in *in, struct mime_binary_encoder *encoder)
{
    in->encoder = encoder;
    if (!in->has_front)
        return;
    /* The header is converted now, so that the stage knows where it ends. */
    struct buf header = in->front;
    in->front = (struct buf){0};
    convert(in, buf_slice(&header));
    in->c.ours = (unsigned)buf_len(&in->front);
    buf_close(&header);
}

/* A small message, for whoever sends it on at once. */
static struct bytes *whole_copy(const struct body_in *in)
{
    AUTO_BUF all = {};
    buf_append_slice(&all, buf_slice(&in->front));
    if (in->queue.first)
        buf_append_slice(&all, block_slice(in->queue.first));
    return bytes_copy(buf_slice(&all));
}

void body_in_end(struct body_in *in, struct body_ending *e, bool here, bool whole)
{
    in->ending = e;
    budget_keep(budget_of(in), &in->claim);
    if (in->claim.revoked && in->status == 0)
        fail(in, ERR_NOSPACE);
    whole_now(in);
    if (in->status == 0 && awaits_conversion(in) && !in->stage) /* all of it is still in the queue */
        rewind_input(in);
    if (in->queue.n <= 1 && !in->stage && !in->spool && !in->encoder && whole)
        e->whole = whole_copy(in);
    if (in->running || in->writing)
        return;
    if (in->status == 0 && in->spool) {
        second_reading_begin(in);
        return;
    }
    if (in->status == 0 && !(here && !in->stage)) {
        submit(in);
        return;
    }
    if (in->status == 0) {
        in->stage = stage_begin(in);
        in->taken = in->queue;
        in->queue = (struct blocks){0};
        in->last = true;
        do
            work(&in->job);
        while (in->job.more);
    }
    in->running = true;
    task_post(in->job.home, &in->job.task);
}

void body_in_free(struct body_in **inp)
{
    struct body_in *in = PTR_TAKE(*inp);
    if (!in)
        return;
    stage_result_close(&in->ending->result);
    replication_body_drop(&in->ending->sending);
    bytes_unref(&in->ending->whole);
    destroy(in);
}
