/* ENVELOPE, BODY and BODYSTRUCTURE from a summary (RFC 9051 7.5.2). */
#include "protocol/mime/summary.h"

#include "protocol/mime/quote.h"
#include "protocol/mime/record.h"

static void nstring_write(struct slice s, bool utf8, struct buf *out)
{
    if (s.p)
        imap_write_string(out, utf8, s);
    else
        buf_append_str(out, "NIL");
}

/* ---- ENVELOPE ---- */

/* A host of NIL says group, so something has to stand for what a bad address lacks. */
static void address_write(struct reader *r, bool utf8, struct buf *out)
{
    struct mime_address a = mime_read_address(r);
    if (a.kind == MIME_ADDRESS_MAILBOX) {
        a.mailbox = a.mailbox.n ? a.mailbox : SLICE_LITERAL("MISSING_MAILBOX");
        a.host = a.host.n ? a.host : SLICE_LITERAL("MISSING_DOMAIN");
    } else if (a.kind == MIME_ADDRESS_GROUP) {
        a = (struct mime_address){.mailbox = a.name.p ? a.name : SLICE_LITERAL("")};
    }
    const struct slice members[] = {a.name, a.route, a.mailbox, a.host};
    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        buf_append_byte(out, i == 0 ? '(' : ' ');
        nstring_write(members[i], utf8, out);
    }
    buf_append_byte(out, ')');
}

static void addresses_write(struct reader *r, bool utf8, struct buf *out)
{
    uint64_t n = mime_read_number(r);
    if (n == 0) {
        buf_append_str(out, "NIL");
        return;
    }
    buf_append_byte(out, '(');
    for (uint64_t i = 0; i < n && !r->failed; i++)
        address_write(r, utf8, out);
    buf_append_byte(out, ')');
}

static void envelope_write(struct slice envelope, bool utf8, struct buf *out)
{
    struct reader r = {.in = envelope};
    buf_append_byte(out, '(');
    nstring_write(mime_read_optional(&r), utf8, out);
    buf_append_byte(out, ' ');
    nstring_write(mime_read_optional(&r), utf8, out);
    struct reader from = r;
    for (int i = 0; i < 6; i++) {
        buf_append_byte(out, ' ');
        struct reader here = r;
        bool as_from = (i == 1 || i == 2) && mime_read_number(&here) == 0;
        if (as_from) {
            struct reader again = from;
            addresses_write(&again, utf8, out);
            r = here;
        } else {
            addresses_write(&r, utf8, out);
        }
    }
    buf_append_byte(out, ' ');
    nstring_write(mime_read_optional(&r), utf8, out);
    buf_append_byte(out, ' ');
    nstring_write(mime_read_optional(&r), utf8, out);
    buf_append_byte(out, ')');
}

void mime_envelope_write(struct slice summary, bool utf8, struct buf *out)
{
    struct reader r;
    envelope_write(mime_summary_open(summary, &r), utf8, out);
}

/* ---- BODY and BODYSTRUCTURE ---- */

struct structure_writer {
    struct reader r;
    bool extended, utf8;
    unsigned depth;
    struct buf *out;
};

static void space(struct structure_writer *w)
{
    buf_append_byte(w->out, ' ');
}

/* body-fld-param and body-fld-lang: strings in parentheses, or NIL */
static void strings_write(struct structure_writer *w, struct slice strings, uint64_t n)
{
    if (n == 0) {
        buf_append_str(w->out, "NIL");
        return;
    }
    struct reader r = {.in = strings};
    for (uint64_t i = 0; i < n; i++) {
        buf_append_byte(w->out, i == 0 ? '(' : ' ');
        imap_write_string(w->out, w->utf8, mime_read_string(&r));
    }
    buf_append_byte(w->out, ')');
}

/* body-fld-dsp [SP body-fld-lang [SP body-fld-loc]], after a space */
static void placement_write(struct structure_writer *w, const struct mime_record *p)
{
    space(w);
    if (p->disposition.p) {
        buf_append_byte(w->out, '(');
        imap_write_string(w->out, w->utf8, p->disposition);
        space(w);
        strings_write(w, p->disposition_params, p->disposition_param_n * 2);
        buf_append_byte(w->out, ')');
    } else {
        buf_append_str(w->out, "NIL");
    }
    space(w);
    strings_write(w, p->languages, p->language_n);
    space(w);
    nstring_write(p->location, w->utf8, w->out);
}

static void part_write(struct structure_writer *w, uint64_t parent_at);

/* body-type-mpart = 1*body SP media-subtype [SP body-ext-mpart] */
static void multipart_write(struct structure_writer *w, const struct mime_record *p)
{
    for (uint64_t i = 0; i < p->child_n && !w->r.failed; i++)
        part_write(w, p->body_at);
    space(w);
    imap_write_string(w->out, w->utf8, p->subtype);
    if (!w->extended)
        return;
    space(w);
    strings_write(w, p->params, p->param_n * 2);
    placement_write(w, p);
}

/* body-type-1part: type subtype fields, what text and message have besides, then body-ext-1part */
static void single_write(struct structure_writer *w, const struct mime_record *p)
{
    imap_write_string(w->out, w->utf8, p->type);
    space(w);
    imap_write_string(w->out, w->utf8, p->subtype);
    space(w);
    strings_write(w, p->params, p->param_n * 2);
    space(w);
    nstring_write(p->id, w->utf8, w->out);
    space(w);
    nstring_write(p->description, w->utf8, w->out);
    space(w);
    imap_write_string(w->out, w->utf8, p->encoding);
    space(w);
    buf_append_u64(w->out, p->body_n);
    if (p->kind == MIME_MESSAGE && !w->r.failed) {
        space(w);
        envelope_write(p->envelope, w->utf8, w->out);
        space(w);
        part_write(w, p->body_at);
    }
    if (p->kind == MIME_MESSAGE || slice_eq(p->type, SLICE_LITERAL("text"))) {
        space(w);
        buf_append_u64(w->out, p->lines);
    }
    if (!w->extended)
        return;
    space(w);
    nstring_write(p->md5, w->utf8, w->out);
    placement_write(w, p);
}

static void part_write(struct structure_writer *w, uint64_t parent_at)
{
    struct mime_record p;
    mime_record_read(&w->r, parent_at, &p);
    if (++w->depth > MIME_DEPTH_MAX)
        w->r.failed = true; /* no summary of ours */
    buf_append_byte(w->out, '(');
    if (p.kind == MIME_MULTIPART)
        multipart_write(w, &p);
    else
        single_write(w, &p);
    buf_append_byte(w->out, ')');
    w->depth--;
}

void mime_structure_write(struct slice summary, bool extended, bool utf8, struct buf *out)
{
    struct structure_writer w = {.extended = extended, .utf8 = utf8, .out = out};
    mime_summary_open(summary, &w.r);
    part_write(&w, 0);
}
