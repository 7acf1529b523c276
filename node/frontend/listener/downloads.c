#include "node/frontend/listener/downloads.h"

#include "node/frontend/listener/internal.h"

void listeners_count_downloads(struct listeners *l, void (*count)(void *arg, uint64_t account, uint64_t bytes))
{
    l->count_download = count;
}

void conn_download_flush(struct conn *c)
{
    enum listener_protocol p = c->listener->config.protocol;
    if (c->unflushed && c->counted_account && c->all->count_download && (p == LISTENER_IMAP || p == LISTENER_POP3))
        c->all->count_download(c->all->options.arg, c->counted_account, c->unflushed);
    c->unflushed = 0;
}
