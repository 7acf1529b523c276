#include "protocol/ical/repair.h"

#include "protocol/ical/internal.h"

struct repair {
    struct buf out;
    bool is_text, has_colon; /* of the latest property */
    size_t empty_lines;      /* not yet written */
};

/* Without its group. Empty if the line does not begin like a property. */
static struct slice name_of(struct slice line)
{
    size_t start = 0;
    for (size_t i = 0; i < line.n && line.p[i] != ' ' && line.p[i] != '"'; i++) {
        if (line.p[i] == ';' || line.p[i] == ':')
            return slice_make(line.p + start, i - start);
        if (line.p[i] == '.')
            start = i + 1;
    }
    return SLICE_LITERAL("");
}

/* The encodings of vCard 2.1 continue lines in their own ways. */
static bool begins_text(struct slice line)
{
    struct slice name = name_of(line);
    for (struct slice rest = slice_first(line, slice_find(line, ':')); rest.n > 0;) {
        struct slice param = ical_split(&rest, ';');
        if (slice_istarts(param, SLICE_LITERAL("ENCODING=")) || words_have("QUOTED-PRINTABLE BASE64", param))
            return false;
    }
    return slice_istarts(name, SLICE_LITERAL("X-")) ||
           words_have("ADR COMMENT DESCRIPTION LABEL LOCATION NOTE SUMMARY", name);
}

/* Word processors put a vertical tab or a form feed where a line ends. */
static void characters_append(struct repair *r, struct slice line)
{
    for (size_t i = 0; i < line.n; i++) {
        uint8_t c = line.p[i];
        if (c >= ' ' || c == '\t')
            buf_append_byte(&r->out, c);
        else if (c == '\r' || c == '\v' || c == '\f')
            buf_append_str(&r->out, r->is_text ? "\\n" : " ");
        r->has_colon |= c == ':';
    }
    buf_append_str(&r->out, "\r\n");
}

/* Apple's clients break lines within the parameters of a location, whose last line may then look like a property. */
static void line_append(struct repair *r, struct slice line)
{
    struct slice name = name_of(line);
    bool is_folded = line.p[0] == ' ' || line.p[0] == '\t';
    bool ends_location = !r->has_colon && memmem(line.p, line.n, ":geo:", strlen(":geo:"));
    bool continues = r->is_text && (is_folded || name.n == 0 || ends_location);
    for (; r->empty_lines > 0; r->empty_lines--)
        buf_append_str(&r->out, continues ? " \\n\r\n" : "\r\n");
    if (!is_folded && continues) {
        buf_append_str(&r->out, " \\n");
    } else if (!is_folded) {
        r->is_text = begins_text(line);
        r->has_colon = false;
    }
    characters_append(r, line);
}

struct slice ical_repair(struct arena *a, struct slice text)
{
    struct repair r = {0};
    while (text.n > 0) {
        struct slice line = ical_line_take(&text);
        if (line.n > 0)
            line_append(&r, line);
        else
            r.empty_lines++;
    }
    return arena_take(a, &r.out);
}
