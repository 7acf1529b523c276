/* EmailBodyPart objects (RFC 8621 section 4.1.4). Pure. */
#include "protocol/jmap/header.h"
#include "protocol/jmap/message_internal.h"
#include "protocol/mime/text.h"

enum {
    DECODE_WHOLE_MAX = 64 * 1024, /* larger base64 is measured by its layout, if that is regular */
    TAIL_BYTES = 4096,            /* holds two lines of any legal length */
    MEMBER_BYTES = 80,            /* jansson's, without the name and the value */
};

/* ---- size ---- */

struct measure {
    struct transfer transfer;
    struct buf decoded;
    uint64_t size;
};

static bool piece_measure(void *arg, struct slice piece)
{
    struct measure *m = arg;
    transfer_feed(&m->transfer, piece, &m->decoded);
    m->size += buf_len(&m->decoded);
    buf_truncate(&m->decoded, 0);
    return true;
}

/* What a line of base64 decodes to. 0: it has padding, or other characters than its line end. */
static size_t full_line_size(struct slice line)
{
    AUTO_BUF decoded = {};
    size_t characters = line.n - (line.n > 1 && line.p[line.n - 2] == '\r' ? 2 : 1);
    text_decode_base64(line, &decoded);
    size_t size = buf_len(&decoded);
    return characters % 4 == 0 && size == characters / 4 * 3 ? size : 0;
}

/* Encoders write lines of one length. If the summary's counts of bytes and lines agree with that, the end of the part tells its
 * size, and an attachment of any size costs one small read. False: they do not, and nothing was measured. */
static bool layout_measure(struct jmap_reader *r, const struct mime_record *p, struct measure *m)
{
    AUTO_BUF tail = {};
    jmap_reader_load(r, p->body_at + p->body_n - TAIL_BYTES, TAIL_BYTES, &tail);
    struct slice rest = slice_from(buf_slice(&tail), slice_find(buf_slice(&tail), '\n') + 1);
    struct slice line = slice_first(rest, slice_find(rest, '\n') + 1);
    size_t line_size = line.n > 0 && line.n < rest.n ? full_line_size(line) : 0;
    uint64_t before = p->body_n - rest.n, lines = line_size > 0 ? before / line.n : 0;
    bool is_regular = line_size > 0 && lines * line.n == before && lines + slice_count(rest, '\n') == p->lines;
    if (is_regular) {
        m->size = lines * line_size;
        piece_measure(m, rest);
    }
    return is_regular;
}

static json_t *size_json(struct jmap_reader *r, const struct jmap_part *p)
{
    struct measure m = {0};
    if (p->number == 0)
        return json_integer(0);
    transfer_open(&m.transfer, p->mime.encoding);
    if (m.transfer.kind == TRANSFER_PLAIN)
        m.size = p->mime.body_n;
    else if (m.transfer.kind != TRANSFER_BASE64 || p->mime.body_n <= DECODE_WHOLE_MAX ||
             !layout_measure(r, &p->mime, &m))
        jmap_reader_read(r, p->mime.body_at, p->mime.body_n, piece_measure, &m);
    transfer_end(&m.transfer, &m.decoded);
    m.size += buf_len(&m.decoded);
    transfer_close(&m.transfer);
    buf_close(&m.decoded);
    return json_integer((json_int_t)m.size);
}

/* ---- what the summary has ---- */

static json_t *blob_id_json(const struct jmap_reader *r, const struct jmap_part *p)
{
    struct jmap_blob_id id = r->m->id;
    bool has = p->number > 0 && jmap_blob_id_narrow(&id, p->mime.body_at, p->mime.body_n, p->mime.encoding);
    return has ? jmap_blob_id_json(&id) : json_null();
}

static json_t *text_take(struct buf *text)
{
    json_t *value = buf_len(text) > 0 ? jmap_text(buf_slice(text)) : json_null();
    buf_close(text);
    return value;
}

static json_t *optional_json(struct slice text)
{
    return text.n > 0 ? jmap_text(text) : json_null();
}

static json_t *name_json(const struct jmap_part *p)
{
    struct buf name = {0};
    (void)jmap_part_name(p, &name);
    return text_take(&name);
}

static json_t *type_json(const struct jmap_part *p)
{
    struct buf type = {0};
    buf_append_slice(&type, p->mime.type);
    buf_append_byte(&type, '/');
    buf_append_slice(&type, p->mime.subtype);
    return text_take(&type);
}

static json_t *charset_json(const struct jmap_part *p)
{
    return p->mime.charset.n == 0 && jmap_part_is(p, "text", NULL) ? json_string("us-ascii")
                                                                   : optional_json(p->mime.charset);
}

static json_t *disposition_json(const struct jmap_part *p)
{
    return optional_json(p->mime.disposition);
}

/* Some senders leave out the angle brackets. */
static json_t *cid_json(const struct jmap_part *p)
{
    json_t *ids = jmap_header_value(p->mime.id, JMAP_FORM_MESSAGE_IDS), *cid = json_incref(json_array_get(ids, 0));
    json_decref(ids);
    return cid ? cid : optional_json(p->mime.id);
}

static json_t *language_json(const struct jmap_part *p)
{
    json_t *tags = json_array();
    for (struct reader r = {.in = p->mime.languages}; r.in.n > 0 && !r.failed;)
        json_array_append_new(tags, jmap_text(mime_read_string(&r)));
    return jmap_null_if_empty(tags);
}

/* White space in it comes from folding (RFC 2557 section 4.4.2). */
static json_t *location_json(const struct jmap_part *p)
{
    struct buf uri = {0};
    for (struct slice rest = p->mime.location; rest.n > 0;)
        buf_append_slice(&uri, slice_word(&rest));
    return text_take(&uri);
}

static json_t *part_id_json(const struct jmap_part *p)
{
    return p->number > 0 ? json_sprintf("%u", p->number) : json_null();
}

/* ---- the object ---- */

const struct jmap_field jmap_part_properties[] = {
    {.name = "partId"},
    {.name = "blobId"},
    {.name = "size"},
    {.name = "name"},
    {.name = "type"},
    {.name = "charset"},
    {.name = "disposition"},
    {.name = "cid"},
    {.name = "language"},
    {.name = "location"},
    {.name = "subParts", .flags = JMAP_ON_REQUEST},
    {.name = "headers", .flags = JMAP_ON_REQUEST},
    {.name = "header:*", .flags = JMAP_ON_REQUEST},
    {0},
};

static json_t *property_json(struct jmap_reader *r, const struct jmap_part *p, const char *name)
{
    static const struct {
        const char *name;
        json_t *(*make)(const struct jmap_part *p);
    } simple[] = {
        {"partId", part_id_json},    {"name", name_json},         {"type", type_json},
        {"charset", charset_json},   {"cid", cid_json},           {"disposition", disposition_json},
        {"language", language_json}, {"location", location_json},
    };
    for (size_t i = 0; i < sizeof simple / sizeof *simple; i++)
        if (strcmp(name, simple[i].name) == 0)
            return simple[i].make(p);
    if (strcmp(name, "blobId") == 0)
        return blob_id_json(r, p);
    if (strcmp(name, "size") == 0)
        return size_json(r, p);
    return strcmp(name, "subParts") == 0 ? json_null() : jmap_reader_header(r, p, name);
}

static void property_add(struct jmap_reader *r, const struct jmap_part *p, const char *name, json_t *object)
{
    if (jmap_reader_count(r, MEMBER_BYTES + strlen(name)))
        json_object_set_new_nocheck(object, name, property_json(r, p, name));
}

/* A multipart always has subParts: without them, the default bodyProperties would give a bodyStructure that is no tree. */
json_t *jmap_part_json(struct jmap_reader *r, unsigned index)
{
    const struct jmap_part *all = jmap_reader_parts(r)->at, *p = &all[index];
    const char **names = r->m->options->body_properties;
    if (r->part_objects[index])
        return json_incref(r->part_objects[index]);
    json_t *object = r->part_objects[index] = json_object();
    for (size_t i = 0; names && names[i]; i++)
        property_add(r, p, names[i], object);
    for (const struct jmap_field *f = jmap_part_properties; !names && !(f->flags & JMAP_ON_REQUEST); f++)
        property_add(r, p, f->name, object);
    if (p->number == 0) {
        json_t *children = json_array();
        for (unsigned i = index + 1; i < p->end; i = all[i].end)
            json_array_append_new(children, jmap_part_json(r, i));
        json_object_set_new_nocheck(object, "subParts", children);
    }
    return json_incref(object);
}
