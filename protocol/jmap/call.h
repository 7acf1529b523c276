/* A method call (RFC 8620 section 3.2): its arguments, its result or error, and what it shares with the other calls of its request.
 * Pure; one thread at a time.
 *
 * A method ends with a result (jmap_respond) or an error (jmap_fail). The first error sticks, and replaces any result. A helper
 * that returns false or NULL because of an error has already called jmap_fail, so its caller only cleans up and returns. */
#ifndef PROTOCOL_JMAP_CALL_H
#define PROTOCOL_JMAP_CALL_H

#include "base/mem.h"
#include "protocol/jmap/json.h"

struct jmap_call;
struct jmap_type;

/* What the server does for the frames. Each returns false after it has failed the call. */
struct jmap_host {
    /* Between two records: lets other clients run, and may move on to a newer state of the store. */
    bool (*next_record)(struct jmap_call *c);
    /* The request holds so many more bytes until it ends. */
    bool (*reserve)(struct jmap_call *c, size_t bytes);
};

struct jmap_call {
    /* Of the present call. */
    const char *name;
    json_t *args;                 /* with result references resolved; the method may change them */
    const struct jmap_type *type; /* from the table of methods; may be NULL */
    struct arena arena;           /* freed when the call ends */
    void *data;                   /* NULL at first: for what the callbacks of a data type share */
    json_t *result, *error;
    json_t *implicit;  /* [name, arguments] */
    bool is_implicit;  /* another call has caused this one */
    size_t counted;    /* bytes of the result that jmap_result_count has seen */
    bool has_written;  /* set by the host: the call has changed something, or may have */
    bool is_read_only; /* set by the host: as in struct backend_client */
    bool is_contested; /* set by the host: another client has written between the call's own writes and states */

    /* Of the request. */
    const struct jmap_host *host;
    json_t *responses, *created_ids;
    size_t results_bytes;
};

/* Runs all calls of a request from jmap_request_parse, and returns the Response without its sessionState. `dispatch` looks up
 * c->name and runs the method. c is all zero, but for `host`. */
json_t *jmap_calls_run(struct jmap_call *c, json_t *request, void (*dispatch)(struct jmap_call *c));

/* Takes the result over, and adds the call's accountId if it has one. */
void jmap_respond(struct jmap_call *c, json_t *result);
/* A method-level error (section 3.6.2). Returns false. If the call has written, the client gets serverPartialFail instead, since
 * every other type promises that nothing has changed. */
bool jmap_fail(struct jmap_call *c, const char *type, const char *format, ...) __attribute__((format(printf, 3, 4)));
static inline bool jmap_failed(const struct jmap_call *c)
{
    return c->error != NULL;
}
/* {type, description}: the form of method-level errors and of SetErrors. */
json_t *jmap_error_new(const char *type, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Counts a part of a growing result against the request's memory at once, instead of when the method has ended. */
bool jmap_result_count(struct jmap_call *c, const json_t *part);
/* Another call follows this one, with the same call id, unless this one fails: for onSuccessUpdateEmail and the like. Takes the
 * arguments over. */
void jmap_call_implicit(struct jmap_call *c, const char *name, json_t *args);

/* An argument; NULL if it is missing or null. */
json_t *jmap_arg(const struct jmap_call *c, const char *name);
const char *jmap_arg_string(const struct jmap_call *c, const char *name);
int64_t jmap_arg_int(const struct jmap_call *c, const char *name, int64_t fallback);
bool jmap_arg_true(const struct jmap_call *c, const char *name);

/* Creation ids (section 5.3). jmap_set records them; methods such as Email/import do so themselves. */
void jmap_created_add(struct jmap_call *c, const char *creation_id, const char *id);
/* The id that "#creation" stands for. Any other text, and an unknown creation id, is returned as it is, and names no record. */
const char *jmap_id_resolve(const struct jmap_call *c, const char *id);

#endif
