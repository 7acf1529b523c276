#include "protocol/mime/from_rewrite.h"

#include "base/text.h"
#include "protocol/mime/address.h"
#include "protocol/mime/compose.h"
#include "protocol/mime/text.h"

#include <utf8proc.h>

enum { AUTHOR_MAX = 2000, AUTHOR_NAME_MAX = 60 }; /* bytes */

/* X-SES- fields are instructions to Amazon's relay. A bare CR could hide a second From. */
static bool is_dropped(const struct header_field *f)
{
    if (words_have("From Sender Return-Path DKIM-Signature X-Original-From", f->name))
        return true;
    for (struct slice starts = SLICE_LITERAL("ARC- Resent- X-SES-"); starts.n > 0;)
        if (slice_istarts(f->name, slice_word(&starts)))
            return true;
    for (size_t i = 0; i + 1 < f->line.n; i++)
        if (f->line.p[i] == '\r' && f->line.p[i + 1] != '\n')
            return true;
    return false;
}

static bool name_take(void *arg, const struct mime_address *a)
{
    struct buf *name = arg;
    if (a->kind != MIME_ADDRESS_MAILBOX)
        return true;
    text_decode_words(a->name.n > 0 ? a->name : a->mailbox, name);
    return false;
}

static bool is_name_character(utf8proc_int32_t code)
{
    const utf8proc_property_t *p = utf8proc_get_property(code);
    return (p->category >= UTF8PROC_CATEGORY_LU && p->category <= UTF8PROC_CATEGORY_ND && !p->ignorable) ||
           code == '.' || code == ',' || code == '\'' || code == '-';
}

/* Writes only the words of a name. Padding could push the sender out of view, and other characters could reverse the text or
 * look like an address. */
static void words_write(struct slice name, struct buf *out)
{
    utf8proc_int32_t code = 0;
    bool has_gap = false;
    for (utf8proc_ssize_t n; (n = utf8proc_iterate(name.p, (utf8proc_ssize_t)name.n, &code)) > 0;
         name = slice_from(name, (size_t)n)) {
        const bool is_kept = is_name_character(code);
        if (is_kept && buf_len(out) + has_gap + (size_t)n > AUTHOR_NAME_MAX)
            return;
        if (is_kept) {
            buf_append_str(out, has_gap ? " " : "");
            buf_append(out, name.p, (size_t)n);
        }
        has_gap = !is_kept && buf_len(out) > 0;
    }
}

static void from_write(struct slice author, struct slice address, enum from_rewrite style, struct buf *out)
{
    AUTO_BUF name = {}, shown = {};
    mime_address_each_repaired(author, name_take, &name);
    if (style == FROM_VIA) {
        words_write(buf_slice(&name), &shown);
        buf_printf(&shown, " via %.*s", (int)address.n, (const char *)address.p);
    } else {
        mime_line_write(buf_slice(&name), AUTHOR_NAME_MAX, &shown);
        buf_append_str(&shown, " (forwarded)");
    }
    mime_mailbox_field_write(SLICE_LITERAL("From"), buf_slice(&shown), address, out);
}

void header_from_rewrite(struct slice header, struct slice address, enum from_rewrite style, struct buf *out)
{
    struct header_field f;
    AUTO_BUF author = {};
    bool has_reply_to = false;
    for (size_t at = 0; buf_len(&author) == 0 && header_next(header, &at, &f);)
        if (slice_ieq(f.name, SLICE_LITERAL("From")))
            header_unfold(slice_first(f.value, AUTHOR_MAX), &author);
    from_write(buf_slice(&author), address, style, out); /* first, because readers stop early in a long header */
    for (size_t at = 0; header_next(header, &at, &f);) {
        if (is_dropped(&f))
            continue;
        has_reply_to |= slice_ieq(f.name, SLICE_LITERAL("Reply-To"));
        mime_lines_write(f.line, out);
    }
    if (buf_len(&author) > 0)
        mime_raw_field_write(SLICE_LITERAL("X-Original-From"), buf_slice(&author), out);
    if (buf_len(&author) > 0 && !has_reply_to)
        mime_raw_field_write(SLICE_LITERAL("Reply-To"), buf_slice(&author), out);
    buf_append_str(out, "\r\n");
}
