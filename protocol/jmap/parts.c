/* The MIME tree of a message, and the lists of its parts. Pure. */
#include "protocol/jmap/parts.h"

#include "base/mem.h"
#include "protocol/mime/param.h"
#include "protocol/mime/text.h"

enum { BOTH_BODIES = JMAP_TEXT_BODY | JMAP_HTML_BODY };
enum { PHOTO_BYTES_MIN = 100 * 1024 }; /* encoded */

bool jmap_part_is(const struct jmap_part *p, const char *type, const char *subtype)
{
    return slice_eq(p->mime.type, slice_str(type)) && (!subtype || slice_eq(p->mime.subtype, slice_str(subtype)));
}

static bool is_media(const struct jmap_part *p)
{
    return jmap_part_is(p, "image", NULL) || jmap_part_is(p, "audio", NULL) || jmap_part_is(p, "video", NULL);
}

static bool has_disposition(const struct jmap_part *p, const char *disposition)
{
    return slice_eq(p->mime.disposition, slice_str(disposition));
}

/* ---- names ---- */

static bool name_find(struct slice params, const char *extended, const char *plain, struct buf *out)
{
    struct slice value = mime_params_find(params, extended);
    void (*decode)(struct slice, struct buf *) = value.n ? mime_param_decode : text_decode_words;
    if (value.n == 0)
        value = mime_params_find(params, plain);
    if (value.n > 0 && out)
        decode(value, out);
    return value.n > 0;
}

bool jmap_part_name(const struct jmap_part *p, struct buf *out)
{
    return name_find(p->mime.disposition_params, "filename*", "filename", out) ||
           name_find(p->mime.params, "name*", "name", out);
}

/* ---- the tree ---- */

static void part_read(struct jmap_parts *parts, struct reader *r, uint64_t parent_at, bool is_related, unsigned depth)
{
    ARRAY_GROW(parts->at, parts->n, parts->cap, 4);
    unsigned i = parts->n++;
    struct jmap_part p = {.is_related = is_related};
    mime_record_read(r, parent_at, &p.mime);
    if (p.mime.kind == MIME_MULTIPART && depth < MIME_DEPTH_MAX) {
        for (uint64_t left = p.mime.child_n; left > 0 && !r->failed; left--)
            part_read(parts, r, p.mime.body_at, jmap_part_is(&p, "multipart", "related"), depth + 1);
    } else {
        p.number = ++parts->leaves;
        mime_record_skip_children(r, &p.mime);
    }
    p.end = parts->n;
    parts->at[i] = p;
}

/* ---- the lists ---- */

static bool is_shown(const struct jmap_part *p, bool is_first)
{
    if (has_disposition(p, "attachment") || (p->is_related && !is_first))
        return false;
    return is_media(p) || ((jmap_part_is(p, "text", "plain") || jmap_part_is(p, "text", "html")) &&
                           (is_first || !jmap_part_name(p, NULL)));
}

/* The body that a text belongs to where there are alternatives. */
static unsigned own_body(const struct jmap_part *p)
{
    return jmap_part_is(p, "text", "plain") ? JMAP_TEXT_BODY : jmap_part_is(p, "text", "html") ? JMAP_HTML_BODY : 0;
}

/* The RFC's parseStructure, for the siblings in [first, end). bodies: the lists that are not null there. Returns those that it
 * has added to. */
static unsigned bodies_fill(struct jmap_part *all, unsigned first, unsigned end, bool is_alternative,
                            bool in_alternative, unsigned bodies)
{
    unsigned filled = 0;
    for (unsigned i = first; i < end; i = all[i].end) {
        struct jmap_part *p = &all[i];
        if (p->number == 0) {
            bool is = jmap_part_is(p, "multipart", "alternative");
            filled |= bodies_fill(all, i + 1, p->end, is, in_alternative || is, bodies);
        } else if (is_shown(p, i == first)) {
            if (in_alternative && !is_alternative && own_body(p))
                bodies &= own_body(p);
            p->lists = is_alternative ? bodies & own_body(p) : bodies;
            filled |= p->lists;
        }
    }
    if (!is_alternative || bodies != BOTH_BODIES || filled == 0 || filled == BOTH_BODIES)
        return filled;
    for (unsigned i = first; i < end; i++) /* the only alternative serves both */
        all[i].lists = all[i].lists ? BOTH_BODIES : 0;
    return BOTH_BODIES;
}

/* Attachments follow the RFC's definition of the property. Its algorithm would leave some texts out of all three lists. */
void jmap_parts_init(struct jmap_parts *parts, struct slice summary)
{
    struct reader r;
    *parts = (struct jmap_parts){0};
    mime_summary_open(summary, &r);
    part_read(parts, &r, 0, false, 1);
    bodies_fill(parts->at, 0, parts->n, false, false, BOTH_BODIES);
    for (struct jmap_part *p = parts->at; p < parts->at + parts->n; p++)
        if (p->number > 0 && (p->lists == 0 || (p->lists != BOTH_BODIES && is_media(p))))
            p->lists |= JMAP_ATTACHMENTS;
}

void jmap_parts_close(struct jmap_parts *parts)
{
    mem_free(parts->at);
    *parts = (struct jmap_parts){0};
}

/* ---- hasAttachment ---- */

static bool is_signature(const struct jmap_part *p)
{
    return jmap_part_is(p, "application", "pgp-signature") || jmap_part_is(p, "application", "pkcs7-signature") ||
           jmap_part_is(p, "application", "x-pkcs7-signature");
}

/* Apple Mail sends photos as named inline parts: between the texts, or within HTML, where only their size tells them from logos. */
static bool is_photo(const struct jmap_part *p)
{
    return is_media(p) && jmap_part_name(p, NULL) && (!p->is_related || p->mime.body_n >= PHOTO_BYTES_MIN);
}

static bool is_download(const struct jmap_part *p)
{
    if (is_photo(p))
        return true;
    if (!(p->lists & JMAP_ATTACHMENTS) || is_signature(p))
        return false;
    if (has_disposition(p, "inline")) /* Apple Mail sends documents so */
        return !is_media(p) && jmap_part_name(p, NULL);
    return has_disposition(p, "attachment") || !(p->is_related && p->mime.id.p);
}

bool jmap_has_attachment(struct slice summary)
{
    struct jmap_parts parts;
    bool has = false;
    jmap_parts_init(&parts, summary);
    for (unsigned i = 0; i < parts.n && !has; i++)
        has = is_download(&parts.at[i]);
    jmap_parts_close(&parts);
    return has;
}
