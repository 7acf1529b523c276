/* Base subjects. Of RFC 5256 5:
 *
 *   subj-refwd   = ("re" / ("fw" ["d"])) *WSP [subj-blob] ":"
 *   subj-blob    = "[" *BLOBCHAR "]" *WSP              ; BLOBCHAR: neither bracket
 *   subj-leader  = (*subj-blob subj-refwd) / WSP
 *   subj-trailer = "(fwd)" / WSP
 *
 * Linear: blobs that no subj-refwd follows are looked at once. */
#include "protocol/mime/order.h"

static size_t blob(struct slice s)
{
    if (s.n == 0 || s.p[0] != '[')
        return 0;
    const size_t n = 1 + slice_cspan(slice_from(s, 1), "[]");
    return n < s.n && s.p[n] == ']' ? n + 1 + slice_span(slice_from(s, n + 1), " ") : 0;
}

static size_t refwd(struct slice s)
{
    size_t n = slice_istarts(s, SLICE_LITERAL("fwd"))                                           ? 3
               : slice_istarts(s, SLICE_LITERAL("re")) || slice_istarts(s, SLICE_LITERAL("fw")) ? 2
                                                                                                : 0;
    if (n == 0)
        return 0;
    n += slice_span(slice_from(s, n), " ");
    n += blob(slice_from(s, n));
    return n < s.n && s.p[n] == ':' ? n + 1 : 0;
}

/* Steps 3 to 5. */
static struct slice front_strip(struct slice s, bool *reply)
{
    for (;;) {
        s = slice_from(s, slice_span(s, " "));
        size_t blobs = 0, last = 0;
        for (size_t n; (n = blob(slice_from(s, blobs))) > 0; blobs += n)
            last = blobs;
        size_t n = refwd(slice_from(s, blobs));
        if (n == 0) /* the last blob stays when nothing is behind it */
            return slice_from(s, blobs < s.n ? blobs : last);
        s = slice_from(s, blobs + n);
        *reply = true;
    }
}

/* Step 2 */
static struct slice end_strip(struct slice s, bool *reply)
{
    static const struct slice fwd = SLICE_LITERAL("(fwd)");
    for (;;) {
        if (s.n > 0 && s.p[s.n - 1] == ' ') {
            s.n--;
        } else if (s.n >= fwd.n && slice_ieq(slice_from(s, s.n - fwd.n), fwd)) {
            s.n -= fwd.n;
            *reply = true;
        } else {
            return s;
        }
    }
}

/* Step 1; the encoded words are decoded. */
static void blanks_fold(struct slice in, struct buf *out)
{
    bool blank = false;
    uint8_t *to = buf_reserve(out, in.n);
    size_t n = 0;
    for (size_t i = 0; i < in.n; i++) {
        bool is_blank = in.p[i] <= ' ';
        if (!is_blank || !blank)
            to[n++] = is_blank ? ' ' : in.p[i];
        blank = is_blank;
    }
    buf_commit(out, n);
}

bool mime_base_subject(struct slice subject, struct buf *out)
{
    static const struct slice header = SLICE_LITERAL("[fwd:");
    AUTO_BUF text = {};
    bool reply = false;
    blanks_fold(subject, &text);
    struct slice s = front_strip(end_strip(buf_slice(&text), &reply), &reply);
    while (s.n > header.n && slice_istarts(s, header) && s.p[s.n - 1] == ']') { /* step 6 */
        reply = true;
        s = slice_first(slice_from(s, header.n), s.n - header.n - 1);
        s = front_strip(end_strip(s, &reply), &reply);
    }
    buf_append_slice(out, s);
    return reply;
}
