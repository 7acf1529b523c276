/* Message IDs (RFC 5322 3.6.4) and their hashes. */
#include "base/hash.h"
#include "protocol/mime/order.h"
#include "protocol/mime/record.h"

/* What stands between < and >, without quotes, their backslashes, and blanks: RFC 5256 3 wants <"a"@b> to be <a@b>. Returns
 * how much was read. */
static size_t id_read(struct slice s, struct buf *text, bool *ended_r)
{
    bool quoted = false;
    *ended_r = false;
    for (size_t i = 1; i < s.n; i++) {
        uint8_t c = s.p[i];
        if (c == '"') {
            quoted = !quoted;
        } else if (!quoted && (c == '>' || c == '<')) {
            *ended_r = c == '>';
            return i;
        } else if (quoted && c == '\\' && i + 1 < s.n) {
            buf_append_byte(text, s.p[++i]);
        } else if (c > ' ') {
            buf_append_byte(text, c);
        }
    }
    return s.n;
}

bool mime_id_next(struct slice value, size_t *at, uint64_t *id_r)
{
    AUTO_BUF text = {};
    *id_r = 0;
    while (*id_r == 0 && *at < value.n) {
        *at += slice_find(slice_from(value, *at), '<');
        bool ended;
        *at += id_read(slice_from(value, *at), &text, &ended);
        struct slice id = buf_slice(&text);
        if (ended && slice_find(id, '@') < id.n) {
            *id_r = checksum64(id);
            *id_r += *id_r == 0;
        }
        buf_clear(&text);
    }
    return *id_r != 0;
}

void mime_summary_ids(struct slice summary, struct mime_ids *ids_r)
{
    struct reader r = {.in = mime_summary_threads(summary)};
    *ids_r = (struct mime_ids){0};
    if (r.in.n == 0)
        return;
    ids_r->own = read_u64(&r);
    while (r.in.n > 0 && !r.failed && ids_r->n < MIME_REFERENCES_MAX)
        ids_r->references[ids_r->n++] = read_u64(&r);
}
