#include "protocol/smtp/origin.h"

#include "base/auto.h"
#include "base/hash.h"
#include "base/mem.h"

#include <stdio.h>

void smtp_origin_write(const struct smtp_origin *o, struct buf *out)
{
    AUTO_BUF plain = {};
    buf_put_u8(&plain, (uint8_t)o->kind);
    buf_put_u8(&plain, (uint8_t)o->verdict.result);
    buf_put_bytes(&plain, slice_str(o->submitter));
    buf_put_bytes(&plain, slice_str(o->verdict.signers));
    buf_put_u8(&plain, o->is_forward);
    buf_put_u64(&plain, (uint64_t)o->age_ms);
    AUTO_FREE char *text = mem_alloc(2 * buf_len(&plain) + 1);
    hex_encode(buf_slice(&plain), text);
    buf_printf(out, " " SMTP_ORIGIN "=%s", text);
}

bool smtp_origin_parse(struct slice value, struct smtp_origin *o_r)
{
    AUTO_FREE uint8_t *plain = mem_alloc(value.n / 2 + 1);
    struct reader in = {.in = slice_make(plain, hex_decode(value, plain, value.n / 2) == 0 ? value.n / 2 : 0)};
    const uint8_t kind = read_u8(&in), result = read_u8(&in);
    const struct slice submitter = read_bytes(&in, SMTP_ADDRESS_MAX);
    struct slice signers = read_bytes(&in, VERDICT_SIGNERS_MAX);
    const bool is_valid = !in.failed;
    *o_r = (struct smtp_origin){0};
    if (is_valid && kind != SMTP_ORIGIN_UNKNOWN && kind < SMTP_ORIGIN_KINDS) {
        o_r->kind = kind;
        o_r->verdict.result = result < VERDICT_RESULTS ? result : VERDICT_UNKNOWN;
        snprintf(o_r->submitter, sizeof o_r->submitter, "%.*s", (int)submitter.n, (const char *)submitter.p);
        while (signers.n > 0)
            verdict_signer_add(&o_r->verdict, slice_word(&signers));
        o_r->is_forward = read_u8(&in) == 1;
        o_r->age_ms = (int64_t)(read_u64(&in) & INT64_MAX);
    }
    return is_valid;
}
