/* Operations as coroutines. Main loop. */
#include "node/admin/steps.h"

#include "node/admin/refusal.h"
#include "node/admin/transport.h"
#include "node/core/runtime/frame.h"

struct steps {
    struct frame frame;
    struct admin_call *call;
    admin_handler *body;
};

static void steps_run(struct frame *, void *arg)
{
    const struct steps *s = arg;
    s->body(s->call);
    admin_turn_begin(s->call);
    s->call->frame = NULL;
    admin_turn_end(s->call);
}

static void steps_free(struct frame *, void *arg)
{
    mem_free(arg);
}

static bool node_is_stopping(const struct frame *f)
{
    return !f->services->replication;
}

void admin_coroutine_start(struct admin_call *c, admin_handler *body)
{
    ENSURE(!c->frame);
    struct steps *s = mem_alloc(sizeof *s);
    *s = (struct steps){.call = c, .body = body};
    s->frame = (struct frame){.services = c->host->services,
                              .loop = c->host->loop,
                              .run = steps_run,
                              .arg = s,
                              .end = steps_free,
                              .is_canceled = node_is_stopping};
    c->frame = &s->frame;
    frame_start(c->frame);
}

void admin_wake(struct admin_call *c)
{
    frame_wake(c->frame);
}

/* The frame for a step. It takes the call's view, and closes it when it waits: a command may point into the view. */
static struct frame *step_frame(struct admin_call *c)
{
    store_view_close(&c->frame->view);
    c->frame->view = PTR_TAKE(c->view);
    return c->frame;
}

bool admin_wait(struct admin_call *c)
{
    (void)frame_wait(step_frame(c));
    return !c->has_ended;
}

json_t *admin_own(struct admin_call *c, json_t *value)
{
    return frame_own(c->frame, value);
}

/* ---- steps ---- */

static int stop_check(const struct admin_call *c, struct err_detail *e)
{
    ENSURE(!c->has_ended);
    return admin_is_member(c->host) ? 0 : err_set(e, ERR_CANCELED, "this node is stopping");
}

bool admin_sync(struct admin_call *c)
{
    admin_synced(c, admin_wake);
    return admin_wait(c);
}

/* Returns the answer of admin_propose, or NULL if the call has failed. */
static json_t *commit(struct admin_call *c, const admin_command *command, const char *name_key, const char *hint)
{
    c->finish = admin_wake;
    admin_propose(c, command, name_key, hint);
    json_t *answer = admin_wait(c) ? c->answer : NULL;
    c->finish = NULL;
    c->answer = NULL;
    return answer;
}

bool admin_commit_step(struct admin_call *c, const admin_command *command, const char *hint)
{
    const char *first = c->request.verb->args[0].name;
    c->audit.more_follows = true;
    json_auto_t *answer = commit(c, command, first ? first : "", hint);
    return answer != NULL;
}

bool admin_commit(struct admin_call *c, const admin_command *command, const char *name_key, const char *hint)
{
    json_t *answer = commit(c, command, name_key, hint);
    return answer && json_object_update_new(admin_result(c), answer) == 0;
}

int admin_try(struct admin_call *c, const admin_command *command, struct admin_outcome *outcome_r)
{
    const Merlion__Result *r;
    *outcome_r = (struct admin_outcome){0};
    if (stop_check(c, &outcome_r->why) || c->request.preview)
        return ERR_CANCELED;
    int rc = frame_propose(step_frame(c), command, 0, &r);
    *outcome_r = (struct admin_outcome){.refused = r && rc, .id = r ? r->id : 0};
    if (rc)
        err_set(&outcome_r->why, rc, "%s", r && r->text && r->text[0] ? admin_refusal_text(r->text) : err_text(rc));
    return rc;
}

struct invocation {
    struct admin_client client;
    struct admin_call *call;
    json_t *data;
    struct err_detail *why;
    int status;
};

static void invocation_ok(struct admin_client *client, json_t *data)
{
    struct invocation *i = container_of(client, struct invocation, client);
    i->data = admin_own(i->call, json_incref(data));
    admin_wake(i->call);
}

static void invocation_error(struct admin_client *client, int code, const char *text, const char *)
{
    struct invocation *i = container_of(client, struct invocation, client);
    i->status = err_set(i->why, code, "%s", text);
    admin_wake(i->call);
}

static void invocation_progress(struct admin_client *, json_t *)
{
}

int admin_invoke(struct admin_call *c, const struct principal *actor, const char *verb, json_t *args, json_t **data_r,
                 struct err_detail *e)
{
    static const struct admin_transport transport = {
        .ok = invocation_ok, .error = invocation_error, .progress = invocation_progress};
    struct invocation i = {.client = {.transport = &transport, .address = c->address}, .call = c, .why = e};
    struct admin_request request = {.verb = admin_verb_find(verb), .args = args};
    if (c->request.preview) {
        json_decref(args);
        return err_set(e, ERR_CANCELED, "this is a dry run");
    }
    memcpy(request.by, c->request.by, sizeof request.by);
    admin_run(c->host, &i.client, actor, &request);
    admin_wait(c);
    admin_client_close(&i.client);
    *data_r = i.data;
    return i.status;
}

struct inquiry {
    struct question question;
    struct admin_call *call;
};

static void inquiry_done(struct task *t)
{
    admin_wake(container_of(t, struct inquiry, question.task)->call);
}

int admin_ask(struct admin_call *c, struct question *q)
{
    struct inquiry i = {*q, c};
    if (stop_check(c, NULL))
        return ERR_CANCELED;
    i.question.task.run = inquiry_done;
    i.question.home = &c->host->loop->queue;
    questions_ask(c->host->questions, &i.question);
    admin_wait(c);
    *q = i.question;
    return stop_check(c, NULL);
}

int admin_sleep(struct admin_call *c, unsigned ms)
{
    return stop_check(c, NULL) ? ERR_CANCELED : frame_sleep(step_frame(c), ms);
}

struct scan {
    struct admin_call *call;
    json_t *(*run)(const struct admin_call *c);
    admin_reader *read;
    json_t *found;
};

static void scan_work(void *arg)
{
    struct scan *s = arg;
    s->found = s->run(s->call);
}

json_t *admin_scan(struct admin_call *c, json_t *(*scan)(const struct admin_call *c))
{
    struct scan s = {.call = c, .run = scan};
    if (stop_check(c, NULL))
        return NULL;
    (void)frame_work(step_frame(c), c->host->services->behind, 1, scan_work, &s);
    return admin_own(c, s.found);
}

struct pieces {
    struct compute_job job;
    struct admin_call *call;
    admin_piece *piece;
    void *arg;
    int status;
};

static void piece_run(struct compute_job *job)
{
    struct pieces *p = container_of(job, struct pieces, job);
    AUTO_VIEW v = nullptr;
    p->status = store_view_open(p->call->host->services->store, &v);
    job->more = p->status == 0 && p->piece(p->arg, v);
}

static void pieces_done(struct task *t)
{
    admin_wake(container_of(t, struct pieces, job.task)->call);
}

int admin_try_pieces(struct admin_call *c, struct compute *pool, uint64_t account, admin_piece *piece, void *arg)
{
    struct pieces p = {.call = c, .piece = piece, .arg = arg};
    if (stop_check(c, nullptr))
        return ERR_CANCELED;
    p.job = (struct compute_job){
        .task.run = pieces_done, .home = &c->host->loop->queue, .work = piece_run, .account = account};
    compute_submit(pool, &p.job);
    admin_wait(c);
    return p.status;
}

bool admin_pieces(struct admin_call *c, struct compute *pool, uint64_t account, admin_piece *piece, void *arg)
{
    int rc = admin_try_pieces(c, pool, account, piece, arg);
    if (rc)
        admin_fail(c, rc, nullptr, "cannot read the metadata store: %s", err_text(rc));
    return rc == 0;
}

static bool read_piece(void *arg, struct store_view *v)
{
    struct scan *s = arg;
    s->found = s->read(s->call, v);
    return false;
}

json_t *admin_read(struct admin_call *c, struct compute *pool, admin_reader *read)
{
    struct scan s = {.call = c, .read = read};
    (void)admin_try_pieces(c, pool, 0, read_piece, &s);
    return admin_own(c, s.found);
}

static void status_got(struct task *t)
{
    admin_wake(container_of(t, struct admin_call, status.task));
}

bool admin_status_wait(struct admin_call *c, int64_t timeout_ms)
{
    admin_status(c, false, timeout_ms, status_got);
    return admin_wait(c);
}

struct store_view *admin_status_view(struct admin_call *c)
{
    enum { WAIT_MS = 3000 };
    return admin_status_wait(c, WAIT_MS) ? admin_view(c) : NULL;
}
