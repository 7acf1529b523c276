/* Configuration files and what is said about bad ones. */
#include "node/core/config/config.h"

#include "base/buf.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define MINIMAL "[node]\nname = n1\ndata = /tmp/d\n[peer]\nlisten = 127.0.0.1:1\n"
#define LISTENER(name, address) "[listener " name "]\nprotocol = smtp\nlisten = " address "\n"
#define NBSP "\xc2\xa0"

static int load_bytes(const char *text, size_t n, struct config **c, struct err_detail *e)
{
    static const char *folder;
    if (!folder)
        folder = folder_make();
    const char *path = path_in(folder, "maild.conf");
    FILE *f = fopen(path, "w");
    assert_int_equal(fwrite(text, 1, n, f), n);
    fclose(f);
    return config_load(path, c, e);
}

static int load(const char *text, struct config **c, struct err_detail *e)
{
    return load_bytes(text, strlen(text), c, e);
}

/* A line that begins with NUL is an empty string to whoever looks for its end. */
static void test_nul(void **state)
{
    (void)state;
    static const char first[] = MINIMAL "\0\n", middle[] = MINIMAL "heartbeat_ms\0 = 50\n", only[] = "\0";
    static const struct {
        const char *text;
        size_t n;
        const char *says;
    } rows[] = {{first, sizeof first - 1, ":6: unexpected NUL byte"},
                {middle, sizeof middle - 1, ":6: unexpected NUL byte"},
                {only, sizeof only - 1, ":1: unexpected NUL byte"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c;
        struct err_detail e = {{0}};
        assert_int_equal(load_bytes(rows[i].text, rows[i].n, &c, &e), ERR_INVALID);
        if (!strstr(e.text, rows[i].says))
            fail_msg("row %zu: %s", i, e.text);
        config_free(&c);
    }
}

static void test_good(void **state)
{
    (void)state;
    struct config *c;
    struct err_detail e = {{0}};
    assert_int_equal(load(MINIMAL "heartbeat_ms = 50\nelection_ms=200\n[store]\ndisk_reserve_mb = 3\n"
                                  "[queue]\nresolvers = 127.0.0.1:53, [::1]:53\ndnssec = yes\ndeliveries = 7\n"
                                  "[filter]\nrspamd = [::1]:11333\nmilter = unix:/x inet:h:1\n"
                                  "[tls]\ncertificate = /a\nkey = /b\n[tls shop]\ncertificate = /c\nkey = /d\n"
                                  "[listener imap]\nprotocol = imap\nlisten = 127.0.0.1:143\ntls = starttls\n"
                                  "[listener lb]\nprotocol = smtp\nlisten = [::]:25\nproxy_protocol = yes\n"
                                  "proxy_trusted = 192.0.2.0/24\n",
                          &c, &e),
                     0);
    assert_string_equal(c->name, "n1");
    assert_string_equal(c->hostname, "n1");
    assert_string_equal(c->peer_advertise, "127.0.0.1:1");
    assert_int_equal(c->heartbeat_ms, 50);
    assert_int_equal(c->quorum_timeout_s, 5);
    assert_false(c->read_lease); /* reads must not depend on clocks by default */
    assert_int_equal(c->disk_reserve, 3 << 20);
    assert_string_equal(c->queue_resolvers, "127.0.0.1:53, [::1]:53");
    assert_true(c->queue_dnssec);
    assert_null(c->queue_ca_file);
    assert_int_equal(c->queue_deliveries, 7);
    assert_int_equal(c->search_keys, 2000);
    assert_int_equal(c->set_ranges, 20000);
    assert_int_equal(c->imap_idle_s, 1860);
    assert_string_equal(c->filter_rspamd, "[::1]:11333");
    assert_string_equal(c->filter_controller, "[::1]:11334"); /* as rspamd comes */
    assert_string_equal(c->filter_milter, "unix:/x inet:h:1");
    assert_int_equal(c->tls_more_n, 1);
    assert_string_equal(c->tls_more[0].key, "/d");
    assert_int_equal(c->listener_n, 2);
    assert_int_equal(c->listeners[0].listener.protocol, LISTENER_IMAP);
    assert_true(c->listeners[1].listener.proxy);
    assert_int_equal(c->listeners[1].listener.tls, LISTENER_TLS_STARTTLS); /* nothing is in the clear unasked */
    assert_false(c->listeners[0].listener.tls_legacy);
    assert_true(c->listeners[1].listener.tls_legacy);
    assert_int_equal(c->connections_per_user, 100);
    config_free(&c);
    assert_int_equal(load(MINIMAL "[limits]\nconnections_per_address = 500\n"
                                  "[listener scanners]\ntls_legacy = yes\nprotocol = submission\nlisten = [::]:587\n"
                                  "[listener mx]\ntls_legacy = no\nprotocol = smtp\nlisten = [::]:25\n",
                          &c, &e),
                     0);
    assert_true(c->listeners[0].listener.tls_legacy);
    assert_false(c->listeners[1].listener.tls_legacy);
    assert_int_equal(c->connections_per_user, 500);
    config_free(&c);
}

static void test_web_surfaces(void **state)
{
    (void)state;
    static const struct {
        const char *keys;
        bool self_service, admin;
        unsigned warnings;
    } rows[] = {
        {"tls = implicit\n", true, false, 0},
        {"tls = none\n", false, false, 0},
        {"tls = implicit\nadmin = yes\n", true, true, 0},
        {"tls = implicit\nself_service = no\nadmin = yes\n", false, true, 0},
        {"tls = none\nself_service = yes\n", true, false, 1},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c;
        struct err_detail e;
        char text[300];
        snprintf(text, sizeof text, MINIMAL "[listener w]\nprotocol = web\nlisten = [::]:443\n%s", rows[i].keys);
        assert_int_equal(load(text, &c, &e), 0);
        assert_int_equal(c->listeners[0].listener.self_service, rows[i].self_service);
        assert_int_equal(c->listeners[0].listener.admin, rows[i].admin);
        assert_int_equal(c->problem_n, rows[i].warnings);
        assert_false(c->http_admin);
        config_free(&c);
    }
}

static void test_quorum_timeout(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        unsigned seconds;
    } rows[] = {
        {MINIMAL, 5},
        {MINIMAL "election_ms = 3000\n", 30},
        {MINIMAL "quorum_timeout_s = 2\n", 2},
        {MINIMAL "quorum_timeout_s = 0\n", 0},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c;
        struct err_detail e;
        assert_int_equal(load(rows[i].text, &c, &e), 0);
        assert_int_equal(c->quorum_timeout_s, rows[i].seconds);
        config_free(&c);
    }
}

static void test_duties(void **state)
{
    (void)state;
    struct config *c;
    struct err_detail e;
    assert_int_equal(load(MINIMAL, &c, &e), 0);
    assert_true(c->clients && c->lead);
    assert_int_equal(c->queue_deliveries, 100);
    assert_int_equal(c->disk_timeout_s, 600);
    config_free(&c);
    assert_int_equal(load(MINIMAL "lead = no\n[node]\nclients = no\n[queue]\ndeliveries = 0\n", &c, &e), 0);
    assert_false(c->clients || c->lead);
    assert_int_equal(c->queue_deliveries, 0);
    assert_int_equal(c->problem_n, 0);
    config_free(&c);
}

static void test_bad(void **state)
{
    (void)state;
    static const struct {
        const char *text, *says;
    } rows[] = {
        {"[node]\nname = n1\n", "[node] data is missing"},
        {"[node]\nnames = n1\n", ":2: unknown key names in [node]: expected one of name, data"},
        {MINIMAL "[limits]\nrecipients = 10001\n", ":7: recipients = 10001: expected an integer from 1 to 1000"},
        {MINIMAL "[limits]\nsearch_keys = 10001\n", ":7: search_keys = 10001: expected an integer from 100 to 10000"},
        {MINIMAL "[limits]\nset_ranges = 999\n", ":7: set_ranges = 999: expected an integer from 1000 to 100000"},
        {MINIMAL "[limits]\nimap_idle_s = 1799\n", ":7: imap_idle_s = 1799: expected an integer from 1800 to 86400"},
        {MINIMAL "[limits]\nsearch_key = 100\n", "command_line_kb, literal_kb"}, /* the list is whole */
        {MINIMAL "[queue]\ndeliveries = -1\n", ":7: deliveries = -1: expected an integer from 0 to 10000"},
        {MINIMAL "[store]\ndisk_timeout_s = soon\n", ":7: disk_timeout_s = soon: expected an integer from 0 to"},
        {MINIMAL "lead = never\n", ":6: lead = never: expected yes or no"},
        {"[nod]\nname = n1\n", ":2: unknown section [nod]"},
        {"[node]\n\n# a comment\nlog_level = loud\n", ":4: log_level = loud: expected debug"},
        {"[node]\nthis is no pair\n", ":2: syntax error: expected [section] or NAME = VALUE"},
        {MINIMAL "heartbeat_ms = x\n", ":6: heartbeat_ms = x: expected an integer from 10 to 10000"},
        {MINIMAL "heartbeat_ms = 200\nelection_ms = 300\n", "three times heartbeat_ms"},
        {MINIMAL "quorum_timeout_s = 1\n", "quorum_timeout_s must be 0, or at least four times election_ms (2 s)"},
        {MINIMAL "[tls]\nkey = /k\n", "requires both certificate and key"},
        {MINIMAL "[tls shop]\nkey = /k\ncertificate = /c\n", "[tls shop] requires a [tls] section"},
        {MINIMAL "[tls]\nkey = /k\ncertificate = /c\n[tls shop]\nkey = /k\n",
         "[tls shop] requires certificate and key"},
        {MINIMAL "[tls shop]\nkeys = /k\n", ":7: unknown key keys in [tls shop]"},
        {MINIMAL "[filter]\nrspamd = 127.0.0.1\n", "[filter] rspamd = 127.0.0.1: expected ADDRESS:PORT"},
        {MINIMAL "[listener a]\nprotocol = http\nlisten = *:80\n", ":7: protocol = http: expected imap"},
        {MINIMAL "[listener a]\nprotocol = imap\nlisten = localhost\n",
         ":8: listen = localhost: expected ADDRESS:PORT"},
        {MINIMAL "[listener a]\nprotocol = imap\n", "[listener a] requires protocol and listen"},
        {MINIMAL "[listener a]\nprotocol = imap\nlisten = 1.2.3.4:5\nproxy_protocol = yes\n", "requires proxy_trusted"},
        {MINIMAL "[listener a]\nprotocol=imap\nlisten=1.2.3.4:5\n[listener b]\nprotocol=imap\nlisten=1.2.3.4:5\n",
         "address 1.2.3.4 port 5 is already used by [listener a]"},
        {MINIMAL "[listener a]\nprotocol=imap\nlisten=1.2.3.4:5\nproxy_trusted=1.2.3.4/99\n", ":9: proxy_trusted"},
        {MINIMAL LISTENER("a", "[::]:2"), ":8: [listener a] port 2 is reserved"},
        {MINIMAL LISTENER("a", "[::]:25") "admin = yes\n", ":9: [listener a] admin requires protocol = web"},
        {MINIMAL LISTENER("a", "[::]:25") "self_service = on\n", ":9: self_service = on: expected yes or no"},
        {MINIMAL "[http]\nadmin = yes\n", ":7: [http] admin = yes requires listen"},
        {MINIMAL "[http]\nlisten = 127.0.0.1:1\n", ":7: [http] port 1 is reserved"},
        {MINIMAL LISTENER("a", "0.0.0.0:25") LISTENER("b", "[::]:25"),
         ":11: [listener b] address :: port 25 is already"},
        {MINIMAL LISTENER("a", "0.0.0.0:25") LISTENER("b", "192.0.2.1:25"), "is already used by [listener a]"},
        {MINIMAL LISTENER("a", "*:80") "[http]\nlisten = 127.0.0.1:80\n", ":10: [http] address 127.0.0.1 port 80"},
        {"[node]\nname = n1\ndata = \"/d\"\n", ":3: [node] data = \"/d\": the value must not be quoted"},
        {MINIMAL "voters = 3;\n", ":6: [peer] voters = 3;: remove the semicolon"},
        {"name = n1\n", ":1: name is not in a section"},
        {"[node\n", ":1: syntax error: expected ]"},
        {MINIMAL "[filter]\nmilter = unix:/a\nmilter = unix:/b\n", ":8: [filter] milter is already set on line 7"},
        {MINIMAL "[filter]\ncontroller = localhost:11334\n", ":7: [filter] controller requires rspamd"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c;
        struct err_detail e = {{0}};
        assert_int_equal(load(rows[i].text, &c, &e), ERR_INVALID);
        if (!strstr(e.text, rows[i].says))
            fail_msg("row %zu: \"%s\" does not say \"%s\"", i, e.text, rows[i].says);
        config_free(&c);
    }
    struct config *c;
    struct err_detail e;
    assert_int_equal(config_load("/nonexistent", &c, &e), ERR_NOTFOUND);
    config_free(&c);
}

static struct config *load_good(const char *text)
{
    struct config *c;
    struct err_detail e = {{0}};
    if (load(text, &c, &e))
        fail_msg("%s: %s", text, e.text);
    return c;
}

/* The node starts, and the file has exactly this problem. */
static struct config *load_with(const char *text, enum config_severity severity, unsigned line, const char *says)
{
    struct config *c = load_good(text);
    if (c->problem_n != 1 || c->worst != severity || c->problems[0].line != line || !strstr(c->problems[0].text, says))
        fail_msg("%s: %u problems; %s", text, c->problem_n, c->problem_n ? c->problems[0].text : "");
    return c;
}

static void test_layouts(void **state)
{
    (void)state;
    static const char *const rows[] = {
        "[node]\n    name = n1\n    data = /tmp/d\n[peer]\n    listen = 127.0.0.1:1\n",
        "  [node]\n\tname = n1\n\n\tdata=/tmp/d\n  [ peer ]\n\tlisten\t=\t127.0.0.1:1",
        "[node]\n name: n1\n data: /tmp/d\n[peer]\nlisten:127.0.0.1:1\n",
        "\xef\xbb\xbf[node]\r\nname = n1\r\ndata = /tmp/d \r\n\xef\xbb\xbf[peer]\r\nlisten = 127.0.0.1:1\r\n",
        "[node]\rname = n1\rdata = /tmp/d\r[peer]\rlisten = 127.0.0.1:1\r",
        "[node] # a\nname = n1 ; b\n  # c\ndata = /tmp/d\t# caf\xe9\n; e\n[peer]\nlisten = 127.0.0.1:1\n",
        "[node]\n" NBSP "name" NBSP "= n1\xe2\x80\x8b\ndata =" NBSP "/tmp/d" NBSP
        "\n[peer]\nlisten =\xa0 127.0.0.1:1\n",
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c = load_good(rows[i]);
        assert_int_equal(c->problem_n, 0);
        assert_string_equal(c->name, "n1");
        assert_string_equal(c->data, "/tmp/d");
        assert_string_equal(c->peer_listen, "127.0.0.1:1");
        config_free(&c);
    }
}

static void test_long_lines(void **state)
{
    (void)state;
    char text[30000];
    snprintf(text, sizeof text, "# %020000d\n" MINIMAL "[queue]\nca_file = /%03000d\xc3\xa0 # %0500d\n", 0, 0, 0);
    struct config *c = load_good(text);
    assert_int_equal(c->problem_n, 0);
    assert_int_equal(strlen(c->queue_ca_file), 3003);
    assert_int_equal(config_line(c, "queue", "ca_file"), 8);
    config_free(&c);
}

static void test_utf16(void **state)
{
    (void)state;
    static const char rows[][7] = {"\xff\xfe[\0n\0", "\xfe\xff\0[\0n", "[\0n\0o\0", "\0[\0n\0o"};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c;
        struct err_detail e = {{0}};
        assert_int_equal(load_bytes(rows[i], 6, &c, &e), ERR_INVALID);
        assert_non_null(strstr(e.text, "UTF-16: save it as UTF-8"));
        assert_int_equal(c->problem_n, 1);
        config_free(&c);
    }
}

/* Trimming the space would start the node on an empty directory. */
static void test_existing_path_keeps_its_space(void **state)
{
    (void)state;
    const char *folder = folder_make(), *data = path_in(folder, "d" NBSP);
    char text[1000];
    shell_in(folder, "mkdir '%s'", data);
    snprintf(text, sizeof text, "[node]\nname = n1\ndata = %s\n[peer]\nlisten = 127.0.0.1:1\n", data);
    struct config *c = load_with(text, CONFIG_WARNING, 3, "unusual space");
    assert_string_equal(c->data, data);
    config_free(&c);
}

/* Releases started with these. They still start, with the same values, but fail --check-config. */
static void test_mistakes(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        unsigned line;
        const char *says;
    } rows[] = {
        {"[node]\nname = \"n1\"\ndata = d\nhostname = h\n[peer]\nlisten = h:1\n", 2, "must not be quoted"},
        {MINIMAL "[node]\nhostname = \"mail1.example.org\"\n", 7, "must not be quoted"},
        {MINIMAL "[node]\nhostname = “h”\n", 7, "must not be quoted"},
        {MINIMAL "[node]\nhostname = mail1.example.org;\n", 7, "remove the semicolon"},
        {MINIMAL "[node]\nhostname = mail1..example.org\n", 7, "expected a host name"},
        {MINIMAL "[node]\nhostname = mail1.example.org:25\n", 7, "expected a host name"},
        {MINIMAL "[store]\nattachment_text = /usr\n", 7, "an executable"},
        {MINIMAL "advertise = https://mail1:7450\n", 6, "expected HOST:PORT"},
        {MINIMAL "[filter]\nrspamd = http://localhost:11333\n", 7, "expected ADDRESS:PORT"},
        {MINIMAL "[filter]\nmilter = inet:a:1,inet:b:2\n", 7, "separated by spaces"},
    };
    struct config *c;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        c = load_with(rows[i].text, CONFIG_MISTAKE, rows[i].line, rows[i].says);
        config_free(&c);
    }
    c = load_with("[node]\nname = n1\ndata = /d;\n[peer]\nlisten = h:1\n", CONFIG_MISTAKE, 3, "remove the semicolon");
    assert_string_equal(c->data, "/d;");
    config_free(&c);
}

static void test_bad_overrides(void **state)
{
    (void)state;
    static const struct {
        const char *text, *says;
    } rows[] = {
        {MINIMAL "addresses = h:1\n", "expected NAME=HOST:PORT"},
        {MINIMAL "addresses = =h:1\n", "expected NAME=HOST:PORT"},
        {MINIMAL "addresses = n2=h:1 n3=h\n", "expected NAME=HOST:PORT"},
        {MINIMAL "addresses = n2=h:1,n3=h:2\n", "expected NAME=HOST:PORT"},
        {MINIMAL "addresses = n2=a:1 n2=b:1\n", "n2 has two addresses"},
        {MINIMAL "advertise = a:1\naddresses = n2=a:1\n", "n2 has this node's address"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c;
        struct err_detail e;
        assert_int_equal(load(rows[i].text, &c, &e), ERR_INVALID);
        assert_non_null(strstr(e.text, rows[i].says));
        config_free(&c);
    }
}

/* These work, so they pass --check-config. */
static void test_warnings(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        unsigned line;
        const char *says;
    } rows[] = {
        {"[node]\nname = n 1\ndata = d\nhostname = h\n[peer]\nlisten = h:1\n", 2, "should not contain spaces"},
        {MINIMAL "addresses = n2=h:1  n3=[::1]:2\n", 6, "overrides the member list"},
        {MINIMAL "[node]\nzone = “sg1”\n", 7, "must not be quoted"},
        {MINIMAL "[node]\nhostname = bücher.example\n", 7, "xn--"},
        {MINIMAL "[tsl]\n", 6, "unknown section [tsl]"},
        {MINIMAL "[listener imaps]\n# protocol = imap\n[tls]\n", 6, "[listener imaps] has no keys"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c = load_with(rows[i].text, CONFIG_WARNING, rows[i].line, rows[i].says);
        config_free(&c);
    }
}

static void test_no_false_alarm(void **state)
{
    (void)state;
    static const char *const rows[] = {
        MINIMAL "advertise = [fe80::1%eth0]:7450\n[node]\nhostname = [192.0.2.1]\n",
        MINIMAL "advertise = mail_1.internal.:7450\n[node]\nhostname = 2001:db8::1\n",
        MINIMAL LISTENER("a", "0.0.0.0:25") LISTENER("b", "[::1]:25") LISTENER("c", "[2001:db8::1]:25"),
        MINIMAL LISTENER("imap #1", "192.0.2.1:143") LISTENER("imap #2", "192.0.2.2:143") " [node] # [a] ; b\n",
        MINIMAL LISTENER("", "192.0.2.1:25") LISTENER("b", "192.0.2.2:25"),
        MINIMAL "read_lease = No\n[listener a]\nprotocol = IMAP\nlisten = *:143\ntls = STARTTLS\n",
        MINIMAL "[store]\n[queue]\nca_file = /a#b;c d\n",
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c = load_good(rows[i]);
        if (c->problem_n)
            fail_msg("row %zu: %s", i, c->problems[0].text);
        config_free(&c);
    }
}

/* Each would be easy to misread, so the node does not start. */
static void test_ambiguous(void **state)
{
    (void)state;
    static const struct {
        const char *text, *says;
    } rows[] = {
        {MINIMAL "[store]\nmap_size_mb = 16384\n",
         ":7: unknown key map_size_mb in [store]: expected one of state_max_mb"},
        {MINIMAL "[limits]\nrecipients = 1001\n", ":7: recipients = 1001: expected an integer from 1 to 1000"},
        {MINIMAL "voters = 5\nvoters = 1\n", ":7: [peer] voters is already set on line 6"},
        {MINIMAL "voters = 5\n[store]\n[peer]\nvoters = 1\n", ":9: [peer] voters is already set on line 6"},
        {MINIMAL "voters = 5\n  1\n", ":7: a value cannot continue on an indented line"},
        {MINIMAL "[queue]\nresolvers = 127.0.0.1,\n  [::1]:53\n", ":8: a value cannot continue"},
        {MINIMAL "[queue]\nresolvers = 127.0.0.1\n  fd00::53\n", "whole value of resolvers on one line"},
        {MINIMAL LISTENER("a", "*:25") "proxy_trusted = 192.0.2.0/24\n\tfd00::/8 ::1/128\n", ":10: a value cannot"},
        {MINIMAL LISTENER("a", "*:25") "proxy_trusted = 192.0.2.0/24\nproxy_trusted = fd00::/8\n",
         ":10: [listener a] proxy_trusted is already set on line 9: write all networks on one line"},
        {"[node]\nname = n1\ndata = d\n[peer]\nlisten = 0.0.0.0:7450\n", ":5: [peer] other nodes cannot connect"},
        {MINIMAL "advertise = [::]:7450\n", ":6: [peer] other nodes cannot connect to the wildcard address"},
        {MINIMAL "advertise = mail1\n", ":6: [peer] advertise = mail1: expected HOST:PORT"},
        {MINIMAL LISTENER("a", "192.0.2.1:2"), ":8: [listener a] port 2 is reserved"},
        {MINIMAL "[http]\nlisten = 127.0.0.1:0\n", ":7: [http] listen = 127.0.0.1:0: expected ADDRESS:PORT"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct config *c;
        struct err_detail e = {{0}};
        if (load(rows[i].text, &c, &e) != ERR_INVALID || !strstr(e.text, rows[i].says))
            fail_msg("row %zu: %s", i, e.text);
        config_free(&c);
    }
}

static void test_all_problems(void **state)
{
    (void)state;
    static const unsigned lines[] = {2, 3, 5, 7, 10, 0};
    struct config *c;
    assert_int_equal(load("[node]\nhostname = a b\nname =\n[peers]\na = 1\nb = 2\nnonsense\n[peer]\nlisten = h:1\n"
                          "voters = \x1b[2J\n",
                          &c, NULL),
                     ERR_INVALID);
    assert_int_equal(c->problem_n, sizeof lines / sizeof lines[0]);
    for (unsigned i = 0; i < c->problem_n; i++)
        assert_int_equal(c->problems[i].line, lines[i]);
    assert_null(strchr(c->problems[4].text, 0x1b));
    config_free(&c);
}

static void test_error_after_many_warnings(void **state)
{
    (void)state;
    struct buf text = {0};
    struct config *c;
    struct err_detail e = {{0}};
    buf_append_str(&text, MINIMAL);
    for (unsigned i = 0; i < 2 * CONFIG_PROBLEMS_MAX; i++)
        buf_append_str(&text, "[unknown]\n");
    buf_append_str(&text, "nonsense\n");
    assert_int_equal(load_bytes((const char *)buf_slice(&text).p, buf_len(&text), &c, &e), ERR_INVALID);
    assert_non_null(strstr(e.text, ":106: syntax error"));
    assert_int_equal(c->problem_n, CONFIG_PROBLEMS_MAX + 1);
    config_free(&c);
    buf_close(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_nul),
                                       cmocka_unit_test(test_good),
                                       cmocka_unit_test(test_web_surfaces),
                                       cmocka_unit_test(test_quorum_timeout),
                                       cmocka_unit_test(test_duties),
                                       cmocka_unit_test(test_bad),
                                       cmocka_unit_test(test_layouts),
                                       cmocka_unit_test(test_long_lines),
                                       cmocka_unit_test(test_utf16),
                                       cmocka_unit_test(test_existing_path_keeps_its_space),
                                       cmocka_unit_test(test_mistakes),
                                       cmocka_unit_test(test_warnings),
                                       cmocka_unit_test(test_bad_overrides),
                                       cmocka_unit_test(test_no_false_alarm),
                                       cmocka_unit_test(test_ambiguous),
                                       cmocka_unit_test(test_all_problems),
                                       cmocka_unit_test(test_error_after_many_warnings)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
