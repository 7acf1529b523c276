/* Configuration files and what is said about bad ones. */
#include "node/config/config.h"

#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define MINIMAL "[node]\nname = n1\ndata = /tmp/d\n[peer]\nlisten = 127.0.0.1:1\n"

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

static void test_bad(void **state)
{
    (void)state;
    static const struct {
        const char *text, *says;
    } rows[] = {
        {"[node]\nname = n1\n", "[node] data is missing"},
        {"[node]\nnames = n1\n", ":2: unknown key names in [node]: expected one of name, data"},
        {MINIMAL "[limits]\nrecipients = 1001\n", ":7: recipients = 1001: expected an integer from 1 to 1000"},
        {MINIMAL "[limits]\nsearch_keys = 10001\n", ":7: search_keys = 10001: expected an integer from 100 to 10000"},
        {MINIMAL "[limits]\nset_ranges = 999\n", ":7: set_ranges = 999: expected an integer from 1000 to 100000"},
        {MINIMAL "[limits]\nimap_idle_s = 1799\n", ":7: imap_idle_s = 1799: expected an integer from 1800 to 86400"},
        {MINIMAL "[limits]\nsearch_key = 100\n", "command_line_kb, literal_kb"}, /* the list is whole */
        {MINIMAL "[queue]\ndeliveries = 0\n", ":7: deliveries = 0: expected an integer from 1 to 10000"},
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
        {MINIMAL "[listener a]\nprotocol = http\n", ":7: protocol = http: expected imap"},
        {MINIMAL "[listener a]\nprotocol = imap\nlisten = localhost\n",
         ":8: listen = localhost: expected ADDRESS:PORT"},
        {MINIMAL "[listener a]\nprotocol = imap\n", "[listener a] requires protocol and listen"},
        {MINIMAL "[listener a]\nprotocol = imap\nlisten = 1.2.3.4:5\nproxy_protocol = yes\n", "requires proxy_trusted"},
        {MINIMAL "[listener a]\nprotocol=imap\nlisten=1.2.3.4:5\n[listener b]\nprotocol=imap\nlisten=1.2.3.4:5\n",
         "address 1.2.3.4 port 5 is already used by [listener a]"},
        {MINIMAL "[listener a]\nprotocol=imap\nlisten=1.2.3.4:5\nproxy_trusted=1.2.3.4/99\n", ":9: proxy_trusted"},
        {"[node]\nname = n1\ndata = d\n[peer]\nlisten = 0.0.0.0:7450\n",
         "cannot connect to 0.0.0.0:7450: set advertise"},
        {MINIMAL "advertise = [::]:7450\n", "cannot connect to [::]:7450"},
        {MINIMAL "advertise = mail1\n", "cannot connect to mail1"},
        {MINIMAL "[listener a]\nprotocol=imap\nlisten=1.2.3.4:2\n", "port 2 is reserved"},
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_nul), cmocka_unit_test(test_good),
                                       cmocka_unit_test(test_quorum_timeout), cmocka_unit_test(test_bad)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
