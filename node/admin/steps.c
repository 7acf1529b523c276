/* Operations as coroutines. Main loop. */
#include "node/admin/steps.h"

#include "node/admin/refusal.h"
#include "node/admin/transport.h"
#include "node/core/runtime/coroutine.h"
#include "node/core/runtime/proposal.h"

struct admin_coroutine {
    struct coroutine *coroutine;
    admin_handler *body;
    admin_handler *release; /* set once the call has ended */
    bool is_running, is_woken;
    struct store_view *view;
    struct arena arena;
    json_t *owned;
};

static void view_close(struct admin_coroutine *co)
{
    if (co->view)
        store_view_close(&co->view);
}

static void resume(struct admin_call *c)
{
    struct admin_coroutine *co = c->coroutine;
    co->is_running = true;
    bool has_returned = coroutine_resume(co->coroutine);
    co->is_running = false;
    if (!has_returned)
        return;
    c->coroutine = NULL;
    view_close(co);
    arena_close(&co->arena);
    json_decref(co->owned);
    if (co->release)
        co->release(c);
    mem_free(co);
}

static void body_run(void *arg)
{
    struct admin_call *c = arg;
    c->coroutine->body(c);
}

void admin_coroutine_start(struct admin_call *c, admin_handler *body)
{
    ENSURE(!c->coroutine);
    c->coroutine = mem_alloc(sizeof *c->coroutine);
    *c->coroutine =
        (struct admin_coroutine){.coroutine = coroutine_new(body_run, c), .body = body, .owned = json_array()};
    resume(c);
}

void admin_wake(struct admin_call *c)
{
    c->coroutine->is_woken = true;
    if (!c->coroutine->is_running)
        resume(c);
}

bool admin_wait(struct admin_call *c)
{
    struct admin_coroutine *co = c->coroutine;
    view_close(co);
    if (!co->is_woken)
        coroutine_suspend(co->coroutine);
    co->is_woken = false;
    return !co->release;
}

void admin_coroutine_call_ended(struct admin_call *c, admin_handler *release)
{
    ENSURE(!c->coroutine->release);
    c->coroutine->release = release;
    admin_wake(c);
}

struct arena *admin_arena(struct admin_call *c)
{
    return &c->coroutine->arena;
}

json_t *admin_own(struct admin_call *c, json_t *value)
{
    json_array_append_new(c->coroutine->owned, value);
    return value;
}

struct store_view *admin_view(struct admin_call *c)
{
    if (!c->coroutine->view)
        c->coroutine->view = admin_view_open(c);
    return c->coroutine->view;
}

/* ---- steps ---- */

static int stop_check(const struct admin_call *c, struct err_detail *e)
{
    ENSURE(!c->coroutine->release);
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
    json_t *answer = commit(c, command, first ? first : "", hint);
    bool is_done = answer != NULL;
    json_decref(answer);
    return is_done;
}

bool admin_commit(struct admin_call *c, const admin_command *command, const char *name_key, const char *hint)
{
    json_t *answer = commit(c, command, name_key, hint);
    return answer && json_object_update_new(admin_result(c), answer) == 0;
}

struct attempt {
    struct proposal proposal;
    struct admin_call *call;
    struct admin_outcome *outcome;
    int status;
};

static void attempt_done(struct proposal *p, int status, const Merlion__Result *r)
{
    struct attempt *a = container_of(p, struct attempt, proposal);
    *a->outcome = (struct admin_outcome){.refused = r && status, .id = r ? r->id : 0};
    if (status)
        a->status = err_set(&a->outcome->why, status, "%s",
                            r && r->text && r->text[0] ? admin_refusal_text(r->text) : err_text(status));
    admin_wake(a->call);
}

int admin_try(struct admin_call *c, const admin_command *command, struct admin_outcome *outcome_r)
{
    *outcome_r = (struct admin_outcome){0};
    struct attempt a = {.call = c, .outcome = outcome_r, .status = stop_check(c, &outcome_r->why)};
    if (a.status)
        return a.status;
    proposal_send(&a.proposal, c->host->services->replication, &c->host->loop->queue, command, 0, attempt_done);
    admin_wait(c);
    return a.status;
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

static void invocation_error(struct admin_client *client, int code, const char *text, const char *hint)
{
    struct invocation *i = container_of(client, struct invocation, client);
    (void)hint;
    i->status = err_set(i->why, code, "%s", text);
    admin_wake(i->call);
}

static void invocation_progress(struct admin_client *client, json_t *progress)
{
    (void)client, (void)progress;
}

int admin_invoke(struct admin_call *c, const struct principal *actor, const char *verb, json_t *args, json_t **data_r,
                 struct err_detail *e)
{
    static const struct admin_transport transport = {
        .ok = invocation_ok, .error = invocation_error, .progress = invocation_progress};
    struct invocation i = {.client = {.transport = &transport, .address = c->address}, .call = c, .why = e};
    struct admin_request request = {.verb = admin_verb_find(verb), .args = args};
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
    if (stop_check(c, NULL))
        return ERR_CANCELED;
    admin_later(c, ms, admin_wake);
    admin_wait(c);
    return stop_check(c, NULL);
}

struct scan {
    struct compute_job job;
    struct admin_call *call;
    json_t *(*run)(const struct admin_call *c);
    json_t *found;
};

static void scan_work(struct compute_job *job)
{
    struct scan *s = container_of(job, struct scan, job);
    s->found = s->run(s->call);
}

static void scan_done(struct task *t)
{
    admin_wake(container_of(t, struct scan, job.task)->call);
}

json_t *admin_scan(struct admin_call *c, json_t *(*scan)(const struct admin_call *c))
{
    struct scan s = {
        .job = {.task.run = scan_done, .home = &c->host->loop->queue, .work = scan_work}, .call = c, .run = scan};
    if (stop_check(c, NULL))
        return NULL;
    compute_submit(c->host->services->behind, &s.job);
    admin_wait(c);
    return admin_own(c, s.found);
}
