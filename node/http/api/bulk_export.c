/* The endpoint "export": the pieces of the operation as one response. It has a length, unlike a stream, so that no client
 * takes a part of it for the whole and prunes the rest. Main thread. */
#include "node/http/api/bulk_sequence.h"

struct download {
    struct sequence sequence;
    struct buf text; /* may have password hashes */
};

static void download_free(struct sequence *s)
{
    struct download *d = container_of(s, struct download, sequence);
    buf_wipe(&d->text);
    mem_free(d);
}

static void piece_take(struct sequence *s, json_t *data)
{
    struct download *d = container_of(s, struct download, sequence);

    buf_append_str(&d->text, json_string_value(json_object_get(data, "text")));
    if (json_is_true(json_object_get(data, "more"))) {
        sequence_call(s, "export", json_pack("{s:b}", "more", true), piece_take);
        return;
    }
    http_call_respond(s->request->call, 200, "application/x-ndjson", buf_slice(&d->text));
    sequence_end(s);
}

void bulk_export(struct api_request *r)
{
    struct download *d = mem_zalloc(sizeof *d);
    const char *hashes = json_object_get(r->args, "hashes") ? api_string(r, "hashes") : "false";
    bool with_hashes = hashes && strcmp(hashes, "true") == 0;

    sequence_init(&d->sequence, r, download_free);
    if (with_hashes || (hashes && strcmp(hashes, "false") == 0))
        sequence_call(&d->sequence, "export", json_pack("{s:b}", "hashes", with_hashes), piece_take);
    else
        sequence_fail(&d->sequence, ERR_INVALID, "hashes must be true or false", NULL);
}
