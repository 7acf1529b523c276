/* The endpoints "apply" and "user import": the steps of node/admin/bulk/apply.c in one request. Main thread; the file is decoded on
 * a pool.
 *
 *   decode ──► text... ──► plan ──► lines... ──► passwords, lines... ──► run ──► lines... */
#include "base/json.h"
#include "base/utf8.h"
#include "node/admin/zone_rules.h"
#include "node/admin/api/bulk.h"

#include "base/base64.h"
#include "base/escape.h"
#include "node/admin/api/request.h"
#include "protocol/admin/result.h"
#include "protocol/csv/apply_input.h"
#include "protocol/csv/text_encoding.h"

#include <stdlib.h>

enum {
    PIECE_MAX = 128 * 1024,
    FILE_NAME_MAX = 255,
    STREAMED_PASSWORDS_MAX = 3 << 20, /* bytes: below HTTP_STREAM_BACKLOG_MAX, at which a stream is cut */
};

struct endpoint_kind {
    const char *verb, *file;
    const char *arguments[2]; /* that hold the file as text, and in base64 */
};

struct upload {
    struct api_coroutine *co;
    const struct endpoint_kind *kind;
    const char *file;
    bool dry_run, wants_records;
    bool has_result; /* an error is a part of the result, and not a problem */
    struct buf text; /* JSON Lines; has passwords */
    int status;      /* of decoding */
    struct err_detail why;

    json_t *result; /* without its long arrays */
    /* The elements of those, as JSON text. They grow piece by piece, so that no loop turn serializes a whole array. */
    struct buf changes, errors, passwords, records;
    struct buf partial; /* fetched text after the last line end */
    struct buf body;
};

static void upload_close(struct upload *u)
{
    buf_wipe(&u->text);
    (buf_len(&u->passwords) > 0 ? buf_wipe : buf_close)(&u->body);
    buf_wipe(&u->passwords);
    buf_wipe(&u->partial);
    buf_close(&u->changes);
    buf_close(&u->errors);
    buf_close(&u->records);
    json_decref(u->result);
}

/* Takes the reference to args. */
static int step_call(struct upload *u, const char *step, json_t *args)
{
    json_object_update_new(args, json_pack("{s:s, s:s}", "file", u->file, "step", step));
    return api_call(u->co, u->kind->verb, args);
}

/* ---- the result ---- */

static void string_write(struct slice text, struct buf *out)
{
    buf_append_byte(out, '"');
    escape_text(text, ESCAPE_QUOTED, out);
    buf_append_byte(out, '"');
}

static void element_add(struct upload *u, struct buf *array, struct slice line)
{
    buf_append_str(array, buf_len(array) ? "," : "");
    if (array != &u->passwords) {
        string_write(line, array);
        return;
    }
    const uint8_t *space = line.p ? memrchr(line.p, ' ', line.n) : NULL; /* "ADDRESS PASSWORD" */
    ENSURE(space);
    buf_append_str(array, "{\"address\":");
    string_write(slice_first(line, (size_t)(space - line.p)), array);
    buf_append_str(array, ",\"password\":");
    string_write(slice_from(line, (size_t)(space - line.p) + 1), array);
    buf_append_byte(array, '}');
}

static void array_write(const char *name, const struct buf *elements, struct buf *out)
{
    buf_printf(out, "%c\"%s\":[", buf_len(out) ? ',' : '{', name);
    buf_append_slice(out, buf_slice(elements));
    buf_append_byte(out, ']');
}

static void body_build(struct upload *u)
{
    if (json_get_int(u->result, "error_count") > 0)
        admin_incomplete(u->result, json_string(u->dry_run ? "The file has errors, and would be refused."
                                                           : "Some changes were not made: see the errors."));
    char *members = json_dumps(u->result, JSON_COMPACT | JSON_EMBED);

    ENSURE(members);
    buf_wipe(&u->body);
    buf_reserve(&u->body, buf_len(&u->changes) + buf_len(&u->errors) + buf_len(&u->passwords) + buf_len(&u->records) +
                              strlen(members) + 96);
    array_write("changes", &u->changes, &u->body);
    array_write("errors", &u->errors, &u->body);
    array_write("passwords", &u->passwords, &u->body);
    if (u->wants_records)
        array_write("change_records", &u->records, &u->body);
    buf_printf(&u->body, ",%s}", members);
    free(members);
}

/* Freeing the plan of a large file takes long, too. The client is idle, so closing it does nothing else. */
static void result_work(void *arg)
{
    struct upload *u = arg;
    admin_client_close(&u->co->client);
    buf_wipe(&u->text);
    body_build(u);
}

static void error_add(struct upload *u)
{
    json_object_set_new(u->result, "error_code", json_string(err_name(u->co->error.code)));
    element_add(u, &u->errors, slice_str(u->co->error.text));
    if (json_get_int(u->result, "error_count") == 0)
        json_object_set_new(u->result, "error_count", json_integer(1));
    body_build(u);
}

static bool is_streaming(const struct upload *u)
{
    return api_exchange_of(u->co->request)->streaming;
}

static void event_send(const struct upload *u, const char *event, const struct buf *json)
{
    if (is_streaming(u))
        (void)http_call_stream_event(u->co->request->call, event, buf_slice(json));
}

static void body_send(const struct upload *u)
{
    struct api_request *r = u->co->request;
    event_send(u, "result", &u->body);
    if (is_streaming(u))
        http_call_stream_end(r->call);
    else
        http_call_respond(r->call, admin_is_incomplete(u->result) ? ADMIN_INCOMPLETE_HTTP_STATUS : 200,
                          "application/json", buf_slice(&u->body));
    api_request_free(r);
}

/* ---- lines and records, in pieces ---- */

static int lines_fetch(struct upload *u, const char *step, struct buf *into)
{
    int rc = step_call(u, step, json_object());

    for (; rc == 0; rc = step_call(u, "lines", json_object())) {
        buf_append_str(&u->partial, json_get_string(u->co->data, "text"));
        for (size_t n; (n = slice_find(buf_slice(&u->partial), '\n')) < buf_len(&u->partial);) {
            element_add(u, into, slice_first(buf_slice(&u->partial), n));
            buf_consume(&u->partial, n + 1);
        }
        if (!json_get_bool(u->co->data, "more"))
            break;
    }
    return rc;
}

static int records_fetch(struct upload *u)
{
    do {
        int rc = step_call(u, "records", json_object());
        if (rc)
            return rc;
        char *elements = json_dumps(json_object_get(u->co->data, "records"), JSON_COMPACT | JSON_EMBED);
        ENSURE(elements);
        buf_printf(&u->records, "%s%s", buf_len(&u->records) ? "," : "", elements);
        free(elements);
    } while (json_get_bool(u->co->data, "more"));
    return 0;
}

/* ---- the run ---- */

static void run_announce(struct upload *u)
{
    AUTO_BUF event = {};

    if (buf_len(&u->passwords) > 0) { /* before the users exist, in case this node fails */
        array_write("passwords", &u->passwords, &event);
        buf_append_byte(&event, '}');
        event_send(u, "passwords", &event);
        buf_wipe(&event);
    }
    buf_printf(&event, "{\"done\":0,\"of\":%" JSON_INTEGER_FORMAT "}", json_get_int(u->result, "to_make"));
    event_send(u, "progress", &event);
}

static int plan_run(struct upload *u)
{
    int rc = json_get_bool(u->result, "generates_passwords") ? lines_fetch(u, "passwords", &u->passwords) : 0;
    if (rc)
        return rc;
    if (is_streaming(u) && buf_len(&u->passwords) > STREAMED_PASSWORDS_MAX)
        return api_error_set(u->co, ERR_TOOBIG, "too many generated passwords for an event stream",
                             "nothing was changed; split the file, or send it without Accept: text/event-stream");
    run_announce(u);
    json_object_set_new(u->result, "made", json_null());
    u->has_result = true; /* some users may exist from here on, so the client needs their passwords */
    rc = step_call(u, "run", json_object());
    if (rc)
        return rc;
    json_int_t wrong = json_get_int(u->co->data, "wrong");
    json_object_set_new(u->result, "made", json_integer(json_get_int(u->co->data, "made")));
    json_object_set_new(u->result, "error_count", json_integer(wrong));
    if (wrong == 0)
        return 0;
    json_object_set_new(u->result, "error_code", json_string(err_name(ERR_CONFLICT)));
    return lines_fetch(u, "lines", &u->errors);
}

/* ---- the plan ---- */

static int invalid_refuse(struct upload *u)
{
    int rc = step_call(u, "lines", json_object());
    if (rc)
        return rc;
    const char *lines = json_get_string(u->co->data, "text");
    json_int_t n = json_get_int(u->result, "error_count");
    AUTO_BUF text = {};

    buf_append(&text, lines, strcspn(lines, "\n"));
    if (n > 1)
        buf_printf(&text, " (and %" JSON_INTEGER_FORMAT " more)", n - 1);
    rc = api_error_set(u->co, ERR_INVALID, buf_terminate(&text), "nothing was changed; dry_run lists the errors");
    return rc;
}

static void plan_describe(struct upload *u, json_t *data)
{
    json_int_t kept = json_get_int(data, "passwords_kept");

    if (json_get_bool(data, "one_zone"))
        json_object_set_new(u->result, "one_zone", json_true());
    json_object_set(u->result, "to_make", json_object_get(data, "changes"));
    json_object_set(u->result, "question", json_object_get(data, "question"));
    json_object_set(u->result, "incomplete", json_object_get(data, "incomplete"));
    json_object_set(u->result, "preview", json_object_get(data, "preview"));
    json_object_set(u->result, "generates_passwords", json_object_get(data, "passwords"));
    json_object_set_new(u->result, "passwords_kept", json_integer(kept));
    json_object_set_new(u->result, "withheld", json_integer(json_get_int(data, "withheld")));
    if (kept > 0)
        json_array_append_new(json_object_get(u->result, "notes"),
                              json_sprintf("The file's password or hash is not used for %" JSON_INTEGER_FORMAT
                                           " existing user%s.",
                                           kept, kept == 1 ? "" : "s"));
}

/* data: the result of the step "plan", valid until the next call. */
static int plan_follow(struct upload *u, json_t *data)
{
    if (json_get_int(data, "wrong") > 0) {
        json_object_set(u->result, "error_count", json_object_get(data, "wrong"));
        json_object_set(u->result, "error_details", json_object_get(data, "error_details"));
        json_object_set_new(u->result, "error_code", json_string(err_name(ERR_INVALID)));
        return u->dry_run ? lines_fetch(u, "lines", &u->errors) : invalid_refuse(u);
    }
    if (json_get_bool(data, "one_zone") && !u->dry_run)
        return api_error_set(u->co, ERR_TIMEOUT, ZONE_UNCONFIRMED_TEXT, "see: mailctl status");
    plan_describe(u, data);
    int rc = u->wants_records ? records_fetch(u) : lines_fetch(u, "lines", &u->changes);
    return rc || u->dry_run || json_get_int(u->result, "to_make") == 0 ? rc : plan_run(u);
}

/* ---- the file ---- */

static int text_send(struct upload *u)
{
    int rc = 0;
    for (struct slice rest = buf_slice(&u->text); rest.n > 0 && rc == 0;) {
        struct slice piece = utf8_cut(rest, PIECE_MAX);
        rc = step_call(u, "text", json_pack("{s:o}", "text", json_stringn_nocheck((const char *)piece.p, piece.n)));
        rest = slice_from(rest, piece.n);
    }
    return rc;
}

static void decode_work(void *arg)
{
    struct upload *u = arg;
    const json_t *text = json_object_get(u->co->request->args, u->kind->arguments[0]);
    const json_t *given = text ? text : json_object_get(u->co->request->args, u->kind->arguments[1]);
    struct slice bytes = slice_make(json_string_value(given), json_string_length(given));

    if (text)
        buf_append_slice(&u->text, bytes);
    else if (base64_decode(bytes, bytes.n, &u->text) != 0)
        u->status = err_set(&u->why, ERR_INVALID, "%s is not valid base64", u->kind->arguments[1]);
    mem_wipe((void *)(uintptr_t)bytes.p, bytes.n);
    if (u->status == 0)
        u->status = text_decode(&u->text, &u->why);
    struct apply_input in = {.is_table = strcmp(u->kind->arguments[0], "csv") == 0,
                             .notes = json_object_get(u->result, "notes")};
    if (u->status == 0)
        u->status = apply_input_convert(&u->text, &in, &u->why);
}

static int file_decode(struct upload *u)
{
    AUTO_BUF text = {};
    int rc = api_compute(u->co, decode_work, u);

    if (rc || u->status == 0)
        return rc;
    buf_printf(&text, "%s: ", u->file);
    admin_text_append(&text, slice_str(u->why.text));
    buf_append_byte(&text, 0);
    u->has_result = u->dry_run;
    rc = api_error_set(u->co, ERR_INVALID, (const char *)buf_slice(&text).p, "nothing was changed");
    return rc;
}

static int file_check(const struct upload *u, json_t *args, struct err_detail *e)
{
    const char *const *names = u->kind->arguments;
    const json_t *text = json_object_get(args, names[0]);
    const json_t *encoded = json_object_get(args, names[1]);

    if ((text && encoded) || !json_is_string(text ? text : encoded))
        return err_set(e, ERR_INVALID, "specify either %s or %s, as a string", names[0], names[1]);
    if (!u->file || strlen(u->file) > FILE_NAME_MAX || strchr(u->file, '\n'))
        return err_set(e, ERR_INVALID, "file must be a name of at most %d bytes", FILE_NAME_MAX);
    return 0;
}

static int upload_process(struct upload *u)
{
    json_t *given = u->co->request->args;
    struct err_detail why;

    if (file_check(u, given, &why) != 0)
        return api_error_set(u->co, ERR_INVALID, why.text, NULL);
    int rc = file_decode(u);
    if (rc == 0)
        rc = text_send(u);
    if (rc == 0)
        rc = step_call(u, "plan",
                       json_pack("{s:O*, s:O*, s:O*}", "prune", json_object_get(given, "prune"), "prune_users",
                                 json_object_get(given, "prune_users"), "restore_access",
                                 json_object_get(given, "restore_access")));
    if (rc == 0)
        rc = plan_follow(u, u->co->data);
    return rc ? rc : api_compute(u->co, result_work, u);
}

static void upload_serve(struct api_coroutine *co, const struct endpoint_kind *kind)
{
    struct api_request *r = co->request;
    struct upload u = {.co = co, .kind = kind};

    u.file = json_object_get(r->args, "file") ? api_string(r, "file") : kind->file;
    u.result = json_pack("{s:[], s:i, s:i, s:i, s:n, s:b, s:i, s:i, s:n, s:[]}", "notes", "to_make", 0, "made", 0,
                         "error_count", 0, "question", "generates_passwords", false, "passwords_kept", 0, "withheld", 0,
                         "error_code", "error_details");
    u.dry_run = json_get_bool(r->args, "dry_run");
    u.wants_records = json_get_bool(r->args, "records");
    api_events_begin(r);
    int rc = upload_process(&u);
    if (rc && u.has_result)
        error_add(&u);
    if (rc == 0 || u.has_result)
        body_send(&u);
    else
        api_error_respond(co);
    upload_close(&u);
}

void bulk_apply(struct api_coroutine *co)
{
    static const struct endpoint_kind kind = {"apply", "accounts", {"text", "base64"}};
    upload_serve(co, &kind);
}

void bulk_user_import(struct api_coroutine *co)
{
    static const struct endpoint_kind kind = {"user import", "users.csv", {"csv", "csv_base64"}};
    upload_serve(co, &kind);
}
