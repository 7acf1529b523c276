/* The endpoint "export": the pieces of the operation as one response. Main thread. */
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
    static const char *const arguments[] = {"hashes", NULL};
    struct download *d = mem_zalloc(sizeof *d);
    struct sequence *s = &d->sequence;
    bool hashes;

    sequence_init(s, r, download_free);
    if (sequence_arguments_known(s, arguments) && sequence_flag(s, "hashes", &hashes))
        sequence_call(s, "export", hashes ? json_pack("{s:b}", "hashes", true) : json_object(), piece_take);
}
