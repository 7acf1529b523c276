#include "protocol/smtp/trace.h"

#include "base/hash.h"
#include "protocol/mime/date.h"
#include "protocol/mime/line_scan.h"
#include "protocol/mime/text.h"

#include <inttypes.h>
#include <stdio.h>

void smtp_with_name(const struct smtp_with *w, char name_r[16])
{
    const char *base = w->lmtp ? (w->utf8 ? "UTF8LMTP" : "LMTP")
                               : (w->utf8       ? "UTF8SMTP"
                                  : w->extended ? "ESMTP"
                                                : "SMTP");
    size_t n = strlen(base);

    memcpy(name_r, base, n + 1);
    /* RFC 3848 names the suffixes for the extended protocols only. */
    if (!w->extended && !w->lmtp && !w->utf8)
        return;
    if (w->tls)
        name_r[n++] = 'S';
    if (w->auth)
        name_r[n++] = 'A';
    name_r[n] = '\0';
}

void smtp_return_path_write(const char *sender, struct buf *out)
{
    buf_printf(out, "Return-Path: <%s>\r\n", sender);
}

/* What a client says of itself goes into the header only as far as it cannot be mistaken for more. */
static void helo_write(const char *helo, struct buf *out)
{
    for (; *helo; helo++) {
        uint8_t c = (uint8_t)*helo;
        buf_append_byte(out, ascii_is_alnum(c) || ascii_is_in(c, "-._:[]") ? c : '?');
    }
}

void smtp_received_write(const struct smtp_trace *t, struct buf *out)
{
    const struct session_peer *peer = t->peer;

    buf_append_str(out, "Received: from ");
    helo_write(t->hides_client ? "authenticated-user" : t->helo[0] ? t->helo : "unknown", out);
    if (peer->address[0] && !t->hides_client)
        buf_printf(out, " ([%s%s])", strchr(peer->address, ':') ? "IPv6:" : "", peer->address);
    if (peer->tls && peer->tls_version[0])
        buf_printf(out, "\r\n\t(using %s with cipher %s)", peer->tls_version, peer->tls_cipher);
    buf_printf(out, "\r\n\tby %s (Merlion) with %s id %s", peer->local_name, t->with, t->id);
    if (t->for_only && !line_scan_has_8bit(slice_str(t->for_only)))
        buf_printf(out, "\r\n\tfor <%s>", t->for_only);
    buf_append_str(out, ";\r\n\t");
    mime_date_write(t->now_ms, 0, out);
    buf_append_str(out, "\r\n");
}

void smtp_date_field_write(int64_t now_ms, struct buf *out)
{
    buf_append_str(out, "Date: ");
    mime_date_write(now_ms, 0, out);
    buf_append_str(out, "\r\n");
}

void smtp_message_id_write(int64_t now_ms, const char *host, struct buf *out)
{
    uint64_t random;

    random_bytes(&random, sizeof(random));
    buf_printf(out, "Message-ID: <%" PRIx64 ".%016" PRIx64 "@%s>\r\n", (uint64_t)now_ms, random, host);
}

static bool has_identifier(struct slice value)
{
    for (size_t i = 0; i < value.n; i++)
        if (!strchr("<> \t\r\n", value.p[i]))
            return true;
    return false;
}

static void logged_id_set(struct smtp_header_facts *f, struct slice value)
{
    AUTO_BUF line = {};

    header_unfold(value, &line);
    struct slice id = slice_first(slice_trim(buf_slice(&line)), SMTP_LOGGED_MESSAGE_ID_MAX);
    snprintf(f->logged_id, sizeof(f->logged_id), "%.*s", (int)id.n, id.n ? (const char *)id.p : "");
}

void smtp_header_look(struct slice message, struct smtp_header_facts *f_r)
{
    struct slice header = slice_first(message, header_length(message));
    struct header_field field;
    size_t at = 0;

    *f_r = (struct smtp_header_facts){0};
    while (header_next(header, &at, &field)) {
        if (slice_ieq(field.name, SLICE_LITERAL("Received")))
            f_r->received++;
        else if (slice_ieq(field.name, SLICE_LITERAL("Date")))
            f_r->date = true;
        else if (slice_ieq(field.name, SLICE_LITERAL("Message-ID"))) {
            if (!f_r->message_id)
                logged_id_set(f_r, field.value);
            f_r->message_id = true;
            f_r->identified |= has_identifier(field.value);
        }
    }
}
