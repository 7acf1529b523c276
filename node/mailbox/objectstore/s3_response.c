#include "node/mailbox/objectstore/s3_response.h"

#include "base/split.h"
#include "base/text.h"
#include "node/mailbox/objectstore/s3_xml.h"

enum {
    TEXT_MAX = 16 * 1024,
    CODE_MAX = 48,
    MESSAGE_MAX = 140,
    FIRST_CAPACITY_MAX = 80 << 20, /* a whole pack; more is allocated only as it arrives */
    UNKNOWN_CAPACITY = 64 * 1024,
};

static bool refuse(struct s3_response *r, const char *why)
{
    r->error = err_set(&r->why, ERR_PROTOCOL, "%s", why);
    return false;
}

static bool has_data(const struct s3_response *r)
{
    return r->request->method == S3_GET && (r->status == 200 || r->status == 206);
}

static uint64_t data_max(const struct s3_response *r)
{
    return r->request->document ? S3_DOCUMENT_MAX : S3_READ_MAX;
}

/* ---- the head ---- */

static bool number_take(struct slice *text, uint8_t end, uint64_t *number_r)
{
    const struct slice digits = split_next(text, end);
    return slice_u64(digits, INT64_MAX, number_r) == 0;
}

/* RFC 9110 section 14.4: "bytes FIRST-LAST/SIZE", where SIZE may be "*". Some servers send it with status 200. */
static bool range_check(struct s3_response *r, int64_t length, struct slice text)
{
    uint64_t first;
    uint64_t last;
    uint64_t size;
    if (!slice_ieq(slice_word(&text), SLICE_LITERAL("bytes")))
        return refuse(r, "the response has a malformed Content-Range");
    text = slice_trim(text);
    if (!number_take(&text, '-', &first) || !number_take(&text, '/', &last) || last < first)
        return refuse(r, "the response has a malformed Content-Range");
    r->expected = last - first + 1;
    const bool reaches_end = slice_u64(text, INT64_MAX, &size) == 0 && size == last + 1;
    if (first == r->request->from && reaches_end && r->request->count != BUCKET_ALL && r->expected < r->request->count)
        return refuse(r, "the object is shorter than expected");
    if (first != r->request->from ||
        (r->request->count == BUCKET_ALL ? !reaches_end : r->expected != r->request->count))
        return refuse(r, "the server sent a different range than was requested");
    return length < 0 || (uint64_t)length == r->expected || refuse(r, "Content-Length contradicts Content-Range");
}

static bool whole_check(struct s3_response *r, int64_t length, bool chunked)
{
    r->skip = r->request->from;
    r->expected = r->request->count;
    r->range_ignored = r->request->from > 0 ||
                       (r->request->count != BUCKET_ALL && length >= 0 && (uint64_t)length > r->request->count);
    if (length < 0) /* without framing, a broken connection would look like the end of the object */
        return r->request->count != BUCKET_ALL || chunked || refuse(r, "the response has no length");
    if ((uint64_t)length < r->request->from ||
        (r->request->count != BUCKET_ALL && (uint64_t)length - r->request->from < r->request->count))
        return refuse(r, "the object is shorter than expected");
    if (r->request->count == BUCKET_ALL)
        r->expected = (uint64_t)length - r->request->from;
    return true;
}

bool s3_response_head(struct s3_response *r, long status, int64_t length, const char *content_range, bool chunked)
{
    r->status = status;
    if (!has_data(r))
        return true;
    if (status == 206 && !content_range)
        return refuse(r, "a partial response has no Content-Range");
    if (content_range ? !range_check(r, length, slice_str(content_range)) : !whole_check(r, length, chunked))
        return false;
    if (r->request->compared)
        return true;
    if (r->expected == BUCKET_ALL)
        r->data = bytes_new(UNKNOWN_CAPACITY);
    else if (r->expected <= data_max(r))
        r->data = bytes_new(r->expected < FIRST_CAPACITY_MAX ? r->expected : FIRST_CAPACITY_MAX);
    if (r->data)
        mem_will_fill(r->data->p, r->data->n);
    return r->data || refuse(r, "the object is too large");
}

/* ---- the body ---- */

static void data_append(struct s3_response *r, struct slice piece)
{
    const uint64_t needed = r->received + piece.n;
    if (needed > r->data->n) {
        const uint64_t capacity = 2 * needed < r->expected ? 2 * needed : r->expected;
        r->data = mem_realloc(r->data, sizeof *r->data + capacity);
        r->data->n = capacity;
    }
    if (piece.n)
        memcpy(r->data->p + r->received, piece.p, piece.n);
    r->received = needed;
}

static void data_compare(struct s3_response *r, struct slice piece)
{
    r->differs |= !slice_eq(piece, slice_make(r->request->compared + r->received, piece.n));
    r->received += piece.n;
}

bool s3_response_body(struct s3_response *r, struct slice piece)
{
    if (!has_data(r)) {
        buf_append_slice(&r->text, slice_first(piece, TEXT_MAX - buf_len(&r->text)));
        r->satisfied = buf_len(&r->text) == TEXT_MAX;
        return !r->satisfied;
    }
    const size_t skipped = slice_first(piece, r->skip).n;
    r->skip -= skipped;
    piece = slice_from(piece, skipped);
    if (piece.n > data_max(r) - r->received)
        return refuse(r, "the object is too large");
    r->satisfied = piece.n > r->expected - r->received;
    if (r->satisfied && r->status == 206)
        return refuse(r, "the response is longer than its Content-Range");
    piece = slice_first(piece, r->expected - r->received);
    if (r->request->compared)
        data_compare(r, piece);
    else
        data_append(r, piece);
    return !r->satisfied;
}

/* ---- errors ---- */

void s3_text_append(struct slice text, size_t max, struct buf *out)
{
    for (size_t i = 0; i < text.n && i < max; i++) {
        const uint8_t c = text.p[i];
        buf_append_byte(out, c > '~' ? '?' : c < ' ' ? ' ' : c);
    }
}

/* The text of the first element with this start tag; empty if there is none. */
static struct slice element(const struct s3_response *r, const char *tag)
{
    const struct slice xml = buf_slice(&r->text);
    const uint8_t *at = xml.n ? memmem(xml.p, xml.n, tag, strlen(tag)) : NULL;
    if (!at)
        return (struct slice){0};
    const struct slice rest = slice_from(xml, (size_t)(at - xml.p) + strlen(tag));
    return slice_first(rest, slice_find(rest, '<'));
}

struct verdict {
    long status;      /* 0: any */
    const char *code; /* NULL: any */
    int error;
    enum s3_retry retry;
    const char *meaning;
};

/* SeaweedFS gives the same answer to a lock that would end in the past. */
#define NO_LOCK "the bucket has no Object Lock; enable it (if it is enabled, check this node's clock)"

/* For requests that need Object Lock. They take precedence over the general ones. */
static const struct verdict lock_verdicts[] = {
    {0, "NoSuchObjectLockConfiguration", ERR_NOTFOUND, S3_RETRY_NEVER, "the object has no lock"},
    {0, "ObjectLockConfigurationNotFoundError", ERR_NOTFOUND, S3_RETRY_NEVER, "the object or the bucket has no lock"},
    {0, "InvalidRequest", ERR_DENIED, S3_RETRY_NEVER, NO_LOCK},
    {0, "InvalidBucketState", ERR_DENIED, S3_RETRY_NEVER, NO_LOCK},
    {501, NULL, ERR_DENIED, S3_RETRY_NEVER, "the server does not support Object Lock; use a provider that does"},
    {0},
};

/* The first match counts. Only these codes prove that an object is missing: any web server or proxy answers 404. */
static const struct verdict verdicts[] = {
    {404, "NoSuchKey", ERR_NOTFOUND, S3_RETRY_NEVER, "the object does not exist"},
    {404, "NoSuchVersion", ERR_NOTFOUND, S3_RETRY_NEVER, "the version does not exist"},
    {0, "NoSuchBucket", ERR_DENIED, S3_RETRY_NEVER, "the bucket does not exist"},
    {0, "InvalidBucketName", ERR_DENIED, S3_RETRY_NEVER, "the bucket's name is invalid"},
    {0, "InvalidAccessKeyId", ERR_DENIED, S3_RETRY_NEVER, "the access key is unknown"},
    {0, "SignatureDoesNotMatch", ERR_DENIED, S3_RETRY_NEVER,
     "the secret key is wrong, or a proxy changes the Host header"},
    {0, "AuthorizationHeaderMalformed", ERR_DENIED, S3_RETRY_NEVER, "the region is wrong"},
    {0, "InvalidRegionName", ERR_DENIED, S3_RETRY_NEVER, "the region is wrong"},
    {0, "IllegalLocationConstraintException", ERR_DENIED, S3_RETRY_NEVER, "the region is wrong"},
    {0, "RequestTimeTooSkewed", ERR_DENIED, S3_RETRY_NEVER, "this node's clock differs from the server's"},
    {0, "ExpiredRequest", ERR_DENIED, S3_RETRY_NEVER, "this node's clock differs from the server's"},
    {0, "InvalidObjectState", ERR_DENIED, S3_RETRY_NEVER, "the object was moved to an archive storage class"},
    {0, "QuotaExceeded", ERR_DENIED, S3_RETRY_NEVER, "the quota is used up; raise it at the provider"},
    {0, "XMinioAdminBucketQuotaExceeded", ERR_DENIED, S3_RETRY_NEVER, "the quota is used up; raise it at the provider"},
    {0, "ObjectLockedByBucketPolicy", ERR_DENIED, S3_RETRY_NEVER,
     "a retention rule of the bucket forbids it; remove the rule"},
    {0, "RetentionPolicyNotMet", ERR_DENIED, S3_RETRY_NEVER,
     "a retention rule of the bucket forbids it; remove the rule"},
    {0, "EntityTooLarge", ERR_PROTOCOL, S3_RETRY_NEVER, "the server or a proxy limits the size of uploads"},
    {0, "SlowDown", ERR_UNAVAILABLE, S3_RETRY_THROTTLED, "the server is overloaded"},
    {0, "RequestTimeout", ERR_UNAVAILABLE, S3_RETRY_BROKEN, "the server timed out"},
    {0, "OperationAborted", ERR_UNAVAILABLE, S3_RETRY_THROTTLED, "the server aborted the request"},
    {0, "IncompleteBody", ERR_UNAVAILABLE, S3_RETRY_BROKEN, "the upload was cut off"},
    {0, "ClientDisconnect", ERR_UNAVAILABLE, S3_RETRY_BROKEN, "the upload was cut off"},
    {0, "XAmzContentSHA256Mismatch", ERR_UNAVAILABLE, S3_RETRY_BROKEN, "the upload was damaged on its way"},
    {0, "BadDigest", ERR_UNAVAILABLE, S3_RETRY_BROKEN, "the upload was damaged on its way"},
    {401, NULL, ERR_DENIED, S3_RETRY_NEVER, "access is denied"},
    {403, NULL, ERR_DENIED, S3_RETRY_NEVER, "access is denied"},
    {404, NULL, ERR_DENIED, S3_RETRY_NEVER, "the endpoint does not serve this bucket"},
    {408, NULL, ERR_UNAVAILABLE, S3_RETRY_THROTTLED, "the server timed out"},
    {413, NULL, ERR_PROTOCOL, S3_RETRY_NEVER, "the server or a proxy limits the size of uploads"},
    {416, NULL, ERR_PROTOCOL, S3_RETRY_NEVER, "the object is shorter than expected"},
    {429, NULL, ERR_UNAVAILABLE, S3_RETRY_THROTTLED, "the server is overloaded"},
    {501, NULL, ERR_PROTOCOL, S3_RETRY_NEVER, "the server does not support the request"},
    {507, NULL, ERR_UNAVAILABLE, S3_RETRY_NEVER, "the server is full"},
    {0},
};

static const struct verdict *verdict_find(const struct verdict *v, long status, struct slice code)
{
    for (; v->error; v++)
        if ((!v->status || v->status == status) && (!v->code || slice_eq(code, slice_str(v->code))))
            return v;
    return NULL;
}

static struct verdict verdict_of(const struct s3_response *r, struct slice code, struct slice message)
{
    const long status = r->status;
    const bool locking = r->request->locking;
    /* These two have no code of their own. */
    if (locking && status == 400 && slice_contains(message, SLICE_LITERAL("future")))
        return (struct verdict){.error = ERR_DENIED,
                                .meaning = "the lock would end in the past; check this node's clock"};
    if (status == 400 && slice_contains(message, SLICE_LITERAL("WORM")))
        return (struct verdict){.error = ERR_DENIED, .meaning = "the object's lock forbids it"};
    const struct verdict *v = locking ? verdict_find(lock_verdicts, status, code) : NULL;
    if (!v)
        v = verdict_find(verdicts, status, code);
    if (v)
        return *v;
    if (status >= 300 && status < 400)
        return (struct verdict){.error = ERR_DENIED,
                                .meaning = "redirects are not followed; check the endpoint and the region"};
    if (status >= 500 || (status == 200 && code.n))
        return (struct verdict){.error = ERR_UNAVAILABLE, .retry = S3_RETRY_THROTTLED, .meaning = "the server failed"};
    return (struct verdict){.error = ERR_PROTOCOL, .meaning = "unexpected response"};
}

static int status_error(const struct s3_response *r, enum s3_retry *retry_r, struct err_detail *e)
{
    const struct slice code = element(r, "<Code>");
    const struct slice message = element(r, "<Message>");
    const struct verdict v = verdict_of(r, code, message);
    const char *permission = slice_eq(code, SLICE_LITERAL("AccessDenied")) ? r->request->permission : NULL;
    AUTO_BUF said = {};
    buf_append_str(&said, code.n ? " " : "");
    s3_text_append(code, CODE_MAX, &said);
    buf_append_str(&said, message.n ? ": " : "");
    s3_text_append(message, MESSAGE_MAX, &said);
    err_set(e, v.error, "%s%s%s (HTTP %ld%s)", v.meaning, permission ? "; the key must be valid and allowed " : "",
            permission ? permission : "", r->status, buf_terminate(&said));
    *retry_r = v.retry;
    return v.error;
}

int s3_response_end(struct s3_response *r, struct bytes **data_r, enum s3_retry *retry_r, struct err_detail *e)
{
    *retry_r = S3_RETRY_NEVER;
    if (r->error)
        return err_set(e, r->error, "%s", r->why.text);
    if (!has_data(r)) {
        const bool done =
            r->request->method != S3_GET && r->status >= 200 && r->status <= 204 && !element(r, "<Code>").n;
        const int rc = done ? 0 : status_error(r, retry_r, e);
        if (rc != ERR_NOTFOUND || r->request->method != S3_PUT)
            return rc;
        if (r->request->locking && slice_contains(element(r, "<Code>"), SLICE_LITERAL("Lock")))
            return err_set(e, ERR_DENIED, NO_LOCK);
        return r->request->document ? rc : ERR_PROTOCOL;
    }
    if (r->skip || (r->expected != BUCKET_ALL && r->received != r->expected))
        return err_set(e, ERR_PROTOCOL, "the object is shorter than expected");
    if (r->data)
        r->data->n = r->received;
    *data_r = PTR_TAKE(r->data);
    return 0;
}

void s3_response_close(struct s3_response *r)
{
    bytes_unref(&r->data);
    buf_close(&r->text);
}
