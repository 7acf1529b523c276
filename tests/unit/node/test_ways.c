/* How the load balancers are judged from the members' reports, and what follows from that. */
#include "node/operations/balancers/report.h"
#include "node/operations/balancers/view.h"
#include "protocol/admin/route_schema.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define SHARED "192.0.2.10"

enum { NODES = 3 };
static const char *const names[NODES] = {"n1", "n2", "n3"};
static const char *const own[NODES] = {"192.0.2.11", "192.0.2.12", "192.0.2.13"};
static const char *const ports[] = {"993", "25"};

static json_t *reports, *view;

/* Merges JSON, with ' for ", into the reports of the nodes whose digits are given. */
__attribute__((format(printf, 2, 3))) static void set(const char *nodes, const char *format, ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args); // NOLINT(clang-analyzer-valist.Uninitialized)
    va_end(args);
    for (; *nodes; nodes++) {
        json_t *change = route_schema_load(text);
        assert_int_equal(json_object_update_recursive(json_array_get(reports, (size_t)(*nodes - '1')), change), 0);
        json_decref(change);
    }
}

static const char *others(unsigned node)
{
    return (const char *const[]){"23", "13", "12"}[node];
}

static void knock_set(const char *witnesses, const char *name, const char *address, const char *port,
                      const char *result)
{
    set(witnesses, "{'knocks': {'%s': {'%s': {'at': 1000, '%s': '%s'}}}}", name, address, port, result);
}

static int clear(void **state)
{
    (void)state;
    json_decref(reports);
    json_decref(view);
    reports = view = NULL;
    return 0;
}

static void nodes_make(void)
{
    clear(NULL);
    reports = json_pack("[{}, {}, {}]");
    for (unsigned i = 0; i < NODES; i++) {
        const char self[] = {(char)('1' + i), 0};
        set(self, "{'name': '%s', 'listening': true, 'settled': true}", names[i]);
        for (unsigned p = 0; p < 2; p++)
            set(self, "{'ports': {'%s': {'address': '%s', 'ready': true}}}", ports[p], own[i]);
    }
}

/* n1 has the address. broken: two bits for each node, one for each port. */
static void on_nodes(unsigned broken)
{
    nodes_make();
    for (unsigned i = 0; i < NODES; i++) {
        set((const char[]){(char)('1' + i), 0},
            "{'balancer': {'group': '" SHARED "', 'keepalived': '%s', 'sources': {'%s': true}, 'addresses': {'" SHARED
            "': {'holds': %s}}}}",
            i ? "backup" : "master", own[i], i ? "false" : "true");
        set("123", "{'checkers': {'%s': {'fresh': true}}}", own[i]);
        for (unsigned p = 0; p < 2; p++) {
            const char *result = broken >> (2 * i + p) & 1 ? "lost" : "ok";
            knock_set(others(i), names[i], own[i], ports[p], result);
            knock_set(i ? "" : others(i), names[i], SHARED, ports[p], result);
        }
    }
}

static const json_t *judged(const char *name, const char *listed)
{
    json_t *inventory = inventory_make(reports, slice_str(listed), NULL);
    json_decref(view);
    view = view_make(reports, inventory, 3000);
    json_decref(inventory);
    return balancer_find(view, name);
}

static void assert_judged(const char *name, const char *listed, const char *state, const char *cause)
{
    const json_t *b = judged(name, listed);
    if (!json_member_is(b, "state", state) || !strstr(json_get_text(b, "cause"), cause))
        fail_msg("%s: %s (%s), and not %s (%s)", name, json_get_text(b, "state"), json_get_text(b, "cause"), state,
                 cause);
}

static bool is_strict_subset(unsigned a, unsigned b)
{
    return a != b && (a & ~b) == 0;
}

static void the_address_moves_only_for_a_gain(void **state)
{
    (void)state;
    for (unsigned broken = 0; broken < 1U << 2 * NODES; broken++) {
        const unsigned of[NODES] = {broken & 3, broken >> 2 & 3, broken >> 4};
        on_nodes(broken);
        const json_t *holder = judged("n1", ""), *second = balancer_find(view, "n2");
        assert_int_equal(balancer_better(view, holder) != NULL,
                         is_strict_subset(of[1], of[0]) || is_strict_subset(of[2], of[0]));
        assert_int_equal(balancer_better(view, second) != NULL, is_strict_subset(of[2], of[1]));
        assert_int_equal(balancer_is_last(view, reports, holder), (of[1] & ~of[0]) && (of[2] & ~of[0]));
        assert_int_equal(strstr(balancer_address_fault(view, reports, holder, true), "no other") != NULL,
                         of[0] != 3 && of[1] == 3 && of[2] == 3);
    }
}

static void only_a_tested_standby_is_better(void **state)
{
    static const char *const changes[] = {"{'listening': false}", "{'balancer': {'keepalived': 'unknown'}}",
                                          "{'balancer': {'keepalived': 'starting'}}", "{'silent': true}",
                                          ("{'balancer': {'addresses': {'" SHARED "': {'failed': {'993': true}}}}}")};
    (void)state;
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        on_nodes(1 | 3 << 4);
        const json_t *holder = judged("n1", "");
        assert_non_null(balancer_better(view, holder));
        set("2", "%s", changes[i]);
        holder = judged("n1", "");
        assert_null(balancer_better(view, holder));
    }
}

static void one_witness_is_enough(void **state)
{
    (void)state;
    on_nodes(0);
    knock_set("2", "n1", SHARED, "993", "lost");
    const json_t *way = json_array_get(json_object_get(judged("n1", ""), "ways"), 0);
    assert_string_equal(json_get_text(way, "witness"), "n3");
    assert_int_equal(json_get_int(way, "age_ms"), 2000);
    assert_judged("n1", "", WAY_WORKS, "");
    set("3", "{'silent': true}");
    assert_judged("n1", "", WAY_FAILS, "no other node can connect to " SHARED);
    knock_set("2", "n1", SHARED, "993", "never");
    assert_judged("n1", "", WAY_NOT_TESTED, "ever reached");
}

static void causes_are_told_apart(void **state)
{
    static const char *const rows[][4] = {
        {"123", "{'checkers': {'192.0.2.12': {'fresh': false}}}", WAY_FAILS, "not running"},
        {"3", "{'checkers': {'192.0.2.12': {'fresh': false}}}", WAY_WORKS, "do not reach n3"},
        {"3", "{'checkers': {'192.0.2.12': {'fresh': false}}, 'settled': false}", WAY_WORKS, ""},
        {"3", "{'checkers': {'192.0.2.12': {'untrusted': {'25': true}}}}", WAY_FAILS, "n3 does not trust"},
        {"3", "{'checkers': {'192.0.2.12': {'untrusted': {'25': true}}}, 'ports': {'25': {'ready': false}}}", WAY_WORKS,
         ""},
        {"2", "{'knocks': {'n3': {'192.0.2.13': {'993': 'never', '25': 'lost'}}}}", WAY_WORKS, "mail ports of n3"},
        {"2", "{'balancer': {'keepalived': 'fault'}}", WAY_FAILS, "fault state"},
        {"2", "{'balancer': {'keepalived': 'aside'}}", WAY_WORKS, ""},
        {"2", "{'balancer': {'addresses': {'2001:db8::10': {}}}}", WAY_NOT_TESTED, "no address of its own"},
        {"2", "{'balancer': {'addresses': {'2001:db8::10': {'unusable': true}}}}", WAY_FAILS, "no IPv6 route"},
        {"2", "{'listening': false}", WAY_NOT_TESTED, "drain"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct conditions found = {};
        on_nodes(0);
        set(rows[i][0], "%s", rows[i][1]);
        assert_judged("n2", "", rows[i][2], rows[i][3]);
        ELEMENTS_EACH(b, view)
            balancer_conditions(view, reports, b, &found);
        assert_int_equal(found.n, rows[i][3][0] && strcmp(rows[i][2], WAY_NOT_TESTED) != 0);
        conditions_close(&found);
    }
}

static void a_node_that_gets_all_clients_must_stay(void **state)
{
    (void)state;
    on_nodes(0);
    set("13", "{'checkers': {'192.0.2.13': {'fresh': false}}}");
    (void)judged("", "");
    assert_false(balancers_use_only(view, "n2"));
    set("13", "{'checkers': {'192.0.2.11': {'fresh': false}}}");
    (void)judged("", "");
    assert_true(balancers_use_only(view, "n2"));
    assert_false(balancers_use_only(view, "n1"));

    on_nodes(1 << 2 | 1 << 4); /* both standbys' machines drop port 993 */
    assert_judged("n1", "", WAY_WORKS, "");
    assert_true(balancers_use_only(view, "n1"));
    set("1", "{'listening': false, 'ports': {'993': {'ready': false}}}");
    assert_judged("n1", "", WAY_FAILS, "reaches no ready node");
}

static void a_draining_standby_defers_to_a_sound_one(void **state)
{
    (void)state;
    on_nodes(0);
    set("2", "{'listening': false}");
    const json_t *draining = judged("n2", "");
    assert_true(balancer_has_sound_standby(view, draining));
    assert_false(balancer_has_sound_standby(view, balancer_find(view, "n1")));
    assert_false(balancer_has_sound_standby(view, balancer_find(view, "n3")));
}

static void a_drained_node_may_stop_its_load_balancer(void **state)
{
    struct conditions found = {};
    (void)state;
    on_nodes(0);
    set("123", "{'checkers': {'192.0.2.12': {'fresh': false}}}");
    set("2", "{'listening': false}");
    const json_t *drained = judged("n2", "");
    balancer_conditions(view, reports, drained, &found);
    assert_int_equal(found.n, 0);
    assert_string_equal(balancer_address_fault(view, reports, drained, true), "");
}

static void one_node_has_the_shared_address(void **state)
{
#define HOLDS(value) "{'balancer': {'addresses': {'" SHARED "': {'holds': " #value "}}}}"
    static const char *const rows[][4] = {
        {"", "", "n1", ""},
        {"", "", "n2", ""},
        {"2", HOLDS(true), "n1", "so does another"},
        {"2", HOLDS(true), "n3", ""},
        {"3", "{'balancer': {'group': '198.51.100.10', 'addresses': {'" SHARED "': {'holds': true}}}}", "n1", ""},
        {"1", HOLDS(false), "n2", "no node"},
        {"1", "{'silent': true}", "n2", ""},
        {"2", "{'checkers': {'192.0.2.12': {'fresh': false}}}", "n2", "is not running"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        on_nodes(0);
        set(rows[i][0], "%s", rows[i][1]);
        const json_t *b = judged(rows[i][2], "");
        const char *fault = balancer_address_fault(view, reports, b, true);
        if (rows[i][3][0] ? !strstr(fault, rows[i][3]) : fault[0])
            fail_msg("row %zu: %s", i, fault);
    }
}

static void a_port_is_blocked_only_if_it_is_open_elsewhere(void **state)
{
    (void)state;
    for (unsigned broken = 0; broken < 1U << 2 * NODES; broken++) {
        const unsigned everywhere = broken & broken >> 2 & broken >> 4;
        on_nodes(broken);
        for (unsigned i = 0; i < NODES; i++)
            assert_int_equal(json_get_int(judged(names[i], ""), "blocked_port"),
                             ((int[]){0, 993, 25, 993})[broken >> 2 * i & 3 & ~everywhere]);
    }
}

static void a_node_that_is_cut_off_is_neither_holder_nor_witness(void **state)
{
    (void)state;
    on_nodes(0);
    set("12", "{'cut_off': '" OUTSIDE_IPV4 "'}");
    assert_judged("n1", "", WAY_FAILS, "cannot reach the outside");
    assert_judged("n3", "", WAY_NOT_TESTED, "no other node");
    assert_ptr_equal(balancer_better(view, balancer_find(view, "n1")), balancer_find(view, "n3"));
    assert_null(balancer_better(view, balancer_find(view, "n3")));
}

/* n1 has failed from 10 s to 20 s. */
static void a_node_is_cut_off_only_while_another_is_not(void **state)
{
#define V4 "'" OUTSIDE_IPV4 "': 19000"
#define V6 "'" OUTSIDE_IPV6 "': 19000"
    static const struct {
        const char *lacks, *own, *other;
        bool is_cut_off, has_succeeded, was_cut_off, failed_once;
    } rows[] = {
        {OUTSIDE_IPV4, "{}", "{'outside': {" V4 "}}", .is_cut_off = true},
        {OUTSIDE_IPV4, "{}", "{'outside': {}}", .is_cut_off = false}, /* a closed network */
        {OUTSIDE_IPV4, "{}", "{}", .is_cut_off = false},              /* a peer of 0.8.0 */
        {OUTSIDE_IPV4, "{}", "{'outside': {" V4 "}, 'silent': true}", .is_cut_off = false},
        {OUTSIDE_IPV4, "{}", "{'outside': {" V4 "}, 'zone': 'b'}", .is_cut_off = false},
        {OUTSIDE_IPV4, "{}", "{'outside': {" V4 "}, 'zone': 'b'}", .is_cut_off = true, .has_succeeded = true},
        {OUTSIDE_IPV4, "{'balancer': {'group': '" SHARED "'}}",
         "{'outside': {" V4 "}, 'zone': 'b', 'balancer': {'group': '" SHARED "'}}", .is_cut_off = true},
        {OUTSIDE_IPV6, "{'outside': {" V4 "}}", "{'outside': {" V4 ", " V6 "}}", .is_cut_off = false},
        {OUTSIDE_IPV6, "{'outside': {" V4 "}, 'balancer': {'group': '2001:db8::10'}}", "{'outside': {" V6 "}}",
         .is_cut_off = true},
        {OUTSIDE_IPV6, "{}", "{'outside': {" V6 "}}", .is_cut_off = true},
        {"server", "{}", "{'outside': {" V4 ", 'server': 15000}}", .is_cut_off = true},
        {"server", "{}", "{'outside': {" V4 ", 'server': 15000}}", .is_cut_off = false, .failed_once = true},
        {"server", "{}", "{'outside': {'server': 15000}}", .is_cut_off = false},
        {"server", "{}", "{'outside': {" V4 ", 'server': 9000}}", .is_cut_off = false},  /* it has been down since */
        {"server", "{}", "{'outside': {" V4 ", 'server': 21000}}", .is_cut_off = false}, /* it has just returned */
        {"server", "{}", "{'outside': {" V4 ", 'server': 21000}}", .is_cut_off = true, .was_cut_off = true},
        {"server", "{}", "{'outside': {" V4 "}}", .is_cut_off = false, .was_cut_off = true},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct reaches found = {1, {{"", rows[i].failed_once ? 1 : 3, rows[i].has_succeeded, 10000, 20000}}};
        (void)snprintf(found.list[0].name, sizeof found.list[0].name, "%s", rows[i].lacks);
        nodes_make();
        set("123", "{'zone': 'a'}");
        set("1", "%s", rows[i].own);
        set("2", "%s", rows[i].other);
        if (!outside_judge(&found, reports, rows[i].was_cut_off ? rows[i].lacks : "")[0] == rows[i].is_cut_off)
            fail_msg("row %zu", i);
    }
}

static void separate_balancers_are_discovered(void **state)
{
#define A "192.0.2.8"
#define B "192.0.2.9"
    (void)state;
    nodes_make();
    set("123", "{'checkers': {'" A "': {'fresh': true, 'steady': true, 'frequent': true}, '" B
               "': {'fresh': true, 'steady': true}, '203.0.113.1': {'fresh': true, 'steady': true, 'untrusted': {'25': "
               "true}}, '192.0.2.7': {'fresh': true}}}");
    for (unsigned p = 0; p < 2; p++) {
        knock_set("123", A, A, ports[p], "ok");
        knock_set("123", B, B, ports[p], "never");
    }
    assert_judged(A, "", WAY_WORKS, "");
    assert_int_equal(json_array_size(view), 2);
    assert_judged(B, "", WAY_NOT_TESTED, "answers on no mail port"); /* perhaps a monitoring system */
    assert_judged(B, B, WAY_FAILS, "no other node can connect");
    set("123", "{'checkers': {'" B "': {'frequent': true}}}");
    assert_judged(B, "", WAY_FAILS, "no other node can connect");
    knock_set("123", A, A, "25", "never"); /* no load balancer offers it */
    assert_judged(A, "", WAY_NOT_TESTED, "ever reached");
    assert_judged("192.0.2.6", "192.0.2.6", WAY_FAILS, "not running");
    assert_int_equal(json_array_size(json_object_get(judged(A, A ",2001:DB8::8"), "ways")), 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_address_moves_only_for_a_gain),
        cmocka_unit_test(only_a_tested_standby_is_better),
        cmocka_unit_test(one_witness_is_enough),
        cmocka_unit_test(causes_are_told_apart),
        cmocka_unit_test(a_node_that_gets_all_clients_must_stay),
        cmocka_unit_test(a_draining_standby_defers_to_a_sound_one),
        cmocka_unit_test(a_drained_node_may_stop_its_load_balancer),
        cmocka_unit_test(one_node_has_the_shared_address),
        cmocka_unit_test(a_port_is_blocked_only_if_it_is_open_elsewhere),
        cmocka_unit_test(a_node_that_is_cut_off_is_neither_holder_nor_witness),
        cmocka_unit_test(a_node_is_cut_off_only_while_another_is_not),
        cmocka_unit_test(separate_balancers_are_discovered),
    };
    return cmocka_run_group_tests(tests, NULL, clear);
}
