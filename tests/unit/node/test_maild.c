/* Runs maild for what it says before it serves: usage, --check-config, a second start, bad tokens; and for
 * what a signal changes. */
#include "base/buf.h"
#include "tests/unit/support_folder.h"

#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static const char *dir;

struct ran {
    int code;
    char text[4000]; /* standard output and error */
};

static void run(struct ran *r, const char *arguments)
{
    char line[1000];
    snprintf(line, sizeof line, "cd '%s' && $MAILD %s 2>&1", dir, arguments);
    FILE *p = popen(line, "r");
    assert_non_null(p);
    r->text[fread(r->text, 1, sizeof r->text - 1, p)] = 0;
    int status = pclose(p);
    r->code = WIFEXITED(status) ? WEXITSTATUS(status) : 1000;
}

static void expect(const char *arguments, int code, const char *says)
{
    struct ran r;
    run(&r, arguments);
    if (r.code != code || !strstr(r.text, says))
        fail_msg("maild %s: %d, %s", arguments, r.code, r.text);
}

#define BASIC "[node]\nname = n1\ndata = data\n[peer]\nlisten = 127.0.0.1:1\n[admin]\nsocket = admin.sock\n"

static void test_usage(void **state)
{
    (void)state;
    expect("--fly", 2, "unexpected argument --fly");
    expect("--help", 0, "--config FILE");
    expect("--version", 0, "maild ");
    expect("join --config good.conf --fly", 2, "unexpected argument --fly");
    static const char *const tokens[] = {"join SECRET", "join --token SECRET", "join --check SECRET",
                                         "--token=SECRET join"};
    for (size_t i = 0; i < sizeof tokens / sizeof tokens[0]; i++) {
        struct ran r;
        run(&r, tokens[i]);
        assert_true(r.code == 2 && strstr(r.text, "only from standard input") && !strstr(r.text, "SECRET"));
    }
    expect("--config nothere.conf", 2, "cannot read nothere.conf");
}

static void test_check(void **state)
{
    (void)state;
    file_write(path_in(dir, "good.conf"), BASIC);
    file_write(path_in(dir, "bad.conf"), BASIC "[peer]\nlisen = 1\n");
    file_write(path_in(dir, "nocert.conf"), BASIC "[tls]\ncertificate = nothere.pem\nkey = nothere.key\n");
    file_write(path_in(dir, "rubbish.pem"), "rubbish\n");
    file_write(path_in(dir, "rubbish.conf"), BASIC "[tls]\ncertificate = rubbish.pem\nkey = rubbish.pem\n");
    expect("--config good.conf --check-config", 0, "good.conf: valid");
    expect("--config bad.conf --check-config", 2, "unknown key lisen in [peer]");
    expect("--config nocert.conf --check-config", 2, "key nothere.key: No such file");
    expect("--config rubbish.conf --check-config", 2, "key rubbish.pem: ");
    shell_in(dir, "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3 -subj /CN=x -addext "
                  "subjectAltName=DNS:soon.test "
                  "-keyout soon.pem -out soon.crt 2>/dev/null && cat soon.crt >>soon.pem");
    file_write(path_in(dir, "soon.conf"), BASIC "[tls]\ncertificate = soon.pem\nkey = soon.pem\n");
    expect("--config soon.conf --check-config", 0, "valid, but the TLS certificate for soon.test expires on 2");
    file_write(path_in(dir, "many.conf"),
               BASIC "[node]\nhostname = \"h\"\n[queue]\nresolvers = \"127.0.0.1:5353\"\nca_file = nothere.pem\n"
                     "[filter]\nmilter = inet:8891@localhost\n[tls]\ncertificate = soon.crt\nkey = soon.crt\n");
    expect("--config many.conf --check-config", 2,
           "many.conf:9: [node] hostname = \"h\": the value must not be quoted");
    expect("--config many.conf --check-config", 2, "many.conf:11: [queue] resolvers = ");
    expect("--config many.conf --check-config", 2, "many.conf:12: [queue] ca_file = nothere.pem: No such file");
    expect("--config many.conf --check-config", 2, "many.conf:14: [filter] milter = ");
    expect("--config many.conf --check-config", 2, "many.conf:17: [tls] key soon.crt: expected a PRIVATE KEY");
    file_write(path_in(dir, "resolver.conf"), BASIC "[queue]\nresolvers = dns.example.org\n");
    expect("--config resolver.conf --check-config", 2,
           "resolver.conf:9: [queue] resolvers = dns.example.org: expected");
    file_write(path_in(dir, "mistake.conf"), BASIC "[node]\nhostname = h;\n");
    expect("--config mistake.conf --check-config", 2, "remove the semicolon");
    file_write(path_in(dir, "doubtful.conf"), BASIC "[tsl]\n[queue]\nresolvers = 127.0.0.1\nca_file = soon.crt\n");
    expect("--config doubtful.conf --check-config", 0, "doubtful.conf:8: warning: unknown section [tsl]");
    file_write(path_in(dir, "moved.conf"), BASIC "[listener i]\nprotocol = imap\nlisten = 192.0.2.77:143\n");
    expect("--config moved.conf --check-config", 0,
           "moved.conf:10: warning: [listener i] listen: this machine does not");
    expect("--config moved.conf", 1, "address 192.0.2.77. If its address has changed, edit each line of moved.conf");
    struct stat st;
    assert_int_equal(stat(path_in(dir, "data"), &st), -1); /* a check makes nothing */
}

static void test_start(void **state)
{
    (void)state;
    expect("join --config good.conf </dev/null", 2, "standard input");
    expect("join --config good.conf <rubbish.pem", 1, "not a join token");
    assert_int_equal(mkdir(path_in(dir, "data"), 0700), 0);
    FILE *lock = fopen(path_in(dir, "data/lock"), "w");
    assert_non_null(lock);
    assert_int_equal(flock(fileno(lock), LOCK_EX), 0);
    expect("--config good.conf", 1, "another maild is already running in data");
    fclose(lock);
}

/* The node's own start makes the folder's files; it is no member, and ends when told. */
static void test_damage(void **state)
{
    (void)state;
    shell_in(dir, "rm -rf data");
    expect("check --config good.conf", 1, "data/lock: No such file");
    shell_in(dir,
             "timeout -s TERM 60 sh -c '$MAILD --config good.conf 2>log & "
             "until grep -q started log; do sleep 0.05; done; $MAILD check --config good.conf; kill $!; wait' >live");
    shell_in(dir,
             "grep -q 'metadata store: intact' live && grep -q 'body index: intact' live"); /* of a node that ran */
    expect("check --config good.conf", 0, "metadata store: intact");
    shell_in(dir, "printf '\\377' | dd of=data/local/data.mdb bs=1 seek=16 conv=notrunc 2>/dev/null");
    expect("check --config good.conf", 4, "body index: corrupt: page 0");
    shell_in(dir, "printf '\\377' | dd of=data/state/data.mdb bs=1 seek=20 conv=notrunc 2>/dev/null");
    expect("check --config good.conf", 4, "metadata store: intact"); /* its last checkpoint has that page, too */
    shell_in(dir, "truncate -s 8192 data/state/data.mdb");
    expect("check --config good.conf", 3, "metadata store: corrupt: page ");
    /* The start heals both. */
    shell_in(
        dir,
        "timeout -s TERM 60 sh -c '$MAILD --config good.conf 2>healed & " /* no log of before says that it started */
        "until grep -q started healed; do sleep 0.05; done; kill $!; wait'");
    shell_in(dir, "grep -q 'the state is damaged: it is set aside' healed && grep -q 'built anew' healed");
    expect("check --config good.conf", 0, "body index: intact");
}

/* A socket with a port of 127.0.0.1 that nobody else gets while it is open; a node may listen there. port 0: any. -1: it is
 * taken. */
static int port_hold(unsigned port, unsigned *port_r)
{
    struct sockaddr_in a = {
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t n = sizeof a;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
    if (bind(fd, (struct sockaddr *)(void *)&a, n) != 0) {
        close(fd);
        return -1;
    }
    assert_int_equal(getsockname(fd, (struct sockaddr *)(void *)&a, &n), 0);
    *port_r = ntohs(a.sin_port);
    return fd;
}

/* The peer port, and the one after it. */
static void peer_ports_hold(int held[2], unsigned *port_r)
{
    unsigned next;
    for (;;) {
        held[0] = port_hold(0, port_r);
        assert_true(held[0] >= 0);
        if (*port_r < 65535 && (held[1] = port_hold(*port_r + 1, &next)) >= 0)
            return;
        close(held[0]);
    }
}

/* Clients get the certificate that the file names after SIGHUP, under whatever path; one that cannot be read changes
 * nothing. $1: the listener's port. */
static const char reload_script[] =
    "certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=$1.test"
    " -keyout $1.key -out $1.pem 2>/dev/null; }\n"
    "wait_for() { until grep -q \"$1\" log; do sleep 0.05; done; }\n"
    "subject() { openssl s_client -connect 127.0.0.1:$port </dev/null 2>/dev/null | openssl x509 -noout -subject; }\n"
    "port=$1; certificate one; certificate two; : >log\n" /* else another node's may be read */
    "$MAILD --config tls.conf 2>>log & node=$!\n"
    "wait_for started; $MAILCTL --socket admin.sock cluster init >/dev/null\n"
    "wait_for 'serving clients'; subject\n"
    "sed -i 's/one/two/' tls.conf; kill -HUP $node; wait_for reloaded; subject\n"
    "echo '[tsl]' >>tls.conf; kill -HUP $node; wait_for 'configuration warning.*unknown section'\n"
    "sed -i 's/two/three/' tls.conf; kill -HUP $node; wait_for 'not reloaded.*three.key'; subject\n"
    "kill $node; wait $node\n";

static void test_reload(void **state)
{
    (void)state;
    char text[600];
    unsigned port, peer;
    int held[3] = {port_hold(0, &port)};
    assert_true(held[0] >= 0);
    peer_ports_hold(held + 1, &peer);
    snprintf(text, sizeof text,
             "[node]\nname = n1\ndata = tls\n[peer]\nlisten = 127.0.0.1:%u\n[admin]\nsocket = admin.sock\n"
             "[tls]\ncertificate = one.pem\nkey = one.key\n"
             "[listener i]\nprotocol = imap\ntls = implicit\nlisten = 127.0.0.1:%u\n",
             peer, port);
    file_write(path_in(dir, "tls.conf"), text);
    file_write(path_in(dir, "reload.sh"), reload_script);
    shell_in(dir, "timeout 120 sh reload.sh %u | tr -d ' ' >subjects", port);
    file_write(path_in(dir, "expected"), "subject=CN=one.test\nsubject=CN=two.test\nsubject=CN=two.test\n");
    shell_in(dir, "diff expected subjects || { cat log; false; }");
    for (int i = 0; i < 3; i++)
        close(held[i]);
}

/* The same message comes twice at once: the second one waits until it is known to be another, and its copy finds the journal
 * full by then. $1: the listener's port. */
static const char journal_script[] =
    "ctl() { $MAILCTL --socket admin.sock \"$@\" >/dev/null; }\n"
    "wait_for() { until grep -q \"$1\" log; do sleep 0.05; done; }\n"
    ": >log; $MAILD --config journal.conf 2>>log & node=$!; trap 'kill $node' EXIT\n"
    "wait_for started; ctl cluster init; wait_for 'serving clients'; ctl domain add x.org\n"
    "for u in ann archive; do echo 'a long enough one' | ctl user add $u@x.org --password-stdin; done\n"
    "ctl settings set journal.to archive@x.org; ctl settings set journal.required yes\n"
    "exec 3<>/dev/tcp/127.0.0.1/$1\n"
    "mail='MAIL FROM:<b@y.org>\\r\\nRCPT TO:<ann@x.org>\\r\\nDATA\\r\\nMessage-ID: "
    "<m@y.org>\\r\\n\\r\\nHello.\\r\\n.\\r\\n'\n"
    "printf \"LHLO c\\r\\n$mail${mail}QUIT\\r\\n\" >&3\n"
    "until [[ $line = *delivered* ]]; do read -r line <&3 || exit 1; done\n"
    "ctl user quota archive@x.org 1; grep -o '^452 4.3.1' <&3 >answers\n"
    "kill $node; trap - EXIT; wait $node && echo well >>answers\n";

static void test_journal(void **state)
{
    (void)state;
    char text[600];
    unsigned port, peer;
    int held[3] = {port_hold(0, &port)};
    assert_true(held[0] >= 0);
    peer_ports_hold(held + 1, &peer);
    snprintf(text, sizeof text,
             "[node]\nname = n1\ndata = journal\n[peer]\nlisten = 127.0.0.1:%u\n[admin]\nsocket = admin.sock\n"
             "[listener l]\nprotocol = lmtp\nlisten = 127.0.0.1:%u\n",
             peer, port);
    file_write(path_in(dir, "journal.conf"), text);
    file_write(path_in(dir, "journal.sh"), journal_script);
    shell_in(dir, "timeout 120 bash journal.sh %u || { cat log; false; }", port);
    file_write(path_in(dir, "expected"), "452 4.3.1\nwell\n");
    shell_in(dir, "diff expected answers || { cat log; false; }");
    for (int i = 0; i < 3; i++)
        close(held[i]);
}

static int setup(void **state)
{
    (void)state;
    dir = folder_make();
    return setenv("MAILD", path_in(build_folder, "maild"), 1) || setenv("MAILCTL", path_in(build_folder, "mailctl"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_usage),  cmocka_unit_test(test_check),
                                       cmocka_unit_test(test_start),  cmocka_unit_test(test_damage),
                                       cmocka_unit_test(test_reload), cmocka_unit_test(test_journal)};
    return cmocka_run_group_tests(tests, setup, NULL);
}
