/* Explores every state of one domain in a few paired clusters, running the code of store/ownership.
 *
 * At any point a user may write, a move may start or be canceled, a freeze may time out, a mover may crash, a link may be down, and a
 * cluster may be backed up or restored. A leader may stall after reading its record or after deciding, and continue at any later
 * time; its message may then arrive any number of times.
 *
 *     model CLUSTERS MOVES RESTORES STALLS */
#include "store/ownership_review.h"

#include <stdio.h>
#include <stdlib.h>

enum { CLUSTERS_MAX = 3, STATES_MAX = 1 << 22, SLOTS = 2 * STATES_MAX, SETTLE_ROUNDS = 40 };
enum { CURRENT = 1, OUTDATED }; /* versions are only compared with the current one */

struct copy {
    uint8_t state, is_unconfirmed, epoch, peer, move;
    uint8_t is_complete; /* it has every acknowledged write */
    uint8_t copy, lineage;
    uint8_t writes; /* a bit for each move: it has a write that was made just before that offer */
};
struct mover {
    uint8_t id, target, is_canceled, equal_version;
};
/* What a leader has read, or the change that it has sent. */
struct leader {
    uint8_t cluster, version, action, is_remote;
    struct copy read; /* with an action: its epoch, peer, move and lineage */
    struct mover mover;
};
struct world {
    struct copy at[CLUSTERS_MAX + 1], backup; /* clusters count from 1 */
    struct mover movers[CLUSTERS_MAX + 1];
    struct leader stalled;
    uint8_t backup_of, moves, restores, stalls;
};
static const struct world start = {.at[1] = {.state = OWNERSHIP_HERE, .is_complete = true}};
static uint8_t clusters, moves_max, restores_max, stalls_max;
static unsigned actions_seen;

static struct {
    struct world world;
    uint32_t parent;
} * states;
static uint32_t *slots, state_count, expanding;

static void world_print(const struct world *w)
{
    for (const struct copy *c = w->at + 1; c <= w->at + clusters; c++)
        printf("%8s%c epoch %u peer %u %s | ", ownership_state_name(c->state), c->is_unconfirmed ? '?' : ' ', c->epoch,
               c->peer, c->is_complete ? "complete" : "        ");
    printf("restores %u, stalled at %u with action %u\n", w->restores, w->stalled.cluster, w->stalled.action);
}

static void require(bool holds, const struct world *w, const char *violation)
{
    if (holds)
        return;
    printf("VIOLATION: %s\n", violation);
    world_print(w);
    for (uint32_t i = expanding; i; i = states[i].parent)
        world_print(&states[i].world);
    exit(1);
}

static struct ownership record_of(struct copy c, uint8_t version)
{
    return (struct ownership){c.state, c.is_unconfirmed, c.epoch, c.peer, c.move, version, 0, 0, c.copy, c.lineage};
}

static bool is_writer(struct copy c)
{
    const struct ownership o = record_of(c, CURRENT);
    return ownership_is_owner(&o) && ownership_is_writable(&o);
}

static unsigned writers_check(const struct world *w)
{
    unsigned writers = 0, complete = 0;
    for (const struct copy *c = w->at + 1; c <= w->at + clusters; c++) {
        writers += is_writer(*c);
        complete += c->is_complete;
        require(!is_writer(*c) || c->is_complete, w, "the writer lacks acknowledged writes");
    }
    require(writers <= 1, w, "two writers");
    require(complete || w->restores, w, "no complete copy");
    return writers;
}

static void reach(const struct world *w)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < sizeof *w; i++)
        hash = (hash ^ ((const uint8_t *)w)[i]) * 0x9e3779b97f4a7c15;
    size_t slot = (hash >> 32) % SLOTS;
    for (; slots[slot]; slot = (slot + 1) % SLOTS)
        if (memcmp(&states[slots[slot]].world, w, sizeof *w) == 0)
            return;
    writers_check(w);
    require(++state_count < STATES_MAX, w, "too many states");
    slots[slot] = state_count;
    states[state_count].world = *w;
    states[state_count].parent = expanding;
}

/* ---- what a cluster does ---- */

static void record_store(struct world *w, uint8_t at, struct ownership o)
{
    const bool has_data = o.state != OWNERSHIP_PURGING && o.state != OWNERSHIP_INCOMING;
    const bool is_complete = w->at[at].is_complete && has_data;
    w->at[at] = (struct copy){o.state,
                              o.is_unconfirmed,
                              (uint8_t)o.epoch,
                              (uint8_t)o.peer,
                              (uint8_t)o.move,
                              is_complete,
                              o.state == OWNERSHIP_FROZEN || o.state == OWNERSHIP_SWITCHED ? (uint8_t)o.copy : 0,
                              (uint8_t)o.lineage,
                              has_data ? w->at[at].writes : 0};
    if (w->movers[at].equal_version)
        w->movers[at].equal_version = o.state == OWNERSHIP_LEAVING || o.state == OWNERSHIP_FROZEN ? OUTDATED : 0;
    if (w->stalled.cluster == at)
        w->stalled.version = OUTDATED;
    if (w->stalled.action == OWNERSHIP_FREEZE && w->stalled.read.peer == at)
        w->stalled.read.move = OUTDATED;
    struct copy *const records[] = {&w->at[1], &w->at[2], &w->at[3], &w->backup, &w->stalled.read, NULL};
    for (struct copy *const *c = records; *c; c++)
        if ((*c)->copy && (*c)->peer == at)
            (*c)->copy = OUTDATED;
}

static void deliver(struct world *w, struct leader m)
{
    struct ownership o = record_of(w->at[m.cluster], CURRENT);
    const uint8_t version = m.action == OWNERSHIP_RECEIVE ? m.read.lineage : m.version;
    const struct ownership_change change = {m.action, version, m.read.epoch, m.read.peer, m.read.move, 0};
    if (m.action == OWNERSHIP_CONFIRM ? !o.is_unconfirmed : !m.action || ownership_transition(&o, &change))
        return;
    actions_seen |= 1U << m.action;
    o.is_unconfirmed &= m.action != OWNERSHIP_CONFIRM;
    record_store(w, m.cluster, o);
    if (m.action == OWNERSHIP_OFFER)
        w->at[m.cluster].writes |= (uint8_t)(1U << o.move);
    if (m.action == OWNERSHIP_RECEIVE) /* a finished mover that outlasted the way back would be one more move */
        w->movers[m.cluster] = (struct mover){0};
    /* The operator has chosen to continue from older data. */
    if ((m.action == OWNERSHIP_CONFIRM || m.action == OWNERSHIP_CLAIM) && ownership_is_owner(&o))
        w->at[m.cluster].is_complete = true;
}

/* version: of the record that the sender has read; 0: the message is for another cluster. */
static struct leader message(uint8_t to, struct ownership_change c, uint8_t version)
{
    return (struct leader){.cluster = to,
                           .version = version ? version : CURRENT,
                           .action = (uint8_t)c.action,
                           .is_remote = !version,
                           .read = {.epoch = (uint8_t)c.epoch,
                                    .peer = (uint8_t)c.peer,
                                    .move = (uint8_t)c.move,
                                    .lineage = c.action == OWNERSHIP_RECEIVE ? (uint8_t)c.version : 0}};
}

static struct leader leader_of(const struct world *w, uint8_t at)
{
    return (struct leader){.cluster = at, .version = CURRENT, .read = w->at[at], .mover = w->movers[at]};
}

/* Both return the message to send, if any. down: the cluster that does not answer, or 0. */
static struct leader mover_run(struct world *w, struct leader l, unsigned down)
{
    struct ownership_change change;
    const struct ownership target = record_of(w->at[l.mover.target], CURRENT);
    const struct ownership_move move = {.id = l.mover.id,
                                        .source_id = l.cluster,
                                        .target_id = l.mover.target,
                                        .source = record_of(l.read, CURRENT),
                                        .target = down == l.mover.target ? NULL : &target,
                                        .is_canceled = l.mover.is_canceled,
                                        .is_caught_up = true,
                                        .equal_version = l.mover.equal_version};
    const enum ownership_step step = l.mover.id ? ownership_move_next(&move, &change) : OWNERSHIP_STEP_WAIT;
    const bool has_job = w->movers[l.cluster].id == l.mover.id;
    if (step == OWNERSHIP_STEP_SOURCE)
        return message(l.cluster, change, l.version);
    if (step == OWNERSHIP_STEP_TARGET && change.action == OWNERSHIP_RECEIVE)
        require(!(w->at[l.mover.target].writes & ~l.read.writes), w, "overwrites a copy that has more than the owner");
    if (step == OWNERSHIP_STEP_TARGET)
        return message(l.mover.target, change, 0);
    if (step == OWNERSHIP_STEP_COMPARE && has_job) {
        w->at[l.mover.target].is_complete = w->at[l.cluster].is_complete;
        w->at[l.mover.target].writes = w->at[l.cluster].writes;
        w->movers[l.cluster].equal_version = l.version;
    }
    if (step >= OWNERSHIP_STEP_DONE && has_job && l.version == CURRENT)
        w->movers[l.cluster] = (struct mover){0};
    return (struct leader){0};
}

/* The answers are a snapshot, as two equal rounds give. The operator claims a domain that is reported as lost, and
 * purges a copy that is reported as kept. */
static struct leader review_run(struct world *w, struct leader l, unsigned down)
{
    struct ownership_answer answers[CLUSTERS_MAX];
    struct ownership_change change;
    struct ownership_review r = {l.cluster, record_of(l.read, CURRENT), answers, 0, .is_expired = true};
    for (unsigned c = 1; c <= clusters; c++)
        if (c != l.cluster)
            answers[r.answer_count++] =
                (struct ownership_answer){c, c != down, record_of(c == down ? start.at[0] : w->at[c], CURRENT)};
    const enum ownership_verdict verdict = ownership_review(&r, &change);
    require(change.action != OWNERSHIP_PURGE || l.read.move, w, "purges a copy that no move has compared");
    if (change.action == OWNERSHIP_PURGE)
        require(!(l.read.writes & ~w->at[l.read.peer].writes), w, "purges a copy that has more than the owner");
    require(verdict != OWNERSHIP_KEPT || w->restores, w, "keeps a copy without a restore");
    if (verdict == OWNERSHIP_KEPT)
        change.action = OWNERSHIP_PURGE;
    if (verdict == OWNERSHIP_CHANGE || verdict == OWNERSHIP_KEPT)
        return message(l.cluster, change, l.version);
    if (l.version != CURRENT)
        return (struct leader){0};
    require(verdict != OWNERSHIP_DOUBLED, w, "two writers");
    require(verdict != OWNERSHIP_LOST || w->restores, w, "reported as lost without a restore");
    if (verdict == OWNERSHIP_LOST && !down && !ownership_claim(&r, &change))
        deliver(w, message(l.cluster, change, CURRENT));
    const bool confirms = verdict == OWNERSHIP_AGREED && l.read.is_unconfirmed;
    return (struct leader){.cluster = l.cluster, .action = confirms ? OWNERSHIP_CONFIRM : 0};
}

static void upkeep_run(struct world *w, uint8_t at)
{
    struct ownership o = record_of(w->at[at], CURRENT);
    if (o.state != OWNERSHIP_PURGING && o.state != OWNERSHIP_RENEWING)
        return;
    o.state = o.state == OWNERSHIP_PURGING ? OWNERSHIP_AWAY : OWNERSHIP_HERE;
    record_store(w, at, o);
}

static void restore(struct world *w, uint8_t at, struct copy backup)
{
    struct ownership o = record_of(backup, CURRENT);
    ownership_restore(&o);
    w->at[at] = backup;
    record_store(w, at, o);
    w->movers[at] =
        o.state == OWNERSHIP_SWITCHED ? (struct mover){.id = backup.move, .target = backup.peer} : (struct mover){0};
    if (w->stalled.cluster == at && !w->stalled.is_remote)
        w->stalled = (struct leader){0};
    if (++w->restores == restores_max) {
        w->backup = (struct copy){0};
        w->backup_of = 0;
    }
}

static void user_write(struct world *w, uint8_t at)
{
    for (unsigned c = 1; c <= clusters; c++)
        w->at[c].is_complete = c == at;
    w->backup.is_complete = false;
}

/* ---- the search ---- */

/* Reaches the successor of *from that the statements make of `w`. */
#define EVENT(condition, ...)                                                                                          \
    do {                                                                                                               \
        struct world w = *from;                                                                                        \
        if (condition) {                                                                                               \
            __VA_ARGS__;                                                                                               \
            if (memcmp(&w, from, sizeof w) != 0)                                                                       \
                reach(&w);                                                                                             \
        }                                                                                                              \
    } while (0)

static void leader_expand(const struct world *from, struct leader l)
{
    for (unsigned i = 0; i < 2 * (clusters + 1U); i++) {
        struct leader sent = {0};
        EVENT(i / 2 != l.cluster, sent = (i % 2 ? mover_run : review_run)(&w, l, i / 2); deliver(&w, sent));
        EVENT(sent.action && w.stalls < stalls_max, w.stalls++; w.stalled = sent);
    }
}

static void mover_expand(const struct world *from, uint8_t at)
{
    const bool may_start = from->moves < moves_max && !from->movers[at].id && is_writer(from->at[at]);
    for (uint8_t to = 1; to <= clusters; to++)
        EVENT(may_start && to != at, w.movers[at] = (struct mover){.id = ++w.moves, .target = to});
    EVENT(w.movers[at].id, w.movers[at].is_canceled = true);
    EVENT(true, w.movers[at].equal_version = 0);
    EVENT(true, deliver(&w, (struct leader){.cluster = at, .version = CURRENT, .action = OWNERSHIP_THAW}));
}

static void cluster_expand(const struct world *from, uint8_t at)
{
    const bool may_restore = from->restores < restores_max;
    EVENT(is_writer(w.at[at]), user_write(&w, at));
    EVENT(true, upkeep_run(&w, at));
    EVENT(w.stalls < stalls_max, w.stalls++; w.stalled = leader_of(from, at));
    EVENT(may_restore && !w.backup_of, w.backup_of = at; w.backup = w.at[at]);
    EVENT(may_restore && w.backup_of == at, restore(&w, at, w.backup));
    EVENT(may_restore, restore(&w, at, start.at[at]));
}

/* Once the faults stop, there must be a writer, and nothing may be left half done. */
static void settling_check(struct world w)
{
    struct world before = {0};
    for (unsigned round = 0; memcmp(&w, &before, sizeof w) != 0; round++) {
        require(round < SETTLE_ROUNDS, &w, "does not settle");
        before = w;
        for (uint8_t at = 1; at <= clusters; at++) {
            deliver(&w, mover_run(&w, leader_of(&w, at), 0));
            deliver(&w, review_run(&w, leader_of(&w, at), 0));
            upkeep_run(&w, at);
        }
    }
    bool is_settled = writers_check(&w) == 1;
    for (unsigned c = 1; c <= clusters; c++)
        is_settled &= !w.movers[c].id && !w.at[c].is_unconfirmed && w.at[c].state != OWNERSHIP_INCOMING &&
                      (w.restores || w.at[c].state <= OWNERSHIP_LEAVING || w.at[c].state == OWNERSHIP_AWAY);
    require(is_settled, &w, "does not settle");
}

int main(int argc, char **argv)
{
    uint8_t *const bounds[] = {&clusters, &moves_max, &restores_max, &stalls_max};
    for (int i = 1; i < argc && i <= 4; i++)
        *bounds[i - 1] = (uint8_t)strtoul(argv[i], NULL, 10);
    states = calloc(STATES_MAX, sizeof *states);
    slots = calloc(SLOTS, sizeof *slots);
    if (argc != 5 || clusters > CLUSTERS_MAX || !states || !slots)
        return 2;
    reach(&start);
    while (expanding++ < state_count) {
        const struct world *from = &states[expanding].world;
        for (uint8_t at = 1; at <= clusters; at++) {
            cluster_expand(from, at);
            mover_expand(from, at);
            leader_expand(from, leader_of(from, at));
        }
        EVENT(w.stalled.action, deliver(&w, w.stalled));
        EVENT(true, w.stalled = (struct leader){0});
        if (!from->stalled.cluster)
            settling_check(*from);
        else if (!from->stalled.action)
            leader_expand(from, from->stalled);
    }
    printf("%u states, %d of %d actions\n", state_count, __builtin_popcount(actions_seen), OWNERSHIP_ACTIONS - 1);
    return 0;
}
