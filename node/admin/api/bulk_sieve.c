/* The endpoints "sieve read" and "sieve write": the chunks of `sieve get` and `sieve put` in one request. Main thread. */
#include "node/admin/api/bulk_sequence.h"

#include "base/base64.h"
#include "base/json.h"
#include "base/utf8.h"
#include "store/sieve.h"

#define CHANGED_HINT "read the script again"

struct transfer {
    struct sequence sequence;
    struct buf stored;  /* the script that is being read */
    json_int_t version; /* of it */
    sequence_step *read;
    struct buf wanted; /* the script that is being written */
    size_t sent;
};

static struct transfer *transfer_of(struct sequence *s)
{
    return container_of(s, struct transfer, sequence);
}

static void transfer_free(struct sequence *s)
{
    struct transfer *t = transfer_of(s);
    buf_close(&t->stored);
    buf_close(&t->wanted);
    mem_free(t);
}

static struct sequence *transfer_new(struct api_request *r)
{
    struct transfer *t = mem_zalloc(sizeof *t);
    sequence_init(&t->sequence, r, transfer_free);
    return &t->sequence;
}

static struct slice string_slice(const json_t *value)
{
    return slice_make(json_string_value(value), json_string_length(value));
}

static json_t *chunk_arguments(const struct sequence *s, size_t offset)
{
    json_t *given = s->request->args;
    return json_pack("{s:O*, s:O*, s:I}", "owner", json_object_get(given, "owner"), "name",
                     json_object_get(given, "name"), "offset", (json_int_t)offset);
}

/* ---- reading ---- */

static void chunk_take(struct sequence *s, json_t *data)
{
    struct transfer *t = transfer_of(s);
    json_int_t version = json_get_int(data, "version");

    if (t->version && t->version != version) {
        sequence_fail(s, ERR_CONFLICT, "the script was replaced while it was being read", CHANGED_HINT);
        return;
    }
    t->version = version;
    ENSURE(base64_decode(string_slice(json_object_get(data, "base64")), ADMIN_SCRIPT_CHUNK, &t->stored) == 0);
    if ((json_int_t)buf_len(&t->stored) < json_get_int(data, "size"))
        sequence_call(s, "sieve get", chunk_arguments(s, buf_len(&t->stored)), chunk_take);
    else
        t->read(s, data);
}

static void read_start(struct sequence *s, sequence_step *read)
{
    transfer_of(s)->read = read;
    sequence_call(s, "sieve get", chunk_arguments(s, 0), chunk_take);
}

static void script_send(struct sequence *s, json_t *last_chunk)
{
    struct slice stored = buf_slice(&transfer_of(s)->stored);
    json_t *data = json_copy(last_chunk);

    json_object_del(data, "base64");
    json_object_set_new(data, "text", admin_text(stored));
    if (!utf8_valid(stored) || slice_find(stored, 0) < stored.n) /* `text` has escapes in place of these bytes */
        json_object_set_new(data, "base64", admin_base64(stored));
    sequence_respond(s, data);
}

void bulk_sieve_read(struct api_request *r)
{
    read_start(transfer_new(r), script_send);
}

/* ---- writing ---- */

static void written(struct sequence *s, json_t *data)
{
    sequence_respond(s, json_incref(data));
}

static void chunk_send(struct sequence *s, json_t *data)
{
    static const char *const options[] = {"file", "activate", "before", "after", "if_absent"};
    struct transfer *t = transfer_of(s);
    struct slice chunk = slice_first(slice_from(buf_slice(&t->wanted), t->sent), ADMIN_SCRIPT_CHUNK);
    json_t *args = chunk_arguments(s, t->sent);

    (void)data;
    t->sent += chunk.n;
    bool last = t->sent == buf_len(&t->wanted);
    json_object_set_new(args, "base64", admin_base64(chunk));
    json_object_set(args, "file", json_object_get(args, "name"));
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
        if (json_object_get(s->request->args, options[i]))
            json_object_set(args, options[i], json_object_get(s->request->args, options[i]));
    if (!last)
        json_object_set_new(args, "step", json_string("text"));
    sequence_call(s, "sieve put", args, last ? written : chunk_send);
}

/* The store has no conditional write for scripts, so a change between this comparison and the write goes unnoticed. */
static void expected_compare(struct sequence *s, json_t *data)
{
    json_t *stored = admin_text(buf_slice(&transfer_of(s)->stored));
    bool same = json_equal(stored, json_object_get(s->request->args, "expected"));

    json_decref(stored);
    s->failed = NULL;
    if (same)
        chunk_send(s, data);
    else
        sequence_fail(s, ERR_CONFLICT, "the script has changed since it was read", CHANGED_HINT);
}

static void expected_unreadable(struct sequence *s, int err, const char *text, const char *hint)
{
    sequence_fail(s, err == ERR_NOTFOUND ? ERR_CONFLICT : err, text, hint);
}

static int wanted_take(struct transfer *t, json_t *args, struct err_detail *e)
{
    const json_t *text = json_object_get(args, "text");
    const json_t *encoded = json_object_get(args, "base64");

    if ((text && encoded) || !json_is_string(text ? text : encoded))
        return err_set(e, ERR_INVALID, "specify either text or base64, as a string");
    int rc = encoded ? base64_decode(string_slice(encoded), STORE_SCRIPT_MAX, &t->wanted) : 0;
    if (rc == ERR_TOOBIG || json_string_length(text) > STORE_SCRIPT_MAX)
        return err_set(e, ERR_TOOBIG, "the script is larger than 1 MiB");
    if (rc != 0)
        return err_set(e, ERR_INVALID, "base64 is not valid base64");
    if (text)
        buf_append_slice(&t->wanted, string_slice(text));
    return 0;
}

void bulk_sieve_write(struct api_request *r)
{
    struct sequence *s = transfer_new(r);
    struct err_detail why;

    int rc = wanted_take(transfer_of(s), r->args, &why);
    if (rc != 0) {
        sequence_fail(s, rc, why.text, NULL);
    } else if (json_object_get(r->args, "expected")) {
        s->failed = expected_unreadable;
        read_start(s, expected_compare);
    } else {
        chunk_send(s, NULL);
    }
}
