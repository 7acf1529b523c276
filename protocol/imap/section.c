#include "protocol/imap/fetch.h"

#include "base/text.h"
#include "protocol/mime/opaque.h"
#include "protocol/mime/summary.h"

enum {
    PIECE = 512 * 1024,       /* octets of the body: a step, */
    PORTION = 32 * 1024,      /* what is made something of at once, */
    LOOK = 2048,              /* and for a preview */
    DECODED_MAX = 256 * 1024, /* of a part, */
    PICKED_MAX = 8 * 1024,    /* and of fields, which are soon picked again: more are made twice */
};

/* [at, at + n) of the message, as far as that goes. */
static void range_set(struct section *s, uint64_t size, uint64_t at, uint64_t n)
{
    s->at = at < size ? at : size;
    s->n = n < size - s->at ? n : size - s->at;
}

/* ---- what is made: HEADER.FIELDS and HEADER.FIELDS.NOT, BINARY and BINARY.SIZE ---- */

/* Where making can go on without what is before. The first one is the beginning, the last one the end, or
 * behind the range that was asked for. */
struct mark {
    uint64_t at, counted;
    uint32_t bits; /* this and the next three: struct transfer */
    uint8_t count, state, digit;
    bool nul;
};

static void mark_add(struct section *s)
{
    const struct transfer *t = &s->transfer;
    struct mark m = {s->at - s->left.n, s->counted, t->bits, (uint8_t)t->count, (uint8_t)t->state, t->digit, s->nul};
    buf_append(&s->marking, &m, sizeof m);
}

static size_t marks_last(const struct section *s)
{
    return s->marks->n / sizeof(struct mark) - 1;
}

static struct mark mark_get(const struct section *s, size_t i)
{
    struct mark m;
    memcpy(&m, s->marks->p + i * sizeof m, sizeof m);
    return m;
}

/* The item's fields are sorted (fetch_parse.c). */
static void pick_begin(struct section *s)
{
    const struct fetch_item *item = s->item;
    pick_close(&s->pick);
    s->pick = (struct pick){.names = item->fields, .name_n = item->field_n, .listed = item->section == SECTION_FIELDS};
}

/* Of what is left, into `built`. True: that was the last one. */
static bool portion_make(struct section *s)
{
    struct slice in = slice_take(&s->left, PORTION);
    bool last = s->left.n == 0 && s->n == 0;
    if (s->item->kind == FETCH_SECTION) {
        pick_feed(&s->pick, in, &s->built);
        if (last)
            buf_append_str(&s->built, "\r\n");
    } else {
        transfer_feed(&s->transfer, in, &s->built);
        if (last)
            transfer_end(&s->transfer, &s->built);
    }
    return last;
}

/* Is a range of a decoded part counted up to its end? The literal's length does not depend on what follows. */
static bool range_is_counted(const struct section *s, uint64_t counted)
{
    const struct fetch_item *item = s->item;
    return item->kind == FETCH_BINARY && item->partial && counted > item->from && counted - item->from >= item->count;
}

/* Returns whether nothing more needs to be counted. */
static bool portion_count(struct section *s, bool last)
{
    struct slice made = buf_slice(&s->built);
    s->counted += made.n;
    s->nul = s->nul || slice_find(made, 0) < made.n;
    buf_clear(&s->built);
    if (!last && (s->work != SECTION_DECODE || buf_len(&s->transfer.blanks) > 0))
        return false;
    mark_add(s);
    if (last || range_is_counted(s, s->counted))
        s->marks = bytes_copy(buf_slice(&s->marking));
    return s->marks != NULL;
}

static void make_step(struct section *s)
{
    if (buf_len(&s->marking) == 0)
        mark_add(s);
    for (size_t read = 0; read < PIECE && s->work != SECTION_READY && (s->left.n > 0 || s->n == 0); read += PORTION) {
        bool last = portion_make(s);
        s->twice |= s->work == SECTION_PICK && buf_len(&s->built) > PICKED_MAX;
        if (s->twice)
            last = portion_count(s, last);
        if (last)
            s->work = SECTION_READY;
    }
    s->here = buf_slice(&s->built);
}

static void mark_resume(struct section *s, const struct mark *m)
{
    s->at = m->at;
    s->n = s->end - m->at;
    transfer_close(&s->transfer);
    s->transfer = (struct transfer){
        .kind = s->transfer.kind, .bits = m->bits, .count = m->count, .state = m->state, .digit = m->digit};
}

void section_counted(struct section *s, struct bytes *marks)
{
    s->marks = marks;
    struct mark last = mark_get(s, marks_last(s));
    if (last.at == s->end || range_is_counted(s, last.counted)) {
        s->work = SECTION_READY;
        return;
    }
    buf_append_slice(&s->marking, bytes_slice(marks));
    bytes_unref(&s->marks);
    mark_resume(s, &last);
    s->counted = last.counted;
    s->nul = last.nul;
}

/* Back to the last mark before what is owed. */
static void again_begin(struct section *s, uint64_t from)
{
    size_t i = 0, last = marks_last(s);
    while (i + 1 < last && mark_get(s, i + 1).counted <= from)
        i++;
    struct mark m = mark_get(s, i), end = mark_get(s, last);
    while (i < last && mark_get(s, i).counted < from + s->owed)
        i++;
    s->until = mark_get(s, i).at;
    s->skip = from - m.counted;
    s->nul = end.nul;
    mark_resume(s, &m);
    pick_begin(s);
}

static bool again_step(struct section *s, struct body_reader *body)
{
    struct slice in = slice_first(body_reader_at(body, s->at, s->until), PORTION);
    if (in.n == 0)
        return false;
    section_take(s, in);
    buf_clear(&s->built);
    (void)portion_make(s);
    size_t skipped = s->skip < buf_len(&s->built) ? (size_t)s->skip : buf_len(&s->built);
    s->here = slice_from(buf_slice(&s->built), skipped);
    s->skip -= skipped;
    return true;
}

static int open_decoded(struct section *s, const struct mime_part *part, uint64_t size)
{
    if (s->item->path_n == 0)
        range_set(s, size, 0, size);
    else
        range_set(s, size, part->body_at, part->body_n);
    if (s->item->path_n == 0 || part->is_multipart || part->is_message)
        return 0;
    if (part->encoding.n == 0 || words_have("7bit 8bit binary", part->encoding))
        return 0;
    if (!words_have("base64 quoted-printable", part->encoding))
        return ERR_INVALID;
    if (crash_message_is_blocked())
        return ERR_UNAVAILABLE;
    transfer_open(&s->transfer, part->encoding);
    s->twice = s->n > DECODED_MAX;
    s->made = true;
    s->work = SECTION_DECODE;
    return 0;
}

/* ---- PREVIEW ---- */

static int open_preview(struct section *s, struct slice summary, uint64_t size)
{
    uint64_t at = 0, n = 0;
    s->preview = preview_new(crash_message_is_blocked() ? mime_opaque_empty() : summary, &at, &n);
    s->made = true;
    range_set(s, size, at, n);
    if (s->n > 0)
        s->work = SECTION_LOOK;
    return 0;
}

static void look_step(struct section *s)
{
    struct slice in = slice_take(&s->left, LOOK);
    bool more = preview_feed(s->preview, in);
    if (more && (s->left.n > 0 || s->n > 0))
        return;
    s->here = preview_end(s->preview);
    s->left.n = s->n = 0;
    s->work = SECTION_READY;
}

/* ---- as it is: BODY ---- */

static int open_header_or_text(struct section *s, const struct mime_part *part, uint64_t size)
{
    bool top = s->item->path_n == 0;
    if (!top && !part->is_message)
        return ERR_NOTFOUND;
    uint64_t header_at = top ? 0 : part->inner_header_at, header_n = top ? part->header_n : part->inner_header_n;
    if (s->item->section == SECTION_TEXT) {
        range_set(s, size, top ? header_n : part->inner_body_at, top ? size : part->inner_body_n);
        return 0;
    }
    range_set(s, size, header_at, header_n);
    if (s->item->section != SECTION_HEADER) {
        s->made = true;
        s->work = SECTION_PICK;
        pick_begin(s);
    }
    return 0;
}

static int open_whole(struct section *s, const struct mime_part *part, uint64_t size)
{
    if (s->item->section == SECTION_ALL && s->item->path_n == 0)
        range_set(s, size, 0, size);
    else if (s->item->section == SECTION_ALL)
        range_set(s, size, part->body_at, part->body_n);
    else if (s->item->section == SECTION_MIME)
        range_set(s, size, part->header_at, part->header_n);
    else
        return open_header_or_text(s, part, size);
    return 0;
}

/* ---- either ---- */

void section_open(struct section *s, const struct fetch_item *item, struct slice summary, uint64_t size)
{
    struct mime_part part = {0};
    section_close(s);
    s->item = item;
    if (item->kind == FETCH_PREVIEW) {
        s->status = open_preview(s, summary, size);
        return;
    }
    if ((item->path_n > 0 || item->section != SECTION_ALL) && crash_is_blocked(CRASH_STRUCTURE)) {
        s->status = ERR_UNAVAILABLE;
        return;
    }
    s->status = mime_part_find(summary, item->path, item->path_n, &part);
    if (s->status == 0)
        s->status = item->kind == FETCH_SECTION ? open_whole(s, &part, size) : open_decoded(s, &part, size);
    s->end = s->at + s->n;
}

void section_take(struct section *s, struct slice octets)
{
    s->left = s->n < octets.n ? slice_first(octets, (size_t)s->n) : octets;
    s->at += s->left.n;
    s->n -= s->left.n;
}

bool section_step(struct section *s)
{
    if (s->work == SECTION_DECODE || s->work == SECTION_PICK)
        make_step(s);
    else if (s->work == SECTION_LOOK)
        look_step(s);
    return s->work != SECTION_READY && (s->left.n > 0 || s->n == 0);
}

/* What <partial> leaves of n octets. */
static void partial(const struct fetch_item *item, uint64_t n, uint64_t *from_r, uint64_t *count_r)
{
    *from_r = !item->partial ? 0 : item->from < n ? item->from : n;
    *count_r = item->partial && item->count < n - *from_r ? item->count : n - *from_r;
}

void section_range(const struct section *s, uint64_t *at_r, uint64_t *end_r)
{
    uint64_t from = 0, count = s->twice ? 1 : s->n; /* it may be counted already */
    if (!s->made)
        partial(s->item, s->n, &from, &count);
    *at_r = s->at + from;
    *end_r = *at_r + count;
}

void section_start(struct section *s)
{
    uint64_t from, n = s->twice ? mark_get(s, marks_last(s)).counted : s->made ? s->here.n : s->n;
    partial(s->item, n, &from, &s->owed);
    if (s->twice) {
        again_begin(s, from);
    } else if (s->made) {
        s->here = slice_first(slice_from(s->here, (size_t)from), (size_t)s->owed);
        s->nul = slice_find(s->here, 0) < s->here.n;
    } else {
        s->at += from;
        s->until = s->at + s->owed;
    }
}

bool section_give(struct section *s, struct body_reader *body, size_t most, struct slice *octets_r)
{
    if (s->twice && s->here.n == 0 && !again_step(s, body))
        return false;
    struct slice all = s->made ? s->here : body_reader_at(body, s->at, s->until);
    *octets_r = slice_first(all, s->owed < most ? (size_t)s->owed : most);
    s->owed -= octets_r->n;
    if (s->made)
        s->here = slice_from(s->here, octets_r->n);
    else
        s->at += octets_r->n;
    return s->made || all.n > 0;
}

bool section_wants_literal8(const struct section *s, const struct body_reader *body)
{
    if (s->item->kind != FETCH_BINARY || s->owed == 0)
        return false;
    if (s->made)
        return s->nul;
    const struct body_piece *here = &body->here;
    bool looked = s->at >= here->at && s->until <= here->at + here->octets.n;
    return !looked || memchr(here->octets.p + (s->at - here->at), 0, (size_t)s->owed) != NULL;
}

void section_close(struct section *s)
{
    bytes_unref(&s->marks);
    buf_close(&s->marking);
    transfer_close(&s->transfer);
    pick_close(&s->pick);
    preview_free(&s->preview);
    buf_close(&s->built);
    *s = (struct section){0};
}
