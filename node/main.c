/* maild: one node of a Merlion cluster. */
#include "base/log_output.h"
#include "node/groupware/calendar/child.h"
#include "node/check_config.h"
#include "node/node.h"
#include "node/core/config/machine.h"
#include "node/core/sandbox/charsets.h"
#include "node/core/sandbox/child.h"
#include "node/core/sandbox/sandbox.h"
#include "node/operations/maintenance/check.h"
#include "node/transfer/offline/convert.h"
#include "node/transfer/offline/folder.h"
#include "node/transfer/offline/join.h"
#include "node/transfer/offline/recover.h"
#include "node/transfer/offline/restore.h"
#include "node/transfer/offline/skip.h"
#include "node/core/runtime/installed.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>
#include <uv.h>

static const char help[] =
    "maild: run one node of a Merlion mail cluster\n\n"
    "  maild                    Run the node in the foreground.\n"
    "  maild --check-config     Check the configuration file and exit.\n"
    "  maild join               Join a cluster. Reads the token that mailctl node add printed from standard input.\n"
    "                           Start maild afterwards.\n"
    "        [--check]          Only compare the token with this node, which may be running. Exit codes: 0 a member "
    "of\n"
    "                           the token's cluster, 1 of another one, 3 of none, 4 cannot tell.\n"
    "        [--show-config]    Only print the members' listeners, PROXY and filter settings, for this maild.conf.\n"
    "  maild check              Verify the metadata store, the body index and all message bodies. The node may be\n"
    "                           running. Exit codes: 0 intact, 1 not checked, 3 metadata corrupt, 4 index corrupt,\n"
    "                           5 bodies missing or corrupt. A node repairs these at its next start.\n"
    "  maild recover [--lead]   Recover from permanent quorum loss. Shows how far this stopped node's log reaches;\n"
    "                           with --lead, makes the node a single-node cluster.\n"
    "  maild skip [INDEX.PLACE] Use when every node exits with \"apply failed\" at each start. Shows the log command\n"
    "                           that fails on this stopped node; given that command's number, skips it.\n"
    "  maild reset [--yes]      Prepare a stopped node to rejoin a cluster. Changes nothing without --yes.\n"
    "  maild restore DIRECTORY  Create a new cluster from a backup, with this as its first node.\n"
    "        [--point TIME]     The restore point (default: the newest).\n"
    "        [--keep-cold]      Leave cold mail in its bucket, instead of restoring it to this disk.\n"
    "        [--key-file FILE]  For an encrypted backup: the output of mailctl storage key export.\n"
    "  maild restore --key-file FILE --endpoint URL --region NAME --bucket NAME --access-key ID\n"
    "        [--prefix PATH] [--ca-file FILE] [--virtual-host] [--point TIME] [--keep-cold] [--as-of TIME]\n"
    "                           The same from a bucket (mailctl backup set). The secret key is prompted\n"
    "                           for, or read from standard input. --as-of reads a versioned bucket as it was then.\n"
    "                           Exit codes: 3 restored, but mail or secrets are lost; 4 restored from kept\n"
    "                           versions, because the bucket was tampered with.\n"
    "  maild convert DIRECTORY  Convert a stopped node's data from before 0.2.0 into the configured data directory.\n"
    "        [--lead]           Run it on every node; or on one, with --lead, to make that a single-node cluster.\n"
    "  maild --version | --help\n\n"
    "  --config FILE            The configuration file (default: /etc/merlion/maild.conf).\n\n"
    "To create a cluster, start maild on the first node and run mailctl cluster init.\n"
    "SIGTERM transfers leadership, lets sessions finish and stops the node. SIGHUP reloads the TLS certificates,\n"
    "log_level and log_format from FILE.\n"
    "Exit codes: 0 stopped, 1 failed to start, 2 usage or configuration error, 70 storage failure or internal error.\n"
    "recover, reset and skip exit with 2 if they have only shown what they would do, and recover --lead with 3 if the\n"
    "recovered node lacks message bodies.\n"
    "See maild(8), maild.conf(5), mailctl(1).\n";

enum { EXIT_OK = 0, EXIT_START = 1, EXIT_USAGE = 2 };
enum { ADDRESS_WAIT_S = 30 };

struct arguments {
    const char *config, *folder, *skipped;
    struct restore_options from;
    bool check_config, check, join, recover, lead, reset, yes, restore, skip, convert;
    bool join_check, show_config;
};

static int usage(const char *what, const char *which)
{
    fprintf(stderr, "maild: %s%s%s; see maild --help\n", what, which ? " " : "", which ? which : "");
    return EXIT_USAGE;
}

/* -1: go on; else the exit code. */
static int arguments_parse(int argc, char **argv, struct arguments *a)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            fputs(help, stdout);
            return EXIT_OK;
        }
        if (strcmp(argv[i], "--version") == 0) {
            puts("maild " MERLION_VERSION);
            return EXIT_OK;
        }
        if (strcmp(argv[i], "--check-config") == 0)
            a->check_config = true;
        else if (strcmp(argv[i], "check") == 0 && !a->join)
            a->check = true;
        else if (strcmp(argv[i], "recover") == 0 && i == 1)
            a->recover = true;
        else if (strcmp(argv[i], "--lead") == 0 && (a->recover || a->convert))
            a->lead = true;
        else if (strcmp(argv[i], "skip") == 0 && i == 1)
            a->skip = true;
        else if (a->skip && argv[i][0] >= '0' && argv[i][0] <= '9' && !a->skipped)
            a->skipped = argv[i];
        else if (strcmp(argv[i], "reset") == 0 && i == 1)
            a->reset = true;
        else if (strcmp(argv[i], "--yes") == 0 && a->reset)
            a->yes = true;
        else if (strcmp(argv[i], "restore") == 0 && i == 1)
            a->restore = true;
        else if (a->restore && restore_option_take(&a->from, argc, argv, &i))
            continue;
        else if (strcmp(argv[i], "convert") == 0 && i == 1)
            a->convert = true;
        else if ((a->restore || a->convert) && argv[i][0] != '-' && !a->folder)
            a->folder = argv[i];
        else if (strcmp(argv[i], "--config") == 0 && i + 1 < argc)
            a->config = argv[++i];
        else if (strcmp(argv[i], "join") == 0 && !a->join && !a->check)
            a->join = true;
        else if (a->join && !a->show_config && strcmp(argv[i], "--check") == 0)
            a->join_check = true;
        else if (a->join && !a->join_check && strcmp(argv[i], "--show-config") == 0)
            a->show_config = true;
        else if (strncmp(argv[i], "--token", strlen("--token")) == 0 || (a->join && argv[i][0] != '-'))
            return usage("join reads the token only from standard input, because other users can see a command line",
                         NULL);
        else
            return usage("unexpected argument", argv[i]);
    }
    a->from.folder = a->folder;
    if (a->restore && !a->folder && !a->from.endpoint && !a->from.bucket)
        return usage("restore requires the backup directory or bucket", NULL);
    if (a->convert && !a->folder)
        return usage("convert requires the old data directory: move it aside, and name it by its new path", NULL);
    return -1;
}

/* Mail, keys and passwords are in memory, and no crash may write them to a disk: no core file, and nothing of the memory in
 * what a handler of cores is given (core(5)). */
static void cores_empty(void)
{
    const struct rlimit none = {0, 0};
    FILE *f = fopen("/proc/self/coredump_filter", "we");
    setrlimit(RLIMIT_CORE, &none);
    if (f) {
        fputs("0", f);
        fclose(f);
    }
}

/* systemd would start maild again each second. An address may come late, at boot, so it is worth a wait there. */
static int addresses_await(struct config *c, struct err_detail *e)
{
    const char *missing = config_addresses_check(c);
    if (!missing)
        return 0;
    int rc = err_set(e, ERR_UNAVAILABLE,
                     "%s. If its address has changed, edit each line of %s that maild --check-config names, and "
                     "[peer] advertise if it has the old one",
                     missing, c->path);
    if (sd_notifyf(0, "STATUS=%s", e->text) <= 0)
        return rc;
    log_event(LOG_ERROR, "cannot listen", LOG_E("code", rc), LOG_S("why", e->text));
    for (unsigned s = 0; missing && s < ADDRESS_WAIT_S; s++) {
        sleep(1);
        missing = config_addresses_check(c);
    }
    if (!missing)
        (void)sd_notify(0, "STATUS=");
    return missing ? rc : 0;
}

static int run_node(struct config *c)
{
    struct node *n;
    struct err_detail e = {{0}};
    struct rlimit files;
    cores_empty();
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) { /* a connection is a file */
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    /* Buffers of a few megabytes come and go with every large message. Pages that were touched stay for the next one: taking
     * them anew was a quarter of a large message's processor time. */
    mallopt(M_MMAP_THRESHOLD, 4 << 20);
    mallopt(M_TRIM_THRESHOLD, 32 << 20);
    mallopt(M_ARENA_MAX, (int)uv_available_parallelism() + 1); /* each keeps what it once needed */
    signal(SIGPIPE, SIG_IGN);
    log_output_start();
    log_set_level(c->log_level);
    log_set_json(c->log_json);
    check_config_files(c);
    config_problems_log(c);
    if (addresses_await(c, &e) || node_start(c, &n, &e)) {
        char line[sizeof e.text + 16];
        snprintf(line, sizeof line, "%smaild: %s\n", log_priority_prefix(LOG_ERROR), e.text);
        log_output_write(slice_str(line), true);
        log_flush();
        _exit(EXIT_START); /* nothing was promised yet; what is open, threads too, ends with the process */
    }
    bool restarts = node_run(n);
    node_free(&n);
    /* systemd starts the node again (Restart=always), with the unit that was installed along with the program. */
    if (!restarts || getenv("NOTIFY_SOCKET"))
        return EXIT_OK;
    log_flush();
    installed_exec(c->path);
    perror("maild: cannot restart");
    return EXIT_START;
}

int main(int argc, char **argv)
{
    if (argc > 2 && strcmp(argv[1], SANDBOX_WORD) == 0) /* by maild itself */
        return sandbox_run(argv + 2);
    if (argc > 2 && strcmp(argv[1], SANDBOX_CLIENT_WORD) == 0)
        return sandbox_client_run(argv + 2);
    if (argc == 2 && strcmp(argv[1], PARSER_WORD) == 0)
        parser_child_main();
    if (argc == 2 && strcmp(argv[1], PARSER_SESSION_WORD) == 0)
        parser_child_sessions();
    if (argc == 2 && strcmp(argv[1], CALENDAR_WORD) == 0)
        calendar_child_main();
    charset_delegate = &parser_charsets;
    struct arguments a = {.config = "/etc/merlion/maild.conf"};
    int code = arguments_parse(argc, argv, &a);
    if (code >= 0)
        return code;
    if (a.show_config) /* there is no configuration file yet */
        return join_config_command();
    struct config *c;
    int loaded = config_load(a.config, &c, NULL);
    if (a.check_config) {
        code = check_config(c) ? EXIT_OK : EXIT_USAGE;
    } else if (loaded) {
        config_problems_print(c);
        code = EXIT_USAGE;
    } else if ((a.check || a.recover || a.reset || a.join || a.skip) && folder_owner_become(c->data)) {
        code = EXIT_START;
    } else if (a.check) {
        code = check_command(c);
    } else if (a.recover) {
        code = recover_command(c, a.lead);
    } else if (a.skip) {
        code = skip_command(c, a.skipped);
    } else if (a.reset) {
        code = reset_command(c, a.yes);
    } else if (a.restore) {
        code = restore_command(c, &a.from);
    } else if (a.convert) {
        code = convert_command(c, a.folder, a.lead);
    } else if (a.join) {
        code = a.join_check ? join_check_command(c) : join_command(c);
    } else {
        code = run_node(c);
    }
    config_free(&c);
    return code;
}
