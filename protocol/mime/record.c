#include "protocol/mime/record.h"

#include "base/err.h"
#include "base/varint.h"
#include "protocol/mime/order.h"

enum { MIME_OFFSET_MAX_BITS = 48 }; /* a sum of a few stays far from overflow */

/* ---- numbers and strings ---- */

void mime_put_number(struct buf *b, uint64_t v)
{
    buf_put_varint(b, v);
}

void mime_put_string(struct buf *b, struct slice s)
{
    mime_put_number(b, s.n);
    buf_append_slice(b, s);
}

void mime_put_optional(struct buf *b, struct slice s)
{
    mime_put_number(b, s.p ? (uint64_t)s.n + 1 : 0);
    if (s.p)
        buf_append_slice(b, s);
}

uint64_t mime_read_number(struct reader *r)
{
    uint64_t v = 0;
    if (!r->failed && r->in.n > 0 && r->in.p[0] < 0x80) {
        r->in.n--;
        return *r->in.p++;
    }
    for (unsigned shift = 0; shift < 63; shift += 7) {
        uint8_t c = read_u8(r);
        v |= (uint64_t)(c & 0x7f) << shift;
        if (!(c & 0x80))
            return r->failed ? 0 : v;
    }
    r->failed = true;
    return 0;
}

static struct slice read_length(struct reader *r, uint64_t n)
{
    if (r->failed || n > r->in.n) {
        r->failed = true;
        return slice_make("", 0);
    }
    struct slice s = read_exact(r, (size_t)n);
    return s.p ? s : slice_make("", 0);
}

struct slice mime_read_string(struct reader *r)
{
    return read_length(r, mime_read_number(r));
}

struct slice mime_read_optional(struct reader *r)
{
    uint64_t n = mime_read_number(r);
    return n == 0 ? slice_make(NULL, 0) : read_length(r, n - 1);
}

struct mime_address mime_read_address(struct reader *r)
{
    const uint8_t bits = read_u8(r);
    if (bits > MIME_ADDRESS_BITS || (bits & MIME_ADDRESS_KIND) > MIME_ADDRESS_GROUP_END)
        r->failed = true;
    struct mime_address a = {.kind = r->failed ? MIME_ADDRESS_MAILBOX : bits & MIME_ADDRESS_KIND};
    if (bits & MIME_ADDRESS_NAME)
        a.name = mime_read_string(r);
    if (bits & MIME_ADDRESS_ROUTE)
        a.route = mime_read_string(r);
    if (a.kind == MIME_ADDRESS_MAILBOX) {
        a.mailbox = mime_read_string(r);
        a.host = mime_read_string(r);
    }
    return a;
}

/* ---- a part ---- */

static struct slice read_strings(struct reader *r, uint64_t n)
{
    struct slice from = r->in;
    for (uint64_t i = 0; i < n && !r->failed; i++)
        mime_read_string(r);
    return r->failed ? slice_make(NULL, 0) : slice_first(from, from.n - r->in.n);
}

/* count, then that many pairs. */
static struct slice read_params(struct reader *r, uint64_t *n_r)
{
    *n_r = mime_read_number(r);
    if (*n_r > MIME_PARAMS_MAX) {
        r->failed = true;
        *n_r = 0;
    }
    return read_strings(r, *n_r * 2);
}

static uint64_t read_offset(struct reader *r)
{
    uint64_t v = mime_read_number(r);
    if (v >> MIME_OFFSET_MAX_BITS)
        r->failed = true;
    return r->failed ? 0 : v;
}

struct slice mime_params_find(struct slice params, const char *name)
{
    for (struct reader r = {.in = params}; r.in.n > 0 && !r.failed;) {
        const struct slice key = mime_read_string(&r), value = mime_read_string(&r);
        if (slice_eq(key, slice_str(name)))
            return value;
    }
    return slice_make(NULL, 0);
}

static void read_extra(struct reader *r, struct mime_record *p)
{
    p->md5 = mime_read_optional(r);
    p->disposition = mime_read_optional(r);
    p->disposition_params = read_params(r, &p->disposition_param_n);
    p->language_n = mime_read_number(r);
    if (p->language_n > MIME_PARAMS_MAX) {
        r->failed = true;
        p->language_n = 0;
    }
    p->languages = read_strings(r, p->language_n);
    p->location = mime_read_optional(r);
}

static void read_count(struct reader *r, struct mime_record *p)
{
    if (p->kind == MIME_MULTIPART) {
        p->child_n = mime_read_number(r);
        if (p->child_n == 0 || p->child_n > MIME_PARTS_MAX)
            r->failed = true;
    } else if (p->kind == MIME_MESSAGE) {
        p->child_n = 1;
        p->envelope = mime_read_string(r);
    }
    if (r->failed)
        p->child_n = 0;
}

void mime_record_read(struct reader *r, uint64_t parent_at, struct mime_record *p)
{
    *p = (struct mime_record){0};
    uint8_t bits = read_u8(r);
    if (bits > MIME_PART_BITS || (bits & MIME_PART_KIND) > MIME_MESSAGE)
        r->failed = true;
    p->kind = r->failed ? MIME_LEAF : (enum mime_kind)(bits & MIME_PART_KIND);
    p->header_at = parent_at + read_offset(r);
    p->header_n = read_offset(r);
    p->body_at = p->header_at + p->header_n;
    p->body_n = read_offset(r);
    p->lines = mime_read_number(r);
    p->type = mime_read_string(r);
    p->subtype = mime_read_string(r);
    p->encoding = mime_read_string(r);
    p->params = read_params(r, &p->param_n);
    p->charset = mime_params_find(p->params, "charset");
    if (!p->charset.p)
        p->charset = SLICE_LITERAL("");
    if (bits & MIME_PART_NAMED) {
        p->id = mime_read_optional(r);
        p->description = mime_read_optional(r);
    }
    if (bits & MIME_PART_EXTRA)
        read_extra(r, p);
    read_count(r, p);
}

/* One number that says how many parts are still to come is all the state that is needed: parts lie in pre-order. */
void mime_record_skip_children(struct reader *r, const struct mime_record *record)
{
    struct mime_record child;
    for (uint64_t left = record->child_n; left > 0 && !r->failed; left--) {
        mime_record_read(r, 0, &child);
        left += child.child_n;
    }
}

static struct slice summary_split(struct slice summary, struct slice *threads_r, struct reader *root_r)
{
    *root_r = (struct reader){.in = summary};
    uint8_t version = read_u8(root_r);
    if (version == 0 || version > MIME_VERSION_VERDICT)
        root_r->failed = true;
    struct slice envelope = mime_read_string(root_r);
    *threads_r = version > 1 ? mime_read_string(root_r) : slice_make(NULL, 0);
    if (version == MIME_VERSION_VERDICT)
        mime_read_string(root_r);
    return envelope;
}

struct slice mime_summary_open(struct slice summary, struct reader *root_r)
{
    struct slice threads;
    return summary_split(summary, &threads, root_r);
}

struct slice mime_summary_threads(struct slice summary)
{
    struct slice threads;
    struct reader root;
    summary_split(summary, &threads, &root);
    return threads;
}

/* ---- check ---- */

static bool envelope_fits(struct slice envelope)
{
    struct reader r = {.in = envelope};
    mime_read_optional(&r);
    mime_read_optional(&r);
    for (int i = 0; i < 6; i++)
        for (uint64_t n = mime_read_number(&r); n > 0 && !r.failed; n--)
            mime_read_address(&r);
    mime_read_optional(&r);
    mime_read_optional(&r);
    return !r.failed && r.in.n == 0;
}

static void check_parts(struct reader *r, uint64_t parent_at, unsigned depth, unsigned *parts)
{
    struct mime_record p;
    mime_record_read(r, parent_at, &p);
    if (depth > MIME_DEPTH_MAX || ++*parts > MIME_PARTS_MAX || (p.kind == MIME_MESSAGE && !envelope_fits(p.envelope)))
        r->failed = true;
    for (uint64_t i = 0; i < p.child_n && !r->failed; i++)
        check_parts(r, p.body_at, depth + 1, parts);
}

int mime_summary_check(struct slice summary)
{
    struct reader r;
    struct slice threads, envelope = summary_split(summary, &threads, &r);
    if (summary.n > MIME_SUMMARY_MAX || r.failed || !envelope_fits(envelope))
        return ERR_PROTOCOL;
    if (threads.n % 8 != 0 || threads.n > 8 * (1 + MIME_REFERENCES_MAX))
        return ERR_PROTOCOL;
    unsigned parts = 0;
    check_parts(&r, 0, 1, &parts);
    return r.failed || r.in.n > 0 ? ERR_PROTOCOL : 0;
}
