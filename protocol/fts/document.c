#include "protocol/fts/document.h"

#include "base/hash.h"
#include "protocol/fts/noise.h"
#include "protocol/fts/tokens.h"
#include "protocol/fts/vocabulary.h"
#include "protocol/mime/attachments.h"
#include "protocol/mime/match.h"
#include "protocol/mime/summary.h"

#include <gnu/libc-version.h>
#include <utf8proc.h>

enum { PORTION = 64 << 10 };

uint64_t fts_mark_of(int version)
{
    AUTO_BUF b = {};
    buf_printf(&b, "merlion fts %d %s %s", version, utf8proc_version(), gnu_get_libc_version());
    return checksum64(buf_slice(&b));
}

uint64_t fts_mark(void)
{
    return fts_mark_of(FTS_VERSION);
}

bool fts_fields_read(struct slice text, struct slice fields_r[FTS_FIELDS])
{
    struct reader r = {.in = text};
    for (unsigned i = 0; i < FTS_FIELDS; i++)
        fields_r[i] = i == FTS_FIELD_LINKS && r.in.n == 0 ? r.in : read_bytes(&r, FTS_TEXT_MAX);
    return !r.failed && r.in.n == 0;
}

bool fts_document_read(struct slice in, struct fts_document *document_r)
{
    struct reader r = {.in = in};
    struct slice fields[FTS_FIELDS];

    document_r->flags = read_u8(&r);
    document_r->noise = read_bytes(&r, (size_t)FTS_FILTERS_MAX * FTS_FILTER_BYTES);
    document_r->text = r.in;
    return !r.failed && in.n <= FTS_DOCUMENT_MAX && document_r->flags <= FTS_FLAGS &&
           document_r->noise.n % FTS_FILTER_BYTES == 0 && fts_fields_read(r.in, fields);
}

/* ---- writing ---- */

struct draft {
    uint8_t flags;
    struct buf fields[FTS_FIELDS];
    struct text_match collectors[FTS_FIELDS];
};

static void draft_init(struct draft *d, uint8_t flags)
{
    *d = (struct draft){.flags = flags};
    for (unsigned i = 0; i < FTS_FIELDS; i++)
        text_match_collect(&d->collectors[i], &d->fields[i]);
}

/* Called before more text is added. */
static bool draft_has_room(struct draft *d)
{
    size_t n = 0;
    for (unsigned i = 0; i < FTS_FIELDS; i++)
        n += buf_len(&d->fields[i]);
    if (n > FTS_TEXT_MAX)
        d->flags |= FTS_TRUNCATED;
    return n <= FTS_TEXT_MAX;
}

static void draft_add(struct draft *d, enum fts_field field, struct slice text)
{
    for (; text.n > 0 && draft_has_room(d); text = slice_from(text, PORTION))
        text_match_feed(&d->collectors[field], slice_first(text, PORTION));
}

/* Replaces the text with its distinct tokens. */
static void hidden_reduce(struct buf *text, struct fts_noise *noise)
{
    struct fts_vocabulary words = {0};
    AUTO_BUF rest = {};
    struct fts_token token;

    fts_noise_extract(noise, buf_slice(text), &rest);
    for (struct slice in = buf_slice(&rest); fts_token_next(&in, &token);)
        fts_vocabulary_add(&words, token.text);
    buf_truncate(text, 0);
    buf_append_slice(text, buf_slice(&words.packed));
    fts_vocabulary_close(&words);
}

static void draft_finish(struct draft *d, struct buf *out)
{
    struct fts_noise noise = {0};
    struct buf filters = {0};
    size_t room = FTS_TEXT_MAX;

    hidden_reduce(&d->fields[FTS_FIELD_HIDDEN], &noise);
    fts_noise_finish(&noise, true, &filters);
    for (unsigned i = 0; i < FTS_FIELDS; i++) {
        if (buf_len(&d->fields[i]) > room) {
            buf_truncate(&d->fields[i], room);
            d->flags |= FTS_TRUNCATED;
        }
        room -= buf_len(&d->fields[i]);
        fts_noise_add_long(&noise, buf_slice(&d->fields[i]));
    }
    fts_noise_finish(&noise, false, &filters);
    buf_put_u8(out, d->flags);
    buf_put_bytes(out, buf_slice(&filters));
    buf_close(&filters);
    for (unsigned i = 0; i < FTS_FIELDS; i++) {
        if (i != FTS_FIELD_LINKS || buf_len(&d->fields[i]) > 0)
            buf_put_bytes(out, buf_slice(&d->fields[i]));
        buf_close(&d->fields[i]);
    }
}

static void envelope_add(struct draft *d, struct slice summary)
{
    static const enum mime_field sources[] = {MIME_FROM, MIME_TO, MIME_CC, MIME_BCC, MIME_SUBJECT};
    AUTO_BUF text = {};

    for (enum fts_field field = FTS_FIELD_FROM; field <= FTS_FIELD_SUBJECT; field++) {
        mime_summary_field(summary, sources[field], &text);
        draft_add(d, field, buf_slice(&text));
        buf_clear(&text);
    }
}

static struct text_match *header_field(void *arg, struct slice name)
{
    struct draft *d = arg;

    draft_add(d, FTS_FIELD_HIDDEN, name);
    draft_add(d, FTS_FIELD_HIDDEN, SLICE_LITERAL(": "));
    return &d->collectors[text_field_is_shown(name) ? FTS_FIELD_SHOWN : FTS_FIELD_HIDDEN];
}

bool fts_document_of_message(uint64_t size, struct slice summary, fts_read *read, void *arg, struct buf *out)
{
    struct draft d;
    struct text_wanted wanted = {.body = &d.collectors[FTS_FIELD_BODY],
                                 .names = &d.collectors[FTS_FIELD_SHOWN],
                                 .links = &d.collectors[FTS_FIELD_LINKS],
                                 .field = header_field,
                                 .arg = &d};
    uint64_t at, end;
    bool is_read = true;

    draft_init(&d, attachments_any(summary) ? FTS_HAS_ATTACHMENTS : 0);
    envelope_add(&d, summary);
    struct text_scan *scan = text_scan_new(size, summary, &wanted);
    while (is_read && draft_has_room(&d) && text_scan_next(scan, PORTION)) {
        if (!text_scan_wants(scan, &at, &end))
            continue;
        struct slice bytes = read(arg, at, end);
        text_scan_give(scan, at, bytes);
        is_read = bytes.n > 0;
    }
    text_scan_free(&scan);
    if (!is_read)
        d.flags |= FTS_TRUNCATED;
    draft_finish(&d, out);
    return is_read;
}

void fts_document_of_text(struct slice text, struct buf *out)
{
    struct draft d;

    draft_init(&d, 0);
    draft_add(&d, FTS_FIELD_BODY, text);
    draft_finish(&d, out);
}

void fts_document_of_unknown(struct buf *out)
{
    struct draft d;

    draft_init(&d, FTS_TRUNCATED | FTS_HAS_ATTACHMENTS);
    draft_finish(&d, out);
}
