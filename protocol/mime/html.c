#include "protocol/mime/html.h"

#include "base/percent.h"

#include <string.h>
#include <utf8proc.h>

/*   TEXT ─ '<' ─► OPEN ─ letter, '/' ─► NAME ─► REST ◄─► QUOTED ─ '>' ─► TEXT (or, in a style, its text, which goes nowhere)
 *     │              └─ '!' ─► MARKUP (to '>'; a comment to "-->")
 *     └─ '&' ─► ENTITY ─ ';' or what is none ─► TEXT */
enum { TEXT, OPEN, NAME, REST, QUOTED, MARKUP, COMMENT, ENTITY };

static bool is_blank(uint8_t c)
{
    return c <= ' ';
}

static void put(struct html_text *h, struct buf *out, uint8_t c)
{
    if (h->raw_n > 0 || (is_blank(c) && h->blank))
        return;
    h->blank = is_blank(c);
    buf_append_byte(out, h->blank ? ' ' : c);
}

/* Those that words may go on through. */
static bool is_inline(const char *name)
{
    static const char names[] =
        " a b i u s em strong span font big small tt code sub sup mark strike ins del abbr wbr q kbd bdi bdo ";
    char word[HTML_NAME_MAX + 3] = " ";
    strcat(strcat(word, name), " ");
    return strstr(names, word) != NULL;
}

static void tag_end(struct html_text *h, struct buf *out)
{
    h->name[h->name_n] = 0;
    h->state = TEXT;
    if (h->raw_n > 0) {
        if (h->closes && strcmp(h->name, h->raw) == 0)
            h->raw_n = 0;
        return;
    }
    if (!is_inline(h->name))
        put(h, out, ' ');
    if (!h->closes && (strcmp(h->name, "style") == 0 || strcmp(h->name, "script") == 0)) {
        memcpy(h->raw, h->name, sizeof h->raw);
        h->raw_n = h->name_n;
    }
}

static void name_add(struct html_text *h, uint8_t c)
{
    if (h->name_n < HTML_NAME_MAX)
        h->name[h->name_n++] = (char)c;
}

/* Returns whether the octet is used up; else the new state gets it. */
static bool open_step(struct html_text *h, uint8_t c, struct buf *out)
{
    h->name_n = 0;
    h->dashes = 0;
    if (c == '/' && !h->closes) {
        h->closes = true;
        return true;
    }
    if (ascii_is_letter(c) && (h->raw_n == 0 || h->closes)) {
        h->state = NAME;
        return false;
    }
    bool markup = !h->closes && h->raw_n == 0 && (c == '!' || c == '?');
    h->state = markup ? MARKUP : TEXT;
    if (!markup)
        put(h, out, '<');
    return markup;
}

static bool name_step(struct html_text *h, uint8_t c, struct buf *out)
{
    (void)out;
    if (!is_blank(c) && c != '>' && c != '/') {
        name_add(h, ascii_is_letter(c) ? c | 0x20 : c);
        return true;
    }
    h->state = REST;
    return false;
}

/* Browsers ignore line breaks and tabs in a URL. */
static void link_add(struct html_text *h, uint8_t c)
{
    if (h->link_left > 1 && !is_blank(c) && c != '<') {
        buf_append_byte(h->links, c);
        h->link_left--;
    }
}

static void link_end(struct html_text *h)
{
    if (h->link_left > 0)
        buf_append_byte(h->links, ' ');
    h->link_left = 0;
}

/* For a byte of a tag, outside quotes. */
static void attribute_step(struct html_text *h, uint8_t c)
{
    const uint64_t href = 0x68726566U, action = 0x616374696f6eU; /* the names in ASCII */
    bool is_link = (h->attribute & UINT32_MAX) == href || (h->attribute & UINT64_MAX >> 16) == action;

    if (c == '>' || (is_blank(c) && h->quote != '='))
        link_end(h);
    else if (h->link_left == 0 && c == '=' && is_link && buf_len(h->links) < HTML_LINKS_MAX)
        h->link_left = HTML_LINK_MAX + 1;
    else if (c != '"' && c != '\'')
        link_add(h, c);
    if (!is_blank(c))
        h->attribute = h->attribute << 8 | (ascii_is_letter(c) ? c | 0x20U : c);
}

static bool rest_step(struct html_text *h, uint8_t c, struct buf *out)
{
    if (h->links)
        attribute_step(h, c);
    if (c == '>') {
        tag_end(h, out);
    } else if ((c == '"' || c == '\'') && h->quote == '=') {
        h->quote = c;
        h->state = QUOTED;
    } else if (!is_blank(c)) {
        h->quote = c; /* quotes count behind "=" alone */
    }
    return true;
}

static bool quoted_step(struct html_text *h, uint8_t c, struct buf *out)
{
    (void)out;
    if (c == h->quote) {
        h->state = REST;
        link_end(h);
    } else {
        link_add(h, c);
    }
    return true;
}

static bool markup_step(struct html_text *h, uint8_t c, struct buf *out)
{
    (void)out;
    h->dashes = c == '-' ? h->dashes + 1 : 0;
    if (c == '>')
        h->state = TEXT;
    else if (h->dashes == 2)
        h->state = COMMENT;
    return true;
}

static bool comment_step(struct html_text *h, uint8_t c, struct buf *out)
{
    (void)out;
    if (c == '>' && h->dashes >= 2)
        h->state = TEXT;
    h->dashes = c != '-' ? 0 : h->dashes < 2 ? h->dashes + 1 : 2;
    return true;
}

static void code_put(struct html_text *h, struct buf *out, uint32_t code)
{
    uint8_t octets[4];
    utf8proc_ssize_t n = utf8proc_encode_char((utf8proc_int32_t)(code == 0xa0 ? ' ' : code), octets);
    for (utf8proc_ssize_t i = 0; i < n; i++)
        put(h, out, octets[i]);
}

static bool entity_step(struct html_text *h, uint8_t c, struct buf *out)
{
    bool goes_on = ascii_is_letter(c) || (c >= '0' && c <= '9') || (c == '#' && h->name_n == 0);
    if (goes_on && h->name_n < HTML_NAME_MAX) {
        name_add(h, c);
        return true;
    }
    h->name[h->name_n] = 0;
    h->state = TEXT;
    uint32_t code = html_entity(h->name);
    if (code != 0) {
        code_put(h, out, code);
        return c == ';';
    }
    put(h, out, '&');
    for (unsigned i = 0; i < h->name_n; i++)
        put(h, out, (uint8_t)h->name[i]);
    return false;
}

static bool text_step(struct html_text *h, uint8_t c, struct buf *out)
{
    h->name_n = 0;
    h->closes = false;
    h->quote = 0;
    if (c == '<')
        h->state = OPEN;
    else if (c == '&' && h->raw_n == 0)
        h->state = ENTITY;
    else
        put(h, out, c);
    return true;
}

/* Does what text_step does, for all that precedes the next tag or entity. Returns its length. */
static size_t text_copy(struct html_text *h, struct slice in, struct buf *out)
{
    uint8_t *to = buf_reserve(out, in.n);
    size_t i = 0, n = 0;
    bool after_blank = h->blank;
    for (; i < in.n && in.p[i] != '<' && in.p[i] != '&'; i++) {
        uint8_t c = in.p[i];
        to[n] = c < ' ' ? ' ' : c;
        n += !(is_blank(c) & after_blank);
        after_blank = is_blank(c);
    }
    h->blank = after_blank;
    buf_commit(out, n);
    return i;
}

void html_text_feed(struct html_text *h, struct slice in, struct buf *out)
{
    static bool (*const steps[])(struct html_text * h, uint8_t c, struct buf * out) = {
        [TEXT] = text_step,     [OPEN] = open_step,     [NAME] = name_step,       [REST] = rest_step,
        [QUOTED] = quoted_step, [MARKUP] = markup_step, [COMMENT] = comment_step, [ENTITY] = entity_step,
    };
    for (size_t i = 0; i < in.n;) {
        if (h->state == TEXT && h->raw_n == 0)
            i += text_copy(h, slice_from(in, i), out);
        if (i < in.n)
            i += steps[h->state](h, in.p[i], out);
    }
}

/* What a browser reads at the start of a URL in place of *n_r bytes; 0: nothing else. Other escapes stay, as they are copied. */
static uint8_t disguised_at(struct slice url, size_t *n_r)
{
    static const char *const spellings[] = {".\u3002", ".\uff61", ".&period;", ":&colon;", "/&sol;"};
    uint8_t decoded[3];

    if (url.p[0] == '%' && url.n >= 3 && percent_decode(slice_first(url, 3), decoded, n_r)) {
        *n_r = 3;
        return strchr(PERCENT_UNRESERVED, decoded[0]) ? decoded[0] : 0;
    }
    for (size_t i = 0; (url.p[0] == '&' || url.p[0] >= 0x80) && i < sizeof spellings / sizeof *spellings; i++) {
        *n_r = strlen(spellings[i] + 1);
        if (slice_istarts(url, slice_str(spellings[i] + 1)))
            return (uint8_t)spellings[i][0];
    }
    return 0;
}

void html_links_decode(struct slice links, struct buf *out)
{
    size_t from = buf_len(out), n = 0;

    html_text_feed(&(struct html_text){0}, links, out);
    uint8_t *to = buf_len(out) > from ? out->base + out->start + from : NULL;
    for (struct slice in = slice_from(buf_slice(out), from); to && in.n > 0;) {
        size_t length = 1;
        uint8_t c = disguised_at(in, &length);
        to[n++] = c ? c : in.p[0];
        in = slice_from(in, c ? length : 1);
    }
    buf_truncate(out, from + n);
}
