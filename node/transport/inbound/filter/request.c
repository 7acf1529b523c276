#include "node/transport/inbound/filter/request.h"

#include <ctype.h>

/* A line in the request is never more than one, whatever a client called itself. */
static void field(struct buf *out, const char *name, struct slice value)
{
    if (value.n == 0)
        return;
    buf_printf(out, "%s: ", name);
    for (size_t i = 0; i < value.n; i++)
        buf_append_byte(out, value.p[i] < ' ' || value.p[i] == 0x7f ? '?' : value.p[i]);
    buf_append_str(out, "\r\n");
}

void filter_envelope_write(const struct filter_mail *m, struct buf *out)
{
    field(out, "IP", slice_str(m->client));
    field(out, "Hostname", slice_str(m->client_name));
    if (m->user)
        field(out, "User", slice_str(m->user));
    field(out, "Helo", slice_str(m->helo));
    field(out, "From", m->sender[0] ? slice_str(m->sender) : SLICE_LITERAL("<>"));
    for (unsigned i = 0; i < m->recipient_n && i < FILTER_RECIPIENTS_MAX; i++)
        field(out, "Rcpt", m->recipients[i]);
    field(out, "Queue-Id", slice_str(m->id));
}

/* From an address of documentation, as a filter may trust those that are near, and look at nothing then. */
struct filter_mail filter_probe_mail(void)
{
    static const struct slice recipient = {(const uint8_t *)"postmaster@mail.invalid", 23};
    return (struct filter_mail){.client = "192.0.2.1",
                                .client_name = "",
                                .helo = "mail.invalid",
                                .sender = "postmaster@mail.invalid",
                                .id = "probe",
                                .recipients = &recipient,
                                .recipient_n = 1};
}

static const char part_field[] = "content-type";

void filter_parts_feed(struct filter_parts *p, struct slice octets)
{
    for (size_t i = 0; i < octets.n; i++) {
        uint8_t c = octets.p[i];
        if (p->within) { /* to the line's end */
            i += slice_find(slice_from(octets, i), '\n');
            p->within = i >= octets.n;
            p->matched = 0;
        } else if (tolower(c) == (uint8_t)part_field[p->matched]) {
            p->within = ++p->matched == sizeof part_field - 1;
            p->n += p->within;
        } else {
            p->within = c != '\n';
            p->matched = 0;
        }
    }
}
