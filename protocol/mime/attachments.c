#include "protocol/mime/attachments.h"

#include "base/text.h"

#include <stdio.h>

void attachments_open(struct attachments *a, struct slice summary)
{
    *a = (struct attachments){.depth = 1, .levels = {{0, 1}}};
    mime_summary_open(summary, &a->parts);
}

static bool is_word(struct slice s)
{
    bool is = s.n > 0;
    for (size_t i = 0; i < s.n; i++)
        is = is && ((s.p[i] >= 'a' && s.p[i] <= 'z') || (s.p[i] >= '0' && s.p[i] <= '9') || strchr("+-._", s.p[i]));
    return is;
}

/* Signatures and keys are no texts. */
static bool is_wanted(const struct mime_record *p)
{
    return p->kind == MIME_LEAF && slice_eq(p->type, SLICE_LITERAL("application")) && is_word(p->subtype) &&
           p->subtype.n < ATTACHMENT_TYPE_MAX - sizeof "application/" && p->body_n > 0 &&
           !words_have("pgp-signature pgp-encrypted pgp-keys pkcs7-signature x-pkcs7-signature", p->subtype);
}

static void ending_take(struct slice name, char out[ATTACHMENT_ENDING_MAX + 1])
{
    const uint8_t *dot = name.n ? memrchr(name.p, '.', name.n) : NULL;
    struct slice ending = dot ? slice_from(name, (size_t)(dot + 1 - name.p)) : slice_make(NULL, 0);
    char text[ATTACHMENT_ENDING_MAX + 1] = {0};
    slice_lower(text, slice_first(ending, ATTACHMENT_ENDING_MAX));
    if (ending.n <= ATTACHMENT_ENDING_MAX && is_word(slice_str(text)))
        memcpy(out, text, sizeof text);
}

static void name_look(struct slice params, uint64_t n, char ending[ATTACHMENT_ENDING_MAX + 1])
{
    struct reader r = {.in = params};
    for (uint64_t i = 0; i < n && !r.failed; i++) {
        struct slice name = mime_read_string(&r), value = mime_read_string(&r);
        name.n -= name.n > 0 && name.p[name.n - 1] == '*';
        if (slice_eq(name, SLICE_LITERAL("name")) || slice_eq(name, SLICE_LITERAL("filename")))
            ending_take(value, ending);
    }
}

bool attachments_next(struct attachments *a, struct attachment *r)
{
    struct mime_record p;
    while (a->depth > 0) {
        if (a->levels[a->depth - 1].left == 0) {
            a->depth--;
            continue;
        }
        a->levels[a->depth - 1].left--;
        mime_record_read(&a->parts, a->levels[a->depth - 1].parent_at, &p);
        if (a->parts.failed || (p.child_n > 0 && a->depth == MIME_DEPTH_MAX))
            return false;
        if (p.child_n > 0) {
            a->levels[a->depth].parent_at = p.body_at;
            a->levels[a->depth++].left = p.child_n;
        }
        if (!is_wanted(&p))
            continue;
        *r = (struct attachment){.encoding = p.encoding, .at = p.body_at, .n = p.body_n};
        snprintf(r->type, sizeof r->type, "application/%.*s", (int)p.subtype.n, (const char *)p.subtype.p);
        name_look(p.params, p.param_n, r->ending);
        name_look(p.disposition_params, p.disposition_param_n, r->ending);
        return true;
    }
    return false;
}

bool attachments_any(struct slice summary)
{
    struct attachments a;
    struct attachment first;
    attachments_open(&a, summary);
    return attachments_next(&a, &first);
}
