/* Duplicate members: two processes with one identity, as when a data directory is copied or a virtual machine is cloned. Raft
 * would count their votes and acknowledgements as those of one disk. Core thread.
 *
 * Each process has an incarnation number, which its hellos carry. A member keeps control links to one incarnation of each peer,
 * the incumbent. Any other one is a rival:
 *
 *   rival                      member                          incumbent
 *   hello ───────────────────► refused, ERR_BUSY; LINK_RIVAL ─► answers
 *   hello ───────────────────► refused, ERR_EXISTS       ◄─────┘
 *   marks its directory, exits
 *
 * The answer proves that both processes ran at the same time, so a restart is never taken for a copy: the links of the old
 * process close or time out, and the next hello is accepted.
 *
 * A process that starts neither votes nor acknowledges until it is admitted: the other members have answered (lost.c), one
 * has accepted it, and none is still checking. The mark keeps a rejected copy from getting in later, while the original
 * restarts. address_probe.c has a second check, which needs no other member. */
#include "replication/core/core.h"

enum { RIVAL_ANSWER_MS = 2000, INCARNATION_RANDOM_BITS = 16 };

static const char ADVICE[] =
    "this data directory is a duplicate and cannot be started. Delete it, or run `maild reset` "
    "and join as a new member. To move a node, stop it before copying its data directory";

/* ---- this node as the duplicate ---- */

static int reject(struct replication *r, const char *evidence, const char *address, struct err_detail *e)
{
    struct err_detail why = {""};
    log_event(LOG_ERROR, "duplicate member", LOG_S("evidence", evidence), LOG_S("address", address));
    if (identity_duplicate_set(r->data_dir, &why) != 0)
        log_event(LOG_WARN, "cannot mark the data directory as a duplicate", LOG_S("why", why.text));
    return err_set(e, ERR_EXISTS, "this member is already running elsewhere: %s", ADVICE);
}

int duplicate_start(struct replication *r, struct err_detail *e)
{
    struct roster roster;
    uint16_t random;
    if (identity_duplicate(r->data_dir))
        return err_set(e, ERR_EXISTS, "this member was found running elsewhere: %s", ADVICE);
    trust_get(r->identity.trust, &roster);
    const struct roster_member *self = roster_find(&roster, r->identity.node_id);
    if (self && address_probe(&r->identity, self->address, strcmp(self->address, r->advertise) != 0))
        return reject(r, "the original answers at the member's address", self->address, e);
    /* Ordered by start time. The random part tells apart copies whose clocks are behind their last start. */
    random_bytes(&random, sizeof random);
    r->identity.incarnation = r->boot << INCARNATION_RANDOM_BITS | random;
    atomic_store(&r->admission_pending, true);
    return 0;
}

static bool has_quorum(struct replication *r)
{
    return !atomic_load(&r->admission_pending) && core_leader(r) != 0;
}

/* After a partition each of the two may be the incumbent somewhere: the one that has a leader stays. */
void duplicate_dialled(struct replication *r, struct peer *p, int status)
{
    struct err_detail e;
    p->checks_us = status == ERR_BUSY;
    if (status != ERR_EXISTS || has_quorum(r) || !core_roster_names(r, p->id) || atomic_load(&r->failed))
        return;
    int rc = reject(r, "another member is connected to the original", p->address, &e);
    core_fatal(r, rc, e.text);
}

void duplicate_turn(struct replication *r)
{
    if (!atomic_load(&r->admission_pending) || lost_asks(r))
        return;
    bool accepted = core_leader(r) != 0; /* the only voter needs no other member */
    for (unsigned i = 0; i < r->n_peers; i++) {
        if (r->peers[i]->out && r->peers[i]->checks_us)
            return;
        accepted = accepted || r->peers[i]->up;
    }
    if (!accepted)
        return;
    atomic_store(&r->admission_pending, false);
    core_peers_refresh(r);
}

/* ---- this node as the incumbent ---- */

/* Without a leader only the earlier of the two insists, so that they do not reject each other. */
void duplicate_rival_told(struct replication *r, struct origin o, struct slice payload)
{
    struct reader in = {.in = payload};
    uint64_t rival = read_u64(&in);
    uint8_t insists = !in.failed && (has_quorum(r) || r->identity.incarnation < rival);
    core_answer(r, o, slice_make(&insists, sizeof insists), (struct slice){NULL, 0});
}

/* ---- this node between the two ---- */

struct rival_check {
    struct replication *r;
    uint64_t member;
    struct rivalry rivalry;
};

static void incumbent_answered(void *arg, int status, struct slice payload)
{
    struct rival_check *check = arg;
    struct reader in = {.in = payload};
    struct peer *p = status == 0 && read_u8(&in) ? core_peer(check->r, check->member) : NULL;
    if (p)
        p->confirmed = check->rivalry;
    mem_free(check);
}

static void incumbent_ask(struct replication *r, struct link *l, struct rivalry rivalry)
{
    uint8_t rival[8];
    struct rival_check *check = mem_alloc(sizeof *check);
    *check = (struct rival_check){r, link_peer(l), rivalry};
    put_le64(rival, rivalry.rival);
    if (link_request(l, LINK_RIVAL, slice_make(rival, sizeof rival), (struct slice){NULL, 0}, RIVAL_ANSWER_MS,
                     incumbent_answered, check) != 0)
        mem_free(check);
}

int duplicate_hello_ok(struct replication *r, const struct link_hello *hello)
{
    struct link *l = hello->joins ? NULL : core_link(r, hello->node_id);
    if (!l || link_peer_incarnation(l) == hello->incarnation)
        return 0;
    const struct peer *p = core_peer(r, hello->node_id);
    struct rivalry now = {.incumbent = link_peer_incarnation(l), .rival = hello->incarnation};
    if (p && p->confirmed.incumbent == now.incumbent && p->confirmed.rival == now.rival)
        return ERR_EXISTS;
    incumbent_ask(r, l, now);
    return ERR_BUSY;
}
