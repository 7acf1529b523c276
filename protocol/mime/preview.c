#include "protocol/mime/preview.h"

#include "base/mem.h"
#include "base/utf8.h"
#include "protocol/mime/readable.h"

struct preview {
    struct readable readable;
    struct buf line;
    unsigned characters;
    bool blank; /* comes before the next character */
};

static bool is_shown(const struct mime_record *p)
{
    return p->kind == MIME_LEAF && slice_eq(p->type, SLICE_LITERAL("text")) &&
           !slice_ieq(p->disposition, SLICE_LITERAL("attachment")) &&
           (slice_eq(p->subtype, SLICE_LITERAL("plain")) || slice_eq(p->subtype, SLICE_LITERAL("html")));
}

/* The next part, or one below it. */
static bool text_find(struct reader *r, uint64_t parent_at, unsigned depth, struct mime_record *p)
{
    mime_record_read(r, parent_at, p);
    if (r->failed || is_shown(p))
        return !r->failed;
    if (p->kind != MIME_MULTIPART || depth == MIME_DEPTH_MAX) {
        mime_record_skip_children(r, p);
        return false;
    }
    uint64_t at = p->body_at;
    for (uint64_t left = p->child_n; left > 0 && !r->failed; left--)
        if (text_find(r, at, depth + 1, p))
            return true;
    return false;
}

struct preview *preview_new(struct slice summary, uint64_t *at_r, uint64_t *n_r)
{
    struct reader parts;
    struct mime_record record;
    mime_summary_open(summary, &parts);
    if (!text_find(&parts, 0, 1, &record))
        return NULL;
    *at_r = record.body_at;
    *n_r = record.body_n < PREVIEW_READ_MAX ? record.body_n : PREVIEW_READ_MAX;
    struct preview *p = mem_zalloc(sizeof *p);
    readable_init(&p->readable, &record);
    return p;
}

/* Blanks and control characters, and those that mails are filled up with so that previews end. */
static bool is_blank(int32_t c)
{
    return c <= ' ' || (c >= 0x7f && c <= 0xa0) || c == 0xad || c == 0x34f || (c >= 0x2000 && c <= 0x200f) ||
           (c >= 0x2028 && c <= 0x202f) || (c >= 0x2060 && c <= 0x206f) || c == 0x3000 || c == 0xfeff;
}

/* text is valid UTF-8 (charset.h). */
static void line_add(struct preview *p, struct slice text)
{
    int32_t c;
    for (int n; text.n > 0 && p->characters < PREVIEW_CHARACTERS; text = slice_from(text, (size_t)n)) {
        n = utf8_step(text.p, text.n, &c);
        if (n <= 0)
            return;
        if (is_blank(c)) {
            p->blank = true;
            continue;
        }
        if (p->blank && p->characters > 0) {
            buf_append_byte(&p->line, ' ');
            p->characters++;
        }
        p->blank = false;
        if (p->characters < PREVIEW_CHARACTERS)
            buf_append(&p->line, text.p, (size_t)n);
        p->characters++;
    }
}

bool preview_feed(struct preview *p, struct slice octets)
{
    line_add(p, readable_feed(&p->readable, octets, READABLE_MORE));
    return p->characters < PREVIEW_CHARACTERS;
}

struct slice preview_end(struct preview *p)
{
    line_add(p, readable_feed(&p->readable, slice_make(NULL, 0), READABLE_CUT));
    return buf_slice(&p->line);
}

void preview_free(struct preview **pp)
{
    struct preview *p = PTR_TAKE(*pp);
    if (p == NULL)
        return;
    readable_close(&p->readable);
    buf_close(&p->line);
    mem_free(p);
}
