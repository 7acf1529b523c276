#include "node/transport/outbound/queue/deliver/conversion.h"

#include "protocol/dkim/dkim.h"
#include "protocol/mime/binary.h"
#include "protocol/mime/fold.h"
#include "protocol/mime/text.h"

struct conversion {
    size_t skip, skipped;
    struct mime_binary_scanner *scanner;
    const struct mime_binary_plan *plan; /* the scanner's */
    struct mime_binary_encoder *encoder;
};

void line_meter_feed(struct line_meter *m, struct slice in)
{
    while (in.n > 0 && !m->may_be_long) {
        size_t n = slice_find(in, '\n');
        m->may_be_long = m->line_n + n > MIME_LINE_MAX;
        m->line_n = n < in.n ? 0 : m->line_n + n;
        in = slice_from(in, n + 1);
    }
}

static enum mime_signed covered_by_signatures(struct slice header)
{
    AUTO_BUF folded = {};

    if (!dkim_is_signed(header))
        return MIME_SIGNED_NOTHING;
    header_fold(header, &folded);
    bool survive = dkim_signatures_survive(header, buf_slice(&folded));
    return survive ? MIME_SIGNED_BODY : MIME_SIGNED_ALL;
}

struct conversion *conversion_new(struct slice beginning, size_t skip, bool seven_bit)
{
    struct conversion *c = mem_zalloc(sizeof *c);
    struct slice message = slice_from(beginning, skip);

    c->skip = skip;
    c->scanner = mime_binary_scanner_new_outbound(seven_bit,
                                                  covered_by_signatures(slice_first(message, header_length(message))));
    return c;
}

void conversion_free(struct conversion **cp)
{
    struct conversion *c = PTR_TAKE(*cp);
    if (!c)
        return;
    mime_binary_encoder_free(&c->encoder);
    mime_binary_scanner_free(&c->scanner);
    mem_free(c);
}

void conversion_scan(struct conversion *c, struct slice in)
{
    size_t n = slice_first(in, c->skip - c->skipped).n;

    c->skipped += n;
    mime_binary_scanner_feed(c->scanner, slice_from(in, n));
}

bool conversion_scan_end(struct conversion *c, bool *stays_8bit_r)
{
    c->plan = mime_binary_scanner_end(c->scanner);
    *stays_8bit_r = c->plan->incomplete;
    return c->plan->n > 0 && !c->plan->incomplete;
}

void conversion_feed(struct conversion *c, struct slice in, struct buf *out)
{
    if (!c->encoder)
        c->encoder = mime_binary_encoder_new(c->plan, c->skip, c->plan->header_n);
    mime_binary_encoder_feed(c->encoder, in, out);
}

void conversion_rewind(struct conversion *c)
{
    mime_binary_encoder_free(&c->encoder);
}
