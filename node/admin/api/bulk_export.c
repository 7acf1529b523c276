/* The endpoint "export": fetches the pieces of the operation as fast as the client reads them. The response has a length, so that
 * no client takes a part of it for the whole and prunes the rest. Main thread. */
#include "base/json.h"
#include "node/admin/api/bulk.h"

/* A piece has 128 KiB. The operation, its result and the connection each hold one or two. */
enum { EXPORT_MEMORY = 1024 * 1024 };

/* Beginning with the piece in co->data. */
static int pieces_send(struct api_coroutine *co)
{
    int rc = 0;
    while (rc == 0) {
        const json_t *text = json_object_get(co->data, "text");
        http_call_stream_write(co->request->call, slice_make(json_string_value(text), json_string_length(text)));
        if (!json_get_bool(co->data, "more"))
            break;
        rc = api_room_wait(co);
        if (rc == 0)
            rc = api_call(co, "export", json_pack("{s:b}", "more", true));
    }
    return rc;
}

void bulk_export(struct api_coroutine *co)
{
    struct api_request *r = co->request;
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
    if (api_call(co, "export", json_pack("{s:b}", "hashes", with_hashes))) {
        api_error_respond(co);
        return;
    }
    http_call_download_begin(r->call, 200, "application/x-ndjson", json_get_u64(co->data, "size"));
    if (pieces_send(co) == 0)
        http_call_stream_end(r->call);
    else /* the response has begun, so there is no way to tell the reason */
        http_call_abort(r->call);
    api_request_free(r);
}
