/* What JMAP adds to a user's HTTP request (node/frontend/request): a failure is that of the present call. On the connection's worker. */
#include "node/frontend/jmap/internal.h"

static void call_fail(struct user_request *q, int err, const char *text)
{
    const char *type = err == ERR_TOOBIG ? "requestTooLarge" : "serverUnavailable";
    /* A SetError says that a change was not made, so an unknown outcome must fail the whole call. */
    jmap_fail(&jmap_context_of_request(q)->call, err == ERR_TIMEOUT ? "serverPartialFail" : type, "%s", text);
}

static bool call_has_failed(const struct user_request *q)
{
    return jmap_failed(&jmap_context_of_request(q)->call);
}

static void context_free(struct user_request *q)
{
    struct jmap_context *x = jmap_context_of_request(q);
    bytes_unref(&x->piece.bytes);
    json_decref(x->call.error);
    arena_close(&x->call.arena);
    mem_free(x);
}

void jmap_frontend_complete(struct request_frontend *frontend)
{
    frontend->fail = call_fail;
    frontend->has_failed = call_has_failed;
    frontend->free = context_free;
}

static bool next_record(struct jmap_call *c)
{
    return request_next_record(jmap_request_of(c));
}

struct user_request *jmap_context_new(struct jmap_server *server)
{
    static const struct jmap_host host = {.next_record = next_record, .reserve = jmap_reserve};
    struct jmap_context *x = mem_alloc(sizeof *x);
    *x = (struct jmap_context){.call.host = &host, .server = server};
    return &x->request;
}

bool jmap_yield(struct jmap_call *c)
{
    return request_yield(jmap_request_of(c));
}

bool jmap_compute(struct jmap_call *c, bool (*work)(void *arg), void *arg)
{
    return request_compute(jmap_request_of(c), work, arg);
}

bool jmap_reserve(struct jmap_call *c, size_t bytes)
{
    return request_reserve(jmap_request_of(c), bytes);
}

/* ---- accessors ---- */

struct user_request *jmap_request_of(const struct jmap_call *c)
{
    return &jmap_context_of(c)->request;
}

struct frame *jmap_frame(const struct jmap_call *c)
{
    return &jmap_context_of(c)->request.frame;
}

uint64_t jmap_user(const struct jmap_call *c)
{
    return jmap_request_of(c)->credential.account;
}

uint64_t jmap_account(const struct jmap_call *c)
{
    return jmap_context_of(c)->account;
}

const char *jmap_user_address(const struct jmap_call *c)
{
    return jmap_request_of(c)->address;
}

struct services *jmap_services(const struct jmap_call *c)
{
    return jmap_request_of(c)->worker->services;
}

struct backend *jmap_backend(const struct jmap_call *c)
{
    return &jmap_request_of(c)->worker->backend;
}

const struct session_limits *jmap_limits(const struct jmap_call *c)
{
    return jmap_context_of(c)->server->frontend.limits;
}

struct backend_client *jmap_client(struct jmap_call *c)
{
    return &jmap_request_of(c)->client;
}

bool jmap_is_using(const struct jmap_call *c, enum jmap_capability capability)
{
    return jmap_context_of(c)->capabilities & 1U << capability;
}
