/* maild --check-config: tries the values that other modules parse, and the files that the configuration names. */
#include "node/check_config.h"

#include "base/mem.h"
#include "io/dns.h"
#include "io/pem.h"
#include "node/core/config/machine.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/frontend/tls/tls.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

static void resolvers_check(struct config *c)
{
    struct err_detail e;
    struct dns *dns;
    uv_loop_t loop;
    ENSURE(uv_loop_init(&loop) == 0);
    if (dns_new(&loop, &(struct dns_config){.servers = c->queue_resolvers}, &dns, &e))
        config_report(c, CONFIG_ERROR, config_line(c, "queue", "resolvers"), "[queue] %s", e.text);
    else
        dns_free(&dns);
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
}

static void ca_file_check(struct config *c)
{
    struct err_detail e;
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    ENSURE(ctx);
    if (pem_trust_load(ctx, c->queue_ca_file, &e))
        config_report(c, CONFIG_ERROR, config_line(c, "queue", "ca_file"), "[queue] ca_file = %s", e.text);
    SSL_CTX_free(ctx);
}

static void skipped_part_check(struct config *c, const char *section, const char *name, const char *path)
{
    const char *cause = path ? pem_skipped_part(path) : NULL;
    if (cause)
        config_report(c, CONFIG_WARNING, config_line(c, section, name), "[%s] %s = %s: %s", section, name, path, cause);
}

void check_config_files(struct config *c)
{
    if (c->queue_ca_file)
        ca_file_check(c);
    skipped_part_check(c, "queue", "ca_file", c->queue_ca_file);
    skipped_part_check(c, "tls", "certificate", c->tls_certificate);
    for (unsigned i = 0; i < c->tls_more_n; i++) {
        char section[sizeof c->tls_names[i] + 4];
        snprintf(section, sizeof section, "tls %s", c->tls_names[i]);
        skipped_part_check(c, section, "certificate", c->tls_more[i].certificate);
    }
}

static void pair_check(struct config *c, const char *section, const char *certificate, const char *key)
{
    struct err_detail e;
    struct tls *tls = NULL;
    bool key_failed = false;
    const struct tls_config pair = {.certificate = certificate, .key = key, .key_failed_r = &key_failed};
    if (certificate && key && tls_new(&pair, &tls, &e))
        config_report(c, CONFIG_ERROR, config_line(c, section, key_failed ? "key" : "certificate"), "[%s] %s", section,
                      e.text);
    tls_free(&tls);
}

/* A certificate that has expired is no reason not to start, so it is described in `validity`. */
static void certificates_check(struct config *c, char *validity, size_t size)
{
    pair_check(c, "tls", c->tls_certificate, c->tls_key);
    for (unsigned i = 0; i < c->tls_more_n; i++) {
        char section[sizeof c->tls_names[i] + 4];
        snprintf(section, sizeof section, "tls %s", c->tls_names[i]);
        pair_check(c, section, c->tls_more[i].certificate, c->tls_more[i].key);
    }
    if (!c->tls_certificate || c->worst == CONFIG_ERROR)
        return;
    struct err_detail e;
    struct tls *tls = NULL;
    const struct tls_config all = {
        .certificate = c->tls_certificate, .key = c->tls_key, .more = c->tls_more, .more_n = c->tls_more_n};
    if (tls_new(&all, &tls, &e))
        config_report(c, CONFIG_ERROR, 0, "[tls] %s", e.text);
    else
        tls_problem(tls, time(NULL), validity, size);
    tls_free(&tls);
}

/* Only a warning: a mount or the service manager may create the directory before the node starts. */
static void parent_check(struct config *c, const char *section, const char *name, const char *path)
{
    struct stat st;
    char *copy = mem_strdup(path);
    const char *parent = dirname(copy);
    if (strcmp(parent, "/run/merlion") != 0 && stat(parent, &st) != 0 && errno != EACCES)
        config_report(c, CONFIG_WARNING, config_line(c, section, name), "[%s] %s: directory %s: %s", section, name,
                      parent, strerror(errno));
    mem_free(copy);
}

static void data_check(struct config *c)
{
    struct stat st;
    if (stat(c->data, &st) != 0)
        parent_check(c, "node", "data", c->data);
    else if (!S_ISDIR(st.st_mode))
        config_report(c, CONFIG_ERROR, config_line(c, "node", "data"), "[node] data = %s: not a directory", c->data);
}

/* Its ports cannot be told from another program's. */
static bool node_may_run(const struct config *c)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    (void)snprintf(at.sun_path, sizeof at.sun_path, "%s", c->admin_socket ? c->admin_socket : "");
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    bool may_run = connect(fd, (struct sockaddr *)&at, sizeof at) == 0 || (errno != ENOENT && errno != ECONNREFUSED);
    close(fd);
    return may_run;
}

bool check_config(struct config *c)
{
    char validity[250] = "";
    if (c->data)
        data_check(c);
    if (c->admin_socket)
        parent_check(c, "admin", "socket", c->admin_socket);
    if (c->queue_resolvers)
        resolvers_check(c);
    check_config_files(c);
    if (c->filter_milter && checks_milters_check(c->filter_milter))
        config_report(c, CONFIG_ERROR, config_line(c, "filter", "milter"),
                      "[filter] milter = %s: expected up to 8 addresses, each inet:ADDRESS:PORT or unix:/PATH, "
                      "separated by spaces",
                      c->filter_milter);
    certificates_check(c, validity, sizeof validity);
    (void)config_addresses_check(c);
    if (!node_may_run(c))
        (void)config_ports_check(c, NULL);
    config_problems_print(c);
    if (c->worst > CONFIG_WARNING)
        return false;
    printf("%s: valid%s%s\n", c->path, validity[0] ? ", but " : "", validity);
    return true;
}
