/* Reads from a message for its JSON, and makes the header properties of the message and of its parts. Pure. */
#include "protocol/jmap/header.h"
#include "protocol/jmap/limits.h"
#include "protocol/jmap/message_internal.h"
#include "protocol/mime/text.h"

const struct jmap_parts *jmap_reader_parts(struct jmap_reader *r)
{
    if (r->parts.n == 0) {
        jmap_parts_init(&r->parts, r->m->summary);
        r->part_objects = mem_zalloc(r->parts.n * sizeof(json_t *));
    }
    return &r->parts;
}

void jmap_reader_close(struct jmap_reader *r)
{
    for (unsigned i = 0; i < r->parts.n; i++)
        json_decref(r->part_objects[i]);
    mem_free((void *)r->part_objects);
    jmap_parts_close(&r->parts);
    buf_close(&r->header);
}

void jmap_reader_read(struct jmap_reader *r, uint64_t at, uint64_t n, bool (*take)(void *arg, struct slice piece),
                      void *arg)
{
    if (!r->failed && n > 0 && !r->m->read(r->m, at, n, take, arg))
        r->failed = true;
}

static bool piece_append(void *out, struct slice piece)
{
    buf_append_slice(out, piece);
    return true;
}

void jmap_reader_load(struct jmap_reader *r, uint64_t at, uint64_t n, struct buf *out)
{
    jmap_reader_read(r, at, n, piece_append, out);
}

bool jmap_reader_count(struct jmap_reader *r, size_t bytes)
{
    struct jmap_call *c = r->m->call;
    r->bytes += bytes;
    if (!r->failed && c->results_bytes + r->bytes > JMAP_RESULTS_BYTES_MAX)
        jmap_fail(c, "requestTooLarge",
                  "the results exceed %d MB; ask for fewer Emails or properties, or set maxBodyValueBytes",
                  JMAP_RESULTS_BYTES_MAX >> 20);
    r->failed = r->failed || jmap_failed(c) || !c->host->reserve(c, bytes) || !r->m->yield(c);
    return !r->failed;
}

/* ---- header properties ---- */

static struct slice header_of(struct jmap_reader *r, const struct jmap_part *p)
{
    if (r->loaded != p) {
        buf_clear(&r->header);
        jmap_reader_load(r, p->mime.header_at, p->mime.header_n < JMAP_HEADER_MAX ? p->mime.header_n : JMAP_HEADER_MAX,
                         &r->header);
        r->loaded = p;
    }
    return buf_slice(&r->header);
}

/* With the blanks that header_next has skipped. */
static struct slice raw_value(const struct header_field *f)
{
    const uint8_t *first = f->line.p + slice_find(f->line, ':') + 1;
    return slice_make(first, (size_t)(f->value.p + f->value.n - first));
}

static json_t *counted(struct jmap_reader *r, json_t *value)
{
    (void)jmap_reader_count(r, jmap_json_size(value, JMAP_RESULTS_BYTES_MAX));
    return value;
}

static json_t *headers_json(struct jmap_reader *r, struct slice header)
{
    json_t *all = json_array();
    struct header_field f;
    for (size_t at = 0; !r->failed && header_next(header, &at, &f);)
        json_array_append_new(all, counted(r, json_pack("{s:o, s:o}", "name", jmap_text(f.name), "value",
                                                        jmap_header_value(raw_value(&f), JMAP_FORM_RAW))));
    return all;
}

static json_t *field_json(struct jmap_reader *r, struct slice header, const struct jmap_header_name *name)
{
    json_t *all = name->all ? json_array() : NULL;
    struct slice last = {0};
    struct header_field f;
    for (size_t at = 0; !r->failed && header_next(header, &at, &f);) {
        if (!slice_ieq(f.name, name->field))
            continue;
        last = raw_value(&f);
        if (all)
            json_array_append_new(all, counted(r, jmap_header_value(last, name->form)));
    }
    if (!all)
        return counted(r, last.p ? jmap_header_value(last, name->form) : json_null());
    (void)jmap_reader_count(r, 0); /* the scan took time, even without a match */
    return all;
}

json_t *jmap_reader_header(struct jmap_reader *r, const struct jmap_part *p, const char *property)
{
    struct jmap_header_name name;
    if (strcmp(property, "headers") == 0)
        return headers_json(r, header_of(r, p));
    return jmap_header_name_parse(property, &name) ? field_json(r, header_of(r, p), &name) : json_null();
}
