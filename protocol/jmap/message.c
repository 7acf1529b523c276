/* The properties of an Email that follow from its message, and the arguments that select them. Pure. */
#include "protocol/jmap/header.h"
#include "protocol/jmap/message_internal.h"
#include "protocol/mime/preview.h"

/* ---- arguments ---- */

const struct jmap_field jmap_message_args[] = {
    {.name = "bodyProperties", .kind = JMAP_STRINGS},      {.name = "fetchTextBodyValues", .kind = JMAP_BOOLEAN},
    {.name = "fetchHTMLBodyValues", .kind = JMAP_BOOLEAN}, {.name = "fetchAllBodyValues", .kind = JMAP_BOOLEAN},
    {.name = "maxBodyValueBytes", .kind = JMAP_UNSIGNED},  {0},
};

static bool is_header_property(const char *name)
{
    return strncmp(name, "header:", strlen("header:")) == 0;
}

static bool header_properties_check(struct jmap_call *c, const json_t *wanted)
{
    struct jmap_header_name parsed;
    JSON_EACH_MEMBER(name, value, (json_t *)(uintptr_t)wanted)
        if (is_header_property(name) && !jmap_header_name_parse(name, &parsed))
            return jmap_fail(c, "invalidArguments",
                             "%s is not header:NAME[:asFORM][:all] with "
                             "a form that is allowed for that field",
                             name);
    return true;
}

static const char **names_copy(struct jmap_call *c, json_t *set)
{
    const char **names = (const char **)arena_alloc(&c->arena, (json_object_size(set) + 1) * sizeof *names);
    size_t n = 0;
    JSON_EACH_MEMBER(name, value, set)
        names[n++] = arena_str(&c->arena, slice_str(name));
    return names;
}

bool jmap_message_options_parse(struct jmap_call *c, const json_t *wanted, struct jmap_message_options *options_r)
{
    *options_r = (struct jmap_message_options){.value_max = (size_t)jmap_arg_int(c, "maxBodyValueBytes", 0)};
    if (jmap_arg_true(c, "fetchTextBodyValues"))
        options_r->value_lists |= JMAP_TEXT_BODY;
    if (jmap_arg_true(c, "fetchHTMLBodyValues"))
        options_r->value_lists |= JMAP_HTML_BODY;
    if (jmap_arg_true(c, "fetchAllBodyValues"))
        options_r->value_lists |= JMAP_TEXT_BODY | JMAP_HTML_BODY | JMAP_ATTACHMENTS;
    json_auto_t *set =
        jmap_arg(c, "bodyProperties") ? jmap_wanted_parse(c, "bodyProperties", jmap_part_properties) : NULL;
    if (set && header_properties_check(c, set))
        options_r->body_properties = names_copy(c, set);
    return !jmap_failed(c) && header_properties_check(c, wanted);
}

/* ---- the envelope of a summary (protocol/mime/record.h) ---- */

enum envelope_field { DATE, SUBJECT, FROM, SENDER, REPLY_TO, TO, CC, BCC, IN_REPLY_TO, MESSAGE_ID };

static bool is_address_field(unsigned field)
{
    return field >= FROM && field <= BCC;
}

/* Appends the mailboxes to `list`, unless that is NULL. False: there is not even a group. */
static bool addresses_read(struct reader *r, json_t *list)
{
    uint64_t n = mime_read_number(r);
    for (uint64_t i = 0; i < n && !r->failed; i++) {
        const struct mime_address a = mime_read_address(r);
        if (list && a.kind == MIME_ADDRESS_MAILBOX)
            json_array_append_new(list, jmap_address_json(&a));
    }
    return n > 0;
}

static json_t *envelope_json(struct jmap_reader *reader, unsigned field)
{
    struct reader root, r = {.in = mime_summary_open(reader->m->summary, &root)};
    for (unsigned before = 0; before < field; before++)
        if (is_address_field(before))
            (void)addresses_read(&r, NULL);
        else
            (void)mime_read_optional(&r);
    if (is_address_field(field)) {
        json_t *list = json_array();
        return addresses_read(&r, list) ? list : jmap_null_if_empty(list);
    }
    struct slice value = mime_read_optional(&r);
    enum jmap_form form = field == DATE ? JMAP_FORM_DATE : field == SUBJECT ? JMAP_FORM_TEXT : JMAP_FORM_MESSAGE_IDS;
    return value.p ? jmap_header_value(value, form) : json_null();
}

/* ---- properties ---- */

static json_t *header_json(struct jmap_reader *r, const char *property)
{
    return jmap_reader_header(r, jmap_reader_parts(r)->at, property);
}

static json_t *list_json(struct jmap_reader *r, unsigned list)
{
    const struct jmap_parts *parts = jmap_reader_parts(r);
    json_t *array = json_array();
    for (unsigned i = 0; i < parts->n; i++)
        if (parts->at[i].lists & list)
            json_array_append_new(array, jmap_part_json(r, i));
    return array;
}

static const struct property {
    const char *name;
    enum { ENVELOPE, HAS_ATTACHMENT, REFERENCES, HEADER, STRUCTURE, LIST, VALUES } kind;
    unsigned which;
} properties[] = {
    {"from", ENVELOPE, FROM},
    {"to", ENVELOPE, TO},
    {"subject", ENVELOPE, SUBJECT},
    {"hasAttachment", HAS_ATTACHMENT, 0},
    {"sentAt", ENVELOPE, DATE},
    {"sender", ENVELOPE, SENDER},
    {"replyTo", ENVELOPE, REPLY_TO},
    {"cc", ENVELOPE, CC},
    {"bcc", ENVELOPE, BCC},
    {"inReplyTo", ENVELOPE, IN_REPLY_TO},
    {"messageId", ENVELOPE, MESSAGE_ID},
    {"references", REFERENCES, 0},
    {"headers", HEADER, 0},
    {"bodyStructure", STRUCTURE, 0},
    {"textBody", LIST, JMAP_TEXT_BODY},
    {"htmlBody", LIST, JMAP_HTML_BODY},
    {"attachments", LIST, JMAP_ATTACHMENTS},
    {"bodyValues", VALUES, 0},
};

static const struct property *property_find(const char *name)
{
    static const struct property header = {.kind = HEADER};
    for (size_t i = 0; i < sizeof properties / sizeof *properties; i++)
        if (name[0] == properties[i].name[0] && strcmp(name, properties[i].name) == 0)
            return &properties[i];
    return is_header_property(name) ? &header : NULL;
}

static json_t *property_json(struct jmap_reader *r, const struct property *p, const char *name)
{
    switch (p->kind) {
    case ENVELOPE:
        return envelope_json(r, p->which);
    case HAS_ATTACHMENT:
        return json_boolean(jmap_has_attachment(r->m->summary));
    case REFERENCES:
        return header_json(r, "header:References:asMessageIds");
    case HEADER:
        return header_json(r, name);
    case STRUCTURE:
        return jmap_part_json(r, 0);
    case LIST:
        return list_json(r, p->which);
    default:
        return jmap_body_values_json(r);
    }
}

bool jmap_message_is_wanted(const json_t *wanted)
{
    JSON_EACH_MEMBER(name, value, (json_t *)(uintptr_t)wanted)
        if (property_find(name))
            return true;
    return false;
}

static bool property_needs_field(const char *property, struct slice field)
{
    struct jmap_header_name name;
    if (is_header_property(property))
        return jmap_header_name_parse(property, &name) && slice_ieq(name.field, field);
    return strcmp(property, "headers") == 0 ||
           (strcmp(property, "references") == 0 && slice_ieq(field, SLICE_LITERAL("References")));
}

bool jmap_message_needs_field(const struct jmap_message_options *options, const json_t *wanted, struct slice field)
{
    for (const char **p = options->body_properties; p && *p; p++)
        if (property_needs_field(*p, field))
            return true;
    JSON_EACH_MEMBER(name, value, (json_t *)(uintptr_t)wanted) {
        if (property_needs_field(name, field))
            return true;
    }
    return false;
}

bool jmap_message_fill(const struct jmap_message *m, const json_t *wanted, json_t *email)
{
    struct jmap_reader r = {.m = m};
    JSON_EACH_MEMBER(name, value, (json_t *)(uintptr_t)wanted) {
        const struct property *p = property_find(name);
        if (p && !r.failed)
            json_object_set_new_nocheck(email, name, property_json(&r, p, name));
    }
    jmap_reader_close(&r);
    return !r.failed;
}

/* ---- for Email/parse ---- */

static bool piece_preview(void *preview, struct slice piece)
{
    return preview_feed(preview, piece);
}

json_t *jmap_message_preview(const struct jmap_message *m)
{
    uint64_t at = 0, n = 0;
    struct preview *p = preview_new(m->summary, &at, &n);
    json_t *text = NULL;
    if (!p || n == 0)
        text = json_string("");
    else if (m->read(m, at, n, piece_preview, p))
        text = jmap_text(preview_end(p));
    preview_free(&p);
    return text;
}

bool jmap_is_message(struct slice front)
{
    if (slice_eq(slice_first(front, strlen("From ")), SLICE_LITERAL("From ")))
        front = slice_from(front, slice_find(front, '\n') + 1);
    /* Stricter than RFC 5322, by which JSON and much other text would begin with a field. */
    size_t n = slice_span_alnum(front, "-_.");
    return n > 0 && n < front.n && front.p[n] == ':';
}
