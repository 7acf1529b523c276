#include "base/escape.h"

#include "base/utf8.h"

/* In ascending order, and all below U+10000, so that each fits one \uXXXX. */
static const struct {
    int32_t first, last;
} unsafe_ranges[] = {
    {0x0000, 0x001f}, /* C0 controls */
    {0x007f, 0x009f}, /* DEL, C1 controls */
    {0x00ad, 0x00ad}, /* soft hyphen */
    {0x061c, 0x061c}, /* Arabic letter mark */
    {0x200b, 0x200b}, /* zero width space */
    {0x200e, 0x200f}, /* left-to-right and right-to-left marks */
    {0x2028, 0x202e}, /* line and paragraph separators, bidirectional embeddings and overrides */
    {0x2060, 0x206f}, /* word joiner, invisible operators, bidirectional isolates, deprecated format characters */
    {0xfeff, 0xfeff}, /* byte order mark */
    {0xfff9, 0xfffb}, /* interlinear annotations */
};

static bool is_unsafe(int32_t code)
{
    for (size_t i = 0; i < sizeof unsafe_ranges / sizeof unsafe_ranges[0] && code >= unsafe_ranges[i].first; i++)
        if (code <= unsafe_ranges[i].last)
            return true;
    return false;
}

void escape_text(struct slice text, enum escape_mode mode, struct buf *out)
{
    while (text.n > 0) {
        int32_t code = 0;
        int length = utf8_step(text.p, text.n, &code);

        if (length <= 0)
            buf_printf(out, "%sx%02x", mode == ESCAPE_QUOTED ? "\\\\" : "\\", text.p[0]);
        else if (mode == ESCAPE_QUOTED && (code == '"' || code == '\\'))
            buf_printf(out, "\\%c", text.p[0]);
        else if (is_unsafe(code) && !(mode == ESCAPE_LINES && code == '\n'))
            buf_printf(out, "\\u%04x", (unsigned)code);
        else
            buf_append(out, text.p, (size_t)length);
        text = slice_from(text, length > 0 ? (size_t)length : 1);
    }
}

bool escape_needed(struct slice text)
{
    while (text.n > 0) {
        int32_t code = 0;
        int length = utf8_step(text.p, text.n, &code);

        if (length <= 0 || is_unsafe(code))
            return true;
        text = slice_from(text, (size_t)length);
    }
    return false;
}
