/* The first step of composing a message (compose.h): checks the Email object, builds the tree of parts and writes their headers.
 * Pure. */
#include "protocol/jmap/compose.h"

#include "protocol/jmap/compose_field.h"
#include "protocol/jmap/fields.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/date.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/param.h"
#include "protocol/mime/summary.h"

#include <inttypes.h>
#include <stdio.h>

enum { TOKEN_BYTES_MAX = 100, BOUNDARY_SIZE = 48, INVALID_LISTED_MAX = 50 };

struct planner {
    struct jmap_draft *draft;
    const struct jmap_draft_origin *origin;
    const json_t *values; /* bodyValues */
    struct arena arena;
    json_t *fields; /* of the header that is being written: their names in lower case */
    unsigned part_n, depth;
    json_t *invalid; /* paths of properties */
    const char *why; /* of the first of them */
    bool is_too_large;
};

/* An EmailBodyPart, or with `json` NULL a multipart that joins textBody, htmlBody and attachments. */
struct part {
    json_t *json;
    const char *path;
    const char *type, *disposition; /* defaults; may be NULL */
    bool is_type_fixed;
    struct part *children;
    size_t child_n;
};

static const struct jmap_field part_properties[] = {
    {.name = "partId", .kind = JMAP_STRING},
    {.name = "blobId", .kind = JMAP_ID},
    {.name = "size", .kind = JMAP_UNSIGNED},
    {.name = "name", .kind = JMAP_STRING},
    {.name = "type", .kind = JMAP_STRING},
    {.name = "charset", .kind = JMAP_STRING},
    {.name = "cid", .kind = JMAP_STRING},
    {.name = "disposition", .kind = JMAP_STRING},
    {.name = "location", .kind = JMAP_STRING},
    {.name = "language", .kind = JMAP_STRINGS},
    {.name = "header:*", .kind = JMAP_ANY},
    {.name = "subParts", .kind = JMAP_OBJECTS},
    {0},
};

/* ---- properties ---- */

static json_t *member(const json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);
    return json_is_null(value) ? NULL : value;
}

static const char *path_join(struct planner *p, const char *path, const char *name)
{
    size_t size = strlen(path) + strlen(name) + 2;
    char *joined = arena_alloc(&p->arena, size);
    snprintf(joined, size, "%s%s%s", path, path[0] ? "/" : "", name);
    return joined;
}

static const char *path_index(struct planner *p, const char *path, size_t i)
{
    char number[24];
    snprintf(number, sizeof number, "%zu", i);
    return path_join(p, path, number);
}

static void refuse(struct planner *p, const char *path, const char *name, const char *why)
{
    if (!p->why)
        p->why = why;
    if (json_array_size(p->invalid) < INVALID_LISTED_MAX)
        json_array_append_new(p->invalid, jmap_text(slice_str(path_join(p, path, name))));
}

/* May the value be written? This bounds the work for a message, too. */
static bool has_room(struct planner *p, const json_t *value)
{
    enum { MEMORY_MAX = 8 * JMAP_DRAFT_HEADERS_MAX };
    p->is_too_large = p->is_too_large || buf_len(&p->draft->frame) > JMAP_DRAFT_HEADERS_MAX ||
                      (value && jmap_json_size(value, MEMORY_MAX) > MEMORY_MAX);
    return !p->is_too_large;
}

/* RFC 2045 section 5.1. */
static bool is_token(struct slice s)
{
    return s.n > 0 && s.n <= TOKEN_BYTES_MAX && slice_is_visible(s, "()<>@,;:\\\"/[]?=");
}

static bool is(struct slice text, const char *name)
{
    return slice_ieq(text, slice_str(name));
}

/* ---- header fields ---- */

/* False: the header has that field already. */
static bool field_claim(struct planner *p, struct slice name)
{
    const char *key = arena_str(&p->arena, arena_lower(&p->arena, name));
    return !json_object_get(p->fields, key) && json_object_set_new(p->fields, key, json_true()) == 0;
}

/* An empty list gives no field. */
static void field_plan(struct planner *p, const char *path, const char *property, struct jmap_header_name h,
                       const json_t *value)
{
    bool is_list = h.all || (h.form != JMAP_FORM_RAW && h.form != JMAP_FORM_TEXT && h.form != JMAP_FORM_DATE);
    bool is_valid = !h.all || json_is_array(value);
    if (!value || (is_list && json_is_array(value) && json_array_size(value) == 0) || !has_room(p, value))
        return;
    if (!field_claim(p, h.field))
        refuse(p, path, property, "two properties represent the same header field");
    for (size_t i = 0; is_valid && i < (h.all ? json_array_size(value) : 1) && has_room(p, NULL); i++)
        is_valid = jmap_field_write(h.field, h.form, h.all ? json_array_get(value, i) : value, &p->draft->frame);
    if (!is_valid)
        refuse(p, path, property, "the value is not valid for a header field in this form");
}

/* The "header:" properties of an Email (path "") or of a part. Returns the part's Content-Type, which is not written here. */
static const json_t *fields_plan(struct planner *p, const char *path, json_t *object)
{
    const json_t *type = NULL;
    JSON_EACH_MEMBER(property, given, object) {
        const json_t *value = member(object, property);
        struct jmap_header_name h;
        if (strncmp(property, "header:", strlen("header:")) != 0 || !value)
            continue;
        if (!jmap_header_name_parse(property, &h))
            refuse(p, path, property, "the name is malformed, or the form is not allowed for this header field");
        else if (!path[0] && slice_istarts(h.field, SLICE_LITERAL("Content-")))
            refuse(p, path, property, "Content- fields belong to body parts");
        else if (is(h.field, "Content-Transfer-Encoding"))
            refuse(p, path, property, "the server chooses the transfer encoding");
        else if (!is(h.field, "Content-Type"))
            field_plan(p, path, property, h, value);
        else if (type || h.all || !json_is_string(value) || (h.form != JMAP_FORM_RAW && h.form != JMAP_FORM_TEXT))
            refuse(p, path, property, "a part has one Content-Type, in the form Raw or Text");
        else
            type = value;
    }
    return type;
}

static void email_fields_plan(struct planner *p, json_t *email)
{
    static const struct {
        const char *property, *field;
        enum jmap_form form;
    } fields[] = {
        {"sentAt", "Date", JMAP_FORM_DATE},
        {"from", "From", JMAP_FORM_ADDRESSES},
        {"sender", "Sender", JMAP_FORM_ADDRESSES},
        {"replyTo", "Reply-To", JMAP_FORM_ADDRESSES},
        {"to", "To", JMAP_FORM_ADDRESSES},
        {"cc", "Cc", JMAP_FORM_ADDRESSES},
        {"bcc", "Bcc", JMAP_FORM_ADDRESSES},
        {"subject", "Subject", JMAP_FORM_TEXT},
        {"messageId", "Message-ID", JMAP_FORM_MESSAGE_IDS},
        {"inReplyTo", "In-Reply-To", JMAP_FORM_MESSAGE_IDS},
        {"references", "References", JMAP_FORM_MESSAGE_IDS},
    };
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        field_plan(p, "", fields[i].property,
                   (struct jmap_header_name){.field = slice_str(fields[i].field), .form = fields[i].form},
                   member(email, fields[i].property));
    (void)fields_plan(p, "", email);
    if (member(email, "headers"))
        refuse(p, "", "headers", "set each header field as a property of its own");
}

static void missing_fields_write(struct planner *p)
{
    const struct jmap_draft_origin *o = p->origin;
    struct buf *out = &p->draft->frame;
    if (field_claim(p, SLICE_LITERAL("Date"))) {
        buf_append_str(out, "Date: ");
        mime_date_write(o->now_ms, 0, out);
        buf_append_str(out, "\r\n");
    }
    if (field_claim(p, SLICE_LITERAL("Message-ID"))) {
        buf_printf(out, "Message-ID: <%016" PRIx64 "%016" PRIx64 "@", o->random[0], o->random[1]);
        idn_ascii_write(o->domain, out);
        buf_append_str(out, ">\r\n");
    }
    if (field_claim(p, SLICE_LITERAL("MIME-Version")))
        buf_append_str(out, "MIME-Version: 1.0\r\n");
}

/* ---- the Content- fields of a part ---- */

static bool type_parse(struct planner *p, struct slice text, struct mime_value *type_r)
{
    AUTO_BUF line = {};
    mime_line_write(text, SIZE_MAX, &line);
    mime_value_parse(arena_copy(&p->arena, buf_slice(&line)), &p->arena, type_r);
    size_t slash = slice_find(type_r->token, '/');
    bool is_valid = !type_r->truncated && is_token(slice_first(type_r->token, slash)) &&
                    is_token(slice_from(type_r->token, slash + 1));
    for (size_t i = 0; i < type_r->n; i++)
        is_valid = is_valid && is_token(type_r->params[i].name);
    return is_valid;
}

/* `type` may have parameters, as the type of an upload does. It may also accompany a Content-Type field that agrees with it. */
static struct mime_value type_plan(struct planner *p, const struct part *part, const json_t *field)
{
    const json_t *given = member(part->json, "type");
    const char *usual = part->type                       ? part->type
                        : member(part->json, "subParts") ? "multipart/mixed"
                        : member(part->json, "blobId")   ? "application/octet-stream"
                                                         : "text/plain";
    struct mime_value type = {0}, of_field = {0};
    if (!has_room(p, given) || !has_room(p, field))
        return type;
    if (!type_parse(p, given ? json_slice(given) : slice_str(usual), &type))
        refuse(p, part->path, "type", "the media type is malformed");
    if (field && (!type_parse(p, json_slice(field), &of_field) || (given && !slice_eq(type.token, of_field.token))))
        refuse(p, part->path, "header:Content-Type", "the field is malformed, or differs from the part's type");
    type = field ? of_field : type;
    if (part->is_type_fixed && !is(type.token, part->type))
        refuse(p, part->path, "type", "textBody must be text/plain, and htmlBody text/html");
    return type;
}

/* The client's parameters, except for those that have a value in `own`, and then those. */
static void type_write(const struct mime_value *type, const struct mime_value *own, struct buf *out)
{
    AUTO_BUF text = {};
    buf_append_str(out, "Content-Type: ");
    buf_append_slice(out, type->token);
    for (const struct mime_param *m = type->params; type->n > 0 && m < type->params + type->n; m++) {
        struct slice name = slice_first(m->name, slice_find(m->name, '*'));
        bool is_replaced = name.n == 0;
        for (size_t i = 0; i < own->n; i++)
            is_replaced |= own->params[i].value.n > 0 && slice_eq(name, own->params[i].name);
        buf_truncate(&text, 0);
        if (name.n < m->name.n)
            mime_param_decode(m->value, &text);
        if (!is_replaced)
            mime_param_write(name, name.n < m->name.n ? buf_slice(&text) : m->value, out);
    }
    for (size_t i = 0; i < own->n; i++)
        if (own->params[i].value.n > 0)
            mime_param_write(own->params[i].name, own->params[i].value, out);
    buf_append_str(out, "\r\n");
}

static void disposition_plan(struct planner *p, const struct part *part, struct slice name)
{
    const json_t *given = member(part->json, "disposition");
    struct slice disposition = given ? json_slice(given) : slice_str(part->disposition);
    struct buf *out = &p->draft->frame;
    if (!given && !part->disposition)
        return;
    if (!is_token(disposition) || !field_claim(p, SLICE_LITERAL("Content-Disposition"))) {
        if (given)
            refuse(p, part->path, "disposition", "the disposition is malformed, or is given twice");
        return;
    }
    buf_append_str(out, "Content-Disposition: ");
    buf_append_slice(out, disposition);
    if (name.n > 0)
        mime_param_write(SLICE_LITERAL("filename"), name, out);
    buf_append_str(out, "\r\n");
}

/* Takes the value over. */
static void part_field_plan(struct planner *p, const struct part *part, const char *property, const char *field,
                            enum jmap_form form, json_t *value)
{
    field_plan(p, part->path, property, (struct jmap_header_name){.field = slice_str(field), .form = form}, value);
    json_decref(value);
}

static void descriptions_plan(struct planner *p, const struct part *part)
{
    json_t *cid = member(part->json, "cid"), *location = member(part->json, "location");
    const json_t *languages = member(part->json, "language");
    AUTO_BUF list = {};
    if (cid)
        part_field_plan(p, part, "cid", "Content-ID", JMAP_FORM_MESSAGE_IDS, json_pack("[O]", cid));
    if (location)
        part_field_plan(p, part, "location", "Content-Location", JMAP_FORM_RAW,
                        json_pack("s+", " ", json_string_value(location)));
    for (size_t i = 0; i < json_array_size(languages); i++) {
        const json_t *tag = json_array_get(languages, i);
        if (is_token(json_slice(tag)))
            buf_printf(&list, "%s %s", i > 0 ? "," : "", json_string_value(tag));
        else
            refuse(p, part->path, "language", "a language tag is malformed");
    }
    if (buf_len(&list) > 0)
        part_field_plan(p, part, "language", "Content-Language", JMAP_FORM_RAW, jmap_text(buf_slice(&list)));
}

/* ---- parts ---- */

/* False: a property is unknown or of the wrong type. */
static bool part_check(struct planner *p, const struct part *part)
{
    bool is_valid = true;
    JSON_EACH_MEMBER(name, value, part->json) {
        const struct jmap_field *f = jmap_field_find(part_properties, name);
        if (member(part->json, name) && !(f && jmap_is(member(part->json, name), f->kind))) {
            refuse(p, part->path, name, "a part cannot be created with this property, or it has the wrong type");
            is_valid = false;
        }
    }
    return is_valid;
}

static void properties_forbid(struct planner *p, const struct part *part, const char *const names[3], const char *why)
{
    for (unsigned i = 0; i < 3; i++)
        if (member(part->json, names[i]))
            refuse(p, part->path, names[i], why);
}

static void leaf_plan(struct planner *p, const struct part *part, struct slice type)
{
    struct jmap_draft *d = p->draft;
    const char *id = json_string_value(member(part->json, "partId"));
    const json_t *value = id ? json_object_get(p->values, id) : NULL;
    if (id)
        properties_forbid(p, part, (const char *const[]){"blobId", "charset", "size"},
                          "a part with a partId has no blobId, charset or size");
    if (id && !value)
        refuse(p, part->path, "partId", "bodyValues has no value for this partId");
    if (json_array_size(member(part->json, "subParts")) > 0)
        refuse(p, part->path, "subParts", "only a multipart has subParts");
    d->leaves = mem_realloc(d->leaves, (d->leaf_n + 1) * sizeof *d->leaves);
    d->leaves[d->leaf_n++] = (struct jmap_draft_leaf){
        .at = buf_len(&d->frame),
        .kind = slice_istarts(type, SLICE_LITERAL("text/"))      ? JMAP_LEAF_TEXT
                : slice_istarts(type, SLICE_LITERAL("message/")) ? JMAP_LEAF_MESSAGE
                                                                 : JMAP_LEAF_OTHER,
        .value = json_slice(json_object_get(value, "value")),
        .blob = json_slice(member(part->json, "blobId")),
    };
}

/* A multipart that contains a message is labeled as that is (RFC 2045 section 6.4). at: the end of its header's fields. */
static void multipart_label(struct jmap_draft *d, size_t at, size_t first_leaf)
{
    static const char label[] = "Content-Transfer-Encoding: 8bit\r\n";
    size_t n = strlen(label), i = first_leaf;
    while (i < d->leaf_n && d->leaves[i].kind != JMAP_LEAF_MESSAGE)
        i++;
    if (i == d->leaf_n)
        return;
    buf_append(&d->frame, label, n);
    uint8_t *place = d->frame.base + d->frame.start + at;
    memmove(place + n, place, buf_len(&d->frame) - n - at);
    memcpy(place, label, sizeof label - 1);
    for (i = first_leaf; i < d->leaf_n; i++)
        d->leaves[i].at += n;
}

static void part_plan(struct planner *p, const struct part *part);

static void multipart_plan(struct planner *p, const struct part *part, const char *boundary)
{
    struct jmap_draft *d = p->draft;
    const json_t *given = member(part->json, "subParts");
    const char *path = path_join(p, part->path, "subParts");
    size_t n = part->json ? json_array_size(given) : part->child_n, at = buf_len(&d->frame), first_leaf = d->leaf_n;
    properties_forbid(p, part, (const char *const[]){"partId", "blobId", "charset"},
                      "a multipart has no partId, blobId or charset");
    if (n == 0)
        refuse(p, part->path, "subParts", "a multipart needs at least one part");
    p->depth++;
    for (size_t i = 0; i < n && !p->is_too_large; i++) {
        buf_printf(&d->frame, "\r\n--%s\r\n", boundary);
        json_object_clear(p->fields);
        part_plan(p, part->json ? &(struct part){.json = json_array_get(given, i), .path = path_index(p, path, i)}
                                : &part->children[i]);
    }
    p->depth--;
    buf_printf(&d->frame, "\r\n--%s--\r\n", boundary);
    multipart_label(d, at, first_leaf);
}

static struct slice charset_plan(struct planner *p, const struct part *part, struct slice type)
{
    const json_t *given = member(part->json, "charset");
    if (given && !is_token(json_slice(given)))
        refuse(p, part->path, "charset", "the charset is malformed");
    else if (given)
        return json_slice(given);
    return slice_str(slice_istarts(type, SLICE_LITERAL("text/")) && !member(part->json, "blobId") ? "utf-8" : NULL);
}

/* The root part continues the header of the message. */
static void part_plan(struct planner *p, const struct part *part)
{
    char boundary[BOUNDARY_SIZE] = "";
    const json_t *name = member(part->json, "name");
    p->is_too_large |= ++p->part_n > MIME_PARTS_MAX || p->depth >= MIME_DEPTH_MAX;
    if (!has_room(p, name) || !part_check(p, part))
        return;
    struct mime_value type = type_plan(p, part, fields_plan(p, part->path, part->json));
    if (p->depth == 0)
        missing_fields_write(p);
    if (slice_istarts(type.token, SLICE_LITERAL("multipart/"))) /* "=_" occurs in no encoded body */
        snprintf(boundary, sizeof boundary, "=_%04u_%016" PRIx64 "%016" PRIx64, p->part_n, p->origin->random[2],
                 p->origin->random[3]);
    struct mime_param own[] = {{SLICE_LITERAL("charset"), charset_plan(p, part, type.token)},
                               {SLICE_LITERAL("name"), json_slice(name)},
                               {SLICE_LITERAL("boundary"), slice_str(boundary)}};
    type_write(&type, &(struct mime_value){.params = own, .n = sizeof own / sizeof *own}, &p->draft->frame);
    disposition_plan(p, part, json_slice(name));
    descriptions_plan(p, part);
    if (boundary[0])
        multipart_plan(p, part, boundary);
    else
        leaf_plan(p, part, type.token);
}

/* ---- textBody, htmlBody and attachments ----
 *
 *   mixed ─┬─ alternative ─┬─ textBody
 *          │               └─ related ─┬─ htmlBody
 *          │                           └─ attachments that have a cid, unless their disposition is "attachment"
 *          └─ other attachments
 *
 * A multipart with one part is replaced by that part. */

static struct part multipart_new(struct planner *p, const char *type, size_t max)
{
    return (struct part){.path = "", .type = type, .children = arena_alloc(&p->arena, max * sizeof(struct part))};
}

static void child_add(struct part *parent, struct part child)
{
    if (child.json || child.child_n > 0)
        parent->children[parent->child_n++] = child.child_n == 1 ? child.children[0] : child;
}

static struct part body_part(struct planner *p, const json_t *email, const char *property, const char *type)
{
    const json_t *list = member(email, property);
    if (list && json_array_size(list) != 1)
        refuse(p, "", property, "textBody and htmlBody have exactly one part");
    return (struct part){
        .json = json_array_get(list, 0), .path = path_index(p, property, 0), .type = type, .is_type_fixed = true};
}

static struct part bodies_join(struct planner *p, const json_t *email)
{
    const json_t *attachments = member(email, "attachments");
    size_t n = json_array_size(attachments) < MIME_PARTS_MAX ? json_array_size(attachments) : MIME_PARTS_MAX;
    struct part mixed = multipart_new(p, "multipart/mixed", n + 1), files = multipart_new(p, NULL, n + 1);
    struct part alternative = multipart_new(p, "multipart/alternative", 2);
    struct part related = multipart_new(p, "multipart/related; type=\"text/html\"", n + 1);
    p->is_too_large |= n < json_array_size(attachments);
    child_add(&alternative, body_part(p, email, "textBody", "text/plain"));
    child_add(&related, body_part(p, email, "htmlBody", "text/html"));
    for (size_t i = 0; i < n; i++) {
        struct part file = {.json = json_array_get(attachments, i), .path = path_index(p, "attachments", i)};
        bool is_related = related.child_n > 0 && member(file.json, "cid") &&
                          !is(json_slice(member(file.json, "disposition")), "attachment");
        file.disposition = is_related ? "inline" : "attachment";
        child_add(is_related ? &related : &files, file);
    }
    child_add(&alternative, related);
    child_add(&mixed, alternative);
    for (size_t i = 0; i < files.child_n; i++)
        child_add(&mixed, files.children[i]);
    if (mixed.child_n == 0)
        return (struct part){.path = ""};
    return files.child_n > 0 ? mixed : mixed.children[0];
}

/* ---- the message ---- */

static void values_check(struct planner *p, json_t *values)
{
    JSON_EACH_MEMBER(key, v, values) {
        size_t known = 1;
        known += json_is_false(json_object_get(v, "isEncodingProblem"));
        known += json_is_false(json_object_get(v, "isTruncated"));
        if (!json_is_string(json_object_get(v, "value")) || json_object_size(v) != known)
            refuse(p, "bodyValues", key, "a body value is a string that is complete and intact");
    }
}

json_t *jmap_draft_plan(struct jmap_draft *d, json_t *email, const struct jmap_draft_origin *origin)
{
    json_t *values = member(email, "bodyValues"), *structure = member(email, "bodyStructure"), *error = NULL;
    struct planner p = {
        .draft = d, .origin = origin, .values = values, .fields = json_object(), .invalid = json_array()};
    struct part root = {.json = structure, .path = "bodyStructure"};
    *d = (struct jmap_draft){0};
    values_check(&p, values);
    email_fields_plan(&p, email);
    if (structure)
        properties_forbid(&p, &(struct part){.json = email, .path = ""},
                          (const char *const[]){"textBody", "htmlBody", "attachments"},
                          "bodyStructure excludes textBody, htmlBody and attachments");
    else
        root = bodies_join(&p, email);
    part_plan(&p, &root);
    if (!has_room(&p, NULL))
        error = jmap_error_new("tooLarge", "a message has at most %d parts, nested %d deep, and %d bytes of headers",
                               MIME_PARTS_MAX, MIME_DEPTH_MAX, JMAP_DRAFT_HEADERS_MAX);
    else if (p.why)
        error = jmap_invalid_properties(json_incref(p.invalid), p.why);
    json_decref(p.fields);
    json_decref(p.invalid);
    arena_close(&p.arena);
    return error;
}

void jmap_draft_close(struct jmap_draft *d)
{
    buf_close(&d->frame);
    mem_free(d->leaves);
    *d = (struct jmap_draft){0};
}
