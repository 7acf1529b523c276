/* The last way back: one survivor becomes the cluster.
 *
 *   offline   its log is applied (replay.c), node/lost and node/alone are written, and a new log begins (new_log.c)
 *   started   it elects itself and removes the others' records (alone.c). It lets nobody in
 *             before: their logs may have what this one has not, and replicas would differ */
#include "replication/core/core.h"
#include "replication/core/new_log.h"
#include "replication/raft/offline.h"

#include "base/clock.h"
#include "io/resolver.h"
#include "replication/addresses.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { ANSWER_MS = 3000 };

/* ---- who else answers ---- */

static int dial(const char *address)
{
    char host[RESOLVER_HOST_SIZE];
    uint16_t port;
    struct resolver_answer found;
    if (!resolver_split(address, host, &port))
        return -1;
    resolver_wait(host, (struct resolver_wait_options){.patient = true}, &found);
    if (found.n == 0) {
        (void)fprintf(stderr, "maild: warning: cannot resolve %s (%s), so that member may still be running\n", host,
                      found.error);
        return -1;
    }
    union resolver_address to = resolver_address_with_port(found.addresses[0], port);
    int fd = socket(to.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, &to.any, sizeof to) != 0 && errno != EINPROGRESS) {
        close(fd);
        fd = -1;
    }
    return fd;
}

static bool connected(int fd)
{
    int error = 0;
    socklen_t n = sizeof error;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &n) == 0 && error == 0;
}

static void others_dial(struct recovery *r)
{
    struct pollfd fds[REPLICATION_MEMBERS_MAX];
    unsigned open = 0;
    for (unsigned i = 0; i < r->n; i++) {
        fds[i] = (struct pollfd){.fd = dial(r->others[i].address), .events = POLLOUT};
        open += fds[i].fd >= 0;
    }
    int64_t until = clock_steady_ms() + ANSWER_MS; /* after the lookups, which can take longer */
    while (open > 0 && clock_steady_ms() < until && poll(fds, r->n, (int)(until - clock_steady_ms()) + 1) >= 0)
        for (unsigned i = 0; i < r->n; i++)
            if (fds[i].fd >= 0 && fds[i].revents) {
                r->others[i].answers = connected(fds[i].fd);
                close(fds[i].fd);
                fds[i].fd = -1;
                open--;
            }
    for (unsigned i = 0; i < r->n; i++)
        if (fds[i].fd >= 0)
            close(fds[i].fd);
}

/* ---- offline ---- */

static bool member_list(void *arg, const struct store_member *m)
{
    struct recovery *r = arg;
    if (m->id == r->id || r->n == REPLICATION_MEMBERS_MAX)
        return true;
    struct recovery_member *o = &r->others[r->n++];
    snprintf(o->name, sizeof o->name, "%.*s", (int)m->name.n, (const char *)m->name.p);
    snprintf(o->address, sizeof o->address, "%.*s", (int)m->address.n, (const char *)m->address.p);
    return true;
}

/* In addition to the recorded addresses, because an outdated override must not hide a running member. */
static void overrides_dial(struct recovery *r, const char *overrides)
{
    struct recovery moved = *r;
    for (struct recovery_member *o = moved.others; o < moved.others + moved.n; o++) {
        o->answers = false;
        struct slice address = peer_address(overrides, slice_str(o->name), (struct slice){0});
        if (address.n)
            snprintf(o->address, sizeof o->address, "%.*s", (int)address.n, (const char *)address.p);
    }
    others_dial(&moved);
    for (unsigned i = 0; i < r->n; i++)
        if (moved.others[i].answers || !r->others[i].answers)
            r->others[i] = moved.others[i];
}

static int mark_read(const char *data_dir, struct mark *m, struct err_detail *e)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/raft.mark", data_dir);
    return mark_open(m, path, e);
}

static void raft_path(char *path, size_t n, const char *data_dir)
{
    snprintf(path, n, "%s/raft", data_dir);
}

int replication_recovery_probe(const char *data_dir, const char *overrides, struct store *s, struct recovery *r,
                               struct err_detail *e)
{
    struct link_identity id;
    struct store_view *v;
    *r = (struct recovery){0};
    int rc = identity_load(data_dir, &id, e);
    if (rc)
        return rc;
    r->id = id.node_id;
    identity_close(&id);
    if ((rc = store_view_open(s, &v)) != 0)
        return err_set(e, rc, "cannot read the metadata store: %s", err_text(rc));
    store_member_each(v, member_list, r);
    store_view_close(&v);
    peer_addresses_load(data_dir);
    others_dial(r);
    if (overrides)
        overrides_dial(r, overrides);
    return 0;
}

static void torn(void *data_dir)
{
    torn_log_found_offline(*(const char **)data_dir);
}

int replication_recovery_look(const char *data_dir, const char *overrides, struct store *s, struct recovery *r,
                              struct err_detail *e)
{
    char path[4200];
    struct store_position p;
    int rc = replication_recovery_probe(data_dir, overrides, s, r, e);
    if (rc)
        return rc;
    raft_path(path, sizeof path, data_dir);
    struct raft_offline_log log = {.torn = torn, .arg = &data_dir};
    if ((rc = raft_offline_read(path, r->id, &log, e)) != 0)
        return rc;
    r->last = log.last;
    r->term = log.term;
    struct mark m;
    if ((rc = mark_read(data_dir, &m, e)) != 0)
        return rc;
    r->acknowledged = m.index;
    mark_close(&m);
    store_position(s, &p);
    r->applied = p.index;
    r->time_ms = p.time_ms;
    return 0;
}

/* Should they come back as they were, they are told so (lost.c). Of very many the last ones. */
static int others_give_up(const char *data_dir, const struct link_identity *id, struct err_detail *e)
{
    struct roster members, lost;
    trust_get(id->trust, &members);
    trust_lost_get(id->trust, &lost);
    for (unsigned i = 0; i < members.n; i++) {
        const struct roster_member *m = &members.members[i];
        if (m->id == id->node_id || roster_find(&lost, m->id))
            continue;
        if (lost.n == ROSTER_MAX)
            memmove(lost.members, lost.members + 1, --lost.n * sizeof lost.members[0]);
        roster_add(&lost, m->id, slice_str(m->address), slice_make(m->pins, m->pin_n * sizeof m->pins[0]));
    }
    return identity_lost_keep(data_dir, id->trust, &lost, e);
}

int replication_recover(const char *data_dir, const char *advertise, struct store *s, struct err_detail *e)
{
    struct link_identity id;
    int rc = identity_load(data_dir, &id, e);
    if (rc)
        return rc;
    if ((rc = others_give_up(data_dir, &id, e)) == 0 && (rc = identity_alone_set(data_dir, e)) == 0)
        rc = new_log_begin(data_dir, id.node_id, advertise, s, e);
    if (rc == 0) {
        identity_given_up_clear(data_dir);
        identity_duplicate_clear(data_dir);
    }
    identity_close(&id);
    return rc;
}
