#include "node/core/sandbox/channel.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

enum { HEADER_SIZE = 8, FIRST_READ = 32 * 1024 };

static int wait_for(struct channel *c, short events)
{
    int rc = c->before_wait ? c->before_wait(c) : 0;
    if (rc == 0)
        (void)poll(&(struct pollfd){.fd = c->fd, .events = events}, 1, c->before_wait ? CHANNEL_TICK_MS : -1);
    return rc;
}

static struct iovec unsent(struct slice part, size_t *sent)
{
    size_t skip = *sent < part.n ? *sent : part.n;
    *sent -= skip;
    return (struct iovec){(void *)(uintptr_t)slice_from(part, skip).p, part.n - skip};
}

int channel_send(struct channel *c, enum frame_type type, struct slice head, struct slice tail)
{
    uint8_t header[HEADER_SIZE];
    const struct slice parts[3] = {slice_make(header, sizeof header), head, tail};
    int rc = 0;
    put_le32(header, type);
    put_le32(header + 4, (uint32_t)(head.n + tail.n));
    for (size_t sent = 0; rc == 0 && sent < HEADER_SIZE + head.n + tail.n;) {
        struct iovec rest[3];
        for (size_t i = 0, skip = sent; i < 3; i++)
            rest[i] = unsent(parts[i], &skip);
        ssize_t n = sendmsg(c->fd, &(struct msghdr){.msg_iov = rest, .msg_iovlen = 3}, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n >= 0)
            sent += (size_t)n;
        else
            rc = errno == EAGAIN ? wait_for(c, POLLOUT) : ERR_CLOSED;
    }
    return rc;
}

static int fill(struct channel *c, size_t min, size_t max)
{
    while (buf_len(&c->in) < min) {
        int rc = wait_for(c, POLLIN);
        if (rc)
            return rc;
        size_t space = max - buf_len(&c->in);
        ssize_t n = recv(c->fd, buf_reserve(&c->in, space), space, MSG_DONTWAIT);
        if (n == 0 || (n < 0 && errno != EAGAIN))
            return ERR_CLOSED;
        buf_commit(&c->in, n > 0 ? (size_t)n : 0);
    }
    return 0;
}

int channel_receive(struct channel *c, size_t max, uint32_t *type_r, struct slice *payload_r)
{
    buf_clear(&c->in);
    int rc = fill(c, HEADER_SIZE, FIRST_READ);
    if (rc)
        return rc;
    struct reader header = {.in = buf_slice(&c->in)};
    *type_r = read_u32(&header);
    size_t n = read_u32(&header);
    if (n > max || header.in.n > n)
        return ERR_PROTOCOL;
    rc = fill(c, HEADER_SIZE + n, HEADER_SIZE + n);
    *payload_r = slice_from(buf_slice(&c->in), HEADER_SIZE);
    return rc;
}
