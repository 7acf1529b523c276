/* Both programs run as root and can start others, so no text of the node's reaches their files unchecked. */
#include "ctl/balancer.h"

#include "base/json.h"
#include "base/split.h"
#include "ctl/balancer_local.h"
#include "ctl/run.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <netdb.h>

enum { SERVERS_MAX = 64, WORD_MAX = 256 };

struct server {
    const json_t *node;
    char variable[16]; /* HAProxy's environment variable with its address */
    bool is_remote;
};

struct plan {
    const json_t *args, *shared, *services;
    const json_t *own; /* --balancers: HAProxy listens there too, so that the nodes can test a standby */
    const char *zone;  /* NULL: none */
    bool on_node, has_remote;
    bool has_read_only; /* a file that is not rewritten when quorum_loss.read changes always has that health check */
    struct server servers[SERVERS_MAX];
    unsigned n;
    const json_t *self; /* the health port of the node that runs this load balancer, or NULL */
    struct buf *out;
};

/* A name or an address, with an underscore for each character that either program could take for syntax. */
static const char *word(const char *text, char out[WORD_MAX])
{
    size_t n = 0;
    for (; text && text[n] && n + 1 < WORD_MAX; n++)
        out[n] = isalnum((unsigned char)text[n]) || strchr(".-:", text[n]) ? text[n] : '_';
    out[n] = 0;
    return out;
}
#define WORD(object, key) word(json_get_text(object, key), (char[WORD_MAX]){0})

/* 0 unless it is a numeric address. */
static int family_of(const json_t *address)
{
    struct in6_addr raw;
    const char *text = json_is_string(address) ? json_string_value(address) : "";
    return inet_pton(AF_INET, text, &raw) == 1 ? AF_INET : inet_pton(AF_INET6, text, &raw) == 1 ? AF_INET6 : 0;
}

static int addresses_check(const json_t *args, struct err_detail *e)
{
    json_auto_t *all = json_array();
    int rc = 0;
    json_array_extend(all, json_object_get(args, "shared_address"));
    json_array_extend(all, json_object_get(args, "balancers"));
    for (size_t i = 0; rc == 0 && i < json_array_size(all); i++) {
        const char *text = json_string_value(json_array_get(all, i));
        if (!family_of(json_array_get(all, i)) || !text[strspn(text, "0.:")])
            rc = err_set(e, ERR_INVALID, "%s: expected a machine's IP address, without a prefix length", text);
        for (size_t k = 0; rc == 0 && k < i; k++)
            if (json_equal(json_array_get(all, i), json_array_get(all, k)))
                rc = err_set(e, ERR_INVALID, "%s is given twice", text);
    }
    return rc;
}

/* ---- HAProxy ---- */

static int servers_choose(struct plan *p, const json_t *nodes, struct err_detail *e)
{
    const char *own_shared = "";
    unsigned counts[2] = {0};
    JSON_EACH(node, nodes)
        if (json_get_bool(node, "self"))
            own_shared = json_get_text(node, "shared_address");
    if (p->on_node && !*own_shared)
        return err_set(e, ERR_INVALID, "--on-node: this node has no [balancer] address in its maild.conf");
    JSON_EACH(node, nodes) {
        /* A node's own load balancer adds the others when they report. */
        if (p->n == SERVERS_MAX || (p->on_node && !(json_get_bool(node, "known") && json_object_get(node, "health"))))
            continue;
        if (!json_object_get(node, "health"))
            return err_set(e, ERR_INVALID,
                           "a load balancer cannot check %s: set [http] listen = [::]:9180 in its maild.conf",
                           WORD(node, "name"));
        bool is_remote = p->on_node ? strcmp(json_get_text(node, "shared_address"), own_shared) != 0
                                    : p->zone && strcmp(json_get_text(node, "zone"), p->zone) != 0;
        p->servers[p->n++] = (struct server){.node = node, .is_remote = is_remote};
        p->has_remote = p->has_remote || is_remote;
        if (p->on_node && json_get_bool(node, "self"))
            p->self = json_object_get(node, "health");
    }
    for (struct server *s = p->servers; s < p->servers + p->n; s++) {
        const char *local = p->has_remote ? "LOCAL" : "NODE";
        (void)snprintf(s->variable, sizeof s->variable, "%s%u", s->is_remote ? "REMOTE" : local,
                       ++counts[s->is_remote]);
    }
    if (counts[0] == 0)
        return err_set(e, ERR_NOTFOUND, "no node that serves clients is known to be in that zone");
    return 0;
}

static void global_write(const struct plan *p)
{
    buf_append_str(p->out, "# Written by mailctl balancer config haproxy. Any node serves any user, so no session "
                           "affinity is needed. TLS is passed\n"
                           "# through, and client addresses are forwarded with the PROXY protocol: the nodes must "
                           "trust this machine (proxy_trusted).\n\n"
                           "global\n"
                           "    user haproxy\n"
                           "    group haproxy\n"
                           "    log /dev/log local0\n");
    if (!p->on_node) /* there, maxconn follows from the unit's limit, and haproxy-reload.lua checks after a reload */
        buf_append_str(p->out, "    # Needs a limit on open files (ulimit -Hn) of a little over twice this number.\n"
                               "    maxconn 40000\n"
                               "    # A process that a reload has replaced checks no node, so its clients must move "
                               "to the new one. Transfers get this long.\n"
                               "    hard-stop-after 15s\n");
    buf_append_str(p->out, "    # A node that stops waits for downloads only while it sees progress, which a buffer of "
                           "many megabytes would hide.\n"
                           "    tune.rcvbuf.server 262144\n");
    for (const struct server *s = p->servers; s < p->servers + p->n; s++)
        buf_printf(p->out, "    setenv %s %s\n", s->variable,
                   WORD(s->node, json_object_get(s->node, "resolved") ? "resolved" : "address"));
}

/* /alive ignores the nodes, as without a zone: an outage of the cluster must not take the address from both of a pair. */
static void site_write(const struct plan *p)
{
    buf_append_str(p->out, "\n# For a DNS service with health checks: /site returns 503 while this load balancer "
                           "reaches no node that serves mail clients.\n"
                           "# /alive is for keepalived.\n"
                           "frontend site\n    mode http\n    bind :9181\n");
    for (size_t i = 0; i < json_array_size(p->shared); i++)
        if (family_of(json_array_get(p->shared, i)) == AF_INET6)
            buf_printf(p->out, "    bind %s:9181 transparent\n", json_string_value(json_array_get(p->shared, i)));
    buf_append_str(p->out, "    timeout client 5s\n    monitor-uri /site\n    monitor fail if { nbsrv(read) eq 0 }\n"
                           "    http-request return status 200 if { path /alive }\n");
}

static void monitor_write(const struct plan *p)
{
    if (p->zone)
        site_write(p);
    else
        buf_append_str(p->out, "\n# For keepalived.\n"
                               "frontend alive\n    mode http\n    bind 127.0.0.1:9181\n    timeout client 5s\n"
                               "    monitor-uri /alive\n");
    /* A node that is cut off reaches none that is ready, so it gives the address up. A single node keeps it while it drains. */
    if (p->on_node && p->n > 1)
        buf_append_str(p->out, "    monitor fail if { nbsrv(read) eq 0 }\n");
    if (p->on_node && p->n > 1 && p->has_read_only) /* for deploy/balancer */
        buf_append_str(p->out, "    http-request return status 200 if { path /read-only } { nbsrv(read) eq 0 } { "
                               "nbsrv(read-only) gt 0 }\n");
    if (p->self)
        buf_append_str(p->out, "    monitor fail if { nbsrv(stand-aside) gt 1 }\n");
}

static const char defaults[] =
    "\ndefaults\n"
    "    mode tcp\n"
    "    log global\n"
    "    option tcplog\n"
    "    option dontlognull\n"
    "    balance leastconn\n"
    "    option allbackups\n"
    "    timeout connect 1s\n"
    "    # IMAP clients in IDLE can be silent for 29 minutes (RFC 2177).\n"
    "    timeout client 35m\n"
    "    timeout server 35m\n"
    "    # Keeps idle connections open through firewalls and NAT, and finds dead peers.\n"
    "    option tcpka\n"
    "    clitcpka-idle 4m\n"
    "    srvtcpka-idle 30s\n"
    "    srvtcpka-intvl 5s\n"
    "    srvtcpka-cnt 3\n"
    "    timeout check 500ms\n"
    "    option httpchk\n"
    "    http-check disable-on-404\n"
    "    # A node can exit between two health checks: retry a refused connection on another node immediately.\n"
    "    retries 3\n"
    "    option redispatch 1\n"
    "    # A node is down after three failed checks in a row: within 2.1 s if it is silent, but not for a pause of "
    "less than 1.4 s.\n"
    "    default-server inter 400ms fastinter 100ms fall 3 rise 3 send-proxy-v2 on-marked-down shutdown-sessions "
    "init-addr last,libc,none\n"
    "\n"
    "# The health checks, which all services share. /readyz reports whether a node accepts mail, and /readyz/read "
    "whether it serves logins\n"
    "# and reads, which it still does with a full disk. On 503 its sessions are closed. On 404 it drains: it gets no "
    "new sessions.\n"
    "# /readyz/read-only also passes on a node that lets users read without a quorum (quorum_loss.read).\n";

static void server_write(const struct plan *p, const struct server *s, const json_t *endpoint)
{
    buf_printf(p->out, "    server %s \"", WORD(s->node, "name"));
    if (json_equal(json_object_get(endpoint, "address"), json_object_get(s->node, "address")))
        buf_printf(p->out, "${%s}", s->variable);
    else
        buf_append_str(p->out, WORD(endpoint, "address"));
    buf_printf(p->out, ":%d\" ", (int)json_get_int(endpoint, "port"));
}

static void checks_write(const struct plan *p, const char *name, const char *path)
{
    buf_printf(p->out, "backend %s\n    option httpchk GET %s\n    http-check disable-on-404\n", name, path);
    for (const struct server *s = p->servers; s < p->servers + p->n; s++) {
        server_write(p, s, json_object_get(s->node, "health"));
        buf_append_str(p->out, "check no-send-proxy-v2\n");
    }
    buf_append_byte(p->out, '\n');
}

/* Only an answer of 200 has an effect, so the request ends when maild stops. */
static void aside_write(const struct plan *p)
{
    const char *address = WORD(p->self, "address"); /* HAProxy takes what follows the last colon for a port */
    buf_printf(p->out,
               "# `requested` is up only while this node asks keepalived to leave the shared address to another one.\n"
               "backend stand-aside\n    no log\n    option httpchk GET /balancer/aside\n    server unused 127.0.0.1\n"
               "    server requested %s%s check port %d rise 1 fall 1 no-send-proxy-v2\n\n",
               address, strchr(address, ':') ? ":" : "", (int)json_get_int(p->self, "port"));
}

static const json_t *endpoint_of(const struct server *s, const json_t *service)
{
    return json_object_get(json_object_get(s->node, "listeners"), json_get_text(service, "name"));
}

/* Listeners on one port, such as for IPv4 and IPv6, are one service. */
static bool is_offered(const struct plan *p, size_t index)
{
    const json_t *service = json_array_get(p->services, index);
    bool is_reachable = false;
    for (size_t i = 0; i < index; i++)
        if (json_get_int(json_array_get(p->services, i), "port") == json_get_int(service, "port"))
            return false;
    for (const struct server *s = p->servers; s < p->servers + p->n; s++)
        is_reachable = is_reachable || endpoint_of(s, service);
    return is_reachable;
}

static void fallback_write(const struct plan *p, const json_t *service, bool is_read_only)
{
    /* `first`: only one node knows a login that was made without a quorum */
    buf_printf(p->out, "\nbackend %s-%s\n    balance %s\n", WORD(service, "name"), is_read_only ? "read-only" : "any",
               is_read_only ? "first" : "roundrobin");
    for (const struct server *s = p->servers; s < p->servers + p->n; s++) {
        if (!endpoint_of(s, service))
            continue;
        server_write(p, s, endpoint_of(s, service));
        if (is_read_only)
            buf_printf(p->out, "track read-only/%s\n", WORD(s->node, "name"));
        else
            buf_append_str(p->out, "no-check\n");
    }
}

/* For when no node is ready. A browser that finds no read-only node either goes to any node, which shows what is happening. */
static void fallbacks_write(const struct plan *p, const json_t *service)
{
    const char *name = WORD(service, "name"), *protocol = json_get_text(service, "protocol");
    const bool is_web = strcmp(protocol, "web") == 0;
    const bool has_read_only = p->has_read_only && (is_web || strcmp(protocol, "imap") == 0);
    if (has_read_only)
        buf_printf(p->out, "    use_backend %s-read-only if { nbsrv(read) eq 0 } { nbsrv(read-only) gt 0 }\n", name);
    if (is_web)
        buf_printf(p->out, "    use_backend %s-any if { nbsrv(read) eq 0 }\n", name);
    if (has_read_only)
        fallback_write(p, service, true);
    if (is_web)
        fallback_write(p, service, false);
}

static void service_write(const struct plan *p, const json_t *service)
{
    const char *name = WORD(service, "name");
    const int port = (int)json_get_int(service, "port");
    bool is_taken = split_has(SLICE_LITERAL("read write alive site stand-aside read-only"), ' ', slice_str(name));
    buf_printf(p->out, "\nlisten %s%s\n", name, is_taken ? "-service" : "");
    if (!p->shared)
        buf_printf(p->out, "    bind :%d\n", port);
    for (size_t i = 0; i < json_array_size(p->shared);
         i++) /* transparent: also while another machine has the address */
        buf_printf(p->out, "    bind %s:%d transparent\n", json_string_value(json_array_get(p->shared, i)), port);
    for (size_t i = 0; i < json_array_size(p->own); i++)
        buf_printf(p->out, "    bind %s:%d transparent\n", json_string_value(json_array_get(p->own, i)), port);
    for (const struct server *s = p->servers; s < p->servers + p->n; s++) {
        if (!endpoint_of(s, service))
            continue;
        server_write(p, s, endpoint_of(s, service));
        buf_printf(p->out, "track %s/%s%s\n", json_get_bool(service, "takes_mail") ? "write" : "read",
                   WORD(s->node, "name"), s->is_remote ? " backup" : "");
    }
    buf_append_str(p->out, "    .if version_atleast(2.8)\n"
                           "        filter bwlim-in closer default-limit 1g default-period 1s\n"
                           "        tcp-request content set-bandwidth-limit closer\n"
                           "    .endif\n");
    fallbacks_write(p, service);
}

static int haproxy_write(struct plan *p, const json_t *nodes, struct err_detail *e)
{
    if (json_object_get(p->args, "interface") || (p->own && !p->shared))
        return err_set(e, ERR_INVALID,
                       "--interface, and --balancers without --shared-address, are options for keepalived");
    if (p->on_node && (p->zone || !p->shared))
        return err_set(e, ERR_INVALID, "--on-node requires --shared-address, and cannot be combined with --zone");
    int rc = servers_choose(p, nodes, e);
    if (rc)
        return rc;
    global_write(p);
    monitor_write(p);
    buf_append_str(p->out, defaults);
    checks_write(p, "write", "/readyz");
    checks_write(p, "read", "/readyz/read");
    if (p->has_read_only)
        checks_write(p, "read-only", "/readyz/read-only");
    if (p->self)
        aside_write(p);
    buf_append_str(p->out, "# Each service has a filter that works around a bug in HAProxy 3.0.11 (Debian 13): without "
                           "it, shutdown-sessions never closes a\n"
                           "# client whose connection to the node is still being opened. The filter's limit, 1 GiB/s "
                           "for each client, is not meant to be reached.\n");
    for (size_t i = 0; i < json_array_size(p->services); i++)
        if (is_offered(p, i))
            service_write(p, json_array_get(p->services, i));
    return 0;
}

/* ---- keepalived ---- */

/* One VRRP instance has one address family. Addresses of the other one move with it. */
static void shared_write(const struct plan *p, const char *block, int family, bool is_equal)
{
    bool is_open = false;
    for (size_t i = 0; i < json_array_size(p->shared); i++) {
        if ((family_of(json_array_get(p->shared, i)) == family) != is_equal)
            continue;
        if (!is_open)
            buf_printf(p->out, "    %s {\n", block);
        is_open = true;
        buf_printf(p->out, "        %s\n", json_string_value(json_array_get(p->shared, i)));
    }
    buf_append_str(p->out, is_open ? "    }\n" : "");
}

static bool has_ipv6(const json_t *addresses)
{
    for (size_t i = 0; i < json_array_size(addresses); i++)
        if (family_of(json_array_get(addresses, i)) == AF_INET6)
            return true;
    return false;
}

/* Of the first balancer, by its place in the order of all. A step delays its takeover by a tenth of a second. */
static unsigned priority_of(const json_t *balancers)
{
    const char *own = json_string_value(json_array_get(balancers, 0));
    unsigned rank = 0;
    for (size_t i = 1; i < json_array_size(balancers); i++)
        rank += strcmp(json_string_value(json_array_get(balancers, i)), own) < 0;
    return rank < 5 ? 250 - 50 * rank : 50 - rank % 50;
}

static int keepalived_write(const struct plan *p, struct err_detail *e)
{
    const json_t *balancers = json_object_get(p->args, "balancers");
    const size_t n = json_array_size(balancers);
    const int family = family_of(json_array_get(p->shared, 0));
    if (!p->shared || !json_get_string(p->args, "interface") || n < (p->on_node ? 1U : 2U) || p->zone)
        return err_set(e, ERR_INVALID,
                       "keepalived requires --shared-address, --interface, and --balancers with at least two "
                       "addresses; --zone does not apply");
    for (size_t i = 0; i < n; i++)
        if (family_of(json_array_get(balancers, i)) != family)
            return err_set(e, ERR_INVALID, "--balancers: expected IP addresses of the first shared address's family");
    buf_printf(p->out,
               "# Written by mailctl balancer config keepalived. The shared address moves when this machine or its "
               "HAProxy fails, and does not\n"
               "# move back, because each move ends all sessions. The firewall must pass VRRP (IP protocol 112) "
               "between the load balancers.\n"
               "$INTERFACE=%s\n$THIS=%s\n",
               WORD(p->args, "interface"), json_string_value(json_array_get(balancers, 0)));
    /* Without a peer, keepalived would use multicast, and could disturb the network's routers. */
    buf_printf(p->out, "$OTHER=%s\n",
               json_string_value(n > 1 ? json_array_get(balancers, 1) : json_array_get(p->shared, 0)));
    buf_append_str(p->out, "\nglobal_defs {\n    vrrp_version 3\n    enable_script_security\n"
                           "    script_user nobody nogroup\n    vrrp_priority -20\n");
    if (p->on_node)
        buf_append_str(p->out, "    vrrp_notify_fifo /run/merlion-balancer/keepalived.fifo\n");
    if (p->on_node && n > 1)
        buf_append_str(p->out,
                       "    # Until the other nodes have added this one to their peers.\n    vrrp_startup_delay 7\n");
    buf_printf(p->out,
               "}\n\n# HAProxy must answer, so a frozen one counts as stopped.\n"
               "vrrp_script haproxy {\n"
               "    script \"%s/usr/bin/curl --silent --fail --noproxy 127.0.0.1 http://127.0.0.1:9181/alive%s\"\n"
               "    interval 1\n    fall 2\n}\n\n"
               "vrrp_instance mail {\n    interface $INTERFACE\n    virtual_router_id 25\n    state BACKUP\n"
               "    nopreempt\n    advert_int 0.5\n    unicast_src_ip $THIS\n    unicast_peer {\n        $OTHER\n",
               p->on_node ? "/bin/sh -c '" : "", p->on_node ? " || test -e /run/merlion-balancer/read-only'" : "");
    for (size_t i = 2; i < n; i++)
        buf_printf(p->out, "        %s\n", json_string_value(json_array_get(balancers, i)));
    buf_printf(
        p->out,
        "    }\n"
        "    # Each machine has another priority, so that two do not take over at once. If they do, the winner "
        "announces the address again.\n"
        "    priority %u\n    higher_prio_send_advert true\n    garp_master_delay 1\n    garp_master_refresh 60\n",
        priority_of(balancers));
    if (!p->on_node && has_ipv6(p->shared))
        buf_append_str(p->out, "    # HAProxy listens on an IPv6 address only if its file was printed with the same "
                               "--shared-address.\n");
    shared_write(p, "virtual_ipaddress", family, true);
    shared_write(p, "virtual_ipaddress_excluded", family, false);
    buf_append_str(p->out, "    track_script {\n        haproxy\n    }\n}\n");
    return 0;
}

static bool is_haproxy(const json_t *args)
{
    return strcmp(json_get_text(args, "program"), "haproxy") == 0;
}

int balancer_config_write(const json_t *args, const json_t *cluster, struct buf *out, struct err_detail *e)
{
    struct plan p = {.args = args,
                     .shared = json_object_get(args, "shared_address"),
                     .own = json_object_get(args, "balancers"),
                     .services = json_object_get(cluster, "services"),
                     .zone = json_get_string(args, "zone"),
                     .on_node = json_get_bool(args, "on_node"),
                     .out = out};
    p.has_read_only = !p.on_node || json_get_bool(cluster, "read_only");
    int rc = addresses_check(args, e);
    if (rc)
        return rc;
    if (is_haproxy(args))
        return haproxy_write(&p, json_object_get(cluster, "nodes"), e);
    return keepalived_write(&p, e);
}

/* ---- the command ---- */

/* So that HAProxy starts without DNS. A name stays if it has no address here, or a loopback one, as Debian gives a machine's own. */
static void node_resolve(json_t *node)
{
    struct addrinfo *found = NULL;
    char text[NI_MAXHOST];
    const struct addrinfo ipv4 = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    const struct addrinfo ipv6 = {.ai_family = AF_INET6, .ai_socktype = SOCK_STREAM};
    const char *name = json_get_text(node, "address");
    if (getaddrinfo(name, NULL, &ipv4, &found) != 0 && getaddrinfo(name, NULL, &ipv6, &found) != 0)
        return;
    if (getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST) == 0 &&
        strncmp(text, "127.", 4) != 0 && strcmp(text, "::1") != 0)
        json_object_set_new(node, "resolved", json_string(text));
    freeaddrinfo(found);
}

enum ctl_exit balancer_config_run(const struct options *o)
{
    AUTO(admin_answer) a = {};
    struct err_detail e;
    AUTO_BUF text = {};
    enum ctl_exit code = ctl_ask(o, o->verb->name, o->args, &a);
    if (code != CTL_OK)
        return code;
    const json_t *nodes = json_object_get(a.data, "nodes");
    for (size_t i = 0; !json_get_bool(o->args, "on_node") && i < json_array_size(nodes); i++)
        node_resolve(json_array_get(nodes, i));
    int rc = balancer_config_write(o->args, a.data, &text, &e);
    if (rc)
        code = ctl_fail(o, rc, e.text, "see: mailctl balancer config --help");
    else if (is_haproxy(o->args) && (rc = balancer_local_add(&text, &e)) != 0)
        code = ctl_fail(o, rc, e.text, "see FILES in merlion-setup(8)");
    else
        code = ctl_file_print(o, "config", buf_slice(&text));
    return code;
}
