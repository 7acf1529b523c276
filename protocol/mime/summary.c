/* Questions to a stored summary: sections, the sent date, decoded fields. */
#include "protocol/mime/summary.h"

#include "base/err.h"
#include "protocol/mime/date.h"
#include "protocol/mime/record.h"
#include "protocol/mime/text.h"

static void part_fill(const struct mime_record *p, struct reader children, struct mime_part *part_r)
{
    *part_r = (struct mime_part){.header_at = p->header_at,
                                 .header_n = p->header_n,
                                 .body_at = p->body_at,
                                 .body_n = p->body_n,
                                 .is_message = p->kind == MIME_MESSAGE,
                                 .is_multipart = p->kind == MIME_MULTIPART,
                                 .type = p->type,
                                 .subtype = p->subtype,
                                 .encoding = p->encoding};
    if (p->kind != MIME_MESSAGE)
        return;
    struct mime_record inner;
    mime_record_read(&children, p->body_at, &inner);
    part_r->inner_header_at = inner.header_at;
    part_r->inner_header_n = inner.header_n;
    part_r->inner_body_at = inner.body_at;
    part_r->inner_body_n = inner.body_n;
}

/* From p (its children are next in r) to its part `number`. A message's own parts are those of its multipart; a message
 * that is none has its body as part 1 (RFC 9051 6.4.5.1). */
static bool step(struct reader *r, struct mime_record *p, bool is_top, uint32_t number)
{
    if (!is_top && p->kind == MIME_MESSAGE) {
        uint64_t at = p->body_at;
        mime_record_read(r, at, p);
        is_top = true;
    }
    if (p->kind != MIME_MULTIPART)
        return is_top && number == 1;
    if (number == 0 || number > p->child_n)
        return false;
    uint64_t at = p->body_at;
    mime_record_read(r, at, p);
    for (; number > 1 && !r->failed; number--) {
        mime_record_skip_children(r, p);
        mime_record_read(r, at, p);
    }
    return true;
}

int mime_part_find(struct slice summary, const uint32_t *path, size_t n, struct mime_part *part_r)
{
    struct reader r;
    struct mime_record p;
    mime_summary_open(summary, &r);
    mime_record_read(&r, 0, &p);
    for (size_t i = 0; i < n && !r.failed; i++)
        if (!step(&r, &p, i == 0, path[i]))
            return ERR_NOTFOUND;
    if (r.failed)
        return ERR_NOTFOUND;
    part_fill(&p, r, part_r);
    return 0;
}

bool mime_summary_date(struct slice summary, int64_t *ms_r, int32_t *day_r)
{
    struct reader r;
    struct reader envelope = {.in = mime_summary_open(summary, &r)};
    struct mime_date date;
    if (!mime_date_parse(mime_read_optional(&envelope), &date))
        return false;
    *ms_r = date.ms;
    *day_r = date.local_day;
    return true;
}

static void addr_spec_text(const struct mime_address *a, struct buf *out)
{
    buf_append_slice(out, a->mailbox);
    buf_append_str(out, a->host.n > 0 ? "@" : "");
    buf_append_slice(out, a->host);
}

/* One address as a person reads it: Name <mailbox@host>, or Group: ... ; */
static void address_text(const struct mime_address *a, bool *first, struct buf *out)
{
    if (a->kind == MIME_ADDRESS_GROUP_END) {
        buf_append_byte(out, ';');
        return;
    }
    if (!*first)
        buf_append_str(out, ", ");
    *first = a->kind == MIME_ADDRESS_GROUP; /* no comma behind a group's colon */
    text_decode_words(a->name, out);
    if (a->kind == MIME_ADDRESS_GROUP) {
        buf_append_str(out, ": ");
        return;
    }
    buf_append_str(out, a->name.n > 0 ? " <" : "");
    addr_spec_text(a, out);
    buf_append_str(out, a->name.n > 0 ? ">" : "");
}

static bool addresses_text(struct reader *r, bool wanted, struct buf *out)
{
    uint64_t n = mime_read_number(r);
    bool first = true;
    for (uint64_t i = 0; i < n && !r->failed; i++) {
        const struct mime_address a = mime_read_address(r);
        if (wanted)
            address_text(&a, &first, out);
    }
    return wanted && n > 0;
}

bool mime_summary_field(struct slice summary, enum mime_field field, struct buf *out)
{
    struct reader root;
    struct reader r = {.in = mime_summary_open(summary, &root)};
    mime_read_optional(&r);
    struct slice text = mime_read_optional(&r); /* Subject */
    if (field != MIME_SUBJECT) {
        static const enum mime_field lists[] = {MIME_FROM, MIME_SENDER, MIME_REPLY_TO, MIME_TO, MIME_CC, MIME_BCC};
        for (size_t i = 0; i < 6; i++) {
            bool found = addresses_text(&r, lists[i] == field, out);
            if (lists[i] == field)
                return found;
        }
        text = mime_read_optional(&r); /* In-Reply-To */
        if (field == MIME_MESSAGE_ID)
            text = mime_read_optional(&r);
    }
    if (text.p)
        text_decode_words(text, out);
    return text.p != NULL;
}

struct slice mime_summary_message_id(struct slice summary)
{
    struct reader root, r = {.in = mime_summary_open(summary, &root)};
    mime_read_optional(&r); /* Date */
    mime_read_optional(&r); /* Subject */
    for (enum mime_field field = MIME_FROM; field <= MIME_BCC; field++)
        addresses_text(&r, false, NULL);
    mime_read_optional(&r); /* In-Reply-To */
    return mime_read_optional(&r);
}

void mime_summary_author(struct slice summary, struct buf *out)
{
    struct reader root;
    struct reader r = {.in = mime_summary_open(summary, &root)};
    mime_read_optional(&r); /* Date */
    mime_read_optional(&r); /* Subject */
    for (uint64_t n = mime_read_number(&r); n > 0 && !r.failed; n--) {
        const struct mime_address a = mime_read_address(&r);
        if (a.kind == MIME_ADDRESS_MAILBOX) {
            addr_spec_text(&a, out);
            return;
        }
    }
}

static struct slice bare(struct slice id)
{
    id = slice_trim(id);
    return id.n > 2 && id.p[0] == '<' && id.p[id.n - 1] == '>' ? slice_make(id.p + 1, id.n - 2) : id;
}

bool mime_message_id_is(struct slice summary, struct slice id)
{
    AUTO_BUF own = {};
    return mime_summary_check(summary) == 0 && mime_summary_field(summary, MIME_MESSAGE_ID, &own) &&
           slice_eq(bare(buf_slice(&own)), bare(id));
}
