#include "protocol/imap/url.h"

#include "base/err.h"
#include "base/percent.h"

/* "%41" to "A". False: malformed, or a NUL. */
static bool unescape(struct arena *a, struct slice in, struct slice *out_r)
{
    uint8_t *to = arena_alloc(a, in.n + 1);
    size_t n;
    if (!percent_decode(in, to, &n) || memchr(to, 0, n))
        return false;
    *out_r = slice_make(to, n);
    return true;
}

/* What comes before the next "/;", or all. */
static struct slice next_piece(struct slice *left)
{
    size_t n = 0;
    while (n < left->n && !(left->p[n] == '/' && n + 1 < left->n && left->p[n + 1] == ';'))
        n++;
    struct slice piece = slice_first(*left, n);
    *left = slice_from(*left, n < left->n ? n + 1 : n);
    return piece;
}

static bool number_read(struct slice text, uint32_t *n_r)
{
    uint64_t n = 0;
    bool ok = slice_u64(text, UINT32_MAX, &n) == 0 && n > 0;
    *n_r = (uint32_t)n;
    return ok;
}

static bool mailbox_read(struct arena *a, struct slice piece, struct imap_url *u)
{
    const size_t n = slice_find(piece, ';');
    struct slice rest = slice_from(piece, n), name;
    if (rest.n > 0 && (!slice_iskip(&rest, ";UIDVALIDITY=") || !number_read(rest, &u->uidvalidity)))
        return false;
    piece = slice_first(piece, n);
    if (!u->absolute && slice_find(piece, ':') < piece.n) /* a scheme */
        return false;
    if (piece.n == 0)
        return !u->absolute;
    return piece.p[0] != '/' && unescape(a, piece, &name) && imap_name_read(a, true, name, &u->mailbox) == 0;
}

static bool partial_read(struct slice text, struct fetch_item *item)
{
    size_t dot = slice_find(text, '.');
    item->partial = true;
    item->count = INT64_MAX;
    if (slice_u64(slice_first(text, dot), INT64_MAX, &item->from) != 0)
        return false;
    return dot == text.n || (slice_u64(slice_from(text, dot + 1), INT64_MAX, &item->count) == 0 && item->count > 0);
}

bool imap_url_read(struct arena *a, struct slice text, struct imap_url *url_r)
{
    struct slice section = {NULL, 0};
    *url_r = (struct imap_url){.absolute = text.n > 0 && text.p[0] == '/'};
    bool named = !(text.n > 0 && text.p[0] == ';');
    if (url_r->absolute)
        text = slice_from(text, 1);
    if (named && !mailbox_read(a, next_piece(&text), url_r))
        return false;
    struct slice piece = next_piece(&text);
    if (!slice_iskip(&piece, ";UID=") || !number_read(piece, &url_r->uid))
        return false;
    piece = next_piece(&text);
    if (slice_iskip(&piece, ";SECTION=")) {
        if (!unescape(a, piece, &section))
            return false;
        piece = next_piece(&text);
    }
    if (!fetch_section_parse(a, section, &url_r->item))
        return false;
    if (slice_iskip(&piece, ";PARTIAL=")) {
        if (!partial_read(piece, &url_r->item))
            return false;
        piece = next_piece(&text);
    }
    return piece.n == 0 && text.n == 0;
}
