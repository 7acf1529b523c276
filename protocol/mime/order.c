#include "protocol/mime/order.h"

#include "protocol/mime/record.h"
#include "protocol/mime/sort_key.h"
#include "protocol/mime/text.h"

/* The first address of a list, as ENVELOPE has it: a group's name stands for the mailbox. */
static struct mime_address list_read(struct reader *r)
{
    struct mime_address first = {};
    for (uint64_t i = 0, n = mime_read_number(r); i < n && !r->failed; i++) {
        const struct mime_address a = mime_read_address(r);
        if (i == 0)
            first = a.kind == MIME_ADDRESS_MAILBOX ? a : (struct mime_address){.mailbox = a.name};
    }
    return first;
}

/* RFC 5957 3 */
static void display_text(const struct mime_address *a, struct buf *out)
{
    text_decode_words(a->name, out);
    if (buf_len(out) > 0)
        return;
    buf_append_slice(out, a->mailbox);
    if (a->mailbox.n > 0 && a->host.n > 0)
        buf_append_byte(out, '@');
    if (a->mailbox.n > 0)
        buf_append_slice(out, a->host);
}

static void address_text(struct reader *envelope, enum mime_order by, struct buf *out)
{
    /* As they follow each other: from sender reply-to to cc. */
    unsigned place = by == MIME_ORDER_FROM || by == MIME_ORDER_DISPLAY_FROM ? 1 : by == MIME_ORDER_CC ? 5 : 4;
    struct mime_address a = {0};
    for (unsigned i = 0; i < place; i++)
        a = list_read(envelope);
    if (by == MIME_ORDER_DISPLAY_FROM || by == MIME_ORDER_DISPLAY_TO)
        display_text(&a, out);
    else
        buf_append_slice(out, a.mailbox);
}

/* Nothing in it is encoded, or in need of a charset. */
static bool is_plain(struct slice text)
{
    bool plain = true;
    for (size_t i = 0; i < text.n; i++)
        plain &= text.p[i] < 0x80 && text.p[i] != '=' && text.p[i] != 0x1b && text.p[i] != 0;
    return plain;
}

bool mime_order_value(struct slice summary, enum mime_order by, struct buf *out)
{
    struct reader root;
    struct reader envelope = {.in = mime_summary_open(summary, &root)};
    AUTO_BUF text = {};
    bool reply = false;
    mime_read_optional(&envelope);
    struct slice subject = mime_read_optional(&envelope);
    if (by == MIME_ORDER_SUBJECT) {
        if (!is_plain(subject)) {
            text_decode_words(subject, &text);
            subject = buf_slice(&text);
        }
        reply = mime_base_subject(subject, out);
    } else {
        address_text(&envelope, by, out);
    }
    return reply;
}

bool mime_order_text(struct slice summary, enum mime_order by, struct buf *out)
{
    AUTO_BUF value = {};
    bool reply = mime_order_value(summary, by, &value);
    sort_key_casemap(buf_slice(&value), out);
    return reply;
}
