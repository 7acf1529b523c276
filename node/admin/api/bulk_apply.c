/* The endpoints "apply" and "user import": the steps of node/admin/bulk/apply.c in one request. Main thread; the file is decoded on
 * a pool.
 *
 *   decode ──► text... ──► plan ──► lines... ──► passwords, lines... ──► run ──► lines... */
#include "base/json.h"
#include "node/admin/zone_rules.h"
#include "node/admin/api/bulk_sequence.h"

#include "base/base64.h"
#include "base/escape.h"
#include "node/admin/api/request.h"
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
    struct sequence sequence;
    const struct endpoint_kind *kind;
    const char *file;
    bool dry_run, wants_records;
    struct buf text; /* JSON Lines; has passwords */
    size_t sent;
    int status; /* of decoding */
    struct err_detail why;

    json_t *result; /* without its long arrays */
    /* The elements of those, as JSON text. They grow piece by piece, so that no loop turn serializes a whole array. */
    struct buf changes, errors, passwords, records;
    struct buf *into;   /* the one that is being fetched */
    struct buf partial; /* fetched text after the last line end */
    void (*fetched)(struct upload *u);
    struct buf body;
};

static struct upload *upload_of(struct sequence *s)
{
    return container_of(s, struct upload, sequence);
}

static void upload_free(struct sequence *s)
{
    struct upload *u = upload_of(s);
    buf_wipe(&u->text);
    (buf_len(&u->passwords) > 0 ? buf_wipe : buf_close)(&u->body);
    buf_wipe(&u->passwords);
    buf_wipe(&u->partial);
    buf_close(&u->changes);
    buf_close(&u->errors);
    buf_close(&u->records);
    json_decref(u->result);
    mem_free(u);
}

/* Takes the reference to args. */
static void step_call(struct upload *u, const char *step, json_t *args, sequence_step *then)
{
    json_object_update_new(args, json_pack("{s:s, s:s}", "file", u->file, "step", step));
    sequence_call(&u->sequence, u->kind->verb, args, then);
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

static void body_send(struct sequence *s, json_t *data)
{
    (void)data;
    sequence_respond_text(s, buf_slice(&upload_of(s)->body));
}

/* Freeing the plan of a large file takes long, too. The client is idle, so closing it does nothing else. */
static void result_work(struct sequence *s)
{
    admin_client_close(&s->client);
    buf_wipe(&upload_of(s)->text);
    body_build(upload_of(s));
}

static void result_send(struct upload *u)
{
    sequence_compute(&u->sequence, result_work, body_send);
}

static void error_send(struct upload *u, int err, const char *text)
{
    json_object_set_new(u->result, "error_code", json_string(err_name(err)));
    element_add(u, &u->errors, slice_str(text));
    if (json_get_int(u->result, "error_count") == 0)
        json_object_set_new(u->result, "error_count", json_integer(1));
    body_build(u);
    body_send(&u->sequence, NULL);
}

/* ---- lines, in pieces ---- */

static void lines_take(struct sequence *s, json_t *data)
{
    struct upload *u = upload_of(s);

    buf_append_str(&u->partial, json_get_string(data, "text"));
    for (size_t n; (n = slice_find(buf_slice(&u->partial), '\n')) < buf_len(&u->partial);) {
        element_add(u, u->into, slice_first(buf_slice(&u->partial), n));
        buf_consume(&u->partial, n + 1);
    }
    if (json_get_bool(data, "more"))
        step_call(u, "lines", json_object(), lines_take);
    else
        u->fetched(u);
}

static void lines_fetch(struct upload *u, const char *step, struct buf *into, void (*fetched)(struct upload *u))
{
    u->into = into;
    u->fetched = fetched;
    step_call(u, step, json_object(), lines_take);
}

/* ---- the run ---- */

static void run_done(struct sequence *s, json_t *data)
{
    struct upload *u = upload_of(s);
    json_object_set_new(u->result, "made", json_integer(json_get_int(data, "made")));
    json_object_set_new(u->result, "error_count", json_integer(json_get_int(data, "wrong")));
    if (json_get_int(data, "wrong") == 0) {
        result_send(u);
        return;
    }
    json_object_set_new(u->result, "error_code", json_string(err_name(ERR_CONFLICT)));
    lines_fetch(u, "lines", &u->errors, result_send);
}

/* Some users may exist by now, so the client needs the result with their passwords. */
static void run_failed(struct sequence *s, int err, const char *text, const char *hint)
{
    (void)hint;
    error_send(upload_of(s), err, text);
}

static void run_start(struct upload *u)
{
    struct buf event = {0};

    if (api_exchange_of(u->sequence.request)->streaming && buf_len(&u->passwords) > STREAMED_PASSWORDS_MAX) {
        sequence_fail(&u->sequence, ERR_TOOBIG, "too many generated passwords for an event stream",
                      "nothing was changed; split the file, or send it without Accept: text/event-stream");
        return;
    }
    if (buf_len(&u->passwords) > 0) { /* before the users exist, in case this node fails */
        array_write("passwords", &u->passwords, &event);
        buf_append_byte(&event, '}');
        sequence_event(&u->sequence, "passwords", buf_slice(&event));
        buf_wipe(&event);
    }
    buf_printf(&event, "{\"done\":0,\"of\":%" JSON_INTEGER_FORMAT "}", json_get_int(u->result, "to_make"));
    sequence_event(&u->sequence, "progress", buf_slice(&event));
    buf_close(&event);
    json_object_set_new(u->result, "made", json_null());
    u->sequence.failed = run_failed;
    step_call(u, "run", json_object(), run_done);
}

/* ---- the plan ---- */

static void changes_fetched(struct upload *u)
{
    if (u->dry_run || json_get_int(u->result, "to_make") == 0)
        result_send(u);
    else if (json_get_bool(u->result, "generates_passwords"))
        lines_fetch(u, "passwords", &u->passwords, run_start);
    else
        run_start(u);
}

static void records_take(struct sequence *s, json_t *data)
{
    struct upload *u = upload_of(s);
    char *elements = json_dumps(json_object_get(data, "records"), JSON_COMPACT | JSON_EMBED);

    ENSURE(elements);
    buf_printf(&u->records, "%s%s", buf_len(&u->records) ? "," : "", elements);
    free(elements);
    if (json_get_bool(data, "more"))
        step_call(u, "records", json_object(), records_take);
    else
        changes_fetched(u);
}

static void invalid_refuse(struct sequence *s, json_t *data)
{
    const char *lines = json_get_string(data, "text");
    json_int_t n = json_get_int(upload_of(s)->result, "error_count");
    struct buf text = {0};

    buf_append(&text, lines, strcspn(lines, "\n"));
    if (n > 1)
        buf_printf(&text, " (and %" JSON_INTEGER_FORMAT " more)", n - 1);
    buf_append_byte(&text, 0);
    sequence_fail(s, ERR_INVALID, (const char *)buf_slice(&text).p, "nothing was changed; dry_run lists the errors");
    buf_close(&text);
}

static void planned(struct sequence *s, json_t *data)
{
    struct upload *u = upload_of(s);
    json_int_t kept = json_get_int(data, "passwords_kept");

    if (json_get_int(data, "wrong") > 0) {
        json_object_set(u->result, "error_count", json_object_get(data, "wrong"));
        json_object_set(u->result, "error_details", json_object_get(data, "error_details"));
        json_object_set_new(u->result, "error_code", json_string(err_name(ERR_INVALID)));
        if (u->dry_run)
            lines_fetch(u, "lines", &u->errors, result_send);
        else
            step_call(u, "lines", json_object(), invalid_refuse);
        return;
    }
    if (json_get_bool(data, "one_zone")) {
        if (!u->dry_run) {
            sequence_fail(s, ERR_TIMEOUT, ZONE_UNCONFIRMED_TEXT, "see: mailctl status");
            return;
        }
        json_object_set_new(u->result, "one_zone", json_true());
    }
    json_object_set(u->result, "to_make", json_object_get(data, "changes"));
    json_object_set(u->result, "question", json_object_get(data, "question"));
    json_object_set(u->result, "preview", json_object_get(data, "preview"));
    json_object_set(u->result, "generates_passwords", json_object_get(data, "passwords"));
    json_object_set_new(u->result, "passwords_kept", json_integer(kept));
    if (kept > 0) /* older versions of mailctl read the number from this sentence */
        json_array_append_new(json_object_get(u->result, "notes"),
                              json_sprintf("The file's password or hash is not used for %" JSON_INTEGER_FORMAT
                                           " existing user%s.",
                                           kept, kept == 1 ? "" : "s"));
    if (u->wants_records)
        step_call(u, "records", json_object(), records_take);
    else
        lines_fetch(u, "lines", &u->changes, changes_fetched);
}

/* ---- the file ---- */

static void text_send(struct sequence *s, json_t *data)
{
    struct upload *u = upload_of(s);
    struct slice rest = slice_from(buf_slice(&u->text), u->sent);
    struct slice piece = slice_first(rest, PIECE_MAX);

    (void)data;
    while (piece.n < rest.n && (rest.p[piece.n] & 0xc0) == 0x80) /* between characters */
        piece.n--;
    u->sent += piece.n;
    if (piece.n > 0) {
        step_call(u, "text", json_pack("{s:o}", "text", json_stringn_nocheck((const char *)piece.p, piece.n)),
                  text_send);
        return;
    }
    json_t *given = s->request->args;
    json_t *args = json_pack("{s:O*, s:O*}", "prune", json_object_get(given, "prune"), "prune_users",
                             json_object_get(given, "prune_users"));
    step_call(u, "plan", args, planned);
}

static void decode_work(struct sequence *s)
{
    struct upload *u = upload_of(s);
    const json_t *text = json_object_get(s->request->args, u->kind->arguments[0]);
    const json_t *given = text ? text : json_object_get(s->request->args, u->kind->arguments[1]);
    struct slice bytes = slice_make(json_string_value(given), json_string_length(given));

    if (text)
        buf_append_slice(&u->text, bytes);
    else if (base64_decode(bytes, bytes.n, &u->text) != 0)
        u->status = err_set(&u->why, ERR_INVALID, "%s is not valid base64", u->kind->arguments[1]);
    mem_wipe((void *)(uintptr_t)bytes.p, bytes.n);
    if (u->status == 0)
        u->status = text_decode(&u->text, &u->why);
    if (u->status == 0)
        u->status = apply_input_convert(&u->text, strcmp(u->kind->arguments[0], "csv") == 0,
                                        json_object_get(u->result, "notes"), &u->why);
}

static void decoded(struct sequence *s, json_t *data)
{
    struct upload *u = upload_of(s);
    struct buf text = {0};

    if (u->status == 0) {
        text_send(s, data);
        return;
    }
    buf_printf(&text, "%s: ", u->file);
    admin_text_append(&text, slice_str(u->why.text));
    buf_append_byte(&text, 0);
    if (u->dry_run)
        error_send(u, ERR_INVALID, (const char *)buf_slice(&text).p);
    else
        sequence_fail(s, ERR_INVALID, (const char *)buf_slice(&text).p, "nothing was changed");
    buf_close(&text);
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

static void upload_start(struct api_request *r, const struct endpoint_kind *kind)
{
    struct upload *u = mem_zalloc(sizeof *u);
    struct sequence *s = &u->sequence;
    struct err_detail why;

    sequence_init(s, r, upload_free);
    u->kind = kind;
    u->file = json_object_get(r->args, "file") ? api_string(r, "file") : kind->file;
    u->result =
        json_pack("{s:[], s:i, s:i, s:i, s:n, s:b, s:i, s:n, s:[]}", "notes", "to_make", 0, "made", 0, "error_count", 0,
                  "question", "generates_passwords", false, "passwords_kept", 0, "error_code", "error_details");
    u->dry_run = json_get_bool(r->args, "dry_run");
    u->wants_records = json_get_bool(r->args, "records");
    api_events_begin(r);
    if (file_check(u, r->args, &why) != 0)
        sequence_fail(s, ERR_INVALID, why.text, NULL);
    else
        sequence_compute(s, decode_work, decoded);
}

void bulk_apply(struct api_request *r)
{
    static const struct endpoint_kind kind = {"apply", "accounts", {"text", "base64"}};
    upload_start(r, &kind);
}

void bulk_user_import(struct api_request *r)
{
    static const struct endpoint_kind kind = {"user import", "users.csv", {"csv", "csv_base64"}};
    upload_start(r, &kind);
}
