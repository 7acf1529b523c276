#include "node/core/config/internal.h"

#include "base/escape.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "node/core/config/keys.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>

#define ROW(section, name, agreement, kind, offset, min, max)                                                          \
    {                                                                                                                  \
        section, name, AGREE_##agreement, VALUE_##kind, offset, min, max                                               \
    }
#define KEY(section, name, agreement, kind, member, min, max)                                                          \
    ROW(section, name, agreement, kind, offsetof(struct config, member), min, max)
#define LISTENER_KEY(name, agreement, kind, member)                                                                    \
    ROW(CONFIG_LISTENER, name, agreement, kind, offsetof(struct listener_config, member), 0, 0)
#define TLS_KEY(name, agreement, member)                                                                               \
    ROW(CONFIG_TLS, name, agreement, TEXT, offsetof(struct tls_files, member), 0, 4000)
/* Every key. Numbers are unsigned int, BYTES_ uint64_t in bytes. */
const struct config_key config_keys[] = {
    KEY("node", "name", OWN, TEXT, name, 0, 63),
    KEY("node", "data", OWN, TEXT, data, 0, 4000),
    KEY("node", "hostname", OWN, TEXT, hostname, 0, 253),
    KEY("node", "zone", PRESENCE, TEXT, zone, 0, 63),
    KEY("node", "clients", OWN, YES_NO, clients, 0, 0),
    KEY("node", "log_level", USUAL, LEVEL, log_level, 0, 0),
    KEY("node", "log_format", USUAL, FORMAT, log_json, 0, 0),
    KEY("peer", "listen", OWN, TEXT, peer_listen, 0, 127),
    KEY("peer", "advertise", OWN, TEXT, peer_advertise, 0, 127),
    KEY("peer", "addresses", OWN, TEXT, peer_addresses, 0, 4000),
    KEY("peer", "heartbeat_ms", EQUAL, NUMBER, heartbeat_ms, 10, 10000),
    KEY("peer", "election_ms", EQUAL, NUMBER, election_ms, 50, 60000),
    KEY("peer", "quorum_timeout_s", USUAL, NUMBER, quorum_timeout_s, 0, 86400),
    KEY("peer", "clock_jump_s", EQUAL, NUMBER, clock_jump_s, 0, 30 * 86400),
    KEY("peer", "voters", EQUAL, NUMBER, voters, 1, 9),
    KEY("peer", "lead", OWN, YES_NO, lead, 0, 0),
    KEY("peer", "read_lease", USUAL, YES_NO, read_lease, 0, 0),
    KEY("admin", "socket", OWN, TEXT, admin_socket, 0, 107),
    KEY("http", "listen", PRESENCE, TEXT, http_listen, 0, 127),
    KEY("http", "admin", USUAL, YES_NO, http_admin, 0, 0),
    KEY("balancer", "address", PRESENCE, TEXT, shared_address, 0, 400),
    KEY("tls", "certificate", PRESENCE, TEXT, tls_certificate, 0, 4000),
    KEY("tls", "key", PRESENCE, TEXT, tls_key, 0, 4000),
    KEY("store", "state_max_mb", EQUAL, BYTES_MB, state_max, 1, 1 << 30),
    KEY("store", "disk_reserve_mb", USUAL, BYTES_MB, disk_reserve, 1, 1 << 24),
    KEY("store", "disk_timeout_s", USUAL, NUMBER, disk_timeout_s, 0, 31536000),
    KEY("store", "trace_mb", USUAL, BYTES_MB, trace, 16, 1 << 20),
    KEY("store", "maintenance", USUAL, YES_NO, maintenance, 0, 0),
    KEY("store", "search_index", USUAL, YES_NO, search_index, 0, 0),
    KEY("store", "attachment_text", PRESENCE, TEXT, attachment_text, 0, 4000),
    KEY("store", "snapshot_threshold", USUAL, NUMBER, snapshot_threshold, 16, 1 << 20),
    KEY("store", "snapshot_trailing", USUAL, NUMBER, snapshot_trailing, 16, 1 << 20),
    KEY("store", "check_interval_s", USUAL, NUMBER, check_interval_s, 0, 31536000),
    KEY("store", "repack_interval_s", USUAL, NUMBER, repack_interval_s, 0, 31536000),
    KEY("store", "start_check_mb", USUAL, BYTES_MB, start_check, 0, 1 << 30),
    KEY("store", "scrub_interval_s", USUAL, NUMBER, scrub_interval_s, 0, 31536000),
    KEY("store", "scrub_rate_mb", USUAL, BYTES_MB, scrub_rate, 1, 1 << 16),
    KEY("filter", "rspamd", PRESENCE, TEXT, filter_rspamd, 0, 127),
    KEY("filter", "milter", OWN, TEXT, filter_milter, 0, 1000), /* drift.c compares their number */
    KEY("filter", "controller", PRESENCE, TEXT, filter_controller, 0, 127),
    KEY("queue", "resolvers", PRESENCE, TEXT, queue_resolvers, 0, 1000),
    KEY("queue", "dnssec", USUAL, YES_NO, queue_dnssec, 0, 0),
    KEY("queue", "deliveries", OWN, NUMBER, queue_deliveries, 0, 10000),
    KEY("queue", "ca_file", PRESENCE, TEXT, queue_ca_file, 0, 4000),
    KEY("limits", "message_size_mb", LIMIT, BYTES_MB, message_size_max, 1, 1024),
    KEY("limits", "memory_mb", OWN, BYTES_MB, memory, 1, 1 << 30),
    KEY("limits", "write_wait_ms", USUAL, NUMBER, write_wait_ms, 100, 600000),
    KEY("limits", "connections", USUAL, NUMBER, connections, 1, 1000000),
    KEY("limits", "connections_per_address", USUAL, NUMBER, connections_per_address, 1, 1000000),
    KEY("limits", "connections_per_user", USUAL, NUMBER, connections_per_user, 1, 1000000),
    KEY("limits", "workers", OWN, NUMBER, workers, 1, 64),
    KEY("limits", "recipients", LIMIT, NUMBER, recipients_max, 1, RECIPIENTS_MAX),
    KEY("limits", "command_cpu_s", USUAL, NUMBER, command_cpu_s, 1, 86400),
    KEY("limits", "notify_kb", USUAL, NUMBER, notify_kb, 1, 1024),
    KEY("limits", "search_updates", USUAL, NUMBER, search_updates, 1, 1000),
    KEY("limits", "search_keys", LIMIT, NUMBER, search_keys, 100, 10000),
    KEY("limits", "set_ranges", LIMIT, NUMBER, set_ranges, 1000, 100000),
    KEY("limits", "imap_idle_s", USUAL, NUMBER, imap_idle_s, 1800, 86400), /* RFC 9051 5.4: 30 minutes at least */
    KEY("limits", "password_cost", USUAL, NUMBER, password_cost, 1, 100),
    KEY("limits", "login_s", USUAL, NUMBER, login_s, 1, 3600),
    KEY("limits", "login_tries", USUAL, NUMBER, login_tries, 1, 1000),
    KEY("limits", "bad_commands", USUAL, NUMBER, bad_commands, 1, 100000),
    KEY("limits", "command_line_kb", LIMIT, BYTES_KB, command_line, 16, 16 * 1024),
    KEY("limits", "literal_kb", LIMIT, BYTES_KB, literal, 16, 16 * 1024),
    LISTENER_KEY("protocol", EQUAL, PROTOCOL, protocol),
    LISTENER_KEY("listen", USUAL, ADDRESS, address),
    LISTENER_KEY("tls", EQUAL, TLS_MODE, tls),
    LISTENER_KEY("tls_legacy", USUAL, YES_NO, tls_legacy),
    LISTENER_KEY("proxy_protocol", EQUAL, YES_NO, proxy),
    LISTENER_KEY("proxy_trusted", USUAL, NETWORKS, trusted),
    LISTENER_KEY("self_service", EQUAL, YES_NO, self_service),
    LISTENER_KEY("admin", EQUAL, YES_NO, admin),
    TLS_KEY("certificate", PRESENCE, certificate),
    TLS_KEY("key", PRESENCE, key),
    {0},
};

const struct config_key *config_key_find(const char *section, const char *name)
{
    const char *kind = strncmp(section, "listener ", 9) == 0 ? CONFIG_LISTENER
                       : strncmp(section, "tls ", 4) == 0    ? CONFIG_TLS
                                                             : section;
    for (const struct config_key *k = config_keys; k->name; k++)
        if (strcmp(k->section, kind) == 0 && strcmp(k->name, name) == 0)
            return k;
    return NULL;
}

struct parse {
    struct config *config;
    unsigned line, section_line; /* of what is being looked at */
    unsigned unknown_line;       /* of the last section that was reported as unknown */
};

/* A key or a section that does not exist gives ERR_NOTFOUND, and a bad value ERR_INVALID. */
#define FAIL(p, ...) (config_report((p)->config, CONFIG_ERROR, (p)->line, __VA_ARGS__), ERR_INVALID)
#define UNKNOWN(p, ...) (config_report((p)->config, CONFIG_ERROR, (p)->line, __VA_ARGS__), ERR_NOTFOUND)
#define WARN(p, ...) config_report((p)->config, CONFIG_WARNING, (p)->line, __VA_ARGS__)

static void names_of(const char *section, char *out, size_t n)
{
    size_t at = 0;
    out[0] = 0;
    for (const struct config_key *k = config_keys; k->name; k++)
        if (strcmp(k->section, section) == 0 && at < n)
            at += (size_t)snprintf(out + at, n - at, "%s%s", at ? ", " : "", k->name);
}

static bool section_known(const char *section)
{
    for (const struct config_key *k = config_keys; k->name; k++)
        if (strcmp(k->section, section) == 0)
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
    if (escape_needed(slice_str(value)))
        WARN(p, "%s = %s: the value contains an invisible character, or is not UTF-8", name, value);
    mem_free(*to);
    *to = mem_strdup(value);
    return 0;
}

/* Networks separated by spaces or commas. */
static int trusted_set(struct parse *p, struct listener_config *l, const char *value)
{
    struct slice rest = slice_str(value);
    while (rest.n) {
        size_t n = slice_cspan(rest, " ,");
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

/* section: the struct that k->offset refers to. */
static int key_set(struct parse *p, const struct config_key *k, void *section, const char *value)
{
    void *to = (char *)section + k->offset;
    uint64_t v;
    switch (k->kind) {
    case VALUE_TEXT:
        return text_set(p, k->name, value, (size_t)k->max, to);
    case VALUE_NUMBER:
        if (number_parse(p, k->name, value, k->min, k->max, &v))
            return ERR_INVALID;
        *(unsigned *)to = (unsigned)v;
        return 0;
    case VALUE_BYTES_KB:
    case VALUE_BYTES_MB:
        if (number_parse(p, k->name, value, k->min, k->max, &v))
            return ERR_INVALID;
        *(uint64_t *)to = v << (k->kind == VALUE_BYTES_KB ? 10 : 20);
        return 0;
    case VALUE_YES_NO:
        return bool_parse(p, k->name, value, to);
    case VALUE_LEVEL:
        return log_level_parse(value, to) ? FAIL(p, "log_level = %s: expected debug, info, warn or error", value) : 0;
    case VALUE_FORMAT:
        *(bool *)to = strcmp(value, "json") == 0;
        return *(bool *)to || strcmp(value, "text") == 0 ? 0 : FAIL(p, "log_format = %s: expected text or json", value);
    case VALUE_PROTOCOL:
        return listener_protocol_parse(slice_str(value), to)
                   ? FAIL(p, "protocol = %s: expected imap, pop3, smtp, submission, lmtp, sieve or web", value)
                   : 0;
    case VALUE_TLS_MODE:
        return listener_tls_parse(slice_str(value), to)
                   ? FAIL(p, "tls = %s: expected starttls, implicit or none", value)
                   : 0;
    case VALUE_ADDRESS:
        return listener_address_parse(slice_str(value), section) || ((struct listener_config *)section)->port == 0
                   ? FAIL(p, "listen = %s: expected ADDRESS:PORT, such as 127.0.0.1:143 or [::]:143", value)
                   : 0;
    case VALUE_NETWORKS:
        return trusted_set(p, section, value);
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
        config_report(c, CONFIG_ERROR, p->section_line, "more than %d listeners", CONFIG_LISTENERS_MAX);
        return NULL;
    }
    struct config_listener *l = &c->listeners[c->listener_n++];
    snprintf(l->name, sizeof l->name, "%s", name);
    l->line = p->section_line;
    l->listener.tls = LISTENER_TLS_STARTTLS;
    return l;
}

/* ---- [tls NAME] ---- */

static int tls_set(struct parse *p, const char *section, const char *name, const char *value)
{
    struct config *c = p->config;
    unsigned i = 0;
    while (i < c->tls_more_n && strcmp(c->tls_names[i], section) != 0)
        i++;
    if (i == CONFIG_TLS_MAX)
        return UNKNOWN(p, "more than %d certificates", CONFIG_TLS_MAX);
    if (i == c->tls_more_n)
        snprintf(c->tls_names[c->tls_more_n++], sizeof c->tls_names[0], "%s", section);
    const struct config_key *k = config_key_find(CONFIG_TLS, name);
    if (k)
        return key_set(p, k, &c->tls_more[i], value);
    return UNKNOWN(p, "unknown key %s in [tls %s]: expected certificate or key", name, section);
}

/* ---- the file ---- */

/* Keywords and addresses ignore case. A value that does not fit is returned as it is. */
static const char *lower(const char *value, char out[64])
{
    size_t n = strlen(value);
    for (size_t i = 0; n < 64 && i <= n; i++)
        out[i] = (char)tolower((unsigned char)value[i]);
    return n < 64 ? out : value;
}

static int section_pair(struct parse *p, const char *section, const char *name, const char *value)
{
    char keyword[64];
    const struct config_key *k = config_key_find(section, name);
    if (strncmp(section, "listener ", 9) == 0) {
        struct config_listener *l = listener_get(p, section + 9);
        if (l && !k)
            return UNKNOWN(p,
                           "unknown key %s in [listener]: expected protocol, listen, tls, tls_legacy, proxy_protocol, "
                           "proxy_trusted, self_service or admin",
                           name);
        return l ? key_set(p, k, &l->listener, lower(value, keyword)) : ERR_NOTFOUND;
    }
    if (strncmp(section, "tls ", 4) == 0)
        return tls_set(p, section + 4, name, value);
    if (k)
        return key_set(p, k, p->config, k->kind == VALUE_TEXT ? value : lower(value, keyword));
    char known[400];
    names_of(section, known, sizeof known);
    if (section_known(section))
        return UNKNOWN(p, "unknown key %s in [%s]: expected one of %s", name, section, known);
    if (p->section_line == 0)
        return UNKNOWN(p, "%s is not in a section: add a line such as [node] before it", name);
    if (p->unknown_line == p->section_line)
        return ERR_NOTFOUND;
    p->unknown_line = p->section_line;
    return UNKNOWN(
        p,
        "unknown section [%s]: expected [node], [peer], [admin], [http], [balancer], [tls], [tls NAME], [store], "
        "[queue], [filter], [limits] or [listener NAME]",
        section);
}

/* Quotes and semicolons from other programs' syntax would become part of the value. */
static void punctuation_check(struct parse *p, const char *section, const char *name, const char *value)
{
    static const char *const quotes[] = {"\"", "'", "“", "”", "„", "‘", "’"};
    const char *cause = value[0] && value[strlen(value) - 1] == ';' ? "remove the semicolon at the end" : NULL;
    for (size_t i = 0; i < sizeof quotes / sizeof quotes[0]; i++)
        if (strncmp(value, quotes[i], strlen(quotes[i])) == 0)
            cause = "the value must not be quoted";
    if (cause) /* a zone is only a label, and works with any characters */
        config_report(p->config, strcmp(name, "zone") == 0 ? CONFIG_WARNING : CONFIG_MISTAKE, p->line,
                      "[%s] %s = %.200s: %s", section, name, value, cause);
}

static void empty_section_report(struct parse *p, const char *section)
{
    if (strncmp(section, "listener ", 9) == 0 || strncmp(section, "tls ", 4) == 0)
        WARN(p, "[%s] has no keys, and is ignored", section);
    else if (!section_known(section))
        WARN(p, "unknown section [%s]: it has no keys, and is ignored", section);
}

static void entry_take(void *arg, const struct config_entry *entry)
{
    struct parse *p = arg;
    const char *section = strcmp(entry->section, "listener") == 0 ? "listener " : entry->section;
    p->line = entry->line;
    p->section_line = entry->section_line;
    if (!entry->name) {
        empty_section_report(p, section);
        return;
    }
    punctuation_check(p, section, entry->name, entry->value);
    if (section_pair(p, section, entry->name, entry->value) == ERR_NOTFOUND)
        return;
    unsigned before = config_line_set(p->config, section, entry->name, p->line);
    if (before)
        config_report(p->config, CONFIG_ERROR, p->line, "[%s] %s is already set on line %u: %s", section, entry->name,
                      before,
                      strcmp(entry->name, "proxy_trusted") == 0 ? "write all networks on one line, separated by spaces"
                                                                : "remove one of the lines (0.8.0 used the later one)");
}

static void defaults(struct config *c)
{
    c->log_level = LOG_INFO;
    c->heartbeat_ms = 100;
    c->election_ms = 500;
    c->quorum_timeout_s = UINT_MAX; /* derived from election_ms */
    c->clock_jump_s = 3600;
    c->voters = 3;
    c->clients = c->lead = true;
    c->disk_timeout_s = 600;
    c->disk_reserve = (uint64_t)256 << 20;
    c->trace = (uint64_t)1024 << 20;
    c->search_index = true;
    c->maintenance = true;
    c->check_interval_s = 24 * 3600;
    c->repack_interval_s = 60;
    c->start_check = (uint64_t)256 << 20;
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
    c->path = mem_strdup(path);
    defaults(c);
    int r = config_read(c, entry_take, &(struct parse){.config = c});
    if (r == 0)
        config_validate(c);
    int first = config_first_error(c, e);
    return r ? r : first;
}

struct config *config_from_description(json_t *description)
{
    struct config *c = mem_zalloc(sizeof *c);
    defaults(c);
    JSON_EACH_MEMBER(id, value, description) {
        char section[CONFIG_ID_MAX];
        const struct config_key *k = config_key_of_id(id, section);
        if (k && json_string_length(value) > 0)
            section_pair(&(struct parse){.config = c}, section, k->name, json_string_value(value));
    }
    return c;
}

void config_free(struct config **cp)
{
    struct config *c = PTR_TAKE(*cp);
    if (!c)
        return;
    char *texts[] = {c->path,
                     c->name,
                     c->data,
                     c->hostname,
                     c->zone,
                     c->shared_address,
                     c->peer_listen,
                     c->peer_advertise,
                     c->admin_socket,
                     c->http_listen,
                     c->tls_certificate,
                     c->tls_key,
                     c->queue_resolvers,
                     c->queue_ca_file,
                     c->filter_rspamd,
                     c->filter_milter,
                     c->filter_controller,
                     c->attachment_text,
                     c->peer_addresses};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        mem_free(texts[i]);
    for (unsigned i = 0; i < c->tls_more_n; i++) {
        mem_free(c->tls_more[i].certificate);
        mem_free(c->tls_more[i].key);
    }
    for (unsigned i = 0; i < c->problem_n; i++)
        mem_free(c->problems[i].text);
    mem_free(c->problems);
    mem_free(c->key_lines);
    mem_free(c);
}
