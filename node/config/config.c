#include "node/config/config.h"

#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"

#include <errno.h>
#include <ini.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum kind { TEXT, NUMBER, BYTES_KB, BYTES_MB, YES_NO, LEVEL, FORMAT };

struct key {
    const char *section, *name;
    enum kind kind;
    size_t offset;
    uint64_t min, max;
};

#define KEY(section, name, kind, member, ...)                                                                          \
    {                                                                                                                  \
        section, name, kind, offsetof(struct config, member), __VA_ARGS__                                              \
    }
/* Every key outside [listener …]. Numbers are unsigned int, BYTES_ uint64_t in bytes. */
static const struct key keys[] = {
    KEY("node", "name", TEXT, name, 0, 63),
    KEY("node", "data", TEXT, data, 0, 4000),
    KEY("node", "hostname", TEXT, hostname, 0, 253),
    KEY("node", "zone", TEXT, zone, 0, 63),
    KEY("node", "log_level", LEVEL, log_level, 0, 0),
    KEY("node", "log_format", FORMAT, log_json, 0, 0),
    KEY("peer", "listen", TEXT, peer_listen, 0, 127),
    KEY("peer", "advertise", TEXT, peer_advertise, 0, 127),
    KEY("peer", "heartbeat_ms", NUMBER, heartbeat_ms, 10, 10000),
    KEY("peer", "election_ms", NUMBER, election_ms, 50, 60000),
    KEY("peer", "quorum_timeout_s", NUMBER, quorum_timeout_s, 0, 86400),
    KEY("peer", "voters", NUMBER, voters, 1, 9),
    KEY("peer", "read_lease", YES_NO, read_lease, 0, 0),
    KEY("admin", "socket", TEXT, admin_socket, 0, 107),
    KEY("http", "listen", TEXT, http_listen, 0, 127),
    KEY("tls", "certificate", TEXT, tls_certificate, 0, 4000),
    KEY("tls", "key", TEXT, tls_key, 0, 4000),
    KEY("store", "state_max_mb", BYTES_MB, state_max, 1, 1 << 30),
    KEY("store", "disk_reserve_mb", BYTES_MB, disk_reserve, 1, 1 << 24),
    KEY("store", "trace_mb", BYTES_MB, trace, 16, 1 << 20),
    KEY("store", "maintenance", YES_NO, maintenance, 0, 0),
    KEY("store", "search_index", YES_NO, search_index, 0, 0),
    KEY("store", "attachment_text", TEXT, attachment_text, 0, 4000),
    KEY("store", "snapshot_threshold", NUMBER, snapshot_threshold, 16, 1 << 20),
    KEY("store", "snapshot_trailing", NUMBER, snapshot_trailing, 16, 1 << 20),
    KEY("store", "check_interval_s", NUMBER, check_interval_s, 0, 31536000),
    KEY("store", "scrub_interval_s", NUMBER, scrub_interval_s, 0, 31536000),
    KEY("store", "scrub_rate_mb", BYTES_MB, scrub_rate, 1, 1 << 16),
    KEY("filter", "rspamd", TEXT, filter_rspamd, 0, 127),
    KEY("filter", "milter", TEXT, filter_milter, 0, 1000),
    KEY("filter", "controller", TEXT, filter_controller, 0, 127),
    KEY("queue", "resolvers", TEXT, queue_resolvers, 0, 1000),
    KEY("queue", "dnssec", YES_NO, queue_dnssec, 0, 0),
    KEY("queue", "deliveries", NUMBER, queue_deliveries, 1, 10000),
    KEY("queue", "ca_file", TEXT, queue_ca_file, 0, 4000),
    KEY("limits", "message_size_mb", BYTES_MB, message_size_max, 1, 1024),
    KEY("limits", "memory_mb", BYTES_MB, memory, 1, 1 << 30),
    KEY("limits", "write_wait_ms", NUMBER, write_wait_ms, 100, 600000),
    KEY("limits", "connections", NUMBER, connections, 1, 1000000),
    KEY("limits", "connections_per_address", NUMBER, connections_per_address, 1, 1000000),
    KEY("limits", "connections_per_user", NUMBER, connections_per_user, 1, 1000000),
    KEY("limits", "workers", NUMBER, workers, 1, 64),
    KEY("limits", "recipients", NUMBER, recipients_max, 1, RECIPIENTS_MAX),
    KEY("limits", "command_cpu_s", NUMBER, command_cpu_s, 1, 86400),
    KEY("limits", "notify_kb", NUMBER, notify_kb, 1, 1024),
    KEY("limits", "search_updates", NUMBER, search_updates, 1, 1000),
    KEY("limits", "search_keys", NUMBER, search_keys, 100, 10000),
    KEY("limits", "set_ranges", NUMBER, set_ranges, 1000, 100000),
    KEY("limits", "imap_idle_s", NUMBER, imap_idle_s, 1800, 86400), /* RFC 9051 5.4: 30 minutes at least */
    KEY("limits", "password_cost", NUMBER, password_cost, 1, 100),
    KEY("limits", "login_s", NUMBER, login_s, 1, 3600),
    KEY("limits", "login_tries", NUMBER, login_tries, 1, 1000),
    KEY("limits", "bad_commands", NUMBER, bad_commands, 1, 100000),
    KEY("limits", "command_line_kb", BYTES_KB, command_line, 16, 16 * 1024),
    KEY("limits", "literal_kb", BYTES_KB, literal, 16, 16 * 1024),
};
enum { KEY_N = sizeof keys / sizeof keys[0] };

struct parse {
    struct config *config;
    struct err_detail *e;
    const char *path;
    FILE *file;
    unsigned line;   /* of what is being looked at */
    struct buf seen; /* section, NUL, key, NUL, u32 line, of each that was there */
    bool in_line;    /* the last piece read did not end a line */
    bool failed;
};

#define FAIL(p, ...) (parse_fail((p), __VA_ARGS__))
__attribute__((format(printf, 2, 3))) static int parse_fail(struct parse *p, const char *format, ...)
{
    char what[400];
    va_list ap;
    va_start(ap, format);
    vsnprintf(what, sizeof what, format, ap);
    va_end(ap);
    if (!p->failed) /* the first error is the one to tell */
        err_set(p->e, ERR_INVALID, "%s:%u: %s", p->path, p->line, what);
    p->failed = true;
    return ERR_INVALID;
}

static void names_of(const char *section, char *out, size_t n)
{
    size_t at = 0;
    out[0] = 0;
    for (size_t i = 0; i < KEY_N; i++)
        if (strcmp(keys[i].section, section) == 0 && at < n)
            at += (size_t)snprintf(out + at, n - at, "%s%s", at ? ", " : "", keys[i].name);
}

static bool section_known(const char *section)
{
    for (size_t i = 0; i < KEY_N; i++)
        if (strcmp(keys[i].section, section) == 0)
            return true;
    return false;
}

/* ---- values ---- */

static int number_parse(struct parse *p, const char *name, const char *value, uint64_t min, uint64_t max,
                        uint64_t *out_r)
{
    if (slice_u64(slice_str(value), UINT64_MAX, out_r) || *out_r < min || *out_r > max)
        return FAIL(p, "%s = %s: expected an integer from %llu to %llu", name, value, (unsigned long long)min,
                    (unsigned long long)max);
    return 0;
}

static int bool_parse(struct parse *p, const char *name, const char *value, bool *out_r)
{
    *out_r = strcmp(value, "yes") == 0;
    return *out_r || strcmp(value, "no") == 0 ? 0 : FAIL(p, "%s = %s: expected yes or no", name, value);
}

static int text_set(struct parse *p, const char *name, const char *value, size_t max, char **to)
{
    if (!value[0])
        return FAIL(p, "%s is empty: set a value or remove the line", name);
    if (strlen(value) > max)
        return FAIL(p, "%s is longer than %zu characters", name, max);
    mem_free(*to);
    *to = mem_strdup(value);
    return 0;
}

static int key_set(struct parse *p, const struct key *k, const char *value)
{
    void *to = (char *)p->config + k->offset;
    uint64_t v;
    switch (k->kind) {
    case TEXT:
        return text_set(p, k->name, value, (size_t)k->max, to);
    case NUMBER:
        if (number_parse(p, k->name, value, k->min, k->max, &v))
            return ERR_INVALID;
        *(unsigned *)to = (unsigned)v;
        return 0;
    case BYTES_KB:
    case BYTES_MB:
        if (number_parse(p, k->name, value, k->min, k->max, &v))
            return ERR_INVALID;
        *(uint64_t *)to = v << (k->kind == BYTES_KB ? 10 : 20);
        return 0;
    case YES_NO:
        return bool_parse(p, k->name, value, to);
    case LEVEL:
        return log_level_parse(value, to) ? FAIL(p, "log_level = %s: expected debug, info, warn or error", value) : 0;
    case FORMAT:
        *(bool *)to = strcmp(value, "json") == 0;
        return *(bool *)to || strcmp(value, "text") == 0 ? 0 : FAIL(p, "log_format = %s: expected text or json", value);
    }
    return ERR_INVALID;
}

/* ---- [listener NAME] ---- */

static struct config_listener *listener_get(struct parse *p, const char *name)
{
    struct config *c = p->config;
    if (c->listener_n && strcmp(c->listeners[c->listener_n - 1].name, name) == 0)
        return &c->listeners[c->listener_n - 1];
    for (unsigned i = 0; i < c->listener_n; i++)
        if (strcmp(c->listeners[i].name, name) == 0)
            return &c->listeners[i];
    if (c->listener_n == CONFIG_LISTENERS_MAX) {
        FAIL(p, "more than %d listeners", CONFIG_LISTENERS_MAX);
        return NULL;
    }
    struct config_listener *l = &c->listeners[c->listener_n++];
    snprintf(l->name, sizeof l->name, "%s", name);
    l->line = p->line;
    l->listener.tls = LISTENER_TLS_STARTTLS;
    return l;
}

/* Networks separated by spaces or commas. */
static int trusted_set(struct parse *p, struct listener_config *l, const char *value)
{
    struct slice rest = slice_str(value);
    while (rest.n) {
        size_t n = 0;
        while (n < rest.n && rest.p[n] != ' ' && rest.p[n] != ',')
            n++;
        struct slice one = slice_first(rest, n);
        rest = slice_from(rest, n + 1);
        if (one.n == 0)
            continue;
        if (l->trusted_n == PROXY_NETWORKS_MAX)
            return FAIL(p, "proxy_trusted: more than %d networks", PROXY_NETWORKS_MAX);
        if (network_parse(one, &l->trusted[l->trusted_n++]))
            return FAIL(p, "proxy_trusted = %s: expected networks, such as 192.0.2.0/24 2001:db8::/32", value);
    }
    return 0;
}

static int listener_set(struct parse *p, struct config_listener *l, const char *name, const char *value)
{
    struct slice text = slice_str(value);
    if (strcmp(name, "protocol") == 0) {
        l->has_protocol = true;
        return listener_protocol_parse(text, &l->listener.protocol)
                   ? FAIL(p, "protocol = %s: expected imap, pop3, smtp, submission, lmtp or web", value)
                   : 0;
    }
    if (strcmp(name, "tls") == 0)
        return listener_tls_parse(text, &l->listener.tls)
                   ? FAIL(p, "tls = %s: expected starttls, implicit or none", value)
                   : 0;
    if (strcmp(name, "tls_legacy") == 0) {
        l->has_tls_legacy = true;
        return bool_parse(p, name, value, &l->listener.tls_legacy);
    }
    if (strcmp(name, "listen") == 0) {
        l->has_listen = true;
        return listener_address_parse(text, &l->listener) || l->listener.port == 0
                   ? FAIL(p, "listen = %s: expected ADDRESS:PORT, such as 127.0.0.1:143 or [::]:143", value)
                   : 0;
    }
    if (strcmp(name, "proxy_protocol") == 0)
        return bool_parse(p, name, value, &l->listener.proxy);
    if (strcmp(name, "proxy_trusted") == 0)
        return trusted_set(p, &l->listener, value);
    return FAIL(
        p, "unknown key %s in [listener]: expected protocol, listen, tls, tls_legacy, proxy_protocol or proxy_trusted",
        name);
}

/* ---- [tls NAME] ---- */

static int tls_set(struct parse *p, const char *section, const char *name, const char *value)
{
    struct config *c = p->config;
    unsigned i = 0;
    while (i < c->tls_more_n && strcmp(c->tls_names[i], section) != 0)
        i++;
    if (i == CONFIG_TLS_MAX)
        return FAIL(p, "more than %d certificates", CONFIG_TLS_MAX);
    if (i == c->tls_more_n)
        snprintf(c->tls_names[c->tls_more_n++], sizeof c->tls_names[0], "%s", section);
    if (strcmp(name, "certificate") == 0)
        return text_set(p, name, value, 4000, &c->tls_more[i].certificate);
    if (strcmp(name, "key") == 0)
        return text_set(p, name, value, 4000, &c->tls_more[i].key);
    return FAIL(p, "unknown key %s in [tls %s]: expected certificate or key", name, section);
}

static int tls_complete(struct parse *p)
{
    struct config *c = p->config;
    if (!c->tls_certificate != !c->tls_key)
        return err_set(p->e, ERR_INVALID, "%s: [tls] requires both certificate and key, or neither", p->path);
    if (c->tls_more_n && !c->tls_certificate)
        return err_set(p->e, ERR_INVALID,
                       "%s: [tls %s] requires a [tls] section with the default certificate, for clients without SNI",
                       p->path, c->tls_names[0]);
    for (unsigned i = 0; i < c->tls_more_n; i++)
        if (!c->tls_more[i].certificate || !c->tls_more[i].key)
            return err_set(p->e, ERR_INVALID, "%s: [tls %s] requires certificate and key", p->path, c->tls_names[i]);
    return 0;
}

/* ---- the file ---- */

static int section_pair(struct parse *p, const char *section, const char *name, const char *value)
{
    if (strncmp(section, "listener ", 9) == 0) {
        struct config_listener *l = listener_get(p, section + 9);
        return l ? listener_set(p, l, name, value) : ERR_INVALID;
    }
    if (strncmp(section, "tls ", 4) == 0)
        return tls_set(p, section + 4, name, value);
    for (size_t i = 0; i < KEY_N; i++)
        if (strcmp(keys[i].section, section) == 0 && strcmp(keys[i].name, name) == 0)
            return key_set(p, &keys[i], value);
    char known[400];
    names_of(section, known, sizeof known);
    if (section_known(section))
        return FAIL(p, "unknown key %s in [%s]: expected one of %s", name, section, known);
    return FAIL(p,
                "unknown section [%s]: expected [node], [peer], [admin], [http], [tls], [tls NAME], [store], [queue], "
                "[filter], [limits] or [listener NAME]",
                section);
}

/* The line in which that key was there already; 0: it was not. Notes it. */
static unsigned seen_before(struct parse *p, const char *section, const char *name)
{
    struct reader in = {.in = buf_slice(&p->seen)};
    while (in.in.n > 0) {
        struct slice s = read_bytes(&in, SIZE_MAX), n = read_bytes(&in, SIZE_MAX);
        unsigned line = read_u32(&in);
        if (slice_eq(s, slice_str(section)) && slice_eq(n, slice_str(name)))
            return line;
    }
    buf_put_bytes(&p->seen, slice_str(section));
    buf_put_bytes(&p->seen, slice_str(name));
    buf_put_u32(&p->seen, p->line);
    return 0;
}

/* inih takes off what is behind " ;"; the same for " #". */
static void remark_cut(char *value)
{
    for (char *p = value; (p = strchr(p, '#')) != NULL; p++) {
        if (p > value && p[-1] != ' ' && p[-1] != '\t')
            continue;
        while (p > value && (p[-1] == ' ' || p[-1] == '\t'))
            p--;
        *p = 0;
        return;
    }
}

static int pair(void *arg, const char *section, const char *name, const char *given)
{
    struct parse *p = arg;
    unsigned line = seen_before(p, section, name);
    if (line) /* mostly a [listener] that was copied and not renamed */
        return FAIL(p, "[%s] %s is already set on line %u", section, name, line) == 0;
    char *value = mem_strdup(given);
    remark_cut(value);
    int r = section_pair(p, section, name, value);
    mem_free(value);
    return r == 0;
}

/* Debian's inih does not tell its handler the line, so the reader counts them. It takes strings, so a NUL ends all. */
static char *line_read(char *out, int n, void *arg)
{
    struct parse *p = arg;
    int at = 0, c = 0;
    do {
        c = getc(p->file);
        if (c > 0)
            out[at++] = (char)c;
    } while (c > 0 && c != '\n' && at < n - 1);
    if (at == 0 && c != 0)
        return NULL;
    if (!p->in_line)
        p->line++;
    if (c == 0) {
        FAIL(p, "unexpected NUL byte: the file must be plain text");
        return NULL;
    }
    out[at] = 0;
    p->in_line = out[at - 1] != '\n';
    return out;
}

static int required(struct parse *p, const char *value, const char *section, const char *name)
{
    return value ? 0 : err_set(p->e, ERR_INVALID, "%s: [%s] %s is missing: add %s = …", p->path, section, name, name);
}

static unsigned port_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    return colon ? (unsigned)strtoul(colon + 1, NULL, 10) : 0;
}

/* "0.0.0.0" and its like listen, and lead nowhere. */
static bool leads_nowhere(const char *address)
{
    static const char *const none[] = {"0.0.0.0:", "[::]:", ":::", "*:", ":"};
    for (size_t i = 0; i < sizeof none / sizeof none[0]; i++)
        if (strncmp(address, none[i], strlen(none[i])) == 0)
            return true;
    return false;
}

/* What the other nodes would find out late. */
static int peer_check(struct parse *p)
{
    const struct config *c = p->config;
    unsigned port = port_of(c->peer_listen);
    if (port == 0 || port >= 65535)
        return err_set(p->e, ERR_INVALID, "%s: [peer] listen: expected HOST:PORT, with a port below 65535", p->path);
    if (leads_nowhere(c->peer_advertise) || port_of(c->peer_advertise) == 0)
        return err_set(p->e, ERR_INVALID,
                       "%s: [peer] the other nodes cannot connect to %s: set advertise to this node's host name or "
                       "address, with its port",
                       p->path, c->peer_advertise);
    for (unsigned i = 0; i < c->listener_n; i++)
        if (c->listeners[i].listener.port == port || c->listeners[i].listener.port == port + 1)
            return err_set(p->e, ERR_INVALID,
                           "%s: [listener %s] port %u is reserved: [peer] listen uses ports %u and %u", p->path,
                           c->listeners[i].name, c->listeners[i].listener.port, port, port + 1);
    return 0;
}

/* "127.0.0.1:11333", "rspamd.example.org:11333" */
static bool host_port(const char *text)
{
    const char *colon = strrchr(text, ':');
    uint64_t port = 0;
    return colon && colon > text && slice_u64(slice_str(colon + 1), 65535, &port) == 0 && port > 0;
}

/* The controller's port follows the other worker's, as rspamd comes. */
static int filter_complete(struct parse *p)
{
    struct config *c = p->config;
    if (c->filter_rspamd && !host_port(c->filter_rspamd))
        return err_set(p->e, ERR_INVALID, "%s: [filter] rspamd = %s: expected ADDRESS:PORT, such as 127.0.0.1:11333",
                       p->path, c->filter_rspamd);
    if (c->filter_controller && (!c->filter_rspamd || !host_port(c->filter_controller)))
        return err_set(
            p->e, ERR_INVALID,
            "%s: [filter] controller = %s: expected ADDRESS:PORT, such as 127.0.0.1:11334; rspamd must also be set",
            p->path, c->filter_controller);
    if (!c->filter_rspamd || c->filter_controller)
        return 0;
    char next[160];
    snprintf(next, sizeof next, "%.*s:%u", (int)(strrchr(c->filter_rspamd, ':') - c->filter_rspamd), c->filter_rspamd,
             port_of(c->filter_rspamd) + 1);
    c->filter_controller = mem_strdup(next);
    return 0;
}

/* A failover takes up to two election timeouts, and as much again after a split vote. It must close no connection. */
static int quorum_timeout_complete(struct parse *p)
{
    struct config *c = p->config;
    unsigned least_s = (4 * c->election_ms + 999) / 1000, usual_s = (10 * c->election_ms + 999) / 1000;
    if (c->quorum_timeout_s == UINT_MAX)
        c->quorum_timeout_s = usual_s > 5 ? usual_s : 5;
    if (c->quorum_timeout_s != 0 && c->quorum_timeout_s < least_s)
        return err_set(p->e, ERR_INVALID,
                       "%s: [peer] quorum_timeout_s must be 0, or at least four times election_ms (%u s)", p->path,
                       least_s);
    return 0;
}

static int complete(struct parse *p)
{
    struct config *c = p->config;
    if (required(p, c->name, "node", "name") || required(p, c->data, "node", "data") ||
        required(p, c->peer_listen, "peer", "listen"))
        return ERR_INVALID;
    if (!c->hostname)
        c->hostname = mem_strdup(c->name);
    if (!c->peer_advertise)
        c->peer_advertise = mem_strdup(c->peer_listen);
    if (peer_check(p))
        return ERR_INVALID;
    if (c->data[0] == '"' || c->data[0] == '\'')
        return err_set(p->e, ERR_INVALID, "%s: [node] data = %s: the path must not be quoted", p->path, c->data);
    struct listener_config http;
    if (c->http_listen && (listener_address_parse(slice_str(c->http_listen), &http) || http.port == 0))
        return err_set(p->e, ERR_INVALID, "%s: [http] listen = %s: expected ADDRESS:PORT, such as 127.0.0.1:8080",
                       p->path, c->http_listen);
    if (filter_complete(p))
        return ERR_INVALID;
    if (c->attachment_text && (c->attachment_text[0] != '/' || access(c->attachment_text, X_OK)))
        return err_set(p->e, ERR_INVALID,
                       "%s: [store] attachment_text = %s: expected the absolute path of an executable, such as "
                       "/usr/lib/merlion/attachment-text",
                       p->path, c->attachment_text);
    if (!c->admin_socket)
        c->admin_socket = mem_strdup("/run/merlion/admin.sock");
    if (tls_complete(p))
        return ERR_INVALID;
    if (c->election_ms < 3 * c->heartbeat_ms)
        return err_set(p->e, ERR_INVALID, "%s: [peer] election_ms must be at least three times heartbeat_ms (%u)",
                       p->path, c->heartbeat_ms);
    if (quorum_timeout_complete(p))
        return ERR_INVALID;
    if (!c->connections_per_user)
        c->connections_per_user = c->connections_per_address;
    for (unsigned i = 0; i < c->listener_n; i++) {
        struct config_listener *l = &c->listeners[i];
        p->line = l->line;
        if (!l->has_tls_legacy) /* other servers would fall back to plaintext (RFC 7435) */
            l->listener.tls_legacy = l->listener.protocol == LISTENER_RELAY;
        if (!l->has_protocol || !l->has_listen)
            return FAIL(p, "[listener %s] requires protocol and listen", l->name);
        if (l->listener.protocol == LISTENER_WEB && l->listener.tls == LISTENER_TLS_STARTTLS)
            return FAIL(p,
                        "[listener %s] protocol = web does not support STARTTLS: set tls = implicit (HTTPS) or tls = "
                        "none (HTTP)",
                        l->name);
        if (l->listener.proxy && l->listener.trusted_n == 0)
            return FAIL(p,
                        "[listener %s] proxy_protocol requires proxy_trusted: set it to the load balancers' networks",
                        l->name);
        for (unsigned j = 0; j < i; j++)
            if (c->listeners[j].listener.port == l->listener.port &&
                strcmp(c->listeners[j].listener.address, l->listener.address) == 0)
                return FAIL(p, "[listener %s] address %s port %u is already used by [listener %s]", l->name,
                            l->listener.address, l->listener.port, c->listeners[j].name);
    }
    return 0;
}

static void defaults(struct config *c)
{
    c->log_level = LOG_INFO;
    c->heartbeat_ms = 100;
    c->election_ms = 500;
    c->quorum_timeout_s = UINT_MAX; /* derived from election_ms */
    c->voters = 3;
    c->disk_reserve = (uint64_t)256 << 20;
    c->trace = (uint64_t)1024 << 20;
    c->search_index = true;
    c->maintenance = true;
    c->check_interval_s = 24 * 3600;
    c->scrub_interval_s = 7 * 24 * 3600;
    c->scrub_rate = (uint64_t)16 << 20;
    c->message_size_max = (uint64_t)50 << 20;
    c->write_wait_ms = 30000;
    c->connections = 20000;
    c->connections_per_address = 100;
    c->recipients_max = RECIPIENTS_MAX;
    c->command_cpu_s = 600;
    c->notify_kb = 64;
    c->search_updates = 10;
    c->search_keys = 2000;
    c->set_ranges = 20000;
    c->imap_idle_s = 31 * 60;
    c->password_cost = 2;
    c->login_s = 120;
    c->login_tries = 5;
    c->bad_commands = 20;
    c->command_line = c->literal = 64 << 10;
    c->queue_deliveries = 100;
}

int config_load(const char *path, struct config **c_r, struct err_detail *e)
{
    struct config *c = *c_r = mem_zalloc(sizeof *c);
    struct parse p = {.config = c, .e = e, .path = path};
    c->path = mem_strdup(path);
    defaults(c);
    p.file = fopen(path, "re");
    if (!p.file)
        return err_set(e, ERR_NOTFOUND, "cannot read %s: %s", path, strerror(errno));
    int r = ini_parse_stream(line_read, &p, pair, &p);
    fclose(p.file);
    buf_close(&p.seen);
    if (p.failed)
        return ERR_INVALID;
    if (r > 0)
        return err_set(e, ERR_INVALID, "%s:%d: syntax error: expected [section] or NAME = VALUE", path, r);
    return complete(&p);
}

void config_free(struct config **cp)
{
    struct config *c = *cp;
    *cp = NULL;
    if (!c)
        return;
    char *texts[] = {c->path,           c->name,
                     c->data,           c->hostname,
                     c->zone,           c->peer_listen,
                     c->peer_advertise, c->admin_socket,
                     c->http_listen,    c->tls_certificate,
                     c->tls_key,        c->queue_resolvers,
                     c->queue_ca_file,  c->filter_rspamd,
                     c->filter_milter,  c->filter_controller,
                     c->attachment_text};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        mem_free(texts[i]);
    for (unsigned i = 0; i < c->tls_more_n; i++) {
        mem_free(c->tls_more[i].certificate);
        mem_free(c->tls_more[i].key);
    }
    mem_free(c);
}
