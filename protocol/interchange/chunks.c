/* Cuts a file into components, and repairs their encoding. */
#include "protocol/interchange/internal.h"

#include "base/arena_take.h"
#include "base/hash.h"
#include "base/utf8.h"
#include "protocol/ical/repair.h"
#include "protocol/ical/validate.h"
#include "protocol/mime/charset.h"

enum { CHUNK_SIZE_MAX = ICAL_SIZE_MAX + ICAL_LINES_MAX + 1 }; /* each line may have gained a CR */

/* Concatenated files have byte order marks between them, and may lack the line end. */
static struct slice line_take(struct csv_cursor *at)
{
    if (slice_istarts(at->rest, SLICE_LITERAL("\xef\xbb\xbf")))
        at->rest = slice_from(at->rest, 3);
    const struct csv_cursor before = *at;
    struct slice line = csv_line_take(at);
    const uint8_t *next = slice_istarts(line, SLICE_LITERAL("END:")) ? memmem(line.p, line.n, "BEGIN:", 6) : NULL;
    if (next) {
        line.n = (size_t)(next - line.p);
        *at = (struct csv_cursor){slice_from(before.rest, line.n), before.line};
    }
    return line;
}

static struct slice marker_name(struct slice line, const char *marker)
{
    static const char *const names[] = {"VCALENDAR", "VCARD",     "VEVENT",        "VTODO", "VJOURNAL",
                                        "VFREEBUSY", "VTIMEZONE", "VAVAILABILITY", "VLIST"};
    for (size_t i = 0; i < sizeof names / sizeof names[0] && slice_istarts(line, slice_str(marker)); i++)
        if (slice_ieq(slice_trim(slice_from(line, strlen(marker))), slice_str(names[i])))
            return slice_str(names[i]);
    return SLICE_LITERAL("");
}

enum interchange_format interchange_detect(struct slice text)
{
    for (struct csv_cursor at = {text, 1}; at.rest.n && at.line < 20;) {
        const struct slice line = line_take(&at), name = marker_name(slice_trim(line), "BEGIN:");
        if (name.n)
            return slice_eq(name, SLICE_LITERAL("VCARD")) || slice_eq(name, SLICE_LITERAL("VLIST")) ? INTERCHANGE_VCF
                                                                                                    : INTERCHANGE_ICS;
    }
    return INTERCHANGE_OTHER;
}

static void line_append(struct slice line, struct buf *out)
{
    uint8_t *to = buf_reserve(out, line.n);
    size_t n = 0;
    for (size_t i = 0; i < line.n; i++)
        if ((line.p[i] >= ' ' && line.p[i] != 0x7f) || line.p[i] == '\t')
            to[n++] = line.p[i];
    buf_commit(out, n);
    buf_append_str(out, "\r\n");
}

/* Blanks may follow the "=" that continues quoted-printable text (RFC 2045 6.7). */
static struct slice soft_break_trim(struct slice line, struct slice rest)
{
    size_t n = line.n;
    while (n && (line.p[n - 1] == ' ' || line.p[n - 1] == '\t'))
        n--;
    return n && line.p[n - 1] == '=' && rest.n && rest.p[0] > ' ' ? slice_first(line, n) : line;
}

/* vCard 2.1 nests a card after AGENT. */
static bool component_rest_take(struct csv_cursor *at, struct slice name, struct buf *out)
{
    bool is_after_agent = false;
    for (unsigned depth = 1; at->rest.n;) {
        struct csv_cursor next = *at;
        const struct slice line = line_take(&next), ended = marker_name(line, "END:");
        const bool begins = marker_name(line, "BEGIN:").n > 0;
        if ((begins && !is_after_agent) || (ended.n && !slice_eq(ended, name)))
            return false;
        *at = next;
        const struct slice so_far = buf_slice(out);
        if (line.n || (so_far.p && so_far.p[so_far.n - 3] == '=')) /* it may end quoted-printable text */
            line_append(soft_break_trim(line, at->rest), out);
        depth += begins;
        if (ended.n && --depth == 0)
            return true;
        is_after_agent = slice_ieq(line, SLICE_LITERAL("AGENT:"));
    }
    return false;
}

bool chunk_next(struct csv_cursor *at, struct arena *a, struct chunk *chunk_r)
{
    struct buf text = {0};
    if (at->rest.n == 0)
        return false;
    *chunk_r = (struct chunk){.line = at->line};
    const struct slice line = slice_trim(line_take(at));
    const struct slice begun = marker_name(line, "BEGIN:"), ended = marker_name(line, "END:");
    line_append(line, &text);
    if (begun.n && !slice_eq(begun, SLICE_LITERAL("VCALENDAR"))) {
        chunk_r->name = begun;
        chunk_r->refusal = component_rest_take(at, begun, &text) ? NULL : "its END line is missing";
    } else if (ended.n && !slice_eq(ended, SLICE_LITERAL("VCALENDAR"))) {
        chunk_r->name = ended;
        chunk_r->refusal = "its BEGIN line is missing";
    } else if (slice_istarts(line, SLICE_LITERAL("X-"))) {
        while (at->rest.n && at->rest.p[0] == ' ')
            line_append(line_take(at), &text);
    }
    chunk_r->text = arena_take(a, &text);
    return true;
}

struct ical_node *chunk_parse(struct arena *a, struct chunk *c)
{
    struct ical_node *top = ical_component(ical_parse(a, ical_repair(a, slice_first(c->text, CHUNK_SIZE_MAX))), NULL);
    if (c->text.n > CHUNK_SIZE_MAX)
        c->refusal = "it is larger than 1 MiB";
    if (!top && !c->refusal)
        c->refusal = "its components are nested too deeply";
    for (struct ical_node *n = top ? top->first : NULL; n; n = n->next)
        if (n->kind == ICAL_NODE_JUNK && slice_trim(n->raw).n <= 2)
            ical_remove(n);
    return top;
}

static struct slice without(struct arena *a, struct slice text, struct slice part)
{
    uint8_t *kept = arena_alloc(a, text.n);
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] == part.p[0] && slice_istarts(slice_from(text, i), part))
            i += part.n - 1;
        else
            kept[n++] = text.p[i];
    return slice_make(kept, n);
}

struct slice interchange_fit(struct arena *a, struct slice text)
{
    static const char *const added[] = {"\r", "\nDTSTAMP:19700101T000000Z", ("\nPRODID:" INTERCHANGE_PRODUCT)};
    for (size_t i = 0; i < sizeof added / sizeof *added && text.n > ICAL_SIZE_MAX; i++)
        text = without(a, text, slice_str(added[i]));
    return text;
}

/* Western text has few letters above ASCII in a row, and none of the bytes that begin the most frequent characters of Shift_JIS. */
static bool is_western(struct slice text)
{
    size_t high = 0, unusual = 0;
    for (size_t i = 0, run = 0; i < text.n; i++) {
        run = text.p[i] >= 0x80 ? run + 1 : 0;
        high += run > 0;
        unusual += run > 2 || (run && strchr("\x81\x82\x83\x8d\x8f\x90\x9d", text.p[i]));
    }
    return unusual * 10 <= high;
}

bool text_recode(struct interchange_reader *r, struct arena *a, struct slice charset, struct slice *text)
{
    struct charset c;
    struct buf out = {0};
    if (charset.n == 0 && utf8_valid(*text))
        return true;
    charset = charset.n ? charset : slice_str(r->charset);
    if ((charset.n == 0 && !is_western(*text)) || charset_open(&c, charset) != 0)
        return false;
    r->has_guessed_charset |= charset.n == 0;
    charset_feed(&c, *text, &out);
    charset_end(&c, &out);
    charset_close(&c);
    *text = arena_take(a, &out);
    return true;
}

bool lines_recode(struct interchange_reader *r, struct arena *a, struct slice *text)
{
    if (utf8_valid(*text))
        return true;
    uint8_t *unfolded = arena_alloc(a, text->n);
    size_t n = 0;
    for (size_t i = 0; i < text->n; i++)
        if (text->p[i] == '\r' && n && unfolded[n - 1] >= 0x80 && i + 2 < text->n && strchr(" \t", text->p[i + 2]))
            i += 2;
        else
            unfolded[n++] = text->p[i];
    *text = slice_make(unfolded, n);
    return text_recode(r, a, SLICE_LITERAL(""), text);
}

static uint64_t mix(uint64_t sum, struct slice text)
{
    return checksum64_pair(sum, checksum64(text));
}

uint64_t component_digest(const struct ical_node *component)
{
    uint64_t sum = 0;
    ICAL_EACH_PROPERTY(p, component, NULL)
        if (!ical_is(p, "DTSTAMP") && !ical_is(p, "REV") && !ical_is(p, "PRODID") && !ical_is(component, "VCALENDAR"))
            sum += mix(mix(mix(checksum64(p->group), p->name), p->params), slice_trim(p->value));
    ICAL_EACH_COMPONENT(inner, component, NULL)
        sum += mix(component_digest(inner), inner->name);
    return sum | 1;
}

uint64_t interchange_digest(struct slice text)
{
    AUTO_ARENA a = {};
    return component_digest(ical_parse(&a, text));
}

struct slice uid_make(struct arena *a, uint64_t digest)
{
    uint8_t bytes[8];
    char text[32] = "import-";
    put_be64(bytes, digest);
    hex_encode(slice_make(bytes, sizeof bytes), text + strlen(text));
    return arena_copy(a, slice_str(text));
}
