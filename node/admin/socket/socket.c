/* The admin socket: a Unix socket that carries mailctl's requests and their results, one JSON object a line
 * (protocol/admin/codec.h). Main thread. */
#include "node/admin/socket/socket.h"

#include "base/list.h"
#include "node/admin/transport.h"

#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CONNECTIONS_MAX = 64 };

struct admin {
    struct admin_host host;
    uv_pipe_t pipe;
    struct list connections;
    unsigned connection_n;
    char path[108];
    bool closing;
};

struct admin_connection {
    struct list item;
    struct admin *admin;
    uv_pipe_t pipe;
    struct buf in;
    struct admin_client client;
    bool dispatching; /* in connection_next: an immediate result does not recurse */
    char chunk[4096];
};

static void connection_next(struct admin_connection *c);

/* ---- connections ---- */

static void connection_freed(uv_handle_t *h)
{
    struct admin_connection *c = h->data;
    buf_close(&c->in);
    mem_free(c);
}

static void connection_close(struct admin_connection *c)
{
    if (uv_is_closing((uv_handle_t *)&c->pipe))
        return;
    admin_client_close(&c->client);
    list_remove(&c->item);
    c->admin->connection_n--;
    uv_close((uv_handle_t *)&c->pipe, connection_freed);
}

struct write_request {
    uv_write_t uv;
    struct buf line;
};

static void write_done(uv_write_t *w, int status)
{
    struct write_request *r = container_of(w, struct write_request, uv);
    (void)status; /* a reader that is gone shows up in read */
    buf_close(&r->line);
    mem_free(r);
}

/* Takes over the line. */
static void connection_write(struct admin_connection *c, struct buf *line)
{
    struct write_request *r = mem_zalloc(sizeof *r);
    r->line = *line;
    struct slice s = buf_slice(&r->line);
    uv_buf_t out = uv_buf_init((char *)s.p, (unsigned)s.n);
    if (uv_write(&r->uv, (uv_stream_t *)&c->pipe, &out, 1, write_done))
        write_done(&r->uv, 0);
}

static void connection_alloc(uv_handle_t *h, size_t, uv_buf_t *out)
{
    struct admin_connection *c = h->data;
    *out = uv_buf_init(c->chunk, sizeof c->chunk);
}

static void connection_read(uv_stream_t *s, ssize_t n, const uv_buf_t *)
{
    struct admin_connection *c = s->data;
    if (n < 0) {
        connection_close(c);
        return;
    }
    buf_append(&c->in, c->chunk, (size_t)n);
    mem_wipe(c->chunk, (size_t)n); /* passwords pass through */
    if (buf_len(&c->in) > ADMIN_LINE_MAX + sizeof c->chunk)
        connection_close(c);
    else
        connection_next(c);
}

/* ---- the transport ---- */

static void send_ok(struct admin_client *client, json_t *data)
{
    struct admin_connection *c = container_of(client, struct admin_connection, client);
    struct buf line = {0};
    admin_ok_write(data, &line);
    connection_write(c, &line);
    connection_next(c);
}

static void send_error(struct admin_client *client, int code, const char *text, const char *hint)
{
    struct admin_connection *c = container_of(client, struct admin_connection, client);
    struct buf line = {0};
    admin_error_write(code, text, hint, &line);
    connection_write(c, &line);
    connection_next(c);
}

static void send_progress(struct admin_client *client, json_t *progress)
{
    struct buf line = {0};
    admin_progress_write(json_incref(progress), &line);
    connection_write(container_of(client, struct admin_connection, client), &line);
}

static int take_stream(struct admin_client *client, struct buf *read_r)
{
    struct admin_connection *connection = container_of(client, struct admin_connection, client);
    uv_os_fd_t theirs;
    int fd = -1;
    if (uv_fileno((uv_handle_t *)&connection->pipe, &theirs) == 0)
        fd = fcntl(theirs, F_DUPFD_CLOEXEC, 0);
    *read_r = connection->in;
    connection->in = (struct buf){0};
    connection_close(connection);
    if (fd >= 0)
        fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) & ~O_NONBLOCK); /* the loop has let go of it */
    return fd;
}

static const struct admin_transport transport = {
    .ok = send_ok, .error = send_error, .progress = send_progress, .take_stream = take_stream};

/* ---- requests ---- */

/* The socket is for root and the node's own user, so no directory elsewhere is asked for a name. */
static void user_name(const struct admin_connection *c, char *out, size_t n)
{
    struct ucred peer;
    socklen_t size = sizeof peer;
    struct passwd entry, *found = NULL;
    char text[1024];
    uv_os_fd_t fd;
    if (uv_fileno((const uv_handle_t *)&c->pipe, &fd) || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size))
        return;
    if (getpwuid_r(peer.uid, &entry, text, sizeof text, &found) == 0 && found)
        snprintf(out, n, "%s", found->pw_name);
    else
        snprintf(out, n, "%u", peer.uid);
}

static void request_run(struct admin_connection *c, size_t n)
{
    struct admin_request request;
    struct err_detail detail = {0};
    char user[ADMIN_ACTOR_MAX] = "";
    int r = admin_request_parse(slice_first(buf_slice(&c->in), n), &request, &detail);
    mem_wipe((void *)buf_slice(&c->in).p, n);
    buf_consume(&c->in, n);
    if (r) {
        send_error(&c->client, r, detail.text, ADMIN_USAGE_HINT);
        return;
    }
    user_name(c, user, sizeof user);
    struct principal actor;
    principal_init_local(&actor, user);
    admin_run(&c->admin->host, &c->client, &actor, &request);
}

/* Requests are answered in order. */
static void connection_next(struct admin_connection *c)
{
    if (c->dispatching)
        return;
    c->dispatching = true;
    while (!c->client.call && !uv_is_closing((uv_handle_t *)&c->pipe)) {
        int64_t n = admin_line_find(buf_slice(&c->in));
        if (n == 0)
            break;
        if (n < 0)
            connection_close(c);
        else
            request_run(c, (size_t)n);
    }
    c->dispatching = false;
}

/* ---- the socket ---- */

static void accepted(uv_stream_t *server, int status)
{
    struct admin *a = server->data;
    if (status || a->closing)
        return;
    struct admin_connection *c = mem_zalloc(sizeof *c);
    c->admin = a;
    c->client.transport = &transport;
    uv_pipe_init(server->loop, &c->pipe, 0);
    c->pipe.data = c;
    list_append(&a->connections, &c->item);
    a->connection_n++;
    if (uv_accept(server, (uv_stream_t *)&c->pipe) || a->connection_n > CONNECTIONS_MAX ||
        uv_read_start((uv_stream_t *)&c->pipe, connection_alloc, connection_read))
        connection_close(c);
}

int admin_listen(const struct admin_host *h, const char *path, struct admin **a_r, struct err_detail *e)
{
    struct admin *a = mem_zalloc(sizeof *a);
    a->host = *h;
    list_init(&a->connections);
    if (strlen(path) >= sizeof a->path) {
        mem_free(a);
        return err_set(e, ERR_TOOBIG, "admin socket path %s is longer than %zu characters", path, sizeof a->path - 1);
    }
    snprintf(a->path, sizeof a->path, "%s", path);
    uv_pipe_init(&h->loop->uv, &a->pipe, 0);
    a->pipe.data = a;
    unlink(path); /* only one maild may use a data folder (its lock says so), so a socket left there is stale */
    mode_t old = umask(0177);
    int r = uv_pipe_bind(&a->pipe, path);
    umask(old);
    if (r == 0)
        r = uv_listen((uv_stream_t *)&a->pipe, 16, accepted);
    *a_r = a;
    return r ? err_set(e, ERR_IO, "admin socket %s: %s", path, uv_strerror(r)) : 0;
}

void admin_close(struct admin **ap)
{
    struct admin *a = PTR_TAKE(*ap);
    if (!a)
        return;
    a->closing = true;
    LIST_EACH(item, tmp, &a->connections)
        connection_close(container_of(item, struct admin_connection, item));
    unlink(a->path);
    uv_close((uv_handle_t *)&a->pipe, loop_free_data);
}
