#include "node/transfer/offline/join.h"

#include "base/inside.h"
#include "base/split.h"
#include "io/resolver.h"
#include "node/core/cluster/zones.h"
#include "node/transfer/offline/folder.h"
#include "replication/joining.h"
#include "replication/replication.h"

#include <stdio.h>
#include <unistd.h>

enum { TOKEN_SIZE = 1024 };

static int fail(const struct err_detail *e)
{
    (void)fprintf(stderr, "maild: %s\n", e->text);
    return JOIN_FAILED;
}

static bool token_read(char token_r[TOKEN_SIZE])
{
    if (fgets(token_r, TOKEN_SIZE, stdin))
        return true;
    (void)fputs("maild: no token on standard input: join requires the token that mailctl node add printed; see maild "
                "--help\n",
                stderr);
    return false;
}

int join_command(const struct config *c)
{
    struct err_detail e = {{0}};
    char token[TOKEN_SIZE];
    if (!token_read(token))
        return JOIN_USAGE;
    if (folder_is_new(c->data) ? 0 : folder_take(c->data)) /* one that runs is told by mailctl cluster join */
        return JOIN_FAILED;
    int rc = replication_join(c->data, c->name, token, STORE_FORMAT_LIVE, &e);
    mem_wipe(token, sizeof token);
    if (rc)
        return fail(&e);
    printf("joined: start the node with maild --config %s, and follow its progress with mailctl status --watch\n",
           c->path);
    if (c->zone && c->zone[0])
        puts(ZONES_IF_TWO);
    return JOIN_DONE;
}

/* ---- --check ---- */

int join_check_command(const struct config *c)
{
    struct err_detail e = {{0}};
    char token[TOKEN_SIZE];
    bool live = false;
    if (!fgets(token, sizeof token, stdin))
        token[0] = 0;
    bool readable = folder_is_new(c->data) || folder_lock(c->data, &live) == 0;
    enum join_verdict verdict = readable ? join_token_check(c->data, live, token, &e) : JOIN_UNVERIFIED;
    mem_wipe(token, sizeof token);
    switch (verdict) {
    case JOIN_SAME_CLUSTER:
        puts("this node is a member of the token's cluster");
        return JOIN_DONE;
    case JOIN_NO_MEMBER:
        puts("this node belongs to no cluster");
        return JOIN_NOT_YET;
    case JOIN_UNVERIFIED:
        puts("this node is a member of a cluster, which cannot be compared with the token's: the token is malformed "
             "or names no cluster, or the data directory is unreadable or has no metadata yet");
        return JOIN_CANNOT_TELL;
    case JOIN_OTHER_CLUSTER:
        break;
    }
    return fail(&e);
}

/* ---- --show-config ---- */

static bool is_same_everywhere(const union resolver_address *a)
{
    if (a->any.sa_family == AF_INET6)
        return IN6_IS_ADDR_UNSPECIFIED(&a->six.sin6_addr) || IN6_IS_ADDR_LOOPBACK(&a->six.sin6_addr);
    uint32_t four = ntohl(a->four.sin_addr.s_addr);
    return four == INADDR_ANY || four >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
}

/* Replaces the address by the one from which this machine reaches it. Connecting a UDP socket sends nothing. */
static bool source_find(union resolver_address *a)
{
    socklen_t size = sizeof *a;
    int fd = socket(a->any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool found = fd >= 0 && connect(fd, &a->any, size) == 0 && getsockname(fd, &a->any, &size) == 0;
    if (fd >= 0)
        close(fd);
    return found;
}

/* A member's own address becomes this machine's in that network. A wildcard would expose what is meant to be private. */
static int line_write(const char *line, struct buf *out, struct err_detail *e)
{
    static const char key[] = "listen = ";
    char host[RESOLVER_HOST_SIZE];
    uint16_t port;
    union resolver_address a;
    if (strncmp(line, key, strlen(key)) != 0 || !resolver_split(line + strlen(key), host, &port) ||
        !resolver_address_parse(host, &a) || is_same_everywhere(&a)) {
        buf_printf(out, "%s\n", line);
        return 0;
    }
    const bool is_private = inside_private(host); /* the default route may lead there from a public address */
    a = resolver_address_with_port(a, port);
    const bool is_reached = source_find(&a);
    resolver_address_text(&a, host);
    if (!is_reached || (is_private && !inside_private(host)))
        return err_set(
            e, ERR_UNAVAILABLE,
            "a member has \"%s\", and this machine has no address in that network: add one, or omit --inherit", line);
    bool six = a.any.sa_family == AF_INET6;
    buf_printf(out, "%s%s%s%s:%u\n", key, six ? "[" : "", host, six ? "]" : "", port);
    return 0;
}

int join_config_command(void)
{
    struct err_detail e = {{0}};
    char token[TOKEN_SIZE];
    AUTO_BUF shared = {};
    AUTO_BUF own = {};
    if (!token_read(token))
        return JOIN_USAGE;
    log_set_level(LOG_ERROR);
    int rc = replication_config_fetch(token, &shared, &e);
    mem_wipe(token, sizeof token);
    for (struct slice rest = buf_slice(&shared); rc == 0 && rest.n;) {
        char *line = mem_strndup(split_next(&rest, '\n'));
        rc = line_write(line, &own, &e);
        mem_free(line);
    }
    if (rc == 0 && (fwrite(buf_slice(&own).p, buf_len(&own), 1, stdout) != 1 || fflush(stdout) != 0))
        rc = err_set(&e, ERR_IO, "cannot write to standard output");
    return rc ? fail(&e) : JOIN_DONE;
}
