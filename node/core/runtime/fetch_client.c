/* Drives a libcurl multi handle from a libuv loop (libcurl-multi(3), the socket interface), on that loop's thread. */
#include "node/core/runtime/fetch_internal.h"

#include "base/mem.h"
#include "base/task.h"
#include "io/loop.h"

struct watched_socket {
    struct list link;
    struct fetch_client *client;
    uv_poll_t poll;
    int fd;
    int events; /* that libcurl waits for */
};

/* Lets libcurl work, and reports the transfers that it has finished. A `done` callback may free the client. */
static void drive(struct fetch_client *c, curl_socket_t fd, int events)
{
    int n;
    curl_multi_socket_action(c->multi, fd, events, &n);
    for (const CURLMsg *m; c->multi && (m = curl_multi_info_read(c->multi, &n));) {
        char *transfer = NULL;
        curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &transfer);
        if (m->msg == CURLMSG_DONE)
            fetch_finish((void *)transfer, m->data.result);
    }
}

/* ---- sockets ---- */

static void socket_ready(uv_poll_t *poll, int status, int events)
{
    struct watched_socket *s = poll->data;
    /* libuv stops polling after an error. libcurl learns the cause by using the socket, and can still read a response that
     * arrived before a reset. */
    if (status < 0) {
        events = UV_READABLE | s->events;
        uv_poll_start(poll, s->events, socket_ready);
    }
    drive(s->client, s->fd,
          (events & UV_READABLE ? CURL_CSELECT_IN : 0) | (events & UV_WRITABLE ? CURL_CSELECT_OUT : 0));
}

static void socket_unwatch(struct watched_socket *s)
{
    list_remove(&s->link);
    uv_close((uv_handle_t *)&s->poll, loop_free_data);
}

/* NULL if the kernel refuses. The request then ends at its deadline; an error for libcurl would end all requests. */
static struct watched_socket *socket_watch(struct fetch_client *c, int fd)
{
    struct watched_socket *s = mem_zalloc(sizeof *s);
    if (uv_poll_init(c->timer.loop, &s->poll, fd) < 0) {
        mem_free(s);
        return NULL;
    }
    s->client = c;
    s->fd = fd;
    s->poll.data = s;
    list_append(&c->sockets, &s->link);
    curl_multi_assign(c->multi, fd, s);
    return s;
}

static int socket_changed(CURL *, curl_socket_t fd, int what, void *client, void *watched)
{
    struct watched_socket *s = watched;
    if (what == CURL_POLL_REMOVE) {
        if (s)
            socket_unwatch(s);
        return 0;
    }
    if (!s)
        s = socket_watch(client, fd);
    if (s) {
        s->events = (what & CURL_POLL_IN ? UV_READABLE : 0) | (what & CURL_POLL_OUT ? UV_WRITABLE : 0);
        uv_poll_start(&s->poll, s->events, socket_ready);
    }
    return 0;
}

/* libcurl may close the socket of a failed connection attempt, and get the same descriptor for the next address, without
 * reporting a change. epoll has forgotten the descriptor by then, so it is registered again. */
void fetch_client_socket_opened(struct fetch_client *c, int fd)
{
    LIST_EACH_OF(struct watched_socket, s, &c->sockets, link) {
        if (s->fd == fd) {
            uv_poll_stop(&s->poll);
            uv_poll_start(&s->poll, s->events, socket_ready);
        }
    }
}

/* ---- the timer ---- */

static void timer_expired(uv_timer_t *timer)
{
    drive(timer->data, CURL_SOCKET_TIMEOUT, 0);
}

static int timer_changed(CURLM *, long ms, void *client)
{
    struct fetch_client *c = client;
    if (ms < 0)
        uv_timer_stop(&c->timer);
    else
        uv_timer_start(&c->timer, timer_expired, (uint64_t)ms, 0);
    return 0;
}

/* ---- the client ---- */

struct fetch_client *fetch_client_new(uv_loop_t *loop)
{
    ENSURE(!libcurl_load());
    struct fetch_client *c = mem_zalloc(sizeof *c);
    c->multi = curl_multi_init();
    if (!c->multi)
        mem_lacking(0);
    list_init(&c->transfers);
    list_init(&c->sockets);
    loop_timer_init(loop, &c->timer, c);
    curl_multi_setopt(c->multi, CURLMOPT_SOCKETFUNCTION, socket_changed);
    curl_multi_setopt(c->multi, CURLMOPT_SOCKETDATA, c);
    curl_multi_setopt(c->multi, CURLMOPT_TIMERFUNCTION, timer_changed);
    curl_multi_setopt(c->multi, CURLMOPT_TIMERDATA, c);
    return c;
}

void fetch_client_free(struct fetch_client **client)
{
    struct fetch_client *c = PTR_TAKE(*client);
    if (!c)
        return;
    LIST_EACH(it, next, &c->transfers)
        fetch_cancel(container_of(it, struct fetch_transfer, link)->request);
    curl_multi_cleanup(c->multi);
    c->multi = NULL;
    LIST_EACH(it, next, &c->sockets)
        socket_unwatch(container_of(it, struct watched_socket, link));
    uv_close((uv_handle_t *)&c->timer, loop_free_data);
}
