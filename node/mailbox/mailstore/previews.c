/* Previews of Emails (RFC 8621 4.1.4): computed from the body when a client first asks, or taken from the cold index, and then
 * stored in the JMAP index. Deliveries thus pay nothing for them. On the worker's loop. */
#include "node/mailbox/mailstore/email.h"
#include "node/core/runtime/proposal.h"
#include "node/mailbox/search/cold/cold_index.h"
#include "protocol/mime/preview.h"

enum { READERS = 8 }; /* bodies that are read at a time */
_Static_assert(4 * PREVIEW_CHARACTERS <= EMAIL_PREVIEW_MAX, "any preview can be stored");
_Static_assert(4 * PREVIEW_CHARACTERS <= COLD_PREVIEW_MAX, "in the cold index too");

struct reading {
    struct backend_body get;
    struct preview *preview;
    struct compute_job lookup; /* in the cold index */
    struct cold_entry found;
    struct read_hint hint;
    size_t place; /* in mailstore_previews.handles */
};

struct job {
    struct task start;
    struct backend *backend;
    struct mailstore_previews *p;
    struct crash_request request;
    size_t next;
    unsigned busy, cold_misses;
    struct reading readings[READERS];
    Merlion__EmailPreview computed[STORE_STEP];
    size_t computed_n;
};

static void stored(struct proposal *p, int status, const Merlion__Result *)
{
    (void)status; /* the next client that asks tries again */
    mem_free(p);
}

static void computed_store(struct job *j)
{
    struct worker_backend *w = worker_of(j->backend);
    Merlion__Command c = MERLION__COMMAND__INIT;
    Merlion__EmailSet set = MERLION__EMAIL_SET__INIT;
    Merlion__EmailPreview *list[STORE_STEP];
    for (; set.n_previews < j->computed_n; set.n_previews++)
        list[set.n_previews] = &j->computed[set.n_previews];
    set.previews = list;
    set.account = j->p->account;
    c.op_case = MERLION__COMMAND__OP_EMAIL_SET;
    c.email_set = &set;
    if (j->computed_n && !j->p->no_store && !j->p->op.client->is_read_only)
        proposal_send(mem_alloc(sizeof(struct proposal)), w->services->replication, home_of(w), &c, backend_deadline(w),
                      stored);
    j->computed_n = 0;
}

static void computed_add(struct job *j, size_t place, struct slice text)
{
    Merlion__EmailPreview *c = &j->computed[j->computed_n++];
    text = j->p->previews[place] = arena_copy(j->p->arena, text);
    merlion__email_preview__init(c);
    c->handle = j->p->handles[place];
    c->text = (ProtobufCBinaryData){text.n, (uint8_t *)(uintptr_t)text.p};
    if (j->computed_n == STORE_STEP)
        computed_store(j);
}

/* False: the preview needs no body. */
static bool reading_open(struct job *j, struct store_view *v, struct reading *r)
{
    struct mailstore_previews *p = j->p;
    struct store_email e;
    struct slice text;
    p->previews[r->place] = SLICE_LITERAL("");
    if (store_email_preview(v, p->account, p->handles[r->place], &text)) {
        p->previews[r->place] = arena_copy(p->arena, text);
        return false;
    }
    if (store_email_get(v, p->arena, p->account, p->handles[r->place], &e) || store_summary(v, e.content, &text))
        return false;
    CRASH_MESSAGE(.hash = e.hash);
    if (crash_message_is_blocked()) /* nothing is stored, so the preview appears when the block is lifted */
        return false;
    r->get.hash = e.hash;
    r->preview = preview_new(arena_copy(p->arena, text), &r->get.from, &r->get.count);
    if (r->preview && r->get.count > 0 && r->get.from < e.size)
        return true;
    preview_free(&r->preview);
    computed_add(j, r->place, SLICE_LITERAL(""));
    return false;
}

static void piece_read(struct backend_op *op);
static void reading_start(struct job *j, struct store_view *v, struct reading *r);

/* Gives work to the idle readers, or ends the job. */
static void job_go_on(struct job *j)
{
    struct mailstore_previews *p = j->p;
    struct store_view *v = NULL;
    crash_context.request = j->request;
    if (j->next < p->n && store_view_open(worker_of(j->backend)->services->store, &v)) {
        p->op.status = ERR_UNAVAILABLE;
        j->next = p->n;
    }
    if (v)
        store_view_as(v, p->viewer);
    for (struct reading *r = j->readings; r < j->readings + READERS; r++)
        while (!r->preview && j->next < p->n) {
            *r = (struct reading){.get.op = {.done = piece_read, .owner = j, .client = p->op.client},
                                  .place = j->next++};
            if (!reading_open(j, v, r))
                continue;
            j->busy++;
            reading_start(j, v, r);
        }
    store_view_close(&v);
    if (j->busy)
        return;
    computed_store(j);
    mem_free(j);
    p->op.done(&p->op);
}

static void reading_end(struct job *j, struct reading *r)
{
    preview_free(&r->preview);
    j->busy--;
    job_go_on(j);
}

static void piece_read(struct backend_op *op)
{
    struct reading *r = container_of(op, struct reading, get.op);
    struct job *j = op->owner;
    crash_context_set(&(struct crash_context){.request = j->request, .message.hash = r->get.hash});
    struct slice piece = slice_first(r->get.octets, (size_t)r->get.count);
    bool more = op->status == 0 && piece.n > 0 && preview_feed(r->preview, piece) && piece.n < r->get.count;
    bytes_unref(&r->get.body);
    if (more) {
        r->get.from += piece.n;
        r->get.count -= piece.n;
        backend_body_get(j->backend, &r->get);
        return;
    }
    if (op->status == 0)
        computed_add(j, r->place, preview_end(r->preview));
    crash_context.message = (struct crash_message){0};
    reading_end(j, r);
}

static void lookup_work(struct compute_job *lookup)
{
    struct reading *r = container_of(lookup, struct reading, lookup);
    struct job *j = r->get.op.owner;
    cold_index_get(worker_of(j->backend)->services->cold_index, &r->get.hash, &r->found);
    bytes_unref(&r->found.header);
}

/* If the cold index lacks several previews, it probably lacks the next ones too. */
static size_t reading_upcoming(void *arg, struct body_hash next_r[READ_HINT_MAX])
{
    const struct reading *r = arg;
    const struct job *j = r->get.op.owner;
    AUTO_VIEW v = nullptr;
    struct store_email e;
    size_t n = 0;
    if (store_view_open(worker_of(j->backend)->services->store, &v))
        return 0;
    store_view_as(v, j->p->viewer);
    for (size_t i = r->place + 1; i < j->p->n && n < READ_HINT_MAX; i++)
        if (store_email_get(v, j->p->arena, j->p->account, j->p->handles[i], &e) == 0)
            next_r[n++] = e.hash;
    return n;
}

static void lookup_done(struct task *t)
{
    struct reading *r = container_of(t, struct reading, lookup.task);
    struct job *j = r->get.op.owner;
    if (!r->found.preview) {
        r->hint = (struct read_hint){.upcoming = reading_upcoming, .arg = r};
        r->get.hint = j->cold_misses++ > 0 ? &r->hint : NULL;
        backend_body_get(j->backend, &r->get);
        return;
    }
    computed_add(j, r->place, bytes_slice(r->found.preview));
    cold_entry_close(&r->found);
    reading_end(j, r);
}

static void reading_start(struct job *j, struct store_view *v, struct reading *r)
{
    struct store_content content;
    if (store_content_get(v, &r->get.hash, &content) || !content.pack) {
        backend_body_get(j->backend, &r->get);
        return;
    }
    backend_job_init(&r->lookup, worker_of(j->backend), &r->get.op);
    r->lookup.task.run = lookup_done;
    r->lookup.work = lookup_work;
    compute_submit(worker_of(j->backend)->services->compute, &r->lookup);
}

static void job_start(struct task *t)
{
    job_go_on(container_of(t, struct job, start));
}

void mailstore_previews(struct backend *b, struct mailstore_previews *p)
{
    struct job *j = mem_zalloc(sizeof *j);
    j->start.run = job_start;
    j->backend = b;
    j->p = p;
    j->request = crash_context.request;
    p->op.status = 0;
    task_post(home_of(worker_of(b)), &j->start);
}
