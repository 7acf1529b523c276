/* X-Original-To: the alias or catch-all address that a copy came to. The session's thread.
 *
 * All copies share one stored message, which can thus name only a sole recipient. With several, an address that is not in To or Cc
 * needs a version of its own (node/transport/delivery/sieve/plan.c). These versions have a budget. */
#include "protocol/smtp/internal.h"

#include "protocol/mime/address.h"
#include "protocol/mime/text.h"

enum { VERSIONS_BYTES_MAX = 1 << 20, SHOWN_MAX = 200 /* addresses that are read from the header */ };

void smtp_original_to_write(const struct smtp *m, struct buf *out)
{
    if (m->tx.recipient_n == 1 && m->tx.recipients[0].is_alias)
        buf_printf(out, ORIGINAL_TO_FORMAT, m->tx.recipients[0].address);
}

struct shown {
    struct smtp_transaction *tx;
    unsigned n;
};

static bool shown_add(void *arg, const struct mime_address *a)
{
    struct shown *s = arg;
    for (struct smtp_recipient *r = s->tx->recipients; r < s->tx->recipients + s->tx->recipient_n; r++) {
        const struct slice address = slice_str(r->is_alias ? r->address : "");
        const size_t at = slice_find(address, '@');
        r->is_shown |=
            slice_ieq(slice_first(address, at), a->mailbox) && slice_ieq(slice_from(address, at + 1), a->host);
    }
    return ++s->n < SHOWN_MAX;
}

void smtp_original_to_header_read(struct smtp *m, struct slice header)
{
    struct shown shown = {.tx = &m->tx};
    struct header_field field;
    AUTO_BUF line = {};
    bool has_alias = false;
    for (size_t i = 0; i < m->tx.recipient_n && m->tx.recipient_n > 1; i++)
        has_alias |= m->tx.recipients[i].is_alias;
    for (size_t at = 0; has_alias && shown.n < SHOWN_MAX && header_next(header, &at, &field);)
        if (slice_ieq(field.name, SLICE_LITERAL("To")) || slice_ieq(field.name, SLICE_LITERAL("Cc"))) {
            buf_clear(&line);
            header_unfold(field.value, &line);
            mime_address_each_repaired(buf_slice(&line), shown_add, &shown);
        }
}

void smtp_original_to_targets_mark(struct smtp *m)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < m->tx.recipient_n && m->tx.recipient_n > 1; i++) {
        const struct smtp_recipient *r = &m->tx.recipients[i];
        if (!r->is_alias || r->is_shown)
            continue;
        bytes += m->content.repair.size;
        for (size_t k = 0; k < r->n && bytes <= VERSIONS_BYTES_MAX; k++)
            m->envelope.targets[smtp_target_index(m, m->tx.accounts[r->first + k])].needs_original = true;
    }
}
