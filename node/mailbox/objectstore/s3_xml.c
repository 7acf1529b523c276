#include "node/mailbox/objectstore/s3_xml.h"

#include "base/percent.h"
#include "base/task.h"

#include <ctype.h>
#include <expat.h>
#include <time.h>

enum { DEPTH_MAX = 8, NAME_SIZE = 32, VALUE_MAX = 8192, ENTRIES_MAX = 100000, TIME_TEXT_MAX = 64 };

static const int64_t TIME_MAX_MS = INT64_C(253402300799000); /* the end of the year 9999 */

/* ---- times ---- */

void s3_time_format(int64_t wall_ms, char text_r[S3_TIME_SIZE])
{
    const time_t seconds = ((wall_ms < 0 ? 0 : wall_ms > TIME_MAX_MS ? TIME_MAX_MS : wall_ms) + 999) / 1000;
    struct tm utc;
    ENSURE(gmtime_r(&seconds, &utc) && strftime(text_r, S3_TIME_SIZE, "%Y-%m-%dT%H:%M:%SZ", &utc));
}

/* RFC 3339 section 5.6; 0 if it is malformed. */
static int64_t time_parse(struct slice value)
{
    char text[TIME_TEXT_MAX] = "";
    struct tm tm = {0};
    int64_t ms = 0;
    if (value.n == 0 || value.n >= sizeof text)
        return 0;
    memcpy(text, value.p, value.n);
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
    if (rest && *rest == '.')
        for (int64_t unit = 100; isdigit((unsigned char)*++rest); unit /= 10)
            ms += (*rest - '0') * unit;
    rest = rest ? strptime(rest, "%z", &tm) : NULL;
    if (!rest || *rest)
        return 0;
    const int64_t offset_s = tm.tm_gmtoff; /* timegm clears it */
    return ((int64_t)timegm(&tm) - offset_s) * 1000 + ms;
}

/* ---- any document: namespaces, the order of elements and unknown elements are ignored ---- */

struct document {
    /* At the end of each element, whose name is path[depth - 1]. Returns NULL, or what is wrong. */
    const char *(*element)(struct document *d, const char *name, struct slice text);
    XML_Parser parser;
    const char *problem;
    char path[DEPTH_MAX][NAME_SIZE]; /* the root's name stays after the end */
    unsigned depth;
    struct buf text;
};

static bool is(const char *name, const char *expected)
{
    return strcmp(name, expected) == 0;
}

static void refuse(struct document *d, const char *problem)
{
    d->problem = problem;
    XML_StopParser(d->parser, XML_FALSE);
}

static void element_started(void *arg, const XML_Char *name, const XML_Char **)
{
    struct document *d = arg;
    const char *colon = strrchr(name, ':');
    const struct slice local = slice_first(slice_str(colon ? colon + 1 : name), NAME_SIZE - 1);
    if (d->depth == DEPTH_MAX) {
        refuse(d, "it is nested too deeply");
        return;
    }
    memcpy(d->path[d->depth], local.p, local.n);
    d->path[d->depth++][local.n] = 0;
    buf_clear(&d->text);
}

static void element_ended(void *arg, const XML_Char *)
{
    struct document *d = arg;
    if (d->problem)
        return;
    const char *problem = d->element(d, d->path[d->depth - 1], buf_slice(&d->text));
    if (problem)
        refuse(d, problem);
    d->depth--;
    buf_clear(&d->text);
}

static void text_found(void *arg, const XML_Char *text, int n)
{
    struct document *d = arg;
    if ((size_t)n > VALUE_MAX - buf_len(&d->text))
        refuse(d, "a value is too long");
    else
        buf_append(&d->text, text, (size_t)n);
}

/* Entities can only be declared there. */
static void doctype_started(void *arg, const XML_Char *, const XML_Char *, const XML_Char *, int)
{
    refuse(arg, "it has a document type declaration");
}

/* Returns NULL, or what is wrong. */
static const char *document_parse(struct document *d, struct slice xml)
{
    if (xml.n > S3_DOCUMENT_MAX)
        return "it is too large";
    d->parser = XML_ParserCreate(NULL);
    if (!d->parser)
        mem_lacking(0);
    XML_SetUserData(d->parser, d);
    XML_SetElementHandler(d->parser, element_started, element_ended);
    XML_SetCharacterDataHandler(d->parser, text_found);
    XML_SetStartDoctypeDeclHandler(d->parser, doctype_started);
    if (XML_Parse(d->parser, (const char *)xml.p, (int)xml.n, XML_TRUE) != XML_STATUS_OK && !d->problem)
        d->problem = XML_ErrorString(XML_GetErrorCode(d->parser));
    XML_ParserFree(d->parser);
    buf_close(&d->text);
    return d->problem;
}

/* ---- listings ---- */

struct page_reader {
    struct document document;
    struct s3_page *page;
    struct s3_entry entry; /* the one that is being read */
    bool encoded, says_truncated;
};

static struct slice text_keep(struct s3_page *p, struct slice text)
{
    return slice_make(arena_str(&p->arena, text), text.n);
}

/* encoding-type=url writes a space as "+". */
static struct slice key_decode(struct s3_page *p, struct slice key)
{
    uint8_t *copy = arena_alloc(&p->arena, key.n + 1);
    size_t n = 0;
    for (size_t i = 0; i < key.n; i++)
        copy[i] = key.p[i] == '+' ? ' ' : key.p[i];
    (void)percent_decode(slice_make(copy, key.n), copy, &n);
    copy[n] = 0;
    return slice_make(copy, n);
}

static bool is_entry(const char *name)
{
    return is(name, "Contents") || is(name, "Version") || is(name, "DeleteMarker");
}

static void entry_field(struct page_reader *r, const char *name, struct slice text)
{
    if (is(name, "Key"))
        r->entry.key = text_keep(r->page, text);
    else if (is(name, "VersionId"))
        r->entry.version = text_keep(r->page, text);
    else if (is(name, "LastModified"))
        r->entry.modified_ms = time_parse(text);
    else if (is(name, "Size") && slice_u64(text, INT64_MAX, &r->entry.size))
        r->entry.size = 0;
}

static const char *entry_add(struct page_reader *r, bool delete_marker)
{
    struct s3_page *p = r->page;
    if (r->entry.key.n == 0)
        return "an entry has no key";
    if (p->n == ENTRIES_MAX)
        return "it has too many entries";
    ARRAY_GROW(p->entries, p->n, p->capacity, 16);
    r->entry.delete_marker = delete_marker;
    p->entries[p->n++] = r->entry;
    r->entry = (struct s3_entry){0};
    return NULL;
}

static void page_field(struct page_reader *r, const char *name, struct slice text)
{
    struct s3_page *p = r->page;
    if (is(name, "IsTruncated")) {
        p->truncated = slice_ieq(text, SLICE_LITERAL("true"));
        r->says_truncated = p->truncated || slice_ieq(text, SLICE_LITERAL("false"));
    } else if (is(name, "EncodingType")) {
        r->encoded = slice_ieq(text, SLICE_LITERAL("url"));
    } else if (is(name, "NextContinuationToken")) {
        p->next_token = text_keep(p, text);
    } else if (is(name, "NextKeyMarker")) {
        p->next_key = text_keep(p, text);
    } else if (is(name, "NextVersionIdMarker")) {
        p->next_version = text_keep(p, text);
    }
}

static const char *page_element(struct document *d, const char *name, struct slice text)
{
    struct page_reader *r = container_of(d, struct page_reader, document);
    if (d->depth == 2 && is_entry(name))
        return entry_add(r, is(name, "DeleteMarker"));
    if (d->depth == 2)
        page_field(r, name, text);
    else if (d->depth == 3 && is_entry(d->path[1]))
        entry_field(r, name, text);
    return NULL;
}

int s3_page_parse(struct slice xml, struct s3_page *p_r, struct err_detail *e)
{
    struct page_reader r = {.document.element = page_element, .page = p_r};
    *p_r = (struct s3_page){0};
    const char *problem = document_parse(&r.document, xml);
    p_r->of_versions = is(r.document.path[0], "ListVersionsResult");
    if (!problem && !p_r->of_versions && !is(r.document.path[0], "ListBucketResult"))
        problem = "it is another kind of document";
    if (!problem && !r.says_truncated)
        problem = "it does not say whether it is complete";
    if (problem)
        return err_set(e, ERR_PROTOCOL, "cannot read the server's listing: %s", problem);
    if (!r.encoded)
        return 0;
    for (size_t i = 0; i < p_r->n; i++)
        p_r->entries[i].key = key_decode(p_r, p_r->entries[i].key);
    p_r->next_key = key_decode(p_r, p_r->next_key);
    return 0;
}

void s3_page_close(struct s3_page *p)
{
    mem_free(p->entries);
    arena_close(&p->arena);
    *p = (struct s3_page){0};
}

/* ---- retention ---- */

struct retention_reader {
    struct document document;
    struct bucket_lock lock;
    bool has_mode;
};

static const char *retention_element(struct document *d, const char *name, struct slice text)
{
    struct retention_reader *r = container_of(d, struct retention_reader, document);
    if (d->depth != 2 || text.n == 0)
        return NULL;
    if (is(name, "Mode")) {
        r->lock.compliance = slice_ieq(text, SLICE_LITERAL("COMPLIANCE"));
        r->has_mode = r->lock.compliance || slice_ieq(text, SLICE_LITERAL("GOVERNANCE"));
        return r->has_mode ? NULL : "the mode is unknown";
    }
    if (is(name, "RetainUntilDate")) {
        r->lock.until_ms = time_parse(text);
        return r->lock.until_ms ? NULL : "the date is malformed";
    }
    return NULL;
}

int s3_retention_parse(struct slice xml, struct bucket_lock *lock_r, struct err_detail *e)
{
    struct retention_reader r = {.document.element = retention_element};
    const char *problem = document_parse(&r.document, xml);
    if (!problem && !is(r.document.path[0], "Retention") && !is(r.document.path[0], "ObjectLockRetention"))
        problem = "it is another kind of document";
    *lock_r = !problem && r.has_mode ? r.lock : (struct bucket_lock){0};
    return problem ? err_set(e, ERR_PROTOCOL, "cannot read the object's retention: %s", problem) : 0;
}

const char *s3_lock_mode(const struct bucket_lock *lock)
{
    return lock->compliance ? "COMPLIANCE" : "GOVERNANCE";
}

void s3_retention_write(const struct bucket_lock *lock, struct buf *out)
{
    char until[S3_TIME_SIZE];
    s3_time_format(lock->until_ms, until);
    buf_printf(out,
               "<Retention xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Mode>%s</Mode>"
               "<RetainUntilDate>%s</RetainUntilDate></Retention>",
               s3_lock_mode(lock), until);
}
