/* relay.networks and relay.senders, the detection of load balancers, and the pure parts of recipient verification. */
#include "node/transport/outbound/queue/deliver/callout_cache.h"
#include "node/transport/outbound/queue/plan/old_server.h"
#include "node/transport/relay/balancers.h"
#include "node/transport/relay/networks.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static void networks_are_validated(void **state)
{
    static const struct {
        const char *value, *error; /* NULL: valid */
    } cases[] = {
        {"10.0.0.0/8 192.168.0.0/16,172.16.0.0/12\nfc00::/7 127.0.0.1 ::1", NULL},
        {"198.51.0.0/16 2001:db8::/32 !0.0.0.0/0", NULL},
        {"10.1.0.0/24 senders=a@example.org,example.com,@example.net,<>,local rate=0 direct=yes 10.2.0.1", NULL},
        {"0.0.0.0/0", "open relay"},
        {"0.0.0.0/1", "open relay"},
        {"10.0.0.0/7", "open relay"},
        {"198.50.0.0/15", "open relay"},
        {"::/0", "open relay"},
        {"::/64", "open relay"},
        {"::ffff:0:0/96", "open relay"},
        {"::ffff:198.0.0.0/104", "open relay"},
        {"64:ff9b::/96", "open relay"},
        {"2001::/32", "open relay"},
        {"2002::/16", "open relay"},
        {"192.168.5.1/24", "host bits"},
        {"private", "expected an IP address"},
        {"rate=5 10.0.0.1", "expected an IP address"},
        {"10.0.0.1 ::ffff:10.0.0.1", "twice"},
        {"10.0.0.1 !10.0.0.1", "twice"},
        {"!10.0.0.1 rate=5", "no options"},
        {"10.0.0.1 rate=many", "expected senders="},
        {"10.0.0.1 rate=1 rate=2", "each once"},
        {"10.0.0.1 senders=", "expected senders="},
        {"10.0.0.1 senders=,", "expected senders ("},
        {"10.0.0.1 senders=all", "expected senders ("},
        {"10.0.0.1 senders=*@example.org", "expected senders ("},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct err_detail e = {{0}};
        int rc = relay_networks_validate(slice_str(cases[i].value), &e);
        if (cases[i].error ? rc != ERR_INVALID || !strstr(e.text, cases[i].error) : rc != 0)
            fail_msg("%s: %d %s", cases[i].value, rc, e.text);
    }
}

static void networks_are_limited(void **state)
{
    struct buf value = {0};
    struct err_detail e;
    (void)state;
    for (unsigned i = 0; i < RELAY_NETWORKS_MAX; i++)
        buf_printf(&value, "10.0.%u.%u ", i / 256, i % 256);
    assert_int_equal(relay_networks_validate(buf_slice(&value), &e), 0);
    buf_append_str(&value, "10.9.9.9");
    assert_int_equal(relay_networks_validate(buf_slice(&value), &e), ERR_INVALID);
    buf_close(&value);
}

static void longest_prefix_decides(void **state)
{
    static const struct {
        const char *client, *rule; /* NULL: it may not relay */
    } cases[] = {
        {"10.9.0.1", "10.0.0.0/8"}, {"::ffff:10.9.0.1", "10.0.0.0/8"},
        {"10.1.0.7", "10.1.0.7"},   {"10.1.0.8", NULL},
        {"11.0.0.1", NULL},         {"2001:db8::5", "2001:db8::/64"},
        {"2002:a09:1::1", NULL},    {"64:ff9b::10.9.0.1", NULL},
        {"::10.9.0.1", NULL},       {"", NULL},
    };
    struct slice networks = SLICE_LITERAL("10.1.0.7 rate=5 senders=any 10.0.0.0/8 !10.1.0.0/24 2001:db8::/64");
    struct relay_rule r;
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_int_equal(relay_rule_find(networks, cases[i].client, &r), cases[i].rule != NULL);
        assert_true(!cases[i].rule || slice_eq(r.text, slice_str(cases[i].rule)));
    }
    assert_true(relay_rule_find(networks, "10.1.0.7", &r));
    assert_true(r.has_rate && r.rate == 5 && slice_eq(r.senders, SLICE_LITERAL("any")));
    assert_true(relay_rule_find(networks, "10.9.0.1", &r));
    assert_true(!r.has_rate && r.senders.n == 0);
    assert_false(relay_rule_find(SLICE_LITERAL("10.0.0.0/8 !nonsense"), "10.9.0.1", &r));
}

static void senders_are_matched(void **state)
{
    static const struct {
        const char *senders, *sender;
        bool is_local, matches;
    } cases[] = {
        {"local", "a@example.org", true, true},
        {"local", "a@example.com", false, false},
        {"local", "", false, false},
        {"<>", "", false, true},
        {"<>", "a@example.org", true, false},
        {"any", "@", false, true},
        {"none", "", false, false},
        {"none", "a@none", true, false},
        {"example.com", "a@EXAMPLE.com", false, true},
        {"@example.com", "a@example.com", false, true},
        {"example.com", "a@sub.example.com", false, false},
        {"example.com", "\"a@example.com\"@example.net", false, false},
        {"b\xc3\xbc"
         "cher.example",
         "a@xn--bcher-kva.example", false, true},
        {"b@example.org, A@example.org", "a@example.org", true, true},
        {"b@example.org", "a@example.org", true, false},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        if (relay_senders_match(slice_str(cases[i].senders), slice_str(cases[i].sender), cases[i].is_local) !=
            cases[i].matches)
            fail_msg("%s: %s", cases[i].senders, cases[i].sender);
}

static void balancers_are_recognized(void **state)
{
    struct balancers *b = balancers_new();
    struct network proxies;
    char text[32];
    (void)state;
    assert_int_equal(network_parse(SLICE_LITERAL("10.0.0.0/30"), &proxies), 0);
    balancers_configure(b, &proxies, 1);
    assert_int_equal(balancers_find(b, "::ffff:10.0.0.2", 1), BALANCER_CONFIGURED);
    balancers_note_health_check(b, "::ffff:10.0.0.5", 1);
    for (unsigned i = 0; i < 100; i++) {
        snprintf(text, sizeof text, "mx%u.example", i % (BALANCER_HELO_NAMES - 1));
        balancers_note_inbound(b, "10.0.0.6", text, 1);
    }
    assert_int_equal(balancers_find(b, "10.0.0.6", 1), BALANCER_NONE);
    balancers_note_inbound(b, "10.0.0.6", "another.example", 1);
    for (unsigned i = 0; i < 2 * BALANCERS_MAX; i++) { /* evicts no balancer */
        snprintf(text, sizeof text, "10.1.%u.%u", i / 256, i % 256);
        balancers_note_inbound(b, text, "printer", 2);
    }
    assert_int_equal(balancers_find(b, "10.0.0.5", BALANCER_KEEP_MS), BALANCER_HEALTH_CHECK);
    assert_int_equal(balancers_find(b, "10.0.0.6", BALANCER_KEEP_MS), BALANCER_MANY_CLIENTS);
    assert_int_equal(balancers_find(b, "10.0.0.5", BALANCER_KEEP_MS + 1), BALANCER_NONE);
    balancers_note_inbound(b, "10.0.0.6", "later.example", BALANCER_KEEP_MS + 1);
    assert_int_equal(balancers_find(b, "10.0.0.6", BALANCER_KEEP_MS + 1), BALANCER_NONE);
    balancers_free(&b);
}

static void old_servers_are_parsed(void **state)
{
    static const struct {
        const char *text, *host; /* "": invalid */
        uint16_t port;
        enum smtp_tls_policy tls;
    } cases[] = {
        {"Old.Example.org", "old.example.org", 25, SMTP_TLS_MAY},
        {"[old.example.org]:2525 tls=verify", "old.example.org", 2525, SMTP_TLS_VERIFY},
        {"192.0.2.7 tls=wrapped", "192.0.2.7", 465, SMTP_TLS_WRAPPED},
        {"[2001:db8::7]:26", "2001:db8::7", 26, SMTP_TLS_MAY},
        {.text = "", .host = ""},
        {.text = "192.0.2", .host = ""},
        {.text = "old..example", .host = ""},
        {.text = "old.example:0", .host = ""},
        {.text = "smtp://old.example", .host = ""},
        {.text = "old.example tls=yes", .host = ""},
        {.text = "old.example user=a", .host = ""},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct old_server s;
        struct err_detail e;
        assert_int_equal(old_server_parse(slice_str(cases[i].text), &s, &e), cases[i].host[0] ? 0 : ERR_INVALID);
        assert_string_equal(s.host, cases[i].host);
        assert_true(!s.host[0] || (s.port == cases[i].port && s.tls == cases[i].tls));
    }
}

static void only_unknown_recipients_are_final(void **state)
{
    static const struct {
        struct smtp_client_recipient r;
        enum callout_result result;
    } cases[] = {
        {{.outcome = {SMTP_DELIVERED, 250, .enhanced = "2.1.5"}}, CALLOUT_EXISTS},
        {{.outcome = {SMTP_FAILED, 550, .enhanced = "5.1.1"}, .at_rcpt = true}, CALLOUT_UNKNOWN},
        {{.outcome = {SMTP_FAILED, 550, .enhanced = "5.0.0"}, .at_rcpt = true}, CALLOUT_UNKNOWN},
        {{.outcome = {SMTP_FAILED, 550, .enhanced = "5.4.1"}, .at_rcpt = true}, CALLOUT_UNKNOWN},
        {{.outcome = {SMTP_FAILED, 0, .enhanced = "5.6.7"}}, CALLOUT_UNKNOWN},
        {{.outcome = {SMTP_FAILED, 550, .enhanced = "5.1.1"}}, CALLOUT_DEFERRED}, /* to MAIL */
        {{.outcome = {SMTP_FAILED, 550, .enhanced = "5.1.8"}, .at_rcpt = true}, CALLOUT_DEFERRED},
        {{.outcome = {SMTP_FAILED, 550, .enhanced = "5.7.1"}, .at_rcpt = true}, CALLOUT_DEFERRED},
        {{.outcome = {SMTP_FAILED, 552, .enhanced = "5.2.2"}, .at_rcpt = true}, CALLOUT_DEFERRED},
        {{.outcome = {SMTP_FAILED, 530, .enhanced = "5.0.0"}, .at_rcpt = true}, CALLOUT_DEFERRED},
        {{.outcome = {SMTP_DEFERRED, 450, .enhanced = "4.1.1"}, .at_rcpt = true}, CALLOUT_DEFERRED},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_int_equal(callout_result_of(&cases[i].r), cases[i].result);
}

static void cache_expires_and_survives_a_dictionary_attack(void **state)
{
    struct callout_cache cache = {0};
    struct body_hash known = body_hash_of(SLICE_LITERAL("known")), guess;
    enum callout_result result;
    (void)state;
    assert_false(callout_cache_get(&cache, &known, 0, &result));
    callout_cache_put(&cache, &known, CALLOUT_EXISTS, 0);
    for (unsigned i = 0; i < 8 * CALLOUT_CACHE_SLOTS; i++) {
        guess = body_hash_of(slice_make(&i, sizeof i));
        callout_cache_put(&cache, &guess, CALLOUT_UNKNOWN, 0);
    }
    assert_true(callout_cache_get(&cache, &guess, CALLOUT_UNKNOWN_MS - 1, &result) && result == CALLOUT_UNKNOWN);
    assert_false(callout_cache_get(&cache, &guess, CALLOUT_UNKNOWN_MS, &result));
    assert_true(callout_cache_get(&cache, &known, CALLOUT_EXISTS_MS - 1, &result) && result == CALLOUT_EXISTS);
    assert_false(callout_cache_get(&cache, &known, CALLOUT_EXISTS_MS, &result));
    callout_cache_clear(&cache);
    assert_false(callout_cache_get(&cache, &known, 0, &result));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(networks_are_validated),
        cmocka_unit_test(networks_are_limited),
        cmocka_unit_test(longest_prefix_decides),
        cmocka_unit_test(senders_are_matched),
        cmocka_unit_test(balancers_are_recognized),
        cmocka_unit_test(old_servers_are_parsed),
        cmocka_unit_test(only_unknown_recipients_are_final),
        cmocka_unit_test(cache_expires_and_survives_a_dictionary_attack),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
