#include "protocol/smtp/old_server.h"

#include "protocol/mime/text.h"

#include <inttypes.h>
#include <stdio.h>

static const char field_name[] = "X-Merlion-Old-Server";

void smtp_probe_sender_write(uint64_t cluster, const char *host, char out[SMTP_PROBE_SENDER_MAX])
{
    snprintf(out, SMTP_PROBE_SENDER_MAX, "postmaster+verify-%016" PRIx64 "@%.255s", cluster, host);
}

struct slice smtp_probe_sender_host(uint64_t cluster, struct slice address)
{
    char prefix[SMTP_PROBE_SENDER_MAX];

    smtp_probe_sender_write(cluster, "", prefix);
    return slice_from(address, slice_istarts(address, slice_str(prefix)) ? strlen(prefix) : address.n);
}

/* Anything else would make the message need SMTPUTF8, or could break the field. */
static bool is_printable_ascii(struct slice s)
{
    return slice_is_visible(s, "");
}

void smtp_old_server_field_write(uint64_t cluster, struct slice recipient, struct buf *out)
{
    buf_printf(out, "%s: %016" PRIx64, field_name, cluster);
    if (recipient.n > 0 && is_printable_ascii(recipient)) {
        buf_append_byte(out, ' ');
        buf_append_slice(out, recipient);
    }
    buf_append_str(out, "\r\n");
}

void smtp_old_server_passes_read(uint64_t cluster, struct slice header, struct smtp_old_server_passes *p_r)
{
    struct header_field field;
    char id[17];

    *p_r = (struct smtp_old_server_passes){0};
    snprintf(id, sizeof(id), "%016" PRIx64, cluster);
    for (size_t at = 0; p_r->n < SMTP_OLD_SERVER_PASSES_MAX && header_next(header, &at, &field);)
        if (slice_ieq(field.name, slice_str(field_name)) && slice_istarts(field.value, slice_str(id)))
            p_r->recipients[p_r->n++] = slice_trim(slice_from(field.value, strlen(id)));
}

bool smtp_old_server_loops(const struct smtp_old_server_passes *p, struct slice recipient)
{
    for (unsigned i = 0; i < p->n; i++)
        if (slice_ieq(p->recipients[i], recipient))
            return true;
    return p->n == SMTP_OLD_SERVER_PASSES_MAX;
}
