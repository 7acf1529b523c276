#include "protocol/imap/keepalive.h"

#include "base/hash.h"
#include "protocol/imap/internal.h"

void imap_keepalive_tick(struct session *s, int64_t *round, int64_t quiet_ms)
{
    if (s->blocked)
        return;
    int64_t offset_ms = (int64_t)(checksum64(slice_str(s->user)) % IMAP_KEEPALIVE_MS);
    int64_t last = *round;
    *round = (s->host->now_ms(s->host) + offset_ms) / IMAP_KEEPALIVE_MS;
    if (*round == last || quiet_ms < IMAP_KEEPALIVE_QUIET_MS || s->closing || !imap_of(s)->watching)
        return;
    buf_append_str(&s->out, "* OK Still here\r\n");
    imap_wake(imap_of(s));
}
