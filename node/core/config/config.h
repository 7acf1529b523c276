/* The node's configuration file (docs/man/maild.conf.5). Read at the start; SIGHUP reads it again for [tls] and
 * the log's level and format. */
#ifndef NODE_CONFIG_CONFIG_H
#define NODE_CONFIG_CONFIG_H

#include "base/err.h"
#include "base/log.h"
#include "node/core/config/listener_config.h"

#include <stdint.h>

enum { CONFIG_LISTENERS_MAX = 32, CONFIG_TLS_MAX = 32, CONFIG_PROBLEMS_MAX = 50 };

struct config_listener {
    char name[64];
    unsigned line; /* of its section, for errors */
    struct listener_config listener;
};

enum config_severity {
    CONFIG_WARNING, /* doubtful, but it works */
    CONFIG_MISTAKE, /* fails --check-config; the node starts with a warning, because its stored name or path may have the mistake too */
    CONFIG_ERROR, /* the node does not start */
};

struct config_problem {
    enum config_severity severity;
    unsigned line; /* 0: of the file as a whole */
    char *text;    /* safe to print */
};

struct config {
    char *path;
    char *name, *data, *hostname, *zone;
    enum log_level log_level;
    bool log_json;
    char *peer_listen, *peer_advertise, *peer_addresses;
    unsigned heartbeat_ms, election_ms, voters;
    unsigned quorum_timeout_s; /* without a leader, until client connections are closed; 0: never */
    unsigned clock_jump_s;     /* a larger jump of the clocks needs confirmation; 0: none does */
    bool read_lease;
    bool clients, lead;      /* false: it opens no listeners; it leads only until it can hand over */
    unsigned disk_timeout_s; /* of a stalled disk, until the process exits; 0: never */
    char *admin_socket;
    char *http_listen; /* NULL: none */
    bool http_admin;   /* that port also serves the admin console and the API */
    char *tls_certificate, *tls_key;
    char *shared_address; /* of the load balancers on the nodes, separated by spaces; NULL: this node runs none */
    char tls_names[CONFIG_TLS_MAX][64]; /* of [tls NAME], whose files are these */
    struct tls_files tls_more[CONFIG_TLS_MAX];
    unsigned tls_more_n;
    uint64_t state_max, disk_reserve; /* state_max 0: none */
    uint64_t trace;                   /* octets of notes of what became of mail */
    bool search_index, maintenance;
    char *attachment_text;                          /* a program; NULL: attachments are not searched */
    unsigned snapshot_threshold, snapshot_trailing; /* 0: default */
    unsigned check_interval_s;                      /* between readings for damage; 0: none */
    unsigned repack_interval_s;                     /* at least; 0: never */
    uint64_t start_check;                           /* bytes of a file that is still checked before the start */
    unsigned scrub_interval_s;                      /* between scrub passes; 0: no scrub */
    uint64_t scrub_rate;                            /* bytes per second */
    uint64_t message_size_max, memory;              /* memory 0: what the machine has decides */
    unsigned write_wait_ms, connections, connections_per_address, connections_per_user, workers, recipients_max,
        command_cpu_s, notify_kb, search_updates, search_keys, set_ranges, imap_idle_s, password_cost, login_s,
        login_tries, bad_commands;
    uint64_t command_line, literal;        /* octets */
    char *queue_resolvers, *queue_ca_file; /* NULL: the system's */
    bool queue_dnssec;                     /* the resolvers validate */
    unsigned queue_deliveries;             /* at once from this node; may be 0 */
    char *filter_rspamd;                   /* NULL: none */
    char *filter_milter;                   /* addresses with blanks between them; the same */
    char *filter_controller;               /* its worker that learns; the same */
    struct config_listener listeners[CONFIG_LISTENERS_MAX];
    unsigned listener_n;
    bool unreadable; /* the file */
    struct config_key_line *key_lines;
    unsigned key_line_n;
    struct config_problem *problems; /* in the order of their lines */
    unsigned problem_n, problems_omitted;
    enum config_severity worst; /* CONFIG_WARNING also if there is no problem */
};

/* Returns 0, or ERR_NOTFOUND or ERR_INVALID with the first error as "file:line: cause" in e. Either way, *c_r has the
 * valid values and all problems, and must be freed with config_free. */
int config_load(const char *path, struct config **c_r, struct err_detail *e);
void config_free(struct config **c);

/* Does mail from other servers arrive through a load balancer? Decided by the SMTP listener on port 25, else the first. */
bool config_smtp_is_proxied(const struct config *c);
/* Does a listener with TLS have tls_legacy? */
bool config_has_legacy_listener(const struct config *c);

/* The line on which the key was last set, or 0. section: "node", "listener NAME". */
unsigned config_line(const struct config *c, const char *section, const char *name);
/* Adds a problem. A line keeps the text of its first mistake or error, and the highest severity. */
void config_report(struct config *c, enum config_severity severity, unsigned line, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Writes all problems to standard error, or to the log as warnings. */
void config_problems_print(const struct config *c);
void config_problems_log(const struct config *c);

#endif
