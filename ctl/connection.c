#include "ctl/connection.h"

#include "base/json.h"
#include "base/mem.h"
#include "ctl/remote.h"
#include "protocol/admin/former_names.h"

#include <errno.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static int connect_failed(const char *path, int error, struct err_detail *detail)
{
    const char *advice = "";

    if (error == EACCES || error == EPERM)
        return err_set(detail, ERR_DENIED, "%s: %s: run mailctl as root or as maild's user", path, strerror(error));
    if (error == ENOENT || error == ECONNREFUSED)
        advice = ": is maild running? Start it (on a new machine: merlion-setup), or specify its socket with --socket";
    return err_set(detail, ERR_UNAVAILABLE, "%s: %s%s", path, strerror(error), advice);
}

/* No answer names maild's release. This request is invalid, so it runs nothing, and only releases before 0.8.0 do not know its verb. */
static int release_check(struct connection *c, struct err_detail *detail)
{
    static _Atomic bool has_passed;
    AUTO(admin_answer) a = {};
    if (has_passed)
        return 0;
    (void)connection_send(c, SLICE_LITERAL("{\"verb\":\"node turn status\",\"args\":{\"release check\":true}}\n"));
    int rc = connection_answer(c, &a, detail);
    if (rc == ERR_UNAVAILABLE)
        err_set(detail, rc, "maild does not answer, so the command was not sent");
    else if (rc == 0 && a.code == ERR_NOTFOUND)
        rc =
            err_set(detail, ERR_PROTOCOL,
                    "maild runs a release before 0.8.0, which is too old for this mailctl: use that release's mailctl, "
                    "or upgrade with all nodes stopped (docs/runbooks/upgrade-and-rollback.md)");
    has_passed = rc == 0;
    if (rc)
        connection_close(c);
    return rc;
}

int connection_open(struct connection *c, const struct options *o, unsigned timeout_s, struct err_detail *detail)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *path = o->socket;

    *c = (struct connection){.fd = -1, .timeout_s = timeout_s};
    if (o->server)
        return remote_open(c, o, detail);
    if (strlen(path) >= sizeof(address.sun_path))
        return err_set(detail, ERR_INVALID, "%s: socket path is too long", path);
    memcpy(address.sun_path, path, strlen(path) + 1);
    c->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (c->fd < 0)
        return connect_failed(path, errno, detail);
    if (connect(c->fd, (const struct sockaddr *)(const void *)&address, sizeof(address)) == 0)
        return release_check(c, detail);
    int error = errno;
    connection_close(c);
    return connect_failed(path, error, detail);
}

void connection_close(struct connection *c)
{
    if (c->fd >= 0)
        close(c->fd);
    c->fd = -1;
    buf_close(&c->in);
    remote_close(c);
}

int connection_send(struct connection *c, struct slice data)
{
    while (data.n > 0) {
        ssize_t n = send(c->fd, data.p, data.n, MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return ERR_UNAVAILABLE;
        data = slice_from(data, (size_t)n);
    }
    return 0;
}

/* More octets into c->in. */
static int receive(struct connection *c, struct err_detail *detail)
{
    struct pollfd p = {.fd = c->fd, .events = POLLIN};
    int ready = poll(&p, 1, (int)(c->timeout_s * 1000));

    if (ready == 0)
        return err_set(detail, ERR_UNAVAILABLE,
                       "no answer in %u s: the command may still take effect; check mailctl status", c->timeout_s);
    ssize_t n = ready < 0 ? -1 : recv(c->fd, buf_reserve(&c->in, 65536), 65536, 0);
    if (n > 0)
        buf_commit(&c->in, (size_t)n);
    else if (n == 0 || errno != EINTR)
        return err_set(detail, ERR_UNAVAILABLE,
                       "maild closed the connection: the command may still take effect; check mailctl status");
    return 0;
}

static int line_take(struct connection *c, struct admin_answer *a, struct err_detail *detail)
{
    int64_t n;

    while ((n = admin_answer_find(buf_slice(&c->in))) == 0) {
        int rv = receive(c, detail);
        if (rv != 0)
            return rv;
    }
    int rv = n < 0 ? ERR_PROTOCOL : admin_answer_parse(slice_first(buf_slice(&c->in), (size_t)n), a);
    if (rv != 0)
        return err_set(detail, ERR_PROTOCOL, "malformed response: is this maild's admin socket?");
    buf_consume(&c->in, (size_t)n);
    return 0;
}

int connection_answer(struct connection *c, struct admin_answer *a, struct err_detail *detail)
{
    int rv;

    while ((rv = line_take(c, a, detail)) == 0 && a->kind == ADMIN_PROGRESS) {
        c->told = c->progress != NULL;
        if (c->told)
            c->progress(a->data);
        admin_answer_close(a);
    }
    return rv;
}

/* Who logged in, also behind sudo or su: that is whom mailctl audit is to name. */
static const char *login_name(void)
{
    unsigned long id = (unsigned long)-1;
    FILE *f = fopen("/proc/self/loginuid", "re");
    if (f && fscanf(f, "%lu", &id) != 1)
        id = (unsigned long)-1;
    if (f)
        fclose(f);
    const struct passwd *user = getpwuid((uid_t)id == (uid_t)-1 ? getuid() : (uid_t)id);
    return user ? user->pw_name : NULL;
}

/* The identity of the verb's ADMIN_PATH argument, in `out`; NULL if it has none. */
static const char *path_arg_identity(const char *verb, const json_t *args, char out[PATH_IDENTITY_MAX])
{
    const struct admin_verb *v = admin_verb_find(verb);

    for (unsigned i = 0; v && i < ADMIN_ARGS_MAX && v->args[i].name; i++) {
        const char *path = json_get_string(args, v->args[i].name);
        if (path && v->args[i].type == ADMIN_PATH) {
            path_identity(path, out);
            return out;
        }
    }
    return NULL;
}

static int socket_ask(struct connection *c, const char *verb, json_t *args, struct admin_answer *answer_r,
                      struct err_detail *detail)
{
    struct buf line = {0};
    char path_id[PATH_IDENTITY_MAX];
    int rv = admin_request_write(verb, args, login_name(), path_arg_identity(verb, args, path_id), &line);

    if (rv != 0)
        err_set(detail, rv, "the arguments are too long");
    else if ((rv = connection_send(c, buf_slice(&line))) != 0)
        err_set(detail, rv, "maild closed the connection");
    buf_wipe(&line); /* it may hold a password */
    return rv ? rv : connection_answer(c, answer_r, detail);
}

/* How maild 0.8.0 refuses a name, before it does anything. The second text is for `backup set`. */
static bool is_unknown(const struct admin_answer *a)
{
    return a->kind == ADMIN_ERROR && (slice_istarts(slice_str(a->text), SLICE_LITERAL("no such verb")) ||
                                      strcmp(a->text, "only mailctl can run this command") == 0);
}

int connection_ask(struct connection *c, const char *verb, json_t *args, struct admin_answer *answer_r,
                   struct err_detail *detail)
{
    if (c->remote)
        return remote_ask(c, verb, args, answer_r, detail);
    int rv = socket_ask(c, verb, args, answer_r, detail);
    if (rv == 0 && is_unknown(answer_r) && admin_name_before(verb)) {
        admin_answer_close(answer_r);
        rv = socket_ask(c, admin_name_before(verb), args, answer_r, detail);
    }
    if (rv == 0 && answer_r->kind == ADMIN_ERROR &&
        (is_unknown(answer_r) || strstr(answer_r->text, " takes no argument ")))
        answer_r->hint = "This node runs another release than mailctl, until it is restarted. See: mailctl upgrade";
    return rv;
}

int connection_ask_once(const struct options *o, unsigned timeout_s, const char *verb, json_t *args,
                        struct admin_answer *answer_r, struct err_detail *detail)
{
    struct connection c;
    int rc = connection_open(&c, o, timeout_s, detail);

    if (rc == 0) {
        rc = connection_ask(&c, verb, args, answer_r, detail);
        connection_close(&c);
    }
    return rc;
}
