/* Whether a node can be stopped. */
#include "node/core/cluster/stop_risks.h"

#include "replication/condition.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES_MAX = 5 };

/* By default a voter in the state "ok". */
struct node {
    const char *zone, *state;
    enum condition_code problem;
    bool standby, no_clients;
    uint32_t failed; /* self-tests */
    uint64_t missing, lost;
    int64_t lag_ms;
};

#define OK                                                                                                             \
    {                                                                                                                  \
        .zone = ""                                                                                                     \
    }

static void status_fill(struct replication_status *s, struct cluster_conditions *known, const struct node *nodes)
{
    *known = (struct cluster_conditions){.n = NODES_MAX};
    for (s->n = 0; s->n < NODES_MAX && nodes[s->n].zone; s->n++) {
        const struct node *n = &nodes[s->n];
        struct member_status *m = &s->members[s->n];
        *m = (struct member_status){.id = s->n + 1,
                                    .role = !n->standby,
                                    .missing = n->missing,
                                    .lost = n->lost,
                                    .lag_ms = n->lag_ms,
                                    .limits.no_clients = n->no_clients};
        known->members[s->n].offer = (struct offer){m->id, .failed = {0, n->failed}, .passed = ~n->failed};
        (void)snprintf(m->name, sizeof m->name, "n%u", s->n + 1);
        (void)snprintf(m->zone, sizeof m->zone, "%s", n->zone);
        (void)snprintf(m->state, sizeof m->state, "%s", n->state ? n->state : "ok");
        condition_set_add(&m->has, condition_code_find(slice_str(m->state)));
        condition_set_add(&m->has, n->problem);
    }
}

static void risks_of_stopping_the_first(void **state)
{
    static const struct {
        const char *risks; /* the initials of quorum, zones, clients and bodies */
        struct node nodes[NODES_MAX];
        bool two_zones;
    } cases[] = {
        {"", .nodes = {OK, OK, OK}},
        {"qcb", .nodes = {OK}},
        {"q", .nodes = {OK, OK}},
        {"q", .nodes = {OK, OK, {"", .state = "unreachable"}}},
        {"q", .nodes = {OK, OK, {"", .state = "draining"}}},
        {"q", .nodes = {OK, OK, {"", .state = "syncing"}}},
        {"q", .nodes = {OK, OK, {"", .state = "disk-full"}}},
        {"q", .nodes = {OK, OK, {"", .state = "slow", .problem = CONDITION_DISK_STALLED}}},
        {"q", .nodes = {OK, OK, {"", .state = "ok", .problem = CONDITION_TORN_LOG}}},
        {"q", .nodes = {OK, OK, {"", .state = "no-answer"}, {"", .standby = true}}},
        {"", .nodes = {OK, OK, {"", .state = "slow"}}},
        {"", .nodes = {{"", .state = "unreachable"}, OK, OK}},
        {"", .nodes = {{"", .standby = true}, OK, OK, {"", .state = "unreachable"}}},
        {"", .nodes = {OK, OK, OK, OK, {"", .state = "unreachable"}}},
        {"", .nodes = {{.zone = "a"}, {.zone = "b"}, {.zone = "b"}}},
        {"z", .nodes = {{.zone = "a"}, {.zone = "b"}, {.zone = "b"}}, .two_zones = true},
        {"z", .nodes = {{.zone = "a"}, {.zone = "b"}, OK}, .two_zones = true},
        {"z", .nodes = {{.zone = "a"}, {.zone = "b"}, {.zone = "b"}, {"a", .state = "unreachable", .standby = true}},
         .two_zones = true},
        {"", .nodes = {{.zone = "a"}, {.zone = "b"}, {.zone = "b"}, {"a", .standby = true}}, .two_zones = true},
        {"", .nodes = {{.zone = "b"}, {.zone = "b"}, {.zone = "a"}}, .two_zones = true},
        {"c", .nodes = {OK, {"", .state = "starting"}, {"", .no_clients = true}}},
        {"", .nodes = {OK, {"", .state = "slow"}, {"", .no_clients = true}}},
        {"c", .nodes = {OK, {"", .state = "memory-full"}, {"", .no_clients = true}}},
        {"c", .nodes = {OK, {"", .failed = 4}, {"", .failed = 8}}},
        {"", .nodes = {OK, {"", .failed = 4}, OK}},
        {"", .nodes = {{"", .failed = 4}, {"", .failed = 4}, {"", .failed = 4}}},
        {"", .nodes = {OK, {"", .missing = 9}, OK}},
        {"b", .nodes = {OK, {"", .missing = 9}, {"", .missing = 1}}},
        {"b", .nodes = {OK, {"", .missing = 9}, {"", .lag_ms = 5000}}},
        {"b", .nodes = {OK, {"", .missing = 1, .lost = 1}, {"", .missing = 1, .lost = 1}}},
        {"", .nodes = {{"", .missing = 1, .lost = 1}, {"", .missing = 1, .lost = 1}, {"", .missing = 1, .lost = 1}}},
    };
    static struct replication_status s;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char found[STOP_RISKS + 1] = "";
        struct cluster_conditions known;
        status_fill(&s, &known, cases[i].nodes);
        const struct stop_risks risks = stop_risks_find(&s, &known, stop_member_find(&s, "n1"), cases[i].two_zones);
        for (unsigned k = 0; k < STOP_RISKS; k++)
            if (risks.texts[k][0])
                found[strlen(found)] = "qzcb"[k];
        if (strcmp(found, cases[i].risks) != 0)
            fail_msg("case %zu: \"%s\", and not \"%s\"", i, found, cases[i].risks);
        assert_int_equal(stop_risks_first(&risks) != NULL, found[0] != 0);
        /* In each case with the risk "z", the first node is its zone's only voter. */
        assert_int_equal(maintenance_risks_first(&risks) != NULL, found[0] != 0 && strcmp(found, "z") != 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(risks_of_stopping_the_first)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
