/* The XML of a DMARC aggregate report, read with expat. Namespaces, the order of elements and unknown elements are
 * ignored, so that the schemas of RFC 7489, its drafts and RFC 9990 all work. */
#include "protocol/report/internal.h"

#include "base/trim.h"
#include "base/utf8.h"

#include <arpa/inet.h>
#include <expat.h>
#include <stdlib.h>

#if XML_MAJOR_VERSION > 2 || XML_MINOR_VERSION >= 9
#define LINE_NUMBER XML_GetCurrentLineNumber64
#else
#define LINE_NUMBER XML_GetCurrentLineNumber
#endif

enum {
    CHUNK = 64 * 1024,
    DEPTH_MAX = 16,
    VALUE_MAX = 1024,                    /* bytes of an element's text that are kept */
    PARSER_MEMORY_MAX = 4 * 1024 * 1024, /* bounds the length of a tag and the number of different names */
};
static const uint64_t TIME_MAX_S = 253402300799; /* the end of the year 9999 */

enum element {
    OTHER,
    DOCUMENT,
    FEEDBACK,
    METADATA,
    ORG_NAME,
    REPORT_ID,
    DATE_RANGE,
    BEGIN,
    END,
    POLICY,
    DOMAIN,
    RECORD,
    ROW,
    SOURCE_IP,
    COUNT,
    EVALUATED,
    DISPOSITION,
    DKIM,
    SPF,
    ELEMENTS
};
static const struct {
    enum element parent;
    const char *name;
} elements[ELEMENTS] = {
    [FEEDBACK] = {DOCUMENT, "feedback"},
    [METADATA] = {FEEDBACK, "report_metadata"},
    [ORG_NAME] = {METADATA, "org_name"},
    [REPORT_ID] = {METADATA, "report_id"},
    [DATE_RANGE] = {METADATA, "date_range"},
    [BEGIN] = {DATE_RANGE, "begin"},
    [END] = {DATE_RANGE, "end"},
    [POLICY] = {FEEDBACK, "policy_published"},
    [DOMAIN] = {POLICY, "domain"},
    [RECORD] = {FEEDBACK, "record"},
    [ROW] = {RECORD, "row"},
    [SOURCE_IP] = {ROW, "source_ip"},
    [COUNT] = {ROW, "count"},
    [EVALUATED] = {ROW, "policy_evaluated"},
    [DISPOSITION] = {EVALUATED, "disposition"},
    [DKIM] = {EVALUATED, "dkim"},
    [SPF] = {EVALUATED, "spf"},
};

struct xml_reader {
    XML_Parser parser;
    struct report *report;
    struct err_detail *error;
    int status;
    bool complete; /* </feedback> was read */
    enum element path[DEPTH_MAX + 1];
    unsigned depth;
    struct buf value;
    struct report_record record;
    char source[INET6_ADDRSTRLEN];
    struct buf organization, id, domain; /* a repeated element replaces the earlier one */
};

/* ---- expat's memory: its allocator has no context argument ---- */

static _Thread_local size_t memory_left;

static void *limited_realloc(void *p, size_t n)
{
    if (n > memory_left)
        return NULL;
    memory_left -= n;
    return realloc(p, n ? n : 1);
}

static void *limited_malloc(size_t n)
{
    return limited_realloc(NULL, n);
}

/* ---- values ---- */

static int64_t time_read(struct slice value)
{
    uint64_t seconds;
    return slice_u64(value, TIME_MAX_S, &seconds) ? -1 : (int64_t)seconds;
}

static void source_read(struct slice value, char out[INET6_ADDRSTRLEN])
{
    char text[INET6_ADDRSTRLEN] = "";
    struct in6_addr address;
    int family = slice_find(value, ':') < value.n ? AF_INET6 : AF_INET;
    if (value.n && value.n < sizeof text)
        memcpy(text, value.p, value.n);
    if (inet_pton(family, text, &address) != 1 || !inet_ntop(family, &address, out, INET6_ADDRSTRLEN))
        out[0] = 0;
}

static enum report_disposition disposition_read(struct slice value)
{
    if (slice_ieq(value, SLICE_LITERAL("reject")))
        return REPORT_DISPOSITION_REJECT;
    return slice_ieq(value, SLICE_LITERAL("quarantine")) ? REPORT_DISPOSITION_QUARANTINE : REPORT_DISPOSITION_NONE;
}

/* Some reporters send one empty record for a day without mail. */
static int record_end(struct xml_reader *x)
{
    struct report_record record = x->record;
    record.source = record.count && x->source[0] ? report_text(x->report, slice_str(x->source)) : "invalid";
    x->record = (struct report_record){0};
    x->source[0] = 0;
    return record.count ? report_record_add(x->report, &record, x->error) : 0;
}

static int value_take(struct xml_reader *x, enum element element, struct slice value)
{
    switch (element) {
    case ORG_NAME:
        buf_set(&x->organization, value);
        break;
    case REPORT_ID:
        buf_set(&x->id, value);
        break;
    case DOMAIN:
        buf_set(&x->domain, value);
        break;
    case BEGIN:
        x->report->begin_s = time_read(value);
        break;
    case END:
        x->report->end_s = time_read(value);
        break;
    case SOURCE_IP:
        source_read(value, x->source);
        break;
    case COUNT:
        if (value.n && slice_u64(value, REPORT_COUNT_MAX, &x->record.count))
            return err_set(x->error, ERR_PROTOCOL, "invalid message count");
        break;
    case DISPOSITION:
        x->record.disposition = disposition_read(value);
        break;
    case DKIM:
        x->record.dkim = slice_ieq(value, SLICE_LITERAL("pass"));
        break;
    case SPF:
        x->record.spf = slice_ieq(value, SLICE_LITERAL("pass"));
        break;
    case RECORD:
        return record_end(x);
    default:
        x->complete = element == FEEDBACK;
    }
    return 0;
}

/* ---- expat's callbacks ---- */

static bool is_stopped(const struct xml_reader *x)
{
    return x->status || x->complete;
}

static void stop(struct xml_reader *x, int status)
{
    x->status = status;
    XML_StopParser(x->parser, XML_FALSE);
}

static void element_started(void *arg, const XML_Char *name, const XML_Char **)
{
    struct xml_reader *x = arg;
    const char *colon = strrchr(name, ':');
    if (is_stopped(x))
        return;
    if (x->depth == DEPTH_MAX) {
        stop(x, err_set(x->error, ERR_TOOBIG, "XML is nested more than %d levels deep", DEPTH_MAX));
        return;
    }
    /* Some reporters put <feedback> inside another element. */
    enum element parent = x->path[x->depth], found = x->depth == 0 ? DOCUMENT : OTHER;
    for (enum element i = FEEDBACK; i < ELEMENTS; i++)
        if (elements[i].parent == parent && strcmp(elements[i].name, colon ? colon + 1 : name) == 0)
            found = i;
    x->path[++x->depth] = found;
    buf_clear(&x->value);
}

static void element_ended(void *arg, const XML_Char *)
{
    struct xml_reader *x = arg;
    if (is_stopped(x))
        return;
    int rc = value_take(x, x->path[x->depth--], trim_both(buf_slice(&x->value), TRIM_SPACE));
    if (rc || x->complete)
        stop(x, rc);
}

static void text_found(void *arg, const XML_Char *text, int n)
{
    struct xml_reader *x = arg;
    buf_append_slice(&x->value, slice_first(slice_make(text, (size_t)n), VALUE_MAX - buf_len(&x->value)));
}

/* Entities can only be declared there. */
static void doctype_started(void *arg, const XML_Char *, const XML_Char *, const XML_Char *, int)
{
    struct xml_reader *x = arg;
    stop(x, err_set(x->error, ERR_PROTOCOL, "XML with a document type declaration is not accepted"));
}

/* ---- the document ---- */

static int parse(struct xml_reader *x, struct slice xml)
{
    enum XML_Status status = XML_STATUS_OK;
    for (; xml.n && status == XML_STATUS_OK; xml = slice_from(xml, CHUNK))
        status = XML_Parse(x->parser, (const char *)xml.p, (int)slice_first(xml, CHUNK).n, xml.n <= CHUNK);
    if (is_stopped(x))
        return x->status;
    if (status == XML_STATUS_OK)
        return err_set(x->error, ERR_PROTOCOL, "XML without a <feedback> element");
    if (XML_GetErrorCode(x->parser) == XML_ERROR_NO_MEMORY)
        return err_set(x->error, ERR_TOOBIG, "XML is too complex");
    return err_set(x->error, ERR_PROTOCOL, "invalid XML in line %lu: %s", (unsigned long)LINE_NUMBER(x->parser),
                   XML_ErrorString(XML_GetErrorCode(x->parser)));
}

int report_xml_read(struct slice xml, struct report *r, struct err_detail *e)
{
    static const XML_Memory_Handling_Suite memory = {limited_malloc, limited_realloc, free};
    struct xml_reader x = {.report = r, .error = e, .path = {DOCUMENT}};
    memory_left = PARSER_MEMORY_MAX;
    /* Reporters copy raw header bytes into documents that claim to be UTF-8, so the declared encoding is ignored. */
    x.parser = XML_ParserCreate_MM(utf8_valid(xml) ? "UTF-8" : "ISO-8859-1", &memory, NULL);
    if (!x.parser)
        mem_lacking(0);
    XML_SetUserData(x.parser, &x);
    XML_SetElementHandler(x.parser, element_started, element_ended);
    XML_SetCharacterDataHandler(x.parser, text_found);
    XML_SetStartDoctypeDeclHandler(x.parser, doctype_started);
    int rc = parse(&x, xml);
    XML_ParserFree(x.parser);
    r->type = REPORT_DMARC;
    r->organization = report_text(r, buf_slice(&x.organization));
    r->id = report_text(r, buf_slice(&x.id));
    r->domain = report_text(r, buf_slice(&x.domain));
    buf_close(&x.organization);
    buf_close(&x.id);
    buf_close(&x.domain);
    buf_close(&x.value);
    return rc == 0 && !r->domain[0] ? err_set(e, ERR_PROTOCOL, "no policy domain") : rc;
}
