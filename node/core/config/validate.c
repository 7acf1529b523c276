/* Checks of maild.conf as a whole: required keys, names, addresses and ports. It also derives the defaults that depend on
 * other keys. Nothing here uses the network. The thread that loads the file. */
#include "base/auto.h"
#include "node/core/config/internal.h"

#include "base/inside.h"
#include "base/split.h"
#include "replication/addresses.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define REPORT(c, severity, section, name, ...) config_report(c, severity, config_line(c, section, name), __VA_ARGS__)

static void require(struct config *c, const char *section, const char *name)
{
    if (!config_line(c, section, name))
        config_report(c, CONFIG_ERROR, 0, "[%s] %s is missing: add %s = …", section, name, name);
}

/* ---- hosts and ports ---- */

/* IPv4 addresses are mapped into IPv6. Brackets and a zone index are ignored. */
static bool address_parse(struct slice host, struct in6_addr *out)
{
    char text[INET6_ADDRSTRLEN + 8];
    if (host.n >= 2 && host.p[0] == '[' && host.p[host.n - 1] == ']')
        host = slice_make(host.p + 1, host.n - 2);
    host = slice_first(host, slice_find(host, '%'));
    snprintf(text, sizeof text, "%s%.*s", slice_find(host, ':') < host.n ? "" : "::ffff:", (int)host.n,
             (const char *)host.p);
    return inet_pton(AF_INET6, text, out) == 1;
}

/* An address, or a name by RFC 1123 2.1. Underscores are common in private networks. unicode: also
 * accept UTF-8, except the punctuation and symbols from U+2000 to U+2FFF, such as typographic quotes. */
static bool is_host_in(struct slice host, bool unicode)
{
    struct in6_addr address;
    size_t label = 0;
    if (address_parse(host, &address))
        return true;
    for (size_t i = 0; i < host.n; i++) {
        uint8_t c = host.p[i];
        if (c == '.' ? label == 0 : !isalnum(c) && c != '-' && c != '_' && !(unicode && c >= 0x80 && c != 0xe2))
            return false;
        label = c == '.' ? 0 : label + 1;
        if (label > 63)
            return false;
    }
    return host.n > 0;
}

static bool is_host(struct slice host)
{
    return is_host_in(host, false);
}

struct endpoint {
    struct slice host;
    unsigned port; /* 0: missing or invalid */
};

static struct endpoint endpoint_parse(struct slice text)
{
    const uint8_t *colon = text.n ? memrchr(text.p, ':', text.n) : NULL;
    struct slice host = colon ? slice_first(text, (size_t)(colon - text.p)) : text;
    uint64_t port;
    bool valid = colon && slice_u64(slice_from(text, host.n + 1), 65535, &port) == 0;
    return (struct endpoint){host, valid ? (unsigned)port : 0};
}

static bool is_ipv4_wildcard(const struct in6_addr *a)
{
    return IN6_IS_ADDR_V4MAPPED(a) && a->s6_addr32[3] == 0;
}

static bool is_wildcard(struct slice host)
{
    struct in6_addr a;
    return host.n == 0 || slice_eq(host, SLICE_LITERAL("*")) ||
           (address_parse(host, &a) && (IN6_IS_ADDR_UNSPECIFIED(&a) || is_ipv4_wildcard(&a)));
}

/* Whether a socket on `a` also takes the address `b`. [::] takes both families. Host names are not resolved. */
static bool covers(struct slice a, struct slice b)
{
    struct in6_addr x, y;
    if (!address_parse(a, &x))
        return false;
    if (IN6_IS_ADDR_UNSPECIFIED(&x))
        return true;
    return address_parse(b, &y) && (IN6_ARE_ADDR_EQUAL(&x, &y) || (is_ipv4_wildcard(&x) && IN6_IS_ADDR_V4MAPPED(&y)));
}

/* ---- sections ---- */

static void node_validate(struct config *c)
{
    if (c->name && strchr(c->name, ' '))
        REPORT(c, CONFIG_WARNING, "node", "name", "[node] name = %s: the name should not contain spaces", c->name);
    if (c->data && (c->data[0] == '"' || c->data[0] == '\''))
        REPORT(c, CONFIG_ERROR, "node", "data", "[node] data = %s: the path must not be quoted", c->data);
    if (c->hostname && !is_host(slice_str(c->hostname)))
        REPORT(c, is_host_in(slice_str(c->hostname), true) ? CONFIG_WARNING : CONFIG_MISTAKE, "node", "hostname",
               "[node] hostname = %s: expected a host name, such as mail1.example.org (internationalized names as "
               "xn--…)",
               c->hostname);
    else if (c->hostname && c->hostname[strlen(c->hostname) - 1] == '.')
        REPORT(c, CONFIG_WARNING, "node", "hostname",
               "[node] hostname = %s: remove the final dot, which SMTP does not allow", c->hostname);
    if (c->hostname || !c->name)
        return;
    c->hostname = mem_strdup(c->name);
    if (!is_host(slice_str(c->name)))
        REPORT(c, CONFIG_WARNING, "node", "name", "[node] name = %s is not a host name: also set hostname", c->name);
}

static void advertise_validate(struct config *c)
{
    const char *key = c->peer_advertise ? "advertise" : "listen";
    if (!c->peer_advertise)
        c->peer_advertise = mem_strdup(c->peer_listen);
    struct endpoint at = endpoint_parse(slice_str(c->peer_advertise));
    if (at.port && is_wildcard(at.host))
        REPORT(c, CONFIG_ERROR, "peer", key,
               "[peer] other nodes cannot connect to the wildcard address %s: set advertise to this node's host name "
               "or address, with its port",
               c->peer_advertise);
    else if (at.port == 0 || !is_host(at.host))
        REPORT(c, at.port ? CONFIG_MISTAKE : CONFIG_ERROR, "peer", key,
               "[peer] %s = %s: expected HOST:PORT, such as mail1.example.org:7450", key, c->peer_advertise);
}

static const char *override_conflict(const struct config *c, struct slice name, struct slice address)
{
    const char *own = c->peer_advertise ? c->peer_advertise : c->peer_listen;
    if (c->name && !slice_eq(name, slice_str(c->name)) && slice_eq(address, slice_str(own)))
        return "this node's address, but not its name";
    return slice_eq(peer_address(c->peer_addresses, name, address), address) ? NULL : "two addresses";
}

static void overrides_validate(struct config *c)
{
    struct slice rest = slice_str(c->peer_addresses), name, address;
    while (peer_override_next(&rest, &name, &address)) {
        struct endpoint at = endpoint_parse(address);
        if (name.n == 0 || address.n > 127 || at.port == 0 || at.port == 65535 || !is_host(at.host)) {
            REPORT(c, CONFIG_ERROR, "peer", "addresses",
                   "[peer] addresses: expected NAME=HOST:PORT for each node, separated by spaces");
            return;
        }
        const char *conflict = override_conflict(c, name, address);
        if (conflict) {
            REPORT(c, CONFIG_ERROR, "peer", "addresses", "[peer] addresses: %.*s has %s", (int)name.n,
                   (const char *)name.p, conflict);
            return;
        }
    }
    REPORT(c, CONFIG_WARNING, "peer", "addresses",
           "[peer] addresses overrides the member list: remove it once mailctl node list shows these addresses");
}

static void peer_validate(struct config *c)
{
    struct endpoint at = endpoint_parse(slice_str(c->peer_listen));
    if (at.port == 0 || at.port == 65535) {
        REPORT(c, CONFIG_ERROR, "peer", "listen", "[peer] listen: expected HOST:PORT, with a port below 65535");
        return;
    }
    if (!is_wildcard(at.host) && !is_host(at.host))
        REPORT(c, CONFIG_MISTAKE, "peer", "listen", "[peer] listen = %s: expected HOST:PORT, such as [::]:7450",
               c->peer_listen);
    advertise_validate(c);
    if (c->peer_addresses)
        overrides_validate(c);
}

/* A failover takes up to two election timeouts, and as much again after a split vote. It must close no connection. */
static void timeouts_validate(struct config *c)
{
    if (c->election_ms < 3 * c->heartbeat_ms)
        REPORT(c, CONFIG_ERROR, "peer", config_line(c, "peer", "election_ms") ? "election_ms" : "heartbeat_ms",
               "[peer] election_ms must be at least three times heartbeat_ms (%u)", c->heartbeat_ms);
    unsigned least_s = (4 * c->election_ms + 999) / 1000, usual_s = (10 * c->election_ms + 999) / 1000;
    if (c->quorum_timeout_s == UINT_MAX)
        c->quorum_timeout_s = usual_s > 5 ? usual_s : 5;
    if (c->quorum_timeout_s != 0 && c->quorum_timeout_s < least_s)
        REPORT(c, CONFIG_ERROR, "peer", "quorum_timeout_s",
               "[peer] quorum_timeout_s must be 0, or at least four times election_ms (%u s)", least_s);
}

static void rspamd_address_validate(struct config *c, const char *name, const char *value, unsigned example_port)
{
    struct endpoint at = endpoint_parse(slice_str(value));
    if (at.port == 0 || !is_host(at.host))
        REPORT(c, at.port && at.host.n ? CONFIG_MISTAKE : CONFIG_ERROR, "filter", name,
               "[filter] %s = %s: expected ADDRESS:PORT, such as 127.0.0.1:%u", name, value, example_port);
}

static void filter_validate(struct config *c)
{
    for (struct slice rest = slice_str(c->filter_milter), word; (word = slice_word(&rest)).n > 0;)
        if (slice_istarts(word, SLICE_LITERAL("inet:")) && !is_host(endpoint_parse(slice_from(word, 5)).host))
            REPORT(c, CONFIG_MISTAKE, "filter", "milter",
                   "[filter] milter = %s: expected inet:ADDRESS:PORT or unix:/PATH, separated by spaces",
                   c->filter_milter);
    if (c->filter_controller)
        rspamd_address_validate(c, "controller", c->filter_controller, 11334);
    if (c->filter_controller && !config_line(c, "filter", "rspamd"))
        REPORT(c, CONFIG_ERROR, "filter", "controller", "[filter] controller requires rspamd");
    if (c->filter_rspamd)
        rspamd_address_validate(c, "rspamd", c->filter_rspamd, 11333);
    if (!c->filter_rspamd || c->filter_controller)
        return;
    /* In rspamd's default configuration, the controller has the next port. */
    struct endpoint at = endpoint_parse(slice_str(c->filter_rspamd));
    char next[160];
    snprintf(next, sizeof next, "%.*s:%u", (int)at.host.n, (const char *)at.host.p, at.port + 1);
    c->filter_controller = mem_strdup(next);
}

static void tls_validate(struct config *c)
{
    if (!c->tls_certificate != !c->tls_key)
        REPORT(c, CONFIG_ERROR, "tls", c->tls_key ? "key" : "certificate",
               "[tls] requires both certificate and key, or neither");
    for (unsigned i = 0; i < c->tls_more_n; i++) {
        char section[CONFIG_SECTION_MAX + 4];
        snprintf(section, sizeof section, "tls %s", c->tls_names[i]);
        const char *key = c->tls_more[i].certificate ? "certificate" : "key";
        if (!c->tls_more[i].certificate || !c->tls_more[i].key)
            REPORT(c, CONFIG_ERROR, section, key, "[%s] requires certificate and key", section);
        else if (i == 0 && !c->tls_certificate)
            REPORT(c, CONFIG_ERROR, section, key,
                   "[%s] requires a [tls] section with the default certificate, for clients without SNI", section);
    }
}

/* ---- listening sockets ---- */

static void peer_ports_validate(struct config *c, const char *section, const struct listener_config *l, unsigned line)
{
    struct endpoint peer = endpoint_parse(slice_str(c->peer_listen));
    if (peer.port && (l->port == peer.port || l->port == peer.port + 1))
        config_report(c, CONFIG_ERROR, line, "[%s] port %u is reserved: [peer] listen uses ports %u and %u", section,
                      l->port, peer.port, peer.port + 1);
}

/* Against the first n listeners. */
static void socket_validate(struct config *c, const char *section, const struct listener_config *l, unsigned n)
{
    unsigned line = config_line(c, section, "listen");
    if (l->port == 0)
        return;
    peer_ports_validate(c, section, l, line);
    for (unsigned i = 0; i < n; i++) {
        const struct listener_config *other = &c->listeners[i].listener;
        if (other->port == l->port && (covers(slice_str(other->address), slice_str(l->address)) ||
                                       covers(slice_str(l->address), slice_str(other->address))))
            config_report(c, CONFIG_ERROR, line, "[%s] address %s port %u is already used by [listener %s]%s", section,
                          l->address, l->port, c->listeners[i].name,
                          strcmp(other->address, l->address) ? ": [::] includes all IPv6 and IPv4 addresses, and "
                                                               "0.0.0.0 all IPv4 addresses"
                                                             : "");
    }
}

/* self_service and admin. */
static void web_key_validate(struct config *c, const char *section, const struct listener_config *l, const char *key,
                             bool is_on)
{
    struct inside_address a;
    if (l->protocol != LISTENER_WEB && config_line(c, section, key))
        REPORT(c, CONFIG_ERROR, section, key, "[%s] %s requires protocol = web: remove the line", section, key);
    else if (is_on && l->tls == LISTENER_TLS_NONE && !(inside_parse(l->address, &a) && inside_loopback(&a)))
        REPORT(c, CONFIG_WARNING, section, key,
               "[%s] %s = yes without TLS exposes passwords and tokens: set tls = implicit, unless a proxy in front "
               "terminates TLS",
               section, key);
}

static void listener_validate(struct config *c, unsigned index)
{
    struct config_listener *l = &c->listeners[index];
    char section[sizeof l->name + 16];
    snprintf(section, sizeof section, "listener %s", l->name);
    if (!config_line(c, section, "tls_legacy")) /* other servers would fall back to plaintext (RFC 7435) */
        l->listener.tls_legacy = l->listener.protocol == LISTENER_RELAY;
    if (!config_line(c, section, "protocol") || !config_line(c, section, "listen"))
        config_report(c, CONFIG_ERROR, l->line, "[%s] requires protocol and listen", section);
    if (l->listener.protocol == LISTENER_WEB && l->listener.tls == LISTENER_TLS_STARTTLS)
        REPORT(c, CONFIG_ERROR, section, "protocol",
               "[%s] protocol = web does not support STARTTLS: set tls = implicit (HTTPS) or tls = none (HTTP)",
               section);
    if (!config_line(c, section, "self_service"))
        l->listener.self_service = l->listener.protocol == LISTENER_WEB && l->listener.tls == LISTENER_TLS_IMPLICIT;
    web_key_validate(c, section, &l->listener, "self_service", l->listener.self_service);
    web_key_validate(c, section, &l->listener, "admin", l->listener.admin);
    if (l->listener.proxy && l->listener.trusted_n == 0)
        REPORT(c, CONFIG_ERROR, section, "proxy_protocol",
               "[%s] proxy_protocol requires proxy_trusted: set it to the load balancers' networks", section);
    socket_validate(c, section, &l->listener, index);
}

static void http_validate(struct config *c)
{
    struct listener_config http;
    if (listener_address_parse(slice_str(c->http_listen), &http) || http.port == 0)
        REPORT(c, CONFIG_ERROR, "http", "listen", "[http] listen = %s: expected ADDRESS:PORT, such as 127.0.0.1:8080",
               c->http_listen);
    else
        socket_validate(c, "http", &http, c->listener_n);
}

/* HAProxy listens on the shared addresses, at the same ports. */
static void balancer_validate(struct config *c)
{
    struct inside_address parsed;
    for (struct slice rest = slice_str(c->shared_address); rest.n > 0;) {
        AUTO_FREE char *address = mem_strndup(split_next(&rest, ' '));
        if (*address && !inside_parse(address, &parsed))
            REPORT(c, CONFIG_ERROR, "balancer", "address",
                   "[balancer] address = %s: expected IP addresses, such as 192.0.2.10", c->shared_address);
    }
    for (const struct config_listener *l = c->listeners; l < c->listeners + c->listener_n; l++)
        if (l->listener.proxy && is_wildcard(slice_str(l->listener.address)))
            REPORT(c, CONFIG_ERROR, "balancer", "address",
                   "[listener %s] would take its port on the shared address too: let it listen on this machine's own "
                   "address only",
                   l->name);
}

/* access(2) also accepts a directory. */
static void attachment_text_validate(struct config *c)
{
    struct stat st;
    bool accessible = c->attachment_text[0] == '/' && access(c->attachment_text, X_OK) == 0;
    if (!accessible || stat(c->attachment_text, &st) != 0 || !S_ISREG(st.st_mode) || !(st.st_mode & 0111))
        REPORT(c, accessible ? CONFIG_MISTAKE : CONFIG_ERROR, "store", "attachment_text",
               "[store] attachment_text = %s: expected the absolute path of an executable, such as "
               "/usr/lib/merlion/attachment-text",
               c->attachment_text);
}

void config_validate(struct config *c)
{
    require(c, "node", "name");
    require(c, "node", "data");
    require(c, "peer", "listen");
    node_validate(c);
    if (c->peer_listen)
        peer_validate(c);
    timeouts_validate(c);
    filter_validate(c);
    tls_validate(c);
    for (unsigned i = 0; i < c->listener_n; i++)
        listener_validate(c, i);
    if (c->http_listen)
        http_validate(c);
    else if (c->http_admin)
        REPORT(c, CONFIG_ERROR, "http", "admin",
               "[http] admin = yes requires listen: set it, such as to 127.0.0.1:8080");
    if (c->shared_address)
        balancer_validate(c);
    if (c->attachment_text)
        attachment_text_validate(c);
    if (!c->admin_socket)
        c->admin_socket = mem_strdup("/run/merlion/admin.sock");
    if (!c->connections_per_user)
        c->connections_per_user = c->connections_per_address;
}
