#include "protocol/smtp/warning.h"

#include "base/base64.h"
#include "base/split.h"
#include "base/utf8.h"
#include "protocol/mime/line_scan.h"
#include "protocol/smtp/trace.h"

enum {
    TEXT_MAX = 8 * 1024,
    LINE_MAX = 900,
    SUBJECT_MAX = 200,
    WORD_MAX = 42, /* octets of an encoded word: 75 characters (RFC 2047 2) */
};

static const char our_words[] = "Your mailbox is {percent} % full\n"
                                "Your mailbox {address} is close to its quota:\n"
                                "\n"
                                "{facts}\n"
                                "When the mailbox is full, new mail is delayed for some days and then returned\n"
                                "to its senders. You also cannot save messages or copies of sent mail.\n"
                                "\n"
                                "To free space, delete old or large messages and then empty the trash, which\n"
                                "also counts toward the quota. If you need more space, ask your administrator.\n";

/* ---- what is so ---- */

static unsigned percent_of(uint64_t has, uint64_t max)
{
    uint64_t n = max == 0                           ? 0
                 : has >= max                       ? 100
                 : max > (uint64_t)100 * UINT32_MAX ? has / (max / 100)
                                                    : has * 100 / max;
    return n > 100 ? 100 : (unsigned)n;
}

static void bytes_write(uint64_t n, struct buf *out)
{
    static const char *const units[] = {"KB", "MB", "GB", "TB"};
    unsigned unit = 0;
    for (; n >= 1024 * 1024 && unit < 3; unit++)
        n /= 1024;
    buf_printf(out, "%llu.%llu %s", (unsigned long long)n / 1024, (unsigned long long)n % 1024 * 10 / 1024,
               units[unit]);
}

static void facts_write(const struct quota_info *q, struct buf *out)
{
    if (q->bytes_max > 0) {
        buf_append_str(out, "    ");
        bytes_write(q->bytes, out);
        buf_append_str(out, " of ");
        bytes_write(q->bytes_max, out);
        buf_append_str(out, "\n");
    }
    if (q->messages_max > 0)
        buf_printf(out, "    %llu messages of %llu\n", (unsigned long long)q->messages,
                   (unsigned long long)q->messages_max);
}

/* False: it stands for nothing. */
static bool word_write(struct slice word, const struct quota_info *q, struct slice address, struct buf *out)
{
    unsigned bytes = percent_of(q->bytes, q->bytes_max), messages = percent_of(q->messages, q->messages_max);
    if (slice_eq(word, SLICE_LITERAL("{percent}")))
        buf_printf(out, "%u", bytes > messages ? bytes : messages);
    else if (slice_eq(word, SLICE_LITERAL("{address}")))
        buf_append_slice(out, address);
    else if (slice_eq(word, SLICE_LITERAL("{facts}")))
        facts_write(q, out);
    else
        return false;
    return true;
}

/* False: there is a word in braces that stands for nothing; it stays. */
static bool text_fill(struct slice text, const struct quota_info *q, struct slice address, struct buf *out)
{
    bool right = true;
    while (text.n) {
        size_t n = slice_find(text, '{');
        buf_append_slice(out, slice_first(text, n));
        text = slice_from(text, n);
        struct slice word = slice_first(text, slice_find(text, '}') + 1);
        bool is = word.n > 0 && word_write(word, q, address, out);
        right = right && (is || word.n == 0);
        if (!is && text.n)
            buf_append_byte(out, '{');
        text = slice_from(text, is ? word.n : 1);
    }
    return right;
}

/* ---- the message ---- */

static struct slice line_trim(struct slice line)
{
    return line.n > 0 && line.p[line.n - 1] == '\r' ? slice_first(line, line.n - 1) : line;
}

int warning_text_check(struct slice text, struct err_detail *e)
{
    AUTO_BUF out = {};
    struct quota_info q = {0};
    int32_t code;
    bool right =
        text.n <= TEXT_MAX && text_fill(text, &q, SLICE_LITERAL(""), &out) && slice_find(text, '\n') <= SUBJECT_MAX;
    for (struct slice rest = text; right && rest.n;)
        right = split_next(&rest, '\n').n <= LINE_MAX;
    while (right && text.n) {
        utf8_take(&text, &code);
        right = code >= ' ' || code == '\n' || code == '\r' || code == '\t';
    }
    return right ? 0
                 : err_set(e, ERR_INVALID,
                           "quota.text: expected at most %d bytes of text, with the subject on the first line; the "
                           "only placeholders are {percent}, {address} and {facts}",
                           TEXT_MAX);
}

/* RFC 2047: words with whole characters. */
static void subject_write(struct slice text, struct buf *out)
{
    const bool ascii = !line_scan_has_8bit(text);
    buf_append_str(out, "Subject:");
    if (ascii) {
        buf_append_byte(out, ' ');
        buf_append_slice(out, text);
    }
    while (!ascii && text.n) {
        size_t n = text.n < WORD_MAX ? text.n : WORD_MAX;
        while (n < text.n && n > 1 && (text.p[n] & 0xc0) == 0x80)
            n--;
        buf_append_str(out, " =?utf-8?B?");
        base64_encode(slice_first(text, n), out);
        buf_append_str(out, "?=\r\n");
        text = slice_from(text, n);
    }
    if (ascii)
        buf_append_str(out, "\r\n");
}

void warning_message_write(struct slice address, const char *host, int64_t now_ms, struct slice text, struct buf *out)
{
    smtp_date_field_write(now_ms, out);
    smtp_message_id_write(now_ms, host, out);
    buf_printf(out, "From: Mail server <mailer-daemon@%s>\r\nTo: <%.*s>\r\n", host, (int)address.n,
               (const char *)address.p);
    subject_write(line_trim(split_next(&text, '\n')), out);
    buf_append_str(out, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
                        "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n");
    while (text.n) {
        buf_append_slice(out, line_trim(split_next(&text, '\n')));
        buf_append_str(out, "\r\n");
    }
}

void warning_write(const struct quota_info *q, struct slice address, const char *host, int64_t now_ms,
                   struct slice text, struct buf *out)
{
    AUTO_BUF filled = {};
    text_fill(text.n ? text : slice_str(our_words), q, address, &filled);
    warning_message_write(address, host, now_ms, buf_slice(&filled), out);
}
