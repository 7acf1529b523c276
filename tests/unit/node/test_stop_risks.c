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
    int64_t cached_ms; /* the age of its report */
    uint64_t missing, lost;
    int64_t lag_ms;
    unsigned cut;    /* bit i: it reports no link to node i */
    uint32_t failed; /* self-tests */
    enum condition_code problem;
    bool standby, no_clients, no_lead, is_0_8;
};

#define OK                                                                                                             \
    {                                                                                                                  \
        .zone = ""                                                                                                     \
    }

static void status_fill(struct replication_status *s, struct serving_view *known, const struct node *nodes)
{
    *known = (struct serving_view){.n = NODES_MAX};
    for (s->n = 0; s->n < NODES_MAX && nodes[s->n].zone; s->n++) {
        const struct node *n = &nodes[s->n];
        struct member_status *m = &s->members[s->n];
        *m = (struct member_status){.id = s->n + 1,
                                    .role = !n->standby,
                                    .missing = n->missing,
                                    .lost = n->lost,
                                    .lag_ms = n->lag_ms,
                                    .cached = n->cached_ms != 0,
                                    .seen_ms_ago = n->cached_ms,
                                    .limits = {.no_clients = n->no_clients, .no_lead = n->no_lead},
                                    .links.is_unreported = n->is_0_8};
        for (unsigned i = 0; i < NODES_MAX && !n->is_0_8; i++)
            if (i != s->n && !(n->cut >> i & 1))
                m->links.to[m->links.n++] = i + 1;
        known->members[s->n] =
            (struct serving_member){.id = m->id, .offer = {.failed = {0, n->failed}, .passed = ~n->failed}};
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
        /* Links. One end is enough to deny one. */
        {"q", .nodes = {OK, {"", .cut = 1 << 2}, OK}},
        {"", .nodes = {{"", .cut = 1 << 1}, {"", .cut = 1 << 0}, OK}},
        {"q", .nodes = {OK, {"", .is_0_8 = true}, {"", .cut = 1 << 1}}},
        {"", .nodes = {OK, {"", .is_0_8 = true}, {"", .is_0_8 = true}}},
        {"", .nodes = {OK, OK, {"", .no_lead = true, .no_clients = true}}},
        {"", .nodes = {OK, {"", .no_lead = true}, {"", .no_lead = true}}},
        {"", .nodes = {OK, OK, {"", .cut = 0b11000}, {"", .cut = 0b10000}, OK}},
        {"q", .nodes = {OK, {"", .no_lead = true}, {"", .cut = 0b11000}, {"", .cut = 0b10000}, OK}},
        {"", .nodes = {OK, {"", .cut = 1 << 2}, OK, {"", .cut = 1 << 4}, OK}},
        /* A standby counts if it reaches whoever may lead, and has reported lately. */
        {"z", .nodes = {{.zone = "a"}, {.zone = "b"}, {.zone = "b"}, {"a", .standby = true, .cut = 1 << 2}},
         .two_zones = true},
        {"z", .nodes = {{.zone = "a"}, {.zone = "b"}, {.zone = "b"}, {"a", .standby = true, .cached_ms = 30000}},
         .two_zones = true},
        {"", .nodes = {{.zone = "a"}, {.zone = "b"}, {.zone = "b"}, {"a", .standby = true, .cached_ms = 1500}},
         .two_zones = true},
        {"", .nodes = {OK, {"", .no_clients = true}, {"", .no_clients = true}, {"", .standby = true}}},
        {"c", .nodes = {OK, {"", .no_clients = true}, {"", .no_clients = true}, {"", .standby = true, .cut = 1 << 1}}},
        {"b", .nodes = {OK, {"", .missing = 9}, {"", .missing = 9}, {"", .standby = true, .cut = 1 << 1}}},
    };
    static struct replication_status s;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char found[STOP_RISKS + 1] = "";
        struct serving_view known;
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

/* ---- every cluster of three to five nodes, against a model ---- */

enum kind { VOTES, TIEBREAKER, STANDBY, SILENT, KINDS };

static bool model_hears(const struct node *nodes, unsigned a, unsigned b)
{
    return a == b || nodes[a].is_0_8 || !(nodes[a].cut >> b & 1);
}

/* Raft without the first node: tries every candidate with every set of electors. */
static bool model_has_quorum(const struct node *nodes, unsigned n)
{
    unsigned voters = 0;
    for (unsigned i = 0; i < n; i++)
        voters += !nodes[i].standby;
    for (unsigned candidate = 1; candidate < n; candidate++) {
        bool wins = false, resigns = false;
        for (unsigned electors = 0; electors < 1U << n; electors += 2) {
            bool all_vote = electors >> candidate & 1, has_heir = false;
            for (unsigned i = 1; i < n; i++) {
                if (!(electors >> i & 1))
                    continue;
                all_vote &= !nodes[i].standby && !nodes[i].state && model_hears(nodes, i, candidate) &&
                            model_hears(nodes, candidate, i);
                has_heir |= !nodes[i].no_lead;
            }
            wins |= all_vote && 2 * (unsigned)__builtin_popcount(electors) > voters;
            resigns |= all_vote && has_heir && nodes[candidate].no_lead;
        }
        if (wins && !resigns)
            return true;
    }
    return false;
}

static bool model_check(const struct node *nodes, unsigned n)
{
    static struct replication_status s;
    struct serving_view known;
    status_fill(&s, &known, nodes);
    const struct stop_risks risks = stop_risks_find(&s, &known, &s.members[0], false);
    const bool has_quorum = model_has_quorum(nodes, n);
    if (has_quorum == (risks.texts[STOP_QUORUM][0] != 0)) {
        for (unsigned i = 0; i < n; i++)
            print_error("n%u: standby %d, no_lead %d, 0.8.0 %d, cut %#x, %s\n", i + 1, nodes[i].standby,
                        nodes[i].no_lead, nodes[i].is_0_8, nodes[i].cut, s.members[i].state);
        fail_msg("the model finds %s quorum", has_quorum ? "a" : "no");
    }
    return has_quorum;
}

/* Each link between the nodes that stay is up, denied by both ends, by the first or by the second. The first `ways` of
 * these are tried. Returns how many clusters have a quorum. */
static unsigned links_try(struct node *nodes, unsigned n, unsigned ways)
{
    unsigned combinations = 1, good = 0;
    for (unsigned pairs = (n - 1) * (n - 2) / 2; pairs > 0; pairs--)
        combinations *= ways;
    for (unsigned c = 0; c < combinations; c++) {
        for (unsigned i = 0; i < n; i++)
            nodes[i].cut = 0;
        for (unsigned a = 1, rest = c; a < n; a++)
            for (unsigned b = a + 1; b < n; b++, rest /= ways) {
                const unsigned way = rest % ways;
                nodes[a].cut |= (unsigned)(way == 1 || way == 2) << b;
                nodes[b].cut |= (unsigned)(way == 1 || way == 3) << a;
            }
        good += model_check(nodes, n);
    }
    return good;
}

/* With five nodes, the links that only one end denies and the members of 0.8.0 are tried for plain voters only. */
static void quorum_agrees_with_the_model(void **)
{
    for (unsigned n = 3; n <= NODES_MAX; n++)
        for (unsigned kinds = 0; kinds < 1U << (2 * n - 1); kinds++)
            for (unsigned old = 0; old < (n < 5 || kinds == 0 ? 1U << n : 1); old += 2) {
                struct node nodes[NODES_MAX] = {{"", .standby = kinds & 1}};
                for (unsigned i = 1; i < n; i++) {
                    const enum kind kind = (kinds >> (2 * i - 1)) % KINDS;
                    nodes[i] =
                        (struct node){"", .state = kind == SILENT ? "unreachable" : nullptr, .standby = kind == STANDBY,
                                      .no_lead = kind == TIEBREAKER, .is_0_8 = old >> i & 1};
                }
                (void)links_try(nodes, n, n < 5 || kinds == 0 ? 4 : 2);
            }
}

/* Four of five voters stay. They lack a quorum if none has two links: no link, one of 6, or one of 3 pairs of separate links. */
static void quorums_are_counted(void **)
{
    struct node nodes[NODES_MAX] = {OK, OK, OK, OK, OK};
    assert_int_equal(links_try(nodes, 5, 2), 64 - (1 + 6 + 3));
}

/* --allow-outage accepts only risks that no repair would end. */
static void a_broken_link_is_named_and_not_accepted(void **)
{
    static struct replication_status s;
    struct serving_view known;
    status_fill(&s, &known, (struct node[NODES_MAX]){OK, {"", .cut = 1 << 2}, OK});
    const struct stop_risks risks = stop_risks_find(&s, &known, &s.members[0], false);
    assert_non_null(strstr(risks.texts[STOP_QUORUM], "; n2 and n3 have no link"));
    assert_false(risks.others_available);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(risks_of_stopping_the_first), cmocka_unit_test(quorum_agrees_with_the_model),
        cmocka_unit_test(quorums_are_counted), cmocka_unit_test(a_broken_link_is_named_and_not_accepted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
