/* Uploads (RFC 8620 section 6.1) and Blob/copy (section 6.3). An upload belongs to its user, whichever account it was sent to. On
 * the request's coroutine. */
#include "node/frontend/jmap/blob.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/listener/limit.h"
#include "protocol/jmap/limits.h"

enum {
    UPLOAD_KEEP_MS = 24 * 3600 * 1000,
    UPLOADS_KEPT_MAX = 10, /* a user's uploads may take so many times the message size limit; the oldest make room */
};

/* Keeps a new body, or with `body` NULL a stored one, as an upload. */
static int upload_write(struct jmap_call *c, struct jmap_body *body, struct jmap_blob *blob)
{
    Merlion__ObjectSet object = MERLION__OBJECT_SET__INIT;
    struct write_message message = {.in = body ? jmap_body_take(body) : NULL};
    struct mailstore_write w = {.w = {.kind = WRITE_COMMAND, .messages = &message, .message_n = body ? 1 : 0},
                                .object = &object};
    object.account = jmap_user(c);
    object.type = EMAIL_TYPE_UPLOAD;
    object.expires_ms = replication_time_ms(jmap_services(c)->replication) + UPLOAD_KEEP_MS;
    object.upload_bytes_max = UPLOADS_KEPT_MAX * (uint64_t)jmap_limits(c)->message_max;
    if (!body)
        object.blob = (ProtobufCBinaryData){sizeof blob->id.hash.b, blob->id.hash.b};
    int rc = jmap_write(c, &w);
    if (body)
        *blob = (struct jmap_blob){.id.hash = w.hash, .body.size = body->size};
    return rc;
}

/* ---- the endpoint ---- */

static void upload_refuse(struct jmap_context *x, int status)
{
    struct jmap_problem problem;
    if (status == ERR_TOOBIG)
        jmap_problem_limit(&problem, 413, "maxSizeUpload", x->server->frontend.limits->message_max);
    else if (status == ERR_BUSY)
        jmap_problem_set(&problem, 429, NULL, "the user has uploaded too much at once; try again later");
    else
        jmap_problem_set(&problem, 503, NULL, "the upload cannot be stored now: %s", err_text(status));
    jmap_reply_problem(x, &problem);
}

struct upload {
    struct jmap_body *body;
    uint8_t first_byte;
};

static bool upload_feed(void *arg, struct slice piece)
{
    struct upload *u = arg;
    if (u->first_byte == 0 && piece.n > 0)
        u->first_byte = piece.p[0];
    return jmap_body_feed(u->body, piece);
}

/* aerc 0.20 accepts only 200, while other programs may rely on 201. It labels its messages as JSON, which never begins with a capital. */
static int upload_status(const struct upload *u, struct slice type)
{
    bool is_mislabeled =
        slice_eq(type, SLICE_LITERAL("application/json")) && u->first_byte >= 'A' && u->first_byte <= 'Z';
    return is_mislabeled ? 200 : 201;
}

static void upload_run(struct jmap_context *x, const char *account_id)
{
    struct jmap_body body;
    struct upload upload = {.body = &body};
    struct jmap_blob blob;
    struct slice type = http_call_header(x->request.http, "Content-Type");
    bool is_large = x->request.http->has_more_body;
    int rc = jmap_body_begin(&x->call, 0, &body);
    if (rc == 0)
        rc = request_body_read(&x->request, x->server->frontend.limits->message_max, upload_feed, &upload);
    if (rc == 0 && is_large && !request_authenticate_again(&x->request)) {
        jmap_body_close(&body);
        return;
    }
    if (rc == 0)
        rc = upload_write(&x->call, &body, &blob);
    jmap_body_close(&body);
    if (rc != 0) {
        upload_refuse(x, rc);
        return;
    }
    counter_add(x->server->uploaded, body.size);
    jmap_reply(x, upload_status(&upload, type),
               json_pack("{s:o, s:o, s:o, s:I}", "accountId", json_string(account_id), "blobId",
                         jmap_blob_id_json(&blob.id), "type",
                         jmap_text(type.n ? type : SLICE_LITERAL("application/octet-stream")), "size",
                         (json_int_t)body.size));
}

void jmap_upload_serve(struct jmap_context *x)
{
    struct jmap_problem problem;
    struct slice path = slice_from(x->request.http->path, strlen(JMAP_UPLOAD_PATH));
    (void)request_view_renew(&x->request);
    uint64_t account = jmap_account_find(x->request.view, jmap_segment_take(x, &path));
    if (!account || path.n) {
        jmap_reply_error(x, 404, "there is no such account");
    } else if (!conn_counts_add(x->server->uploads, x->request.credential.account, JMAP_UPLOADS_MAX)) {
        jmap_problem_limit(&problem, 429, "maxConcurrentUpload", JMAP_UPLOADS_MAX);
        jmap_reply_problem(x, &problem);
    } else {
        upload_run(x, jmap_account_id(x->request.view, account, (char[JMAP_ID_SIZE]){0}));
        conn_counts_remove(x->server->uploads, x->request.credential.account);
    }
}

/* ---- Blob/copy ---- */

static const struct jmap_field copy_args[] = {
    {.name = "fromAccountId", .kind = JMAP_STRING, .flags = JMAP_REQUIRED},
    {.name = "blobIds", .kind = JMAP_IDS, .flags = JMAP_REQUIRED},
    {0},
};

/* A part is stored as a body of its own, so that the copy does not keep the rest of its message readable. */
static int blob_copy(struct jmap_call *c, struct jmap_blob *blob)
{
    struct jmap_body body;
    if (blob->id.layer_n == 0)
        return upload_write(c, NULL, blob);
    int rc = jmap_body_begin(c, 0, &body);
    if (rc == 0)
        rc = jmap_blob_read(c, blob, jmap_body_feed, &body);
    if (rc == 0)
        rc = body.size > jmap_limits(c)->message_max ? ERR_TOOBIG : upload_write(c, &body, blob);
    jmap_body_close(&body);
    return rc;
}

void jmap_blob_copy(struct jmap_call *c)
{
    uint64_t from = jmap_args_check(c, copy_args, NULL) ? jmap_from_account(c) : 0;
    const json_t *ids = jmap_arg(c, "blobIds");
    json_t *copied = json_object(), *refused = json_object();
    if (json_array_size(ids) > JMAP_SET_MAX)
        jmap_fail(c, "requestTooLarge", "the call exceeds maxObjectsInSet, which is %d", JMAP_SET_MAX);
    for (size_t i = 0; i < json_array_size(ids) && request_next_record(jmap_request_of(c)); i++) {
        const char *id = json_string_value(json_array_get(ids, i));
        struct jmap_change change = {0};
        struct jmap_blob blob;
        int rc = jmap_blob_find(c, from, slice_str(id), &blob) ? blob_copy(c, &blob) : ERR_NOTFOUND;
        if (rc == ERR_NOTFOUND)
            jmap_refuse(&change, "blobNotFound", "there is no blob with this id");
        else if (jmap_refuse_status(c, &change, rc))
            json_object_set_new(copied, id, jmap_blob_id_json(&blob.id));
        if (change.error)
            json_object_set_new(refused, id, change.error);
    }
    jmap_respond(c, json_pack("{s:O?, s:o, s:o}", "fromAccountId", jmap_arg(c, "fromAccountId"), "copied",
                              jmap_null_if_empty(copied), "notCopied", jmap_null_if_empty(refused)));
}
