#include "node/transport/outbound/feedback_id.h"

#include "base/base64.h"
#include "base/hash.h"
#include "protocol/mime/first_value.h"

static const char field[] = "X-Merlion-Feedback-ID";
constexpr size_t SEALED_MAX = 256;
constexpr uint8_t VERSION = 1;

/* Subdomains cost nothing, so they must not make further complainants. */
static uint32_t organization_hash(struct slice address)
{
    uint8_t reversed[256];
    size_t n = 0;
    for (unsigned dots = 0; n < address.n && n < sizeof reversed; n++) {
        reversed[n] = ascii_lower(address.p[address.n - 1 - n]);
        if (reversed[n] == '@' || (reversed[n] == '.' && ++dots == 2))
            break;
    }
    return (uint32_t)checksum64(slice_make(reversed, n));
}

void feedback_id_write(struct replication *r, const struct store_queue_item *item, const struct smtp_client_mail *mail,
                       struct buf *out)
{
    AUTO_BUF plain = {}, sealed = {};
    uint64_t recipients = 0;
    for (size_t i = 0; i < mail->n; i++)
        recipients += checksum64(mail->recipients[i].address);
    buf_put_u8(&plain, VERSION);
    buf_put_u64(&plain, item->account);
    buf_put_u64(&plain, (uint64_t)item->received_ms);
    buf_put_u32(&plain, organization_hash(mail->recipients[0].address));
    buf_put_u32(&plain, (uint32_t)recipients);
    buf_put_u32(&plain, (uint32_t)mail->n);
    buf_append_slice(&plain, slice_first(item->session, FEEDBACK_SESSION_MAX));
    replication_seal(r, slice_str(field), buf_slice(&plain), &sealed);
    buf_printf(out, "%s: ", field);
    base64url_encode(buf_slice(&sealed), out);
    buf_append_str(out, "\r\n");
}

bool feedback_id_read(struct replication *r, struct slice header, struct feedback_id *id_r)
{
    AUTO_BUF text = {}, sealed = {}, plain = {};
    const struct slice value = header_first_value(header, field);
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] > ' ') /* a reporter may have folded it */
            buf_append_byte(&text, value.p[i]);
    if (base64url_decode(buf_slice(&text), SEALED_MAX, &sealed) ||
        replication_open(r, slice_str(field), buf_slice(&sealed), &plain))
        return false;
    struct reader in = {.in = buf_slice(&plain)};
    const bool is_known = read_u8(&in) == VERSION;
    id_r->account = read_u64(&in);
    id_r->submitted_ms = (int64_t)read_u64(&in);
    id_r->organization = read_u32(&in);
    id_r->recipients = read_u32(&in);
    id_r->recipient_n = read_u32(&in);
    slice_copy(id_r->session, sizeof id_r->session, in.in);
    return is_known && !in.failed && id_r->recipient_n > 0;
}
