/* When a node leaves service, and how the nodes' configurations are compared. */
#include "node/operations/readiness/config_file.h"
#include "node/operations/readiness/drift.h"
#include "tests/unit/support_folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define BIT(test) (1U << TEST_##test)
#define BALANCER "192.0.2.1"
#define IMAPS "[listener imaps]\nprotocol = imap\nlisten = [::]:993\ntls = implicit\n"
#define SMTP "[listener smtp]\nprotocol = smtp\nlisten = [::]:25\n"
#define WEB "[listener https]\nprotocol = web\nlisten = [::]:443\ntls = implicit\n"
#define PROXY "proxy_protocol = yes\nproxy_trusted = 192.0.2.0/24\n"
#define MILTERS(list) "[filter]\nmilter = " list "\n"
#define OTHER_PROXY "proxy_protocol = yes\nproxy_trusted = 198.51.100.0/24\n"

enum { NODES = 3 };

/* ---- the rule ---- */

static struct offer results(uint32_t failed, uint32_t passed, uint64_t balancers)
{
    return (struct offer){DUTIES_CLIENTS, {failed, failed, 0}, passed, false, balancers, 0};
}

static struct serving_decision decision(const struct offer *own, const struct offer *peers, unsigned n)
{
    struct serving_view c = {.n = n + 1, .is_balanced = true};
    for (unsigned i = 0; i <= n; i++)
        c.members[i].offer = i ? peers[i - 1] : *own;
    return serving_decide(&c, 0);
}

static int test_that_ejects(const struct offer *own, const struct offer *peers, unsigned n, enum duty d)
{
    const uint32_t reasons = decision(own, peers, n).reasons[d];
    return reasons ? TESTS - 1 - __builtin_clz(reasons) : 0;
}

static void a_node_leaves_only_for_a_peer_that_has_passed(void **state)
{
    const struct offer own = results(BIT(FILTER), 0, 1);
    struct offer peers[2] = {results(0, 0, 1), results(BIT(FILTER), 0, 1)};
    (void)state;
    assert_int_equal(test_that_ejects(&own, peers, 2, DUTY_WRITE), 0);
    peers[0].passed = BIT(FILTER);
    assert_int_equal(test_that_ejects(&own, peers, 2, DUTY_WRITE), TEST_FILTER);
    assert_int_equal(test_that_ejects(&own, peers, 2, DUTY_OUTBOUND), 0);
    peers[0].duties = 0; /* it drains */
    assert_int_equal(test_that_ejects(&own, peers, 2, DUTY_WRITE), 0);
    peers[0] = results(0, BIT(FILTER), 0); /* the balancer does not know it */
    assert_int_equal(test_that_ejects(&own, peers, 2, DUTY_WRITE), 0);
    peers[0] = results(BIT(LISTENERS), BIT(FILTER), 1); /* it is worse */
    assert_int_equal(test_that_ejects(&own, peers, 2, DUTY_WRITE), 0);

    const struct offer untrusted = results(BIT(CERTIFICATE_TRUST), 0, 1);
    peers[0] = results(0, BIT(CERTIFICATE_TRUST), 1); /* the first node to get ca_file */
    peers[1] = untrusted;
    assert_int_equal(test_that_ejects(&untrusted, peers, 2, DUTY_READ), 0);
    peers[1] = peers[0];
    assert_int_equal(test_that_ejects(&untrusted, peers, 2, DUTY_READ), TEST_CERTIFICATE_TRUST);

    const uint32_t generated = BIT(CERTIFICATE_TRUST) | BIT(CERTIFICATE_ISSUER) | BIT(CERTIFICATE_NAME);
    const struct offer self_signed = results(generated, 0, 1);
    peers[0] = results(0, generated, 1); /* the first node to get a certificate */
    peers[1] = self_signed;
    assert_int_equal(test_that_ejects(&self_signed, peers, 2, DUTY_READ), 0);
    peers[1] = peers[0];
    assert_int_equal(test_that_ejects(&self_signed, peers, 2, DUTY_READ), TEST_CERTIFICATE_ISSUER);

    /* Without a load balancer, a missing name may lead only to other nodes. */
    struct serving_view view = {.n = 2,
                                .members = {{.offer = results(BIT(SNI), 0, 0)}, {.offer = results(0, BIT(SNI), 0)}}};
    assert_int_equal(serving_decide(&view, 0).duties, DUTIES_CLIENTS);
    view.is_balanced = true;
    assert_int_equal(serving_decide(&view, 0).duties, 0);

    /* A further failure, which the peer has yet to test, does not bring the node back. */
    const struct offer failing_more = results(BIT(FILTER) | BIT(SESSION), 0, 1);
    peers[0] = results(0, BIT(FILTER), 1);
    assert_int_equal(test_that_ejects(&failing_more, peers, 2, DUTY_WRITE), TEST_FILTER);
}

static void a_relapse_keeps_a_node_out_while_a_peer_is_better(void **state)
{
    static const struct {
        uint32_t own, peer; /* the tests that fail; TEST_SPACE takes the duty away */
        int seconds;
        bool serves;
    } steps[] = {
        // clang-format off
        {BIT(FILTER), 0, 5, false}, {0, 0, 5, true}, /* the first time */
        {BIT(FILTER), 0, 5, false}, {0, 0, 9, false}, {BIT(FILTER), 0, 5, false}, {0, 0, 19, false}, {0, 0, 5, true},
        {BIT(FILTER), 0, 5, false}, {0, 0, 30, false}, {0, BIT(PARSER), 1, true}, {0, 0, 5, true}, /* it is needed */
        {BIT(FILTER), 0, 5, false}, {BIT(FILTER), BIT(FILTER), 5, true}, {0, 0, 5, true}, /* a shared fault */
        {BIT(SPACE), 0, 5, false}, {0, 0, 5, true}, {BIT(SPACE), 0, 5, false}, {0, 0, 19, false}, {0, 0, 5, true},
        // clang-format on
    };
    struct test_backoff backoff = {0};
    int64_t now_ms = 0;
    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
        for (int k = 0; k < steps[i].seconds; k++) {
            const bool is_held = backoff.out_for[DUTY_WRITE] && k == 0; /* the peer has yet to repeat the test */
            const struct offer peer = results(steps[i].peer, is_held ? 0 : ~steps[i].peer, 1);
            struct offer own = results(steps[i].own & GRADE_TESTS, 0, 1);
            own.duties = steps[i].own & BIT(SPACE) ? 1U << DUTY_READ : DUTIES_CLIENTS;
            test_backoff_apply(&backoff, steps[i].own, steps[i].peer, now_ms += 1000, &own);
            const struct serving_decision s = decision(&own, &peer, 1);
            test_backoff_note(&backoff, steps[i].own, &s);
            if ((s.duties == DUTIES_CLIENTS) != steps[i].serves)
                fail_msg("step %zu, second %d", i, k);
        }
}

/* ---- configurations ---- */

struct fixture {
    const char *dir, *path;
    struct config *configs[NODES];
    struct node_configs all;
};

static struct config *config_of(struct fixture *f, unsigned node, const char *text)
{
    struct config *c;
    struct err_detail e;
    FILE *out = fopen(f->path, "w");
    assert_non_null(out);
    // NOLINTNEXTLINE(clang-analyzer-nullability.NullPassedToNonnull): a failed assertion does not return
    assert_true(fprintf(out, "[node]\nname = n%u\ndata = /d\n[peer]\nlisten = 192.0.2.1%u:7450\n%s", node, node, text) >
                0);
    assert_int_equal(fclose(out), 0);
    if (config_load(f->path, &c, &e))
        fail_msg("%s", e.text);
    return c;
}

/* As the nodes see each other: through their descriptions. */
static void fixture_open(struct fixture *f, const char *const texts[NODES])
{
    *f = (struct fixture){.all.n = NODES, .dir = folder_make()};
    f->path = path_in(f->dir, "maild.conf");
    for (unsigned i = 0; i < NODES; i++) {
        struct config *c = config_of(f, i + 1, texts[i]);
        json_t *values = config_describe(c);
        f->configs[i] = config_from_description(values);
        f->all.nodes[i] = (struct node_config){.config = f->configs[i], .values = values, .file = ""};
        json_t *again = config_describe(f->configs[i]);
        assert_true(json_equal(values, again));
        json_decref(again);
        config_free(&c);
    }
    f->all.is_balanced = drift_is_balanced(&f->all, &(struct balancer_list){0});
}

static void fixture_close(struct fixture *f)
{
    for (unsigned i = 0; i < NODES; i++) {
        json_decref(f->all.nodes[i].values);
        config_free(&f->configs[i]);
    }
    folder_remove(f->dir);
}

/* "": there is no text. */
static void assert_says(const char *text, const char *part)
{
    if (part[0] ? !strstr(text, part) : text[0] != 0)
        fail_msg("\"%s\" instead of \"%s\"", text, part);
}

static void listeners_are_compared(void **state)
{
    static const struct {
        const char *texts[NODES];
        bool connections_fail;
        unsigned duties;
        const char *fault;
    } rows[] = {
        {{IMAPS PROXY, IMAPS PROXY, IMAPS PROXY}, true, 0, ""},
        {{IMAPS, IMAPS, IMAPS}, true, 0, ""},
        {{IMAPS, IMAPS PROXY, IMAPS PROXY}, false, DUTIES_CLIENTS, "does not expect the PROXY protocol"},
        {{SMTP, SMTP PROXY, SMTP PROXY}, false, DUTIES_WRITE, "[listener smtp] does not expect"},
        {{IMAPS OTHER_PROXY, IMAPS PROXY, IMAPS PROXY}, false, DUTIES_CLIENTS, "does not trust"},
        {{IMAPS, IMAPS OTHER_PROXY, IMAPS OTHER_PROXY}, true, 0, ""}, /* another balancer's business */
        {{SMTP PROXY, SMTP PROXY IMAPS PROXY, SMTP PROXY IMAPS PROXY}, false, DUTIES_CLIENTS, "imaps] is missing"},
        {{SMTP, SMTP IMAPS, SMTP IMAPS}, false, 0, ""},
        {{"[listener other]\nprotocol = smtp\nlisten = 0.0.0.0:2525\n" PROXY, SMTP PROXY, SMTP PROXY}, false, 0, ""},
        {{"[listener x]\nprotocol = submission\nlisten = [::]:25\n", SMTP, SMTP},
         false,
         DUTIES_WRITE,
         "another protocol"},
        {{SMTP, SMTP "tls = none\n", SMTP "tls = none\n"}, false, 0, ""},
        {{SMTP "tls = none\n", SMTP, SMTP}, false, DUTIES_WRITE, "another protocol, tls"},
        {{WEB "self_service = no\n", WEB, WEB}, false, 0, ""},
        {{WEB PROXY "self_service = no\n", WEB PROXY, WEB PROXY}, false, DUTIES_CLIENTS, "self_service"},
        {{"[node]\nclients = no\n", IMAPS PROXY, IMAPS PROXY}, false, 0, ""},
        /* A load balancer is added one node at a time. Only its connections can show who is right. */
        {{IMAPS PROXY, IMAPS, IMAPS}, false, 0, ""},
        {{IMAPS PROXY, IMAPS, IMAPS}, true, DUTIES_CLIENTS, "the load balancer does not use it"},
        {{IMAPS, IMAPS PROXY, IMAPS}, false, 0, ""},
        {{IMAPS, IMAPS PROXY, IMAPS}, true, DUTIES_CLIENTS, "does not expect the PROXY protocol"},
        {{IMAPS PROXY, IMAPS PROXY, IMAPS}, true, 0, ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fixture f;
        struct fault fault = {0};
        struct proxy_watch *watch = proxy_watch_new();
        fixture_open(&f, rows[i].texts);
        proxy_watch_health_check(watch, BALANCER);
        for (unsigned k = 0; k < 10; k++) /* other clients never count */
            proxy_watch_connection(watch, rows[i].connections_fail ? BALANCER : "192.0.2.2",
                                   &f.configs[0]->listeners[0].listener, false);
        listener_match_test(&f.all, watch, &fault);
        assert_says(fault.text, rows[i].fault);
        assert_int_equal(fault.duties, rows[i].duties);
        proxy_watch_free(&watch);
        fixture_close(&f);
    }
}

static void differences_follow_the_declarations(void **state)
{
    static const struct {
        const char *texts[NODES], *problem, *notice, *capacity, *message_size_mb;
    } rows[] = {
        {{"", "", ""}, "", "", "", "50"},
        {{"voters = 5\n", "", ""}, "[peer] voters is 5 (3 on n3)", "", "", "50"},
        {{"", "voters = 5\n", ""}, "", "", "", "50"},
        {{"voters = 5\n", "voters = 7\n", ""}, "[peer] voters is 5", "", "", "50"},
        {{"[limits]\nmessage_size_mb = 1\n", "", "[limits]\nmessage_size_mb = 99\n"}, "", "", "", "50"},
        {{"[limits]\nmessage_size_mb = 1\n", "", "[limits]\nmessage_size_mb = 1\n"}, "", "", "", "1"},
        {{"[limits]\nmessage_size_mb = 99\n", "", ""}, "", "", "", "99"},
        {{"[limits]\nconnections = 5000\n", "", ""}, "", "connections is 5000 (20000 on n3)", "", "50"},
        {{"[limits]\nconnections = 1\n", "", ""},
         "",
         "n1: its maild.conf differs",
         "connections is 1, but most nodes have 20000",
         "50"},
        {{"[node]\nclients = no\n[limits]\nconnections = 1\n", IMAPS, IMAPS}, "", "", "", "50"},
        {{"[filter]\nrspamd = a:1\n", "[filter]\nrspamd = b:1\n", "[filter]\nrspamd = c:1\n"}, "", "", "", "50"},
        {{"", "[filter]\nrspamd = b:1\n", "[filter]\nrspamd = c:1\n"}, "", "rspamd is not set (set on n3)", "", "50"},
        {{MILTERS("unix:/a"), MILTERS("unix:/b"), MILTERS("unix:/c")}, "", "", "", "50"},
        {{MILTERS("unix:/a unix:/b"), MILTERS("unix:/a unix:/b"), MILTERS("unix:/a")},
         "",
         "n3: mail that it receives skips a filter",
         "",
         "50"},
        {{"[node]\nclients = no\n", "", MILTERS("unix:/a")}, "", "n2: mail that it receives skips a filter", "", "50"},
        {{SMTP, SMTP, ""},
         "",
         "n3: its maild.conf differs from that of most nodes: [listener smtp] protocol is not set",
         "",
         "50"},
        {{SMTP OTHER_PROXY, SMTP PROXY, SMTP PROXY}, "", "proxy_trusted is not as on n3", "", "50"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fixture f;
        struct buf problem = {0};
        struct fault capacity = {0};
        struct conditions notices = {};
        fixture_open(&f, rows[i].texts);
        drift_describe(&f.all, &problem);
        buf_append_byte(&problem, 0);
        assert_says((const char *)buf_slice(&problem).p, rows[i].problem);
        drift_notices(&f.all, &notices);
        char notice[600] = "";
        if (notices.n > 0 && !strstr(notices.list[0].detail, "must be equal"))
            (void)snprintf(notice, sizeof notice, "%s: %s", notices.list[0].subject, notices.list[0].detail);
        assert_says(notice, rows[i].notice);
        drift_capacity_test(&f.all, "[limits] connections", &capacity);
        assert_says(capacity.text, rows[i].capacity);
        json_t *limits = drift_limits(&f.all);
        assert_string_equal(json_string_value(json_object_get(limits, "[limits] message_size_mb")),
                            rows[i].message_size_mb);
        json_decref(limits);
        conditions_close(&notices);
        buf_close(&problem);
        fixture_close(&f);
    }
}

static void a_change_under_way_is_a_notice(void **state)
{
    struct fixture f;
    struct fault fault = {0};
    struct proxy_watch *watch = proxy_watch_new();
    struct conditions notices = {};
    int64_t since_ms = 0;
    (void)state;
    fixture_open(&f, (const char *const[]){WEB PROXY "self_service = no\n", WEB PROXY, WEB PROXY});
    f.all.awaits_change = true;
    listener_match_test(&f.all, watch, &fault);
    assert_int_equal(fault.duties, 0);
    drift_notices(&f.all, &notices);
    assert_int_equal(notices.n, 1);
    assert_says(notices.list[0].detail, "self_service is no (yes on n3)");

    assert_false(has_been_true(&since_ms, true, 5, DRIFT_CHANGE_MS));
    assert_false(has_been_true(&since_ms, true, 4 + DRIFT_CHANGE_MS, DRIFT_CHANGE_MS));
    assert_true(has_been_true(&since_ms, true, 5 + DRIFT_CHANGE_MS, DRIFT_CHANGE_MS));
    assert_false(has_been_true(&since_ms, false, 6 + DRIFT_CHANGE_MS, DRIFT_CHANGE_MS));
    assert_false(has_been_true(&since_ms, true, 7 + DRIFT_CHANGE_MS, DRIFT_CHANGE_MS)); /* the next change */
    conditions_close(&notices);
    proxy_watch_free(&watch);
    fixture_close(&f);
}

static void a_missing_name_is_a_notice(void **state)
{
    struct fixture f;
    struct conditions notices = {};
    (void)state;
    fixture_open(&f, (const char *const[]){IMAPS, IMAPS, IMAPS});
    for (unsigned i = 0; i < NODES; i++)
        f.all.nodes[i].offer = results(BIT(CERTIFICATE_NAME), 0, 0);
    drift_notices(&f.all, &notices);
    assert_int_equal(notices.n, 0);
    f.all.nodes[0].offer = f.all.nodes[1].offer = results(0, BIT(CERTIFICATE_NAME), 0);
    drift_notices(&f.all, &notices);
    assert_int_equal(notices.n, 1);
    assert_says(notices.list[0].detail, "no valid TLS certificate for the name in clients.server");
    assert_string_equal(notices.list[0].subject, "n3");
    conditions_close(&notices);
    fixture_close(&f);
}

static void steady_checks_show_a_balancer(void **state)
{
    struct fixture f;
    (void)state;
    fixture_open(&f, (const char *const[]){IMAPS, IMAPS, IMAPS});
    assert_true(drift_is_balanced(&f.all, &(struct balancer_list){1, {BALANCER}, {{0, 10000, 10}}}));
    assert_false(drift_is_balanced(&f.all, &(struct balancer_list){1, {BALANCER}, {{0, 10000, 2}}}));
    assert_false(drift_is_balanced(&f.all, &(struct balancer_list){1, {"127.0.0.1"}, {{0, 10000, 10}}}));
    fixture_close(&f);
}

static void clients_server_may_name_one_node(void **state)
{
    struct fixture f;
    (void)state;
    fixture_open(&f, (const char *const[]){IMAPS, "[node]\nhostname = n2.example\n", ""});
    assert_true(drift_names_another_node(&f.all, "N2.example"));
    assert_false(drift_names_another_node(&f.all, "mail.example"));
    fixture_close(&f);
    fixture_open(&f, (const char *const[]){IMAPS PROXY, "[node]\nhostname = n2.example\n", ""});
    assert_false(drift_names_another_node(&f.all, "n2.example")); /* a load balancer may run there */
    fixture_close(&f);
}

static void a_node_that_the_balancer_leaves_out_is_named(void **state)
{
    static const struct {
        uint64_t balancers[NODES];
        size_t notices;
    } rows[] = {{{0, 0, 0}, 0}, {{1, 3, 1}, 0}, {{0, 0, 1}, 0}, {{2, 1, 1}, 1}};
    struct fixture f;
    (void)state;
    fixture_open(&f, (const char *const[]){"", "", ""});
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct conditions notices = {};
        for (unsigned k = 0; k < NODES; k++)
            f.all.nodes[k].offer = results(0, 0, rows[i].balancers[k]);
        drift_notices(&f.all, &notices);
        assert_int_equal(notices.n, rows[i].notices);
        if (rows[i].notices)
            assert_string_equal(notices.list[0].subject, "n1");
        conditions_close(&notices);
    }
    fixture_close(&f);
}

static void a_reload_says_what_is_not_in_effect(void **state)
{
    struct fixture f;
    struct config_file file;
    (void)state;
    fixture_open(&f, (const char *const[]){"", "", ""});
    struct config *running = config_of(&f, 1, "");
    config_file_init(&file, running);
    assert_true(config_file_poll(&file));
    assert_says(file.text, "");

    struct config *fresh = config_of(&f, 1, "[node]\nlog_level = debug\n[limits]\nlogin_s = 9\n");
    file.due_ms = 0;
    assert_true(config_file_poll(&file));
    assert_says(file.text, "[node] log_level, [limits] login_s. Run systemctl restart");
    config_file_reloaded(&file, fresh, true);
    assert_says(file.text, "effect: [limits] login_s. Run");
    config_file_reloaded(&file, fresh, false);
    assert_says(file.text, "the last reload failed");
    config_file_reloaded(&file, NULL, false);
    assert_int_equal(file.code, CONDITION_CONFIG_INVALID);
    config_file_reloaded(&file, running, true);
    assert_says(file.text, "");
    config_file_close(&file);
    config_free(&fresh);
    config_free(&running);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_leaves_only_for_a_peer_that_has_passed),
        cmocka_unit_test(a_relapse_keeps_a_node_out_while_a_peer_is_better),
        cmocka_unit_test(listeners_are_compared),
        cmocka_unit_test(differences_follow_the_declarations),
        cmocka_unit_test(a_change_under_way_is_a_notice),
        cmocka_unit_test(a_missing_name_is_a_notice),
        cmocka_unit_test(steady_checks_show_a_balancer),
        cmocka_unit_test(clients_server_may_name_one_node),
        cmocka_unit_test(a_node_that_the_balancer_leaves_out_is_named),
        cmocka_unit_test(a_reload_says_what_is_not_in_effect),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
