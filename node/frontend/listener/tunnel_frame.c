#include "node/frontend/listener/tunnel_frame.h"

#include <arpa/inet.h>

enum { VERSION = 1, CONTEXT_MAX = 1024, FLAG_TLS = 1, FLAG_BEARER = 2, FLAG_EXTENDED = 4 };

struct tunnel_header tunnel_header_make(enum tunnel_type type, size_t value)
{
    struct tunnel_header h = {{(uint8_t)type}};
    put_le32(h.bytes + 1, (uint32_t)value);
    return h;
}

void tunnel_open_write(struct buf *out, const struct session_peer *client, const struct handover *login)
{
    struct buf b = {0};
    buf_put_u8(&b, VERSION);
    buf_put_u8(&b, (uint8_t)((client->tls ? FLAG_TLS : 0) | (login->bearer ? FLAG_BEARER : 0) |
                             (login->extended ? FLAG_EXTENDED : 0)));
    buf_put_u16(&b, client->port);
    buf_put_bytes(&b, slice_str(client->address));
    buf_put_bytes(&b, slice_str(client->tls_version));
    buf_put_bytes(&b, slice_str(client->tls_cipher));
    buf_put_bytes(&b, login->context);
    buf_put_bytes(&b, login->user);
    buf_put_bytes(&b, login->secret);
    buf_put_u8(out, TUNNEL_OPEN);
    buf_put_bytes(out, buf_slice(&b));
    buf_wipe(&b);
}

/* These end up in logs, responses and Received fields. */
static struct slice word_read(struct reader *r, size_t max)
{
    struct slice word = read_bytes(r, max);
    for (size_t i = 0; i < word.n; i++)
        r->failed |= word.p[i] <= ' ' || word.p[i] == 127;
    return word;
}

static void word_copy(struct reader *r, char *out, size_t size)
{
    slice_copy(out, size, word_read(r, size - 1));
}

bool tunnel_open_read(struct slice payload, struct session_peer *client_r, struct handover *login_r)
{
    struct reader r = {.in = payload};
    struct in6_addr address;
    uint8_t version = read_u8(&r);
    uint8_t flags = read_u8(&r);
    *client_r = (struct session_peer){.tls = flags & FLAG_TLS, .port = read_u16(&r)};
    *login_r = (struct handover){.bearer = flags & FLAG_BEARER, .extended = flags & FLAG_EXTENDED};
    word_copy(&r, client_r->address, sizeof client_r->address);
    word_copy(&r, client_r->tls_version, sizeof client_r->tls_version);
    word_copy(&r, client_r->tls_cipher, sizeof client_r->tls_cipher);
    login_r->context = word_read(&r, CONTEXT_MAX);
    login_r->user = read_bytes(&r, TUNNEL_OPEN_MAX);
    login_r->secret = read_bytes(&r, TUNNEL_OPEN_MAX);
    return !r.failed && version == VERSION &&
           inet_pton(strchr(client_r->address, ':') ? AF_INET6 : AF_INET, client_r->address, &address) == 1;
}
