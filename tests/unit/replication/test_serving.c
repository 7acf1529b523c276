/* Who serves and who leads, for every cluster of three to five nodes with these conditions. */
#include "replication/serving.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { FILTER = 1 << 8, SESSION = 1 << 24, READ = 1 << DUTY_READ, NO_SPACE = READ | DUTIES_OUTBOUND };
enum { GOOD, SHORT, SLOW, RECOVERING, BAD_FILTER, SLOW_BAD_FILTER, BAD_SESSION, STALLED, FULL, EXHAUSTED, DRAINED };
enum { TIEBREAKER = DRAINED + 1, SILENT, KINDS };

static const struct kind {
    uint32_t duties, speed, read, write;
    enum disk_level disk;
    bool declines_lead;
} kinds[KINDS] = {
    [GOOD] = {.duties = DUTIES_ALL},
    [SHORT] = {.duties = DUTIES_ALL, .disk = DISK_SHORT},
    [SLOW] = {.duties = DUTIES_ALL, .speed = GRADE_SLOW},
    [RECOVERING] = {.duties = DUTIES_ALL, .write = GRADE_RECOVERING},
    [BAD_FILTER] = {.duties = DUTIES_ALL, .write = FILTER},
    [SLOW_BAD_FILTER] = {.duties = DUTIES_ALL, .speed = GRADE_SLOW, .write = FILTER},
    [BAD_SESSION] = {.duties = DUTIES_ALL, .read = SESSION, .write = SESSION},
    [STALLED] = {.duties = NO_SPACE, .speed = GRADE_STALLED},
    [FULL] = {.duties = NO_SPACE, .disk = DISK_FULL},
    [EXHAUSTED] = {.duties = NO_SPACE, .disk = DISK_EXHAUSTED},
    [DRAINED] = {.declines_lead = true},
    [TIEBREAKER] = {.duties = DUTIES_OUTBOUND, .declines_lead = true},
    [SILENT] = {.declines_lead = true},
};

static struct serving_member member(unsigned kind)
{
    const struct kind *k = &kinds[kind];
    const struct offer offer = {.duties = k->duties, .failed = {k->read, k->write}, .passed = ~k->write};
    return (struct serving_member){
        offer, k->speed, k->disk, true, !k->speed && kind != SILENT, .declines_lead = k->declines_lead};
}

static uint32_t grade(const struct serving_member *m, unsigned d)
{
    return m->offer.duties >> d & 1 ? m->offer.failed[d] | m->speed : UINT32_MAX;
}

/* Whichever of its peers it has not heard from. */
static unsigned duties_in_any_view(const struct serving_view *c, unsigned own)
{
    unsigned duties = DUTIES_ALL;
    for (unsigned silent = 0; silent < 1U << c->n; silent++) {
        struct serving_view view = *c;
        for (unsigned i = 0; i < c->n; i++)
            view.members[i] = i != own && (silent >> i & 1) ? member(SILENT) : c->members[i];
        duties &= serving_decide(&view, own).duties;
    }
    return duties;
}

/* Any of the others may still see what `changed` was before. That leaves a gap only where it has become worse. */
static void outdated_views_check(const struct serving_view *c, unsigned changed, unsigned possible)
{
    for (unsigned kind = 0; kind < KINDS; kind++) {
        struct serving_view old = *c;
        unsigned offered = 0;
        old.members[changed] = member(kind);
        for (unsigned i = 0; i < c->n; i++)
            offered |= serving_decide(c, i).duties & serving_decide(i == changed ? c : &old, i).duties;
        for (unsigned d = 0; d < DUTIES; d++)
            if (grade(&c->members[changed], d) <= grade(&old.members[changed], d))
                assert_int_equal(offered >> d & 1, possible >> d & 1);
    }
}

static void cluster_check(const struct serving_view *c)
{
    unsigned possible = 0, certain = 0;
    uint32_t best[DUTIES] = {UINT32_MAX, UINT32_MAX, UINT32_MAX};
    for (unsigned i = 0; i < c->n; i++) {
        possible |= c->members[i].offer.duties;
        certain |= duties_in_any_view(c, i);
        for (unsigned d = 0; d < DUTIES; d++)
            best[d] = grade(&c->members[i], d) < best[d] ? grade(&c->members[i], d) : best[d];
    }
    assert_int_equal(certain, possible);
    for (unsigned i = 0; i < c->n; i++) {
        const struct serving_decision s = serving_decide(c, i);
        for (unsigned d = 0; d < DUTIES; d++) {
            const uint32_t own = grade(&c->members[i], d);
            if (own == best[d] || own == UINT32_MAX || s.is_outpaced || !c->members[i].speed)
                assert_int_equal(s.duties >> d & 1, own == best[d] && own != UINT32_MAX);
        }
        for (unsigned heir = 0; heir < c->n; heir++) /* so leadership comes to rest after one move */
            assert_false((s.heirs >> heir & 1) && serving_decide(c, heir).is_poor_leader);
        outdated_views_check(c, i, possible);
    }
}

/* The order of the members does not matter, so their kinds never descend. */
static void the_best_nodes_serve_in_every_cluster(void **state)
{
    (void)state;
    for (unsigned n = 3, combinations = KINDS * KINDS * KINDS; n <= 5; n++, combinations *= KINDS)
        for (unsigned number = 0; number < combinations; number++) {
            struct serving_view c = {.voters = n};
            for (unsigned rest = number, last = 0; c.n < n && rest % KINDS >= last; rest /= KINDS) {
                last = rest % KINDS;
                c.members[c.n++] = member(last);
            }
            if (c.n == n)
                cluster_check(&c);
        }
}

static void decisions_of_the_first_node(void **state)
{
    static const struct {
        unsigned nodes[3], duties, heirs;
    } rows[] = {
        {{SLOW, GOOD, GOOD}, 0, 6},
        {{SLOW, FULL, TIEBREAKER}, DUTIES_WRITE, 0},
        {{SLOW, BAD_SESSION, DRAINED}, DUTIES_CLIENTS, 2},
        {{SLOW, GOOD, SILENT}, DUTIES_ALL, 0}, /* every write needs its disk */
        {{BAD_SESSION, STALLED, TIEBREAKER}, DUTIES_ALL, 0},
        {{FULL, SHORT, SHORT}, NO_SPACE, 0},
        {{FULL, SHORT, GOOD}, NO_SPACE, 4},
        {{EXHAUSTED, SHORT, FULL}, NO_SPACE, 2},
        {{DRAINED, SHORT, SLOW}, 0, 2},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const unsigned *k = rows[i].nodes;
        const struct serving_decision s =
            serving_decide(&(struct serving_view){3, 3, .members = {member(k[0]), member(k[1]), member(k[2])}}, 0);
        if (s.duties != rows[i].duties || s.heirs != rows[i].heirs)
            fail_msg("row %zu: duties %u, heirs %u", i, s.duties, s.heirs);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_best_nodes_serve_in_every_cluster),
                                       cmocka_unit_test(decisions_of_the_first_node)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
