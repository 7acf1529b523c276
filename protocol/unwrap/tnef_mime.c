/* Converts a TNEF stream to a MIME message. Every leaf is in base64, so no content can contain a boundary. Pure. */
#include "base/base64.h"
#include "base/mem.h"
#include "protocol/mime/charset.h"
#include "protocol/mime/compose.h"
#include "protocol/unwrap/tnef.h"

#include <stdio.h>

enum { DEPTH_MAX = 8, LINE_BYTES = 57, LABEL_BYTES_MAX = 1024, WORD_BYTES_MAX = 255 };

struct converter {
    struct buf *out;
    size_t max;
    unsigned depth;
    uint32_t code_page;
    struct arena texts;
};

static bool stream_convert(struct slice stream, struct converter c);

/* ---- text ---- */

static uint32_t number_of(struct tnef_value value, uint32_t otherwise)
{
    return value.bytes.n >= 4 && get_le32(value.bytes.p) ? get_le32(value.bytes.p) : otherwise;
}

/* Windows code page identifiers. An unknown one is read as UTF-8 or windows-1252. */
static void code_page_open(struct charset *charset, uint32_t page)
{
    static const struct {
        uint32_t page;
        const char *label;
    } labels[] = {{1200, "utf-16le"}, {20866, "koi8-r"}, {21866, "koi8-u"}, {51949, "euc-kr"}, {54936, "gb18030"}};
    char label[32];
    if (page > 28590 && page <= 28606)
        snprintf(label, sizeof label, "iso-8859-%u", page - 28590);
    else
        snprintf(label, sizeof label, "cp%u", page);
    for (size_t i = 0; i < sizeof labels / sizeof *labels; i++)
        if (labels[i].page == page)
            snprintf(label, sizeof label, "%s", labels[i].label);
    if (charset_open(charset, slice_str(label)) != 0)
        (void)charset_open(charset, SLICE_LITERAL(""));
}

/* UTF-8, without the terminating NUL. */
static struct slice text_of(struct converter *c, struct tnef_value value, uint32_t page)
{
    struct charset charset = {0};
    AUTO_BUF text = {};
    if (value.bytes.n == 0)
        return value.bytes;
    code_page_open(&charset, value.is_utf16 ? 1200 : page);
    charset_feed(&charset, value.bytes, &text);
    charset_end(&charset, &text);
    charset_close(&charset);
    return arena_copy(&c->texts, slice_first(buf_slice(&text), slice_find(buf_slice(&text), 0)));
}

static struct slice label_of(struct converter *c, const struct tnef_item *item, enum tnef_field field)
{
    struct tnef_value value = item->fields[field];
    value.bytes = slice_first(value.bytes, LABEL_BYTES_MAX);
    return text_of(c, value, c->code_page);
}

/* Can it stand in a structured field without quoting? */
static bool is_word(struct slice text)
{
    return text.n > 0 && text.n <= WORD_BYTES_MAX && slice_is_visible(text, "<>()\";,\\");
}

/* ---- parts ---- */

static void part_begin(struct converter *c, struct slice type)
{
    buf_printf(c->out, "\r\n--=_%u_\r\nContent-Type: %.*s\r\n", c->depth, (int)type.n, (const char *)type.p);
}

static void disposition_write(struct converter *c, const char *disposition, struct slice name)
{
    buf_printf(c->out, "Content-Disposition: %s", disposition);
    if (name.n)
        mime_param_write(SLICE_LITERAL("filename"), name, c->out);
    buf_append_str(c->out, "\r\n");
}

static bool content_write(struct converter *c, struct slice content)
{
    buf_append_str(c->out, "Content-Transfer-Encoding: base64\r\n\r\n");
    for (; content.n > 0 && buf_len(c->out) <= c->max; content = slice_from(content, LINE_BYTES)) {
        base64_encode(slice_first(content, LINE_BYTES), c->out);
        buf_append_str(c->out, "\r\n");
    }
    return content.n == 0;
}

static bool rtf_write(struct converter *c, struct slice compressed)
{
    AUTO_BUF rtf = {};
    part_begin(c, SLICE_LITERAL("application/rtf"));
    disposition_write(c, "attachment", SLICE_LITERAL("message.rtf"));
    return tnef_rtf_decompress(compressed, &rtf) && content_write(c, buf_slice(&rtf));
}

static bool body_write(struct converter *c, const struct tnef_value *fields)
{
    struct slice html = text_of(c, fields[TNEF_HTML], number_of(fields[TNEF_HTML_CODE_PAGE], c->code_page));
    part_begin(c, slice_str(html.n ? "text/html; charset=utf-8" : "text/plain; charset=utf-8"));
    if (html.n)
        return content_write(c, html);
    return content_write(c, text_of(c, fields[TNEF_TEXT], c->code_page)) &&
           (fields[TNEF_RTF].bytes.n == 0 || rtf_write(c, fields[TNEF_RTF].bytes));
}

static struct slice name_of(struct converter *c, const struct tnef_item *item)
{
    static const enum tnef_field names[] = {TNEF_LONG_NAME, TNEF_SHORT_NAME, TNEF_DISPLAY_NAME};
    struct slice name = {0};
    for (size_t i = 0; i < sizeof names / sizeof *names && name.n == 0; i++)
        name = label_of(c, item, names[i]);
    return name;
}

/* Outlook stores a clear-signed message as one attachment of type multipart/signed, with its header. */
static struct slice type_of(struct converter *c, const struct tnef_item *item)
{
    struct slice type = label_of(c, item, TNEF_MEDIA_TYPE);
    if (slice_istarts(type, SLICE_LITERAL("multipart/")))
        return SLICE_LITERAL("message/rfc822");
    return is_word(type) && slice_find(type, '/') < type.n ? type : SLICE_LITERAL("application/octet-stream");
}

static bool attachment_write(struct converter *c, const struct tnef_item *item)
{
    struct slice object = item->fields[TNEF_OBJECT].bytes, id = label_of(c, item, TNEF_CONTENT_ID);
    if (tnef_recognizes(object) && c->depth < DEPTH_MAX) {
        part_begin(c, SLICE_LITERAL("message/rfc822"));
        buf_append_str(c->out, "\r\n");
        return stream_convert(object, (struct converter){c->out, c->max, c->depth + 1, c->code_page, {0}});
    }
    part_begin(c, type_of(c, item));
    disposition_write(c, is_word(id) ? "inline" : "attachment", name_of(c, item));
    if (is_word(id))
        buf_printf(c->out, "Content-ID: <%.*s>\r\n", (int)id.n, (const char *)id.p);
    return content_write(c, object.n ? object : item->fields[TNEF_DATA].bytes);
}

/* ---- messages ---- */

static void header_write(struct converter *c, const struct tnef_item *message)
{
    struct slice subject = label_of(c, message, TNEF_SUBJECT), sender = label_of(c, message, TNEF_SENDER_ADDRESS);
    if (subject.n)
        mime_text_field_write(SLICE_LITERAL("Subject"), subject, c->out);
    if (is_word(sender) && slice_find(sender, '@') < sender.n)
        mime_mailbox_field_write(SLICE_LITERAL("From"), label_of(c, message, TNEF_SENDER_NAME), sender, c->out);
    buf_printf(c->out, "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=\"=_%u_\"\r\n\r\n", c->depth);
}

static bool message_write(struct converter *c, const struct tnef_item *items, size_t n)
{
    c->code_page = number_of(items[0].fields[TNEF_CODE_PAGE], c->code_page);
    header_write(c, &items[0]);
    bool is_written = body_write(c, items[0].fields);
    for (size_t i = 1; i < n && is_written; i++)
        is_written = attachment_write(c, &items[i]);
    buf_printf(c->out, "\r\n--=_%u_--\r\n", c->depth);
    return is_written && buf_len(c->out) <= c->max;
}

static bool stream_convert(struct slice stream, struct converter c)
{
    AUTO_BUF items = {};
    bool is_written = tnef_read(stream, &items) && message_write(&c, (const struct tnef_item *)items.base,
                                                                 buf_len(&items) / sizeof(struct tnef_item));
    arena_close(&c.texts);
    return is_written;
}

bool tnef_to_mime(struct slice stream, size_t max, struct buf *out)
{
    return stream_convert(stream, (struct converter){.out = out, .max = max});
}
