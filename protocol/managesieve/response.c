/* ManageSieve responses and capabilities (RFC 5804 1.2, 1.7 and 4). */
#include "protocol/managesieve/internal.h"

#include "base/text.h"
#include "base/utf8.h"
#include "protocol/request_outcome.h"
#include "protocol/sieve/sieve.h"

void managesieve_literal_write(struct buf *out, struct slice text)
{
    buf_printf(out, "{%zu}\r\n", text.n);
    buf_append_slice(out, text);
}

void managesieve_string_write(struct buf *out, struct slice text)
{
    if (text.n > MANAGESIEVE_QUOTED_MAX || line_has_bare(text) || slice_has(text, 0) || !utf8_valid(text)) {
        managesieve_literal_write(out, text);
        return;
    }
    buf_append_quoted(out, text);
}

void managesieve_response_write(struct buf *out, const char *status, const char *code, struct slice text)
{
    buf_printf(out, "%s ", status);
    if (code)
        buf_printf(out, "(%s) ", code);
    managesieve_string_write(out, text);
    buf_append_str(out, "\r\n");
}

void managesieve_ok(struct managesieve *m, const char *text)
{
    managesieve_response_write(&m->session.out, "OK", NULL, slice_str(text));
    request_report_of_user(&m->session, REQUEST_SERVED);
    managesieve_command_end(m);
}

void managesieve_no(struct managesieve *m, const char *code, const char *text)
{
    managesieve_response_write(&m->session.out, "NO", code, slice_str(text));
    if (code && strcmp(code, "TRYLATER") == 0)
        request_report_of_user(&m->session, REQUEST_FAILED);
    managesieve_command_end(m);
}

void managesieve_bye(struct managesieve *m, const char *code, const char *text)
{
    managesieve_response_write(&m->session.out, "BYE", code, slice_str(text));
    managesieve_move(m, MANAGESIEVE_CLOSING);
}

static void capability_write(struct buf *out, const char *name, const char *value)
{
    buf_printf(out, "\"%s\" ", name);
    managesieve_string_write(out, slice_str(value));
    buf_append_str(out, "\r\n");
}

void managesieve_capabilities_write(struct managesieve *m)
{
    struct session *s = &m->session;

    capability_write(&s->out, "IMPLEMENTATION", "Merlion " MERLION_VERSION);
    capability_write(&s->out, "SIEVE", sieve_capabilities());
    capability_write(&s->out, "NOTIFY", SIEVE_NOTIFY_METHODS);
    buf_printf(&s->out, "\"MAXREDIRECTS\" \"%u\"\r\n", s->backend->sieve->redirects_max(s->backend));
    capability_write(&s->out, "SASL",
                     managesieve_password_allowed(m) ? sasl_mechanisms(backend_accepts_tokens(s->backend)) : "");
    if (s->peer.tls_available && !s->peer.tls)
        buf_append_str(&s->out, "\"STARTTLS\"\r\n");
    if (managesieve_logged_in(m))
        capability_write(&s->out, "OWNER", s->user);
    buf_append_str(&s->out, "\"UNAUTHENTICATE\"\r\n");
    capability_write(&s->out, "VERSION", "1.0");
}
