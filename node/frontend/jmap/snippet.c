/* SearchSnippet/get (RFC 8621 section 5). On the request's coroutine. */
#include "protocol/jmap/snippet.h"
#include "node/frontend/jmap/blob.h"
#include "node/frontend/jmap/email.h"
#include "node/frontend/jmap/email_filter.h"
#include "node/frontend/jmap/methods.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/readable.h"

enum {
    BODY_BYTES_MAX = 1 << 20, /* of the text parts of an Email that are read */
    SUBJECT_BYTES_MAX = 4096,
    PORTION = 8192,
};

static const struct jmap_field args[] = {
    {.name = "filter", .kind = JMAP_OBJECT},
    {.name = "emailIds", .kind = JMAP_IDS, .flags = JMAP_REQUIRED},
    {0},
};

struct terms {
    struct buf subject, body;
};

/* What a filter excludes is not marked. */
static void terms_collect(const json_t *filter, bool is_negated, struct terms *t)
{
    const json_t *operands = json_object_get(filter, "conditions");
    is_negated ^= slice_eq(json_slice(json_object_get(filter, "operator")), SLICE_LITERAL("NOT"));
    for (size_t i = 0; i < json_array_size(operands); i++)
        terms_collect(json_array_get(operands, i), is_negated, t);
    if (is_negated)
        return;
    jmap_snippet_terms_add(&t->subject, json_slice(json_object_get(filter, "text")));
    jmap_snippet_terms_add(&t->subject, json_slice(json_object_get(filter, "subject")));
    jmap_snippet_terms_add(&t->body, json_slice(json_object_get(filter, "text")));
    jmap_snippet_terms_add(&t->body, json_slice(json_object_get(filter, "body")));
}

static json_t *subject_json(struct slice terms, struct slice summary)
{
    AUTO_BUF text = {}, html = {};
    bool has_match = terms.n > 0 && mime_summary_field(summary, MIME_SUBJECT, &text) &&
                     jmap_snippet_subject(terms, slice_first(buf_slice(&text), SUBJECT_BYTES_MAX), &html);
    return has_match ? jmap_text(buf_slice(&html)) : json_null();
}

/* ---- the preview ---- */

struct reading {
    struct jmap_call *call;
    const struct store_email *email;
    struct reader parts;
    struct readable readable;
    struct jmap_snippet snippet;
    uint64_t left;
};

static bool piece_take(void *arg, struct slice piece)
{
    struct reading *r = arg;
    for (; piece.n > 0; piece = slice_from(piece, PORTION))
        if (!jmap_yield(r->call) ||
            !jmap_snippet_feed(&r->snippet, readable_feed(&r->readable, slice_first(piece, PORTION), READABLE_MORE)))
            return false;
    return true;
}

static void text_read(struct reading *r, const struct mime_record *part)
{
    struct jmap_blob blob = jmap_blob_of_email(r->email);
    uint64_t n = part->body_n < r->left ? part->body_n : r->left;
    if (part->body_at + n > r->email->size || !jmap_blob_id_narrow(&blob.id, part->body_at, n, SLICE_LITERAL("binary")))
        return;
    r->left -= n;
    readable_init(&r->readable, part);
    (void)jmap_blob_read(r->call, &blob, piece_take, r);
    (void)jmap_snippet_feed(&r->snippet, readable_feed(&r->readable, slice_make(NULL, 0),
                                                       n == part->body_n ? READABLE_LAST : READABLE_CUT));
    jmap_snippet_end(&r->snippet);
    readable_close(&r->readable);
}

/* The next part, and those below it. False: no more need be read. */
static bool part_read(struct reading *r, uint64_t parent_at, unsigned depth)
{
    struct mime_record part;
    mime_record_read(&r->parts, parent_at, &part);
    if (r->parts.failed || depth > MIME_DEPTH_MAX)
        return false;
    if (part.kind == MIME_LEAF && slice_eq(part.type, SLICE_LITERAL("text")))
        text_read(r, &part);
    for (uint64_t i = 0; i < part.child_n; i++)
        if (!part_read(r, part.body_at, depth + 1))
            return false;
    return buf_len(&r->snippet.html) == 0 && r->left > 0 && !jmap_failed(r->call);
}

static json_t *preview_json(struct jmap_call *c, struct slice terms, const struct store_email *e, struct slice summary)
{
    struct reading r = {.call = c, .email = e, .snippet.terms = terms, .left = BODY_BYTES_MAX};
    mime_summary_open(summary, &r.parts);
    struct jmap_reads reads = {.ids = jmap_arg(c, "emailIds")};
    jmap_reads_begin(&reads, c, e);
    if (terms.n > 0)
        (void)part_read(&r, 0, 1);
    jmap_reads_end(&reads);
    json_t *preview = buf_len(&r.snippet.html) > 0 ? jmap_text(buf_slice(&r.snippet.html)) : json_null();
    jmap_snippet_close(&r.snippet);
    return preview;
}

/* ---- the method ---- */

/* NULL: there is no such Email. */
static json_t *snippet_json(struct jmap_call *c, const struct terms *t, const char *id)
{
    AUTO_ARENA a = {};
    struct store_email e;
    struct slice summary;
    json_t *snippet = NULL;
    if (jmap_email_find(c, &a, jmap_account(c), id, &e) && store_summary(jmap_view(c), e.content, &summary) == 0) {
        CRASH_MESSAGE(.content = e.content);
        summary = mime_summary_guarded(&a, summary, e.size);
        snippet = json_pack("{s:s, s:o, s:o}", "emailId", id, "subject", subject_json(buf_slice(&t->subject), summary),
                            "preview", preview_json(c, buf_slice(&t->body), &e, summary));
        jmap_email_record(c, &e,
                          json_is_string(json_object_get(snippet, "preview"))   ? ACT_PREVIEW
                          : json_is_string(json_object_get(snippet, "subject")) ? ACT_HEADERS
                                                                                : ACT_NONE);
    }
    return snippet;
}

static void snippets_respond(struct jmap_call *c, const struct terms *t, const json_t *ids)
{
    json_t *list = json_array(), *missing = json_array(), *seen = json_object();
    for (size_t i = 0; i < json_array_size(ids) && c->host->next_record(c); i++) {
        const char *id = json_string_value(json_array_get(ids, i));
        if (json_object_get(seen, id))
            continue;
        json_object_set_new(seen, id, json_true());
        json_t *snippet = snippet_json(c, t, id);
        json_array_append_new(snippet ? list : missing, snippet ? snippet : json_string(id));
    }
    json_decref(seen);
    jmap_respond(c, json_pack("{s:o, s:o}", "list", list, "notFound", jmap_null_if_empty(missing)));
}

void jmap_snippet_get(struct jmap_call *c)
{
    AUTO(email_filter) filter = {};
    struct terms terms = {0};
    if (!jmap_args_check(c, args, NULL) || !jmap_filter_check(c, jmap_arg(c, "filter"), jmap_email_conditions))
        return;
    if (json_array_size(jmap_arg(c, "emailIds")) > JMAP_GET_MAX) {
        jmap_fail(c, "requestTooLarge", "the call exceeds maxObjectsInGet, which is %d", JMAP_GET_MAX);
    } else if (email_filter_init(&filter, c, jmap_arg(c, "filter"))) { /* for the limits of Email/query */
        terms_collect(jmap_arg(c, "filter"), false, &terms);
        snippets_respond(c, &terms, jmap_arg(c, "emailIds"));
    }
    buf_close(&terms.subject);
    buf_close(&terms.body);
}
