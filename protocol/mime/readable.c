#include "protocol/mime/readable.h"

enum { META_WITHIN = 1024 }; /* octets at the beginning of HTML, as browsers have it */

/* Unknown ones are read as UTF-8: at least their ASCII is found. */
static void charset_choose(struct readable *r, struct slice name)
{
    if (charset_open(&r->charset, name)) {
        charset_open(&r->charset, SLICE_LITERAL("utf-8"));
        r->charset.had_errors = true;
    }
    r->unnamed = false;
}

void readable_init(struct readable *r, const struct mime_record *part)
{
    *r = (struct readable){.is_html = slice_eq(part->subtype, SLICE_LITERAL("html")),
                           .is_flowed = slice_ieq(mime_params_find(part->params, "format"), SLICE_LITERAL("flowed")),
                           .flowed.deletes = slice_ieq(mime_params_find(part->params, "delsp"), SLICE_LITERAL("yes"))};
    transfer_open(&r->transfer, part->encoding);
    r->unnamed = r->is_html && (part->charset.n == 0 || slice_ieq(part->charset, SLICE_LITERAL("us-ascii")));
    if (!r->unnamed)
        charset_choose(r, part->charset);
}

void readable_init_source(struct readable *r, const struct mime_record *part)
{
    readable_init(r, part);
    r->is_html = r->is_flowed = false;
}

void readable_close(struct readable *r)
{
    transfer_close(&r->transfer);
    charset_close(&r->charset);
    buf_close(&r->octets);
    buf_close(&r->text);
    buf_close(&r->plain);
    *r = (struct readable){0};
}

/* <meta charset="gb2312">, or content="text/html; charset=gb2312". What can be read like this is no UTF-16, whatever it says. */
static struct slice meta_charset(struct slice html)
{
    static const char key[] = "charset=";
    html = slice_first(html, META_WITHIN);
    while (html.n > 0 && !slice_istarts(html, slice_str(key)))
        html = slice_from(html, 1);
    html = slice_from(html, sizeof key - 1);
    html = slice_from(html, html.n > 0 && (html.p[0] == '"' || html.p[0] == '\''));
    size_t n = 0;
    while (n < html.n && !strchr("\"'>; /\r\n", html.p[n]))
        n++;
    bool wide = charset_label_is_wide(slice_first(html, n));
    return slice_first(html, wide || slice_istarts(html, SLICE_LITERAL("utf-")) ? 0 : n);
}

/* ---- format=flowed (RFC 3676 4.1 to 4.5): a line that ends with a space goes on in the next one ---- */

static void kept_write(struct flowed *f, struct buf *out)
{
    if (f->space)
        buf_append_byte(out, ' ');
    if (f->cr)
        buf_append_byte(out, '\r');
    f->space = f->cr = false;
}

static void line_end(struct flowed *f, struct buf *out)
{
    bool soft = f->space && f->dashes != 2;
    if (soft && !f->deletes)
        buf_append_byte(out, ' ');
    if (!soft) {
        kept_write(f, out);
        buf_append_byte(out, '\n');
    }
    *f = (struct flowed){.deletes = f->deletes, .joined = soft};
}

static void flowed_step(struct flowed *f, uint8_t c, struct buf *out)
{
    bool before_text = f->joined && (c == '>' || c == ' ');
    f->joined = before_text && c == '>';
    if (before_text)
        return;
    if (c == '\n') {
        line_end(f, out);
    } else if (c == '\r' && !f->cr) {
        f->cr = true;
    } else {
        if (f->space || f->cr || (c != '-' && c != ' '))
            f->dashes = 3;
        else if (c == '-' && f->dashes < 3)
            f->dashes++;
        kept_write(f, out);
        f->space = c == ' ';
        if (!f->space)
            buf_append_byte(out, c);
    }
}

struct slice readable_feed(struct readable *r, struct slice octets, enum readable_end end)
{
    buf_clear(&r->text);
    buf_clear(&r->plain);
    transfer_feed(&r->transfer, octets, &r->octets);
    if (end != READABLE_MORE)
        transfer_end(&r->transfer, &r->octets);
    if (r->unnamed && end == READABLE_MORE && buf_len(&r->octets) < META_WITHIN)
        return slice_make(NULL, 0);
    if (r->unnamed)
        charset_choose(r, meta_charset(buf_slice(&r->octets)));
    charset_feed(&r->charset, buf_slice(&r->octets), &r->text);
    buf_clear(&r->octets);
    /* windows-1258 keeps a letter back, as a mark may follow */
    if (end == READABLE_LAST || (end == READABLE_CUT && buf_len(&r->charset.in) == 0))
        charset_end(&r->charset, &r->text);
    struct slice text = buf_slice(&r->text);
    if (r->is_html)
        html_text_feed(&r->html, text, &r->plain);
    else if (!r->is_flowed)
        return text;
    for (size_t i = 0; !r->is_html && i < text.n; i++)
        flowed_step(&r->flowed, text.p[i], &r->plain);
    if (end != READABLE_MORE)
        kept_write(&r->flowed, &r->plain);
    return buf_slice(&r->plain);
}
