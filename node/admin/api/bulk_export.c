/* The endpoint "export": fetches the pieces of the operation as fast as the client reads them. The response has a length, so that
 * no client takes a part of it for the whole and prunes the rest. Main thread. */
#include "base/json.h"
#include "node/admin/api/bulk_sequence.h"

/* A piece has 128 KiB. The operation, its result and the connection each hold one or two. */
enum { EXPORT_MEMORY = 1024 * 1024 };

static void export_free(struct sequence *s)
{
    mem_free(s);
}

/* The response has begun, so there is no way to tell the reason. */
static void export_abort(struct sequence *s, int err, const char *text, const char *hint)
{
    (void)err;
    (void)text;
    (void)hint;
    http_call_abort(s->request->call);
    sequence_end(s);
}

static void piece_send(struct sequence *s, json_t *data);

static void piece_fetch(struct http_call *call)
{
    struct sequence *s = call->owner;
    if (call->gone || !api_is_still_authorized(s->request))
        export_abort(s, ERR_CANCELED, NULL, NULL);
    else
        sequence_call(s, "export", json_pack("{s:b}", "more", true), piece_send);
}

static void piece_send(struct sequence *s, json_t *data)
{
    struct http_call *call = s->request->call;
    const json_t *text = json_object_get(data, "text");

    http_call_stream_write(call, slice_make(json_string_value(text), json_string_length(text)));
    if (json_get_bool(data, "more")) {
        http_call_stream_wait(call, piece_fetch);
        return;
    }
    http_call_stream_end(call);
    sequence_end(s);
}

static void response_begin(struct sequence *s, json_t *data)
{
    uint64_t size = json_get_u64(data, "size");

    s->failed = export_abort;
    s->request->call->owner = s;
    http_call_download_begin(s->request->call, 200, "application/x-ndjson", size);
    piece_send(s, data);
}

void bulk_export(struct api_request *r)
{
    const char *hashes = json_object_get(r->args, "hashes") ? api_string(r, "hashes") : "false";
    bool with_hashes = hashes && strcmp(hashes, "true") == 0;

    if (!with_hashes && (!hashes || strcmp(hashes, "false") != 0)) {
        api_operation_failed(r, ERR_INVALID, "hashes must be true or false", NULL);
        return;
    }
    int rc = http_call_reserve(r->call, EXPORT_MEMORY);
    if (rc) {
        api_operation_failed(r, rc, "too many large requests are in progress", "try again shortly");
        return;
    }
    struct sequence *s = mem_zalloc(sizeof *s);
    sequence_init(s, r, export_free);
    sequence_call(s, "export", json_pack("{s:b}", "hashes", with_hashes), response_begin);
}
