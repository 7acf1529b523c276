/* Finds content that the MIME summary leaves out because of its limits (protocol/mime/summary.h), by comparing each part
 * with its own header. The verdict is computed once for a message. Any thread. */
#include "protocol/sieve/message_internal.h"

#include "base/err.h"
#include "base/trim.h"
#include "protocol/mime/build.h"

const char *const sieve_part_limits[PART_LIMITS] = {
    [PART_LIMIT_SUMMARY] = "the MIME structure cannot be read",
    [PART_LIMIT_COMPLEX] = "the message has too many MIME parts, or they are nested too deeply",
    [PART_LIMIT_MULTIPART] = "a multipart is encoded or has an invalid boundary",
    [PART_LIMIT_UUENCODED] = "a text part is uuencoded",
    [PART_LIMIT_HEADER] = SIEVE_HEADER_CUT,
    [PART_LIMIT_PART_HEADERS] = "the headers of the MIME parts are larger than 1 MiB",
    [PART_LIMIT_PARAMETERS] = "a MIME field has too many parameters",
};

static struct slice type_of(const struct mime_value *v)
{
    return slice_first(v->token, slice_find(v->token, '/'));
}

/* The Content-Type that the summary has used: the first with a type and a subtype. All zero if there is none. */
static struct mime_value content_type_parse(const struct sieve_header *h, struct arena *a)
{
    struct sieve_fields fields = sieve_header_fields(h, SLICE_LITERAL("content-type"));
    for (size_t i = 0; i < fields.n; i++) {
        AUTO_BUF line = {};
        struct mime_value v;
        header_unfold(fields.v[i]->source.value, &line);
        mime_value_parse(arena_copy(a, buf_slice(&line)), a, &v);
        if (type_of(&v).n > 0 && type_of(&v).n + 1 < v.token.n)
            return v;
    }
    return (struct mime_value){0};
}

static bool params_truncated(const struct sieve_header *h, const char *name)
{
    struct sieve_fields fields = sieve_header_fields(h, slice_str(name));
    for (size_t i = 0; i < fields.n; i++)
        if (sieve_field_mime(fields.v[i])->truncated)
            return true;
    return false;
}

static struct slice boundary_of(const struct mime_value *type)
{
    return trim_end(mime_value_param(type, "boundary"), " ");
}

/* The summary shows a composite part that it cannot open as application/octet-stream or text/plain. */
static const char *leaf_check(const struct mime_record *r, const struct mime_value *type)
{
    bool multipart = slice_eq(type_of(type), SLICE_LITERAL("multipart"));
    bool composite = multipart || type->token.n == 0 || slice_eq(type->token, SLICE_LITERAL("message/rfc822")) ||
                     slice_eq(type->token, SLICE_LITERAL("message/global"));
    if (composite && slice_eq(r->type, SLICE_LITERAL("application")))
        return sieve_part_limits[PART_LIMIT_COMPLEX];
    if (multipart && (boundary_of(type).n > MIME_BOUNDARY_MAX || mime_value_param(type, "boundary*").n > 0 ||
                      slice_eq(r->encoding, SLICE_LITERAL("base64"))))
        return sieve_part_limits[PART_LIMIT_MULTIPART];
    struct slice encoding = slice_from(r->encoding, slice_istarts(r->encoding, SLICE_LITERAL("x-")) ? 2 : 0);
    if (slice_eq(r->type, SLICE_LITERAL("text")) && slice_istarts(encoding, SLICE_LITERAL("uue")))
        return sieve_part_limits[PART_LIMIT_UUENCODED];
    return NULL;
}

/* The last known part must be followed by the closing delimiter, or by nothing. */
static int multipart_check(struct sieve_view *v, uint32_t part, struct slice boundary, const char **hidden_r)
{
    const struct sieve_part *parts = v->message->parts;
    uint32_t last = part + 1;
    if (last == parts[part].end)
        return 0;
    while (parts[last].end < parts[part].end)
        last = parts[last].end;
    uint64_t at = parts[last].record.body_at + parts[last].record.body_n;
    uint64_t end = parts[part].record.body_at + parts[part].record.body_n, n = sizeof "\r\n----" - 1 + boundary.n;
    if (at >= end)
        return 0;
    int status = sieve_view_gather(v, at, (size_t)(n < end - at ? n : end - at));
    if (status)
        return status;
    struct slice line = buf_slice(&v->gathered);
    line = slice_from(line, slice_find(line, '-'));
    if (line.n > 0 && !slice_istarts(slice_from(line, 2 + boundary.n), SLICE_LITERAL("--")))
        *hidden_r = sieve_part_limits[PART_LIMIT_COMPLEX];
    return 0;
}

static int part_check(struct sieve_view *v, uint32_t part, const char **hidden_r)
{
    const struct mime_record *r = &v->message->parts[part].record;
    const struct sieve_header *h;
    int status = sieve_part_header(v, part, &h);
    if (status)
        return status;
    AUTO_ARENA scratch = {};
    struct mime_value type = content_type_parse(h, &scratch);
    if (h->cut)
        *hidden_r = sieve_part_limits[part == 0 ? PART_LIMIT_HEADER : PART_LIMIT_PART_HEADERS];
    else if (params_truncated(h, "content-type") || params_truncated(h, "content-disposition"))
        *hidden_r = sieve_part_limits[PART_LIMIT_PARAMETERS];
    else if (r->kind == MIME_LEAF)
        *hidden_r = leaf_check(r, &type);
    else if (r->kind == MIME_MULTIPART)
        status = multipart_check(v, part, boundary_of(&type), hidden_r);
    return status;
}

int sieve_view_parts_check(struct sieve_view *v, bool *done_r, const char **hidden_r)
{
    struct sieve_cache *cache = v->message->cache;

    pthread_mutex_lock(&cache->lock);
    uint32_t part = cache->parts_checked;
    *hidden_r = cache->parts_hidden;
    pthread_mutex_unlock(&cache->lock);
    *done_r = *hidden_r || part == v->message->part_n;
    if (*done_r)
        return 0;
    int status = part_check(v, part, hidden_r);
    pthread_mutex_lock(&cache->lock);
    if (status == 0 && cache->parts_checked == part) {
        cache->parts_checked++;
        cache->parts_hidden = *hidden_r;
    }
    pthread_mutex_unlock(&cache->lock);
    return status;
}
