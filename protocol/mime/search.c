/* Reading a message for a search. Portions are small, so that memory stays small and the cost linear:
 *
 *   PART ──► GATHER: its header ──► HEADER: a field ──► VALUE: portions of it ──► HEADER … ──► BODY: portions, if it is text ──► PART … ──► END */
#include "base/mem.h"
#include "protocol/mime/match.h"
#include "protocol/mime/param.h"
#include "protocol/mime/readable.h"

enum { PORTION = 16 * 1024 };

enum scan_state { SCAN_PART, SCAN_GATHER, SCAN_HEADER, SCAN_VALUE, SCAN_BODY, SCAN_END };

/* Parts that are still to come below one part. */
struct scan_level {
    uint64_t parent_at, left;
    bool messages; /* they have a message's header */
};

/* Octets of the message. */
struct scan_range {
    uint64_t at, n;
};

struct text_scan {
    uint64_t size;
    uint64_t at;       /* where `here` begins */
    struct slice here; /* octets of the message */
    struct text_wanted wanted;
    enum scan_state state;
    bool header_read;
    struct reader parts;
    struct scan_level levels[MIME_DEPTH_MAX];
    unsigned depth;

    struct scan_range header_range; /* what is not gathered yet */
    struct buf gathered;            /* of a header that comes in several pieces */
    struct slice header;            /* of this part */
    size_t header_at;
    struct slice value;                /* what is left of a field's */
    struct text_match *field, *within; /* who looks at it, besides those who look in everything */
    struct text_match *all;            /* those, unless shown_fields excludes the field */
    struct scan_range body;            /* what is left of it */
    bool is_hidden;                    /* the field is of the message's own header, and not shown */
    bool is_text;
    struct readable readable;
    struct buf octets, text, links;
};

struct text_scan *text_scan_new(uint64_t size, struct slice summary, const struct text_wanted *wanted)
{
    struct text_scan *s = mem_zalloc(sizeof(*s));
    s->size = size;
    s->wanted = *wanted;
    mime_summary_open(summary, &s->parts);
    s->levels[s->depth++] = (struct scan_level){.left = 1, .messages = true};
    return s;
}

static void text_end(struct text_scan *s)
{
    readable_close(&s->readable);
    s->is_text = false;
}

void text_scan_free(struct text_scan **p)
{
    struct text_scan *s = PTR_TAKE(*p);
    if (!s)
        return;
    text_end(s);
    buf_close(&s->gathered);
    buf_close(&s->octets);
    buf_close(&s->text);
    buf_close(&s->links);
    mem_free(s);
}

bool text_scan_header_read(const struct text_scan *s)
{
    return s->header_read;
}

static void feed(struct text_match *m, struct slice text)
{
    if (m)
        text_match_feed(m, text);
}

static void feed_end(struct text_match *m)
{
    if (m)
        text_match_break(m);
}

/* ---- parts ---- */

/* What of [at, at + n) lies in the message: the summary may be another message's. */
static struct scan_range range(const struct text_scan *s, uint64_t at, uint64_t n)
{
    if (at >= s->size)
        return (struct scan_range){0};
    return (struct scan_range){at, n < s->size - at ? n : s->size - at};
}

/* What is here from the range's beginning on. */
static struct slice here(const struct text_scan *s, const struct scan_range *r)
{
    if (r->at < s->at || r->at - s->at >= s->here.n)
        return slice_make(NULL, 0);
    struct slice octets = slice_from(s->here, (size_t)(r->at - s->at));
    return r->n < octets.n ? slice_first(octets, (size_t)r->n) : octets;
}

static const struct scan_range *range_read(const struct text_scan *s)
{
    return s->state == SCAN_GATHER ? &s->header_range : &s->body;
}

bool text_scan_wants(const struct text_scan *s, uint64_t *at_r, uint64_t *end_r)
{
    const struct scan_range *r = range_read(s);
    if ((s->state != SCAN_GATHER && s->state != SCAN_BODY) || r->n == 0 || here(s, r).n > 0)
        return false;
    *at_r = r->at;
    *end_r = r->at + r->n;
    return true;
}

void text_scan_give(struct text_scan *s, uint64_t at, struct slice octets)
{
    s->at = at;
    s->here = octets;
}

/* Does anybody look in the header of a message: the outermost one, or, as part of its body, one below? */
static bool header_wanted(const struct text_scan *s)
{
    return s->wanted.all || (s->header_read ? s->wanted.body != NULL : s->wanted.field != NULL);
}

/* name and filename: what people call an attachment. */
static void names_feed(struct text_scan *s, struct slice params, uint64_t n)
{
    struct reader r = {.in = params};
    for (uint64_t i = 0; i < n && !r.failed; i++) {
        struct slice name = mime_read_string(&r), value = mime_read_string(&r);
        bool extended = name.n > 0 && name.p[name.n - 1] == '*';
        name.n -= extended;
        if (!slice_eq(name, SLICE_LITERAL("name")) && !slice_eq(name, SLICE_LITERAL("filename")))
            continue;
        buf_clear(&s->text);
        if (extended)
            mime_param_decode(value, &s->text);
        else
            text_decode_words(value, &s->text);
        feed(s->wanted.all, buf_slice(&s->text));
        feed_end(s->wanted.all);
        feed(s->wanted.names, buf_slice(&s->text));
        feed_end(s->wanted.names);
    }
}

/* Leaves of type message are text too: delivery-status (RFC 3464), disposition-notification (RFC 8098), feedback-report
 * (RFC 5965), their global- forms (RFC 6533), and others. */
static bool is_searched(const struct mime_record *p)
{
    return p->kind == MIME_LEAF &&
           (slice_eq(p->type, SLICE_LITERAL("text")) || slice_eq(p->type, SLICE_LITERAL("message")));
}

/* Headers of parts that are no messages are not searched, but for the names of attachments. */
static size_t part_next(struct text_scan *s)
{
    struct mime_record p;
    while (s->depth > 0 && s->levels[s->depth - 1].left == 0)
        s->depth--;
    s->state = SCAN_END;
    if (s->depth == 0)
        return 0;
    struct scan_level *l = &s->levels[s->depth - 1];
    l->left--;
    mime_record_read(&s->parts, l->parent_at, &p);
    if (s->parts.failed)
        return 0;
    s->header_range = range(s, p.header_at, l->messages && header_wanted(s) ? p.header_n : 0);
    s->header = slice_make(NULL, 0);
    s->header_at = 0;
    if (s->wanted.all || s->wanted.names) {
        names_feed(s, p.params, p.param_n);
        names_feed(s, p.disposition_params, p.disposition_param_n);
    }
    s->is_text = is_searched(&p);
    s->body = range(s, p.body_at, s->wanted.all || s->wanted.body ? p.body_n : 0);
    if (s->is_text)
        readable_init(&s->readable, &p);
    s->readable.html.links = s->wanted.links ? &s->links : NULL;
    if (p.child_n > 0 && s->depth == MIME_DEPTH_MAX)
        return 0;
    if (p.child_n > 0)
        s->levels[s->depth++] = (struct scan_level){p.body_at, p.child_n, p.kind == MIME_MESSAGE};
    s->state = SCAN_GATHER;
    buf_clear(&s->gathered);
    return 1;
}

/* ---- headers ---- */

/* A field may go on in the next piece of the message, so all of a header is gathered. Mostly it is here as a whole. */
static size_t gather(struct text_scan *s)
{
    struct scan_range *r = &s->header_range;
    struct slice octets = here(s, r);
    r->at += octets.n;
    r->n -= octets.n;
    if (r->n > 0 || buf_len(&s->gathered) > 0)
        buf_append_slice(&s->gathered, octets);
    s->header = buf_len(&s->gathered) > 0 ? buf_slice(&s->gathered) : octets;
    if (r->n == 0)
        s->state = SCAN_HEADER;
    return 1;
}

/* The full-text index has only the words of the names and hidden values of the message's own header. */
static void field_feed(struct text_scan *s, struct slice text, bool is_name)
{
    if (s->all && s->is_hidden)
        text_match_feed_hidden(s->all, text);
    else if (s->all && is_name && !s->header_read)
        text_match_feed_exact(s->all, text);
    else
        feed(s->all, text);
    feed(s->within, text);
}

bool text_field_is_shown(struct slice field)
{
    static const char *const names[] = {"From", "To", "Cc", "Bcc", "Subject"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (slice_ieq(field, slice_str(names[i])))
            return true;
    return false;
}

static size_t header_next_field(struct text_scan *s)
{
    struct header_field f;
    size_t from = s->header_at;
    bool own = !s->header_read;
    s->within = own ? NULL : s->wanted.body; /* a header in the body is part of it */
    if (!(s->wanted.all || s->within || (own && s->wanted.field)) || !header_next(s->header, &s->header_at, &f)) {
        s->header_read = true;
        s->state = s->is_text ? SCAN_BODY : SCAN_PART;
        return s->header_at - from;
    }
    s->field = own && s->wanted.field ? s->wanted.field(s->wanted.arg, f.name) : NULL;
    s->value = f.value;
    s->state = SCAN_VALUE;
    s->all = s->wanted.all;
    s->is_hidden = own && s->all && !text_field_is_shown(f.name);
    if (own && s->wanted.shown_fields) {
        s->all = s->is_hidden ? NULL : s->all;
        return f.name.n;
    }
    field_feed(s, f.name, true);
    field_feed(s, SLICE_LITERAL(": "), true);
    return f.name.n;
}

/* A value that is very long is decoded in portions that end with lines. */
static struct slice value_portion(struct slice value)
{
    struct slice portion = slice_first(value, PORTION);
    const uint8_t *end = portion.n < value.n ? memrchr(portion.p, '\n', portion.n) : NULL;
    return end ? slice_first(value, (size_t)(end - value.p) + 1) : portion;
}

static size_t value_next(struct text_scan *s)
{
    struct slice portion = value_portion(s->value);
    s->value = slice_from(s->value, portion.n);
    if (s->all || s->within || s->field) {
        buf_clear(&s->octets);
        buf_clear(&s->text);
        header_unfold(portion, &s->octets);
        text_decode_words(buf_slice(&s->octets), &s->text);
        field_feed(s, buf_slice(&s->text), false);
        feed(s->field, buf_slice(&s->text));
    }
    if (s->value.n > 0)
        return portion.n;
    feed_end(s->wanted.all);
    feed_end(s->within);
    feed_end(s->field);
    s->state = SCAN_HEADER;
    return portion.n;
}

/* ---- bodies ---- */

static void links_feed(struct text_scan *s)
{
    buf_clear(&s->text);
    html_links_decode(buf_slice(&s->links), &s->text);
    feed(s->wanted.links, buf_slice(&s->text));
    feed_end(s->wanted.links);
    buf_clear(&s->links);
}

static size_t body_next(struct text_scan *s)
{
    struct slice in = slice_first(here(s, &s->body), PORTION);
    s->body.at += in.n;
    s->body.n -= in.n;
    bool last = s->body.n == 0;
    struct slice text = readable_feed(&s->readable, in, last ? READABLE_LAST : READABLE_MORE);
    feed(s->wanted.all, text);
    feed(s->wanted.body, text);
    if (!last)
        return in.n;
    feed_end(s->wanted.all);
    feed_end(s->wanted.body);
    if (buf_len(&s->links) > 0)
        links_feed(s);
    text_end(s);
    s->state = SCAN_PART;
    return in.n;
}

/* ---- the whole ---- */

static bool all_found(const struct text_scan *s)
{
    const struct text_wanted *w = &s->wanted;
    return s->header_read && (!w->all || text_match_has_all(w->all)) && (!w->body || text_match_has_all(w->body));
}

bool text_scan_next(struct text_scan *s, size_t octets)
{
    static size_t (*const steps[])(struct text_scan * s) = {
        [SCAN_PART] = part_next,   [SCAN_GATHER] = gather,  [SCAN_HEADER] = header_next_field,
        [SCAN_VALUE] = value_next, [SCAN_BODY] = body_next,
    };
    bool in_header = !s->header_read;
    uint64_t at, end;
    for (size_t read = 0; read < octets && s->state != SCAN_END && in_header == !s->header_read;) {
        if (text_scan_wants(s, &at, &end))
            break;
        read += steps[s->state](s);
    }
    return s->state != SCAN_END && !all_found(s);
}
