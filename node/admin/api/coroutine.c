/* API requests as coroutines, and their steps. Main thread. */
#include "node/admin/api/coroutine.h"

#include "node/admin/api/request.h"

enum { BARRIER_WAIT_MS = 10 * 1000 };

int api_error_set(struct api_coroutine *co, int code, const char *text, const char *hint)
{
    co->error.text = arena_str(&co->frame.arena, slice_str(text));
    co->error.hint = hint ? arena_str(&co->frame.arena, slice_str(hint)) : NULL;
    return co->error.code = code;
}

void api_error_respond(struct api_coroutine *co)
{
    api_call_failed(co->request, &co->client, co->error.code, co->error.text, co->error.hint);
}

/* ---- steps ---- */

static int gone_check(struct api_coroutine *co)
{
    if (!co->request->call->gone)
        return 0;
    return api_error_set(co, ERR_CANCELED, "the request was interrupted", "send it again, to any node");
}

/* Takes the reference. The coroutine goes on in a loop turn of its own, so that a series of calls cannot hold up the loop. */
static void call_end(struct api_coroutine *co, int status, json_t *data)
{
    json_decref(co->data);
    co->data = data;
    co->status = status;
    frame_wake_post(&co->frame);
}

static void call_ok(struct admin_client *client, json_t *data)
{
    call_end(container_of(client, struct api_coroutine, client), 0, json_incref(data));
}

static void call_error(struct admin_client *client, int code, const char *text, const char *hint)
{
    struct api_coroutine *co = container_of(client, struct api_coroutine, client);
    call_end(co, api_error_set(co, code, text, hint), NULL);
}

/* Only a long call is abandoned when the client is gone. Any other one keeps its request's place among those in progress. */
static void call_progress(struct admin_client *client, json_t *progress)
{
    struct api_coroutine *co = container_of(client, struct api_coroutine, client);
    api_progress(co->request, progress);
    if (!co->may_abandon || !co->request->call->gone)
        return;
    admin_client_close(client);
    call_end(co, 0, NULL);
}

int api_call_as(struct api_coroutine *co, const struct principal *actor, struct admin_request *request)
{
    admin_run(co->request->host, &co->client, actor, request);
    (void)frame_wait(&co->frame);
    return co->status;
}

int api_call(struct api_coroutine *co, const char *verb, json_t *args)
{
    struct admin_request request = {.verb = admin_verb_find(verb), .args = args};
    co->may_abandon = true;
    int rc = api_call_as(co, &co->request->principal, &request);
    co->may_abandon = false;
    return rc ? rc : gone_check(co);
}

int api_compute(struct api_coroutine *co, void (*work)(void *arg), void *arg)
{
    struct compute *pool = co->frame.services->behind;
    if (pool)
        (void)frame_work(&co->frame, pool, 1, work, arg);
    else /* the node is stopping */
        work(arg);
    return gone_check(co);
}

static void room_came(struct http_call *call)
{
    frame_wake(call->owner);
}

int api_room_wait(struct api_coroutine *co)
{
    struct http_call *call = co->request->call;
    call->owner = &co->frame;
    http_call_stream_wait(call, room_came);
    (void)frame_wait(&co->frame);
    if (call->gone)
        return api_error_set(co, ERR_CANCELED, "the client is gone", NULL);
    if (!api_is_still_authorized(co->request))
        return api_error_set(co, ERR_DENIED, "the login or token has ended", NULL);
    return 0;
}

/* ---- the life of the coroutine ---- */

void *api_secret_state(struct api_coroutine *co, size_t size)
{
    ENSURE(!co->state);
    co->state = mem_zalloc(size);
    co->state_size = size;
    return co->state;
}

static void steps_run(struct frame *, void *arg)
{
    struct api_coroutine *co = arg;
    co->steps(co);
}

static void steps_end(struct frame *, void *arg)
{
    struct api_coroutine *co = arg;
    admin_client_close(&co->client);
    json_decref(co->data);
    if (co->state)
        mem_wipe(co->state, co->state_size);
    mem_free(co->state);
    mem_free(co);
}

void api_coroutine_start(struct api_request *r, void (*steps)(struct api_coroutine *co))
{
    static const struct admin_transport transport = {.ok = call_ok, .error = call_error, .progress = call_progress};
    struct api_coroutine *co = mem_alloc(sizeof *co);
    *co = (struct api_coroutine){.frame = {.services = r->host->services,
                                           .loop = r->host->loop,
                                           .run = steps_run,
                                           .arg = co,
                                           .end = steps_end,
                                           .barrier_ms = BARRIER_WAIT_MS},
                                 .request = r,
                                 .client = {.transport = &transport, .address = r->call->client},
                                 .steps = steps};
    frame_start(&co->frame);
}
