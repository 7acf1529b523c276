#include "protocol/mime/order.h"

#include "protocol/mime/record.h"
#include "protocol/mime/sort_key.h"
#include "protocol/mime/text.h"

/* The first address of a list, as ENVELOPE has it: a group's name stands for the mailbox. */
struct first_address {
    struct slice name, mailbox, host;
};

static void list_read(struct reader *r, struct first_address *first_r)
{
    *first_r = (struct first_address){0};
    uint64_t n = mime_read_number(r);
    for (uint64_t i = 0; i < n && !r->failed; i++) {
        struct first_address a = {0};
        uint8_t bits = read_u8(r);
        if (bits & MIME_ADDRESS_NAME)
            a.name = mime_read_string(r);
        if (bits & MIME_ADDRESS_ROUTE)
            mime_read_string(r);
        if ((bits & MIME_ADDRESS_KIND) == 0) {
            a.mailbox = mime_read_string(r);
            a.host = mime_read_string(r);
        } else {
            a.mailbox = a.name;
            a.name = (struct slice){NULL, 0};
        }
        if (i == 0)
            *first_r = a;
    }
}

/* RFC 5957 3 */
static void display_text(const struct first_address *a, struct buf *out)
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
    struct first_address a = {0};
    for (unsigned i = 0; i < place; i++)
        list_read(envelope, &a);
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
