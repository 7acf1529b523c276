#include "node/transfer/import/internal.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

enum { READ_MAX = 256 * 1024 };

static int receive(struct import_stream *s)
{
    ssize_t n;
    do
        n = recv(s->fd, buf_reserve(&s->in, READ_MAX), READ_MAX, 0);
    while (n < 0 && errno == EINTR);
    if (n <= 0)
        return ERR_CLOSED;
    buf_commit(&s->in, (size_t)n);
    return 0;
}

int stream_line(struct import_stream *s, json_t **line_r)
{
    int64_t n;
    int rc;
    *line_r = NULL;
    while ((n = admin_line_find(buf_slice(&s->in))) == 0)
        if ((rc = receive(s)) != 0)
            return rc;
    if (n < 0)
        return ERR_TOOBIG;
    *line_r = admin_object_parse(slice_first(buf_slice(&s->in), (size_t)n));
    buf_consume(&s->in, (size_t)n);
    return *line_r ? 0 : ERR_PROTOCOL;
}

int stream_octets(struct import_stream *s, size_t n, struct slice *octets_r)
{
    while (buf_len(&s->in) < n)
        if (receive(s) != 0)
            return ERR_CLOSED;
    *octets_r = slice_first(buf_slice(&s->in), n);
    return 0;
}

static int send_all(struct import_stream *s, struct buf *line)
{
    struct slice left = buf_slice(line);
    while (left.n) {
        ssize_t n = send(s->fd, left.p, left.n, MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            break;
        left = slice_from(left, (size_t)n);
    }
    buf_close(line);
    return left.n ? ERR_CLOSED : 0;
}

int stream_answer(struct import_stream *s, json_t *data)
{
    struct buf line = {0};
    admin_ok_write(data, &line);
    json_decref(data);
    return send_all(s, &line);
}

int stream_progress(struct import_stream *s)
{
    struct buf line = {0};
    admin_progress_write(json_object(), &line);
    return send_all(s, &line);
}

int stream_refuse(struct import_stream *s, int code, const char *text)
{
    struct buf line = {0};
    admin_error_write(code, text[0] ? text : err_text(code), NULL, &line);
    return send_all(s, &line);
}
