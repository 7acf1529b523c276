/* The value of a submission object (store/submission.h). Pure. */
#include "store/submission.h"

#include "store/email.h"

#include <inttypes.h>
#include <stdio.h>

enum { VERSION = 1 };

void submission_write(struct buf *b, const struct submission *s)
{
    buf_put_u8(b, VERSION);
    buf_put_u8(b, (uint8_t)s->undo);
    buf_put_u64(b, s->item);
    buf_put_bytes(b, s->details);
    buf_put_u32(b, (uint32_t)s->recipient_n);
    for (size_t i = 0; i < s->recipient_n; i++) {
        buf_put_bytes(b, s->recipients[i].address);
        buf_put_u8(b, (uint8_t)s->recipients[i].delivery);
        buf_put_bytes(b, s->recipients[i].reply);
    }
}

bool submission_read(struct slice value, struct arena *a, struct submission *s_r)
{
    struct reader in = {.in = value};
    bool is_valid = read_u8(&in) == VERSION;
    s_r->undo = read_u8(&in);
    s_r->item = read_u64(&in);
    s_r->details = read_bytes(&in, OBJECT_VALUE_MAX);
    s_r->recipient_n = read_u32(&in);
    if (!is_valid || s_r->undo > SUBMISSION_CANCELED || s_r->recipient_n > RECIPIENTS_MAX)
        return false;
    s_r->recipients = arena_alloc(a, (s_r->recipient_n + 1) * sizeof *s_r->recipients);
    for (size_t i = 0; i < s_r->recipient_n; i++) {
        struct submission_recipient *r = &s_r->recipients[i];
        r->address = read_bytes(&in, OBJECT_VALUE_MAX);
        r->delivery = read_u8(&in);
        r->reply = read_bytes(&in, SUBMISSION_REPLY_MAX);
        is_valid &= r->delivery <= DELIVERY_CANCELED;
    }
    return is_valid && !in.failed && in.in.n == 0;
}

struct slice delayed_destination(uint64_t account, char text_r[DELAYED_DESTINATION_SIZE])
{
    snprintf(text_r, DELAYED_DESTINATION_SIZE, DELAYED_PREFIX "%" PRIu64, account);
    return slice_str(text_r);
}
