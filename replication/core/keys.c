/* The key that seals the state's secrets is replaced by `mailctl cluster renew`: who has a copy of a node's disk has the old
 * one.
 *
 *   the leader's node makes a key ─► tells the members ─► a majority has it on disk ─► the setting "seal.key" names it, and
 *   what is sealed from then on needs it
 *
 * The leader also waits, up to WRITE_WAIT_MS, for the other members that it reaches: `maild recover` may rebuild the cluster
 * from any of them. One that was away gets the log before it gets the key, so the storage keys, without which cold mail is
 * lost, stay under the old key until every member has the new one (replication_seal_recoverable).
 *
 * Only a leader tells keys, and one whose state has every change of members: who was removed before hears of none. What it
 * lacks itself (it may have been away) comes with the answers. The old ones stay, as they open what was sealed. */
#include "replication/core/core.h"

#include "replication/keys.h"
#include "store/command.pb-c.h"

#include <inttypes.h>

enum { LOOK_MS = 1000, ANSWER_MS = 900 };
enum { WRITE_WAIT_MS = 15 * 1000 }; /* the job that writes keys runs every 5 s, and may be renewing a certificate */

/* ---- members ---- */

/* Who votes keeps his links until the configuration says otherwise, so he may ask when he is a member no more. */
static bool is_member(struct replication *r, uint64_t id)
{
    AUTO_VIEW v = nullptr;
    struct store_member m;
    if (store_view_open(r->store, &v) != 0)
        return false;
    return store_member_get(v, id, &m) == 0;
}

void keys_told(struct replication *r, struct origin o, uint64_t from, struct slice text)
{
    struct seal_keys keys;
    struct buf b = {0};
    if (!is_member(r, from) || seal_keys_read(text, &keys) != 0)
        return;
    seal_add(r->identity.seal, &keys);
    buf_put_u8(&b, seal_kept(r->identity.seal, &keys));
    seal_get(r->identity.seal, &keys);
    seal_keys_write(&keys, &b);
    core_answer(r, o, buf_slice(&b), (struct slice){NULL, 0});
    buf_wipe(&b);
    mem_wipe(&keys, sizeof keys);
}

struct telling {
    struct replication *r;
    uint64_t member;
    unsigned n;
};

static void answered(void *arg, int status, struct slice payload)
{
    struct telling *t = arg;
    struct peer *p = core_peer(t->r, t->member);
    struct reader in = {.in = payload};
    struct seal_keys own = {0};
    bool kept = status == 0 && read_u8(&in) != 0;
    if (status == 0 && !in.failed && seal_keys_read(slice_from(payload, 1), &own) == 0)
        seal_add(t->r->identity.seal, &own);
    if (p && kept && own.n)
        p->keys = t->n;
    mem_wipe(&own, sizeof own);
    mem_free(t);
}

static void members_tell(struct replication *r, const struct seal_keys *keys)
{
    struct buf text = {0};
    seal_keys_write(keys, &text);
    for (unsigned i = 0; i < r->n_peers; i++) {
        struct peer *p = r->peers[i];
        /* One that lags behind takes who is removed for a member, and would tell him. */
        bool level = p->status.known && p->status.applied >= r->membership.from_index;
        struct link *l = p->in_config && p->is_member && level && p->keys < keys->n ? core_link(r, p->id) : NULL;
        if (!l)
            continue;
        struct telling *t = mem_alloc(sizeof *t);
        *t = (struct telling){r, p->id, keys->n};
        if (link_request(l, LINK_KEYS, buf_slice(&text), (struct slice){NULL, 0}, ANSWER_MS, answered, t) != 0)
            mem_free(t);
    }
    buf_wipe(&text);
}

/* ---- the leader ---- */

static bool majority_has(struct replication *r, const struct seal_keys *keys)
{
    unsigned have = core_is_voter(r, r->identity.node_id) && seal_kept(r->identity.seal, keys);
    for (unsigned i = 0; i < r->n_peers; i++)
        have += r->peers[i]->role == RAFT_VOTER && r->peers[i]->keys >= keys->n;
    return have > core_voters(r) / 2;
}

static bool reachable_members_have(struct replication *r, const struct seal_keys *keys)
{
    for (unsigned i = 0; i < r->n_peers; i++) {
        const struct peer *p = r->peers[i];
        if (p->in_config && p->is_member && p->keys < keys->n && core_link(r, p->id))
            return false;
    }
    return seal_kept(r->identity.seal, keys);
}

/* Whether every other member has confirmed the leader's first n keys. Then the leader also has every key that they have. */
static bool all_members_confirmed(const struct replication *r, unsigned n)
{
    unsigned answered = 1;
    for (unsigned i = 0; i < r->n_peers; i++)
        answered += r->peers[i]->in_config && r->peers[i]->keys >= n;
    return answered >= r->raft.configuration.n;
}

static void named(struct replication *r, void *arg, int status, struct slice result)
{
    (void)arg, (void)status, (void)result;
    r->keys.proposing = false;
}

static void name(struct replication *r)
{
    char value[64];
    snprintf(value, sizeof value, "%" PRIu32 " %" PRId64, r->keys.number, r->keys.made_ms);
    r->keys.proposing = true;
    membership_setting_propose(r, "seal.key", value, 0, named, NULL);
}

/* One that was made before the last `cluster renew` may have been told to who was removed since. */
static void make(struct replication *r, int64_t renewed_ms)
{
    int64_t now = replication_time_ms(r);
    r->keys.number = seal_make(r->identity.seal);
    r->keys.made_ms = now > renewed_ms ? now : renewed_ms + 1;
    if (r->keys.number == 0 && !r->keys.too_many)
        log_event(LOG_WARN, "the key of secrets stays: there were too many", LOG_U("keys", SEAL_KEYS_MAX));
    r->keys.too_many = r->keys.number == 0;
}

static bool has(const struct seal_keys *keys, uint32_t number)
{
    for (unsigned i = 0; i < keys->n; i++)
        if (keys->keys[i].number == number)
            return true;
    return number == 0;
}

static void lead(struct replication *r, const struct key_state *w, int64_t now)
{
    struct seal_keys keys;
    seal_get(r->identity.seal, &keys);
    /* After a restore without keys or a recovery, the state may name a key that no member has. */
    const bool is_lost = all_members_confirmed(r, 1) && !has(&keys, w->number);
    bool wanted = is_lost || w->renewed_ms > w->made_ms;
    if (wanted && (r->keys.number == 0 || r->keys.made_ms <= w->renewed_ms)) {
        make(r, w->renewed_ms);
        r->keys.wait_until_ms = now + WRITE_WAIT_MS;
    }
    seal_get(r->identity.seal, &keys);
    members_tell(r, &keys);
    if (wanted && r->keys.number != 0 && !r->keys.proposing && majority_has(r, &keys) &&
        (now >= r->keys.wait_until_ms || reachable_members_have(r, &keys)))
        name(r);
    if (has(&keys, w->number) && seal_kept(r->identity.seal, &keys) && all_members_confirmed(r, keys.n))
        r->keys.everywhere = w->number;
    mem_wipe(&keys, sizeof keys);
}

int replication_keys(struct replication *r, struct buf *out)
{
    struct seal_keys keys;
    struct key_state w = {0};
    int rc = replication_key_update(r, &w);
    if (rc)
        return rc;
    seal_get(r->identity.seal, &keys);
    if (has(&keys, w.number))
        seal_keys_write(&keys, out);
    else
        rc = ERR_UNAVAILABLE;
    mem_wipe(&keys, sizeof keys);
    return rc;
}

bool replication_key_is_renewed(struct replication *r)
{
    struct seal_keys keys;
    struct key_state w = {0};
    if (replication_key_update(r, &w) != 0 || w.renewed_ms > w.made_ms)
        return false;
    seal_get(r->identity.seal, &keys);
    const bool is_here = has(&keys, w.number);
    mem_wipe(&keys, sizeof keys);
    return is_here;
}

bool replication_key_is_everywhere(struct replication *r)
{
    struct key_state w = {0};
    return replication_key_update(r, &w) == 0 && r->keys.everywhere == w.number;
}

void keys_tick(struct replication *r, int64_t now)
{
    struct key_state w = {0};
    if (!r->member || now < r->keys.next_ms || replication_key_update(r, &w) != 0)
        return;
    r->keys.next_ms = now + LOOK_MS;
    if (membership_known(r)) {
        lead(r, &w, now);
        return;
    }
    r->keys.number = 0;
    for (unsigned i = 0; i < r->n_peers; i++)
        r->peers[i]->keys = 0;
}
