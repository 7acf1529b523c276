/* Email/parse (RFC 8621 section 4.9): a blob as an Email, without storing it. On the request's coroutine. */
#include "node/frontend/jmap/blob.h"
#include "node/frontend/jmap/email.h"
#include "node/frontend/jmap/methods.h"
#include "protocol/jmap/limits.h"
#include "protocol/mime/summary.h"
#include "protocol/unwrap/unwrap.h"

static const struct jmap_field args[] = {
    {.name = "blobIds", .kind = JMAP_IDS, .flags = JMAP_REQUIRED},
    {.name = "properties", .kind = JMAP_STRINGS},
    {0},
};

/* Section 4.1.1. They are not among the default properties, and only blobId and size have a value. */
static const char *const metadata[] = {"id",   "blobId",     "threadId",      "mailboxIds",    "keywords",
                                       "size", "receivedAt", "senderVerdict", "senderWarning", "snooze"};
enum { METADATA_N = sizeof metadata / sizeof *metadata };

struct parsing {
    struct jmap_call *call;
    json_t *wanted;
    struct jmap_message_options options;
};

struct scan {
    struct mime_summary *summary;
    uint64_t size;
};

static bool piece_scan(void *arg, struct slice piece)
{
    struct scan *s = arg;
    mime_summary_feed(s->summary, piece);
    s->size += piece.n;
    return true;
}

/* A whole body has a stored summary. An attached message is read once to make one. Returns as jmap_blob_read does. */
static int summary_get(struct jmap_call *c, const struct jmap_blob *blob, struct buf *out, uint64_t *size_r)
{
    struct slice stored;
    if (blob->id.layer_n == 0 && store_summary(jmap_view(c), blob->body.content, &stored) == 0) {
        buf_append_slice(out, stored);
        *size_r = blob->body.size;
        return 0;
    }
    struct scan s = {.summary = mime_summary_new()};
    int rc = jmap_blob_read(c, blob, piece_scan, &s);
    mime_summary_end(s.summary, out);
    mime_summary_free(&s.summary);
    *size_r = s.size;
    return rc;
}

/* Replaces a wrapper and its front by the content, which is empty if the wrapper is malformed. */
static int wrapper_enter(struct jmap_call *c, struct jmap_blob *blob, struct buf *front)
{
    if (blob->id.layer_n == 0 && !jmap_blob_id_narrow(&blob->id, 0, blob->body.size, slice_make(NULL, 0)))
        return ERR_INVALID;
    blob->id.layers[blob->id.layer_n - 1].is_wrapper = true;
    buf_clear(front);
    int rc = jmap_blob_load(c, blob, JMAP_MESSAGE_FRONT, front);
    return rc == ERR_NOTFOUND ? ERR_INVALID : rc;
}

/* The message is the blob, or what it wraps. 0, ERR_INVALID, or as jmap_blob_read. */
static int message_find(struct jmap_call *c, struct jmap_blob *blob)
{
    AUTO_BUF front = {};
    int rc = jmap_blob_load(c, blob, JMAP_MESSAGE_FRONT, &front);
    if (rc == 0 && unwrap_recognizes(buf_slice(&front)))
        rc = wrapper_enter(c, blob, &front);
    struct jmap_blob_id part = blob->id;
    if (rc == 0 && (!jmap_is_message(buf_slice(&front)) || !jmap_blob_id_narrow(&part, 0, 0, slice_make(NULL, 0))))
        rc = ERR_INVALID;
    return rc;
}

static bool email_fill(const struct parsing *p, const struct jmap_message *m, uint64_t size, json_t *email)
{
    for (size_t i = 0; i < METADATA_N; i++)
        if (jmap_wants(p->wanted, metadata[i]))
            json_object_set_new(email, metadata[i], json_null());
    if (jmap_wants(p->wanted, "blobId"))
        json_object_set_new(email, "blobId", jmap_blob_id_json(&m->id));
    if (jmap_wants(p->wanted, "size"))
        json_object_set_new(email, "size", json_integer((json_int_t)size));
    if (jmap_wants(p->wanted, "preview") && json_object_set_new(email, "preview", jmap_message_preview(m)) != 0)
        return false;
    return jmap_message_fill(m, p->wanted, email);
}

/* 0, ERR_INVALID if it is no message, or ERR_NOTFOUND; anything if the call has failed. */
static int blob_parse(const struct parsing *p, struct slice id, json_t *email)
{
    struct jmap_call *c = p->call;
    struct jmap_blob blob;
    if (!jmap_blob_find(c, jmap_account(c), id, &blob))
        return ERR_NOTFOUND;
    CRASH_MESSAGE(.hash = blob.id.hash);
    if (crash_message_is_blocked())
        return ERR_INVALID;
    int rc = message_find(c, &blob);
    struct jmap_message m = jmap_blob_message(c, &blob.id, &p->options);
    AUTO_BUF summary = {};
    uint64_t size = 0;
    if (rc == 0)
        rc = summary_get(c, &blob, &summary, &size);
    m.summary = buf_slice(&summary);
    if (rc == 0 && !email_fill(p, &m, size, email))
        rc = ERR_NOTFOUND;
    return rc;
}

static void blobs_parse(const struct parsing *p, const json_t *ids)
{
    struct jmap_call *c = p->call;
    json_t *parsed = json_object(), *not_parsable = json_array(), *not_found = json_array(), *seen = json_object();
    for (size_t i = 0; i < json_array_size(ids) && !jmap_failed(c) && c->host->next_record(c); i++) {
        json_t *id = json_array_get(ids, i);
        if (json_object_get(seen, json_string_value(id)))
            continue;
        json_object_set_new(seen, json_string_value(id), json_true());
        json_auto_t *email = json_object();
        int rc = blob_parse(p, json_slice(id), email);
        if (rc == 0 && jmap_result_count(c, email))
            json_object_set(parsed, json_string_value(id), email);
        else
            json_array_append(rc == ERR_INVALID ? not_parsable : not_found, id);
    }
    json_decref(seen);
    jmap_respond(c, json_pack("{s:o, s:o, s:o}", "parsed", jmap_null_if_empty(parsed), "notParsable",
                              jmap_null_if_empty(not_parsable), "notFound", jmap_null_if_empty(not_found)));
}

void jmap_email_parse(struct jmap_call *c)
{
    if (!jmap_args_check(c, args, jmap_message_args))
        return;
    struct parsing p = {.call = c, .wanted = jmap_wanted_parse(c, "properties", jmap_email_properties)};
    for (size_t i = 0; i < METADATA_N && !jmap_arg(c, "properties"); i++)
        json_object_del(p.wanted, metadata[i]);
    if (json_array_size(jmap_arg(c, "blobIds")) > JMAP_GET_MAX)
        jmap_fail(c, "requestTooLarge", "blobIds exceeds maxObjectsInGet, which is %d", JMAP_GET_MAX);
    if (!jmap_failed(c) && jmap_message_options_parse(c, p.wanted, &p.options))
        blobs_parse(&p, jmap_arg(c, "blobIds"));
    json_decref(p.wanted);
}
