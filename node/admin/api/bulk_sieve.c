/* The endpoints "sieve read" and "sieve write": the chunks of `sieve get` and `sieve put` in one request. Main thread. */
#include "node/admin/api/bulk.h"

#include "base/base64.h"
#include "base/json_string.h"
#include "base/utf8.h"
#include "store/sieve.h"

#define CHANGED_HINT "read the script again"

static json_t *chunk_arguments(const struct api_coroutine *co, size_t offset)
{
    json_t *given = co->request->args;
    return json_pack("{s:O*, s:O*, s:I}", "owner", json_object_get(given, "owner"), "name",
                     json_object_get(given, "name"), "offset", (json_int_t)offset);
}

/* ---- reading ---- */

/* co->data is then the last chunk. */
static int script_read(struct api_coroutine *co, struct buf *stored)
{
    json_int_t version = 0;
    do {
        int rc = api_call(co, "sieve get", chunk_arguments(co, buf_len(stored)));
        if (rc)
            return rc;
        if (version && version != json_get_int(co->data, "version"))
            return api_error_set(co, ERR_CONFLICT, "the script was replaced while it was being read", CHANGED_HINT);
        version = json_get_int(co->data, "version");
        ENSURE(base64_decode(json_get_slice(co->data, "base64"), ADMIN_SCRIPT_CHUNK, stored) == 0);
    } while ((json_int_t)buf_len(stored) < json_get_int(co->data, "size"));
    return 0;
}

static json_t *script_describe(json_t *last_chunk, struct slice stored)
{
    json_t *data = json_copy(last_chunk);

    json_object_del(data, "base64");
    json_object_set_new(data, "text", admin_text(stored));
    if (!utf8_valid(stored) || slice_find(stored, 0) < stored.n) /* `text` has escapes in place of these bytes */
        json_object_set_new(data, "base64", admin_base64(stored));
    return data;
}

void bulk_sieve_read(struct api_coroutine *co)
{
    AUTO_BUF stored = {};

    if (script_read(co, &stored))
        api_error_respond(co);
    else
        api_respond(co->request, 200, script_describe(co->data, buf_slice(&stored)));
}

/* ---- writing ---- */

static int script_write(struct api_coroutine *co, struct slice text)
{
    static const char *const options[] = {"file", "activate", "before", "after", "if_absent"};
    size_t sent = 0;
    int rc;

    do {
        struct slice chunk = slice_first(slice_from(text, sent), ADMIN_SCRIPT_CHUNK);
        json_t *args = chunk_arguments(co, sent);
        sent += chunk.n;
        json_object_set_new(args, "base64", admin_base64(chunk));
        json_object_set(args, "file", json_object_get(args, "name"));
        for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
            if (json_object_get(co->request->args, options[i]))
                json_object_set(args, options[i], json_object_get(co->request->args, options[i]));
        if (sent < text.n)
            json_object_set_new(args, "step", json_string("text"));
        rc = api_call(co, "sieve put", args);
    } while (rc == 0 && sent < text.n);
    return rc;
}

/* The store has no conditional write for scripts, so a change between this comparison and the write goes unnoticed. */
static int expected_compare(struct api_coroutine *co, const json_t *expected)
{
    AUTO_BUF stored = {};
    int rc = script_read(co, &stored);

    if (rc == ERR_NOTFOUND)
        rc = co->error.code = ERR_CONFLICT;
    else if (rc == 0 && !json_equal(frame_own(&co->frame, admin_text(buf_slice(&stored))), expected))
        rc = api_error_set(co, ERR_CONFLICT, "the script has changed since it was read", CHANGED_HINT);
    return rc;
}

static int wanted_take(json_t *args, struct buf *wanted, struct err_detail *e)
{
    const json_t *text = json_object_get(args, "text");
    const json_t *encoded = json_object_get(args, "base64");

    if ((text && encoded) || !json_is_string(text ? text : encoded))
        return err_set(e, ERR_INVALID, "specify either text or base64, as a string");
    int rc = encoded ? base64_decode(json_slice(encoded), STORE_SCRIPT_MAX, wanted) : 0;
    if (rc == ERR_TOOBIG || json_string_length(text) > STORE_SCRIPT_MAX)
        return err_set(e, ERR_TOOBIG, "the script is larger than 1 MiB");
    if (rc != 0)
        return err_set(e, ERR_INVALID, "base64 is not valid base64");
    if (text)
        buf_append_slice(wanted, json_slice(text));
    return 0;
}

void bulk_sieve_write(struct api_coroutine *co)
{
    const json_t *expected = json_object_get(co->request->args, "expected");
    AUTO_BUF wanted = {};
    struct err_detail why;

    int rc = wanted_take(co->request->args, &wanted, &why);
    if (rc != 0)
        api_error_set(co, rc, why.text, NULL);
    else if (expected)
        rc = expected_compare(co, expected);
    if (rc == 0 && script_write(co, buf_slice(&wanted)) == 0)
        api_respond(co->request, 200, json_incref(co->data));
    else
        api_error_respond(co);
}
